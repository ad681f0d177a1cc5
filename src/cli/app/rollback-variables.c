/*
 * An earlier version has the variables of its day, such as a password that the database no longer takes. A rollback brings
 * them back, as it always has, unless the user wants today's.
 */
#include "app/model/units.h"
#include "base/text.h"
#include "cli/app/variables.h"
#include "cli/confirm.h"

static void say_nothing(const Ui *ui, UiKind kind, const char *text) {
        (void)ui;
        (void)kind;
        (void)text;
}

/* A rollback is urgent, so whatever prevents a comparison must not stop it. Returns whether there is a result. */
static bool try_variables(App *app, Version *target, VariablesUse use, VariablesRevision *result) {
        const Ui *own = app->ui;
        Ui silent = *own;
        int code;

        silent.write = say_nothing;
        app->ui = &silent;
        code = app_revise_with_variables(app, target, use, result);
        app->ui = own;
        return code == 0;
}

static bool has_earlier(const App *app, const Version *version) {
        return version->previous < version->number && numbers_have(&app->state.head.versions, version->previous);
}

/* Lists nothing if today's variables would leave the rollback nothing to do: they are then what the user wants to undo. */
static void list_differences(App *app, KeepWish wish, Version *target, Buffer *to) {
        _cleanup_variables_revision_ VariablesRevision result = {0};
        const bool may_step_back = !wish.is_chosen && has_earlier(app, target);

        if (!try_variables(app, target, VARIABLES_ROLLBACK, &result))
                return;
        if (may_step_back || !version_has_same_services(result.revision.version, app->state.current))
                app_list_some(&result.revised, to);
}

/* `kept` may still have variables that were removed since, so the version is also tried without those. */
static bool differs_only_in_variables(App *app, Version *target, const VariablesRevision *kept) {
        _cleanup_variables_revision_ VariablesRevision bare = {0};

        if (version_has_same_services(kept->revision.version, app->state.current))
                return true;
        return kept->unstored.length > 0 && try_variables(app, target, VARIABLES_COMPARE, &bare) &&
               version_has_same_services(bare.revision.version, app->state.current);
}

/* Returns whether the user wants them. */
static bool offer(App *app, KeepWish wish, Version *target) {
        _cleanup_buffer_ Buffer differences = BUFFER_INIT;

        list_differences(app, wish, target, &differences);
        if (buffer_length(&differences) == 0)
                return false;
        if (!wish.may_ask) {
                ui_complain(app->ui,
                            "warning: version %u was deployed with other variables than are stored today: %s. "
                            "--keep-variables gives it today's",
                            target->number, text_of(&differences));
                return false;
        }
        printf("Version %u was deployed with other variables than are stored today: %s.\n", target->number,
               text_of(&differences));
        return cli_ask("Keep today's variables?", false, &(Error){0}) == 0;
}

void app_advise_on_variables(App *app, Version *target) {
        _cleanup_buffer_ Buffer differences = BUFFER_INIT;

        list_differences(app, (KeepWish){.is_chosen = true}, target, &differences);
        if (buffer_length(&differences) > 0)
                ui_complain(app->ui,
                            "version %u may have failed because it has other variables than are stored today: %s. "
                            "\"%srollback %s %u --keep-variables\" gives it today's",
                            target->number, text_of(&differences), app->key ? "" : "faering app ", app->name,
                            target->number);
}

/* A service that runs just so today needs no file. */
static int check_unknown(const App *app, const VariablesRevision *result) {
        for (size_t i = 0; i < result->unknown.length; i++) {
                const Service *service = version_service(result->revision.base, result->unknown.items[i]);
                const Service *running = version_service(app->state.current, service->name);

                if (running && str_equals(running->bundle, service->bundle))
                        continue;
                if (head_is_preview(&app->state.head))
                        return ui_fail(
                                app->ui,
                                "a preview gets the stored variables only with a push. Nothing was changed: push "
                                "the commit of version %u again, or leave out --keep-variables",
                                result->revision.base->number);
                return ui_fail(app->ui,
                               "the cluster has no Compose file for %s in version %u, as after a deploy by "
                               "release 0.4.0, so it cannot get today's variables. Nothing was changed: deploy that "
                               "version's source, or leave out --keep-variables",
                               service->name, result->revision.base->number);
        }
        return 0;
}

/* Leaves *target as it is if no earlier version is kept. */
static int step_back(App *app, Version **target, bool *ret_has_moved) {
        const unsigned previous = (*target)->previous;
        Version *earlier = NULL;

        *ret_has_moved = has_earlier(app, *target);
        if (!*ret_has_moved)
                return 0;
        if (app_read_version(app, previous, &earlier) != 0)
                return CLI_FAILED;
        printf("With today's variables, version %u is what runs now. So this goes back to version %u.\n",
               (*target)->number, previous);
        (void)version_unref(*target);
        *target = earlier;
        return 0;
}

int app_keep_variables(App *app, KeepWish wish, Version **target, VariablesRevision *result) {
        const Head *head = &app->state.head;
        const bool is_new_target = (*target)->number != head->current && (*target)->number != head->pending;

        if (wish.choice == CHOICE_OFF ||
            (wish.choice == CHOICE_NOT_GIVEN && !(is_new_target && offer(app, wish, *target))))
                return 0;
        for (bool has_moved = true; has_moved;) {
                variables_revision_deinit(result);
                if (app_revise_with_variables(app, *target, VARIABLES_ROLLBACK, result) != 0 ||
                    check_unknown(app, result) != 0)
                        return CLI_FAILED;
                if (wish.is_chosen || app->state.pending || !differs_only_in_variables(app, *target, result))
                        break;
                if (step_back(app, target, &has_moved) != 0)
                        return CLI_FAILED;
        }
        if (result->revised.length == 0)
                revision_deinit(&result->revision);
        return 0;
}

static int hash_job(const App *app, const Version *version, const char *job, char hash[static UNIT_HASH_HEX_SIZE]) {
        _cleanup_free_ char *text =
                service_text(&app->state.head.options, version, version_service(version, job), false);

        return text && text_hash(text, hash, NULL) == 0 ? 0 : app_out_of_memory(app);
}

/* An old migration may fail on today's data. Its unit has a new text, so fleet must learn that this counts as finished, too. */
static int spare_job(App *app, const Version *base, const Version *version, const Service *job) {
        char earlier[UNIT_HASH_HEX_SIZE], revised[UNIT_HASH_HEX_SIZE];

        if (hash_job(app, base, job->name, earlier) != 0 || hash_job(app, version, job->name, revised) != 0)
                return CLI_FAILED;
        for (unsigned number = 1; number <= app_replicas(app, job); number++) {
                const AppName unit = app_unit_name(app->name, job->name, number, "service");
                const Instance *instance = app_unit(app, unit.text);
                _cleanup_json_answer_ JsonAnswer answer = {0};

                if (!instance_has_finished(instance, earlier) || instance_has_finished(instance, revised))
                        continue;
                if (app_check_lock(app) != 0 ||
                    app_request(app, "PUT", NULL, &answer, "/faering/v1/done/%s?hash=%s&like=%s", unit.text, revised,
                                earlier) != 0)
                        return CLI_FAILED;
        }
        return 0;
}

/* The new version takes the place of the earlier one, so a further rollback goes further back. */
int app_seal_rollback(App *app, Revision *revision, AppChange *change) {
        if (revision_seal(app, revision, &change->request.version) != 0)
                return CLI_FAILED;
        revision->version->previous = revision->base->previous;
        change->restores = revision->base->number;
        version_foreach (change->request.version, service)
                if (service->kind == SERVICE_JOB &&
                    spare_job(app, revision->base, change->request.version, service) != 0)
                        return CLI_FAILED;
        return 0;
}
