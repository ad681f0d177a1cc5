/* "faering app update --check": a row for each service, which says what its tag means now, and whether its edition is the newest. */
#include "cli/app/outdated.h"

#include "app/deploy/engine.h"
#include "base/json.h"
#include "base/text.h"
#include "cli/app/renewal.h"
#include "cli/app/verbs.h"

static const char *const age_names[] = {
        [IMAGE_CURRENT] = "current", [IMAGE_NEWER] = "newer",   [IMAGE_UNKNOWN] = "unknown",
        [IMAGE_BUILT] = "built",     [IMAGE_LOADED] = "loaded", [IMAGE_DIGEST] = "digest",
};

void tag_lookups_deinit(TagLookups *lookups) {
        (void)docker_close(lookups->engine);
        pairs_deinit(&lookups->digests);
        pairs_deinit(&lookups->failures);
}

/* Without memory, the name is in neither list. */
static void look_up(const App *app, TagLookups *lookups, const char *name) {
        Error error = {.text = "out of memory"};
        _cleanup_free_ char *digest = NULL;

        if (pairs_has(&lookups->digests, name) || pairs_has(&lookups->failures, name))
                return;
        if (!lookups->engine)
                lookups->engine = docker_open_machine(app->fleet, app->ui, NULL, &error);
        if (lookups->engine && docker_look_up(lookups->engine, name, &digest, &error) == 0)
                (void)pairs_set(&lookups->digests, name, digest);
        else
                (void)pairs_set(&lookups->failures, name, error.text);
}

static ImageAge judge_image(const App *app, TagLookups *lookups, const ServiceImage *image, const char **ret_why) {
        const char *digest = strchr(image->use, '@');

        if (image->is_built) {
                *ret_why = "its image is built, which needs the project's folder";
                return IMAGE_BUILT;
        }
        if (strchr(image->name, '@')) {
                *ret_why = "the file names its image by a digest";
                return IMAGE_DIGEST;
        }
        if (!digest) {
                *ret_why = "its image was loaded, and came from no registry";
                return IMAGE_LOADED;
        }
        look_up(app, lookups, image->name);
        *ret_why = pairs_get(&lookups->failures, image->name);
        if (!pairs_has(&lookups->digests, image->name))
                return IMAGE_UNKNOWN;
        return str_equals(digest + 1, pairs_get(&lookups->digests, image->name)) ? IMAGE_CURRENT : IMAGE_NEWER;
}

/* A machine with an earlier release has an older edition, or none. The service is then current. */
ServiceAge app_judge_service(const App *app, TagLookups *lookups, const Service *service) {
        ServiceAge age = {0};
        const char *why;

        age.image = judge_image(app, lookups, &service->image, &why);
        service_editions_foreach (service, pinned)
                if (pinned->is_built_from && age.image == IMAGE_BUILT) {
                        age.image = IMAGE_CURRENT;
                        why = "";
                }
        age.whole = age.image;
        TEXT_COPY(age.why.text, why);
        for (size_t i = 0; age.whole != IMAGE_UNKNOWN && !age.newer && i < service->n_editions; i++) {
                const ServiceEdition *pinned = &service->editions[i];
                Error error = ERROR_NONE;

                if (app_find_newer_edition(pinned, &age.newer, &error) < 0) {
                        age.whole = IMAGE_UNKNOWN;
                        age.why = error;
                } else if (age.newer) {
                        age.whole = IMAGE_NEWER;
                        (void)error_set(&age.why, 0, COMPOSE_SHIPPED "%s has edition %u, and it runs edition %u",
                                        pinned->project, age.newer->number, pinned->number);
                }
        }
        return age;
}

/* ---- the verb ---- */

/* NULL without memory. */
static json_t *describe_service(const char *application, const Service *service, const ServiceAge *age) {
        json_auto_t *row =
                json_pack("{s:s, s:s, s:s, s:s, s:s}", "application", application, "service", service->name, "image",
                          service->image.name, "state", age_names[age->whole], "why", age->why.text);

        service_editions_foreach (service, pinned) {
                const Edition *newer = NULL;
                json_t *one;

                (void)app_find_newer_edition(pinned, &newer, &(Error){0}); /* the state tells of a failure */
                one = json_pack("{s:{s:{s:I, s:o*}}}", "shipped", pinned->project, "edition",
                                (json_int_t)pinned->number, "newer", newer ? json_integer(newer->number) : NULL);
                if (json_object_update_recursive(row, one) < 0 ||
                    (pinned->is_built_from && service->image.is_built &&
                     json_object_set_new(row, "image", json_sprintf(COMPOSE_SHIPPED "%s", pinned->project)) < 0))
                        json_decref(take_ptr(row));
                json_decref(one);
        }
        return take_ptr(row);
}

typedef struct Check {
        FleetGroup *group;
        TagLookups lookups;
        json_t *rows;
        bool is_incomplete;
} Check;

static void check_deinit(Check *check) {
        tag_lookups_deinit(&check->lookups);
        json_decref(check->rows);
}

static int add_application(Check *check, const char *name, const StringList *services) {
        _cleanup_app_ App app = {0};
        const Version *version;

        if (app_open_in(&app, check->group, name, false) != 0)
                return CLI_FAILED;
        version = app.state.current ?: app.state.pending;
        for (size_t i = 0; i < services->length; i++)
                if (app_check_service(&app, version, services->items[i]) != 0)
                        return CLI_FAILED;
        version_foreach (version, service) {
                ServiceAge age;

                if (services->length > 0 && !string_list_contains(services, service->name))
                        continue;
                age = app_judge_service(&app, &check->lookups, service);
                check->is_incomplete |= age.whole == IMAGE_UNKNOWN;
                if (json_array_append_new(check->rows, describe_service(name, service, &age)) < 0)
                        return app_out_of_memory(&app);
        }
        return 0;
}

int app_list_outdated(FleetGroup *group, const StringList *words, bool as_json) {
        static const Column columns[] = {
                {"APPLICATION", .key = "application"},
                {"SERVICE", .key = "service"},
                {"IMAGE", .key = "image"},
                {"STATE", .key = "state"},
                {"NOTE", .key = "why"},
                {0},
        };
        _cleanup_(check_deinit) Check check = {.group = group, .rows = json_array()};
        const App asker = app_of_group(group, "");
        _cleanup_heads_ Heads heads = {0};

        if (words->length == 0 && app_read_heads(&asker, &heads) != 0)
                return CLI_FAILED;
        if (words->length > 0 &&
            add_application(&check, words->items[0],
                            &(StringList){.items = words->items + 1, .length = words->length - 1}) != 0)
                return CLI_FAILED;
        for (size_t i = 0; i < heads.names.length; i++)
                if (!heads.items[i].is_removed && add_application(&check, heads.names.items[i], &(StringList){0}) != 0)
                        check.is_incomplete = true;
        if (app_print_rows(check.rows, as_json, columns) != 0)
                return CLI_FAILED;
        return check.is_incomplete ? fleet_fail(group, "not all images could be checked") : CLI_OK;
}
