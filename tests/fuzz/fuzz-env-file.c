/* An --env-file: each variable that is read is UTF-8, and has a name without blanks. */
#include <assert.h>
#include <jansson.h>

#include "client/docker/env-file.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length) {
        _cleanup_string_list_ StringList variables = {0}, tolerated = {0}, warnings = {0};
        const Slice file = {(const char *)bytes, length};
        Error error = ERROR_NONE;

        if (env_file_parse(file, ENV_FILE_STRICT, &variables, &warnings, &error) < 0)
                assert(*error.text);
        if (env_file_parse(file, ENV_FILE_TOLERANT, &tolerated, &warnings, &error) == 0)
                assert(tolerated.length == variables.length || warnings.length > 0);
        for (size_t i = 0; i < variables.length; i++) {
                const char *variable = variables.items[i];
                json_auto_t *valid = json_string(variable);

                assert(valid && strcspn(variable, "=") > 0 && strcspn(variable, "= \t") == strcspn(variable, "="));
        }
        return 0;
}
