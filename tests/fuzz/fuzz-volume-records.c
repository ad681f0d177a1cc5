/* The store's keys about volumes. What can be read is written so that it can be read again. */
#include <assert.h>

#include "fleet/registry/text-guard.h"
#include "fleet/unit/path-findings.h"
#include "fleet/volume/records.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

static void try_record(const char *text) {
        _cleanup_(volume_record_deinit) VolumeRecord record = {0}, again = {0};
        _cleanup_buffer_ Buffer written = BUFFER_INIT;

        assert(volume_record_read(text, &record) == 0);
        if (record.state == VOLUME_UNREADABLE || record.state == VOLUME_NEWER)
                return;
        assert(volume_record_write("db", &record, &written) == 0);
        assert(volume_record_read(buffer_string(&written), &again) == 0);
        assert(again.state == record.state && again.generation == record.generation);
}

static void try_report(const char *text) {
        _cleanup_(volume_report_deinit) VolumeReport report = {0}, again = {0};
        _cleanup_buffer_ Buffer written = BUFFER_INIT;

        if (volume_report_read(text, &report) < 0)
                return;
        assert(volume_report_write(&report, &written) == 0);
        assert(volume_report_read(buffer_string(&written), &again) == 0 && again.found.mark == report.found.mark);
}

static void try_census(const char *text) {
        _cleanup_census_ Census census = {0}, again = {0};
        _cleanup_buffer_ Buffer written = BUFFER_INIT;

        if (census_read(text, &census) < 0)
                return;
        assert(census_write(&census, &written) == 0);
        assert(census_read(buffer_string(&written), &again) == 0 && again.length == census.length);
}

static void try_paths(const char *text) {
        _cleanup_path_findings_ PathFindings findings = {0}, again = {0};
        json_auto_t *report = json_loads(text, 0, NULL), *written = NULL;

        assert(path_findings_read(&findings, report) == 0);
        written = path_findings_write(&findings);
        assert(written && path_findings_read(&again, written) == 0 && again.paths.length == findings.paths.length);
}

static void try_guard(char *text) {
        _cleanup_free_ char *guarded = text_guard_add(text);

        assert(guarded);
        if (!str_equals(guarded, text))
                assert(text_guard_remove(guarded) && str_equals(guarded, text));
        (void)text_guard_remove(text);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length) {
        _cleanup_free_ char *text = strndup(length ? (const char *)bytes : "", length);

        if (!text)
                return 0;
        try_record(text);
        try_report(text);
        try_census(text);
        try_paths(text);
        try_guard(text);
        return 0;
}
