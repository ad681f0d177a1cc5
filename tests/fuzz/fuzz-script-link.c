/*
 * What a script sends, which the holder of a deploy key chooses. "@" stands for the link's mark. The input is read as a greeting,
 * and as the answers to some requests.
 */
#include <assert.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/text.h"
#include "cli/context/rules.h"
#include "os/caller-link.h"
#include "os/file.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

enum { MARK_DIGITS = 32, BODY_MAX = 64, REQUESTS = 4 };

static void read_greeting(Slice greeting) {
        _cleanup_(caller_deinit) Caller caller = {0};
        _cleanup_buffer_ Buffer zone = BUFFER_INIT;

        if (caller_parse(greeting, &caller) < 0)
                return;
        assert(caller.folder[0] == '/');
        (void)script_choose_session(&caller);
        (void)script_check_command(&caller, NULL);
        script_write_zone(&caller, false, &zone);
}

static void read_answers(Slice input) {
        _cleanup_close_ int requests = memfd_create("requests", MFD_CLOEXEC),
                            answers = memfd_create("answers", MFD_CLOEXEC);
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        const char *mark = caller_link_begin(answers, requests);

        assert(strlen(mark) == MARK_DIGITS);
        for (size_t i = 0; i < input.length; i++)
                (void)(input.data[i] == '@' ? buffer_append_string(&text, mark)
                                            : buffer_append_byte(&text, input.data[i]));
        if (file_write_all(answers, buffer_text(&text)) == 0 && lseek(answers, 0, SEEK_SET) == 0)
                for (unsigned i = 0; i < REQUESTS; i++) {
                        const CallerAnswer *answer = caller_link_ask(BODY_MAX, "read /%u", i);
                        const Slice body = buffer_text(&answer->body);

                        assert(body.length <= BODY_MAX && !memmem(body.data, body.length, mark, MARK_DIGITS));
                }
        caller_link_close();
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length) {
        const Slice input = {length > 0 ? (const char *)bytes : "", length};

        read_greeting(input);
        read_answers(input);
        return 0;
}
