/* Adds and removes the lines for old releases. */
#include "fleet/registry/text-guard.h"

#include "fleet/unit/fleet-options.h"

/* Nothing creates this file. Its name is what an old release shows as the reason. */
#define ASSERTION "\nAssertPathExists=/run/faering/this-release-does-not-know-volumes"
#define METADATA "\nMachineMetadata=" TEXT_GUARD_METADATA "=1"
#define GUARD "\n[Unit]" ASSERTION "\n[X-Fleet]" METADATA "\n"

char *text_guard_add(const char *text) {
        _cleanup_string_list_ StringList volumes = {0};

        if (unit_text_volumes(slice_from(text), NULL, &volumes) < 0)
                return NULL;
        return str_printf("%s%s", text, volumes.length > 0 ? GUARD : "");
}

bool text_guard_is_in(Slice text) {
        return text.length > 0 && memmem(text.data, text.length, ASSERTION "\n", strlen(ASSERTION "\n"));
}

/* `line` has a line end on both sides, of which one stays. */
static void remove_line(char *text, const char *line) {
        char *at = strstr(text, line);
        const char *rest = at ? at + strlen(line) - 1 : NULL;

        if (at)
                memmove(at, rest, strlen(rest) + 1);
}

bool text_guard_remove(char *text) {
        if (str_ends_with(text, GUARD)) {
                text[strlen(text) - strlen(GUARD)] = '\0';
                return true;
        }
        if (!text_guard_is_in(slice_from(text)))
                return false;
        /* An old release has made an instance of a guarded template, and has sorted the lines into their sections. */
        remove_line(text, ASSERTION "\n");
        remove_line(text, METADATA "\n");
        return true;
}
