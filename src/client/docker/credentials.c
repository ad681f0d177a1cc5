/* Joins config.json and its helpers. A log-in that cannot be read gives a warning: the image may be public. */
#include "client/docker/credentials.h"

#include <errno.h>
#include <stdio.h>

#include "base/encode.h"
#include "base/json.h"
#include "client/docker/credential-helper.h"
#include "client/docker/docker-config.h"

#define TOKEN_USER "<token>" /* a helper's mark for an identity token */

/* ---- reading ---- */

static int get_from_helper(const char *helper, const char *registry, json_t **ret, Error *error) {
        json_auto_t *found = NULL;
        int r = credential_helper_ask(helper, "get", registry, &found, error);
        const char *user = json_text(found, "Username"), *secret = json_text(found, "Secret");

        if (r < 0)
                return r;
        *ret = str_equals(user, TOKEN_USER) ? json_pack("{s:s}", "identitytoken", secret)
               : *user                      ? json_pack("{s:s, s:s}", "username", user, "password", secret)
                                            : json_object();
        return 0;
}

static json_t *get(const json_t *config, const char *helper, const char *registry) {
        Error error = ERROR_NONE;
        json_t *login = NULL;
        int r = *helper ? get_from_helper(helper, registry, &login, &error)
                        : docker_config_login(config, registry, &login, &error);

        if (r < 0) {
                (void)fprintf(stderr, "WARNING: going on without the log-in for %s: %s\n", registry, error.text);
                return json_object();
        }
        if (json_object_size(login) > 0)
                (void)json_object_set_new(login, "serveraddress", json_string(registry));
        return login;
}

json_t *credentials_get(const char *registry) {
        json_auto_t *config = docker_config_read_or_warn();

        return get(config, docker_config_helper(config, registry), registry);
}

/* Takes `value`. */
static char *format_header(const char *name, json_t *value) {
        _cleanup_free_ char *text = json_dumps(value, JSON_COMPACT);
        _cleanup_buffer_ Buffer header = BUFFER_INIT;

        json_decref(value);
        if (!text)
                return NULL;
        (void)buffer_printf(&header, "%s: ", name);
        (void)encode_base64(&header, BASE64_URL, text, strlen(text));
        (void)buffer_append_string(&header, "\r\n");
        return buffer_steal_string(&header, NULL);
}

char *credentials_header(const char *image) {
        const size_t length = strcspn(image, "/");
        const bool has_host = image[length] && (strcspn(image, ".:") < length || str_starts_with(image, "localhost/"));
        _cleanup_free_ char *registry = docker_config_key(has_host ? image : "");

        return registry ? format_header("X-Registry-Auth", credentials_get(registry)) : NULL;
}

/* `names`: an object whose keys are registries. A helper is asked for the name as it is written there. */
static void add_all(const json_t *config, json_t *names, json_t *all) {
        const char *name;
        json_t *entry;

        json_object_foreach (names, name, entry) {
                _cleanup_free_ char *registry = docker_config_key(name);
                const char *helper = registry ? docker_config_helper(config, registry) : "";

                if (registry && docker_config_is_for(name, registry) &&
                    json_object_size(json_object_get(all, registry)) == 0)
                        (void)json_object_set_new(all, registry, get(config, helper, *helper ? name : registry));
        }
}

char *credentials_header_of_all(void) {
        json_auto_t *config = docker_config_read_or_warn(), *listed = NULL;
        const char *store = docker_config_helper(config, "");
        json_t *all = json_object();
        Error error = ERROR_NONE;

        if (*store && credential_helper_ask(store, "list", "unused", &listed, &error) < 0)
                (void)fprintf(stderr, "WARNING: the build may lack some log-ins: %s\n", error.text);
        add_all(config, json_object_get(config, "credHelpers"), all);
        add_all(config, listed, all);
        add_all(config, json_object_get(config, "auths"), all);
        return format_header("X-Registry-Config", all);
}

/* ---- changing ---- */

static int store_with_helper(const char *helper, const char *registry, const char *user, const char *secret,
                             Error *error) {
        json_auto_t *entry = json_pack("{s:s, s:s, s:s}", "ServerURL", registry, "Username", user, "Secret", secret);
        _cleanup_free_ char *text = json_dumps(entry, JSON_COMPACT);

        return text ? credential_helper_ask(helper, "store", text, NULL, error)
                    : error_set_errno(error, -ENOMEM, "cannot ask the credential helper");
}

/* A token stands for the password, which then is not kept. NULL without memory. */
static json_t *make_entry(const char *user, const char *password, const char *token) {
        _cleanup_free_ char *pair = str_printf("%s:%s", user, *token ? "" : password);
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        if (!pair || encode_base64(&text, BASE64_STANDARD, pair, strlen(pair)) < 0)
                return NULL;
        return json_pack("{s:s, s:s*}", "auth", buffer_string(&text), "identitytoken", *token ? token : NULL);
}

int credentials_store(const char *registry, const char *user, const char *password, const char *token, bool *ret_plain,
                      Error *error) {
        json_auto_t *config = NULL;
        const char *helper;
        int r = docker_config_read(&config, error);

        if (r < 0)
                return r;
        helper = docker_config_helper(config, registry);
        r = *helper ? store_with_helper(helper, registry, *token ? TOKEN_USER : user, *token ? token : password, error)
                    : 0;
        if (r < 0)
                return r;
        if (!json_is_object(json_object_get(config, "auths")))
                (void)json_object_set_new(config, "auths", json_object());
        if (json_object_set_new(json_object_get(config, "auths"), registry,
                                *helper ? json_object() : make_entry(user, password, token)) < 0)
                return error_set_errno(error, -ENOMEM, "cannot write config.json");
        *ret_plain = !*helper && !*token;
        return docker_config_write(config, error);
}

/* Under all its names, in the file and with the helper. */
int credentials_forget(const char *registry, Error *error) {
        _cleanup_string_list_ StringList names = {0};
        json_auto_t *config = NULL;
        const char *helper, *name;
        json_t *auths, *entry;
        bool found = false;
        int r = docker_config_read(&config, error);

        if (r < 0)
                return r;
        auths = json_object_get(config, "auths");
        helper = docker_config_helper(config, registry);
        r = string_list_add(&names, registry);
        json_object_foreach (auths, name, entry)
                if (r >= 0 && !str_equals(name, registry) && docker_config_is_for(name, registry))
                        r = string_list_add(&names, name);
        if (r < 0)
                return r;
        for (size_t i = 0; i < names.length; i++) {
                Error trouble = ERROR_NONE;

                r = *helper ? credential_helper_ask(helper, "erase", names.items[i], NULL, &trouble)
                            : CREDENTIAL_HELPER_HAS_NONE;
                found |= json_object_del(auths, names.items[i]) == 0 || r == 0;
                if (r < 0) /* not an error: helpers have many ways to say that they have nothing */
                        (void)fprintf(stderr, "WARNING: the helper may still have the log-in for %s: %s\n",
                                      names.items[i], trouble.text);
        }
        return found ? docker_config_write(config, error) : 1;
}
