/* Notes what a version was made with, and checks the remembered options and the Compose files of a push against that. */
#include <errno.h>

#include "app/deploy-key/loss-internal.h"
#include "app/draft/publish.h"
#include "app/model/units.h"
#include "base/json.h"

bool loss_is_brought(const ComposeInput *input) {
        return !input->is_default && (input->origin == COMPOSE_FROM_CALLER || input->origin == COMPOSE_FROM_FILE);
}

static int note_input(const ComposeInput *input, ServiceInputs *notes) {
        if (!loss_is_brought(input))
                return 0;
        return pairs_set(input->kind == COMPOSE_LINE ? &notes->lines : &notes->variables, input->variable, input->file);
}

int loss_note_inputs(const ComposeProject *project, const AppOptions *options, InputsAuthor author, Service *service) {
        service->inputs.author = author;
        compose_inputs_foreach (project, input)
                if ((!*input->service || str_equals(input->service, service->name)) &&
                    note_input(input, &service->inputs) < 0)
                        return -ENOMEM;
        for (size_t i = 0; i < options->publish.keys.length; i++) {
                const char *name = options->publish.keys.items[i];

                if ((pairs_has(&service->publish, name) || pairs_has(&service->redirects, name)) &&
                    list_add_once(&service->inputs.names, name) < 0)
                        return -ENOMEM;
        }
        return string_list_add_all(&service->inputs.overrides, &project->overrides);
}

int loss_refuse(const LossCheck *check, char *text, char *advice) {
        const bool is_whole = text && advice;

        if (is_whole)
                key_refusals_add(check->refusals, GRAVITY_LOSS, NULL, text, advice);
        free(text);
        free(advice);
        return is_whole ? 0 : -ENOMEM;
}

/* ---- published names ---- */

/* A rollback can bring back a name whose option the head has forgotten since. */
static bool is_by_option(const AppOptions *options, const Service *service, const char *name) {
        if (pairs_has(&options->publish, name))
                return *pairs_get(&options->publish, name);
        return string_list_contains(&service->inputs.names, name);
}

static const char *find_successor(const LossCheck *check, const Service *running) {
        version_foreach (check->wanted, service)
                if (loss_is_successor(check, running, service))
                        return service->name;
        return NULL;
}

static int refuse_name(const LossCheck *check, const Service *service, const char *name) {
        const char *words = pairs_get(&service->publish_options, name), *heir = find_successor(check, service);
        _cleanup_free_ char *option = NULL;

        if (!heir)
                option = str_printf("--unpublish '%s'", name);
        else if (pairs_has(&service->redirects, name))
                option = str_printf("--redirect '%s=%s'", name, pairs_get(&service->redirects, name));
        else
                option = str_printf("--publish '%s:%s=%s%s%s'", heir, pairs_get(&service->publish, name), name,
                                    *words ? " " : "", words);
        if (!option)
                return -ENOMEM;
        return loss_refuse(
                check,
                str_printf(
                        "this push would stop serving %s%s: an earlier deploy has published it with an option for the "
                        "service %s, which %s",
                        app_publish_prefix(name), app_publish_shown(name), service->name,
                        version_service(check->wanted, service->name) ? "this push would not publish there"
                                                                      : "is not in this push"),
                str_printf("An administrator deploys this once with \"faering deploy --name %s %s\"", check->app->name,
                           option));
}

int loss_check_draft(const LossCheck *check) {
        _cleanup_pairs_ Pairs running = {0}, wanted = {0};

        if (app_publish_list(check->app->current, &running) < 0 || app_publish_list(check->wanted, &wanted) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < running.keys.length; i++) {
                const Service *service = version_service(check->app->current, running.values.items[i]);
                const char *name = running.keys.items[i];

                if (!pairs_has(&wanted, name) && is_by_option(&check->app->head.options, service, name) &&
                    !string_list_contains(&check->input.project->disabled, service->name) &&
                    refuse_name(check, service, name) < 0)
                        return -ENOMEM;
        }
        return loss_check_secrets(check);
}

/* ---- one service ---- */

bool loss_is_successor(const LossCheck *check, const Service *running, const Service *wanted) {
        return str_equals(running->name, wanted->name) ||
               (!version_service(check->wanted, running->name) && !version_service(check->app->current, wanted->name));
}

/* A file that a key has sent was in the archive, so somebody has removed it there. One that was renamed is still counted. */
static int check_overrides(const LossCheck *check, const Service *running) {
        const StringList *had = &running->inputs.overrides;
        const ComposeProject *project = check->input.project;

        if (running->inputs.author != INPUTS_OF_PERSON || project->overrides.length >= had->length)
                return 0;
        for (size_t i = 0; i < had->length; i++)
                if (!string_list_contains(&project->files, had->items[i]) &&
                    loss_refuse(check,
                                str_printf("%s was deployed with the Compose file %s, which this push does not read",
                                           running->name, had->items[i]),
                                str_printf("Put it into the archive, and name each Compose file with -f" LOSS_IF_MEANT,
                                           check->app->name)) < 0)
                        return -ENOMEM;
        return 0;
}

/* Release 0.4.0 has noted nothing, but only a key can have changed a service since the granted version. */
static InputsAuthor find_author(const LossCheck *check, const Service *running) {
        const Service *granted = version_service(check->granted, running->name);

        if (running->inputs.author != INPUTS_UNKNOWN || (granted && str_equals(granted->bundle, running->bundle)))
                return running->inputs.author;
        return INPUTS_OF_KEY;
}

int loss_check_service(const LossCheck *check, AppSide running, AppSide wanted) {
        const json_t *services = json_object_get(check->input.project->model, "services");
        json_auto_t *phrases = json_array();
        LossPair pair = {check,   running,      wanted, json_object_get(services, wanted.service->name),
                         phrases, INPUTS_OF_KEY};
        int r;

        if (!running.service)
                return loss_check_variables(&pair);
        if (!phrases || app_diff(running, wanted, phrases) < 0)
                return -ENOMEM;
        if (json_array_size(phrases) == 0)
                return 0;
        pair.author = find_author(check, running.service);
        r = check_overrides(check, running.service);
        if (r < 0)
                return r;
        r = loss_check_variables(&pair);
        return r < 0 ? r : loss_check_files(&pair);
}

/* ---- the version ---- */

/* A new number in the file is meant, and ends the option. */
static int check_scale(const LossCheck *check, const Service *running) {
        const unsigned had = application_replicas(check->app, running);
        const Service *smaller = NULL;

        if (had <= running->replicas)
                return 0;
        version_foreach (check->wanted, service) {
                if (!loss_is_successor(check, running, service))
                        continue;
                if (service->replicas != running->replicas || application_replicas(check->app, service) >= had)
                        return 0;
                smaller = service;
        }
        if (!smaller)
                return 0;
        return loss_refuse(
                check,
                str_printf("%s was scaled to %u instances, and that option does not fit %s in this push", running->name,
                           had, smaller->name),
                str_printf("An administrator deploys this once, and gives the number with \"faering deploy --name %s "
                           "--scale %s=%u\"",
                           check->app->name, smaller->name,
                           service_check_replicas(smaller, had, NULL) == 0 ? had : smaller->replicas));
}

/* The key in one service of the file ends the option for all. */
static int check_copies(const LossCheck *check, const Service *running, const Service *wanted) {
        const AppOptions *options = &check->app->head.options;

        for (CopyKey key = 0; key < COPY_KEY_RECOVER; key++) {
                const char *had = copies_value(options, check->app->current, running, key);

                if (!*had || running->copies[key] || wanted->copies[key] ||
                    !copies_are_carried_by(check->wanted, wanted) || *copies_value(options, check->wanted, wanted, key))
                        continue;
                if (loss_refuse(check,
                                str_printf("%s would lose the option --copy-%s, which ends when copy_%s changes "
                                           "anywhere in the file",
                                           running->name, copy_key_names[key], copy_key_names[key]),
                                str_printf("Write \"x-faering: {copy_%s: %s}\" at the top of the file",
                                           copy_key_names[key], had)) < 0)
                        return -ENOMEM;
        }
        return 0;
}

static int check_removal(const LossCheck *check, const Service *running) {
        if (string_list_contains(&check->input.project->disabled, running->name))
                return loss_refuse(
                        check,
                        str_printf(
                                "this push would remove %s, because its profile is not selected and a service that it "
                                "needs is gone",
                                running->name),
                        strdup("Select its profile with --profile, or delete it from the file"));
        return check_overrides(check, running);
}

int loss_check_version(const LossCheck *check) {
        version_foreach (check->app->current, running) {
                const Service *wanted = version_service(check->wanted, running->name);
                int r;

                if (check->staying && string_list_contains(check->staying, running->name))
                        continue;
                r = check_scale(check, running);
                if (r < 0)
                        return r;
                r = wanted ? check_copies(check, running, wanted) : check_removal(check, running);
                if (r < 0)
                        return r;
        }
        return 0;
}
