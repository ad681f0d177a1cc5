/* "faering app allow", "keys" and "disallow": the ssh keys that open one application each. */
#include <errno.h>
#include <unistd.h>

#include "app/deploy/confine.h"
#include "app/deploy/event.h"
#include "app/deploy/keys.h"
#include "base/deploy-keys.h"
#include "base/duration.h"
#include "base/json.h"
#include "base/shell-word.h"
#include "base/text.h"
#include "cli/app/change.h"
#include "cli/app/key-voters.h"
#include "cli/app/preview-rules.h"
#include "cli/app/verbs.h"
#include "cli/choice.h"
#include "host/installer/keys.h"
#include "os/user-file.h"

enum { MILLI = 1000, DAY_SEC = 24 * 3600, CPUS_MAX = 100000, CONTAINER_MEMORY_MIN = 6 << 20 };

/* `word` is a name or a fingerprint. */
static DeployKey *find_key(const DeployKeys *keys, const char *application, const char *word) {
        char id[DEPLOY_KEY_ID_TEXT] = "";

        (void)deploy_key_id_of(word, id);
        for (DeployKey *key = keys->items; key && key < keys->items + keys->length; key++)
                if (str_equals(key->application, application) &&
                    (str_equals(key->name, word) || str_equals(key->id, id)))
                        return key;
        return NULL;
}

static int read_key_file(const char *path, DeployKey *key, Error *error) {
        _cleanup_string_list_ StringList lines = {0};
        _cleanup_buffer_ Buffer file = BUFFER_INIT;
        int r = user_file_read(str_equals(path, "-") ? "/dev/stdin" : path, FILE_SMALL_MAX, &file, error);

        if (r < 0)
                return r;
        r = public_keys_split(buffer_text(&file), &lines, error);
        if (r == 0 && lines.length > 1)
                r = error_set(error, -EINVAL, "it has %zu keys. Allow each by itself, with a name of its own",
                              lines.length);
        if (r == 0)
                r = deploy_key_set_public(key, slice_from(lines.items[0]), error);
        return r < 0 ? error_prefix(error, r, "%s", path) : 0;
}

/* ---- allow ---- */

/* The options of "allow". */
typedef struct Wishes {
        char *name;
        Choice read_only, amounts_to_root;
        DeployBounds bounds; /* each may be WISH_NOT_GIVEN */
        StringList images;
        PreviewWishes previews;
} Wishes;

static void wishes_deinit(Wishes *wishes) {
        free(wishes->name);
        string_list_deinit(&wishes->images);
        string_list_deinit(&wishes->previews.publish);
}

static int read_cpus(void *target, const char *text, Error *error) {
        char *end;
        const double cpus = strtod(text, &end);

        if (end == text || *end || !(cpus >= 0 && cpus <= CPUS_MAX))
                return error_set(error, -EINVAL, "expected a number of processors, such as 1.5");
        *(uint64_t *)target = (uint64_t)(cpus * MILLI + 0.5);
        return 0;
}

static int read_count(void *target, const char *text, Error *error) {
        return str_parse_u64(slice_from(text), INT64_MAX, target) < 0 ? error_set(error, -EINVAL, "expected a number")
                                                                      : 0;
}

/* A bare 7 would mean seconds, and delete the previews at once. */
static int read_lifetime(void *target, const char *text, Error *error) {
        if (duration_parse_with_units(slice_from(text), target) < 0 || *(Usec *)target == WISH_NOT_GIVEN)
                return error_set(error, -EINVAL, "expected a time with its unit, such as 7d");
        return 0;
}

static int name_after_file(const char *path, DeployKey *key, Error *error) {
        const char *last = strrchr(path, '/') ? strrchr(path, '/') + 1 : path;

        if (str_equals(path, "-") || str_starts_with(path, "/dev/"))
                return error_set(error, -EINVAL, "a key from a pipe needs a name. Add --name, such as \"--name ci\"");
        key->name = strndup(last, strlen(last) - (str_ends_with(last, ".pub") ? strlen(".pub") : 0));
        if (!key->name)
                return -ENOMEM;
        return deploy_key_check_name(key->name, error) < 0 ? error_prefix(error, -EINVAL, "add --name") : 0;
}

/* A file states the key anew. The name of a key that is allowed already takes that one with its settings. */
static int choose_key(DeployKeys *keys, const char *application, const char *word, DeployKey *key, Error *error) {
        DeployKey *known = find_key(keys, application, word);
        int r;

        if (known) {
                *key = *known;
                *known = keys->items[--keys->length];
                return 0;
        }
        r = read_key_file(word, key, error);
        if (r < 0)
                return r;
        key->application = strdup(application);
        return key->application ? 0 : -ENOMEM;
}

static int apply_wishes(Wishes *wishes, const char *word, DeployKey *key, Error *error) {
        uint64_t *const own[] = {&key->bounds.instances, &key->bounds.memory, &key->bounds.millicpus};
        const uint64_t given[] = {wishes->bounds.instances, wishes->bounds.memory, wishes->bounds.millicpus};

        if (wishes->read_only != CHOICE_NOT_GIVEN)
                key->is_read_only = wishes->read_only == CHOICE_ON;
        if (wishes->amounts_to_root != CHOICE_NOT_GIVEN)
                key->amounts_to_root = wishes->amounts_to_root == CHOICE_ON;
        for (size_t i = 0; i < ARRAY_SIZE(own); i++)
                if (given[i] != WISH_NOT_GIVEN)
                        *own[i] = min_of(given[i], (uint64_t)INT64_MAX);
        for (size_t i = 0; i < wishes->images.length; i++) {
                const char *image = wishes->images.items[i];

                if (!*image || image[strspn(image, "abcdefghijklmnopqrstuvwxyz0123456789_.-/:")])
                        return error_set(error, -EINVAL, "--image needs a repository, such as ghcr.io/example/base");
                if (list_add_once(&key->images, image) < 0)
                        return -ENOMEM;
        }
        if (key->is_read_only && (key->amounts_to_root || key->images.length + *own[0] + *own[1] + *own[2] > 0))
                return error_set(error, -EINVAL, "a read-only key deploys nothing, so it takes no other settings");
        if (!wishes->name)
                return key->name ? 0 : name_after_file(word, key, error);
        free(key->name);
        key->name = take_ptr(wishes->name);
        return deploy_key_check_name(key->name, error);
}

static int check_others(const DeployKeys *keys, const DeployKey *key, Error *error) {
        for (const DeployKey *other = keys->items; other && other < keys->items + keys->length; other++) {
                const bool is_same_key = str_equals(other->id, key->id);

                if (is_same_key && !str_equals(other->application, key->application))
                        return error_set(error, -EEXIST,
                                         "this key opens %s, and a key opens only one application. Make another one "
                                         "with \"ssh-keygen -t ed25519\", or first run \"faering app disallow %s %s\"",
                                         other->application, shell_word(other->application).text, other->name);
                if (!is_same_key && str_equals(other->application, key->application) &&
                    str_equals(other->name, key->name))
                        return error_set(
                                error, -EEXIST,
                                "%s has another key of the name %s. Give another --name, or first run \"faering app "
                                "disallow %s %s\"",
                                key->application, key->name, shell_word(key->application).text, key->name);
        }
        return 0;
}

/* Taking the permission back must succeed even while the application needs it. The gate then refuses the key's deploys. */
static int check_root(App *app, const DeployKey *key, bool takes_back) {
        Error why = ERROR_NONE;

        if (key->is_read_only || key->amounts_to_root)
                return 0;
        if (app_find_root(app, &why) != 0)
                return CLI_FAILED;
        if (!*why.text)
                return 0;
        if (takes_back) {
                ui_complain(app->ui, "warning: %s, so deploys with the key %s are refused until that changes", why.text,
                            key->name);
                return 0;
        }
        return ui_fail(
                app->ui,
                "%s, so whoever deploys %s can become root on its machines, and reach all other applications. "
                "Nothing was changed. If you accept that, add --amounts-to-root. Otherwise move that service to an "
                "application of its own, or add --read-only",
                why.text, app->name);
}

/* Another key would deploy it without the limits of previews. */
static int check_application(App *app, const DeployKey *key, bool takes_back) {
        const PreviewMark *mark = &app->state.head.preview;

        if (app_read(app, false) != 0)
                return CLI_FAILED;
        if (head_is_preview(&app->state.head))
                return ui_fail(
                        app->ui,
                        "%s is a preview, which only its own key opens. Nothing was changed. To change that key, "
                        "run \"faering app allow %s %s\" with the options",
                        app->name, shell_word(mark->pattern).text, mark->key);
        return check_root(app, key, takes_back);
}

static void announce(App *app, const DeployKey *key) {
        printf("The key %s may %s %s%s.\n", key->name, key->is_read_only ? "read the status and the logs of" : "deploy",
               app->name, key->is_read_only ? "" : ", and so can read all its secrets and data");
        if (!app->state.current)
                ui_complain(app->ui,
                            "warning: %s has not been deployed yet. Until you deploy it once yourself, the key can "
                            "give it no port and no published name",
                            app->name);
        app_warn_of_near_name(app);
}

static int allow(App *app, const char *word, Wishes *wishes) {
        _cleanup_deploy_keys_ DeployKeys keys = {0};
        _cleanup_deploy_key_ DeployKey key = {0};
        _cleanup_(key_voters_deinit) KeyVoters voters = {0};
        Error error = {.text = "out of memory"};
        const bool is_pattern = preview_is_pattern(app->name);
        bool takes_back;

        if ((is_pattern ? preview_pattern_check(app->name, &error) : app_name_check(app->name, &error)) < 0 ||
            deploy_keys_load(app->fleet, NULL, &keys, &error) < 0)
                return ui_fail(app->ui, "%s", error.text);
        takes_back = wishes->amounts_to_root == CHOICE_OFF && find_key(&keys, app->name, word);
        if (choose_key(&keys, app->name, word, &key, &error) < 0 || apply_wishes(wishes, word, &key, &error) < 0 ||
            preview_rules_apply(&wishes->previews, &wishes->bounds, &key, &error) < 0 ||
            check_others(&keys, &key, &error) < 0)
                return ui_fail(app->ui, "%s", error.text);
        if (!is_pattern && check_application(app, &key, takes_back) != 0)
                return CLI_FAILED;
        free(key.by);
        key.by = app_user(app);
        key.time = clock_wall() / (WallUsec)USEC_PER_SEC;
        key_voters_begin(&voters, app);
        if (deploy_key_store(app->fleet, &key, &error) < 0)
                return ui_fail(app->ui, "%s", error.text);
        app_record_event(app, "allowed", NULL, "can be %s with the key %s", key.is_read_only ? "read" : "deployed",
                         key.name);
        if (!is_pattern)
                announce(app, &key);
        else if (preview_rules_announce(app, &key) != 0)
                return CLI_FAILED;
        return key_voters_report(&voters, app, &key);
}

int app_verb_allow(void *group, VerbCall *call) {
        _cleanup_(wishes_deinit) Wishes wishes = {.bounds = {WISH_NOT_GIVEN, WISH_NOT_GIVEN, WISH_NOT_GIVEN},
                                                  .previews = {.most = WISH_NOT_GIVEN, .lifetime = WISH_NOT_GIVEN}};
        const Option options[] = {
                {"name", 0, OPTION_STRING, "NAME", NULL,
                 "the key's name in versions and events (default: the file's name)", &wishes.name, NULL},
                {"read-only", 0, OPTION_CALL, NULL, NULL, "let the key read only the status and the logs",
                 &wishes.read_only, cli_read_choice},
                {"max-instances", 0, OPTION_U64, "N", NULL,
                 "let the key run up to N instances, of all services together", &wishes.bounds.instances, NULL},
                {"max-memory", 0, OPTION_SIZE, "SIZE", NULL,
                 "let the key raise an instance's memory limit up to this, such as 512m", &wishes.bounds.memory, NULL},
                {"max-cpus", 0, OPTION_CALL, "N", NULL, "let the key raise an instance's CPU limit up to this",
                 &wishes.bounds.millicpus, read_cpus},
                {"image", 0, OPTION_LIST, "REPOSITORY", NULL, "let the key use the private images of this repository",
                 &wishes.images, NULL},
                {"amounts-to-root", 0, OPTION_CALL, NULL, NULL,
                 "accept that the application's privileges make the key's holder root; =false takes that back",
                 &wishes.amounts_to_root, cli_read_choice},

                OPTIONS_HEADING("Options for previews"),
                {"publish", 0, OPTION_LIST, "SERVICE:PORT=*.DOMAIN[/PATH]", NULL,
                 "serve that port of each preview, with its name in place of the *", &wishes.previews.publish, NULL},
                {"max-previews", 0, OPTION_CALL, "N", NULL, "how many previews the key may have (default: 10)",
                 &wishes.previews.most, read_count},
                {"expire-after", 0, OPTION_CALL, "TIME", NULL,
                 "remove a preview with its data after so long without a push (default: 7d)", &wishes.previews.lifetime,
                 read_lifetime},
                {0},
        };
        _cleanup_app_ App app = {0};

        call->hint = "KEY is the file of a public ssh key, or the name of a key that is allowed already. With a "
                     "pattern such as 'shop-pr-*' for APP, the key creates previews of such names.";
        if (!verb_read(call, options))
                return call->exit_code;
        app = app_of_group(group, call->arguments.items[0]);
        if (!preview_is_pattern(app.name) && wishes.bounds.memory > 0 && wishes.bounds.memory < CONTAINER_MEMORY_MIN)
                ui_complain(app.ui,
                            "warning: --max-memory is %llu bytes, which is too little for any container. Write it as "
                            "512m or 1.5g",
                            (unsigned long long)wishes.bounds.memory);
        return allow(&app, call->arguments.items[1], &wishes);
}

/* ---- keys, disallow ---- */

static void write_access(const Cell *cell) {
        if (json_flag(cell->row, "readOnly"))
                cell_put(cell, "read-only");
        else if (preview_is_pattern(json_text(cell->row, "application")))
                cell_put(cell, "previews");
        else
                cell_put(cell, json_flag(cell->row, "amountsToRoot") ? "root" : "deploy");
}

static void write_bounds(const Cell *cell) {
        const json_t *images = json_object_get(cell->row, "images");
        const json_int_t instances = json_int(cell->row, "maxInstances"), memory = json_int(cell->row, "maxMemory");
        const json_int_t millicpus = json_int(cell->row, "maxMillicpus");
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        if (instances > 0)
                (void)buffer_printf(&text, ",instances=%lld", (long long)instances);
        if (memory > 0)
                (void)buffer_printf(&text, ",memory=%gm", (double)memory / (1 << 20));
        if (millicpus > 0)
                (void)buffer_printf(&text, ",cpus=%g", (double)millicpus / MILLI);
        for (size_t i = 0; i < json_array_size(images); i++)
                (void)buffer_printf(&text, ",image=%s", json_item(images, i));
        if (json_int(cell->row, "maxPreviews") > 0) {
                const char *name = json_object_iter_key(json_object_iter(json_object_get(cell->row, "publish")));

                (void)buffer_printf(
                        &text, ",previews=%lld,expire=%gd,host=%.*s", (long long)json_int(cell->row, "maxPreviews"),
                        (double)json_int(cell->row, "expireAfter") / DAY_SEC, (int)strcspn(name, "/"), name);
        }
        cell_put(cell, text_of(&text) + (buffer_length(&text) > 0));
}

int app_verb_keys(void *userdata, VerbCall *call) {
        static const Column columns[] = {
                {"APPLICATION", .key = "application"},
                {"KEY", .key = "name"},
                {"ACCESS", .write = write_access},
                {"AGE", .key = "time", .write = app_write_age},
                {"BY", .key = "by"},
                {"FINGERPRINT", .key = "fingerprint"},
                {"BOUNDS", .write = write_bounds},
                {0},
        };
        FleetGroup *group = userdata;
        bool as_json = false;
        const Option options[] = {VERB_FORM_OPTION(as_json), {0}};
        _cleanup_deploy_keys_ DeployKeys keys = {0};
        json_auto_t *rows = json_array();

        if (!verb_read(call, options))
                return call->exit_code;
        if (fleet_check(group,
                        deploy_keys_load(&group->client, call->arguments.length > 0 ? call->arguments.items[0] : NULL,
                                         &keys, &group->error)) != 0)
                return CLI_FAILED;
        for (const DeployKey *key = keys.items; key && key < keys.items + keys.length; key++) {
                char fingerprint[DEPLOY_KEY_FINGERPRINT_TEXT];
                json_t *row = deploy_key_write(key);

                if (json_array_append_new(rows, row) < 0 || deploy_key_fingerprint(key, fingerprint) < 0 ||
                    json_object_set_new(row, "fingerprint", json_string(fingerprint)) < 0)
                        return fleet_fail(group, "out of memory");
                (void)json_object_del(row, "format");
        }
        return app_print_rows(rows, as_json, columns);
}

static int disallow(App *app, const DeployKey *key) {
        Error error = ERROR_NONE;

        if (ui_check(app->ui, deploy_key_remove(app->fleet, key, &error), &error) != 0)
                return CLI_FAILED;
        app_record_event(app, "disallowed", NULL, "can no longer be opened with the key %s", key->name);
        printf("The key %s no longer opens %s.\n", key->name, app->name);
        return CLI_OK;
}

int app_disallow_all(App *app) {
        _cleanup_deploy_keys_ DeployKeys keys = {0};
        Error error = ERROR_NONE;

        if (ui_check(app->ui, deploy_keys_load(app->fleet, app->name, &keys, &error), &error) != 0)
                return CLI_FAILED;
        for (size_t i = 0; i < keys.length; i++)
                if (disallow(app, &keys.items[i]) != 0)
                        return CLI_FAILED;
        return CLI_OK;
}

int app_verb_disallow(void *group, VerbCall *call) {
        _cleanup_deploy_keys_ DeployKeys keys = {0};
        _cleanup_deploy_key_ DeployKey in_file = {0};
        char fingerprint[DEPLOY_KEY_FINGERPRINT_TEXT];
        _cleanup_app_ App app = {0};
        Error error = ERROR_NONE;
        const DeployKey *key;
        const char *word;

        call->hint = "KEY is its name, its fingerprint or its file.";
        if (!verb_read(call, NULL))
                return call->exit_code;
        app = app_of_group(group, call->arguments.items[0]);
        word = call->arguments.items[1];
        if (ui_check(app.ui, deploy_keys_load(app.fleet, app.name, &keys, &error), &error) != 0)
                return CLI_FAILED;
        key = find_key(&keys, app.name, word);
        if (!key && read_key_file(word, &in_file, &error) == 0 && deploy_key_fingerprint(&in_file, fingerprint) == 0)
                key = find_key(&keys, app.name, fingerprint);
        if (!key && *error.text && user_file_look(word, NULL) == 0)
                return ui_fail(app.ui, "%s has no key of that name, and the file cannot be used: %s", app.name,
                               error.text);
        if (!key)
                return ui_fail(app.ui, "%s has no key \"%s\"; \"faering app keys\" lists all", app.name, word);
        if (disallow(&app, key) != 0)
                return CLI_FAILED;
        if (deploy_key_is_for_previews(key))
                return preview_rules_name_rest(&app, key);
        if (!key->is_read_only)
                printf("What it has deployed keeps running. If it was stolen, deploy again and change the secrets.\n");
        return CLI_OK;
}
