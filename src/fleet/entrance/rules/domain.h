#pragma once
/* Domains whose certificates are ordered by DNS: the records "domains/" of docs/formats/entrance.md. Pure. */
#include <jansson.h>

#include "base/error.h"
#include "fleet/entrance/rules/host.h"

/* Version 5 has another command line. */
#define ENTRANCE_LEGO_IMAGE "goacme/lego:v4.35.2"

/* After this, each text of `setting` is one word of lego's command line, or one line of its variables. -EINVAL with
 * `error`, which has no variable's value. */
int entrance_domain_check(const char *domain, const json_t *setting, Error *error);

/* The longest domain of the state that the host is, or lies in. It points into `host`; NULL if there is none. */
const char *entrance_domain_find(const json_t *state, const char *host);

/* The name for which a host's certificate is ordered, and whose record has it. */
typedef struct EntranceSubject {
        char name[ENTRANCE_HOST_MAX + sizeof("*.")];
} EntranceSubject;

/* A wildcard within such a domain, and otherwise the host itself. The wildcard of a domain also stands for its bare name. */
EntranceSubject entrance_domain_subject(const json_t *state, const char *host);
