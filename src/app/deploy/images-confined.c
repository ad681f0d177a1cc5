/* Uses routes that release 0.3.0 lacks, because its engine would ignore a new parameter of an old route. */
#include "app/deploy/images-confined.h"

#include <errno.h>

#include "base/json.h"
#include "base/shell-word.h"
#include "client/docker/lines.h"
#include "client/fleet/names.h"

static void begin_target(const ConfinedImages *images, const char *route, const char *name, Buffer *target) {
        (void)buffer_printf(target, "/faering/confined/%s?", route);
        docker_add_query(target, "application", images->app->name);
        docker_add_query(target, "image", name);
}

static int ask(const ConfinedImages *images, const char *name, JsonAnswer *ret) {
        const StringList *allowed = images->wishes->confined;
        _cleanup_buffer_ Buffer target = BUFFER_INIT;
        Error error = ERROR_NONE;

        begin_target(images, "access", name, &target);
        for (size_t i = 0; i < allowed->length; i++)
                docker_add_query(&target, "allowed", allowed->items[i]);
        if (!buffer_string(&target))
                return app_out_of_memory(images->app);
        if (docker_ask(images->engine, "GET", buffer_string(&target), NULL, ret, &error) < 0)
                return docker_complain_unreachable(images->engine, &error);
        if (ret->status == 404)
                return ui_fail(images->app->ui,
                               "the container engine that builds and pulls is too old for deploy keys: upgrade %s. "
                               "Nothing was changed",
                               fleet_machine_label(images->machine).text);
        return ret->status == 200 ? 0 : docker_complain(images->engine, ret);
}

int confined_images_judge(const ConfinedImages *images, const char *name, ConfinedAccess *ret) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        const char *access;

        if (ask(images, name, &answer) != 0)
                return UI_FAILED;
        access = json_text(answer.json, "Access");
        if (str_equals(access, "own") || str_equals(access, "listed"))
                *ret = CONFINED_USUAL;
        else
                *ret = str_equals(access, "public") ? CONFINED_PUBLIC : CONFINED_REFUSED;
        return 0;
}

int confined_images_pull(const ConfinedImages *images, const char *name, const char *platform, const char *tag) {
        _cleanup_lines_ Lines lines = {.client = images->engine, .out = stdout, .quiet = true, .file = -1};
        _cleanup_buffer_ Buffer target = BUFFER_INIT;

        begin_target(images, "pull", name, &target);
        docker_add_query(&target, "platform", platform);
        docker_add_query(&target, "t", tag);
        if (!buffer_string(&target))
                return app_out_of_memory(images->app);
        return lines_post(&lines, buffer_string(&target), NULL) == 0 ? 0 : UI_FAILED;
}

int confined_images_refuse(const ConfinedImages *images, const json_t *service, const char *why) {
        const char *name = json_text(service, "image");
        _cleanup_json_answer_ JsonAnswer answer = {0};
        _cleanup_free_ char *advice = NULL;
        Error placed;

        if (ask(images, name, &answer) != 0)
                return UI_FAILED;
        advice = str_printf(APPLICATION_IMAGE_ADVICE, shell_word(images->app->key->application).text,
                            json_text(answer.json, "Repository"));
        if (!advice)
                return app_out_of_memory(images->app);
        (void)compose_refuse(images->wishes->project, service, "image", &placed, "the image %.200s %s", name, why);
        key_refusals_add(images->wishes->refusals, GRAVITY_REACH, NULL, placed.text, advice);
        return 0;
}

int confined_images_add_options(const ImageWishes *wishes, const StringList *aliases, const json_t *variables,
                                StringList *words) {
        const char *name;
        json_t *value;

        if (string_list_add(words, "--confined") < 0)
                return -ENOMEM;
        for (size_t i = 0; i < wishes->confined->length; i++)
                if (string_list_take(words, str_printf("--confined-image=%s", wishes->confined->items[i])) < 0)
                        return -ENOMEM;
        for (size_t i = 0; i < aliases->length; i++)
                if (string_list_take(words, str_printf("--confined-alias=%s", aliases->items[i])) < 0)
                        return -ENOMEM;
        json_object_foreach ((json_t *)variables, name, value)
                if (string_list_take(words, str_printf("--confined-variable=%s=%s", name, json_as_text(value))) < 0)
                        return -ENOMEM;
        return 0;
}
