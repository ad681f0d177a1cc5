/* Lists, reads and writes units, and translates between a unit file and the API's options. */
#include "client/fleet/units.h"

#include "base/json.h"
#include "client/fleet/names.h"

/* A daemon of fleet 1.0 does not know the limit, and gives pages of 100. */
static int read_page(FleetClient *client, const char *resource, const char *key, JsonAnswer *page, Error *error) {
        const char *next = json_text(page->json, "nextPageToken");
        _cleanup_buffer_ Buffer token = BUFFER_INIT;
        int r;

        if (url_encode(&token, URL_SEGMENT, slice_from(next)) < 0 || !buffer_string(&token))
                return -ENOMEM;
        r = fleet_client_call(client, "GET", NULL, page, error, "/fleet/v1/%s%calt=json&limit=10000%s%s", resource,
                              strchr(resource, '?') ? '&' : '?', *next ? "&nextPageToken=" : "", buffer_string(&token));
        if (r < 0)
                return r;
        /* Every fleet has these lists, and an empty one is {}. */
        if (page->status != 200 || (json_object_size(page->json) > 0 && !json_object_get(page->json, key)))
                return fleet_error_foreign(client, page, error);
        return 0;
}

int fleet_client_list(FleetClient *client, const char *resource, const char *key, json_t **ret, Error *error) {
        _cleanup_json_answer_ JsonAnswer page = {0};
        json_auto_t *all = json_array();

        do {
                const int r = read_page(client, resource, key, &page, error);

                if (r < 0)
                        return r;
                (void)json_array_extend(all, json_object_get(page.json, key));
        } while (*json_text(page.json, "nextPageToken"));
        if (str_equals(key, "machines")) {
                if (json_array_size(all) == 0) /* a fleet that answers is registered itself */
                        return fleet_error_foreign(client, &(JsonAnswer){.status = 200, .body = (char[]){"{}"}}, error);
                fleet_names_load(client, all);
        }
        *ret = take_ptr(all);
        return 0;
}

int fleet_client_get_of(FleetClient *client, const char *resource, const char *name, json_t **ret, Error *error) {
        _cleanup_free_ char *target = fleet_unit_target(resource, name);
        _cleanup_json_answer_ JsonAnswer answer = {0};
        const int r = fleet_client_send(client, &(FleetRequest){.method = "GET", .target = target}, &answer, error);
        const bool is_there = answer.status == 200 && json_object_size(answer.json) > 0;

        if (r < 0)
                return r;
        if (is_there && !*json_text(answer.json, "name") && !*json_text(answer.json, "unit"))
                return fleet_error_foreign(client, &answer, error);
        *ret = is_there ? json_incref(answer.json) : NULL;
        return 0;
}

int fleet_client_put_unit(FleetClient *client, const char *unit, const char *text, const char *desired, Error *error) {
        json_auto_t *body = json_pack("{s:s}", "desiredState", desired);
        _cleanup_json_answer_ JsonAnswer answer = {0};
        _cleanup_unitfile_ UnitFile file = {0};
        const int r = text ? unitfile_parse(&file, slice_from(text), NULL, error) : 0;

        if (r < 0)
                return error_prefix(error, r, "the unit %s cannot be read", unit);
        if (!body || (text && json_object_set_new(body, "options", fleet_make_options(&file)) < 0))
                return -ENOMEM;
        return fleet_client_call(client, "PUT", body, &answer, error, "/fleet/v1/units/%s", unit);
}

json_t *fleet_make_options(const UnitFile *file) {
        json_auto_t *options = json_array();

        for (size_t i = 0; i < file->n_options; i++) {
                const UnitOption *option = &file->options[i];

                if (json_array_append_new(options,
                                          json_pack("{s:s, s:s, s:s}", "section", unitfile_section_name(file, option),
                                                    "name", option->name, "value", option->value)) < 0)
                        return NULL;
        }
        return take_ptr(options);
}

int fleet_read_options(json_t *unit, UnitFile *file) {
        json_t *option;
        size_t i;

        json_array_foreach (json_object_get(unit, "options"), i, option) {
                int r = unitfile_add(file, slice_from(json_text(option, "section")),
                                     slice_from(json_text(option, "name")), slice_from(json_text(option, "value")),
                                     NULL);

                if (r < 0)
                        return r;
        }
        return 0;
}

bool fleet_unit_is_global(json_t *unit) {
        _cleanup_unitfile_ UnitFile file = {0};
        _cleanup_unit_requirements_ UnitRequirements requirements = {0};

        return fleet_read_options(unit, &file) >= 0 &&
               unit_requirements_read(&file, json_text(unit, "name"), &requirements) >= 0 && requirements.global;
}

bool fleet_unit_has_key(json_t *unit, const char *key) {
        json_t *option;
        size_t i;

        json_array_foreach (json_object_get(unit, "options"), i, option)
                if (str_equals(json_text(option, "section"), "X-Fleet") && str_equals(json_text(option, "name"), key))
                        return true;
        return false;
}

bool fleet_unit_has_volumes(json_t *unit) {
        return fleet_unit_has_key(unit, "Volume") || fleet_unit_has_key(unit, "Together");
}
