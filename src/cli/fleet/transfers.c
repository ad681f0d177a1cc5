/* A transfer is polled: often at first, as most end within a second, and then twice a second. */
#include "cli/fleet/transfers.h"

#include <signal.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "app/deploy/supply.h"
#include "base/json.h"
#include "base/shell-word.h"
#include "cli/fleet/volumes.h"
#include "client/fleet/copies.h"
#include "client/fleet/names.h"

#define TRANSFERS "/faering/v1/transfers"
#define CLEAR_LINE "\r\033[K"

enum {
        LOOK_MIN_MSEC = 50,
        LOOK_MAX_MSEC = 500,
        ANSWERS_SEC = 10, /* for the machines' answers to an order */
        REQUEST_SEC = 5,
        UNKNOWN_SEC = 10, /* a daemon may not have read a new record yet */
        AWAY_SEC = 120,   /* for a daemon or a store that restarts */
        LONG_SEC = 10,    /* a step that lasts so long is explained */
        COLUMNS = 80,
};

/* ---- what a transfer says ---- */

void fleet_transfer_name(const json_t *transfer, Buffer *to) {
        fleet_transfer_name_with(fleet_names(), transfer, to);
}

/* ---- orders ---- */

/* 0 with a transfer, or with a refusal that has a reason. */
static int post(FleetGroup *group, const json_t *order, JsonAnswer *ret) {
        const int r = fleet_client_post_order(&group->client, TRANSFERS, order, ANSWERS_SEC, ret, &group->error);

        if (r < 0)
                return fleet_check(group, r);
        if (ret->status == 404 && !*fleet_answer_message(ret))
                return fleet_fail(group, COPIES_UNKNOWN);
        return ret->status < 300 && !*json_text(ret->json, "kind") ? fleet_complain_foreign(group, ret) : 0;
}

/* The new home gets the images first. If the move is refused, the order itself says why. */
static int supply_move(FleetGroup *group, const json_t *order) {
        json_auto_t *plan = NULL, *all = NULL, *moves = json_array();
        const json_t *name, *unit;
        Error refusal;
        size_t i, k;

        if (fleet_transfer_check(group, order, &plan, &refusal) != 0 || fleet_get_volumes(group, &all) != 0)
                return CLI_FAILED;
        json_array_foreach (json_object_get(plan, "volumes"), i, name)
                json_array_foreach (json_object_get(fleet_find_volume(all, json_as_text(name)), "users"), k, unit)
                        if (json_array_append_new(moves, json_pack("{s:O, s:s, s:b}", "unit", unit, "to",
                                                                   json_text(plan, "to"), "withGroup", true)) < 0)
                                return fleet_fail(group, "out of memory");
        return app_supply_moves(&group->client, fleet_ui(group), moves);
}

int fleet_transfer_order(FleetGroup *group, const json_t *order, json_t **ret_transfer) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        int code = str_equals(json_text(order, "kind"), "move") ? supply_move(group, order) : 0;

        if (code != 0)
                return code;
        code = post(group, order, &answer);
        if (code != 0)
                return code;
        if (answer.status >= 300)
                return fleet_complain_answer(group, &answer);
        *ret_transfer = json_incref(answer.json);
        return 0;
}

int fleet_transfer_check(FleetGroup *group, const json_t *order, json_t **ret_transfer, Error *refusal) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        json_auto_t *question = json_deep_copy(order);
        int code = post(group, json_object_set(question, "check", json_true()) == 0 ? question : NULL, &answer);

        if (code != 0)
                return code;
        *ret_transfer = answer.status < 300 ? json_incref(answer.json) : NULL;
        if (answer.status == 404 || answer.status == 409 || answer.status == FLEET_STATUS_TOO_EARLY)
                return error_set(refusal, 0, "%s", fleet_answer_message(&answer));
        return answer.status < 300 ? 0 : fleet_complain_answer(group, &answer);
}

/* ---- Ctrl-C ---- */

static char farewell[1024];
static struct sigaction earlier;

static void on_interrupt(int number) {
        _unused_ ssize_t written = write(STDERR_FILENO, farewell, strlen(farewell));

        (void)sigaction(number, &earlier, NULL);
        (void)raise(number);
}

static const char *first_volume(const json_t *transfer) {
        return json_string_value(json_array_get(json_object_get(transfer, "volumes"), 0)) ?: "VOLUME";
}

static void catch_interrupt(const FleetGroup *group, const json_t *transfer, const char *name) {
        (void)snprintf(farewell, sizeof(farewell),
                       "%s%s: %.400s goes on. Repeat the command to follow it, or stop it with \"faering volume cancel "
                       "%.300s\"\n",
                       isatty(STDERR_FILENO) ? "\n" : "", group->program, name, first_volume(transfer));
        (void)sigaction(SIGINT, NULL, &earlier);
        if (earlier.sa_handler != SIG_IGN)
                (void)sigaction(SIGINT, &(struct sigaction){.sa_handler = on_interrupt}, NULL);
}

/* ---- following ---- */

typedef struct Follower {
        FleetGroup *group;
        json_t *transfer; /* as last seen */
        Buffer name;
        bool terminal;
        Usec since;     /* when the step began */
        bool explained; /* why this step takes long */
} Follower;

static void follower_deinit(Follower *follower) {
        json_decref(follower->transfer);
        buffer_deinit(&follower->name);
}

static void clear_line(const Follower *follower) {
        if (follower->terminal)
                (void)fputs(CLEAR_LINE, stderr);
}

/* On a terminal the next line replaces this one, so it must not wrap. */
static void print_progress(const Follower *follower, bool stays) {
        _cleanup_buffer_ Buffer line = BUFFER_INIT;
        struct winsize size = {0};

        fleet_transfer_progress(follower->transfer, &line);
        clear_line(follower);
        if (stays) {
                (void)fprintf(stderr, "  %s\n", buffer_string(&line) ?: "");
                return;
        }
        (void)ioctl(STDERR_FILENO, TIOCGWINSZ, &size);
        (void)fprintf(stderr, "  %.*s", (size.ws_col > 3 ? size.ws_col : COLUMNS) - 3, buffer_string(&line) ?: "");
}

static bool differs(const json_t *a, const json_t *b, const char *key) {
        return !str_equals(json_text(a, key), json_text(b, key));
}

/* The units that keep a move from ending. If the daemon does not answer, look() says so. */
static void print_troubles(FleetGroup *group, const char *machine) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        const json_t *trouble;
        size_t i;

        (void)fleet_client_get(&group->client, "/faering/v1/overview", NULL, REQUEST_SEC * USEC_PER_SEC, &answer, NULL);
        fleet_names_apply(answer.json);
        json_array_foreach (json_object_get(answer.json, "troubles"), i, trouble)
                if (str_equals(json_text(trouble, "machine"), machine))
                        (void)fprintf(stderr, "  %s is %s%s%s\n", json_text(trouble, "unit"),
                                      json_text(trouble, "condition"), *json_text(trouble, "why") ? ": " : "",
                                      json_text(trouble, "why"));
}

static void explain_wait(Follower *follower) {
        const json_t *transfer = follower->transfer;

        follower->explained = true;
        if (follower->terminal ? !fleet_transfer_is_at(transfer, "sending finishing")
                               : fleet_transfer_is_at(transfer, "queued"))
                print_progress(follower, true);
        if (!fleet_transfer_is_at(transfer, "proving"))
                return;
        print_troubles(follower->group, json_text(transfer, "to"));
        (void)fprintf(stderr, "  \"faering volume cancel %s\" ends the wait, and keeps the old data\n",
                      shell_word(first_volume(transfer)).text);
}

static void show(Follower *follower, const json_t *before) {
        const json_t *transfer = follower->transfer;
        const char *problem = json_text(transfer, "problem");
        bool moved = differs(before, transfer, "step") || differs(before, transfer, "why");

        if (*problem && differs(before, transfer, "problem") && !fleet_transfer_is_at(transfer, "undoing") &&
            !fleet_transfer_why_has_problem(transfer)) {
                clear_line(follower);
                (void)fprintf(stderr, "  %s\n", problem);
        }
        if (differs(before, transfer, "step")) {
                follower->since = clock_monotonic();
                follower->explained = false;
        }
        if (!follower->explained && clock_monotonic() - follower->since >= LONG_SEC * USEC_PER_SEC)
                explain_wait(follower);
        /* Nearly all are queued for a moment, and one without a "why" is between two steps. */
        if (*json_text(transfer, "why") && (follower->terminal || (moved && !fleet_transfer_is_at(transfer, "queued"))))
                print_progress(follower, !follower->terminal);
}

/* Asks until the daemon answers with the transfer. */
static int look(Follower *follower, const char *id) {
        FleetGroup *group = follower->group;
        _cleanup_free_ char *target = fleet_unit_target(TRANSFERS, id);
        const HttpCallSpec spec = {.url = &group->client.endpoint,
                                   .target = target ?: TRANSFERS,
                                   .connect_timeout = REQUEST_SEC * USEC_PER_SEC,
                                   .head_timeout = REQUEST_SEC * USEC_PER_SEC};
        const Usec start = clock_monotonic();

        for (bool told = false;; (void)usleep(4 * LOOK_MIN_MSEC * 1000)) {
                _cleanup_json_answer_ JsonAnswer answer = {0};
                Error error = ERROR_NONE;
                int r = json_call(&group->client.loop, group->client.http, &spec, &answer, &error);
                const Usec waited = (clock_monotonic() - start) / USEC_PER_SEC;
                bool passing = r < 0 || answer.status >= 500;

                if (answer.status == 200 && *json_text(answer.json, "step")) {
                        fleet_names_apply(answer.json);
                        follower->transfer = json_incref(answer.json);
                        return 0;
                }
                if (waited >= (passing ? AWAY_SEC : UNKNOWN_SEC)) {
                        clear_line(follower);
                        (void)(r < 0 ? fleet_check(group,
                                                   fleet_error_unanswered(&group->client, r, &error, &group->error))
                                     : fleet_complain_answer(group, &answer));
                        return fleet_fail(group, "%s may still go on; \"faering volume list\" shows it",
                                          buffer_string(&follower->name) ?: "");
                }
                if (passing && !told && waited >= 1) {
                        told = true;
                        clear_line(follower);
                        (void)fprintf(stderr, "  %s; trying again\n",
                                      r < 0 ? "faering-fleet does not answer" : "fleet is not in touch with the store");
                }
        }
}

static int wait_finished(Follower *follower, const json_t *transfer) {
        json_auto_t *before = NULL;
        unsigned pause_msec = LOOK_MIN_MSEC;
        int code = 0;

        follower->transfer = json_deep_copy(transfer);
        follower->terminal = isatty(STDERR_FILENO) && !str_equals(getenv("TERM") ?: "", "dumb");
        follower->since = clock_monotonic();
        fleet_transfer_name(transfer, &follower->name);
        cli_flush();
        catch_interrupt(follower->group, transfer, buffer_string(&follower->name) ?: "");
        while (code == 0 && !fleet_transfer_is_finished(follower->transfer)) {
                show(follower, before);
                json_decref(before);
                before = follower->transfer;
                follower->transfer = NULL;
                (void)usleep(pause_msec * 1000);
                pause_msec = min_of(pause_msec + 10, (unsigned)LOOK_MAX_MSEC);
                code = look(follower, json_text(transfer, "id"));
        }
        (void)sigaction(SIGINT, &earlier, NULL);
        clear_line(follower);
        return code;
}

/* The holder announces a copy by itself, and may be later than the sender. The next command must find the copy. */
static int wait_listed(FleetGroup *group, json_t *transfer) {
        const Usec end = clock_monotonic() + UNKNOWN_SEC * USEC_PER_SEC;
        const char *id = json_text(transfer, "copy");

        for (; clock_monotonic() < end; (void)usleep(LOOK_MIN_MSEC * 1000)) {
                json_auto_t *all = NULL;
                const int code = fleet_get_volumes(group, &all);
                const json_t *volume, *copy;
                size_t i;

                if (code != 0)
                        return code;
                json_array_foreach (json_object_get(all, "volumes"), i, volume) {
                        copy = copies_find(json_object_get(volume, "copies"), id);
                        if (!copy)
                                continue;
                        (void)json_object_set(transfer, "problem", json_object_get(copy, "warning"));
                        return 0;
                }
        }
        fleet_complain(group, "warning: %s has received copy %s, but does not list it yet",
                       fleet_machine_label(json_text(transfer, "to")).text, id);
        return 0;
}

int fleet_transfer_follow(FleetGroup *group, const json_t *transfer, json_t **ret_transfer) {
        _cleanup_(follower_deinit) Follower follower = {.group = group};
        int code = wait_finished(&follower, transfer);

        if (code != 0)
                return code;
        if (fleet_transfer_has_failed(follower.transfer))
                return fleet_fail(group, "%s has failed: %s", buffer_string(&follower.name) ?: "",
                                  json_text(follower.transfer, "problem"));
        if (str_equals(json_text(transfer, "kind"), "copy"))
                code = wait_listed(group, follower.transfer);
        if (code == 0 && ret_transfer)
                *ret_transfer = json_incref(follower.transfer);
        return code;
}

int fleet_transfer_run(FleetGroup *group, const json_t *order, json_t **ret_transfer) {
        json_auto_t *transfer = NULL;

        return fleet_transfer_order(group, order, &transfer) ?: fleet_transfer_follow(group, transfer, ret_transfer);
}

int fleet_transfer_follow_move(FleetGroup *group, const json_t *transfer) {
        _cleanup_buffer_ Buffer names = BUFFER_INIT;
        json_auto_t *end = NULL;
        int code = fleet_transfer_follow(group, transfer, &end);

        if (code != 0)
                return code;
        copies_join(json_object_get(end, "volumes"), &names);
        printf("Moved %s to %s\n", buffer_string(&names) ?: "", fleet_machine_label(json_text(end, "to")).text);
        if (*json_text(end, "problem"))
                fleet_complain(group, "warning: %s", json_text(end, "problem"));
        if (json_flag(end, "waitsForDisk") && *json_text(end, "why"))
                fleet_complain(group, "%s", json_text(end, "why"));
        return 0;
}

int fleet_transfer_run_copy(FleetGroup *group, const json_t *order) {
        _cleanup_buffer_ Buffer names = BUFFER_INIT;
        json_auto_t *end = NULL;
        int code = fleet_transfer_run(group, order, &end);

        if (code != 0)
                return code;
        copies_join(json_object_get(end, "volumes"), &names);
        printf("Copied %s to %s, as %s\n", buffer_string(&names) ?: "", fleet_machine_label(json_text(end, "to")).text,
               json_text(end, "copy"));
        if (*json_text(end, "problem"))
                fleet_complain(group, "warning: %s", json_text(end, "problem"));
        return 0;
}

json_t *fleet_transfer_rejoin(json_t *transfer) {
        _cleanup_buffer_ Buffer name = BUFFER_INIT;

        fleet_transfer_name(transfer, &name);
        cli_flush();
        (void)fprintf(stderr, "Following %s, which has already begun\n", buffer_string(&name) ?: "");
        return json_incref(transfer);
}

int fleet_transfer_cancel(FleetGroup *group, const json_t *transfer, json_t **ret_transfer) {
        _cleanup_(follower_deinit) Follower follower = {.group = group};
        _cleanup_free_ char *target = fleet_unit_target(TRANSFERS, json_text(transfer, "id"));
        _cleanup_json_answer_ JsonAnswer answer = {0};
        int code = target ? fleet_send(group,
                                       &(FleetRequest){.method = "DELETE", .target = target, .takes_refusals = true},
                                       &answer)
                          : CLI_FAILED;

        if (code != 0)
                return code;
        if (answer.status >= 300)
                return fleet_complain_answer(group, &answer);
        code = wait_finished(&follower, transfer);
        if (code == 0)
                *ret_transfer = json_incref(follower.transfer);
        return code;
}
