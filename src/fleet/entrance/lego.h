#pragma once
/* Orders a certificate by DNS, with lego in a container. It is a part of the task "order", and blocks. */
#include <jansson.h>

#include "base/buffer.h"
#include "base/error.h"

#define ENTRANCE_ORDER_FOLDER "/run/faering/entrance-order"

/* The folder has request.pem and root.pem. `log` gets what lego has said, which may have secrets; `error` has none. */
int lego_order(const json_t *order, const StringList *environment, Buffer *chain, Buffer *log, Error *error);
