/*
 * Follows the cluster for one open page. It sleeps on fleet's stream of changes, and reads fleet's resources after each.
 *
 * The other facts of "faering status" come from asking every machine, which takes seconds if one is off. A child process
 * makes that survey, so that it delays nothing, and only when there is a reason to.
 */
#include "monitoring/dashboard/feed.h"

#include <errno.h>

#include "base/json.h"
#include "client/context/context.h"
#include "client/fleet/client.h"
#include "monitoring/dashboard/child.h"
#include "monitoring/dashboard/view.h"
#include "monitoring/status/daemons.h"
#include "monitoring/status/facts.h"
#include "monitoring/status/model/fact.h"

#define ANSWER_TIMEOUT (15 * USEC_PER_SEC)
#define SILENCE_TIMEOUT (7 * USEC_PER_SEC) /* three beats of the stream are missing */

enum {
        PRINT_MSEC = 20,               /* answers that come together make one line */
        SURVEY_TROUBLED_MSEC = 10000,  /* while there is a problem whose end nobody announces */
        SURVEY_CALM_MSEC = 10 * 60000, /* copies and backups become overdue without any change */
        STREAM_LINE_MAX = 64 << 10,
};

/* The overview comes first. */
static const struct {
        const char *fact, *target;
        unsigned rest_msec; /* between an answer and the next question, while the cluster keeps changing */
} resources[] = {
        {"fleet", "/faering/v1/overview?units=true", 200},
        {"volumes", "/faering/v1/volumes", 400},
        {"network", "/faering/v1/network", 400},
        {"events", "/faering/v1/events?limit=30&routine=0", 400},
        {"heads", "/faering/v1/applications", 400},
        {"entrance", "/faering/v1/entrance", 700},
        {"losses", "/faering/v1/whatif/any-1?only=homeless", 700},
};

typedef struct Feed Feed;

/* Reads the resource with the same position. */
typedef struct Reader {
        Feed *feed;
        HttpCall *call;
        uv_timer_t rest;
        bool is_outdated;
} Reader;

struct Feed {
        const Ui *ui;
        FleetClient fleet;
        Context *context;
        json_t *facts, *printed;
        Reader readers[ARRAY_SIZE(resources)];
        char *version; /* the one that is being read */
        Buffer stream;
        json_int_t number; /* of the last change; 0: the stream has not begun */
        bool is_current;   /* fleet is in touch with the store */
        Child *survey;
        Error survey_said;
        bool is_surveyed, has_overview;
        uv_timer_t print_timer, survey_timer;
        Error failure;
};

void feed_print(const Ui *ui, const json_t *object) {
        _cleanup_free_ char *line = json_dumps(object, JSON_COMPACT | JSON_REAL_PRECISION(6));

        if (line)
                ui_say(ui, "%s\n", line);
        ui->flush();
}

/* If fleet has never answered, the survey is waited for: it can still say what is wrong. */
static void fail(Feed *feed, const char *why) {
        if (!*feed->failure.text)
                (void)error_set(&feed->failure, -EIO, "%s", why);
        if (feed->number > 0 || feed->is_surveyed || !feed->survey)
                uv_stop(&feed->fleet.loop);
}

static void on_survey_due(uv_timer_t *timer);

/* ---- printing ---- */

static void on_print_due(uv_timer_t *timer) {
        Feed *feed = timer->data;
        json_auto_t *view = NULL, *line = json_object();
        const char *key;
        json_t *value;

        if (!feed->has_overview && !*feed->failure.text)
                return;
        view = view_make(feed->facts);
        if (json_object_update_new(
                    view, json_pack("{s:I, s:b}", "change", feed->number, "surveyed", feed->is_surveyed)) < 0) {
                fail(feed, "out of memory");
                return;
        }
        json_object_foreach (view, key, value)
                if (!json_equal(value, json_object_get(feed->printed, key)))
                        (void)json_object_set(line, key, value);
        feed_print(feed->ui, line);
        if (!feed->survey && view_has_silent_problem(feed->facts, view) &&
            uv_timer_get_due_in(&feed->survey_timer) > SURVEY_TROUBLED_MSEC)
                (void)uv_timer_start(&feed->survey_timer, on_survey_due, SURVEY_TROUBLED_MSEC, 0);
        json_decref(feed->printed);
        feed->printed = take_ptr(view);
}

static void print_soon(Feed *feed) {
        if (!uv_is_active((uv_handle_t *)&feed->print_timer))
                (void)uv_timer_start(&feed->print_timer, on_print_due, PRINT_MSEC, 0);
}

/* ---- the survey ---- */

int feed_facts(const Ui *ui) {
        static const FactsProbes rounds[] = {0, FACTS_ALL};
        Error error = {"out of memory"};
        Context *context = NULL;
        int r = context_selected(&context, &error);
        json_auto_t *host = r < 0 || context ? NULL : daemons_look();

        for (size_t i = 0; r == 0 && i < ARRAY_SIZE(rounds); i++) {
                json_auto_t *facts = NULL;

                r = facts_gather(host, rounds[i], &facts, &error);
                feed_print(ui, facts);
        }
        if (r < 0)
                ui_complain(ui, "%s", error.text);
        return r < 0 ? UI_FAILED : 0;
}

/* What the feed reads itself is newer than the survey's. The probes stay until the survey's second line replaces them. */
static void take_survey(Feed *feed, Slice line) {
        json_auto_t *facts = json_loadb(line.data, line.length, 0, NULL);
        const json_t *theirs = json_object_get(facts, "fleet"), *ours = json_object_get(feed->facts, "fleet");
        const bool has_majority = json_flag(json_object_get(facts, "cluster"), "majority");

        if (!json_is_object(facts))
                return;
        if (ours && !feed->is_current && has_majority && json_flag(theirs, "current") &&
            !str_equals(json_text(theirs, "machine"), json_text(ours, "machine")))
                fail(feed, "the voter is cut off from the others, so another one is asked");
        for (size_t i = 0; i < ARRAY_SIZE(resources); i++)
                (void)json_object_set(facts, resources[i].fact, json_object_get(feed->facts, resources[i].fact));
        (void)json_object_set(facts, "versions", json_object_get(feed->facts, "versions"));
        if (!json_object_get(facts, "usage") && has_majority)
                facts_replace_probes(facts, feed->facts);
        json_decref(feed->facts);
        feed->facts = take_ptr(facts);
        feed->is_surveyed = true;
        print_soon(feed);
        if (*feed->failure.text)
                uv_stop(&feed->fleet.loop);
}

static void on_survey_lines(void *userdata, bool is_error, Slice lines) {
        Feed *feed = userdata;
        Slice line;

        while (slice_split(&lines, '\n', &line))
                if (is_error)
                        (void)error_set(&feed->survey_said, -EIO, "%.*s", (int)line.length, line.data);
                else
                        take_survey(feed, line);
}

static void on_survey_ended(void *userdata, int code) {
        Feed *feed = userdata;

        feed->survey = NULL;
        if (code != 0)
                fail(feed, *feed->survey_said.text ? feed->survey_said.text : "the survey of the machines has failed");
        (void)uv_timer_start(&feed->survey_timer, on_survey_due, SURVEY_CALM_MSEC, 0);
        print_soon(feed);
}

/* One that is under way is given up, because it may have seen the machines before the change. */
static void start_survey(Feed *feed) {
        static const ChildOps ops = {.lines = on_survey_lines, .ended = on_survey_ended};
        const char *words[] = {
                "faering",   "--context",    feed->context ? context_name(feed->context) : CONTEXT_DEFAULT,
                "dashboard", "--feed=facts", NULL};
        int r;

        (void)uv_timer_stop(&feed->survey_timer);
        feed->survey = child_cancel(feed->survey);
        r = child_start(&feed->fleet.loop, &(StringList){.items = (char **)words}, &ops, feed, &feed->survey);
        if (r < 0)
                fail(feed, strerror(-r));
}

/* ---- fleet's resources ---- */

static HttpCall *ask(Feed *feed, const char *target, const HttpCallOps *ops, void *userdata) {
        const HttpCallSpec spec = {.url = &feed->fleet.endpoint,
                                   .target = target,
                                   .head_timeout = ANSWER_TIMEOUT,
                                   .idle_timeout = SILENCE_TIMEOUT};
        HttpCall *call = NULL;

        if (!target || http_client_call(feed->fleet.http, &spec, ops, userdata, &call) < 0)
                fail(feed, "out of memory");
        return call;
}

/* NULL: there is none, as without a majority. The last answer then stays, and the stream tells when to ask again. */
static json_t *read_answer(const HttpCall *call, int r) {
        const Slice body = http_call_body(call);

        return r < 0 || http_call_status(call) != 200 ? NULL : json_loadb(body.data ?: "", body.length, 0, NULL);
}

static void read_next_version(Feed *feed);

static void on_version(HttpCall *call, int r, const Error *error) {
        Feed *feed = http_call_userdata(call);
        _cleanup_free_ char *name = take_ptr(feed->version);
        json_auto_t *answer = read_answer(call, r);

        (void)error;
        if (!answer)
                return;
        view_take_version(feed->facts, name, answer);
        print_soon(feed);
        read_next_version(feed);
}

/* A version never changes, so each is read once. */
static void read_next_version(Feed *feed) {
        static const HttpCallOps ops = {.done = on_version};
        _cleanup_free_ char *target = NULL;

        if (feed->version)
                return;
        feed->version = view_find_missing_version(feed->facts);
        if (!feed->version)
                return;
        target = str_printf("/faering/v1/application-versions/%s", feed->version);
        (void)ask(feed, target, &ops, feed);
}

static void on_rested(uv_timer_t *timer);

static void on_resource(HttpCall *call, int r, const Error *error) {
        json_auto_t *answer = read_answer(call, r);
        Reader *reader = http_call_userdata(call);
        Feed *feed = reader->feed;
        const size_t index = (size_t)(reader - feed->readers);
        bool needs_survey = false;

        reader->call = NULL;
        (void)uv_timer_start(&reader->rest, on_rested, resources[index].rest_msec, 0);
        if (str_equals(resources[index].fact, "volumes"))
                needs_survey = view_take_volumes(feed->facts, answer);
        else if (index > 0)
                (void)json_object_set(feed->facts, resources[index].fact, answer);
        else if (!answer)
                fail(feed, r < 0 ? error->text : "faering-fleet gives no overview");
        else
                needs_survey = view_take_overview(feed->facts, answer);
        if (needs_survey)
                start_survey(feed);
        feed->has_overview |= index == 0;
        if (str_equals(resources[index].fact, "heads"))
                read_next_version(feed);
        print_soon(feed);
}

static void on_rested(uv_timer_t *timer) {
        static const HttpCallOps ops = {.done = on_resource};
        Reader *reader = timer->data;

        if (!reader->is_outdated || reader->call || uv_is_active((uv_handle_t *)timer))
                return;
        reader->is_outdated = false;
        reader->call = ask(reader->feed, resources[reader - reader->feed->readers].target, &ops, reader);
}

static void read_all(Feed *feed) {
        for (Reader *reader = feed->readers; reader < feed->readers + ARRAY_SIZE(resources); reader++) {
                reader->is_outdated = true;
                on_rested(&reader->rest);
        }
}

static void on_survey_due(uv_timer_t *timer) {
        start_survey(timer->data);
        read_all(timer->data);
}

/* ---- the stream of changes ---- */

static void take_beat(Feed *feed, Slice line) {
        json_auto_t *beat = json_loadb(line.data, line.length, 0, NULL), *alive = json_object();
        const bool has_turned = feed->number > 0 && json_flag(beat, "current") != feed->is_current;

        if (has_turned)
                start_survey(feed);
        if (has_turned || json_int(beat, "number") != feed->number)
                read_all(feed);
        else
                feed_print(feed->ui, alive);
        feed->number = json_int(beat, "number");
        feed->is_current = json_flag(beat, "current");
}

static void on_stream(HttpCall *call, Slice bytes) {
        Feed *feed = http_call_userdata(call);
        Slice part;

        while (http_call_status(call) == 200 && slice_split(&bytes, '\n', &part)) {
                (void)buffer_append(&feed->stream, part.data, part.length);
                if (!bytes.data) /* the line is not complete */
                        return;
                take_beat(feed, buffer_text(&feed->stream));
                buffer_clear(&feed->stream);
        }
}

static void on_stream_ended(HttpCall *call, int r, const Error *error) {
        const unsigned status = r < 0 ? 0 : http_call_status(call);
        Error why = ERROR_NONE;

        if (r < 0)
                (void)error_set(&why, r, "faering-fleet does not answer: %s", error->text);
        else if (status == 404)
                (void)error_set(&why, -ENOTSUP, "faering-fleet is of an earlier release; upgrade or restart it");
        else
                (void)error_set(&why, -EIO, "faering-fleet has ended its answer, with HTTP status %u", status);
        fail(http_call_userdata(call), why.text);
}

static void follow(Feed *feed, const Error *unreachable) {
        static const HttpCallOps ops = {.body = on_stream, .done = on_stream_ended};
        uv_timer_t *timers[ARRAY_SIZE(resources) + 2] = {&feed->print_timer, &feed->survey_timer};

        feed->print_timer.data = feed->survey_timer.data = feed;
        for (size_t i = 0; i < ARRAY_SIZE(resources); i++) {
                feed->readers[i] = (Reader){.feed = feed, .rest.data = &feed->readers[i]};
                timers[i + 2] = &feed->readers[i].rest;
        }
        for (size_t i = 0; i < ARRAY_SIZE(timers); i++)
                (void)uv_timer_init(&feed->fleet.loop, timers[i]);
        start_survey(feed);
        if (unreachable)
                fail(feed, unreachable->text);
        else
                (void)ask(feed, "/faering/v1/changes/stream", &ops, feed);
        (void)uv_run(&feed->fleet.loop, UV_RUN_DEFAULT);
        if (feed->number == 0 && feed->is_surveyed)
                on_print_due(&feed->print_timer);
        (void)child_cancel(feed->survey);
        for (size_t i = 0; i < ARRAY_SIZE(timers); i++)
                uv_close((uv_handle_t *)timers[i], NULL);
}

int feed_cluster(const Ui *ui) {
        const json_int_t now = clock_wall() / (WallUsec)USEC_PER_SEC;
        Feed feed = {
                .ui = ui, .facts = json_pack("{s:I, s:{}}", "now", now, "versions"), .stream.limit = STREAM_LINE_MAX};
        Error error = {"out of memory"};
        const int r = context_selected(&feed.context, &error) ?: fleet_client_open(&feed.fleet, &error);

        if (feed.facts && (r == 0 || r == -EHOSTUNREACH))
                follow(&feed, r < 0 ? &error : NULL);
        fleet_client_deinit(&feed.fleet);
        ui_remark(ui, "%s\n", *feed.failure.text ? feed.failure.text : error.text);
        json_decref(feed.facts);
        json_decref(feed.printed);
        buffer_deinit(&feed.stream);
        free(feed.version);
        return UI_FAILED;
}
