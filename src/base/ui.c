/* Formats the texts for a Ui. */
#include "base/ui.h"

#include <errno.h>

#include "base/buffer.h"

void ui_write(const Ui *ui, UiKind kind, const char *format, ...) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        va_list args;

        va_start(args, format);
        (void)buffer_vprintf(&text, format, args);
        va_end(args);
        if (buffer_failed(&text) || !buffer_string(&text))
                ui->write(ui, UI_PROBLEM, "out of memory");
        else
                ui->write(ui, kind, buffer_string(&text));
}

int ui_check(const Ui *ui, int r, const Error *error) {
        if (r >= 0)
                return 0;
        if (r == -ENOMEM)
                return ui_fail(ui, "out of memory");
        return ui_fail(ui, "%s", *error->text ? error->text : strerror(-r));
}
