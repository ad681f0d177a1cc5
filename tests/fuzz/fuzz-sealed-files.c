/* The input is a bundle in either form, a sealed value, a list of keys, or their record in the store. */
#include <assert.h>

#include "fleet/secrets/bundle.h"
#include "fleet/secrets/store.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

/* What is accepted survives the way through JSON and back. */
static void check_packed(Slice packed, bool is_ours) {
        _cleanup_buffer_ Buffer json = BUFFER_INIT, again = BUFFER_INIT;
        int r = bundle_write_json(packed, &json, NULL);

        assert(r >= 0 || !is_ours);
        if (r < 0)
                return;
        r = bundle_pack(buffer_text(&json), &again, NULL);
        assert(r >= 0 && (!is_ours || slice_equals(buffer_text(&again), packed)));
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length) {
        _cleanup_buffer_ Buffer packed = BUFFER_INIT, sealed = BUFFER_INIT, clear = BUFFER_INIT;
        const Slice input = {(const char *)bytes, length};
        Keyring ring = {{{.id = "0000000000000000"}}, 1};
        int r;

        if (bundle_pack(input, &packed, NULL) >= 0)
                check_packed(buffer_text(&packed), true);
        check_packed(input, false);
        (void)keyring_read(input, &ring, NULL);
        (void)secret_store_record_opens(input, "1\n", "key");
        (void)unseal(&ring, "label", input, &clear, NULL);
        buffer_clear(&clear);
        r = seal(&ring.keys[0], "label", input, &sealed) ?: unseal(&ring, "label", buffer_text(&sealed), &clear, NULL);
        assert(r >= 0 && slice_equals(buffer_text(&clear), input));
        return 0;
}
