/* See lost-jobs.h. */
#include "app/model/lost-jobs.h"

#include "base/json.h"
#include "base/shell-word.h"
#include "base/text.h"
#include "fleet/unit/app-names.h"

enum { MSEC_PER_SECOND = 1000 };

void lost_jobs_deinit(LostJobs *lost) {
        buffer_deinit(&lost->names);
        buffer_deinit(&lost->command);
}

/*
 * A job's time has whole seconds, so one of the copy's own second may have come after it. A later version's run after the
 * loss has made up for it, even if that version was rolled back.
 */
static bool has_finished_between(const json_t *job, uint64_t from, uint64_t until) {
        const uint64_t second = json_amount(job, "finishedAt");

        return second >= from / MSEC_PER_SECOND &&
               max_of(second, json_amount(job, "lastFinishedAt")) <= until / MSEC_PER_SECOND;
}

void lost_jobs_find(const json_t *jobs, uint64_t from, uint64_t until, LostJobs *lost) {
        _cleanup_string_list_ StringList seen = {0};
        _cleanup_buffer_ Buffer services = BUFFER_INIT;
        const char *application = json_text(json_array_get(jobs, 0), "application");
        const json_t *job;
        size_t i;

        json_array_foreach (jobs, i, job) {
                unsigned number = 0;
                const AppName service = instance_service_of(application, json_text(job, "unit"), &number);

                if (app_number_is_one_off(number) || !has_finished_between(job, from, until) ||
                    string_list_contains(&seen, service.text))
                        continue;
                (void)string_list_add(&seen, service.text);
                if (lost->count++ == 0)
                        (void)buffer_printf(&lost->command, "faering app restart %s", shell_word(application).text);
                (void)buffer_printf(&lost->command, " %s", shell_word(service.text).text);
                text_list(&services, service.text);
        }
        if (lost->count > 0)
                (void)buffer_printf(&lost->names, "the job%s %s of %s", lost->count > 1 ? "s" : "", text_of(&services),
                                    application);
}
