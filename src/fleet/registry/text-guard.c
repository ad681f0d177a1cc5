/* Adds and removes the lines for old releases. */
#include "fleet/registry/text-guard.h"

#include "fleet/unit/application-keys.h"

/* Nothing creates these files. Their names are what an old release shows as the reason. */
#define ASSERTION "\nAssertPathExists=/run/faering/this-release-does-not-know-"
#define METADATA "\nMachineMetadata=" TEXT_GUARD_METADATA "=1\n"
#define GUARD(what) "\n[Unit]" ASSERTION what "\n[X-Fleet]" METADATA
#define PATHS_METADATA "\nMachineMetadata=" TEXT_GUARD_PATHS "=1\n"
#define LATER_GUARD(what) "\n[Unit]" ASSERTION what "\n[X-Fleet]" PATHS_METADATA GUARD("applications")

static const struct {
        const char *whole, *assertion;
} guards[] = {
        {LATER_GUARD("paths"), ASSERTION "paths\n"}, /* these three first, since they end like the last */
        {LATER_GUARD("recovery"), ASSERTION "recovery\n"}, {LATER_GUARD("store"), ASSERTION "store\n"},
        {GUARD("volumes"), ASSERTION "volumes\n"},         {GUARD("applications"), ASSERTION "applications\n"},
};

char *text_guard_add(const char *text) {
        _cleanup_string_list_ StringList volumes = {0};
        int keys = unit_text_has_application_keys(slice_from(text)), paths = unit_text_has_paths(slice_from(text));
        const int recovers = unit_text_has_recovery(slice_from(text)), stores = unit_text_has_store(slice_from(text));

        if (keys < 0 || paths < 0 || recovers < 0 || stores < 0 ||
            unit_text_volumes(slice_from(text), NULL, &volumes) < 0)
                return NULL;
        if (recovers)
                return str_printf("%s%s", text, LATER_GUARD("recovery"));
        if (stores)
                return str_printf("%s%s", text, LATER_GUARD("store"));
        if (paths || keys)
                return str_printf("%s%s", text, paths ? LATER_GUARD("paths") : GUARD("applications"));
        return str_printf("%s%s", text, volumes.length > 0 ? GUARD("volumes") : "");
}

bool text_guard_is_in(Slice text) {
        for (size_t i = 0; text.length > 0 && i < ARRAY_SIZE(guards); i++)
                if (memmem(text.data, text.length, guards[i].assertion, strlen(guards[i].assertion)))
                        return true;
        return false;
}

/* `line` has a line end on both sides, of which one stays. */
static void remove_line(char *text, const char *line) {
        char *at = strstr(text, line);
        const char *rest = at ? at + strlen(line) - 1 : NULL;

        if (at)
                memmove(at, rest, strlen(rest) + 1);
}

bool text_guard_remove(char *text) {
        for (size_t i = 0; i < ARRAY_SIZE(guards); i++)
                if (str_ends_with(text, guards[i].whole)) {
                        text[strlen(text) - strlen(guards[i].whole)] = '\0';
                        return true;
                }
        if (!text_guard_is_in(slice_from(text)))
                return false;
        /* An old release has made an instance of a guarded template, and has sorted the lines into their sections. */
        for (size_t i = 0; i < ARRAY_SIZE(guards); i++)
                remove_line(text, guards[i].assertion);
        remove_line(text, METADATA);
        remove_line(text, PATHS_METADATA);
        return true;
}
