/*
 * An image from a registry is fixed to the digest of its list of platforms, so that each machine gets the one
 * for its architecture. Any other is fixed to its ID. Both get a tag of the application, under which machines fetch them
 * from each other, and a second copy.
 */
#include "app/deploy/images.h"

#include <assert.h>
#include <errno.h>
#include <sys/mman.h>
#include <unistd.h>

#include "app/deploy/build-modes.h"
#include "app/deploy/engine.h"
#include "app/deploy/image-origin.h"
#include "app/deploy/images-confined.h"
#include "app/draft/shipped.h"
#include "base/app-labels.h"
#include "base/json.h"
#include "base/text.h"
#include "client/fleet/names.h"
#include "os/caller-files.h"
#include "os/caller.h"
#include "os/file.h"

#define RULES_VARIABLE "DOCKER_BUILDKIT"

enum { TAG_DIGITS = 16 };

typedef struct Resolver {
        App *app;
        ImageWishes wishes;
        bool is_dry;
        json_t *known;      /* name and platform → image */
        StringList servers; /* the machines that serve images to others, the preferred first */
        const char *first;
        DockerClient *engine; /* of the first */
        const char *awaited;  /* the one of the servers whose announcement was last waited for */
        const json_t *model;  /* of the service whose image is obtained */
        BuildModes modes;     /* of its build; zeroed with a deploy key */
        StringList aliases;   /* with a deploy key: each name that a build would have given, and then its tag */
        /* While a build can take the place of the named image, this gets the reason of a failed pull. Otherwise NULL. */
        Error *pull_failure;
} Resolver;

static void resolver_deinit(Resolver *resolver) {
        json_decref(resolver->known);
        string_list_deinit(&resolver->servers);
        string_list_deinit(&resolver->aliases);
        build_modes_deinit(&resolver->modes);
        (void)docker_close(resolver->engine);
}

static int inspect(DockerClient *engine, const char *name, JsonAnswer *ret) {
        return docker_ask_about(engine, "GET", "images", name, "/json", NULL, ret);
}

static int tag(DockerClient *engine, const char *name, const char *as) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        _cleanup_free_ char *action = str_printf("/tag?repo=%s", as);
        int code = action ? docker_ask_about(engine, "POST", "images", name, action, NULL, &answer) : UI_FAILED;

        if (code != 0)
                return code;
        return answer.status >= 400 ? docker_complain(engine, &answer) : 0;
}

int app_provide_image(DockerClient *engine, const ServiceImage *image) {
        const DockerKeptImage kept = {.use = image->use, .tag = image->tag, .platform = image->platform};
        bool is_there = false;
        const int code = docker_find_kept(engine, &kept, &is_there);

        return code != 0 || is_there ? code : docker_pull_kept(engine, &kept, true, stdout);
}

/* The machine that built last has the cache, and only a build from the cache gives the same image again. */
static int connect_first(Resolver *resolver) {
        _cleanup_string_list_ StringList serving = {0}, placed = {0};
        App *app = resolver->app;
        const char *preferred[2];
        const int code = resolver->engine ? 0 : app_list_builders(app, &serving);

        if (code != 0 || resolver->engine)
                return code;
        preferred[0] = app->state.head.builder ?: "";
        if (app_machines(app, &placed) < 0)
                return app_out_of_memory(app);
        preferred[1] = placed.length > 0 ? placed.items[0] : "";
        for (size_t i = 0; i < ARRAY_SIZE(preferred) + serving.length; i++) {
                const char *id = i < ARRAY_SIZE(preferred) ? preferred[i] : serving.items[i - ARRAY_SIZE(preferred)];

                if (string_list_contains(&serving, id) && list_add_once(&resolver->servers, id) < 0)
                        return app_out_of_memory(app);
        }
        assert(resolver->servers.items);
        resolver->first = resolver->servers.items[0];
        return app_engine_open(app, resolver->first, &resolver->engine);
}

/* ---- fixing an image ---- */

static int copy_to(Resolver *resolver, const char *holder, const char *machine, const json_t *image) {
        const DockerKeptImage kept = {json_text(image, "use"), json_text(image, "tag"), json_text(image, "platform"),
                                      .is_spare = true};
        _cleanup_docker_ DockerClient *engine = NULL;
        bool is_there;

        if (app_engine_open(resolver->app, machine, &engine) != 0 || docker_find_kept(engine, &kept, &is_there) != 0)
                return UI_FAILED;
        if (is_there)
                return 0;
        if (!str_equals(resolver->awaited ?: "", holder) && app_await_image_server(resolver->app, holder) != 0)
                return UI_FAILED;
        resolver->awaited = holder;
        return docker_pull_kept(engine, &kept, true, stdout);
}

/* `holder` is the machine that has the image. Unless a registry has it too, another machine must take it if one has room. */
static int copy_to_second(Resolver *resolver, const char *holder, const json_t *image) {
        const bool is_pinned = !str_equals(json_text(image, "use"), json_text(image, "tag"));
        const StringList *servers = &resolver->servers;
        bool lacks_room = false;

        for (size_t i = 0; i < servers->length; i++) {
                int code;

                if (str_equals(servers->items[i], holder))
                        continue;
                code = copy_to(resolver, holder, servers->items[i], image);
                if (code == 0)
                        return 0;
                lacks_room |= code == APPLICATION_IMAGE_NO_ROOM;
                ui_remark(resolver->app->ui, "So %s has not taken a copy of the image %s.\n",
                          fleet_machine_label(servers->items[i]).text, json_text(image, "name"));
        }
        if (servers->length >= 2 && !is_pinned && !lacks_room)
                return ui_fail(resolver->app->ui, "no second machine has taken the image %s. Nothing was changed",
                               json_text(image, "name"));
        if (servers->length >= 2)
                ui_complain(resolver->app->ui,
                            "warning: only %s has the image %s so far. The other machines keep trying, and \"faering "
                            "status\" reports it if they fail",
                            fleet_machine_label(holder).text, json_text(image, "name"));
        else if (!is_pinned && !fleet_has_one_machine())
                ui_complain(resolver->app->ui,
                            "warning: the image %s exists only on %s, since no other machine serves images",
                            json_text(image, "name"), holder);
        return 0;
}

/* `found` is the engine's description of the image. `digest` NULL: machines fetch it only from each other. */
static int fix(Resolver *resolver, DockerClient *engine, const char *holder, const json_t *wanted, const json_t *found,
               const char *digest, json_t **ret) {
        const bool is_built = json_object_get(wanted, "arguments");
        const char *name = json_text(wanted, "name");
        const char *id = json_text(found, "Id"), *digits = strrchr(digest ?: id, ':'), *path;
        const json_t *config = json_object_get(found, "Config");
        _cleanup_free_ char *own =
                str_printf(APP_REPOSITORY ":%s.%.*s", resolver->app->name, TAG_DIGITS, digits ? digits + 1 : id);
        _cleanup_string_list_ StringList paths = {0};
        json_auto_t *image = own ? json_pack("{s:s, s:s, s:s, s:s, s:b, s:[]}", "name", is_built ? "built here" : name,
                                             "use", digest ?: own, "tag", own, "platform",
                                             json_text(wanted, "platform"), "built", is_built, "volumes")
                                 : NULL;
        const json_t *health = json_object_get(config, "Healthcheck");
        json_t *value;

        json_object_foreach (json_object_get(config, "Volumes"), path, value)
                if (string_list_add(&paths, path) < 0)
                        return app_out_of_memory(resolver->app);
        string_list_sort(&paths);
        for (size_t i = 0; i < paths.length; i++)
                (void)app_list_add(json_object_get(image, "volumes"), paths.items[i]);
        /* The command of the check is left out, since a build argument may have put a secret into it. */
        if (json_is_object(health) && json_object_set_new(image, "health", json_copy((json_t *)health)) == 0)
                (void)json_object_set_new(json_object_get(image, "health"), "Test",
                                          json_pack("[s]", *json_item(json_object_get(health, "Test"), 0)
                                                                   ? json_item(json_object_get(health, "Test"), 0)
                                                                   : "NONE"));
        if (!image || json_array_size(json_object_get(image, "volumes")) != paths.length)
                return app_out_of_memory(resolver->app);
        if (!resolver->is_dry && (tag(engine, id, own) != 0 || copy_to_second(resolver, holder, image) != 0))
                return UI_FAILED;
        *ret = take_ptr(image);
        return 0;
}

/* A deploy's image may be made of older sources, or of those of another application. So it never replaces a build. */
static bool will_do(const Resolver *resolver, const ImageOrigin *origin) {
        return !resolver->pull_failure || !image_origin_is_deploy(origin);
}

/* `found` is the image that has the wanted name. *ret stays NULL if it will not do. */
static int fix_found(Resolver *resolver, DockerClient *engine, const char *holder, const json_t *wanted,
                     const json_t *found, json_t **ret) {
        const char *name = json_text(wanted, "name");
        ImageOrigin origin;

        if (image_origin_of_name(resolver->app, found, name, &origin) != 0)
                return UI_FAILED;
        if (!will_do(resolver, &origin))
                return 0;
        image_origin_warn(resolver->app, &origin, name);
        return fix(resolver, engine, holder, wanted, found, image_origin_digest(found, name), ret);
}

/* Which of the images that machines have under a name are looked for. */
typedef enum Present {
        PRESENT_ANY,
        PRESENT_LOADED, /* no registry has given it */
} Present;

/* *ret stays NULL if no machine has the image. An image that was loaded on a worker does not count, as no other can fetch it. */
static int fix_present(Resolver *resolver, const json_t *wanted, Present which, json_t **ret) {
        const char *name = json_text(wanted, "name"), *platform = json_text(wanted, "platform");

        for (size_t i = 0; !*ret && i < resolver->servers.length; i++) {
                _cleanup_docker_ DockerClient *other = NULL;
                _cleanup_json_answer_ JsonAnswer answer = {0};
                DockerClient *engine;

                if (i > 0 && app_await_engine(resolver->app, resolver->servers.items[i], &other) != 0)
                        return UI_FAILED;
                engine = i > 0 ? other : resolver->engine;
                if (engine && image_origin_inspect(engine, name, &answer) != 0)
                        return UI_FAILED;
                if (answer.status != 200 || (*platform && !strstr(platform, json_text(answer.json, "Architecture"))))
                        continue;
                if (which == PRESENT_LOADED && image_origin_digest(answer.json, name))
                        return 0;
                if (fix_found(resolver, engine, resolver->servers.items[i], wanted, answer.json, ret) != 0)
                        return UI_FAILED;
        }
        return 0;
}

static bool is_same_wish(const Service *service, const json_t *wanted) {
        return service && !service->image.is_built && str_equals(service->image.name, json_text(wanted, "name")) &&
               str_equals(service->image.platform, json_text(wanted, "platform"));
}

/* *ret stays NULL unless that version has pinned the name, and its image still exists. */
static int fix_as_in(Resolver *resolver, const json_t *wanted, const char *app, unsigned number, json_t **ret) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        _cleanup_version_ Version *version = NULL;

        if (app_load_version(resolver->app->fleet, app, number, &version, &(Error){0}) < 0)
                return 0;
        version_foreach (version, service) {
                const ServiceImage *image = &service->image;

                if (!is_same_wish(service, wanted) || !service_image_is_pinned(image))
                        continue;
                if (app_provide_image(resolver->engine, image) != 0)
                        continue;
                if (inspect(resolver->engine, image->use, &answer) != 0)
                        return UI_FAILED;
                ui_complain(
                        resolver->app->ui,
                        "warning: %s cannot be pulled, so the image that the cluster has kept for that name is used",
                        image->name);
                return fix(resolver, resolver->engine, resolver->first, wanted, answer.json, image->use, ret);
        }
        return 0;
}

/* Only the machine that has pulled an image knows its name. The versions still do when that machine is lost. */
static int fix_as_before(Resolver *resolver, const json_t *wanted, json_t **ret) {
        const App *app = resolver->app;
        const Numbers *own = &app->state.head.versions;
        _cleanup_heads_ Heads heads = {0};
        Error error = ERROR_NONE;

        for (size_t i = own->length; !*ret && i-- > 0;)
                if (fix_as_in(resolver, wanted, app->name, own->items[i], ret) != 0)
                        return UI_FAILED;
        if (!*ret && ui_check(app->ui, app_load_heads(app->fleet, &heads, &error), &error) != 0)
                return UI_FAILED;
        for (size_t i = 0; !*ret && i < heads.names.length; i++)
                if (fix_as_in(resolver, wanted, heads.names.items[i], heads.items[i].current, ret) != 0)
                        return UI_FAILED;
        return 0;
}

/* A Ui that keeps a problem for a later sentence, and passes on all else. */
typedef struct ProblemKeeper {
        Ui ui;
        const Ui *next;
        Error *problem;
} ProblemKeeper;

static void keep_problem(const Ui *ui, UiKind kind, const char *text) {
        static const char prefix[] = "Error response from daemon: ";
        const ProblemKeeper *keeper = (const ProblemKeeper *)ui;

        if (kind == UI_PROBLEM)
                TEXT_COPY(keeper->problem->text, text + (str_starts_with(text, prefix) ? strlen(prefix) : 0));
        else
                keeper->next->write(keeper->next, kind, text);
}

static ConfinedImages confine(const Resolver *resolver) {
        return (ConfinedImages){resolver->app, &resolver->wishes, resolver->engine, resolver->first};
}

/* With `public_as`, no log-in is used, and the image gets only that tag. Returns whether the pull has worked. */
static bool pull_image(Resolver *resolver, const json_t *wanted, const char *public_as) {
        const char *name = json_text(wanted, "name"), *platform = json_text(wanted, "platform");
        const ConfinedImages images = confine(resolver);
        const Ui *usual = resolver->engine->ui;
        ProblemKeeper keeper = {.ui = *usual, .next = usual, .problem = resolver->pull_failure};
        int code;

        ui_say(resolver->app->ui, "Pulling %s on %s\n", name, fleet_machine_label(resolver->first).text);
        resolver->app->ui->flush();
        keeper.ui.write = keep_problem;
        if (keeper.problem)
                resolver->engine->ui = &keeper.ui;
        if (public_as)
                code = confined_images_pull(&images, name, platform, public_as);
        else
                code = app_pull_image(resolver->engine, name, platform);
        resolver->engine->ui = usual;
        return code == 0;
}

/* *ret stays NULL if the pull fails. If no registry answers, a pull ends well with any image that a machine has under the name. */
static int fix_pulled(Resolver *resolver, const json_t *wanted, json_t **ret) {
        _cleanup_json_answer_ JsonAnswer answer = {0};

        if (!pull_image(resolver, wanted, NULL))
                return 0;
        if (image_origin_inspect(resolver->engine, json_text(wanted, "name"), &answer) != 0 ||
            fix_found(resolver, resolver->engine, resolver->first, wanted, answer.json, ret) != 0)
                return UI_FAILED;
        if (!*ret && resolver->pull_failure)
                TEXT_COPY(resolver->pull_failure->text, "its registry does not answer");
        return 0;
}

static int fix_named(Resolver *resolver, const json_t *wanted, bool upgrades, json_t **ret) {
        const char *name = json_text(wanted, "name");
        const bool may_pull = !str_equals(json_text(wanted, "pull"), "never");
        int code = connect_first(resolver)
                           ?: upgrades && may_pull ? 0
                                                   : fix_present(resolver, wanted, PRESENT_ANY, ret);

        if (code != 0 || *ret)
                return code;
        if (!may_pull)
                return ui_fail(resolver->app->ui, "no machine has the image %s, and its pull_policy is never", name);
        code = fix_pulled(resolver, wanted, ret);
        if (code != 0 || *ret)
                return code;
        if (!upgrades && fix_as_before(resolver, wanted, ret) == 0 && *ret)
                return 0;
        code = upgrades ? fix_present(resolver, wanted, PRESENT_LOADED, ret) : 0;
        if (code == 0 && *ret)
                ui_complain(resolver->app->ui, "%s was loaded and not pulled, so the loaded image is used", name);
        else if (code == 0)
                ui_complain(resolver->app->ui,
                            "the image %s cannot be had, and nothing was changed. For a private registry, run "
                            "\"faering registry login\"",
                            name);
        if (code != 0)
                return code;
        return *ret ? 0 : UI_FAILED;
}

int app_pull_again(App *app, const ServiceImage *image, json_t **ret) {
        json_auto_t *wanted = json_pack("{s:s, s:s}", "name", image->name, "platform", image->platform);
        _cleanup_(resolver_deinit) Resolver resolver = {.app = app};

        *ret = NULL;
        return wanted ? fix_named(&resolver, wanted, true, ret) : app_out_of_memory(app);
}

/* ---- with a deploy key ---- */

/* With full access, every image is a usual one. */
static int judge(Resolver *resolver, const char *name, ConfinedAccess *ret) {
        ConfinedImages images;

        *ret = CONFINED_USUAL;
        if (!resolver->wishes.confined)
                return 0;
        if (connect_first(resolver) != 0)
                return UI_FAILED;
        images = confine(resolver);
        return confined_images_judge(&images, name, ret);
}

static bool is_refused(const Resolver *resolver) {
        return resolver->wishes.confined && key_refusals_exist(resolver->wishes.refusals);
}

/*
 * The image counts as a loaded one, so that no machine asks its registry with a log-in. *ret stays NULL if the pull fails.
 * A refused deploy only tries the pull, and gets an empty object.
 */
static int fix_pulled_in_public(Resolver *resolver, const json_t *wanted, json_t **ret) {
        _cleanup_free_ char *own = str_printf(APP_REPOSITORY ":%s.building", resolver->app->name);
        _cleanup_json_answer_ JsonAnswer found = {0}, answer = {0};

        if (!own)
                return app_out_of_memory(resolver->app);
        if (!pull_image(resolver, wanted, own))
                return 0;
        if (is_refused(resolver))
                *ret = json_object();
        else if (inspect(resolver->engine, own, &found) != 0 ||
                 fix(resolver, resolver->engine, resolver->first, wanted, found.json, NULL, ret) != 0)
                return UI_FAILED;
        return docker_ask_about(resolver->engine, "DELETE", "images", own, "", NULL, &answer);
}

static int fix_public(Resolver *resolver, const json_t *wanted, json_t **ret) {
        const ConfinedImages images = confine(resolver);

        if (str_equals(json_text(wanted, "pull"), "never"))
                return confined_images_refuse(&images, resolver->model,
                                              "is not pulled, since its pull_policy is never");
        if (resolver->is_dry)
                return 0;
        if (fix_pulled_in_public(resolver, wanted, ret) != 0)
                return UI_FAILED;
        return *ret ? 0 : confined_images_refuse(&images, resolver->model, "cannot be pulled");
}

/* *ret may stay NULL if the deploy is refused, for this image or for something else. */
static int fix_confined(Resolver *resolver, const json_t *wanted, bool upgrades, json_t **ret) {
        const char *name = json_text(wanted, "name");
        _cleanup_free_ char *digest = NULL;
        ConfinedImages images;
        ConfinedAccess access;
        Error error;

        if (judge(resolver, name, &access) != 0)
                return UI_FAILED;
        images = confine(resolver);
        if (access == CONFINED_REFUSED)
                return confined_images_refuse(&images, resolver->model,
                                              "is an ID, a tag of another application, or not a valid name");
        if (access == CONFINED_PUBLIC)
                return fix_public(resolver, wanted, ret);
        if (is_refused(resolver))
                return 0;
        /* Machines find a digest whichever repository it is of, so the registry has to confirm it. */
        if (strchr(name, '@') && docker_look_up(resolver->engine, name, &digest, &error) < 0)
                return ui_fail(resolver->app->ui, "the registry does not confirm %s: %s", name, error.text);
        return fix_named(resolver, wanted, upgrades, ret);
}

static int add_alias(Resolver *resolver, const char *name, const char *tag) {
        if (!*name || !*tag)
                return 0;
        if (string_list_add(&resolver->aliases, name) < 0 || string_list_add(&resolver->aliases, tag) < 0)
                return app_out_of_memory(resolver->app);
        return 0;
}

/* A confined build gives no names, but a later Dockerfile may begin with one of them. */
static int note_aliases(Resolver *resolver, const json_t *wanted, const char *tag) {
        const json_t *build = json_object_get(resolver->model, "build"), *tags = json_object_get(build, "tags");
        Error warning;

        if (json_array_size(tags) > 0) {
                (void)compose_refuse(resolver->wishes.project, build, "tags", &warning,
                                     "tags has no effect with a deploy key");
                ui_complain(resolver->app->ui, "warning: %s", warning.text);
        }
        for (size_t i = 0; i < json_array_size(tags); i++)
                if (add_alias(resolver, json_item(tags, i), tag) != 0)
                        return UI_FAILED;
        return add_alias(resolver, json_text(wanted, "name"), tag);
}

/* ---- building ---- */

/* A shipped context is on no disk, so the builder gets its archive. *ret stays as it is for any other context. */
static int pack_shipped(const Resolver *resolver, const json_t *wanted, int *ret) {
        const char *inside;
        const Edition *edition = editions_locate(resolver->wishes.editions, app_build_context(wanted), &inside);
        _cleanup_buffer_ Buffer archive = BUFFER_INIT;
        _cleanup_close_ int fd = -1;
        int r;

        if (!edition)
                return 0;
        if (edition_pack(edition, inside, &archive) < 0)
                return -ENOMEM;
        fd = memfd_create("context", MFD_CLOEXEC);
        if (fd < 0)
                return -errno;
        r = file_write_all(fd, buffer_text(&archive));
        if (r < 0)
                return r;
        if (lseek(fd, 0, SEEK_SET) < 0)
                return -errno;
        *ret = take_fd(fd);
        return 0;
}

/* `archive` is that of the context, or -1. */
static int list_arguments(const Resolver *resolver, const json_t *wanted, const char *name, const char *dockerfile,
                          int archive, StringList *words) {
        const json_t *arguments = json_object_get(wanted, "arguments");
        int r = string_list_add(words, "build") ?: string_list_take(words, str_printf("--tag=%s", name));

        if (r == 0 && archive >= 0)
                r = string_list_take(words, str_printf("--packed-context=%d", archive));
        if (r == 0 && resolver->wishes.confined)
                r = confined_images_add_options(&resolver->wishes, &resolver->aliases,
                                                json_object_get(wanted, "variables"), words);
        else if (r == 0 && *json_text(wanted, "name")) /* another Dockerfile may begin with it */
                r = string_list_take(words, str_printf("--tag=%s", json_text(wanted, "name")));
        if (r == 0 && *json_text(wanted, "platform"))
                r = string_list_take(words, str_printf("--platform=%s", json_text(wanted, "platform")));
        if (r == 0 && dockerfile)
                r = string_list_take(words, str_printf("--file=%s", dockerfile));
        if (r == 0 && build_modes_option(&resolver->modes))
                r = string_list_add(words, build_modes_option(&resolver->modes));
        if (r == 0 && resolver->wishes.pull)
                r = string_list_add(words, "--pull");
        for (size_t i = 0; r == 0 && i < json_array_size(arguments); i++) {
                /* It comes after "no_cache: false" of the file. */
                const bool ends_options = resolver->wishes.no_cache && i + 2 == json_array_size(arguments);

                if (ends_options && string_list_add(words, "--no-cache") < 0)
                        return -ENOMEM;
                if (!resolver->wishes.confined || !str_starts_with(json_item(arguments, i), "--tag="))
                        r = string_list_add(words, json_item(arguments, i));
        }
        return r;
}

static int run_build(Resolver *resolver, const json_t *wanted, const char *name) {
        const char *text = json_string_value(json_object_get(wanted, "text")), *variable;
        _cleanup_free_ char *dockerfile =
                str_printf("%s/faering-XXXXXX", (text && caller_get() ? caller_stage_root(NULL) : NULL) ?: "/tmp");
        _cleanup_close_ int fd = text && dockerfile ? mkstemp(dockerfile) : -1;
        _cleanup_string_list_ StringList words = {0};
        _cleanup_close_ int archive = -1;
        json_t *value;
        int r = text && fd < 0 ? -errno : text ? file_write_all(fd, slice_from(text)) : 0, code;

        json_object_foreach (json_object_get(wanted, "variables"), variable,
                             value) /* .env may have the value of a secret */
                if (!resolver->wishes.confined)
                        (void)setenv(variable, json_as_text(value), true);
        r = r ?: pack_shipped(resolver, wanted, &archive);
        r = r ?: list_arguments(resolver, wanted, name, text ? dockerfile : NULL, archive, &words);
        if (r < 0)
                ui_complain(resolver->app->ui, "cannot prepare the build: %s", strerror(-r));
        code = r < 0 ? UI_FAILED : resolver->wishes.builder(resolver->app->ui, resolver->engine, &words);
        if (fd >= 0)
                (void)unlink(dockerfile);
        return code;
}

/* The builder reads its rules from the environment, as "docker build" does. The user's own choice counts. */
static int build_by_rules(Resolver *resolver, const json_t *wanted, const char *name, bool as_buildkit,
                          JsonAnswer *ret) {
        const bool is_chosen = *(getenv(RULES_VARIABLE) ?: "");
        int code;

        if (!is_chosen && setenv(RULES_VARIABLE, as_buildkit ? "1" : "0", true) < 0)
                return app_out_of_memory(resolver->app);
        resolver->app->ui->flush();
        code = run_build(resolver, wanted, name);
        if (!is_chosen)
                (void)unsetenv(RULES_VARIABLE);
        return code != 0 ? code : inspect(resolver->engine, name, ret);
}

static int build_confined(Resolver *resolver, Service *service, const json_t *wanted, const char *name,
                          JsonAnswer *ret) {
        ConfinedAccess access;

        if (judge(resolver, name, &access) != 0) /* only to name a machine that needs an upgrade */
                return UI_FAILED;
        service->has_buildkit_rules = true;
        resolver->app->ui->flush();
        return run_build(resolver, wanted, name) != 0 ? UI_FAILED : inspect(resolver->engine, name, ret);
}

static bool is_image_of(const Service *service, const json_t *found) {
        const char *digits = strrchr(json_text(found, "Id"), ':'), *own = strrchr(service->image.tag, '.');

        return digits && own && strncmp(digits + 1, own + 1, TAG_DIGITS) == 0;
}

/* 0.3.0 has built by the classic rules. A service keeps them for as long as they give the image that it has. */
static int build_by_own_rules(Resolver *resolver, Service *service, const json_t *wanted, const char *name,
                              JsonAnswer *ret) {
        const Service *old = version_service(resolver->app->state.current, service->name);

        if (old && old->image.is_built && !old->has_buildkit_rules && !*(getenv(RULES_VARIABLE) ?: "")) {
                if (!resolver->wishes.no_cache && build_by_rules(resolver, wanted, name, false, ret) == 0 &&
                    is_image_of(old, ret->json))
                        return 0;
                json_answer_deinit(ret);
                ui_say(resolver->app->ui, "%s has changed, and is built by BuildKit's rules from now on\n",
                       service->name);
        }
        service->has_buildkit_rules = true;
        if (*(getenv(RULES_VARIABLE) ?: ""))
                (void)str_parse_bool(slice_from(getenv(RULES_VARIABLE) ?: ""), &service->has_buildkit_rules);
        return build_by_rules(resolver, wanted, name, true, ret);
}

/* 0.4.0 has not noted the modes of a context, so both kinds are tried. Returns whether one of them gives the running image. */
static bool find_running_modes(Resolver *resolver, const Service *old, const json_t *wanted, const char *name,
                               JsonAnswer *ret) {
        for (int tries = 0; tries < 2; tries++) {
                if (build_by_rules(resolver, wanted, name, old->has_buildkit_rules, ret) != 0)
                        break;
                if (is_image_of(old, ret->json))
                        return true;
                json_answer_deinit(ret);
                build_modes_swap(&resolver->modes);
        }
        resolver->modes.packed = resolver->modes.own;
        return false;
}

static int build_image(Resolver *resolver, Service *service, const json_t *wanted, const char *name, JsonAnswer *ret) {
        App *app = resolver->app;
        const Service *old = resolver->wishes.no_cache ? NULL : version_service(app->state.current, service->name);
        const char *context = app_build_context(wanted), *inside;

        if (resolver->wishes.confined)
                return build_confined(resolver, service, wanted, name, ret);
        build_modes_deinit(&resolver->modes);
        if (editions_locate(resolver->wishes.editions, context, &inside)) /* its modes are the same everywhere */
                return build_by_own_rules(resolver, service, wanted, name, ret);
        if (build_modes_choose(app, old, resolver->wishes.project->directory, context, &resolver->modes) < 0)
                return app_out_of_memory(app);
        if (old && resolver->modes.may_differ && find_running_modes(resolver, old, wanted, name, ret))
                service->has_buildkit_rules = old->has_buildkit_rules;
        else if (build_by_own_rules(resolver, service, wanted, name, ret) != 0)
                return UI_FAILED;
        return build_modes_note(app, &resolver->modes, old, service) < 0 ? app_out_of_memory(app) : 0;
}

static int build(Resolver *resolver, Service *service, const json_t *wanted, json_t **ret) {
        App *app = resolver->app;
        _cleanup_free_ char *name = str_printf(APP_REPOSITORY ":%s.building", app->name);
        _cleanup_json_answer_ JsonAnswer found = {0}, answer = {0};
        int code = name ? connect_first(resolver) : app_out_of_memory(app);

        if (code != 0)
                return code;
        ui_say(app->ui, "Building %s on %s\n", service->name, fleet_machine_label(resolver->first).text);
        if (build_image(resolver, service, wanted, name, &found) != 0)
                return ui_fail(app->ui, "the build of %s has failed, and nothing was changed", service->name);
        free(app->state.head.builder);
        app->state.head.builder = strdup(resolver->first);
        if (!app->state.head.builder)
                return app_out_of_memory(app);
        code = fix(resolver, resolver->engine, resolver->first, wanted, found.json, NULL, ret);
        return code ?: docker_ask_about(resolver->engine, "DELETE", "images", name, "", NULL, &answer);
}

int app_build_again(App *app, const ImageWishes *wishes, Service *service, const json_t *wanted, json_t **ret) {
        _cleanup_(resolver_deinit) Resolver resolver = {.app = app, .wishes = *wishes};

        return build(&resolver, service, wanted, ret);
}

/* Takes the running image in place of a build. *ret stays NULL if no machine has it, as after the restore of a cluster. */
static int keep_built(Resolver *resolver, Service *service, json_t **ret) {
        const Service *old = version_service(resolver->app->state.current, service->name);

        if (!old)
                return 0;
        if (connect_first(resolver) != 0)
                return UI_FAILED;
        for (size_t i = 0; i < resolver->servers.length; i++) {
                _cleanup_docker_ DockerClient *engine = app_engine_try(resolver->app, resolver->servers.items[i]);
                _cleanup_json_answer_ JsonAnswer answer = {0};

                if (!engine || inspect(engine, old->image.use, &answer) != 0 || answer.status != 200)
                        continue;
                service->has_buildkit_rules = old->has_buildkit_rules;
                *ret = service_write_image(old);
                return *ret ? 0 : app_out_of_memory(resolver->app);
        }
        return 0;
}

/* ---- all services ---- */

/* The service's own image counts first, because pull_policy can have upgraded another service alone. The caller releases it. */
static json_t *find_fixed(const App *app, const char *name, const json_t *wanted) {
        const Service *own = version_service(app->state.current, name);

        if (is_same_wish(own, wanted))
                return service_write_image(own);
        version_foreach (app->state.current, other)
                if (is_same_wish(other, wanted))
                        return service_write_image(other);
        return NULL;
}

/* A dry run goes by the image that is at hand, and says what that leaves open. */
static int guess(Resolver *resolver, const char *service, const json_t *wanted, bool upgrades, json_t **ret) {
        const Service *old = version_service(resolver->app->state.current, service);
        const bool is_built = json_object_get(wanted, "arguments");
        const char *name = json_text(wanted, "name"), *work = is_built ? "built" : "pulled";
        ConfinedAccess access = CONFINED_USUAL;

        if (is_built)
                *ret = old && old->image.is_built ? service_write_image(old) : NULL;
        else
                *ret = find_fixed(resolver->app, service, wanted);
        if (!*ret && !is_built && judge(resolver, name, &access) != 0)
                return UI_FAILED;
        if (!*ret && !is_built && access == CONFINED_USUAL &&
            (connect_first(resolver) != 0 || fix_present(resolver, wanted, PRESENT_ANY, ret) != 0))
                return UI_FAILED;
        if (*ret && (is_built || upgrades))
                app_advise(resolver->app, "The image of %s would be %s. If it differs, the service is replaced.",
                           service, work);
        if (*ret)
                return 0;
        app_advise(resolver->app, "The image of %s would be %s. The plan lacks its own volumes and health check.",
                   service, work);
        *ret = json_pack("{s:s, s:s, s:b}", "name", is_built ? "built here" : name, "platform",
                         json_text(wanted, "platform"), "built", is_built);
        return *ret ? 0 : app_out_of_memory(resolver->app);
}

static int obtain(Resolver *resolver, Service *service, const json_t *wanted, bool upgrades, json_t **ret) {
        if (is_refused(resolver))
                return json_object_get(wanted, "arguments") ? 0 : fix_confined(resolver, wanted, upgrades, ret);
        if (json_flag(wanted, "isKept") && keep_built(resolver, service, ret) != 0)
                return UI_FAILED;
        if (*ret)
                return 0;
        if (resolver->is_dry)
                return guess(resolver, service->name, wanted, upgrades, ret);
        if (json_object_get(wanted, "arguments"))
                return build(resolver, service, wanted, ret);
        return resolver->wishes.confined ? fix_confined(resolver, wanted, upgrades, ret)
                                         : fix_named(resolver, wanted, upgrades, ret);
}

/* For a service that is left out, the image only serves to tell whether the file differs. The caller releases it. */
static json_t *assume(Resolver *resolver, const char *service, const json_t *wanted, const char *key) {
        const Service *old = version_service(resolver->app->state.current, service);
        json_t *built = json_object_get(resolver->known, key);
        json_auto_t *image = old ? service_write_image(old) : json_object();

        if (json_object_get(wanted, "arguments") && old && old->image.is_built) /* a named one may use it */
                return built || json_object_set(resolver->known, key, image) == 0 ? take_ptr(image) : NULL;
        if (!json_object_get(wanted, "arguments") && json_flag(built, "built"))
                return json_incref(built);
        if (json_object_get(wanted, "arguments") || !is_same_wish(old, wanted))
                (void)json_object_del(image, "use");
        return take_ptr(image);
}

/* For `known`. NULL without memory. */
static char *key_of(const json_t *wanted) {
        return str_printf("%s %s", json_text(wanted, "name"), json_text(wanted, "platform"));
}

static bool is_left_out(const Resolver *resolver, const char *service) {
        return resolver->wishes.only && !string_list_contains(resolver->wishes.only, service);
}

/* An archive easily lacks a submodule. The push would then run whatever a registry has under the build's name. */
static bool refuse_lost_build(Resolver *resolver, const char *service, const json_t *wanted) {
        const Service *old = version_service(resolver->app->state.current, service);
        const bool lacks_sources = json_object_get(resolver->model, "build") && !json_object_get(wanted, "arguments") &&
                                   !json_flag(wanted, "buildsLast");
        Error placed;

        if (!resolver->wishes.confined || !lacks_sources || !old || !old->image.is_built)
                return false;
        (void)compose_refuse(resolver->wishes.project, resolver->model, "build", &placed,
                             "%s has been built so far, but this push has nothing to build it from", service);
        key_refusals_add(resolver->wishes.refusals, GRAVITY_LOSS, NULL, placed.text,
                         "Put its Dockerfile and sources into the archive. To use the named image instead, delete "
                         "\"build\"");
        return true;
}

static int resolve(Resolver *resolver, AppDraft *draft, Service *service, const json_t *wanted) {
        const bool upgrades = resolver->wishes.pull || str_equals(json_text(wanted, "pull"), "always");
        _cleanup_free_ char *key = key_of(wanted);
        const bool is_built = json_object_get(wanted, "arguments");
        json_auto_t *image = NULL;
        Error error = {.text = "out of memory"};
        int code = 0;

        if (!key)
                return app_out_of_memory(resolver->app);
        resolver->model = json_object_get(json_object_get(draft->work, service->name), "model");
        if (is_left_out(resolver, service->name)) {
                image = assume(resolver, service->name, wanted, key);
                if (!image)
                        return app_out_of_memory(resolver->app);
        } else if (refuse_lost_build(resolver, service->name, wanted)) {
                return 0;
        }
        if (!image && !is_built)
                image = json_incref(json_object_get(resolver->known, key));
        if (!image && !is_built && !upgrades)
                image = find_fixed(resolver->app, service->name, wanted);
        if (!image) {
                code = obtain(resolver, service, wanted, upgrades, &image);
                if (code != 0 || json_object_set(resolver->known, key, image ?: json_null()) < 0)
                        return code ?: app_out_of_memory(resolver->app);
        }
        if (is_refused(resolver)) /* it goes on only to find the other images that the key may not use */
                return 0;
        if (is_built && resolver->wishes.confined && note_aliases(resolver, wanted, json_text(image, "tag")) != 0)
                return UI_FAILED;
        if (app_draft_set_image(draft, service, image, &error) == 0)
                return 0;
        return ui_fail(resolver->app->ui, "%s", error.text);
}

/* ---- pull_policy beside build ---- */

/* The service may have taken a deploy's image while it had nothing to build from. *ret then stays NULL. */
static int keep_fixed(Resolver *resolver, const char *service, const json_t *named, json_t **ret) {
        json_auto_t *image = find_fixed(resolver->app, service, named);
        ImageOrigin origin;

        if (!image)
                return 0;
        if (image_origin_of_kept(resolver->app, image, &origin) != 0)
                return UI_FAILED;
        if (will_do(resolver, &origin))
                *ret = take_ptr(image);
        return 0;
}

/* Looks for the named image in Compose's order, and gives up in silence: *ret then stays NULL. A dry run pulls nothing. */
static int find_ready_made(Resolver *resolver, const char *service, const json_t *named, json_t **ret) {
        const char *name = json_text(named, "name"), *policy = json_text(named, "pull");
        const bool pulls = !str_equals(policy, "never") && !resolver->is_dry;
        const bool upgrades = pulls && (resolver->wishes.pull || str_equals(policy, "always"));
        int (*pull)(Resolver *, const json_t *, json_t **) = fix_pulled;
        ConfinedAccess access;

        if (connect_first(resolver) != 0 || judge(resolver, name, &access) != 0)
                return UI_FAILED;
        if (access == CONFINED_REFUSED)
                return 0;
        if (access == CONFINED_PUBLIC)
                pull = fix_pulled_in_public;
        if (upgrades && pull(resolver, named, ret) != 0)
                return UI_FAILED;
        if (!*ret && keep_fixed(resolver, service, named, ret) != 0)
                return UI_FAILED;
        if (!*ret && access == CONFINED_USUAL && fix_present(resolver, named, PRESENT_ANY, ret) != 0)
                return UI_FAILED;
        return !*ret && pulls && !upgrades ? pull(resolver, named, ret) : 0;
}

/*
 * Takes the arguments of the build out of `wanted` if the named image can be had. A service that was built so far goes on being
 * built, since an image of its earlier sources would hide each change. So an upgrade changes nothing for it, either.
 */
static int choose_source(Resolver *resolver, const Service *service, json_t *wanted) {
        App *app = resolver->app;
        const Service *old = version_service(app->state.current, service->name);
        const char *name = json_text(wanted, "name"), *policy = json_text(wanted, "pull");
        const bool may_pull = !str_equals(policy, "never");
        _cleanup_free_ char *key = key_of(wanted);
        json_auto_t *named = json_copy(wanted), *image = NULL;
        Error failure = ERROR_NONE;
        int code;

        if (!key || !named)
                return app_out_of_memory(app);
        (void)json_object_del(named, "arguments");
        if (is_left_out(resolver, service->name))
                return is_same_wish(old, named) ? json_object_del(wanted, "arguments") : 0;
        if (strchr(name, '@') && !(old && old->image.is_built)) /* no build can give an image that name */
                return json_object_del(wanted, "arguments");
        if (resolver->wishes.no_cache || strchr(name, '@'))
                return 0;
        if (old && old->image.is_built && !(resolver->wishes.pull && may_pull)) {
                if (str_equals(policy, "always"))
                        ui_complain(app->ui,
                                    "warning: %s has been built so far, and is built again. A deploy with --pull tries "
                                    "%s first",
                                    service->name, name);
                return 0;
        }
        resolver->pull_failure = &failure;
        code = find_ready_made(resolver, service->name, named, &image);
        resolver->pull_failure = NULL;
        if (code != 0)
                return code;
        if (*failure.text && image)
                ui_complain(app->ui,
                            "warning: the image %s could not be pulled (%s), so the cluster's own copy is used", name,
                            failure.text);
        else if (*failure.text)
                ui_say(app->ui, "The image %s could not be pulled (%s), so %s is built.\n", name, failure.text,
                       service->name);
        if (!image) {
                if (resolver->is_dry && may_pull)
                        app_advise(app, "A deploy would first try to pull %s for %s.", name, service->name);
                return 0;
        }
        ui_say(app->ui, "%s uses the image %s, as its pull_policy says. A deploy with --no-cache builds it\n",
               service->name, name);
        (void)json_object_del(wanted, "arguments");
        return json_object_set(resolver->known, key, image) < 0 ? app_out_of_memory(app) : 0;
}

/* ---- the whole ---- */

/* Builds come first, because a service may name the image that another one builds. */
int app_resolve_images(App *app, AppDraft *draft, const ImageWishes *wishes) {
        _cleanup_(resolver_deinit)
                Resolver resolver = {.app = app, .wishes = *wishes, .is_dry = !wishes->builder, .known = json_object()};
        const size_t count = draft->version->n_services;

        version_foreach (draft->version, service) {
                json_t *wanted = json_object_get(json_object_get(draft->work, service->name), "image");

                if (!is_refused(&resolver) && json_flag(wanted, "buildsLast") && json_object_get(wanted, "arguments") &&
                    choose_source(&resolver, service, wanted) != 0)
                        return UI_FAILED;
        }
        for (size_t i = 0; i < 2 * count; i++) {
                Service *service = draft->version->services[i % count];
                const json_t *wanted = json_object_get(json_object_get(draft->work, service->name), "image");
                const int code = (json_object_get(wanted, "arguments") != NULL) == (i < count)
                                         ? resolve(&resolver, draft, service, wanted)
                                         : 0;

                if (code != 0)
                        return code;
        }
        return is_refused(&resolver) ? UI_FAILED : 0;
}
