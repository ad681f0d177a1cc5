#pragma once
/* The machines that hold a reboot lock, in whichever group. */
#include "host/update/host.h"

/* *ret: a new object with each holder's name by its ID. */
int holders_list(Host *host, json_t **ret, Error *error);

int holders_remove(Host *host, const char *id, Error *error);
