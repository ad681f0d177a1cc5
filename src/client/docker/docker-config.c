/* The forms that are read here are those of docker/cli's packages config/configfile and config/credentials. */
#include "client/docker/docker-config.h"

#include <errno.h>
#include <pwd.h>
#include <stdio.h>
#include <strings.h>
#include <sys/stat.h>

#include "base/encode.h"
#include "base/json.h"
#include "os/file.h"

/* ---- the file ---- */

static char *find_folder(void) {
        const char *own = getenv("DOCKER_CONFIG"), *home = getenv("HOME");
        const struct passwd *user = home && *home ? NULL : getpwuid(getuid());

        if (own && *own)
                return strdup(own);
        return str_printf("%s/.docker", home && *home ? home : user ? user->pw_dir : "/root");
}

int docker_config_read(json_t **ret, Error *error) {
        _cleanup_free_ char *folder = find_folder(), *path = folder ? str_printf("%s/config.json", folder) : NULL;
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        json_auto_t *config = NULL;
        json_error_t where = {0};
        int r;

        if (!path)
                return error_set_errno(error, -ENOMEM, "cannot read config.json");
        r = file_read(path, FILE_SMALL_MAX, &text, error);
        if (r < 0 && r != -ENOENT && r != -ENOTDIR)
                return r;
        config = slice_trim(buffer_slice(&text)).length == 0
                         ? json_object()
                         : json_loadb(buffer_data(&text), buffer_length(&text), 0, &where);
        if (!config) /* jansson's text would quote the place, which may be a password */
                return error_set(error, -EBADMSG,
                                 "%s is damaged in line %d, column %d: it is not JSON. Correct or remove it", path,
                                 where.line, where.column);
        if (!json_is_object(config))
                return error_set(error, -EBADMSG, "%s is damaged in line 1: it is not an object. Correct or remove it",
                                 path);
        *ret = take_ptr(config);
        return 0;
}

json_t *docker_config_read_or_warn(void) {
        static bool has_warned;
        Error error = ERROR_NONE;
        json_t *config;

        if (docker_config_read(&config, &error) >= 0)
                return config;
        if (!has_warned)
                (void)fprintf(stderr, "WARNING: going on without Docker's settings: %s\n", error.text);
        has_warned = true;
        return json_object();
}

int docker_config_write(const json_t *config, Error *error) {
        _cleanup_free_ char *folder = find_folder(), *path = folder ? str_printf("%s/config.json", folder) : NULL,
                            *real = path ? realpath(path, NULL) : NULL, *text = json_dumps(config, JSON_INDENT(8));
        struct stat before;
        const bool existed = real && stat(real, &before) >= 0;
        int r;

        if (!path || !text)
                return error_set_errno(error, -ENOMEM, "cannot write config.json");
        r = file_make_folder(folder, 0700, error);
        if (r < 0)
                return r;
        r = file_replace(real ?: path, 0600, slice_from(text), false, error);
        if (r >= 0 && existed && geteuid() == 0 && lchown(real, before.st_uid, before.st_gid) < 0) /* under sudo */
                return error_set_errno(error, -errno, "cannot give %s back to its owner", real);
        return r;
}

/* ---- log-ins ---- */

/* Go reads the names of fields in any case. */
static json_t *find_field(const json_t *object, const char *name) {
        const char *key;
        json_t *value;

        json_object_foreach ((json_t *)(uintptr_t)object, key, value)
                if (strcasecmp(key, name) == 0)
                        return value;
        return NULL;
}

static const char *find_text(const json_t *object, const char *name) {
        return json_as_text(find_field(object, name));
}

static Slice key_of(const char *address) {
        const char *scheme = strstr(address, "://"), *begin = scheme ? scheme + strlen("://") : address;
        const Slice host = {begin, strcspn(begin, "/")};

        return slice_find_word(slice_from("docker.io index.docker.io registry-1.docker.io"), ' ', host) >= 0
                       ? slice_from(DOCKER_CONFIG_HUB)
                       : host;
}

char *docker_config_key(const char *address) {
        return slice_dup(key_of(*address ? address : DOCKER_CONFIG_HUB));
}

/* Docker keeps other tokens of its Hub under longer URLs, such as …/v1/access-token. */
bool docker_config_is_for(const char *name, const char *key) {
        return slice_equals(key_of(name), slice_from(key)) &&
               (!str_starts_with(name, DOCKER_CONFIG_HUB) || str_equals(name, DOCKER_CONFIG_HUB));
}

const char *docker_config_helper(const json_t *config, const char *key) {
        return json_string_value(json_object_get(find_field(config, "credHelpers"), key))
                       ?: find_text(config, "credsStore");
}

static const json_t *find_entry(const json_t *config, const char *key) {
        json_t *auths = find_field(config, "auths"), *entry = json_object_get(auths, key);
        const char *name;

        if (entry)
                return entry;
        json_object_foreach (auths, name, entry)
                if (docker_config_is_for(name, key))
                        return entry;
        return NULL;
}

int docker_config_login(const json_t *config, const char *key, json_t **ret, Error *error) {
        static const char *const fields[] = {"username", "password", "identitytoken", "registrytoken"};
        const json_t *entry = find_entry(config, key);
        const char *encoded = find_text(entry, "auth"), *pair, *colon;
        _cleanup_buffer_ Buffer plain = BUFFER_INIT;
        json_auto_t *login = json_object();

        for (size_t i = 0; i < ARRAY_SIZE(fields); i++)
                if (*find_text(entry, fields[i]))
                        (void)json_object_set(login, fields[i], find_field(entry, fields[i]));
        pair = decode_base64(&plain, BASE64_STANDARD, slice_from(encoded)) < 0 ? NULL : buffer_string(&plain);
        colon = pair ? strchr(pair, ':') : NULL;
        if (*encoded &&
            (!colon || json_object_set_new(login, "username", json_stringn(pair, (size_t)(colon - pair))) < 0 ||
             json_object_set_new(login, "password", json_string(colon + 1)) < 0))
                return error_set(error, -EBADMSG,
                                 "its \"auth\" in config.json is not USER:PASSWORD in base64. Run docker login again");
        *ret = take_ptr(login);
        return 0;
}

/* ---- proxies ---- */

static bool has_variable(const StringList *variables, const char *name) {
        for (size_t i = 0; i < variables->length; i++)
                if (slice_equals((Slice){variables->items[i], strcspn(variables->items[i], "=")}, slice_from(name)))
                        return true;
        return false;
}

int docker_config_add_proxies(const json_t *config, const char *endpoint, StringList *variables) {
        static const struct {
                const char *field, *name;
        } rows[] = {{"httpProxy", "HTTP_PROXY"},   {"httpProxy", "http_proxy"}, {"httpsProxy", "HTTPS_PROXY"},
                    {"httpsProxy", "https_proxy"}, {"ftpProxy", "FTP_PROXY"},   {"ftpProxy", "ftp_proxy"},
                    {"noProxy", "NO_PROXY"},       {"noProxy", "no_proxy"},     {"allProxy", "ALL_PROXY"},
                    {"allProxy", "all_proxy"}};
        const json_t *all = find_field(config, "proxies");
        const json_t *own =
                json_object_get(all, endpoint ?: "unix:///var/run/docker.sock") ?: json_object_get(all, "default");

        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                const char *value = find_text(own, rows[i].field);

                if (*value && !has_variable(variables, rows[i].name) &&
                    string_list_take(variables, str_printf("%s=%s", rows[i].name, value)) < 0)
                        return -ENOMEM;
        }
        return 0;
}
