/*
 * Vendor-data in JSON documents. Clouds give one text or several, and the planner takes one, so several become a
 * #cloud-config-archive. A vendor-data that cannot be read is a warning: the user-data is applied without it.
 */
#include <errno.h>

#include "base/json.h"
#include "host/boot/config/metadata-json.h"

static int collect(Metadata *metadata, const char *what, json_t *value, json_t *texts) {
        size_t count;

        if (json_is_object(value)) /* its other keys are for other programs */
                value = json_object_get(value, "cloud-init");
        count = json_is_array(value) ? json_array_size(value) : value != NULL;
        for (size_t i = 0; i < count; i++) {
                json_t *one = json_is_array(value) ? json_array_get(value, i) : value;
                int r = 0;

                if (json_as_slice(one).length > 0)
                        r = json_array_append(texts, one) < 0 ? -ENOMEM : 0;
                else if (!json_is_string(one) && !json_is_null(one))
                        r = metadata_warn(metadata, "a part of %s is not applied: it is not a text", what);
                if (r < 0)
                        return r;
        }
        return 0;
}

static int join(Metadata *metadata, const json_t *texts) {
        _cleanup_free_ char *list = NULL;
        Slice only = json_as_slice(json_array_get(texts, 0));

        if (json_array_size(texts) <= 1)
                return buffer_append(&metadata->vendor_data, only.data, only.length);
        list = json_dumps(texts, JSON_INDENT(1)); /* JSON is YAML */
        return list ? buffer_printf(&metadata->vendor_data, "#cloud-config-archive\n%s\n", list) : -ENOMEM;
}

int metadata_take_vendor_data(Metadata *metadata, json_t *value) {
        json_auto_t *texts = json_array();
        int r = texts ? collect(metadata, "the vendor-data", value, texts) : -ENOMEM;

        return r < 0 ? r : join(metadata, texts);
}

static int collect_document(Metadata *metadata, const char *name, Slice text, json_t *texts) {
        json_auto_t *json = NULL;
        json_error_t why;

        if (slice_trim(text).length == 0)
                return 0;
        json = json_loadb(text.data, text.length, JSON_DECODE_ANY, &why);
        if (!json)
                return metadata_warn(metadata, "%s is not applied: it is not JSON: line %d: %s", name, why.line,
                                     why.text);
        return collect(metadata, name, json, texts);
}

int metadata_parse_vendor_data(Slice first, Slice second, Metadata *metadata) {
        json_auto_t *texts = json_array();
        int r = texts ? collect_document(metadata, "vendor_data.json", first, texts) : -ENOMEM;

        if (r < 0)
                return r;
        r = collect_document(metadata, "vendor_data2.json", second, texts);
        return r < 0 ? r : join(metadata, texts);
}
