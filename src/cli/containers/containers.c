#include "cli/containers/containers.h"

#include "base/version.h"

const Verb containers_verbs[] = {
        {"run", "IMAGE [COMMAND…]", "create and run a container", containers_verb_run,
         "run --rm -p 8080:80 busybox httpd -f", VERB_PASSES_REST},
        {"ps", "", "list containers", containers_verb_ps,
         "ps --all", VERB_IGNORES_SURPLUS},
        {"logs", "CONTAINER", "show the logs of a container", containers_verb_logs,
         "logs --follow web", 0},
        {"stop", "CONTAINER…", "stop containers", containers_verb_stop_or_restart,
         "stop --time 5 web", 0},
        {"kill", "CONTAINER…", "send a signal to containers", containers_verb_kill,
         "kill --signal HUP web", 0},
        {"rm", "CONTAINER…", "remove containers", containers_verb_rm,
         "rm --force web", 0},
        {"create", "IMAGE [COMMAND…]", "create a container", containers_verb_create,
         "create --name web -p 8080:80 busybox httpd -f", VERB_PASSES_REST},
        {"start", "CONTAINER…", "start existing containers", containers_verb_start,
         "start web", 0},
        {"restart", "CONTAINER…", "restart containers", containers_verb_stop_or_restart,
         "restart web", 0},
        {"rename", "CONTAINER NAME", "rename a container", containers_verb_rename,
         "rename web old-web", 0},
        {"exec", "CONTAINER COMMAND…", "run a command in a container", containers_verb_exec,
         "exec -it web sh", VERB_PASSES_REST},
        {"attach", "CONTAINER", "attach to a container's input and output", containers_verb_attach,
         "attach web", 0},
        {"pause", "CONTAINER…", "pause all processes of containers", containers_verb_pause_or_unpause,
         "pause web", 0},
        {"unpause", "CONTAINER…", "resume paused containers", containers_verb_pause_or_unpause,
         "unpause web", 0},
        {"wait", "CONTAINER…", "wait until containers exit", containers_verb_wait,
         "wait web", 0},
        {"port", "CONTAINER", "list the published ports of a container", containers_verb_port,
         "port web", VERB_TAKES_ONE_MORE},
        {"inspect", "NAME…", "show details of containers or images as JSON", containers_verb_inspect,
         "inspect --format {{.State.Pid}} web", 0},
        {"images", "[NAME]", "list images", containers_verb_images,
         "images busybox", VERB_IGNORES_SURPLUS},
        {"build", "FOLDER|URL|-", "build an image from a Dockerfile", containers_verb_build,
         "build -t app:1 .", 0},
        {"pull", "IMAGE", "download an image from another machine or a registry", containers_verb_pull,
         "pull busybox:1.36", 0},
        {"import", "FILE|- [NAME]", "create an image from an archive of a root file system", containers_verb_import,
         "import rootfs.tar.gz base:1", 0},
        {"load", "", "load saved images", containers_verb_load,
         "load --input images.tar", VERB_IGNORES_SURPLUS},
        {"save", "IMAGE…", "save images to an archive", containers_verb_save,
         "save --output images.tar busybox", 0},
        {"tag", "IMAGE NAME", "add a name to an image", containers_verb_tag,
         "tag busybox registry.local:5000/busybox", 0},
        {"rmi", "IMAGE…", "remove images", containers_verb_rmi,
         "rmi busybox", 0},
        {"network", "ls|create|rm|…", "manage networks", containers_verb_network,
         "network create backend", 0},
        {"volume", "ls|create|rm|…", "manage volumes", containers_verb_volume,
         "volume create data", 0},
        {"diff", "CONTAINER", "list the changed files of a container", containers_verb_diff,
         "diff web", 0},
        {"export", "CONTAINER", "write the files of a container to an archive", containers_verb_export,
         "export --output web.tar web", 0},
        {"cp", "SOURCE TARGET", "copy files between a container and this machine", containers_verb_cp,
         "cp web:/etc/hosts .", 0},
        {"commit", "CONTAINER [NAME]", "create an image from a container's changes", containers_verb_commit,
         "commit web web:changed", 0},
        {"update", "CONTAINER…", "change limits and restart policy of containers", containers_verb_update,
         "update --memory 512m web", 0},
        {"stats", "[CONTAINER…]", "show CPU, memory and other use of containers", containers_verb_stats,
         "stats --no-stream", 0},
        {"top", "CONTAINER [OPTIONS OF PS]", "list the processes of a container", containers_verb_top,
         "top web", VERB_PASSES_REST},
        {"events", "", "show what happens to containers", containers_verb_events,
         "events --since 10m", VERB_IGNORES_SURPLUS},
        {"push", "IMAGE", "upload an image to a registry", containers_verb_push,
         "push registry.local:5000/web", 0},
        {"login", "[REGISTRY]", "log in to a registry", containers_verb_login,
         "login registry.local:5000", VERB_IGNORES_SURPLUS},
        {"logout", "[REGISTRY]", "log out from a registry", containers_verb_logout,
         "logout registry.local:5000", VERB_IGNORES_SURPLUS},
        {"history", "IMAGE", "show the steps of an image", containers_verb_history,
         "history busybox", 0},
        {"prune", "", "remove stopped containers; after image: unused images, after system: both", containers_verb_prune,
         "container prune", VERB_IGNORES_SURPLUS},
        {"df", "", "show disk use, as docker system df", containers_verb_df,
         "system df", VERB_IGNORES_SURPLUS},
        {"info", "", "show information about the engine and this machine", containers_verb_info,
         "info", VERB_IGNORES_SURPLUS},
        {"version", "", "show the versions of client and engine", containers_verb_version,
         "version", VERB_IGNORES_SURPLUS},
        {0},
};

/* ---- requests ---- */

int containers_each(ContainersGroup *group, const StringList *names, const char *method, const char *kind,
                    const char *action) {
        return containers_each_with(group, names, method, kind, action, NULL);
}

int containers_each_with(ContainersGroup *group, const StringList *names, const char *method, const char *kind,
                         const char *action, json_t *body) {
        int code = CLI_OK;

        for (size_t i = 0; i < names->length; i++) {
                _cleanup_free_ char *target = docker_target(kind, names->items[i], action);
                _cleanup_json_answer_ JsonAnswer answer = {0};
                Error error = ERROR_NONE;
                json_t *warning;
                size_t at;

                if (!target || docker_ask(group->docker, method, target, body, &answer, &error) < 0)
                        code = docker_complain_unreachable(group->docker, &error);
                else if (answer.status < 400)
                        printf("%s\n", names->items[i]);
                else if (answer.status == 404 && group->absent_is_fine)
                        (void)docker_complain(group->docker, &answer);
                else
                        code = docker_complain(group->docker, &answer);
                json_array_foreach (json_object_get(answer.json, "Warnings"), at, warning)
                        printf("%s\n", json_string_value(warning) ?: "");
                (void)fflush(stdout);
        }
        return code;
}

/* ---- the group ---- */

/* docker container run …, docker image rm …: the second word is the verb, with a few that have another name by themselves. */
static const char *find_short(const char *kind, const char *name) {
        static const struct {
                const char *kind, *name, *verb;
        } others[] = {{"container", "ls", "ps"}, {"container", "list", "ps"},   {"container", "remove", "rm"}, {"image", "ls", "images"},
                      {"image", "list", "images"}, {"image", "rm", "rmi"}, {"image", "remove", "rmi"}};

        for (size_t i = 0; i < ARRAY_SIZE(others); i++)
                if (str_equals(others[i].kind, kind) && str_equals(others[i].name, name))
                        return others[i].verb;
        return name;
}

/* What "docker" says of too few or too many arguments. */
static int refuse_as_docker(const VerbCall *call) {
        static const struct {
                const char *verbs, *needs;
                bool names_help;
        } texts[] = {
                {"attach logs", "one container", false},
                {"build", "one folder, a URL, or - for standard input", false},
                {"commit", "a container, and the name of the image", false},
                {"cp", "a source and a target, one of them as CONTAINER:PATH", false},
                {"create run", "the name of an image", true},
                {"diff export history top", "one name", true},
                {"exec", "a container and a command", false},
                {"import", "a file, or - for standard input, and the image's name", false},
                {"pause unpause", "the name of a container", false},
                {"port", "a container and optionally one of its ports", false},
                {"pull push", "the name of an image", false},
                {"rename", "a container and its new name", false},
                {"save", "an image", false},
                {"tag", "an image and its new name", false},
                {"update", "a container and at least one flag", true},
                {NULL, "at least one name", true},
        }, *text = texts;
        const char *name = call->verb->name;
        const bool renames_nothing = str_equals(name, "rename") && call->arguments.length == 0;

        while (text->verbs && (renames_nothing || slice_find_word(slice_from(text->verbs), ' ', slice_from(name)) < 0))
                text++;
        if (text->names_help)
                cli_complain(call->program, "%s needs %s; see \"%s %s --help\"", name, text->needs, call->program, name);
        else
                cli_complain(call->program, "%s needs %s", name, text->needs);
        return CONTAINERS_BAD_ARGUMENTS;
}

static int group_run(ContainersGroup *group, int argc, char **argv) {
        bool help = false, version = false, debug = false;
        const Option options[] = {
                {"host", 'H', OPTION_STRING, "URL", "DOCKER_HOST",
                 "address of the engine (default: " DOCKER_ENDPOINT_DEFAULT ")", &group->docker->endpoint_text, NULL},
                {"tls", 0, OPTION_SWITCH, NULL, NULL, "use TLS for a tcp:// address; always used for port 2376", &group->docker->uses_tls, NULL},
                {"tlsverify", 0, OPTION_SWITCH, NULL, "DOCKER_TLS_VERIFY", "the same as --tls", &group->docker->uses_tls, NULL},
                {"tlscacert", 0, OPTION_STRING, "FILE", NULL, "CA certificates for the engine (default: ca.pem in $DOCKER_CERT_PATH or ~/.docker)",
                 &group->docker->tls.ca_file, NULL},
                {"tlscert", 0, OPTION_STRING, "FILE", NULL, "your certificate (default: cert.pem there, or this machine's in a cluster)",
                 &group->docker->tls.cert_file, NULL},
                {"tlskey", 0, OPTION_STRING, "FILE", NULL, "private key of that certificate (default: key.pem there)", &group->docker->tls.key_file, NULL},
                {"debug", 'D', OPTION_SWITCH, NULL, NULL, NULL, &debug, NULL},
                {"version", 'v', OPTION_SWITCH, NULL, NULL, "print the version", &version, NULL},
                {"help", 'h', OPTION_SWITCH, NULL, NULL, "print this help", &help, NULL},
                {0},
        };
        _cleanup_string_list_ StringList arguments = {0};
        Error error = ERROR_NONE;
        const char *name;
        const Verb *verb;
        VerbCall call;
        int first, skip = 0;

        if (options_parse(options, OPTIONS_STOP_AT_ARGUMENT, argc, argv, &arguments, &error) < 0) {
                cli_complain(group->program, "%s", error.text[0] ? error.text : "out of memory");
                return CONTAINERS_EXIT_ENGINE;
        }
        if (version) {
                printf("%s version %s\n", group->program, FAERING_VERSION);
                return CLI_OK;
        }
        name = arguments.length > 0 ? arguments.items[0] : "";
        if (!containers_is_docker(group))
                name = find_short("container", name);
        if (arguments.length > 1 && (str_equals(name, "container") || str_equals(name, "image") ||
                                     str_equals(name, "system") || str_equals(name, "builder"))) {
                skip = 1;
                group->kind = name;
                name = find_short(name, arguments.items[1]);
                help = help || str_equals(name, "--help") || str_equals(name, "-h");
        }
        if (help || arguments.length == 0 || str_equals(arguments.items[0], "help")) {
                verb_print_group_help(containers_verbs, group->program, "Manages containers and images on this "
                                                                        "machine.",
                                      options);
                return CLI_OK;
        }
        verb = verb_find(containers_verbs, name, false);
        if (!verb) {
                verb_complain(containers_verbs, group->program, name);
                return CLI_FAILED;
        }
        if (docker_connect(group->docker, &error) < 0) {
                cli_complain(group->program, "%s", error.text[0] ? error.text : "out of memory");
                return CONTAINERS_EXIT_ENGINE;
        }
        first = argc - (int)arguments.length + skip;
        call = verb_call(verb, group->program, argc - first, argv + first);
        if (containers_is_docker(group))
                call.refuse_as_old = refuse_as_docker;
        return verb_run(call, group);
}

static int exit_code(const ContainersGroup *group, int code) {
        const bool as_docker = containers_is_docker(group);

        if (code == CONTAINERS_BAD_ARGUMENTS)
                return as_docker ? CLI_FAILED : CLI_USAGE;
        return as_docker && code == CLI_USAGE && !group->passes_status ? CONTAINERS_EXIT_ENGINE : code;
}

int containers_run_verb(const char *program, DockerClient *docker, const StringList *words) {
        const Verb *verb = verb_find(containers_verbs, words->items[0], false);

        return verb_run(verb_call(verb, program, (int)words->length, words->items),
                        &(ContainersGroup){.program = program, .docker = docker});
}

int containers_group_main(const char *program, int argc, char **argv) {
        const Ui ui = cli_ui(program);
        DockerClient docker;
        ContainersGroup group = {.program = program, .docker = &docker};
        int code;

        if (docker_client_init(&docker, &ui) < 0)
                return CLI_FAILED;
        code = exit_code(&group, group_run(&group, argc, argv));
        docker_client_deinit(&docker);
        return code;
}
