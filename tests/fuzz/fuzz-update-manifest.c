/* A manifest from the server: none passes without the key, and what is read names only files of its own version. */
#include <assert.h>

#include "host/update/rules/entries.h"
#include "host/update/rules/manifest.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length) {
        const Slice text = {length ? (const char *)bytes : "", length};
        const ManifestKeys keys = {.items = {{9}}, .length = 1};
        Error error = ERROR_NONE;
        Manifest manifest;
        Entry entry;
        Slice body;

        assert(update_manifest_verify(text, &keys, &body, NULL) < 0);
        if (update_manifest_parse(text, &manifest, &error) < 0) {
                assert(error.text[0]);
                return 0;
        }
        assert(manifest.needs < manifest.version && manifest.files[0].size <= MANIFEST_FILE_MAX);
        assert(entry_parse(slice_from(manifest.files[1].name), &entry) == 0 && entry.version == manifest.version);
        return 0;
}
