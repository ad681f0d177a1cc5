/* The server's side of the script, from its greeting to the start of the command (docs/formats/script-link.md). */
#include "cli/context/script.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <time.h>
#include <unistd.h>

#include "base/text.h"
#include "cli/context/rules.h"
#include "cli/context/supervise.h"
#include "cli/this-machine.h"
#include "client/context/context.h"
#include "client/fleet/client.h"
#include "cluster/rules/self.h"
#include "os/caller-link.h"
#include "os/caller-stage.h"

#define PROGRAM "faering"
#define PATIENCE (3 * USEC_PER_SEC) /* longer than an election */
#define END_MARK "END_OF_THE_SCRIPT"

static ScriptRunner *run_line;

void script_set_runner(ScriptRunner *runner) {
        run_line = runner;
}

/* ---- the installer ---- */

static int append_file(const char *name, Buffer *to, Error *error) {
        _cleanup_free_ char *installed = str_printf("../share/faering/remote/%s", name);
        _cleanup_free_ char *of_gate = str_printf("../%s", installed ?: "");
        _cleanup_free_ char *built = str_printf("../../data/remote/%s", name);
        const char *const places[] = {installed ?: "", of_gate ?: "", built ?: ""};
        _cleanup_free_ char *path = file_beside_program(places, ARRAY_SIZE(places));

        if (!path)
                return error_set(error, -ENOENT, "the file share/faering/remote/%s is not installed", name);
        return file_read(path, FILE_SMALL_MAX, to, error);
}

/* Only the last line does anything, so a download that breaks off installs nothing. */
int script_print_installer(const char *program) {
        _cleanup_buffer_ Buffer installer = BUFFER_INIT, script = BUFFER_INIT;
        Error error = {.text = "out of memory"};

        if (append_file("install.sh", &installer, &error) < 0 || append_file("faering", &script, &error) < 0)
                return cli_fail(program, "%s", error.text);
        printf("%s\nprint_script() {\ncat <<'" END_MARK "'\n%s" END_MARK "\n}\n\n{ install_and_add \"$@\"; }\n",
               text_of(&installer), text_of(&script));
        return CLI_OK;
}

int script_verb_print(void *group, VerbCall *call) {
        (void)group;
        return verb_read(call, NULL) ? script_print_installer(call->program) : call->exit_code;
}

/* ---- whether this machine takes the command ---- */

static bool has_fleet(void) {
        _cleanup_fleet_client_ FleetClient fleet = {0};
        _cleanup_json_answer_ JsonAnswer answer = {0};
        Error error;

        return fleet_client_init(&fleet) >= 0 && fleet_client_connect(&fleet, &error) >= 0 &&
               fleet_client_get(&fleet, "/fleet/v1/machines", NULL, PATIENCE, &answer, &error) >= 0 &&
               answer.status == 200;
}

static bool has_leader(void) {
        _cleanup_store_link_ StoreLink store = {0};

        return this_machine_store(&store, &ERROR_NONE) >= 0 && store_link_find_leader(&store) != 0;
}

static void list_voters(const Self *self, Buffer *to) {
        roster_foreach (machine, &self->roster)
                if (machine->member != 0 && *machine->name && !str_equals(machine->name, self->identity.name))
                        (void)buffer_printf(to, " %s=%s", machine->name, machine->address);
}

static void list_members(const Self *self, Buffer *to) {
        roster_foreach (machine, &self->roster)
                if (machine->member != 0)
                        (void)buffer_printf(to, "%s%" PRIx64, buffer_length(to) > 0 ? " " : "", machine->member);
}

static int read_self(Self *self) {
        _cleanup_(system_freep) System *system = system_new(&(SystemConfig){0});

        return system ? self_read(system, self, NULL) : -ENOMEM;
}

void script_describe_cluster(StringList *requests) {
        _cleanup_buffer_ Buffer voters = BUFFER_INIT, members = BUFFER_INIT;
        _cleanup_self_ Self self = {0};

        if (read_self(&self) < 0)
                return;
        list_voters(&self, &voters);
        list_members(&self, &members);
        (void)string_list_take(requests, str_printf("cluster %s", self.cluster));
        (void)string_list_take(requests, str_printf("members %s", text_of(&members)));
        (void)string_list_take(requests, str_printf("voters%s", text_of(&voters)));
}

int script_check_cluster(const char *cluster, const char *members, Error *error) {
        _cleanup_buffer_ Buffer own = BUFFER_INIT;
        _cleanup_self_ Self self = {0};
        char host[HOST_NAME_MAX + 1] = "";

        if (read_self(&self) < 0)
                return 0;
        (void)gethostname(host, sizeof(host) - 1);
        if (*self.cluster && *cluster && !str_equals(self.cluster, cluster))
                return error_set(error, -EXDEV,
                                 "%s belongs to the cluster \"%s\", and the context is for \"%s\". If you mean "
                                 "that cluster, run \"faering context add\" for it",
                                 host, self.cluster, cluster);
        list_members(&self, &own);
        if (script_are_other_members(slice_from(members), buffer_text(&own)))
                return error_set(error, -EXDEV,
                                 "the cluster of %s has none of the voters that the context knows, so it may be a "
                                 "restored copy. If you mean it, run \"faering context add\" again",
                                 host);
        return 0;
}

/* NULL if there is none. */
static const char *find_reason_to_decline(const Caller *caller, const Self *self, bool is_voter) {
        if (!is_voter)
                return "it is not a voter of a cluster";
        if (script_removes_machine(caller, self->identity.name, self->own.address))
                return "it cannot remove itself";
        return has_leader() && has_fleet() ? NULL : "its daemons do not answer, or have no majority";
}

/* The last voter takes a command even without a majority, since "faering status" then says what to do. */
static bool takes_command(const Caller *caller) {
        _cleanup_(system_freep) System *system = system_new(&(SystemConfig){0});
        _cleanup_self_ Self self = {0};
        char host[HOST_NAME_MAX + 1] = "";
        const bool is_voter = system && self_read_voter(system, &self, NULL) == 0;
        _cleanup_string_list_ StringList requests = {0};
        const char *reason;
        Error error;

        if (script_check_cluster(caller->cluster, caller->members, &error) < 0) {
                (void)caller_link_tell("refuse %s", error.text);
                return false;
        }
        (void)gethostname(host, sizeof(host) - 1);
        reason = caller->has_no_other_voter ? NULL : find_reason_to_decline(caller, &self, is_voter);
        if (reason) {
                (void)caller_link_tell("decline %s is passed over, because %s", host, reason);
                return false;
        }
        if (!is_voter) {
                cli_complain(PROGRAM, "warning: %s is not a voter of a cluster", host);
                return true;
        }
        script_describe_cluster(&requests);
        for (size_t i = 0; i < requests.length; i++)
                caller_link_ask_ahead("%s", requests.items[i]);
        return true;
}

/* ---- the command ---- */

static void tell_of_wait(const char *path) {
        (void)fprintf(stderr, "Sending %s to the server\n", path);
}

static int set_zone(const Caller *caller) {
        _cleanup_free_ char *file = str_printf("/usr/share/zoneinfo/%s", caller->zone + (caller->zone[0] == ':'));
        _cleanup_buffer_ Buffer zone = BUFFER_INIT;

        script_write_zone(caller, *caller->zone && file && access(file, R_OK) == 0, &zone);
        if (buffer_length(&zone) > 0 && setenv("TZ", text_of(&zone), true) < 0)
                return -errno;
        tzset(); /* localtime_r() would keep the zone that it has used before */
        return 0;
}

/* Neither root's folder nor its log-ins to registries may stand in for the user's. */
static int prepare_process(Caller *caller, Error *error) {
        const int r = file_make_folder(CALLER_STAGE, 0755, error);

        if (r < 0)
                return r;
        if (chdir(CALLER_STAGE) < 0 || unsetenv("PWD") < 0 || unsetenv("TERM") < 0 ||
            setenv("DOCKER_CONFIG", CALLER_STAGE "/none", true) < 0 || set_zone(caller) < 0)
                return error_set_errno(error, -errno, "cannot prepare the command");
        for (size_t i = 0; i < caller->settings.length; i++)
                if (putenv(caller->settings.items[i]) != 0)
                        return error_set_errno(error, -errno, "cannot prepare the command");
        caller->tell_of_wait = tell_of_wait;
        caller_set_stage(&caller_private_stage);
        caller_link_interrupt_at_end();
        return 0;
}

static int run_command(Caller *caller) {
        _cleanup_free_ char **argv = NULL;
        Error error = {.text = "out of memory"};
        int code;

        if (script_check_command(caller, &error) < 0)
                return cli_refuse(PROGRAM, "%s", error.text);
        argv = calloc(caller->words.length + 2, sizeof(*argv));
        if (!argv || prepare_process(caller, &error) < 0)
                return cli_fail(PROGRAM, "%s", error.text);
        argv[0] = (char[]){PROGRAM};
        for (size_t i = 0; i < caller->words.length; i++)
                argv[i + 1] = caller->words.items[i];
        code = run_line((int)caller->words.length + 1, argv);
        if (code != CLI_OK && caller_explain_refusal(&error))
                cli_complain(PROGRAM, "%s", error.text);
        return code;
}

/* The link's descriptors stay open for the life of both processes. */
int script_verb_serve(void *group, VerbCall *call) {
        _cleanup_(script_session_deinit) ScriptSession session = SCRIPT_SESSION_INIT;
        Error error = ERROR_NONE;
        Caller *caller;
        int input, output, code = CLI_FAILED, r;

        (void)group;
        if (!verb_read(call, NULL))
                return call->exit_code;
        if (geteuid() != 0 || isatty(STDIN_FILENO) || caller_get())
                return cli_fail(call->program,
                                "serve: only the script of \"faering context script\" runs this, as root");
        input = fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
        output = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
        if (setenv("FAERING_CONTEXT", CONTEXT_DEFAULT, true) < 0 || caller_open(input, output, &error) < 0)
                return verb_fail(call, &error);
        caller = caller_get();
        if (!takes_command(caller))
                return CLI_FAILED;
        caller->session = script_choose_session(caller);
        r = script_session_open(&session, caller->session, &error)
                    ?: script_supervise(caller, &session, input, &code, &error);
        if (r < 0)
                return verb_fail(call, &error);
        if (r == SUPERVISE_HAS_ENDED) {
                script_session_end(&session, code);
                (void)file_write_all(output, slice_from("\n+ end\n"));
                return code;
        }
        script_session_deinit(&session);
        return run_command(caller);
}

int script_verb_attach(void *group, VerbCall *call) {
        Error error = ERROR_NONE;
        int r;

        (void)group;
        if (!verb_read(call, NULL))
                return call->exit_code;
        r = script_session_attach(call->arguments.items[0], &error);
        return r < 0 ? verb_fail(call, &error) : r;
}
