/* "faering entrance address": add, list and remove. An address is first stored as a trial, which no machine takes. */
#include "fleet/entrance/rules/address.h"

#include "base/encode.h"
#include "base/json.h"
#include "base/secret.h"
#include "base/text-file.h"
#include "base/text.h"
#include "cli/entrance/verbs.h"
#include "cli/listing.h"
#include "os/user-file.h"

#define RESOURCE "entrance-addresses"

enum { WAIT_SECONDS = 60, POLL_USEC = 250000, DOUBT_POLLS = 8 };

static size_t count(const json_t *summary, const char *list) {
        return json_array_size(json_object_get(summary, list));
}

static void tell_problems(FleetGroup *group, const json_t *summary) {
        for (size_t i = 0; i < count(summary, "problems"); i++)
                fleet_complain(group, "%s: %s", json_text(summary, "address"),
                               json_item(json_object_get(summary, "problems"), i));
}

static bool is_held(const json_t *summary) {
        return count(summary, "holders") == 1 && !str_equals(json_text(summary, "claim"), "due");
}

/* Waits until all machines have checked the address, and after the trial also until one serves it. */
static int await(FleetGroup *group, const char *address, bool is_trial) {
        const Usec deadline = clock_monotonic() + WAIT_SECONDS * USEC_PER_SEC;

        for (unsigned doubts = 0;; (void)usleep(POLL_USEC)) {
                _cleanup_json_answer_ JsonAnswer answer = {0};
                const int code = entrance_request_state(group, &answer);
                const json_t *summary = json_find(json_object_get(answer.json, "addresses"), "address", address);

                if (code != 0)
                        return code;
                if (!summary)
                        return fleet_fail(group, "somebody has removed %s meanwhile", address);
                /* Reports of several machines do not arrive at once, so a problem must last. */
                doubts = count(summary, "problems") > 0 ? doubts + 1 : 0;
                if (doubts > DOUBT_POLLS) {
                        tell_problems(group, summary);
                        return CLI_FAILED;
                }
                if (doubts == 0 && count(summary, "awaited") == 0 && (is_trial || is_held(summary))) {
                        if (!is_trial)
                                printf("%s holds %s.\n", json_item(json_object_get(summary, "holders"), 0), address);
                        return CLI_OK;
                }
                if (clock_monotonic() < deadline)
                        continue;
                if (count(summary, "awaited") > 0)
                        return fleet_fail(group, "%s has not checked the address within %d s; see \"faering status\"",
                                          json_item(json_object_get(summary, "awaited"), 0), WAIT_SECONDS);
                return fleet_fail(group,
                                  "no single machine has taken the address within %d s; \"journalctl -u " ADDRESS_UNIT
                                  "\" on a machine says why",
                                  WAIT_SECONDS);
        }
}

static int put_and_await(FleetGroup *group, const char *address, const char *script, bool is_trial, bool is_new) {
        json_auto_t *body = json_pack("{ss*,sb}", "claim", script, "trial", is_trial);
        int code = files_request(group, &(FilesRequest){"PUT", RESOURCE, address, body}, NULL);

        if (code != 0)
                return code;
        code = await(group, address, is_trial);
        if (code != 0 && is_new && files_request(group, &(FilesRequest){"DELETE", RESOURCE, address, NULL}, NULL) == 0)
                fleet_complain(group, "%s was not added", address);
        else if (code != 0 && !is_new && script)
                fleet_complain(group, "%s stays, with the new script", address);
        return code;
}

static int add(FleetGroup *group, const char *address, const char *path) {
        _cleanup_secret_ Buffer bytes = BUFFER_INIT, text = BUFFER_INIT;
        _cleanup_json_answer_ JsonAnswer answer = {0};
        const json_t *before, *machines;
        Error error = ERROR_NONE;
        const char *script;
        bool is_new;
        int code;

        if (path && user_file_read(path, ADDRESS_SCRIPT_MAX, &bytes, &error) < 0)
                return fleet_fail(group, "%s", error.text);
        if (path && (text_file_decode(buffer_text(&bytes), &text, NULL) < 0 || !utf8_is_valid(buffer_text(&text))))
                return fleet_fail(group, "%s must be a script in UTF-8", path);
        script = path ? text_of(&text) : NULL;
        code = entrance_request_state(group, &answer);
        if (code != 0)
                return code;
        machines = json_object_get(answer.json, "machines");
        if (!json_find(machines, "state", "serving") && !json_find(machines, "state", "starting"))
                return fleet_fail(group, "no machine runs the entrance, so none can hold an address. Publish a name "
                                         "first, or see \"faering entrance show\"");
        before = json_find(json_object_get(answer.json, "addresses"), "address", address);
        is_new = !before || json_flag(before, "trial");
        code = is_new ? put_and_await(group, address, script, true, true) : 0;
        return code != 0 ? code : put_and_await(group, address, script, false, is_new);
}

static int list(FleetGroup *group, bool as_json, bool no_legend) {
        static const Column columns[] = {
                {"ADDRESS", .key = "address"},
                {"HOLDER", .key = "holders", .write = cell_write_commas, .empty = "none"},
                {"CLAIM", .key = "claim", .empty = "-"},
                {0},
        };
        _cleanup_json_answer_ JsonAnswer answer = {0};
        int code = entrance_request_state(group, &answer);
        const json_t *addresses = json_object_get(answer.json, "addresses");

        if (code != 0)
                return code;
        if (!addresses)
                return fleet_fail(group, "this cluster runs a release without addresses of the entrance");
        if (*json_text(answer.json, "problem"))
                return fleet_fail(group, "the holders are not known: %s", json_text(answer.json, "problem"));
        if (as_json)
                return cli_print_json(addresses, JSON_COMPACT);
        code = listing_print(&(Listing){.columns = columns, .no_legend = no_legend}, addresses);
        cli_flush();
        for (size_t i = 0; i < json_array_size(addresses); i++)
                tell_problems(group, json_array_get(addresses, i));
        return code;
}

int entrance_verb_address(void *group, VerbCall *call) {
        _cleanup_free_ char *claim = NULL;
        bool as_json = false, no_legend = false;
        const Option options[] = {{"claim", 0, OPTION_STRING, "SCRIPT", NULL,
                                   "with add: each new holder runs this to get the address from the provider", &claim,
                                   NULL},
                                  VERB_LEGEND_OPTION(no_legend),
                                  VERB_FORM_OPTION(as_json),
                                  {0}};
        char address[INET6_ADDRSTRLEN];
        Error error = ERROR_NONE;
        const char *action;
        bool adds, removes;

        if (!verb_read(call, options))
                return call->exit_code;
        action = verb_spell_out(call->arguments.items[0]);
        if (str_equals(action, "list") && call->arguments.length == 1 && !claim)
                return list(group, as_json, no_legend);
        adds = str_equals(action, "add");
        removes = str_equals(action, "remove") && !claim;
        if (!(adds || removes) || call->arguments.length != 2 || as_json || no_legend)
                return fleet_refuse(group, "expected \"address add ADDRESS [--claim SCRIPT]\", \"address list\" or "
                                           "\"address remove ADDRESS\"");
        if (entrance_address_parse(call->arguments.items[1], address, &error) < 0)
                return fleet_refuse(group, "%s", error.text);
        if (adds)
                return add(group, address, claim);
        return files_request(group, &(FilesRequest){"DELETE", RESOURCE, address, NULL}, NULL);
}
