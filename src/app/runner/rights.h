#pragma once
/*
 * Decides the owner and mode of a file in a folder that both a deploy and a service may change. As with a file's content, a
 * change at the source arrives unless the service has made one of its own.
 *
 * User numbers differ from one checkout to the next. So only a change within one checkout counts as a change, and another
 * checkout can only give an owner to what has belonged to root so far. The script's checkout has only modes. Pure.
 */
#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "app/model/names.h"

typedef enum Right { RIGHT_USER, RIGHT_GROUP, RIGHT_MODE, RIGHTS } Right;

enum { RIGHT_UNKNOWN = -1 };

typedef struct Rights {
        int64_t of[RIGHTS];
} Rights;

/* What the folder's list remembers of one file. */
typedef struct RightsRecord {
        char checkout[APP_DIGEST_TEXT]; /* the last that had owners; "": there was none */
        Rights source;                  /* in that checkout */
        Rights given;                   /* by a deploy. The service has set what differs from this */
        char modes[APP_DIGEST_TEXT];    /* the last checkout that had only modes, or "" */
        int64_t mode;                   /* in that checkout */
} RightsRecord;

typedef struct RightsCase {
        const char *checkout; /* NULL: the source has no owners */
        const char *modes;    /* in place of that, a checkout that has only modes; may be NULL */
        Rights source, there;
        bool is_file;
        bool is_new;      /* this merge has made it */
        bool is_replaced; /* this merge has given it another content */
} RightsCase;

/* From NULL or a damaged entry, all is unknown. */
RightsRecord rights_record_read(const json_t *entry);

/* NULL without memory. */
json_t *rights_record_write(const RightsRecord *record);

typedef enum RightsOutcome {
        RIGHTS_MERGED,
        RIGHTS_WITHHELD, /* another checkout differs from the last one and from the file. That may or may not be meant */
        RIGHTS_CONFLICT, /* the service's change keeps one of the source out */
} RightsOutcome;

/* Updates the record, and gives what the file is to have. */
RightsOutcome rights_merge(const RightsCase *found, RightsRecord *record, Rights *ret);
