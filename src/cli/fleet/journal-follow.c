/*
 * Keeps a stream open for each machine that reports a state of a wanted unit. That one rule covers moves, both sides of a
 * hand-over, global units and new instances. The states are read again only when the daemon says that something has changed.
 */
#include "base/json.h"
#include "cli/fleet/journal.h"
#include "client/fleet/names.h"

enum {
        WAIT_SEC = 20,
        ANSWER_SEC = 5,
        PAUSE_MSEC = 250,      /* between two looks at a busy cluster */
        RETRY_SEC = 2,         /* also between two looks at a daemon that cannot wait for changes */
        LINGER_SEC = 5,        /* a unit's last lines may come after its state has gone */
        PATIENCE_SEC = 10,     /* for the daemon that this command talks to, which may only be restarting */
        SKEW_SEC = 5,          /* between this computer's clock and a machine's */
        CATCH_UP_LINES = 1000, /* that may have been written before a stream is open */
};

typedef struct Follower {
        Journal *journal;
        json_int_t began; /* a stream that opens later leaves out older lines, which are of an earlier stay */
        HttpCall *call;   /* waits for a change */
        json_int_t changes;
        Usec ask_again;
        Usec lost_since; /* 0: the daemon answers */
        Error loss;
        bool must_look, must_reach;
} Follower;

static void on_changes(HttpCall *call, int r, const Error *error) {
        Follower *follower = http_call_userdata(call);
        const unsigned status = r < 0 ? 0 : http_call_status(call);
        json_auto_t *body = json_loads(http_call_body(call).data ?: "", 0, NULL);
        const json_t *answer = status == 200 ? body : NULL;
        const bool cannot_wait =
                status == 404 || str_equals(fleet_answer_cause(&(JsonAnswer){.json = body}), FLEET_CAUSE_BUSY);
        const Usec now = clock_monotonic();

        follower->call = NULL;
        follower->must_look = answer ? json_int(answer, "number") != follower->changes : cannot_wait;
        follower->must_reach = r < 0;
        follower->changes = json_int(answer, "number");
        follower->ask_again = now + (answer ? PAUSE_MSEC * USEC_PER_MSEC : RETRY_SEC * USEC_PER_SEC);
        follower->lost_since = r < 0 ? follower->lost_since ?: now : 0;
        if (r < 0)
                follower->loss = *error;
        cli_flush(); /* ends the program if nobody reads any more */
}

static int ask_changes(Follower *follower) {
        static const HttpCallOps ops = {.done = on_changes};
        FleetGroup *group = follower->journal->group;
        _cleanup_free_ char *target =
                str_printf("/faering/v1/changes?since=%lld&wait=%d", (long long)follower->changes, WAIT_SEC);
        const HttpCallSpec spec = {.url = &group->client.endpoint,
                                   .target = target,
                                   .head_timeout = (WAIT_SEC + ANSWER_SEC) * USEC_PER_SEC};

        return target && http_client_call(group->client.http, &spec, &ops, follower, &follower->call) >= 0 ? 0
                                                                                                           : CLI_FAILED;
}

/* JSON's true for a global unit, false for another, and NULL for one that is not to be followed. */
static const json_t *find_wanted(const Journal *journal, const char *unit) {
        const UnitName name = unit_name_split(slice_from(unit));
        _cleanup_free_ char *template = name.kind == UNIT_NAME_INSTANCE ? unit_name_template(&name) : NULL;
        const json_t *named = json_object_get(journal->named, unit) ?: json_object_get(journal->named, template ?: "");

        if (named)
                return named;
        return journal->wants && journal->wants(journal->userdata, unit) ? json_false() : NULL;
}

static JournalStream *find_stream(const Journal *journal, const char *unit, const char *machine) {
        for (size_t i = 0; i < journal->n_streams; i++)
                if (str_equals(journal->streams[i]->unit, unit) && str_equals(journal->streams[i]->machine, machine))
                        return journal->streams[i];
        return NULL;
}

static int note_state(const Follower *follower, const char *unit, const char *machine) {
        Journal *journal = follower->journal;
        const json_t *wanted = find_wanted(journal, unit);
        JournalStream *stream = wanted ? find_stream(journal, unit, machine) : NULL;

        if (!wanted)
                return 0;
        if (!stream) {
                json_auto_t *machines = json_pack("[{s:s}]", "id", machine);

                fleet_names_load(&journal->group->client, machines);
                stream = journal_add_stream(journal, unit, machine, false);
                if (!stream)
                        return CLI_FAILED;
                stream->lines = CATCH_UP_LINES;
                stream->catches_up = true;
                stream->skip = follower->began;
        }
        stream->is_listed = true;
        stream->names_machine = json_is_true(wanted);
        stream->former = false;
        stream->current = NULL;
        return 0;
}

static int look(Follower *follower) {
        Journal *journal = follower->journal;
        json_auto_t *states = NULL;
        const json_t *state;
        size_t i;

        follower->must_look = false;
        if (fleet_list(journal->group, "state", "states", &states) != 0) { /* the open streams go on */
                follower->changes = 0;
                follower->ask_again = clock_monotonic() + RETRY_SEC * USEC_PER_SEC;
                return 0;
        }
        for (i = 0; i < journal->n_streams; i++)
                journal->streams[i]->is_listed = false;
        json_array_foreach (states, i, state)
                if (note_state(follower, json_text(state, "name"), json_text(state, "machineID")) != 0)
                        return CLI_FAILED;
        return 0;
}

/* A daemon cuts off an answer that is too large to send at once. So a call that was answered and broke at once is
 * followed by a smaller one, also if it has brought some new lines. */
static void reopen(const Follower *follower, JournalStream *stream) {
        if (stream->found) {
                const bool was_too_large = stream->catches_up && !stream->has_settled;

                stream->lines = was_too_large ? max_of(stream->lines / 4, (uint64_t)1) : CATCH_UP_LINES;
                stream->catches_up = true;
                stream->skip = stream->last ?: follower->began;
                stream->n_skip = stream->n_last;
                stream->resumes = stream->last > 0;
        }
        stream->done = stream->found = stream->has_settled = false;
        stream->was_followed = true;
        stream->due = 0;
}

/* Opens again what has broken, and closes what is no longer wanted, each after a while. Returns when the next one is due. */
static Usec tend_streams(const Follower *follower, Usec now) {
        const Journal *journal = follower->journal;
        Usec next = USEC_INFINITY;

        for (size_t i = 0; i < journal->n_streams; i++) {
                JournalStream *stream = journal->streams[i];

                if (stream->done != stream->is_listed || stream->is_hopeless) {
                        stream->due = 0;
                        continue;
                }
                if (stream->done && journal->has_old_lines && !stream->was_followed)
                        stream->due = now;
                stream->due = stream->due ?: now + (stream->done ? RETRY_SEC : LINGER_SEC) * USEC_PER_SEC;
                if (now < stream->due)
                        next = min_of(next, stream->due);
                else if (stream->done)
                        reopen(follower, stream);
                else
                        journal_close_stream(stream);
        }
        return next;
}

/* Scripts rely on a command that ends when its logs break off. */
static bool is_over(const Journal *journal) {
        bool has_failed = false;

        for (size_t i = 0; i < journal->n_streams; i++) {
                const JournalStream *stream = journal->streams[i];

                if (!stream->done || (!stream->is_hopeless && journal->retries))
                        return false;
                has_failed |= stream->failed;
        }
        return has_failed;
}

static void on_alarm(uv_timer_t *timer) {
        uv_stop(timer->loop); /* a timer that is due at once runs before the loop would block */
}

static int take_turn(Follower *follower) {
        Journal *journal = follower->journal;
        Usec now, next;

        if (follower->must_reach && fleet_client_reach_again(&journal->group->client))
                follower->lost_since = follower->ask_again = 0;
        follower->must_reach = false;
        if (follower->must_look && look(follower) != 0)
                return CLI_FAILED;
        now = clock_monotonic();
        if (follower->lost_since > 0 && now - follower->lost_since > PATIENCE_SEC * USEC_PER_SEC && !follower->call)
                return fleet_fail(journal->group, "lost the connection to faering-fleet: %s", follower->loss.text);
        if (is_over(journal) || (!follower->call && now >= follower->ask_again && ask_changes(follower) != 0))
                return CLI_FAILED;
        next = tend_streams(follower, now);
        if (!follower->call)
                next = min_of(next, follower->ask_again);
        if (journal_open_streams(journal) != 0)
                return CLI_FAILED;
        if (next != USEC_INFINITY)
                (void)uv_timer_start(&journal->alarm, on_alarm, (next - now) / USEC_PER_MSEC + 1, 0);
        (void)uv_run(&journal->group->client.loop, UV_RUN_ONCE);
        (void)uv_timer_stop(&journal->alarm);
        return 0;
}

int journal_follow(Journal *journal) {
        Follower follower = {.journal = journal,
                             .began = (json_int_t)clock_wall() - (json_int_t)(SKEW_SEC * USEC_PER_SEC),
                             .must_look = true};
        int code = 0;

        while (code == 0)
                code = take_turn(&follower);
        if (follower.call)
                http_call_cancel(follower.call);
        return code;
}
