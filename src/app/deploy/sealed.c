/* Equal records get equal versions of their bundle, so storing one again changes nothing. */
#include "app/deploy/sealed.h"

#include <errno.h>

#include "base/encode.h"
#include "base/json.h"
#include "client/fleet/secrets.h"

/* No application's name has a dot, so that of a pattern of previews is nobody else's. */
static char *name_bundle(SealedKind kind, const char *application) {
        const size_t length = strcspn(application, "*");

        return str_printf("_%s.%.*s%s", kind.name, (int)length, application, application[length] ? ".previews" : "");
}

int sealed_list(FleetClient *fleet, SealedKind kind, const char *application, StringList *bundles, Error *error) {
        _cleanup_free_ char *name = name_bundle(kind, application);
        _cleanup_json_answer_ JsonAnswer answer = {0};
        const json_t *entry;
        size_t i;
        int r;

        if (!name)
                return error_set(error, -ENOMEM, "out of memory");
        r = fleet_client_call(fleet, "GET", NULL, &answer, error, "/faering/v1/files");
        if (r < 0)
                return r;
        json_array_foreach (json_object_get(answer.json, "files"), i, entry)
                if (str_equals(json_text(entry, "name"), name) &&
                    string_list_take(bundles, str_printf("%s@%s", name, json_text(entry, "version"))) < 0)
                        return error_set(error, -ENOMEM, "out of memory");
        return 0;
}

int sealed_read(FleetClient *fleet, SealedKind kind, const char *bundle, json_t **ret, Error *error) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        json_auto_t *record = NULL;
        const int r = fleet_client_call(fleet, "GET", NULL, &answer, error, "/faering/v1/files/%s", bundle);
        const char *data = json_text(json_array_get(json_object_get(answer.json, "files"), 0), "data");

        if (r < 0)
                return r;
        if (answer.status == 404)
                return error_set(error, -ESTALE, "the cluster no longer has the bundle %s", bundle);
        if (decode_base64(&text, BASE64_STANDARD, slice_from(data)) == 0)
                record = json_loadb(buffer_text(&text).data, buffer_length(&text), 0, NULL);
        if (json_int(record, "format") > kind.format)
                return error_set(error, -ENOTSUP,
                                 "the %s in %.*s have format %lld, and this release knows only format %d. Use the "
                                 "release that wrote them, or a later one",
                                 kind.name, (int)strcspn(bundle, "@"), bundle, (long long)json_int(record, "format"),
                                 kind.format);
        if (!json_is_object(record))
                return error_set(error, -EBADMSG, "the bundle %s has no %s that can be read", bundle, kind.name);
        *ret = take_ptr(record);
        return 0;
}

int sealed_write(FleetClient *fleet, SealedKind kind, const char *application, json_t *record, char **ret,
                 Error *error) {
        _cleanup_free_ char *name = name_bundle(kind, application), *path = str_printf("%s.json", kind.name);
        _cleanup_free_ char *text = NULL;

        if (json_object_set_new(record, "format", json_integer(kind.format)) == 0)
                text = json_dumps(record, JSON_COMPACT | JSON_SORT_KEYS);
        if (!name || !path || !text)
                return error_set(error, -ENOMEM, "out of memory");
        return fleet_client_put_secret(fleet, name, path, slice_from(text), ret, error);
}

int sealed_remove_all(FleetClient *fleet, SealedKind kind, const char *application, const char *kept, Error *error) {
        _cleanup_free_ char *name = name_bundle(kind, application);

        return name ? fleet_client_remove_secrets(fleet, name, kept, error)
                    : error_set(error, -ENOMEM, "out of memory");
}

/* As with the bundles of services, one that cannot be listed or removed now goes with a later change. */
int sealed_prune(App *app, SealedKind kind, const json_t *needed) {
        _cleanup_string_list_ StringList bundles = {0};

        (void)sealed_list(app->fleet, kind, app->name, &bundles, &(Error){0});
        for (size_t i = 0; i < bundles.length; i++) {
                if (json_object_get(needed, bundles.items[i]))
                        continue;
                if (app_check_lock(app) != 0)
                        return UI_FAILED;
                (void)fleet_client_remove_secret(app->fleet, bundles.items[i], &(Error){0});
        }
        return 0;
}
