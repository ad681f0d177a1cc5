#pragma once
/* What /faering/v1/volumes says of volumes whose instances hold the same data. All of it is harmless for other volumes. */
#include <jansson.h>

#include "base/buffer.h"
#include "base/json.h"
#include "base/str.h"

static inline bool volume_has_same_data(const json_t *volume) {
        return json_object_get(volume, "sameData");
}

/* The name for commands and messages: that of all volumes with the same data, or else the volume's own. Borrowed. */
const char *volume_title(const json_t *volume);

/* A volume with that title, and if possible one that is ready. Borrowed. NULL: there is none, or the title is ambiguous. */
json_t *volume_find_by_title(const json_t *all, const char *title);

/* Whether another instance works and has the volume's data, also without the machines `lost`, which may be NULL. */
bool volume_is_spare(const json_t *volume, const StringList *lost);

/* Appends the title of a volume with the same data as others. For any other, it appends `names` as copies_join() does. */
void volume_list_copied(const json_t *volume, const json_t *names, Buffer *to);

/* The name that one of the volume's copies has for its data. Borrowed. */
const char *volume_name_in_copy(const json_t *volume, const json_t *copy);
