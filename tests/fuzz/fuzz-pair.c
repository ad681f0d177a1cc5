/* A pair's record, a report, an offer and /proc/drbd. What can be read is written and read again as the same. */
#include <assert.h>

#include "base/pair-ports.h"
#include "fleet/pair/record.h"
#include "fleet/pair/report.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

static void try_record(const char *text) {
        _cleanup_pair_record_ PairRecord first = {0}, second = {0};
        _cleanup_buffer_ Buffer written = BUFFER_INIT, again = BUFFER_INIT;

        if (pair_record_read(text, &first) < 0 || !pair_record_is_readable(&first) ||
            pair_record_write(&first, &written) < 0)
                return;
        assert(first.minor < PAIR_PORTS && first.swept <= first.switched);
        assert(pair_record_read(buffer_string(&written), &second) == 0 && second.state == first.state);
        assert(pair_record_write(&second, &again) == 0 && slice_equals(buffer_text(&written), buffer_text(&again)));
}

static void try_report(const char *text) {
        _cleanup_buffer_ Buffer written = BUFFER_INIT;
        PairReport first, second;

        if (pair_report_read(text, &first) < 0 || pair_report_write(&first, &written) < 0)
                return;
        assert(pair_report_read(buffer_string(&written), &second) == 0 && pair_report_equals(&first, &second));
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length) {
        const Slice input = {.data = (const char *)bytes, .length = length};
        _cleanup_free_ char *text = slice_dup(input);
        PairOffer offer;
        DrbdState state;

        if (drbd_state_parse(input, 0, &state) == 0)
                assert(state.role < PAIR_ROLES && state.link < PAIR_LINKS && state.disk < PAIR_DISKS &&
                       state.percent <= 100);
        if (!text)
                return 0;
        try_record(text);
        try_report(text);
        (void)pair_offer_read(text, &offer);
        return 0;
}
