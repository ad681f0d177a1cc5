/* Reasons come from other machines and from users. agetty would act on their backslashes, and the terminal on their controls. */
#include "monitoring/status/console/console-text.h"

#include "base/json.h"

enum { LABEL_WIDTH = 11, TEXT_WIDTH = 68, LINES_MAX = 7 };

#define BLANKS " \t\r\n"

void console_text_add(Buffer *screen, const char *label, const char *text) {
        size_t column = 0, lines = 1;

        (void)buffer_printf(screen, "%-*s", LABEL_WIDTH, label);
        for (const char *at = text + strspn(text, BLANKS); *at; at += strspn(at, BLANKS)) {
                Slice word = {at, strcspn(at, BLANKS)};

                at += word.length;
                if (memmem(word.data, word.length, "FJ1-", strlen("FJ1-")))
                        word = slice_from("FJ1-...");
                word.length = min_of(word.length, (size_t)TEXT_WIDTH);
                if (column > 0 && column + 1 + word.length > TEXT_WIDTH) {
                        (void)buffer_printf(screen, "\n%*s", LABEL_WIDTH, "");
                        column = 0;
                        lines++;
                }
                if (lines > LINES_MAX) {
                        (void)buffer_append_string(screen, "...");
                        break;
                }
                if (column > 0)
                        (void)buffer_append_byte(screen, ' ');
                column += word.length + (column > 0);
                for (size_t i = 0; i < word.length; i++) {
                        const unsigned char c = (unsigned char)word.data[i];

                        (void)buffer_append_byte(screen, c < ' ' || c > '~' || c == '\\' ? '?' : c);
                }
        }
        (void)buffer_append_byte(screen, '\n');
}

/* Errors quote the cloud-config and its URL, which may hold passwords. So only the number of the line is shown. */
void console_text_add_boot(Buffer *screen, const json_t *state, const char *late) {
        const char *outcome = json_text(state, "outcome"), *error = json_text(state, "error");
        const char *line = str_starts_with(error, "line ") ? error + strlen("line ") : "";
        const int digits = (int)strspn(line, "0123456789");
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        if (str_equals(outcome, "refused"))
                (void)buffer_append_string(&text,
                                           "the cloud-config was not applied: it is invalid, or could not be fetched");
        else if (str_equals(outcome, "failed"))
                (void)buffer_append_string(&text, "a part of the cloud-config has failed");
        else if (*late && !str_equals(late, "running") && !str_equals(late, "done"))
                (void)buffer_append_string(&text, "a command or package of the cloud-config has failed");
        else
                return;
        if (digits > 0)
                (void)buffer_printf(&text, " (line %.*s)", digits, line);
        (void)buffer_append_string(
                &text, ". Run \"faering boot status\" over ssh, or \"faering boot validate FILE\" on any computer.");
        console_text_add(screen, "Config:", buffer_string(&text) ?: "");
}
