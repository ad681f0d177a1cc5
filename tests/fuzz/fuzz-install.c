/* All that the installer parses: no disk puts control characters on the screen, and no key breaks the cloud-config. */
#include <assert.h>

#include "base/encode.h"
#include "host/boot/config/report.h"
#include "host/installer/answers.h"
#include "host/installer/disks.h"
#include "host/installer/firmware.h"
#include "host/installer/keys.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_shown(const char *text) {
        assert(utf8_is_valid(slice_from(text)));
        for (; *text; text++)
                assert((uint8_t)*text >= ' ');
}

static void try_disks(Slice input) {
        _cleanup_disks_ Disks disks = {0};
        _cleanup_table_ Table table = {0};

        if (disks_parse(input, "ab-12", &disks, NULL) < 0 || disks_tabulate(&disks, &table) < 0)
                return;
        for (size_t i = 0; i < table.cells.length; i++)
                check_shown(table.cells.items[i]);
        for (size_t i = 0; i < disks.count; i++)
                check_shown(disks.items[i].refusal);
}

static void try_keys(Slice input) {
        _cleanup_(answers_deinit) Answers answers = {0};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        _cleanup_report_ Report report = {0};

        if (public_keys_split(input, &answers.keys, NULL) < 0 || answers_format(&answers, &text) < 0 ||
            report_check(buffer_slice(&text), &report) < 0)
                return;
        assert(report.length == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        const Slice input = {size > 0 ? (const char *)data : "", size};
        _cleanup_free_ char *line = slice_dup(input);
        _cleanup_string_list_ StringList numbers = {0};
        ClusterAnswer cluster = {0};

        assert(line);
        try_disks(input);
        try_keys(input);
        (void)answers_parse_cluster(line, &cluster, NULL);
        (void)firmware_find_entries(input, &numbers);
        return 0;
}
