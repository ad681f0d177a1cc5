/* "faering app cp": as in Compose, files go to all instances of a service and come from the first, running or not. */
#include "app/deploy/engine.h"
#include "cli/app/naming.h"
#include "cli/app/verbs.h"
#include "cli/containers/containers.h"
#include "client/fleet/names.h"

typedef struct Copying {
        App app;
        char *service;
        const char *path, *local; /* in the container, and on this computer */
        bool is_outward, keeps_owners, follows_links, takes_one_offs;
        uint64_t number; /* 0: not given */
} Copying;

static void copying_deinit(Copying *copying) {
        app_deinit(&copying->app);
        free(copying->service);
}

/* The colon of SERVICE:PATH, or NULL for a path of this computer. */
static const char *find_colon(const char *word) {
        return word[0] == '/' || word[0] == '.' ? NULL : strchr(word, ':');
}

static int read_places(Copying *copying, FleetGroup *group, const char *source, const char *target) {
        const char *remote = find_colon(source) ? source : target, *colon = find_colon(remote);

        if (!find_colon(source) == !find_colon(target) || !*source || !*target)
                return fleet_refuse(group,
                                    "one of SOURCE and TARGET must be SERVICE:PATH, and the other a path on this "
                                    "computer. Put ./ before a local name that has a colon");
        copying->is_outward = remote == source;
        copying->local = copying->is_outward ? target : source;
        copying->path = colon + 1;
        copying->service = slice_dup((Slice){remote, (size_t)(colon - remote)});
        return copying->service ? 0 : fleet_fail(group, "out of memory");
}

static bool is_chosen(const Copying *copying, const Instance *instance) {
        if (instance->is_timer || !str_equals(instance->service.text, copying->service))
                return false;
        return copying->number > 0 ? instance->number == copying->number
                                   : !instance->is_one_off || copying->takes_one_offs;
}

static int copy_instance(const Copying *copying, const Instance *instance) {
        const App *app = &copying->app;
        const AppName container = app_container_name(app->name, copying->service, instance->number);
        _cleanup_free_ char *remote = str_printf("%s:%s", container.text, copying->path);
        const char *const line[] = {"cp",
                                    copying->keeps_owners ? "--archive" : "--archive=false",
                                    copying->follows_links ? "--follow-link" : "--follow-link=false",
                                    "--",
                                    copying->is_outward ? remote : copying->local,
                                    copying->is_outward ? copying->local : remote};
        _cleanup_string_list_ StringList words = {0};
        _cleanup_docker_ DockerClient *engine = NULL;

        if (!*instance->machine)
                return ui_fail(app->ui, "%s %u has no machine, and so no container; \"faering app ps %s\" says why",
                               copying->service, instance->number, app->name);
        if (!instance->is_present)
                return ui_fail(app->ui, "%s %u is on %s, which is away", copying->service, instance->number,
                               fleet_machine_label(instance->machine).text);
        for (size_t i = 0; i < ARRAY_SIZE(line); i++)
                if (!remote || string_list_add(&words, line[i]) < 0)
                        return app_out_of_memory(app);
        if (app_engine_open(app, instance->machine, &engine) != 0)
                return CLI_FAILED;
        return containers_run_verb(app->ui->program, engine, &words);
}

static int copy_all(const Copying *copying) {
        const App *app = &copying->app;
        const Instance *first = NULL;
        size_t count = 0, failed = 0;

        instances_foreach (&app->state.instances, instance) {
                count += is_chosen(copying, instance);
                if (is_chosen(copying, instance) && (!first || instance->number < first->number))
                        first = instance;
        }
        if (!first)
                return ui_fail(app->ui, "%s has no such instance; \"faering app ps %s\" lists all", copying->service,
                               app->name);
        if (copying->is_outward || count == 1)
                return copy_instance(copying, first);
        if (str_equals(copying->local, "-"))
                return ui_fail(app->ui, "standard input can go to only one of the %zu instances of %s: give --instance",
                               count, copying->service);
        instances_foreach (&app->state.instances, instance)
                failed += is_chosen(copying, instance) && copy_instance(copying, instance) != 0;
        if (failed == 0)
                return CLI_OK;
        return ui_fail(app->ui, "%zu of the %zu instances of %s have not got the files", failed, count,
                       copying->service);
}

int app_verb_cp(void *group, VerbCall *call) {
        _cleanup_(copying_deinit) Copying copying = {0};
        const Option options[] = {
                {"instance", 0, OPTION_U64, "N", NULL, "only this instance (default: to all, and from the first)",
                 &copying.number, NULL},
                {"index", 0, OPTION_U64, "N", NULL, NULL, &copying.number, NULL},
                {"all", 0, OPTION_SWITCH, NULL, NULL, "also to the containers of \"app run\"", &copying.takes_one_offs,
                 NULL},
                {"archive", 'a', OPTION_SWITCH, NULL, NULL, "keep the owners", &copying.keeps_owners, NULL},
                {"follow-link", 'L', OPTION_SWITCH, NULL, NULL, "copy what a symbolic link leads to",
                 &copying.follows_links, NULL},
                {0},
        };
        App *app = &copying.app;
        int code;

        if (!verb_read_options(call, options) ||
            !app_complete_arguments(group, call, (AppUse){.then = APP_THEN_PATHS, .changes = true}))
                return call->exit_code;
        code = read_places(&copying, group, call->arguments.items[1], call->arguments.items[2]);
        if (code != 0)
                return code;
        if (app_open_in(app, group, call->arguments.items[0], false) != 0 ||
            (!version_service(app->state.current, copying.service) &&
             app_check_service(app, application_latest(&app->state), copying.service) != 0))
                return CLI_FAILED;
        return copy_all(&copying);
}
