/* The input is read as restic's variables, as sealed settings, as restic's list of snapshots, and as each note in the store. */
#include <assert.h>

#include "base/json.h"
#include "data/offsite/notes.h"
#include "data/offsite/schedule.h"
#include "data/offsite/settings.h"
#include "data/offsite/snapshots.h"
#include "monitoring/status/offsite.h"

enum { NOW = 1800000000, KEEP = 30 * 24 * 3600 };

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

/* The newest backup is never given up, and no copy has a name that leads out of its directory. */
static void check_snapshots(const json_t *snapshots) {
        _cleanup_string_list_ StringList ids = {0};
        const json_t *newest = snapshots_find(snapshots, "backup", NULL, INT64_MAX), *snapshot;
        size_t i;

        assert(snapshots_expired(snapshots, NOW, KEEP, 3600, &ids) == 0);
        assert(!newest || !string_list_contains(&ids, json_text(newest, "id")));
        json_array_foreach (snapshots, i, snapshot)
                assert(!str_equals(json_text(snapshot, "kind"), "copy") || !strpbrk(json_text(snapshot, "copy"), "./"));
}

static void check_notes(const char *value) {
        static const char *const keys[] = {OFFSITE_SETTINGS_KEY,
                                           OFFSITE_REQUEST_KEY,
                                           OFFSITE_CLUSTER_KEY,
                                           OFFSITE_MACHINE_KEYS "/id/" OFFSITE_NOTE_NAME,
                                           OFFSITE_ORIGIN_KEY,
                                           OFFSITE_ERRAND_KEYS "/id",
                                           OFFSITE_MACHINE_KEYS "/id/" OFFSITE_ANSWER_NAME};
        json_auto_t *notes = json_object(), *problems = json_array(), *remarks = json_array();
        const json_t *settings, *check;
        CheckPart part;

        for (size_t i = 0; i < ARRAY_SIZE(keys); i++)
                assert(offsite_notes_add(notes, keys[i], value) == 0);
        assert(offsite_notes_add(notes, value, value) == 0);
        assert(offsite_judge(notes, NOW, problems, remarks) == 0);
        (void)offsite_due(json_object_get(notes, "request"), json_object_get(notes, "cluster"), KEEP, NOW);
        settings = json_object_get(notes, "settings");
        check = json_object_get(json_object_get(notes, "cluster"), "check");
        (void)offsite_check_due(settings, json_object_get(notes, "request"), check, NOW);
        part = offsite_check_part(settings, check);
        assert(part.number >= 1 && part.number <= part.count && part.count <= OFFSITE_PARTS_MAX);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length) {
        _cleanup_string_list_ StringList warnings = {0};
        const Slice input = {length ? (const char *)bytes : "", length};
        json_auto_t *variables = NULL, *settings = NULL, *snapshots = NULL;
        _cleanup_free_ char *text = slice_dup(input);

        if (offsite_variables_parse(input, &warnings, &variables, NULL) == 0)
                free(offsite_redact(variables, json_text(variables, "RESTIC_REPOSITORY")));
        (void)offsite_settings_parse(input, &settings, NULL);
        if (snapshots_parse(input, &snapshots, NULL) == 0)
                check_snapshots(snapshots);
        check_notes(text);
        return 0;
}
