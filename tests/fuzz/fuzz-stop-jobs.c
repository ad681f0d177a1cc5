/* Records of journalctl and systemctl: any bytes are read to their end, and the service never follows its own stop. */
#include <assert.h>

#include "containers/engine/stop-jobs.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length) {
        _cleanup_string_list_ StringList after = {0}, caused = {0};
        Slice text = {(const char *)bytes, length};
        StopJob job;

        if (stop_jobs_find(text, stop_jobs_left_at(text), &job)) {
                assert(job.id > 0 && job.cursor.length > 0);
                (void)stop_jobs_after(text, job.id, &after);
        }
        (void)stop_jobs_caused_by(text, "e.service", &caused);
        assert(memchr(bytes, '\0', length) || !string_list_contains(&caused, "e.service"));
        return 0;
}
