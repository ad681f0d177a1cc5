#include "cli/fleet/fleet.h"

#include <errno.h>
#include <stdarg.h>

#include "base/json.h"
#include "base/version.h"
#include "cli/fleet/context.h"
#include "cli/fleet/ssh.h"
#include "fleetclient/names.h"

const Verb fleet_verbs[] = {
        {"list-machines", "", "list the machines of the cluster", fleet_verb_list_machines,
         "list-machines --full"},
        {"list-units", "", "list units with their machine and state", fleet_verb_list_units,
         "list-units --fields unit,machine,sub"},
        {"list-unit-files", "", "list units with their desired state", fleet_verb_list_unit_files,
         "list-unit-files --no-legend"},
        {"submit", "UNIT…", "add units to the cluster without placing them", fleet_verb_submit,
         "submit web@.service"},
        {"load", "UNIT…", "place units on machines, without starting them", fleet_verb_load,
         "load web@1.service"},
        {"start", "UNIT…", "place and start units", fleet_verb_start,
         "start web@1.service web@2.service"},
        {"stop", "UNIT…", "stop units; they stay loaded on their machines", fleet_verb_stop,
         "stop web@1.service"},
        {"restart", "UNIT…", "restart units on their machines", fleet_verb_restart,
         "restart web@1.service"},
        {"unload", "UNIT…", "stop units and remove them from their machines", fleet_verb_unload,
         "unload web@1.service"},
        {"destroy", "UNIT…", "remove units from the cluster", fleet_verb_destroy,
         "destroy web@1.service web@2.service"},
        {"cat", "UNIT", "print a unit file", fleet_verb_cat,
         "cat web@1.service"},
        {"status", "UNIT…", "show the state of units, and why they run where they do", fleet_verb_status,
         "status web@1.service"},
        {"journal", "UNIT…", "show the logs of units", fleet_verb_journal,
         "journal --lines 50 --follow web@1.service"},
        {"logs", "UNIT…", "same as journal", fleet_verb_journal,
         "logs --follow web@1.service"},
        {"top", "", "show CPU, memory and processes of units", fleet_verb_top,
         "top"},
        {"explain", "UNIT", "show for each machine whether it can run the unit, and why", fleet_verb_explain,
         "explain web@1.service"},
        {"lint", "FILE…", "check unit files for errors", fleet_verb_lint,
         "lint web@.service"},
        {"plan", "FILE…", "preview where units would be placed", fleet_verb_plan,
         "plan web@1.service web@2.service"},
        {"whatif", "node-loss|drain MACHINE…|any-1", "show which units would move if machines failed or were drained, and which would not "
                                               "fit", fleet_verb_whatif,
         "whatif node-loss m2"},
        {"cordon", "MACHINE…", "place no new units on machines", fleet_verb_cordon,
         "cordon m2"},
        {"uncordon", "MACHINE…", "allow new units on machines again", fleet_verb_uncordon,
         "uncordon m2"},
        {"drain", "MACHINE…", "move all units off machines, and place no new ones there", fleet_verb_drain,
         "drain m2"},
        {"rebalance", "", "even out the load by moving units", fleet_verb_rebalance,
         "rebalance --dry-run"},
        {"update", "UNIT… --file FILE", "replace the unit file of running units, one at a time", fleet_verb_update,
         "update web@ --file web@.service"},
        {"ssh", "MACHINE|UNIT [COMMAND…]", "open a shell or run a command on a machine", fleet_verb_ssh,
         "ssh web@1.service uptime"},
        {"fd-forward", "SOCKET", "connect standard input and output to a socket (used by --tunnel of fleet "
                                 "1.0)", fleet_verb_fd_forward,
         "fd-forward /run/faering/fleet.sock"},
        {"verify", "UNIT", "has no effect (signed units were removed in fleet 1.0)", fleet_verb_verify,
         "verify web@1.service"},
        {0},
};

/* Verbs that do not talk to the API. */
static const char *const local_verbs[] = {"fd-forward", "verify"};

/* Not fleetctl's: a beginning that was clear there still is. */
static const char *const own_verbs[] = {"cordon", "drain", "explain", "lint", "logs", "plan", "rebalance", "top", "uncordon", "update", "whatif"};

static bool is_own(const char *name) {
        for (size_t i = 0; i < ARRAY_SIZE(own_verbs); i++)
                if (str_equals(name, own_verbs[i]))
                        return true;
        return false;
}

static const Verb *find_verb(const Verb *verbs, const char *name) {
        const Verb *exact = verb_find(verbs, name, false), *found = NULL;

        for (const Verb *verb = verbs; !exact && verb->name; verb++) {
                if (is_own(verb->name) || !str_starts_with(verb->name, name))
                        continue;
                if (found)
                        return NULL;
                found = verb;
        }
        return exact ?: found ?: verb_find(verbs, name, true);
}

/* What users of docker and kubectl type first. */
static const char *spell_out(const FleetGroup *group, const char *name) {
        if (group->old || group->verbs != fleet_verbs)
                return name;
        return str_equals(verb_spell_out(name), "list") ? "list-units" : str_equals(verb_spell_out(name), "remove") ? "destroy" : name;
}

void fleet_complain(const FleetGroup *group, const char *format, ...) {
        _cleanup_free_ char *named = NULL;
        va_list args;

        va_start(args, format);
        named = fleet_names_format(format, args);
        va_end(args);
        (void)fflush(stdout);
        (void)fprintf(stderr, "%s%s%s\n", group->old ? "" : group->program, group->old ? "" : ": ", named ?: "out of memory");
}

/* ---- requests ---- */

/* The API keeps the sentences of fleet 1.0, and only fleetctl passes them on. */
static void complain_in_own_words(const FleetGroup *group, const char *message, const JsonAnswer *answer) {
        static const char refusal[] = "cannot write to the store: 110: The request requires user authentication (";
        const char *cause = str_starts_with(message, refusal) ? message + strlen(refusal) : "";

        if (str_equals(message, "fleet server unable to communicate with etcd"))
                fleet_complain(group, "fleet is not in touch with the store: the cluster has no majority, or this machine has just "
                                      "started or is cut off. \"faering status\" says which");
        else if (str_starts_with(message, "cannot write to the store") && strstr(message, "timed out"))
                fleet_complain(group, "%s. Without a majority the store takes no writes: see \"faering status\"", message);
        else if (strstr(cause, "is a worker") && strrchr(cause, ')')) /* the store's own sentence says it all */
                fleet_complain(group, "%.*s", (int)(strrchr(cause, ')') - cause), cause);
        else if (*message)
                fleet_complain(group, "%s", message);
        else
                fleet_complain(group, "faering-fleet answers with HTTP status %u%s%s", answer->status,
                               answer->json || !*(answer->body ?: "") ? "" : ": ", answer->json ? "" : answer->body ?: "");
}

int fleet_complain_answer(const FleetGroup *group, const char *what, const JsonAnswer *answer) {
        const char *message = json_text(json_object_get(answer->json, "error"), "message");

        if (!group->old) {
                complain_in_own_words(group, message, answer);
                return CLI_FAILED;
        }
        fleet_complain(group, "%s%sgoogleapi: Error %u: %s", what ?: "", what ? ": " : "", answer->status,
                       *message ? message : answer->body ?: "");
        return CLI_FAILED;
}

int fleet_complain_unanswered(const FleetGroup *group, int r, const Error *error) {
        const char *advice = "Is faering-fleet running? --endpoint selects another address";

        if (r == -EACCES)
                advice = "Only root and members of the group faering may use this socket";
        else if (r == -ETIMEDOUT)
                advice = "Is faering-fleet running, and does it reach the store? --request-timeout sets the time limit";
        else if (group->ssh.tunnel && *group->ssh.tunnel)
                advice = "Is faering-fleet running on the other machine, and is your user there root or in the group faering?";
        fleet_complain(group, "cannot reach faering-fleet: %s. %s", error->text, advice);
        return CLI_FAILED;
}

int fleet_request(FleetGroup *group, const char *method, const char *target, const char *body, JsonAnswer *ret_answer) {
        return fleet_request_for(group, NULL, method, target, body, ret_answer);
}

int fleet_request_any(FleetGroup *group, const char *method, const char *target, const char *body, JsonAnswer *ret_answer) {
        const HttpCallSpec spec = {
                .url = &group->endpoint,
                .method = method,
                .target = target,
                .headers = body ? "Content-Type: application/json\r\n" : NULL,
                .body = body ? slice_from(body) : (Slice){NULL, 0},
                .head_timeout = group->request_timeout,
        };
        Error error = ERROR_NONE;

        int r = json_call(&group->loop, group->http, &spec, ret_answer, &error);

        if (r < 0)
                return fleet_complain_unanswered(group, r, &error);
        if (!fleet_answer_is_foreign(ret_answer)) {
                fleet_names_load(group, NULL);
                fleet_names_apply(ret_answer->json);
                return 0;
        }
        r = fleet_complain_foreign(group, ret_answer);
        json_answer_deinit(ret_answer);
        return r;
}

int fleet_request_for(FleetGroup *group, const char *what, const char *method, const char *target, const char *body,
                      JsonAnswer *ret_answer) {
        int code = fleet_request_any(group, method, target, body, ret_answer);

        if (code != 0 || ret_answer->status < 400 || ret_answer->status == 404)
                return code;
        code = fleet_complain_answer(group, what, ret_answer);
        json_answer_deinit(ret_answer);
        return code;
}

/* A daemon of fleet 1.0 does not know it, and gives pages of 100. */
#define LONG_PAGES "&limit=10000"

int fleet_request_own(FleetGroup *group, const char *method, const char *target, const char *body, const char *key, JsonAnswer *ret_answer) {
        int code = fleet_request(group, method, target, body, ret_answer);
        const char *message = json_text(json_object_get(ret_answer->json, "error"), "message");

        if (code != 0 || json_object_get(ret_answer->json, key))
                return code;
        if (ret_answer->status != 404)
                return fleet_complain_foreign(group, ret_answer);
        fleet_complain(group, "%s", *message ? message : "this daemon does not know the command; it needs a later faering-fleet");
        return CLI_FAILED;
}

int fleet_list(FleetGroup *group, const char *resource, const char *key, json_t **ret_array) {
        _cleanup_free_ char *target = str_printf("/fleet/v1/%s?alt=json" LONG_PAGES, resource);
        json_t *all = json_array();

        while (target) {
                _cleanup_json_answer_ JsonAnswer answer = {0};
                _cleanup_buffer_ Buffer token = BUFFER_INIT;
                const char *next;
                int code = fleet_request(group, "GET", target, NULL, &answer);

                /* every fleet has these lists, and an empty one is {} */
                if (code == 0 && (answer.status != 200 || (json_object_size(answer.json) > 0 && !json_object_get(answer.json, key))))
                        code = fleet_complain_foreign(group, &answer);
                if (code != 0) {
                        json_decref(all);
                        return code;
                }
                (void)json_array_extend(all, json_object_get(answer.json, key));
                next = json_text(answer.json, "nextPageToken");
                free(target);
                target = NULL;
                if (*next && url_encode(&token, URL_SEGMENT, slice_from(next)) >= 0 && buffer_string(&token))
                        target = str_printf("/fleet/v1/%s?alt=json" LONG_PAGES "&nextPageToken=%s", resource, buffer_string(&token));
        }
        if (str_equals(key, "machines") && json_array_size(all) == 0) { /* a fleet that answers is registered itself */
                json_decref(all);
                return fleet_complain_foreign(group, &(JsonAnswer){.status = 200, .body = (char[]){"{}"}});
        }
        if (str_equals(key, "machines"))
                fleet_names_load(group, all);
        *ret_array = all;
        return 0;
}

char *fleet_unit_target(const char *resource, const char *name) {
        _cleanup_buffer_ Buffer target = BUFFER_INIT;

        (void)buffer_printf(&target, "%s/", resource);
        (void)url_encode(&target, URL_SEGMENT, slice_from(name));
        return buffer_steal_string(&target, NULL);
}

int fleet_ask_of(FleetGroup *group, const char *resource, const char *name, JsonAnswer *ret_answer) {
        _cleanup_free_ char *target = fleet_unit_target(resource, name);

        return target ? fleet_request(group, "GET", target, NULL, ret_answer) : CLI_FAILED;
}

int fleet_get_of(FleetGroup *group, const char *resource, const char *name, json_t **ret) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        int code = fleet_ask_of(group, resource, name, &answer);

        if (code == 0 && answer.status == 200 && json_object_size(answer.json) > 0 && !*json_text(answer.json, "name") &&
            !*json_text(answer.json, "unit"))
                return fleet_complain_foreign(group, &answer);
        if (code == 0)
                *ret = answer.status == 200 && json_object_size(answer.json) > 0 ? json_incref(answer.json) : NULL;
        return code;
}

int fleet_get_unit(FleetGroup *group, const char *name, json_t **ret_unit) {
        return fleet_get_of(group, "/fleet/v1/units", name, ret_unit);
}

void fleet_print_answer(const JsonAnswer *answer) {
        const char *body = answer->body ?: "";

        printf("%s%s", body, str_ends_with(body, "\n") ? "" : "\n");
}

char *fleet_desired_body(const char *desired) {
        return str_printf("{\"desiredState\":\"%s\"}", desired);
}

int fleet_set_desired(FleetGroup *group, const char *what, const char *name, const char *desired) {
        _cleanup_free_ char *target = fleet_unit_target("/fleet/v1/units", name);
        _cleanup_free_ char *body = fleet_desired_body(desired);
        _cleanup_json_answer_ JsonAnswer answer = {0};

        return target && body ? fleet_request_for(group, what, "PUT", target, body, &answer) : CLI_FAILED;
}

int fleet_read_options(json_t *unit, UnitFile *file) {
        json_t *option;
        size_t i;

        json_array_foreach (json_object_get(unit, "options"), i, option) {
                int r = unitfile_add(file, slice_from(json_text(option, "section")), slice_from(json_text(option, "name")),
                                     slice_from(json_text(option, "value")), NULL);

                if (r < 0)
                        return r;
        }
        return 0;
}

bool fleet_unit_is_global(json_t *unit) {
        _cleanup_unitfile_ UnitFile file = {0};
        _cleanup_unit_requirements_ UnitRequirements requirements = {0};

        return fleet_read_options(unit, &file) >= 0 && unit_requirements_read(&file, json_text(unit, "name"), &requirements) >= 0 &&
               requirements.global;
}

void fleet_format_machine(json_t *machines, const char *id, bool full, Buffer *text) {
        json_t *machine;
        size_t i;

        (void)buffer_append_string(text, full ? id : fleet_machine_label(id).text);
        json_array_foreach(machines, i, machine)
                if (str_equals(json_text(machine, "id"), id) && *json_text(machine, "primaryIP"))
                        (void)buffer_printf(text, "/%s", json_text(machine, "primaryIP"));
}

/* ---- the group ---- */

/* The daemon answers a change after up to three writes, and waits 5 s for the store at each. A shorter limit here would give up
 * on changes that are still being made, and would hide the daemon's reason when they fail. */
enum { REQUEST_TIMEOUT_SEC = 30 };

/* Go's float seconds ("3.0") beside lengths of time. */
static int set_timeout(void *target, const char *value, Error *error) {
        size_t length = strlen(value);
        _cleanup_free_ char *seconds = str_printf("%ss", value);
        const char *text = length > 0 && value[length - 1] >= '0' && value[length - 1] <= '9' ? seconds : value;

        if (!seconds)
                return -ENOMEM;
        if (str_parse_duration(slice_from(text), target) < 0)
                return error_set(error, -EINVAL, "\"%s\" is not a duration such as 3.0 or 500ms", value);
        return 0;
}

/* Of several endpoints the first; "file" is an old word for a unix socket. */
static int parse_endpoint(FleetGroup *group, Error *error) {
        const char *text = group->endpoint_text ?: FLEET_ENDPOINT_DEFAULT;
        bool file = str_starts_with(text, "file://");
        _cleanup_free_ char *first = NULL;

        text += file ? strlen("file://") : 0;
        first = str_printf("%s%.*s", file ? "unix://" : "", (int)strcspn(text, ","), text);
        return first ? url_parse(first, 80, &group->endpoint, error) : -ENOMEM;
}

int fleet_group_connect(FleetGroup *group, Error *error) {
        int r = parse_endpoint(group, error);

        if (r < 0)
                return r;
        r = tls_files_open(&group->tls, error);
        if (r < 0)
                return r;
        http_client_set_tls(group->http, group->tls.context);
        return 0;
}

static bool is_local(const Verb *verb) {
        for (size_t i = 0; i < ARRAY_SIZE(local_verbs); i++)
                if (str_equals(verb->name, local_verbs[i]))
                        return true;
        return false;
}

static int run_verb(FleetGroup *group, const Verb *verb, int argc, char **argv) {
        Error error = ERROR_NONE;
        int code;

        if (is_local(verb)) {
                _cleanup_string_list_ StringList arguments = {0};

                if (argc >= 2 && str_equals(argv[1], "--help") &&
                    verb_parse(verb, group->program, NULL, OPTIONS_GNU, argc, argv, &arguments, &code) < 0)
                        return code;
                return verb->run(group, argc, argv);
        }
        code = fleet_follow_context(group, verb, argc, argv);
        if (code != 0)
                return code;
        if (fleet_group_connect(group, &error) < 0) {
                fleet_complain(group, "%s", error.text[0] ? error.text : "out of memory");
                return CLI_USAGE;
        }
        code = fleet_tunnel_open(group);
        if (code == 0)
                code = verb->run(group, argc, argv);
        fleet_tunnel_close(group);
        return code;
}

/* help VERB. */
static int help_verb(FleetGroup *group, char *name) {
        const Verb *verb = find_verb(group->verbs, spell_out(group, name));

        if (verb)
                return verb->run(group, 2, (char *[]){name, (char[]){"--help"}, NULL});
        verb_complain(group->verbs, group->program, name);
        return CLI_USAGE;
}

/* ---- options of the group may stand anywhere, as with fleetctl ---- */

/* What the verb would take for a value of its own is left to it: of ssh's the first words only are options. */
static bool is_value_of_ssh(const char *before) {
        return str_equals(before, "--machine") || str_equals(before, "-m") || str_equals(before, "--unit") || str_equals(before, "-u") ||
               str_equals(before, "--ssh-port");
}

static const Option *find_option(const Option *options, const char *word) {
        size_t length = strcspn(word, "=");

        for (const Option *option = options; option->name; option++)
                if (option->letter && word[1] == option->letter && !word[2])
                        return option;
                else if (str_starts_with(word, "--") && strlen(option->name) == length - 2 && strncmp(word + 2, option->name, length - 2) == 0)
                        return option;
        return NULL;
}

static bool takes_next_word(const Option *option, const char *word) {
        return option->type != OPTION_SWITCH && !strchr(word, '=');
}

typedef struct Words {
        char **group, **verb; /* for the group; the verb and what is its own */
        size_t n_group, n_verb;
} Words;

/* Sorts argv[1..]. Options before the verb that are none of the group's are the verb's. */
static void sort_words(const Verb *verbs, const Option *options, int argc, char **argv, Words *words) {
        bool ended = false, ssh = false, have_verb = false;

        for (int i = 1; i < argc; i++) {
                const Option *option = ended || argv[i][0] != '-' ? NULL : find_option(options, argv[i]);

                if (option && !(have_verb && option->letter)) { /* --help and --version are the verb's */
                        words->group[words->n_group++] = argv[i];
                        if (takes_next_word(option, argv[i]) && i + 1 < argc)
                                words->group[words->n_group++] = argv[++i];
                } else if (!have_verb && argv[i][0] != '-') {
                        const Verb *verb = find_verb(verbs, argv[i]);

                        have_verb = true;
                        ssh = verb && str_equals(verb->name, "ssh");
                        memmove(words->verb + 1, words->verb, words->n_verb * sizeof(*words->verb));
                        words->verb[0] = argv[i];
                        words->n_verb++;
                } else {
                        ended = ended || str_equals(argv[i], "--") || (ssh && argv[i][0] != '-' && !is_value_of_ssh(argv[i - 1]));
                        words->verb[words->n_verb++] = argv[i];
                }
        }
        if (!have_verb) { /* who speaks to nobody speaks to the group */
                memcpy(words->group + words->n_group, words->verb, words->n_verb * sizeof(*words->verb));
                words->n_group += words->n_verb;
                words->n_verb = 0;
        }
}

static int group_run(FleetGroup *group, int argc, char **argv) {
        bool help = false, version = false;
        char *unused = NULL;
        _cleanup_free_ char *unused_text = NULL;
        bool unused_switch;
        const Option options[] = {
                {"endpoint", 0, OPTION_STRING, "URL", "FLEETCTL_ENDPOINT",
                 "address of faering-fleet (default: unix:///run/faering/fleet.sock)", &group->endpoint_text, NULL},
                {"request-timeout", 0, OPTION_CALL, "TIME", "FLEETCTL_REQUEST_TIMEOUT", "give up when faering-fleet has "
                                                                                        "not answered for so long (default: 30s)",
                 &group->request_timeout, set_timeout},
                {"cert-file", 0, OPTION_STRING, "FILE", "FLEETCTL_CERT_FILE", "client certificate for an https:// "
                                                                              "endpoint",
                 &group->tls.cert_file, NULL},
                {"key-file", 0, OPTION_STRING, "FILE", "FLEETCTL_KEY_FILE", "private key of the "
                                                                            "certificate", &group->tls.key_file, NULL},
                {"ca-file", 0, OPTION_STRING, "FILE", "FLEETCTL_CA_FILE", "CA certificates to trust (default: the "
                                                                          "system's)",
                 &group->tls.ca_file, NULL},
                {"driver", 0, OPTION_STRING, "NAME", "FLEETCTL_DRIVER", NULL, &unused, NULL},
                FLEET_SSH_OPTIONS(group->ssh),
                {"etcd-key-prefix", 0, OPTION_STRING, "KEY", "FLEETCTL_ETCD_KEY_PREFIX", NULL, &unused_text, NULL},
                {"experimental-api", 0, OPTION_SWITCH, NULL, "FLEETCTL_EXPERIMENTAL_API", NULL, &unused_switch, NULL},
                {"debug", 0, OPTION_SWITCH, NULL, "FLEETCTL_DEBUG", NULL, &unused_switch, NULL},
                {"version", 'v', OPTION_SWITCH, NULL, NULL, "print the version", &version, NULL},
                {"help", 'h', OPTION_SWITCH, NULL, NULL, "print this help", &help, NULL},
                {"h", 0, OPTION_SWITCH, NULL, NULL, NULL, &help, NULL},
                /* old names */
                {"etcd-certfile", 0, OPTION_STRING, "FILE", "FLEETCTL_ETCD_CERTFILE", NULL, &group->tls.cert_file, NULL},
                {"etcd-keyfile", 0, OPTION_STRING, "FILE", "FLEETCTL_ETCD_KEYFILE", NULL, &group->tls.key_file, NULL},
                {"etcd-cafile", 0, OPTION_STRING, "FILE", "FLEETCTL_ETCD_CAFILE", NULL, &group->tls.ca_file, NULL},
                {0},
        };
        _cleanup_free_ char **room = calloc(2 * ((size_t)argc + 1), sizeof(*room));
        Words words = {.group = room ? room + 1 : NULL, .verb = room ? room + argc + 1 : NULL};
        _cleanup_string_list_ StringList unexpected = {0};
        Error error = ERROR_NONE;
        const Verb *verb;

        if (!room) {
                cli_complain(group->program, "out of memory");
                return CLI_FAILED;
        }
        sort_words(group->verbs, options, argc, argv, &words);
        room[0] = argv[0];
        if (options_parse(options, OPTIONS_GNU, (int)words.n_group + 1, room, &unexpected, &error) < 0) {
                cli_complain(group->program, "%s", error.text[0] ? error.text : "out of memory");
                free(unused);
                return CLI_USAGE;
        }
        if (unused && str_equals(unused, "etcd")) {
                cli_complain(group->program, "--driver etcd was removed: every command uses the faering-fleet API. "
                                             "Drop the flag; --endpoint selects a daemon on another machine");
                free(unused);
                return CLI_USAGE;
        }
        if (unused && !str_equals(unused, "API")) {
                fleet_complain_either(group, "Unable to initialize client: unrecognized driver \"%s\"", "there is no driver \"%s\"; drop --driver",
                                      unused);
                free(unused);
                return CLI_FAILED;
        }
        free(unused);
        if (version || (words.n_verb > 0 && str_equals(words.verb[0], "version"))) {
                printf("%s version %s\n", group->program, FAERING_VERSION);
                return CLI_OK;
        }
        if (words.n_verb > 1 && str_equals(words.verb[0], "help"))
                return help_verb(group, words.verb[1]);
        if (help && words.n_verb > 0)
                return help_verb(group, words.verb[0]);
        if (help || words.n_verb == 0 || str_equals(words.verb[0], "help")) {
                verb_print_group_help(group->verbs, group->program, group->about, options);
                printf("\n%s version %s\n", group->program, FAERING_VERSION);
                return CLI_OK;
        }
        verb = find_verb(group->verbs, spell_out(group, words.verb[0]));
        if (!verb) {
                verb_complain(group->verbs, group->program, words.verb[0]);
                return CLI_USAGE;
        }
        return run_verb(group, verb, (int)words.n_verb, words.verb);
}

int fleet_group_main(const char *program, int argc, char **argv) {
        return fleet_group_main_of(fleet_verbs, "Manages systemd units across the machines of a cluster.", program, argc, argv);
}

int fleet_group_init(FleetGroup *group, const char *program) {
        *group = (FleetGroup){.program = program, .old = str_equals(program, "fleetctl"),
                              .request_timeout = REQUEST_TIMEOUT_SEC * USEC_PER_SEC, .ssh = {.strict = true}};
        if (uv_loop_init(&group->loop) < 0)
                return CLI_FAILED;
        group->http = http_client_new(&group->loop, &(HttpClientConfig){.idle_connections = FLEET_CONNECTIONS});
        if (group->http)
                return 0;
        (void)uv_loop_close(&group->loop);
        return CLI_FAILED;
}

void fleet_group_deinit(FleetGroup *group) {
        if (!group->http)
                return;
        http_client_close(group->http);
        (void)uv_run(&group->loop, UV_RUN_DEFAULT);
        (void)uv_loop_close(&group->loop);
        tls_files_deinit(&group->tls);
        fleet_names_forget();
        free(group->endpoint_text);
        free(group->ssh.tunnel);
        free(group->ssh.user);
        free(group->ssh.known_hosts);
        free(group->ssh.timeout);
}

int fleet_group_main_of(const Verb *verbs, const char *about, const char *program, int argc, char **argv) {
        _cleanup_(fleet_group_deinit) FleetGroup group = {0};
        int code = fleet_group_init(&group, program);

        group.verbs = verbs;
        group.about = about;
        return code ?: group_run(&group, argc, argv);
}
