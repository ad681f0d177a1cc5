/* A request of the dashboard's page: it is refused with a reason, or it names no file. A read-only one changes nothing. */
#include <assert.h>

#include "monitoring/dashboard/commands.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length) {
        for (int is_read_only = 0; is_read_only < 2; is_read_only++) {
                _cleanup_(page_command_deinit) PageCommand command = {0};
                Error error = ERROR_NONE;

                if (page_command_parse((Slice){(const char *)bytes, length}, is_read_only, &command, &error) < 0) {
                        assert(*error.text);
                        continue;
                }
                assert(!(is_read_only && command.changes));
                for (size_t i = 0; i < command.words.length; i++)
                        assert(*command.words.items[i] && !strpbrk(command.words.items[i], "/\n"));
        }
        return 0;
}
