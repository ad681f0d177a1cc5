#pragma once
/* The copies that /faering/v1/volumes lists: their figures for people, and the choice of one by its time. */
#include <jansson.h>

#include "base/buffer.h"
#include "base/error.h"
#include "base/machine-names.h"

#define COPIES_UNKNOWN "this faering-fleet is of a release that cannot copy or move volumes; upgrade it first"

/* For use within one expression: copies_age(copy).text. */
typedef struct CopiesText {
        char text[48];
} CopiesText;

/* "40 s", "12 min", "3 h", "5 days"; rounded down. */
CopiesText copies_span(uint64_t seconds);

/* The span of a copy's "ageSec", as in "%s old". */
CopiesText copies_age(const json_t *copy);

/* The local time that a copy shows: "2026-12-26 14:00:05". */
CopiesText copies_time(const json_t *copy);

/* "512B", "1.4G". */
CopiesText copies_size(uint64_t bytes);

/* The name of the machine of a volume, a copy or an entry of "dataOn". One that was removed has only its "hostname". */
MachineLabel copies_place(const MachineNames *names, const json_t *place);

/* Appends the strings of an array, or the keys of an object, with commas. */
void copies_join(const json_t *names, Buffer *to);

/* Whether it holds data that was replaced or set aside, and so is no part of the volume's history. */
bool copies_is_leftover(const json_t *copy);

/* Whether it holds what a lost home came back with. Its "at" and "ageSec" then tell of that return, and not of the data. */
bool copies_is_of_lost_home(const json_t *copy);

/* For such a copy: the local time at which the recovery was ordered, as copies_time() writes it. */
CopiesText copies_recovery_time(const json_t *copy);

/* Whether it is neither a leftover, nor the temporary copy of an export or an import. */
bool copies_is_regular(const json_t *copy);

/* Whether the copy lies on the volume's home, and no other machine has that data. */
bool copies_is_beside_data(const json_t *volume, const json_t *copy);

/* The volume's newest copy that could be used if its home and the machines `lost` (IDs) were gone, or NULL. Borrowed. */
json_t *copies_spare(const json_t *volume, const StringList *lost);

/*
 * The volume's newest regular copy on a machine that is up, if that is newer than the copy `id`. Otherwise NULL. Borrowed.
 * The time of `id`, in milliseconds since 1970, counts only if it is not among the regular copies, whose order needs no clock.
 */
json_t *copies_find_newer(const json_t *volume, const char *id, json_int_t msec);

/* Whether this is the only machine of the cluster that CopyTo= names. As the home, it has all copies beside the data. */
bool copies_go_only_to(const json_t *volume, const char *machine);

#define COPIES_NAME_ANOTHER "Name another machine with CopyTo= or --copy-to."

/* Whether those machines hold a copy of the volume, and it has no spare one without them. */
bool copies_depend_on(const json_t *volume, const StringList *machines);

/* The entry of `copies` with that ID, or NULL. Borrowed. A restored copy may lie on several machines, and one that is up wins. */
json_t *copies_find(const json_t *copies, const char *id);

/* The copy with the data that the transfer has replaced. If it has parts, any of theirs stands for all. Borrowed, or NULL. */
json_t *copies_find_replaced(const json_t *volume, const json_t *transfer);

/*
 * The copy of a volume that `when` means: the one with that ID, or the newest at or before that time (see moment.h) that is
 * regular. Borrowed. -EINVAL with `error`: it is neither an ID nor a time. -ENOENT with `error`: there is none.
 */
int copies_choose(const json_t *volume, const char *when, WallUsec now, json_t **ret_copy, Error *error);
