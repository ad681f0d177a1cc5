/* The table of verbs, and those that change no setting: "list", "test" and "serve". */
#include <errno.h>

#include "base/json.h"
#include "cli/listing.h"
#include "cli/notify/verbs.h"
#include "data/offsite/notes.h"
#include "monitoring/notify/message.h"

/* Enough for another voter to take over from a dead sender, and for a receiver that hangs. */
enum { TEST_SEC = 60 };

/* ---- list ---- */

static json_t *describe_receivers(const NotifyStore *store) {
        json_auto_t *rows = json_array();
        const char *name;
        json_t *receiver;

        json_object_foreach (notify_store_receivers(store), name, receiver) {
                const json_t *ledger = notify_records_ledger(store->records, receiver);
                Error error = ERROR_NONE;
                const char *failure = notify_records_check(store->records, receiver, &error) < 0
                                              ? error.text
                                              : notify_records_failure(store->records, receiver);

                if (json_array_append_new(rows, json_pack("{s:s, s:s, s:I, s:O?, s:s, s:O*, s:O*, s:O*}", "name", name,
                                                          "format", json_text(receiver, "form"), "afterSec",
                                                          notify_number(receiver, "after"), "delivered",
                                                          json_object_get(ledger, "delivered"), "failure", failure,
                                                          "everySec", json_object_get(receiver, "every"), "to",
                                                          json_object_get(receiver, "to"), "only",
                                                          json_object_get(receiver, "only"))) < 0)
                        return NULL;
        }
        return json_pack("{s:O?, s:O}", "sender", json_object_get(json_object_get(store->records, "sender"), "machine"),
                         "receivers", rows);
}

static void write_after(const Cell *cell) {
        const json_int_t every = notify_number(cell->row, "everySec");

        if (every > 0)
                cell_put(cell, "every ");
        cell_put(cell, offsite_interval(every ?: json_integer_value(cell->value)).text);
}

static void write_delivered(const Cell *cell) {
        cell_put(cell,
                 json_int(cell->row, "delivered") ? notify_time(notify_number(cell->row, "delivered")).text : "-");
}

static bool is_any_filtered(const json_t *rows) {
        for (size_t i = 0; i < json_array_size(rows); i++)
                if (json_object_get(json_array_get(rows, i), "only"))
                        return true;
        return false;
}

static void print_receivers(const json_t *all, bool legend) {
        const json_t *rows = json_object_get(all, "receivers");
        const Column columns[] = {
                {"NAME", .key = "name"},
                {"FORMAT", .key = "format"},
                {"AFTER", .key = "afterSec", .write = write_after},
                {"LAST MESSAGE", .write = write_delivered},
                {"FAILURE", .key = "failure", .empty = "-"},
                {"ONLY", .key = "only", .empty = "-", .is_hidden = !is_any_filtered(rows)},
                {0},
        };

        (void)listing_print(&(Listing){.columns = columns, .no_legend = !legend}, rows);
        if (legend && json_array_size(rows) > 0)
                printf("%s sends the messages.\n", *json_text(all, "sender") ? json_text(all, "sender") : "No machine");
}

static int verb_list(void *userdata, VerbCall *call) {
        FleetGroup *group = userdata;
        bool as_json = false, no_legend = false;
        const Option options[] = {
                {"no-legend", 0, OPTION_SWITCH, NULL, NULL, "print only the receivers", &no_legend, NULL},
                VERB_FORM_OPTION(as_json),
                {0}};
        _cleanup_notify_store_ NotifyStore store = {0};
        json_auto_t *all = NULL;
        Error error = ERROR_NONE;
        int r;

        if (!verb_read(call, options))
                return call->exit_code;
        r = notify_store_open(&store, &group->client, READ_LOCAL, &error);
        all = r < 0 ? NULL : describe_receivers(&store);
        if (!all)
                return ui_check(fleet_ui(group), r ?: -ENOMEM, &error);
        if (as_json)
                return cli_print_json(all, JSON_COMPACT);
        print_receivers(all, !no_legend);
        return CLI_OK;
}

/* ---- test ---- */

typedef struct Testing {
        NotifyStore store;
        json_t *awaited; /* a receiver's name → the ID of its test */
        bool has_failed;
} Testing;

static void testing_deinit(Testing *testing) {
        notify_store_deinit(&testing->store);
        json_decref(testing->awaited);
}

static int request_test(Testing *testing, const char *name, const json_t *receiver, Error *error) {
        const Key id = notify_make_id();

        if (notify_records_check(testing->store.records, receiver, error) < 0) {
                cli_complain("faering notify", "%s cannot be used: %s", name, error->text);
                testing->has_failed = true;
                return 0;
        }
        if (json_object_set_new(testing->awaited, name, json_string(id.text)) < 0)
                return -ENOMEM;
        return service_put(testing->store.system, key_in(NOTIFY_TESTS, id.text).text,
                           json_pack("{s:s}", "receiver", name), TEST_SEC, error);
}

static void print_results(Testing *testing) {
        const char *name;
        json_t *id;
        void *next;

        json_object_foreach_safe(testing->awaited, next, name, id) {
                const json_t *result =
                        json_object_get(json_object_get(testing->store.records, "tests"), json_string_value(id));
                const char *machine = json_text(result, "machine"), *failure = json_text(result, "failure");

                if (!*machine)
                        continue;
                if (*failure)
                        cli_complain("faering notify", "%s could not send to %s: %s", machine, name, failure);
                else
                        printf("%s has sent a test message to %s.\n", machine, name);
                cli_flush();
                testing->has_failed |= *failure != '\0';
                (void)json_object_del(testing->awaited, name);
        }
}

/* `only` may be NULL. */
static int test(Testing *testing, FleetGroup *group, const char *only, Error *error) {
        const Usec end = clock_monotonic() + TEST_SEC * USEC_PER_SEC;
        NotifyStore *store = &testing->store;
        const char *name;
        json_t *receiver;
        int r = notify_store_open(store, &group->client, READ_QUORUM, error)
                        ?: notify_store_check_name(store, only, error);

        if (r < 0)
                return r;
        /* fleet tells a worker or a read-only client what it lacks. The store would only ask for authentication. */
        r = fleet_client_send_secret(&group->client, &(FilesRequest){.method = "GET", .resource = "files"}, NULL,
                                     error);
        if (r < 0)
                return r;
        json_object_foreach (notify_store_receivers(store), name, receiver) {
                r = !only || str_equals(only, name) ? request_test(testing, name, receiver, error) : 0;
                if (r < 0)
                        return r;
        }
        while (json_object_size(testing->awaited) > 0) {
                if (clock_monotonic() > end)
                        return error_set(error, -ETIMEDOUT,
                                         "no machine has sent the test within %d s; \"faering fleet status " NOTIFY_UNIT
                                         "\" says why",
                                         TEST_SEC);
                system_sleep(store->system, BOARD_PAUSE);
                r = notify_store_read(store, READ_LOCAL, error);
                if (r < 0)
                        return r;
                print_results(testing);
        }
        return 0;
}

static int verb_test(void *group, VerbCall *call) {
        _cleanup_(testing_deinit) Testing testing = {.awaited = json_object()};
        Error error = ERROR_NONE;
        int r;

        if (!verb_read(call, NULL))
                return call->exit_code;
        r = test(&testing, group, call->arguments.length > 0 ? call->arguments.items[0] : NULL, &error);
        return ui_check(fleet_ui(group), r, &error) ?: testing.has_failed ? CLI_FAILED : CLI_OK;
}

static int verb_serve(void *group, VerbCall *call) {
        bool until_majority = false;
        const Option options[] = {
                {"until-majority", 0, OPTION_SWITCH, NULL, NULL,
                 "only report a missing majority, and end when there is one", &until_majority, NULL},
                {0},
        };
        Error error = ERROR_NONE;

        if (!verb_read(call, options))
                return call->exit_code;
        return ui_check(fleet_ui(group), notify_serve(fleet_ui(group), until_majority, &error), &error);
}

const Verb notify_verbs[] = {
        {"add", "[URL]", "send messages to URL; without one, it is read from standard input", notify_verb_add,
         "add --name phone", 0},
        {"list", "", "list the receivers, and whether messages reach them", verb_list, "list", 0},
        {"test", "[NAME]", "have the cluster send a test message to one receiver, or to all", verb_test, "test phone",
         0},
        {"start", "", "start " NOTIFY_UNIT " again after it was stopped or destroyed", notify_verb_start, "start", 0},
        {"remove", "NAME", "stop sending to a receiver, and forget its URL", notify_verb_remove, "remove phone", 0},
        {"serve", "", "watch the cluster and send; " NOTIFY_UNIT " runs this on each voter", verb_serve, "serve", 0},
        {0},
};

int notify_group_main(const char *program, int argc, char **argv) {
        return fleet_group_main_of(notify_verbs, "Sends a message when the cluster needs you, and when that is over.",
                                   program, argc, argv);
}
