#pragma once
/* Docker's log drivers and their options, as settings for the shim (shim/log-forward.h). Pure. */
#include <jansson.h>

#include "base/buffer.h"
#include "base/error.h"
#include "base/str.h"
#include "containers/shim/log-forward.h"

/* The container whose log it is. */
typedef struct LogSubject {
        const char *id, *name, *image_id, *image_name;
        const json_t *labels;
        const StringList *environment;
} LogSubject;

/* `config`: Docker's LogConfig. Appends nothing for a plain log file. -EOPNOTSUPP, -EINVAL. */
int log_driver_settings(const json_t *config, const LogSubject *subject, Buffer *to, Error *error);
int log_driver_check(const json_t *config, Error *error);

bool log_driver_compresses(const json_t *config);

/* "10m", "1.5 GB". -EINVAL, -ERANGE. */
int log_size_parse(const char *text, uint64_t *ret);
