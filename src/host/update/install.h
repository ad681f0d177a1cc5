#pragma once
/* From the server's manifest to a version in the other slot. */
#include "host/update/host.h"

/* `allowed`: a version about which the cluster need not be asked, or 0. `result` is set also on success. -EPERM: the
 * version is barred; -EBADMSG: what the server has is damaged; -EDESTADDRREQ: there is no server. */
int install_newest(Host *host, uint64_t allowed, Error *result);

/* versions_settle() under the machine's lock. */
int install_settle(Host *host, Error *error);
