/* Applications: any project is refused with a reason, or gives units that fleet takes, with no command but our two. */
#include <assert.h>

#include "app/draft/publish.h"
#include "app/draft/test-project.h"
#include "base/json.h"
#include "fleet/unit/validate.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

static void check_unit(const char *app, const char *name, const char *text, size_t commands) {
        _cleanup_unitfile_ UnitFile file = {0};

        assert(unitfile_parse(&file, slice_from(text), NULL, NULL) == 0 && app_owns_unit(app, text));
        assert(unit_validate_name(name, NULL) == 0 && unit_validate_options(&file, NULL) == 0);
        assert(unit_validate_keys(&file, name, NULL) == 0);
        for (size_t i = 0; i < file.n_options; i++)
                commands -= str_starts_with(file.options[i].name, "Exec");
        assert(commands == 0 && !strchr(text, '$') && !strchr(text, '\\'));
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length) {
        _cleanup_compose_project_ ComposeProject project = {0};
        _cleanup_app_draft_ AppDraft draft = {0};
        Error error = ERROR_NONE;
        _cleanup_version_ Version *again = NULL;
        json_auto_t *stored = NULL;
        int r = draft_bundle((Slice){length ? (const char *)bytes : "", length}, &project, &draft, &error);

        if (r < 0) {
                assert(r == -EINVAL && error.text[0]);
                return 0;
        }
        stored = version_write(draft.version);
        assert(version_read(stored, &again) == 0 && version_has_same_services(draft.version, again));
        version_foreach (draft.version, record) {
                _cleanup_free_ char *text = service_text(&(AppOptions){0}, draft.version, record, false);
                const char *service = record->name;
                json_auto_t *suggested = json_array();

                assert(app_publish_suggest(service, json_object_get(json_object_get(draft.work, service), "model"),
                                           suggested) == 0);
                check_unit(project.name, app_unit_name(project.name, service, 1, "service").text, text, 2);
                if (*record->timer)
                        check_unit(project.name, app_unit_name(project.name, service, 1, "timer").text, record->timer,
                                   0);
        }
        return 0;
}
