/* The sentences that all dry runs share, and the dry runs of drain, cordon and uncordon. */
#include "cli/fleet/dry-run.h"

#include "base/json.h"
#include "cli/fleet/mirror-loss.h"
#include "cli/fleet/volumes.h"
#include "client/fleet/names.h"
#include "client/fleet/volumes.h"

void dry_run_say(DryRun *run, const char *format, ...) {
        _cleanup_free_ char *named = NULL;
        va_list args;

        va_start(args, format);
        named = fleet_names_format(format, args);
        va_end(args);
        for (char *at = named; at && *at; at++) /* reasons quote unit files */
                if ((unsigned char)*at < ' ' || *at == '\x7f')
                        *at = '?';
        printf("%s.\n", named ?: "Out of memory");
        run->changes++;
}

/* Daemons up to version 0.3.0 say only in words how they have chosen. */
static const char *guess_choice(const char *why) {
        if (str_starts_with(why, "least loaded of 1 eligible"))
                return "only";
        return str_starts_with(why, "least loaded") ? "least-loaded" : "";
}

/* A sentence about the chosen machine leaves out why the others were not chosen; "explain" has that. */
static const char *shorten_choice(const json_t *row, Buffer *to) {
        const bool is_old = !json_object_get(row, "choice");
        const char *why = json_text(row, "why"), *choice = is_old ? guess_choice(why) : json_text(row, "choice");
        const char *there = is_old ? why : json_text(row, "whyThere"), *others = is_old ? strstr(why, "; not ") : NULL;

        if (str_equals(choice, "only"))
                return "no other machine can take it";
        if (!str_equals(choice, "least-loaded"))
                return why;
        (void)buffer_printf(to, "that is the %.*s", (int)(others ? (size_t)(others - there) : strlen(there)), there);
        return buffer_string(to) ?: why;
}

void dry_run_say_row(DryRun *run, const json_t *row, bool runs) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        const char *unit = json_text(row, "unit"), *why = shorten_choice(row, &text);
        const char *from = json_text(row, "from"), *to = json_text(row, "to");

        if (*from && str_equals(from, to))
                dry_run_say(run, "%s would stay on %s, as it fits nowhere else: %s", unit, from, why);
        else if (*from && *to)
                dry_run_say(run, "%s would move from %s to %s: %s", unit, from, to, why);
        else if (*to)
                dry_run_say(run, "%s would %s on %s: %s", unit, runs ? "start" : "be loaded", to, why);
        else if (*from)
                dry_run_say(run, "%s would %s on %s: %s", unit, runs ? "stop" : "be unloaded", from, why);
        else
                dry_run_say(run, "%s would wait: %s", unit, why);
}

int dry_run_say_rows(DryRun *run, const json_t *rows, const json_t *told) {
        const json_t *row;
        size_t i;

        json_array_foreach (rows, i, row) {
                const char *name = json_text(row, "unit");
                const bool moves = *json_text(row, "from") && *json_text(row, "to");
                _cleanup_json_answer_ JsonAnswer answer = {0};
                _cleanup_buffer_ Buffer target = BUFFER_INIT;
                const json_t *entry;
                int code;

                if (json_object_get(told, name))
                        continue;
                (void)buffer_append_string(&target, "/faering/v1/instances?prefix=");
                if (url_encode(&target, URL_SEGMENT, slice_from(name)) < 0 || !buffer_string(&target))
                        return CLI_FAILED;
                code = moves ? 0 : fleet_request_own(run->group, "GET", buffer_string(&target), NULL, "units", &answer);
                if (code != 0)
                        return code;
                entry = json_array_get(json_object_get(answer.json, "units"), 0); /* they are sorted by name */
                dry_run_say_row(run, row,
                                str_equals(json_text(entry, "desired"), "launched") && !json_flag(entry, "done"));
        }
        return 0;
}

void dry_run_say_in_place(DryRun *run, const json_t *entry, const char *verb) {
        const char *unit = json_text(entry, "name");

        if (*json_text(entry, "waiting"))
                dry_run_say(run, "%s would wait: %s", unit, json_text(entry, "waiting"));
        else if (*json_text(entry, "machine"))
                dry_run_say(run, "%s would %s on %s", unit, verb, json_text(entry, "machine"));
        else
                dry_run_say(run, "%s would %s once it has a machine", unit, verb);
}

void dry_run_say_stop(DryRun *run, const json_t *entry) {
        const char *unit = json_text(entry, "name"), *machine = json_text(entry, "machine");

        if (!str_equals(json_text(entry, "desired"), "launched"))
                return;
        if (*machine && !json_flag(entry, "present"))
                dry_run_say(run, "%s would stop on %s when that machine is back", unit, machine);
        else if (json_flag(entry, "done"))
                dry_run_say(run, "%s would count as stopped: it has finished already", unit);
        else if (!*machine || *json_text(entry, "waiting"))
                dry_run_say(run, "%s would no longer wait to start", unit);
        else
                dry_run_say(run, "%s would stop on %s", unit, machine);
}

void dry_run_end(const DryRun *run) {
        if (run->changes == 0)
                printf("Nothing would change.\n");
}

int dry_run_refuse(const FleetGroup *group, const char *option, const char *advice) {
        return fleet_refuse(group, "--dry-run cannot be combined with %s: %s", option, advice);
}

static void say_state(DryRun *run, const json_t *machine, const char *state) {
        const char *id = json_text(machine, "id"), *before = json_text(machine, "state");
        const bool reboots = json_flag(machine, "rebooting"); /* then it is "draining", whatever people have ordered */

        if (str_equals(before, state) && !reboots)
                return;
        if (str_equals(state, "active") && json_flag(machine, "voteOnly"))
                dry_run_say(run, "%s would be uncordoned, and still only vote", id);
        else if (str_equals(state, "active"))
                dry_run_say(run, "%s would accept new units again", id);
        else if (str_equals(state, "draining"))
                dry_run_say(run, "%s would be drained, and get no new units", id);
        else if (str_equals(before, "draining") && !reboots)
                dry_run_say(run, "%s would no longer be drained, but get no new units", id);
        else
                dry_run_say(run, "%s would get no new units", id);
}

static void say_drained_partners(DryRun *run, const json_t *loss) {
        json_auto_t *all = NULL, *names = NULL;

        (void)fleet_client_get_volumes(&run->group->client, &all, NULL); /* an older daemon has no volumes */
        names = mirror_loss_list_without_partner(json_object_get(all, "volumes"), loss);
        for (size_t i = 0; i < json_array_size(names); i++)
                dry_run_say(run, MIRROR_PARTNER_DRAINED, json_item(names, i));
}

int dry_run_machines(FleetGroup *group, const char *verb, const char *state, const StringList *ids) {
        _cleanup_json_answer_ JsonAnswer machines = {0}, answer = {0};
        _cleanup_string_list_ StringList warned = {0};
        DryRun run = {.group = group};
        json_t *machine, *loss, *rows;
        size_t i;
        int code = fleet_ask_whatif(group, verb, ids, &answer)
                           ?: fleet_request_own(group, "GET", "/faering/v1/machines", NULL, "machines", &machines);

        if (code != 0)
                return code;
        json_array_foreach (json_object_get(machines.json, "machines"), i, machine)
                if (string_list_contains(ids, json_text(machine, "id")))
                        say_state(&run, machine, state);
        loss = json_array_get(json_object_get(answer.json, "losses"), 0);
        rows = json_object_get(loss, "units");
        code = dry_run_say_rows(&run, rows, NULL);
        if (code != 0)
                return code;
        if (str_equals(state, "draining"))
                say_drained_partners(&run, loss);
        dry_run_end(&run);
        return fleet_warn_of_listed(group, rows, &warned);
}
