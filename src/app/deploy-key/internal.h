#pragma once
/* What the files of this folder share. */
#include "app/deploy-key/check.h"

typedef enum UseFlags {
        USE_GRANTED = 1 << 0,  /* the service must have had it before */
        USE_ROOT = 1 << 1,     /* the same, and it leads to root on the machine */
        USE_KEPT = 1 << 2,     /* a restriction: the service must not lose it */
        USE_COPIABLE = 1 << 3, /* a new service may take it from another one */
} UseFlags;

/* One thing that a service takes from outside of itself, or one restriction. It owns its texts. */
typedef struct Use {
        UseFlags flags;
        char *identity;  /* equal for equal uses. It may contain a secret */
        char *phrase;    /* such as "the port 8080" */
        const char *key; /* of the service in the Compose file; may be NULL */
        char *entry;     /* what the entry of that key says, to find its line */
        char *network;   /* NULL, or one of the application's own: the use counts only if others are in that */
        char *published; /* NULL, or the name that this use publishes */
} Use;

/* The limits and reservations of an instance. */
typedef enum Amount {
        AMOUNT_MEMORY,
        AMOUNT_CPU,
        AMOUNT_PIDS,
        AMOUNT_RESERVED_MEMORY,
        AMOUNT_RESERVED_CPU,
        AMOUNT_STOP, /* whoever replaces the instance waits so long */
        AMOUNT_LOG,
        AMOUNTS
} Amount;

#define AMOUNT_UNLIMITED UINT64_MAX

/* Zeroed is empty. */
typedef struct Uses {
        Use *items;
        size_t length, capacity;
        Map identities;
        uint64_t amounts[AMOUNTS]; /* in bytes, thousandths of a processor, processes and seconds */
        bool lacks_memory;         /* some were not added */
} Uses;

void uses_deinit(Uses *uses);
#define _cleanup_uses_ _cleanup_(uses_deinit)

/* uses.c: fills the zeroed `uses`. With `is_granted` it adds those that these imply. -ENOMEM. */
int uses_list(KeyVersion version, const Service *service, bool is_granted, Uses *uses);

/* Appends the names and the metadata by which the service chooses its machines, sorted. -ENOMEM. */
int uses_write_machines(const Service *service, Buffer *to);

/* Whether a program acts on labels of that name. */
bool uses_is_reserved_label(const char *name);

static inline bool uses_have(const Uses *uses, const char *identity) {
        return map_get(&uses->identities, slice_from(identity)) != NULL;
}

static inline bool is_listed(const char *words, Slice word) {
        return slice_find_word(slice_from(words), ' ', word) >= 0;
}

/* The name of an application has no dot, so no other one has a container or a volume that begins like this. */
static inline bool is_named_after(const char *application, const char *name, char separator) {
        return str_starts_with(name, application) && name[strlen(application)] == separator;
}

/* Where a refusal points to, and what allows the change. */
typedef struct Refusal {
        Gravity gravity;
        const char *service, *key, *entry; /* as in a Use; each may be NULL */
        const char *option;                /* of "app allow"; NULL: only a deploy with full access does */
        const char *subject;               /* may be NULL. A service gets one refusal for each subject */
} Refusal;

/* check.c: the format continues "the key NAME cannot ". */
void key_refuse(const KeyCheck *check, Refusal refusal, const char *format, ...) _printf_(3, 4);

/* shared.c: what the version as a whole gives to other applications, and takes from the cluster. */
void key_check_shared(const KeyCheck *check);

/* extent.c: no mount may show more than was granted, or lead a service away from its data. -ENOMEM. */
int key_check_reach(const KeyCheck *check, const Service *service);
int key_check_data_paths(const KeyCheck *check, const Service *old);

/* data.c: no data may be left behind, and no copies may get weaker. */
void key_check_data(const KeyCheck *check);
