/*
 * Mixes the services of a draft with those of the current version. Two services agree on some things: how one waits for
 * the other, the machine that they share, their bridges. Where only one side has changed that, the mix is refused.
 */
#include "app/draft/partial.h"

#include <errno.h>

#include "app/model/units.h"
#include "base/json.h"

#define ADD_IT ". Nothing was changed: add \"--only %s\""
#define DEPLOY_ALL ". Nothing was changed: deploy without --only"

typedef struct Mix {
        const Version *drafted, *current;
        const StringList *only;
} Mix;

static bool is_named(const Mix *mix, const Service *service) {
        return string_list_contains(mix->only, service->name);
}

/* NULL: the mix lacks it. */
static const Service *pick(const Mix *mix, const char *name) {
        return version_service(string_list_contains(mix->only, name) ? mix->drafted : mix->current, name);
}

/* ---- what must fit ---- */

static int check_needs(const Mix *mix, const Service *service, Error *error) {
        const Version *own = is_named(mix, service) ? mix->drafted : mix->current;

        for (size_t i = 0; i < service->n_needs; i++) {
                const char *name = service->needs[i].service;
                const Service *other = pick(mix, name);

                if (!other)
                        return error_set(error, -EINVAL, "%s depends on %s, which is not deployed" ADD_IT,
                                         service->name, name, name);
                if (other->kind != version_service(own, name)->kind)
                        return error_set(error, -EINVAL,
                                         "%s waits for %s, and the file changes whether that is a job" DEPLOY_ALL,
                                         service->name, name);
        }
        return 0;
}

/* Whether one has a word of Together= that the other shares in `version`, and no longer in the mix. */
static bool loses_company(const Version *version, const Service *one, const Service *other, const char *prefix) {
        const Service *partner = version_service(version, other->name);

        for (size_t i = 0; partner && i < one->together.length; i++) {
                const char *word = one->together.items[i];

                if (str_starts_with(word, prefix) && string_list_contains(&partner->together, word) &&
                    !string_list_contains(&other->together, word))
                        return true;
        }
        return false;
}

/* It has the host's network or none, so it fits beside services of both kinds. */
static bool is_global_alone(const Service *service) {
        return service->is_global && service->n_cluster == 0;
}

static int check_names(const Pairs *names, const Service *kept, Error *error) {
        for (size_t i = 0; i < names->keys.length; i++)
                if (pairs_has(&kept->publish, names->keys.items[i]) ||
                    pairs_has(&kept->redirects, names->keys.items[i]))
                        return error_set(error, -EINVAL, "%s still has the name %s" DEPLOY_ALL, kept->name,
                                         names->keys.items[i]);
        return 0;
}

static int check_pair(const Mix *mix, const Service *named, const Service *kept, Error *error) {
        _cleanup_free_ char *container = str_printf("container:%s:%s", mix->current->name, named->name);

        if (!container)
                return -ENOMEM;
        if (named->is_spread != kept->is_spread && !is_global_alone(named) && !is_global_alone(kept))
                return error_set(error, -EINVAL,
                                 "all services change between bridges and the cluster network" DEPLOY_ALL);
        if (loses_company(mix->drafted, named, kept, "") || loses_company(mix->current, kept, named, container))
                return error_set(error, -EINVAL, "the file changes whether %s and %s share a machine" DEPLOY_ALL,
                                 named->name, kept->name);
        for (size_t i = 0; i < named->bridges.length; i++)
                if (string_list_contains(&kept->bridges, named->bridges.items[i]) &&
                    bridge_changes(mix->current->networks, mix->drafted->networks, named->bridges.items[i]))
                        return error_set(error, -EINVAL, "the network %s changes, and %s is in it, too" DEPLOY_ALL,
                                         named->bridges.items[i], kept->name);
        if (check_names(&named->publish, kept, error) < 0)
                return -EINVAL;
        return check_names(&named->redirects, kept, error);
}

static int check_fit(const Mix *mix, Error *error) {
        for (size_t i = 0; i < mix->only->length; i++) {
                const Service *named = pick(mix, mix->only->items[i]);
                int r = check_needs(mix, named, error);

                if (r < 0)
                        return r;
                version_foreach (mix->current, kept) {
                        r = is_named(mix, kept) ? 0 : check_pair(mix, named, kept, error);
                        if (r < 0)
                                return r;
                }
        }
        version_foreach (mix->current, kept) {
                const int r = is_named(mix, kept) ? 0 : check_needs(mix, kept, error);

                if (r < 0)
                        return r;
        }
        return 0;
}

/* ---- the new version ---- */

static bool has_its_needs(const Version *version, const Service *service) {
        for (size_t i = 0; i < service->n_needs; i++)
                if (!version_service(version, service->needs[i].service))
                        return false;
        return true;
}

/* Adds those whose dependencies are there, in the order of `from`. Returns the number of those that must wait, or -ENOMEM. */
static int add_ready(const Mix *mix, const Version *from, Version *to) {
        int waiting = 0;

        version_foreach (from, listed) {
                const Service *service = pick(mix, listed->name);

                if (!service || version_service(to, service->name))
                        continue;
                if (!has_its_needs(to, service))
                        waiting++;
                else if (version_copy_service(to, service) < 0)
                        return -ENOMEM;
        }
        return waiting;
}

static int add_services(const Mix *mix, Version *to, Error *error) {
        for (;;) {
                const size_t before = to->n_services;
                const int old = add_ready(mix, mix->current, to), new = add_ready(mix, mix->drafted, to);

                if (old < 0 || new < 0)
                        return -ENOMEM;
                if (old + new == 0)
                        return 0;
                if (to->n_services == before)
                        return error_set(error, -EINVAL,
                                         "the old and the new services would wait for each other" DEPLOY_ALL);
        }
}

/* A network has the settings that its users were made for. */
static int add_networks(const Mix *mix, const Version *from, Version *to) {
        const char *name;
        json_t *body;

        json_object_foreach (from->networks, name, body)
                version_foreach (to, service)
                        if (is_named(mix, service) == (from == mix->drafted) &&
                            (string_list_contains(&service->bridges, name) || service_membership(service, name)) &&
                            json_object_set(to->networks, name, body) < 0)
                                return -ENOMEM;
        return 0;
}

int app_draft_narrow(AppDraft *draft, const Application *app, const StringList *only, Error *error) {
        const Mix mix = {draft->version, app->current, only};
        _cleanup_version_ Version *version = version_new(app->name);
        int r = version ? check_fit(&mix, error) : -ENOMEM;

        if (r < 0)
                return r;
        r = add_services(&mix, version, error);
        if (r < 0)
                return r;
        if ((mix.current && add_networks(&mix, mix.current, version) < 0) ||
            add_networks(&mix, mix.drafted, version) < 0 ||
            keep_text(&version->room, mix.drafted->bound, &version->bound) < 0)
                return -ENOMEM;
        version_foreach (mix.drafted, service) {
                if (is_named(&mix, service))
                        continue;
                (void)json_object_del(draft->work, service->name);
                pairs_remove(&draft->orders, service->name);
        }
        (void)version_unref(draft->version);
        draft->version = take_ptr(version);
        return 0;
}

/* ---- the others ---- */

/* The name of a service that is not named, and that the unfinished version has in another form. NULL: there is none. */
static const char *find_half_changed(const Application *app, const Version *unfinished, const StringList *only) {
        const Version *versions[] = {unfinished, unfinished ? app->current : NULL};

        for (size_t i = 0; i < ARRAY_SIZE(versions); i++)
                version_foreach (versions[i], service)
                        if (!string_list_contains(only, service->name) &&
                            (!service_equals(service, version_service(versions[1 - i], service->name)) ||
                             application_replicas(app, service) != app_options_replicas(&app->head.before, service)))
                                return service->name;
        return NULL;
}

static int check_stays(const Application *app, const Version *version, const Service *kept, Error *error) {
        _cleanup_free_ char *old = service_text(&app->head.before, app->current, kept, false);
        _cleanup_free_ char *new = service_text(&app->head.options, version, kept, false);

        if (!old || !new)
                return -ENOMEM;
        version_foreach (app->current, other)
                if (service_unit_has(kept, "Follows", other->name) &&
                    !str_equals(other->unit, version_service(version, other->name)->unit))
                        return error_set(error, -EINVAL,
                                         "%s must be replaced together with %s, since it shares a namespace with that "
                                         "or has \"restart: true\" for it" ADD_IT,
                                         kept->name, other->name, kept->name);
        if (!str_equals(old, new))
                return error_set(error, -EINVAL, "the settings for copies would change for %s, too" DEPLOY_ALL,
                                 kept->name);
        return 0;
}

int app_check_others_stay(const Application *app, const Version *version, const StringList *only, Error *error) {
        const char *half = find_half_changed(app, app->pending, only);

        if (head_unfinished(&app->head) == CHANGE_REMOVE)
                return error_set(error, -EINVAL, "the removal of %s was interrupted" DEPLOY_ALL, app->name);
        for (size_t i = 0; !half && i < app->n_superseded; i++)
                half = find_half_changed(app, app->superseded[i], only);
        if (half)
                return error_set(
                        error, -EINVAL,
                        "an unfinished change concerns %s, too. Nothing was changed: deploy without --only, or "
                        "run \"faering app resume %s\" first",
                        half, app->name);
        version_foreach (app->current, kept) {
                const int r = string_list_contains(only, kept->name) ? 0 : check_stays(app, version, kept, error);

                if (r < 0)
                        return r;
        }
        return 0;
}
