/* Forms the names of volumes and patterns of units, and makes digests. */
#include "app/model/names.h"

#include <errno.h>
#include <openssl/evp.h>
#include <stdio.h>

#include "base/app-labels.h"
#include "base/json.h"

AppName app_unit_pattern(const char *app, const char *service) {
        AppName name = app_unit_name(app, service, 0, "");
        char *instance = strrchr(name.text, '@') + 1;

        (void)snprintf(instance, sizeof(name.text) - (size_t)(instance - name.text), "%s.service", APP_INSTANCE);
        return name;
}

AppName app_folder_volume(const char *app) {
        return app_container_name(app, "folder", 0);
}

/* mounts.c names the places "project", "home", and "up2" for "../..". */
bool app_describe_place(const char *app, const char *source, Buffer *to) {
        const AppName folder = app_folder_volume(app);
        const char *place = str_starts_with(source, folder.text) ? source + strlen(folder.text) : "";

        if (*place++ != '/')
                return false;
        if (str_starts_with(place, "up"))
                for (unsigned long up = strtoul(place + strlen("up"), NULL, 10), i = 0;
                     i < min_of(up, (unsigned long)NAME_MAX); i++)
                        (void)buffer_append_string(to, i > 0 ? "/.." : "..");
        else
                (void)buffer_append_byte(to, str_starts_with(place, "home") ? '~' : '.');
        (void)buffer_append_string(to, place + strcspn(place, "/"));
        return true;
}

bool app_owns_unit(const char *app, const char *text) {
        char mark[APP_NAME_MAX + 32];

        (void)snprintf(mark, sizeof(mark), APPLICATION_UNIT_MARK "%s\n", app);
        return strstr(text, mark);
}

void app_put_instance(const char *text, unsigned instance, Buffer *to) {
        for (const char *at; (at = strstr(text, APP_INSTANCE)); text = at + strlen(APP_INSTANCE))
                (void)buffer_printf(to, "%.*s%u", (int)(at - text), text, instance);
        (void)buffer_append_string(to, text);
}

int app_digest(Slice bytes, char ret[static APP_DIGEST_TEXT]) {
        unsigned char digest[EVP_MAX_MD_SIZE];

        if (EVP_Digest(bytes.data, bytes.length, digest, NULL, EVP_sha256(), NULL) != 1)
                return -ENOMEM;
        for (size_t i = 0; i < APP_DIGEST_TEXT / 2; i++)
                (void)snprintf(ret + 2 * i, 3, "%02x", digest[i]);
        return 0;
}

int app_digest_json(const json_t *value, char ret[static APP_DIGEST_TEXT]) {
        _cleanup_free_ char *text = json_dumps(value, JSON_COMPACT | JSON_SORT_KEYS | JSON_ENCODE_ANY);

        return text ? app_digest(slice_from(text), ret) : -ENOMEM;
}

int app_list_add(json_t *array, const char *text) {
        return json_has_text(array, text) || json_array_append_new(array, json_string(text)) == 0 ? 0 : -ENOMEM;
}

Slice app_image_repository(const char *name) {
        const char *colon;
        size_t length;

        name += str_starts_with(name, "docker.io/") ? strlen("docker.io/") : 0;
        name += str_starts_with(name, "library/") ? strlen("library/") : 0;
        length = strcspn(name, "@");
        colon = memrchr(name, ':', length);
        if (colon && !memchr(colon, '/', length - (size_t)(colon - name))) /* otherwise it is that of a port */
                length = (size_t)(colon - name);
        return (Slice){name, length};
}
