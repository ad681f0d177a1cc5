/* A group is known by the least of its volumes' names, so that scheduled and ordered copies share one ledger. */
#include "fleet/copy/service/copying-pauses.h"

#include "base/json.h"
#include "fleet/schedule/homes.h"

static const char *group_of(const json_t *job) {
        const char *least = "", *name;
        const json_t *value;

        json_object_foreach (json_object_get(job, "volumes"), name, value)
                if (!*least || strcmp(name, least) < 0)
                        least = name;
        return least;
}

const char *pause_book_problem(const json_t *book, const json_t *job) {
        return json_text(json_object_get(book, group_of(job)), "problem");
}

static void put(json_t *book, const json_t *job, const PauseLedger *ledger, const char *problem) {
        json_auto_t *entry = pause_ledger_write(ledger);

        if (json_object_set_new(entry, "problem", json_string(problem)) == 0)
                (void)json_object_set(book, group_of(job), entry);
}

PausePermit pause_book_permit(json_t *book, const json_t *job, Usec every, WallUsec now) {
        const PauseLedger ledger = pause_ledger_read(json_object_get(book, group_of(job)), now);

        if (ledger.length > 0)
                put(book, job, &ledger, pause_book_problem(book, job));
        return pause_ledger_permit(&ledger, json_amount(job, "pauseMsec") * USEC_PER_MSEC, every, now);
}

void pause_book_begin(json_t *book, const json_t *job, AttemptPause *pause, WallUsec now) {
        PauseLedger ledger = pause_ledger_read(json_object_get(book, group_of(job)), now);

        pause->begun = now;
        pause->is_booked = ledger.length > 0;
        if (!pause->is_booked)
                return;
        pause_ledger_add(&ledger, (PastPause){now + (WallUsec)pause->bound, pause->bound}, !pause->is_shortened);
        put(book, job, &ledger, pause_book_problem(book, job));
}

void pause_book_end(json_t *book, const json_t *job, const AttemptPause *pause, WallUsec end, const char *problem) {
        PauseLedger ledger = pause_ledger_read(json_object_get(book, group_of(job)), end);
        const Usec length = end > pause->begun ? (Usec)(end - pause->begun) : 0;

        if (!*problem) {
                (void)json_object_del(book, group_of(job));
                return;
        }
        if (pause->is_booked && ledger.length > 0)
                ledger.length--;
        pause_ledger_add(&ledger, (PastPause){end, min_of(length, pause->bound)}, !pause->is_shortened);
        put(book, job, &ledger, problem);
}

void pause_book_tidy(json_t *book, const JobView *view) {
        const char *name;
        json_t *entry;
        void *next;

        json_object_foreach_safe(book, next, name,
                                 entry) if (!str_equals(picture_home(view->picture, name) ?: "", view->machine))(void)
                json_object_del(book, name);
}
