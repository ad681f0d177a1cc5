#pragma once
/* What the readers of meta-data in JSON share. */
#include <jansson.h>

#include "base/json.h"
#include "host/boot/config/metadata.h"

static inline Slice member(const json_t *object, const char *name) {
        return json_as_slice(json_object_get(object, name));
}

/* NULL with `error`, which names the document as `what`: the text is not a JSON object. */
json_t *metadata_load_object(Slice text, const char *what, Error *error);

/* The instance's ID, as a text or a number. -ENOMEM. */
int metadata_take_id(Metadata *metadata, const json_t *value);

/* metadata_warn_of_address() for the member `name` of each object in `list`, from the index `first` on. */
int metadata_warn_of_addresses(Metadata *metadata, const char *field, const json_t *list, size_t first,
                               const char *name);

/* Takes a vendor-data that is a text, a list of texts, or an object with one of these under "cloud-init". NULL is none.
 * Anything else becomes a warning. -ENOMEM. */
int metadata_take_vendor_data(Metadata *metadata, json_t *value);
