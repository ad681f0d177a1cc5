/* Reads manifests. Other machines write them, so each part that becomes a path is checked here. */
#include "fleet/copy/manifest.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "base/json.h"
#include "base/siphash.h"
#include "base/time-text.h"
#include "fleet/unit/volume-name.h"
#include "fleet/volume/records.h"

enum { KEY_MAX = 200, KEY_HEAD = 180 };
#define TIME_MAX ((uint64_t)1 << 42) /* in seconds or milliseconds, it still fits into microseconds */

const char *const copy_reason_names[COPY_REASONS] = {
        [COPY_SCHEDULE] = "schedule",   [COPY_REQUEST] = "request", [COPY_DEPLOY] = "deploy",
        [COPY_EXPORT] = "export",       [COPY_IMPORT] = "import",   [COPY_REPLACED] = "replaced",
        [COPY_SET_ASIDE] = "set-aside",
};

bool copy_id_is_valid(const char *id) {
        size_t length = strspn(id, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-");

        return length > 0 && length < COPY_ID_SIZE && !id[length] && id[0] != '-';
}

void copy_id_make(WallUsec at, uint64_t random, char ret[static COPY_ID_SIZE]) {
        const TimeText time = time_text_utc(at / (WallUsec)USEC_PER_SEC, "%Y%m%dT%H%M%SZ");

        (void)snprintf(ret, COPY_ID_SIZE, "%.16s-%06" PRIx64, time.text, random & 0xffffff);
}

bool copy_volumes_are_valid(json_t *volumes) {
        const char *name;
        json_t *value;

        json_object_foreach (volumes, name, value)
                if (volume_name_check(name, NULL) < 0)
                        return false;
        return json_object_size(volumes) > 0;
}

bool copy_volume_is_outermost(json_t *volumes, const char *name) {
        const char *other;
        json_t *value;

        json_object_foreach (volumes, other, value)
                if (!str_equals(other, name) && volume_contains(other, name))
                        return false;
        return true;
}

char *copy_volume_key(const char *name) {
        _cleanup_free_ char *key = volume_key_from_name(name);

        if (!key || strlen(key) <= KEY_MAX)
                return take_ptr(key);
        return str_printf("%.*s~%016" PRIx64, KEY_HEAD, key, siphash24(name, strlen(name), (SipKey){0}));
}

int copy_manifest_read(json_t *json, CopyManifest *ret) {
        const CopyManifest manifest = {
                .json = json,
                .id = json_text(json, "id"),
                .warning = json_text(json, "warning"),
                .reason = (CopyReason)json_word(json, "reason", copy_reason_names, COPY_REASONS),
                .at = (WallUsec)(min_of(json_amount(json, "at"), TIME_MAX) * USEC_PER_MSEC),
                .after = (WallUsec)(min_of(json_amount(json, "after"), TIME_MAX) * USEC_PER_MSEC),
                .keep = min_of(json_amount(json, "keepSec"), TIME_MAX) * USEC_PER_SEC,
                .volumes = json_object_get(json, "volumes"),
        };

        if (json_amount(json, "format") > COPY_FORMAT)
                return -EPROTONOSUPPORT;
        if (!copy_id_is_valid(manifest.id) || manifest.reason == COPY_REASONS ||
            !copy_volumes_are_valid(manifest.volumes))
                return -EBADMSG;
        json_incref(json);
        *ret = manifest;
        return 0;
}

void copy_manifest_deinit(CopyManifest *manifest) {
        json_decref(manifest->json);
        *manifest = (CopyManifest){0};
}

/* The ID of a part is that of its lead, followed by a dash and a number. */
bool copy_ids_are_siblings(const char *id, const char *other) {
        const char *suffix = str_ends_with(id, COPY_ASIDE_SUFFIX) ? COPY_ASIDE_SUFFIX : COPY_REPLACED_SUFFIX;
        const char *dash = strchr(id, '-'), *end = dash ? strchr(dash + 1, '-') : NULL;

        if (!end || !str_ends_with(id, suffix) || !str_ends_with(other, suffix))
                return false;
        return strncmp(id, other, (size_t)(end + 1 - id)) == 0;
}
