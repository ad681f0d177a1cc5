/* lint: what is wrong or doubtful in unit files; also what start, load and submit look at before the first change. */
#include <errno.h>

#include "base/json.h"
#include "cli/fleet/programs.h"
#include "cli/listing.h"
#include "fleet/unit/lint.h"
#include "fleet/unit/programs.h"

/* Longest waits for a cluster that need not be there. A change asks systemd of its first files only: each costs a tenth of a second
 * and more. */
enum { ASK_MSEC = 2000, VERIFY_MSEC = 10000, CHANGE_VERIFIES_MAX = 4 };

/* ---- the cluster, if one answers ---- */

typedef struct Cluster {
        JsonAnswer amounts; /* /faering/v1/machines */
        FleetLook *look;   /* /fleet/v1/machines: its metadata; borrowed */
        LintMachine *items;
        LintCluster view;
        bool asked;
        bool starts; /* the command warns of data and programs itself, also for units without a local file */
} Cluster;

static void cluster_deinit(Cluster *cluster) {
        for (size_t i = 0; i < cluster->view.length; i++)
                free((void *)(uintptr_t)cluster->items[i].metadata);
        free(cluster->items);
        json_answer_deinit(&cluster->amounts);
}

static int ask_quietly(FleetGroup *group, const char *target, JsonAnswer *ret) {
        const HttpCallSpec spec = {
                .url = &group->client.endpoint,
                .target = target,
                .connect_timeout = ASK_MSEC * USEC_PER_MSEC,
                .head_timeout = min_of(group->client.request_timeout, ASK_MSEC * USEC_PER_MSEC),
        };
        int r = json_call(&group->client.loop, group->client.http, &spec, ret, NULL);

        return r >= 0 && ret->status != 200 ? -EREMOTEIO : r;
}

static uint64_t amount_of(json_t *machine, const char *key) {
        json_int_t amount = json_integer_value(json_object_get(machine, key));

        return amount > 0 ? (uint64_t)amount : 0;
}

static bool cluster_add(Cluster *cluster, json_t *machine) {
        json_t *metadata = json_object_get(machine, "metadata"), *value;
        json_t *amounts = json_find(json_object_get(cluster->amounts.json, "machines"), "id", json_text(machine, "id"));
        const char **pairs = calloc(2 * json_object_size(metadata) + 1, sizeof(*pairs));
        size_t count = 0;
        const char *key;

        if (!pairs)
                return false;
        json_object_foreach (metadata, key, value) {
                pairs[count++] = key;
                pairs[count++] = json_string_value(value) ?: "";
        }
        cluster->items[cluster->view.length++] = (LintMachine){
                .id = json_text(machine, "id"),
                .hostname = json_string_value(json_object_get(amounts, "hostname")),
                .metadata = pairs,
                .memory = amount_of(amounts, "memory"),
                .cpu = amount_of(amounts, "milliCPU"),
        };
        return true;
}

/* NULL: none answers. */
static const LintCluster *cluster_get(Cluster *cluster) {
        json_t *machines, *machine;
        size_t i;

        if (!cluster->asked) {
                cluster->asked = true;
                if (ask_quietly(cluster->look->group, "/faering/v1/machines", &cluster->amounts) < 0 ||
                    fleet_look_machines(cluster->look, NULL, &machines) != 0)
                        return NULL;
                cluster->items = calloc(json_array_size(machines) + 1, sizeof(*cluster->items));
                cluster->view.machines = cluster->items;
                json_array_foreach (machines, i, machine)
                        if (cluster->items && !json_flag(machine, "voteOnly") && !cluster_add(cluster, machine))
                                return NULL;
        }
        return cluster->view.length > 0 ? &cluster->view : NULL;
}

static const LintFinding *first_error(const LintReport *report) {
        for (size_t i = 0; i < report->length; i++)
                if (report->items[i].severity == LINT_ERROR)
                        return &report->items[i];
        return NULL;
}

/* ---- programs ---- */

/* `settled` gets the programs about which systemd has nothing to add: it knows only one machine, and only as it is now. */
static void add_programs(const Cluster *cluster, const char *text, StringList *settled, LintReport *report) {
        _cleanup_unit_programs_ UnitPrograms programs = {0};
        _cleanup_unitfile_ UnitFile file = {0};

        if (cluster->view.length == 0 || unitfile_parse(&file, slice_from(text), NULL, NULL) < 0 || unit_programs_find(&file, &programs) < 0)
                return;
        for (size_t i = 0; i < programs.spared.length; i++)
                if (!string_list_contains(&programs.needed, programs.spared.items[i]))
                        (void)string_list_add(settled, programs.spared.items[i]);
        for (size_t i = 0; i < programs.needed.length; i++) {
                const UnitOption *option = programs.options[i];
                _cleanup_free_ char *warning = unit_program_describe(programs.needed.items[i]);

                if (!fleet_program_is_missing(cluster->look, programs.needed.items[i]))
                        continue;
                (void)string_list_add(settled, programs.needed.items[i]);
                if (!cluster->starts)
                        (void)lint_report_add(report, LINT_WARNING, option->value_at, strcspn(option->value, " \n"), "%s", warning ?: "");
        }
}

static bool is_about_program(const char *line, const StringList *programs) {
        for (size_t i = 0; i < programs->length; i++) {
                _cleanup_free_ char *words = str_printf("Command %s is not executable", programs->items[i]);

                if (words && strstr(line, words))
                        return true;
        }
        return false;
}

/* ---- what systemd says on the machine that the unit would go to ---- */

/* "NAME:LINE: TEXT": with its place; otherwise of the file as a whole. */
static void add_line(const char *name, const char *line, const char *who, LintReport *report) {
        size_t length = strlen(name);
        unsigned number = 0;
        int used = 0;

        if (str_starts_with(line, name) && sscanf(line + length, ":%u:%n", &number, &used) == 1 && used > 0)
                line += length + (size_t)used;
        else if (str_starts_with(line, name) && line[length] == ':')
                line += length + 1;
        line += strspn(line, " ");
        (void)lint_report_add(report, LINT_WARNING, (TextPosition){number, number ? 1 : 0}, 1, "%s reports: "
                                                                                               "%s", who, line);
}

static void add_systemd(FleetGroup *group, const Cluster *cluster, const char *name, const char *text,
                        const StringList *settled, LintReport *report) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        _cleanup_buffer_ Buffer body = BUFFER_INIT;
        JsonWriter json = json_writer(&body);
        HttpCallSpec spec = {
                .url = &group->client.endpoint,
                .method = "POST",
                .target = "/faering/v1/verify",
                .headers = "Content-Type: application/json\r\n",
                .connect_timeout = ASK_MSEC * USEC_PER_MSEC,
                .head_timeout = VERIFY_MSEC * USEC_PER_MSEC,
        };
        const char *who = "systemd";
        json_t *line;
        size_t i;

        json_begin_object(&json);
        json_field_string(&json, "name", name);
        json_field_string(&json, "text", text);
        json_end_object(&json);
        if (cluster->view.length == 0 || first_error(report) || !buffer_string(&body))
                return;
        spec.body = slice_from(buffer_string(&body));
        if (json_call(&group->client.loop, group->client.http, &spec, &answer, NULL) < 0 || answer.status != 200)
                return; /* a daemon that is no more, or an old one */
        if (str_equals(json_text(answer.json, "supervisor"), "embedded"))
                who = "the supervisor";
        json_array_foreach (json_object_get(answer.json, "lines"), i, line)
                if (!is_about_program(json_string_value(line) ?: "", settled))
                        add_line(name, json_string_value(line) ?: "", who, report);
        if (json_object_get(answer.json, "cause") ? str_equals(json_text(answer.json, "cause"), FLEET_CAUSE_NEEDS_HTTPS)
                                                  : strstr(json_text(answer.json, "why"), "over https") != NULL) /* an older daemon */
                (void)lint_report_add(report, LINT_NOTE, (TextPosition){0}, 0,
                                      "not checked by systemd: %s", json_text(answer.json, "why"));
}

/* ---- findings ---- */

static void print_findings(const LintReport *report, LintSeverity least, const char *path, const char *text, FILE *to) {
        _cleanup_buffer_ Buffer out = BUFFER_INIT;

        for (size_t i = 0; i < report->length; i++)
                if (report->items[i].severity >= least)
                        (void)lint_finding_write(&report->items[i], path, slice_from(text), &out);
        if (buffer_length(&out) > 0)
                (void)fwrite(buffer_data(&out), 1, buffer_length(&out), to);
}

/* ---- before a change ---- */

/* Whether the cluster's own text counts, and not the file's. */
static int is_kept(FleetGroup *group, const char *name, bool replace, bool *ret) {
        json_t *unit = NULL;
        int code = replace ? 0 : fleet_get_unit(group, name, &unit);

        *ret = unit;
        json_decref(unit);
        return code;
}

/* fleetctl said of a refusal only what the API had answered. */
static int refuse(FleetGroup *group, const LintReport *report, const char *source, const char *text) {
        const LintFinding *error = first_error(report);

        if (!group->old || !error->refusal)
                print_findings(report, LINT_ERROR, source, text, stderr);
        fleet_complain_after(group, "Error creating units: ", "%s", error->text);
        if (!error->refusal && !group->old)
                fleet_complain(group, "nothing was changed; --no-lint skips this check");
        return CLI_FAILED;
}

static void silence_data(LintReport *report) {
        for (size_t i = 0; i < report->length; i++)
                if (report->items[i].leaves_data)
                        report->items[i].severity = LINT_NOTE;
}

static int lint_argument(FleetGroup *group, Cluster *cluster, const char *argument, bool replace, StringList *seen) {
        _cleanup_free_ char *name = NULL, *text = NULL, *source = NULL;
        _cleanup_lint_report_ LintReport report = {0};
        _cleanup_string_list_ StringList settled = {0};
        bool kept = false;
        int code;

        if (unit_name_mangle(argument, &name, NULL) < 0 || fleet_read_local_text(argument, name, &text, &source) < 0 ||
            string_list_contains(seen, source))
                return 0; /* who sends it says what is wrong with that */
        if (lint_unit(name, slice_from(text), cluster_get(cluster), &report) < 0 ||
            string_list_add(seen, source) < 0)
                return CLI_FAILED;
        if (!first_error(&report)) {
                if (group->old)
                        return 0;
                add_programs(cluster, text, &settled, &report);
                if (seen->length <= CHANGE_VERIFIES_MAX)
                        add_systemd(group, cluster, name, text, &settled, &report);
                if (cluster->starts)
                        silence_data(&report);
                print_findings(&report, LINT_WARNING, source, text, stderr);
                return 0;
        }
        code = is_kept(group, name, replace, &kept);
        return code != 0 || kept ? code : refuse(group, &report, source, text);
}

int fleet_lint_before(FleetLook *look, const StringList *arguments, bool replace, bool starts) {
        _cleanup_(cluster_deinit) Cluster cluster = {.look = look, .starts = starts};
        _cleanup_string_list_ StringList seen = {0};
        int code = 0;

        for (size_t i = 0; code == 0 && i < arguments->length; i++)
                code = lint_argument(look->group, &cluster, arguments->items[i], replace, &seen);
        return code;
}

int fleet_lint_file(FleetGroup *group, const char *path) {
        _cleanup_fleet_look_ FleetLook look = fleet_look(group, 1);
        _cleanup_(cluster_deinit) Cluster cluster = {.look = &look};
        _cleanup_string_list_ StringList seen = {0};

        return lint_argument(group, &cluster, path, true, &seen);
}

/* ---- the verb ---- */

static json_t *findings_json(const LintReport *report) {
        json_t *list = json_array();

        for (size_t i = 0; i < report->length; i++) {
                const LintFinding *finding = &report->items[i];

                (void)json_array_append_new(list, json_pack("{s:s, s:I, s:I, s:I, s:s}", "severity",
                                                            lint_severity_to_string(finding->severity), "line",
                                                            (json_int_t)finding->at.line, "column",
                                                            (json_int_t)finding->at.column, "length",
                                                            (json_int_t)finding->length, "text", finding->text));
        }
        return list;
}

/* Counts, and findings for people or in `files`. */
typedef struct Linting {
        Cluster cluster;
        json_t *files; /* NULL: for people */
        size_t errors, warnings;
} Linting;

static int lint_file(FleetGroup *group, Linting *linting, const char *argument) {
        _cleanup_free_ char *name = NULL, *text = NULL, *source = NULL;
        _cleanup_lint_report_ LintReport report = {0};
        _cleanup_string_list_ StringList settled = {0};
        Error error = ERROR_NONE;
        int r;

        if (unit_name_mangle(argument, &name, &error) < 0)
                return fleet_refuse(group, "%s", error.text);
        r = fleet_read_local_text(argument, name, &text, &source);
        if (r == -ENOENT) { /* a file of any name */
                free(source);
                source = strdup(argument);
                r = source ? fleet_read_file(argument, &text) : -ENOMEM;
        }
        if (r < 0)
                return fleet_refuse(group,
                                    "cannot read %s: %s. lint checks local files; for an instance, the file of its template",
                                    argument, strerror(-r));
        if (lint_unit(name, slice_from(text), cluster_get(&linting->cluster), &report) < 0)
                return CLI_FAILED;
        add_programs(&linting->cluster, text, &settled, &report);
        add_systemd(group, &linting->cluster, name, text, &settled, &report);
        linting->errors += lint_report_count(&report, LINT_ERROR);
        linting->warnings += lint_report_count(&report, LINT_WARNING);
        if (linting->files)
                (void)json_array_append_new(
                        linting->files, json_pack("{s:s, s:o}", "file", source, "findings", findings_json(&report)));
        else
                print_findings(&report, LINT_NOTE, source, text, stdout);
        return 0;
}

static void print_json(const Linting *linting, bool cluster) {
        json_t *all = json_pack("{s:O, s:I, s:I, s:b}", "files", linting->files, "errors", (json_int_t)linting->errors,
                                "warnings", (json_int_t)linting->warnings, "cluster", cluster);

        (void)cli_print_json_new(all, JSON_INDENT(2) | JSON_SORT_KEYS);
}

static int lint_files(FleetGroup *group, Linting *linting, const StringList *arguments) {
        int result = 0;

        for (size_t i = 0; i < arguments->length; i++) {
                int code = lint_file(group, linting, arguments->items[i]);

                result = code ?: result;
        }
        if (linting->files)
                print_json(linting, linting->cluster.view.length > 0);
        else if (linting->cluster.asked && linting->cluster.view.length == 0)
                (void)fprintf(stderr, "faering-fleet does not respond: not checked whether a machine can run the "
                                      "units\n");
        return result;
}

int fleet_verb_lint(void *userdata, VerbCall *call) {
        FleetGroup *group = userdata;
        bool strict = false, as_json = false;
        const Option options[] = {VERB_FORM_OPTION(as_json),
                                  {"strict", 0, OPTION_SWITCH, NULL, NULL, "exit with 1 for warnings, "
                                                                           "too", &strict, NULL},
                                  {0}};
        _cleanup_fleet_look_ FleetLook look = fleet_look(group, 1);
        Linting linting = {.cluster.look = &look};
        int code;

        if (!verb_read(call, options))
                return call->exit_code;
        linting.files = as_json ? json_array() : NULL;
        code = lint_files(group, &linting, &call->arguments);
        if (code == 0 && (linting.errors > 0 || (strict && linting.warnings > 0)))
                code = CLI_FAILED;
        json_decref(linting.files);
        cluster_deinit(&linting.cluster);
        return code;
}
