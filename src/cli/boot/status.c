/* `faering boot status`: the note that the last run left, docs/formats/boot-state.md. */
#include <errno.h>
#include <jansson.h>

#include "cli/boot/boot.h"
#include "cli/listing.h"
#include "host/boot/config/late.h"

static void print_units(const json_t *units) {
        json_t *unit;
        size_t i;

        json_array_foreach (units, i, unit) {
                const char *name, *action, *result;

                if (json_unpack(unit, "{s:s, s:s, s:s}", "unit", &name, "action", &action, "result", &result) >= 0)
                        printf("%s  %s %s: %s\n", i ? "       " : "result ", action, name, result);
        }
}

/* What each boot makes anew says nothing of whether this one found the machine as it was left. */
static void print_changes(json_int_t changed, json_int_t remade) {
        if (changed > 0)
                printf("changed  %lld", (long long)changed);
        else
                printf("changed  nothing");
        if (remade > 0)
                printf("; %lld files recreated under /run", (long long)remade);
        printf("\n");
}

/* All that could not be done; the first is the error. */
static void print_problems(const json_t *problems, const char *why) {
        json_t *one;
        size_t i;

        if (*why && json_array_size(problems) == 0)
                printf("error    %s\n", why);
        json_array_foreach (problems, i, one)
                printf("%s  %s\n", i ? "       " : "error  ", json_string_value(one) ?: "");
}

static void print_search(const RootFiles *files) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        if (root_files_read(files, BOOT_SEARCH_PATH, BOOT_STATE_MAX, &text, NULL) >= 0 && buffer_length(&text) > 0)
                printf("looked   %s", buffer_string(&text));
}

/* What the unit of packages and commands has to say of itself, a line each. */
static void print_late(const RootFiles *files) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        Slice rest, line;

        if (root_files_read(files, LATE_RESULT, BOOT_STATE_MAX, &text, NULL) < 0 || buffer_length(&text) == 0)
                return;
        rest = slice_trim(buffer_slice(&text));
        for (bool first = true; rest.data && slice_split(&rest, '\n', &line); first = false)
                printf("%s  %.*s\n", first ? "later  " : "       ", (int)line.length, line.data);
}

static int print_state(const BootGroup *group, json_t *state, bool json) {
        const char *when, *source, *outcome, *why, *manager;
        json_int_t steps, done, changed = 0, remade = 0;
        int beside = 0;

        if (json_unpack(state, "{s:s, s:s, s:s, s:s, s:s, s:I, s:I}", "when", &when, "source", &source, "outcome",
                        &outcome, "error", &why, "unitManager", &manager, "steps", &steps, "done", &done) < 0)
                return cli_fail(group->program, "%s is damaged; the next run will recreate it", BOOT_STATE_PATH);
        if (json) {
                (void)cli_print_json(state, JSON_INDENT(2));
                return str_equals(outcome, "applied") ? CLI_OK : CLI_FAILED;
        }
        (void)json_unpack(state, "{s?I, s?I, s?b}", "changed", &changed, "remade", &remade, "besideCloudInit", &beside);
        printf("outcome  %s\nwhen     %s\nsource   %s\nsteps    %lld of %lld\n", outcome, when, source, (long long)done,
               (long long)steps);
        print_changes(changed, remade);
        if (*manager)
                printf("units    %s\n", manager);
        print_units(json_object_get(state, "units"));
        print_problems(json_object_get(state, "problems"), why);
        if (beside)
                printf("keys     only coreos and faering: cloud-init has applied the others\n");
        return str_equals(outcome, "applied") ? CLI_OK : CLI_FAILED;
}

int boot_verb_status(void *userdata, VerbCall *call) {
        const BootGroup *group = userdata;
        _cleanup_boot_arguments_ BootArguments arguments = {.files = &call->arguments};
        _cleanup_root_files_ RootFiles files = {.fd = -1};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        const Option options[] = {BOOT_OPTION_ROOT(&arguments), BOOT_OPTION_OUTPUT(&arguments), {0}};
        Error error = ERROR_NONE;
        json_t *state;
        int code, json, r;

        if (!verb_read(call, options))
                return call->exit_code;
        json = boot_arguments_want_json(group, &arguments);
        if (json < 0)
                return CLI_USAGE;
        if (root_files_open(arguments.root ?: "/", &files, &error) < 0)
                return boot_complain(group, &error);
        r = root_files_read(&files, BOOT_STATE_PATH, BOOT_STATE_MAX, &text, &error);
        if (r == -ENOENT) {
                printf(json ? "{\"version\": 1, \"outcome\": \"none\"}\n" : "nothing was applied yet\n");
                if (!json)
                        print_search(&files);
                return CLI_OK;
        }
        if (r < 0)
                return boot_complain(group, &error);
        state = json_loadb(buffer_length(&text) ? buffer_data(&text) : "", buffer_length(&text), 0, NULL);
        code = print_state(group, state, json > 0);
        if (!json) {
                print_late(&files);
                print_search(&files);
        }
        json_decref(state);
        return code;
}
