/* A file with a password or variables: what is decoded has neither CR nor NUL, and a password stays as it is when read again. */
#include <assert.h>

#include "base/encode.h"
#include "base/text-file.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length) {
        const Slice file = {(const char *)bytes, length};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        _cleanup_free_ char *password = NULL, *again = NULL;
        Error doubt = ERROR_NONE, error = ERROR_NONE;

        for (TextKind kind = TEXT_PASSWORD; kind <= TEXT_RAW_VARIABLES; kind++)
                if (text_file_find_invisible(file, kind, &doubt) != INVISIBLE_NONE)
                        assert(*doubt.text);
        if (text_file_decode(file, &text, &error) < 0) {
                assert(*error.text);
                return 0;
        }
        assert(strcspn(buffer_string(&text) ?: "", "\r") == buffer_length(&text));
        if (text_file_read_password(file, &password, &doubt, &error) < 0)
                return 0;
        assert(utf8_is_valid(slice_from(password)));
        assert(text_file_read_password(slice_from(password), &again, &doubt, &error) == 0);
        assert(str_equals(password, again));
        return 0;
}
