/* "faering app update --check": a row for each service, which says what its tag means now. */
#include "cli/app/outdated.h"

#include "app/deploy/engine.h"
#include "base/json.h"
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

ImageAge app_judge_image(const App *app, TagLookups *lookups, const ServiceImage *image, const char **ret_why) {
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
                const char *why;
                ImageAge age;

                if (services->length > 0 && !string_list_contains(services, service->name))
                        continue;
                age = app_judge_image(&app, &check->lookups, &service->image, &why);
                check->is_incomplete |= age == IMAGE_UNKNOWN;
                if (json_array_append_new(check->rows, json_pack("{s:s, s:s, s:s, s:s, s:s}", "application", name,
                                                                 "service", service->name, "image", service->image.name,
                                                                 "state", age_names[age], "why", why)) < 0)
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
