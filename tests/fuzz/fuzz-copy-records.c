/* Manifests of copies and records of transfers. No name in one that is accepted can lead out of a directory. */
#include <assert.h>

#include "fleet/copy/keep.h"
#include "fleet/copy/pauses.h"
#include "fleet/copy/transfer.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

static void check_key(const char *name) {
        _cleanup_free_ char *key = copy_volume_key(name);

        assert(key && *key && !strchr(key, '/') && !str_equals(key, ".") && !str_equals(key, ".."));
}

static void check_keys(json_t *volumes) {
        const char *name;
        json_t *value;

        json_object_foreach (volumes, name, value)
                check_key(name);
}

static void try_manifest(const char *text) {
        json_auto_t *json = json_loads(text, 0, NULL);
        _cleanup_copy_manifest_ CopyManifest manifest = {0};

        if (copy_manifest_read(json, &manifest) < 0)
                return;
        assert(!strpbrk(manifest.id, "/."));
        check_keys(manifest.volumes);
        assert(copy_is_kept(&manifest, 1, 0, manifest.at, false));
}

static void try_transfer(const char *text) {
        _cleanup_(transfer_deinit) Transfer transfer = {0}, again = {0};
        _cleanup_buffer_ Buffer written = BUFFER_INIT;
        const char *name;
        json_t *source;

        if (transfer_read(text, &transfer) < 0)
                return;
        assert(!strpbrk(transfer.id, "/.") && !strpbrk(transfer.copy, "/."));
        check_keys(transfer.volumes);
        json_object_foreach (transfer.sources, name, source)
                check_key(json_as_text(source));
        assert(transfer_write(&transfer, &written) == 0);
        assert(transfer_read(buffer_string(&written), &again) == 0);
        assert(again.step == transfer.step && str_equals(transfer_worker(&again), transfer_worker(&transfer)));
}

static void try_pauses(const char *text) {
        const WallUsec now = (WallUsec)1 << 50;
        json_auto_t *json = json_loads(text, 0, NULL);
        const PauseLedger ledger = pause_ledger_read(json, now);
        const PausePermit permit = pause_ledger_permit(&ledger, PAUSES_BUDGET, 0, now);

        assert(permit.wait <= PAUSES_WINDOW && permit.bound <= PAUSES_BUDGET);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length) {
        _cleanup_free_ char *text = strndup(length ? (const char *)bytes : "", length);

        if (!text)
                return 0;
        try_manifest(text);
        try_transfer(text);
        try_pauses(text);
        return 0;
}
