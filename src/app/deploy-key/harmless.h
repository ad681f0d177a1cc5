#pragma once
/*
 * The settings that need no grant. One is harmless if it reaches nothing outside of its container, and takes no more of the
 * machine than a container without it can, or only a bounded amount of its disk. Pure.
 */
#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#define HARMLESS_LOG_BYTES ((uint64_t)512 << 20) /* of one instance */

/* Whether a machine's path may be mounted read-only. */
bool harmless_path(const char *path);

/* Whether the log stays in the container's own files. The driver may be "", and `options` NULL. */
bool harmless_logging(const char *driver, const json_t *options);

/* How large those files can grow together. UINT64_MAX if the options cannot be read. */
uint64_t harmless_log_bytes(const json_t *options);

/* A negative limit is none. */
bool harmless_ulimit(const char *name, json_int_t soft, json_int_t hard);

bool harmless_sysctl(const char *name, const char *value);

/* For the other fields of HostConfig, which is `host`. */
bool harmless_field(const char *field, const json_t *host);
