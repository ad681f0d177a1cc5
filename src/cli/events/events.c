/*
 * Prints the cluster's events, and follows them. The cursor is an index of the store, which means the same on every machine.
 * So after a restart of the daemon, or on another voter, the output goes on exactly where it was.
 */
#include "cli/events/events.h"

#include <errno.h>
#include <unistd.h>

#include "base/json.h"
#include "base/moment.h"
#include "cli/event-line.h"
#include "cli/fleet-group.h"
#include "cli/listing.h"
#include "client/context/context.h"

#define NOT_GIVEN UINT64_MAX

enum {
        LINES_DEFAULT = 50,
        WAIT_SEC = 20,    /* of one request for changes; a daemon that is silent for longer has gone */
        PATIENCE_SEC = 5, /* beyond that */
        RETRY_SEC = 1,    /* while the daemon or the store is away */
};

static VerbRun run;

static const Verb verbs[] = {
        {"events", "[NAME]", "show what has happened in the cluster, or to one unit, application, machine or volume",
         run, "events --since 2h m2", 0},
        {0},
};

typedef struct Reader {
        FleetGroup *group;
        const char *name;
        uint64_t limit;
        time_t since;
        bool as_json, no_routine, has_warned;
        long long cursor;
        json_t *epoch;  /* of the store, for which the cursor counts; NULL: not known */
        time_t reached; /* the time of the newest event that was printed, or at which the reading began */
        size_t printed;
} Reader;

static void reader_deinit(Reader *reader) {
        json_decref(reader->epoch);
}

/* -EAGAIN with `error`: the daemon or the store is away. Any other refusal is told, and gives the exit code. */
static int check_answer(FleetGroup *group, const char *key, const JsonAnswer *answer, Error *error) {
        if (answer->status == 503)
                return error_set(error, -EAGAIN, "it is not in touch with the store, or is too busy");
        if (answer->status == 404)
                return error_set(error, -EAGAIN, "it now runs a release without events");
        if (answer->status != 200)
                return fleet_complain_answer(group, answer);
        return json_object_get(answer->json, key) ? 0 : fleet_complain_foreign(group, answer);
}

static int ask(Reader *reader, const char *target, JsonAnswer *answer, Error *error) {
        FleetClient *client = &reader->group->client;
        const HttpCallSpec spec = {.url = &client->endpoint,
                                   .target = target,
                                   .head_timeout = client->request_timeout,
                                   .idle_timeout = client->request_timeout};

        if (json_call(&client->loop, client->http, &spec, answer, error) < 0)
                return -EAGAIN;
        return check_answer(reader->group, "events", answer, error);
}

/* NULL after it was told that there is no memory. */
static char *make_target(const Reader *reader) {
        _cleanup_buffer_ Buffer target = BUFFER_INIT;

        (void)buffer_printf(&target, "/faering/v1/events?limit=%llu&since=%lld&after=%lld&routine=%d&name=",
                            (unsigned long long)min_of(reader->limit, (uint64_t)UINT32_MAX), (long long)reader->since,
                            reader->cursor, !reader->no_routine);
        (void)url_encode(&target, URL_SEGMENT, slice_from(reader->name));
        if (buffer_string(&target))
                return buffer_steal_string(&target, NULL);
        fleet_complain(reader->group, "out of memory");
        return NULL;
}

static void print_answer(Reader *reader, const json_t *answer) {
        const json_t *event;
        size_t i;

        json_array_foreach (json_object_get(answer, "events"), i, event) {
                const EventLine line = event_line(event);

                if (reader->as_json)
                        (void)cli_print_json(event, JSON_COMPACT | JSON_ENSURE_ASCII);
                else
                        printf("%s%s\n", line.lead, line.text);
                reader->reached = max_of(reader->reached, (time_t)json_int(event, "time"));
                reader->printed++;
        }
        cli_flush();
        reader->cursor = json_int(answer, "cursor");
        reader->epoch = reader->epoch ?: json_incref(json_object_get(answer, "epoch"));
        if (json_flag(answer, "unreadable") && !reader->has_warned)
                fleet_complain(reader->group,
                               "some events are left out, because they are not in format 1: a later release "
                               "wrote them, or they are damaged");
        reader->has_warned |= json_flag(answer, "unreadable");
}

/* Waits for a change after *number, and prints what is new. Returns as ask() does. */
static int follow_once(Reader *reader, long long *number, Error *error) {
        const FleetWait wait = {
                .since = (uint64_t)*number, .seconds = WAIT_SEC, .patience = PATIENCE_SEC * USEC_PER_SEC};
        _cleanup_json_answer_ JsonAnswer changes = {0}, answer = {0};
        _cleanup_free_ char *target = make_target(reader);
        const json_t *epoch;
        int r;

        if (!target)
                return CLI_FAILED;
        if (fleet_client_wait(&reader->group->client, &wait, &changes, error) < 0)
                return -EAGAIN;
        r = check_answer(reader->group, "number", &changes, error);
        if (r != 0)
                return r;
        /* also with the same number, which a daemon that has restarted may have reached again */
        r = ask(reader, target, &answer, error);
        if (r != 0)
                return r;
        *number = json_int(changes.json, "number");
        epoch = json_object_get(answer.json, "epoch");
        if (!epoch || !reader->epoch || json_equal(epoch, reader->epoch)) {
                print_answer(reader, answer.json);
                return 0;
        }
        /* A store that was recovered or restored uses its indexes again, so only the time tells what is new. */
        json_decref(take_ptr(reader->epoch));
        reader->since = reader->reached + 1;
        reader->cursor = *number = 0;
        return 0;
}

/* If no voter answers, the endpoint stays. */
static int choose_voter(FleetGroup *group) {
        _cleanup_(tls_files_deinit) TlsFiles unused = {0};
        _cleanup_free_ char *url = NULL;
        Error error = ERROR_NONE;
        const int r = context_point(CONTEXT_FLEET, false, &unused, &url, &error);

        if (r == -EHOSTUNREACH || (r > 0 && url_parse(url, 0, &group->client.endpoint, &error) >= 0))
                return 0;
        return fleet_fail(group, "%s", error.text);
}

/* ssh removes its control socket when it ends, and then no daemon will answer again. */
static bool has_lost_tunnel(const FleetGroup *group) {
        _cleanup_free_ char *control = group->tunnel_folder ? str_printf("%s/control", group->tunnel_folder) : NULL;

        return control && access(control, F_OK) < 0;
}

static int follow(Reader *reader) {
        FleetGroup *group = reader->group;
        long long number = 0;
        bool is_away = false;

        reader->limit = NOT_GIVEN;
        for (;;) {
                Error error = ERROR_NONE;
                const int r = follow_once(reader, &number, &error);

                if (r > 0)
                        return r;
                if (r < 0 && has_lost_tunnel(group))
                        return fleet_fail(group, "the tunnel has closed; run the command again with --since");
                if (r < 0 && !is_away)
                        fleet_complain(group, "waiting for faering-fleet: %s", error.text);
                else if (r == 0 && is_away)
                        fleet_complain(group, "faering-fleet answers again");
                is_away = r < 0;
                if (!is_away)
                        continue;
                number = 0;
                (void)sleep(RETRY_SEC);
                if (group->client.has_context && choose_voter(group) != 0)
                        return CLI_FAILED;
                uv_update_time(&group->client.loop);
        }
}

static int set_since(void *target, const char *value, Error *error) {
        return moment_parse_start(value, time(NULL), target, error);
}

static int run(void *group, VerbCall *call) {
        _cleanup_(reader_deinit)
                Reader reader = {.group = group, .limit = NOT_GIVEN, .since = -1, .reached = time(NULL)};
        bool follows = false;
        const Option options[] = {
                {"since", 0, OPTION_CALL, "TIME", NULL, "show all from this time on, such as 2h, 14:00 or yesterday",
                 &reader.since, set_since},
                {"lines", 'n', OPTION_U64, "N", NULL, "show only the last N (default: 50, unless --since is given)",
                 &reader.limit, NULL},
                {"follow", 'f', OPTION_SWITCH, NULL, NULL, "go on printing new events", &follows, NULL},
                {"no-routine", 0, OPTION_SWITCH, NULL, NULL, "leave out scheduled copies", &reader.no_routine, NULL},
                VERB_FORM_OPTION(reader.as_json),
                {0},
        };
        _cleanup_json_answer_ JsonAnswer answer = {0};
        _cleanup_free_ char *target = NULL;
        int code;

        if (!verb_read(call, options))
                return call->exit_code;
        reader.name = call->arguments.length > 0 ? call->arguments.items[0] : "";
        if (call->arguments.length == 1 && (!*reader.name || strlen(reader.name) >= EVENT_TEXT_MAX))
                return fleet_refuse(
                        group,
                        "give one name of a unit, an application, a machine or a volume, or none for all events");
        if (reader.limit == NOT_GIVEN && reader.since < 0)
                reader.limit = LINES_DEFAULT;
        reader.since = max_of(reader.since, (time_t)0);
        target = make_target(&reader);
        code = target ? fleet_request_own(group, "GET", target, NULL, "events", &answer) : CLI_FAILED;
        if (code != 0)
                return code;
        print_answer(&reader, answer.json);
        if (reader.printed == 0 && reader.limit > 0 && !reader.as_json)
                fleet_complain(group, "no events are recorded%s%s", *reader.name ? " for that name" : "",
                               reader.since > 0 ? " since that time" : "");
        return follows ? follow(&reader) : CLI_OK;
}

/* It is the only verb of its group, and so gets fleet's options. */
int events_main(const char *program, int argc, char **argv) {
        return fleet_command_main(verbs, program, argc, argv);
}
