/* Version 1 has the file freezer.state. Version 2 takes the wish in cgroup.freeze, and reports in cgroup.events. */
#include "os/freezer.h"

#include <errno.h>

#include "os/file.h"

/* Whether one of the file's lines is `wanted`, or -errno. */
static int has_line(const char *folder, const char *file, const char *wanted) {
        _cleanup_free_ char *path = str_printf("%s/%s", folder, file);
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        int r = path ? file_read(path, FILE_SMALL_MAX, &text, NULL) : -ENOMEM;

        if (r < 0)
                return r == -ENODEV ? -ENOENT : r;
        return slice_find_word(buffer_text(&text), '\n', slice_from(wanted)) >= 0;
}

int freezer_state(const char *folder) {
        int thawed = has_line(folder, "cgroup.freeze", "0"), frozen;
        bool legacy = thawed == -ENOENT;

        if (legacy)
                thawed = has_line(folder, "freezer.state", "THAWED");
        if (thawed != 0)
                return thawed < 0 ? thawed : FREEZER_THAWED;
        frozen = legacy ? has_line(folder, "freezer.state", "FROZEN") : has_line(folder, "cgroup.events", "frozen 1");
        return frozen < 0 ? frozen : frozen ? FREEZER_FROZEN : FREEZER_FREEZING;
}

static int put(const char *folder, const char *file, const char *text) {
        _cleanup_free_ char *path = str_printf("%s/%s", folder, file);
        int r = path ? file_write(path, text) : -ENOMEM;

        return r == -ENODEV ? -ENOENT : r;
}

int freezer_set(const char *folder, bool frozen) {
        int r = put(folder, "cgroup.freeze", frozen ? "1" : "0");

        return r == -ENOENT ? put(folder, "freezer.state", frozen ? "FROZEN" : "THAWED") : r;
}
