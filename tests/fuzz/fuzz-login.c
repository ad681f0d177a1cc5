/* The login of a context: whatever is taken can be written again, and means nothing to a shell or to ssh's options. */
#include <assert.h>

#include "client/context/login.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        _cleanup_free_ char *text = slice_dup((Slice){(const char *)data, size});
        Login login, again;
        LoginText written;

        assert(text);
        if (login_parse(text, &login, NULL) < 0)
                return 0;
        written = login_format(&login);
        assert(*login.host != '-' && *login.user != '-' && !strpbrk(written.text, " \t\n'\"\\$`;&|<>()%*?=,"));
        assert(login_parse(written.text, &again, NULL) == 0);
        assert(str_equals(login.user, again.user) && str_equals(login.host, again.host) && login.port == again.port);
        return 0;
}
