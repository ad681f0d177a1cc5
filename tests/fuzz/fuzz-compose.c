/* Compose: any files are refused with a reason, or give a model that is valid JSON, and requests or a reason. */
#include <assert.h>

#include "app/compose/test-disk.h"
#include "app/compose/test-requests.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length) {
        Slice bundle = {length ? (const char *)bytes : "", length};
        _cleanup_compose_project_ ComposeProject project = {0};
        Error error = ERROR_NONE;
        json_t *result;
        int r = load_bundle(bundle, &project, &error);

        if (r < 0) {
                assert(r == -EINVAL && error.text[0] && !project.model);
                return 0;
        }
        assert(json_dumpb(project.model, NULL, 0, 0) > 0);
        result = json_object();
        r = make_requests(&project, &(ComposeDisk){read_bundle, &bundle}, result, &error);
        assert(r == 0 || (r == -EINVAL && error.text[0]));
        json_decref(result);
        return 0;
}
