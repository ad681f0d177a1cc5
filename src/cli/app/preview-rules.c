/* Checks the rules for previews, and tells the administrator what follows from them. */
#include "cli/app/preview-rules.h"

#include <errno.h>
#include <inttypes.h>

#include "app/deploy/keys.h"
#include "app/deploy/previews.h"
#include "app/draft/publish.h"
#include "base/duration.h"
#include "base/json.h"
#include "base/shell-word.h"
#include "base/text.h"
#include "cli/entrance/entrance.h"

#define LIFETIME_DEFAULT (USEC_PER_SEC * 7 * 24 * 3600)
#define LIFETIME_MAX (USEC_PER_SEC * 3650 * 24 * 3600)
#define EXAMPLE "--publish 'web:8000=*.preview.example.org'"

enum {
        MILLI = 1000,
        MIB = 1 << 20,
        PREVIEWS_DEFAULT = 10,
        PREVIEWS_MAX = 1000,
        INSTANCES_DEFAULT = 10,
        MEMORY_DEFAULT = 512 * MIB,
        MEMORY_MIN = 6 * MIB, /* these two are the engine's */
        MILLICPUS_MIN = 10,
        HOST_MAX = 253,
};

static Slice host_of(const char *name) {
        return (Slice){name, strcspn(name, "/")};
}

static int read_publish(const StringList *words, Pairs *publish, Error *error) {
        json_auto_t *given = json_object();
        const json_t *target;
        const char *name;

        for (size_t i = 0; i < words->length; i++) {
                const int r = app_publish_read_option(WISH_PUBLISH, words->items[i], given, error);

                if (r < 0)
                        return r;
        }
        pairs_deinit(publish);
        json_object_foreach (given, name, target) {
                if (!str_starts_with(name, "*.") || host_of(name).length + APP_NAME_MAX > HOST_MAX)
                        return error_set(error, -EINVAL,
                                         "the host must be a * for the preview's name and a domain, as in " EXAMPLE);
                if (publish->keys.length > 0 && !slice_equals(host_of(name), host_of(publish->keys.items[0])))
                        return error_set(error, -EINVAL,
                                         "a preview has one host name. Give its other services paths below that");
                if (app_publish_passes_through(json_as_text(target)))
                        return error_set(error, -EINVAL, "a preview cannot have passthrough");
                if (pairs_set(publish, name, json_as_text(target)) < 0)
                        return -ENOMEM;
        }
        return 0;
}

static int check_limits(const DeployKey *key, Error *error) {
        const PreviewRules *rules = &key->previews;

        if (key->is_read_only || key->amounts_to_root)
                return error_set(error, -EINVAL, "a key for previews takes neither --read-only nor --amounts-to-root");
        if (key->bounds.instances == 0 || key->bounds.memory < MEMORY_MIN || key->bounds.millicpus < MILLICPUS_MIN)
                return error_set(error, -EINVAL,
                                 "previews always have limits, of at least --max-instances 1, --max-memory 6m and "
                                 "--max-cpus 0.01");
        if (rules->most == 0 || rules->most > PREVIEWS_MAX)
                return error_set(error, -EINVAL, "--max-previews must be from 1 to %d", PREVIEWS_MAX);
        if (rules->lifetime == 0 || rules->lifetime > LIFETIME_MAX / USEC_PER_SEC)
                return error_set(error, -EINVAL, "--expire-after must be from a second to ten years, such as 7d");
        if (rules->publish.keys.length == 0)
                return error_set(error, -EINVAL, "say which service a preview publishes and where, as in " EXAMPLE);
        return 0;
}

static void set_defaults(const DeployBounds *given, DeployKey *key) {
        if (given->instances == WISH_NOT_GIVEN)
                key->bounds.instances = INSTANCES_DEFAULT;
        if (given->memory == WISH_NOT_GIVEN)
                key->bounds.memory = MEMORY_DEFAULT;
        if (given->millicpus == WISH_NOT_GIVEN)
                key->bounds.millicpus = MILLI;
        key->previews.most = PREVIEWS_DEFAULT;
        key->previews.lifetime = LIFETIME_DEFAULT / USEC_PER_SEC;
}

int preview_rules_apply(const PreviewWishes *wishes, const DeployBounds *given, DeployKey *key, Error *error) {
        const bool has_wishes =
                wishes->publish.length > 0 || wishes->most != WISH_NOT_GIVEN || wishes->lifetime != WISH_NOT_GIVEN;
        int r;

        if (!deploy_key_is_for_previews(key) && !has_wishes)
                return 0;
        if (!deploy_key_is_for_previews(key))
                return error_set(
                        error, -EINVAL,
                        "--publish, --max-previews and --expire-after are for previews. Give a pattern such as "
                        "'%s-pr-*' in place of the application",
                        key->application);
        if (key->previews.most == 0)
                set_defaults(given, key);
        if (wishes->most != WISH_NOT_GIVEN)
                key->previews.most = wishes->most;
        if (wishes->lifetime != WISH_NOT_GIVEN)
                key->previews.lifetime = wishes->lifetime / USEC_PER_SEC;
        r = wishes->publish.length > 0 ? read_publish(&wishes->publish, &key->previews.publish, error) : 0;
        return r < 0 ? r : check_limits(key, error);
}

/* `domain` begins with a dot. */
static void warn_of_orders(App *app, const char *domain) {
        json_auto_t *entrance = entrance_read(app->fleet);
        const char *server = json_text(json_object_get(json_object_get(entrance, "settings"), "acme"), "server");

        if (!strstr(server, ".letsencrypt.org/"))
                return;
        for (const char *dot = domain; dot; dot = strchr(dot + 1, '.'))
                if (json_object_get(json_object_get(entrance, "domains"), dot + 1))
                        return;
        ui_complain(app->ui,
                    "warning: unless you have supplied a certificate for *%s, each new preview orders one. Let's "
                    "Encrypt issues 50 a week for a registered domain, also to production. With \"faering entrance dns "
                    "%s PROVIDER\", all previews share one",
                    domain, domain + 1);
}

static bool is_of_any_key(const Head *head, const DeployKeys *keys) {
        for (size_t i = 0; i < keys->length; i++)
                if (preview_is_of_key(head, &keys->items[i]))
                        return true;
        return false;
}

/* A key that replaces another one often has another name, because the default is that of its file. */
static int warn_of_orphans(App *app, const DeployKey *key) {
        _cleanup_deploy_keys_ DeployKeys keys = {0};
        _cleanup_heads_ Heads heads = {0};
        Error error = ERROR_NONE;

        if (ui_check(app->ui, deploy_keys_load(app->fleet, key->application, &keys, &error), &error) != 0 ||
            app_read_heads(app, &heads) != 0)
                return CLI_FAILED;
        for (size_t i = 0; i < heads.names.length; i++) {
                const Head *head = &heads.items[i];

                if (!head_is_preview(head) || head->preview.is_ending ||
                    !str_equals(head->preview.pattern, key->application) || is_of_any_key(head, &keys))
                        continue;
                ui_complain(app->ui,
                            "warning: %s is a preview of the former key %s, so pushes to it fail until it expires. "
                            "\"faering app allow %s %s --name %s\" hands that key's previews to this one",
                            heads.names.items[i], head->preview.key, shell_word(key->application).text, key->name,
                            head->preview.key);
                break;
        }
        return 0;
}

/* A push does not ask about the CA's terms, because only an administrator can accept them. */
int preview_rules_announce(App *app, const DeployKey *key) {
        _cleanup_free_ char *domain = deploy_key_preview_host(key, "");
        _cleanup_string_list_ StringList hosts = {0};

        if (!domain || string_list_take(&hosts, deploy_key_preview_host(key, "preview")) < 0)
                return app_out_of_memory(app);
        printf("The key %s may create and remove %" PRIu64 " previews named %s, at https://NAME%s.\n"
               "Each has up to %" PRIu64
               " instances with %g MiB and a CPU limit of %g. After %s without a push, it is removed "
               "with its data.\n"
               "The key can read all variables that you store with \"faering app env set %s NAME\".\n",
               key->name, key->previews.most, key->application, domain, key->bounds.instances,
               (double)key->bounds.memory / MIB, (double)key->bounds.millicpus / MILLI,
               duration_spell(key->previews.lifetime * USEC_PER_SEC).text, shell_word(key->application).text);
        if (entrance_ask_terms(app_group(app), &hosts, false) != 0)
                return CLI_FAILED;
        warn_of_orders(app, domain);
        return warn_of_orphans(app, key);
}

int preview_rules_name_rest(App *app, const DeployKey *key) {
        _cleanup_string_list_ StringList names = {0};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        if (preview_list(app, key, &names) != 0)
                return CLI_FAILED;
        for (size_t i = 0; i < names.length; i++)
                text_list(&text, names.items[i]);
        if (names.length > 0)
                printf("Its previews run until they expire, or until \"faering app remove NAME --volumes\": %s.\n",
                       text_of(&text));
        printf("If it was stolen, change the variables of %s.\n", shell_word(key->application).text);
        return 0;
}
