/* A lost machine rules out only the change of a service that needs it. Going back must always be possible. */
#include "app/model/units.h"
#include "cli/app/change.h"

/* An instance that an unfinished change has replaced is judged again when that goes on, and would fail for its machine. */
static int is_unproven(const App *app, const Version *version, const Service *service, const Instance *instance,
                       bool *ret) {
        const Service *old = version_service(app->state.current, service->name);
        const UnitVerdict verdict = instance_verdict(instance, service->kind);
        const bool waits =
                instance_is_away(instance) || verdict.reason == REASON_HELD || verdict.reason == REASON_WAITS;
        bool is_as_before = false;

        *ret = false;
        if (!app->state.pending || !waits || verdict.kind == VERDICT_DONE)
                return 0;
        if (old && instance->number <= app_options_replicas(&app->state.head.before, old)) {
                _cleanup_free_ char *was = service_text(&app->state.head.before, app->state.current, old, false);
                _cleanup_free_ char *is = service_text(&app->state.head.options, version, service, false);

                if (!was || !is)
                        return app_out_of_memory(app);
                is_as_before = str_equals(was, is);
        }
        *ret = !is_as_before;
        return 0;
}

static int is_changing(const App *app, const Version *version, const Service *service, bool *ret) {
        *ret = false;
        for (unsigned number = 1; !*ret && number <= app_replicas(app, service); number++) {
                const Instance *instance = application_instance(&app->state, service->name, number);
                bool has_text = false;

                if (app_has_text(app, version, service, instance, &has_text) != 0 ||
                    is_unproven(app, version, service, instance, ret) != 0)
                        return CLI_FAILED;
                *ret |= !has_text;
        }
        return 0;
}

/* Sorts the services that need a machine which is away into the two empty lists. */
static int find_blocked(const App *app, const Version *version, StringList *changing, StringList *left_out) {
        const Head *head = &app->state.head;
        const bool goes_back = app->state.pending && version->number == head->current && head->pending != head->current;
        _cleanup_pairs_ Pairs blocked = {0};

        if (application_find_blocked(&app->state, version, &blocked) < 0)
                return app_out_of_memory(app);
        for (size_t i = 0; i < blocked.keys.length; i++) {
                const Service *service = version_service(version, blocked.keys.items[i]);
                bool changes = false;

                if (!goes_back && is_changing(app, version, service, &changes) != 0)
                        return CLI_FAILED;
                if (string_list_add(changes ? changing : left_out, service->name) < 0)
                        return app_out_of_memory(app);
        }
        return 0;
}

/* The change may have been interrupted by a reboot or a power cut, so the command that continues it gives the machine time. */
int app_check_blocked(App *app, const Version *version, Usec wait, StringList *left_out) {
        const bool continues = app->lock.holder && version_has_same_services(version, app->state.pending);
        const Usec patience = wait > 0 ? wait : ROLLOUT_PATIENCE, end = clock_monotonic() + patience;

        for (unsigned looks = 0;; looks++) {
                _cleanup_string_list_ StringList changing = {0}, unchanged = {0};

                if (find_blocked(app, version, &changing, &unchanged) != 0)
                        return CLI_FAILED;
                if (changing.length == 0)
                        return string_list_add_all(left_out, &unchanged) < 0 ? app_out_of_memory(app) : 0;
                if (!continues || clock_monotonic() >= end)
                        return app_check_present(app, version, &changing);
                if (looks == 0)
                        ui_complain(app->ui,
                                    "%s needs data on a machine that is away; waiting for up to %g s. If it does not "
                                    "come back, nothing is changed",
                                    changing.items[0], (double)patience / USEC_PER_SEC);
                if (app_wait(app, end) != 0)
                        return CLI_FAILED;
        }
}
