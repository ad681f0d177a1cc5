#pragma once
/*
 * A user-data as a flat list of parts: cloud-configs, scripts and boothooks. MIME messages, archives and gzip are taken apart,
 * and each part gets its kind from its declared type or its first line, as in cloud-init. Pure.
 */
#include "host/boot/config/user-data.h"

#define PARTS_MAX ((size_t)256)
#define PARTS_DEPTH_MAX 8
#define PARTS_TEXT_MAX ((size_t)16 * 1024 * 1024) /* of all parts together, unpacked */

/* In the order in which such scripts run. */
typedef enum ScriptType {
        SCRIPT_PER_ONCE,
        SCRIPT_PER_BOOT,
        SCRIPT_PER_INSTANCE,
        SCRIPT_ORDINARY,
} ScriptType;

typedef struct Part {
        UserDataKind kind; /* never USER_DATA_ARCHIVE */
        ScriptType script;
        char *type;     /* as declared, without parameters; "" if it is not */
        char *filename; /* "" if it has none */
        char *merge;    /* the header Merge-Type; "" if it has none */
        unsigned line;  /* of the whole text, that this one begins on; 0: it was encoded */
        Buffer text;
} Part;

typedef struct Parts {
        Part *items;
        size_t length, capacity;
        size_t size;         /* of all texts */
        bool several;        /* the text was a message or an archive, if only of one part */
        StringList warnings; /* headers and keys that are not carried out */
} Parts;

void parts_deinit(Parts *parts);
#define _cleanup_parts_ _cleanup_(parts_deinit)

/* Adds the parts of `text`. -EINVAL with `error`, -EMSGSIZE, -ENOMEM. */
int parts_split(Slice text, Parts *parts, Error *error);

/* Whether the text may include others, import SSH keys or run commands first. A comment that says so counts, too. */
bool parts_use_network_early(Slice text);

/* Never with data NULL. */
Slice part_text(const Part *part);

/* For a part of the kind USER_DATA_UNKNOWN: -EINVAL, with an error that says why it cannot be applied. */
int part_explain(const Part *part, Error *error);
