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

static const char *choose_guard(const UnitRequirements *requirements) {
        if (requirements->copying.recover_after > 0)
                return LATER_GUARD("recovery");
        if (requirements->uses_store)
                return LATER_GUARD("store");
        if (requirements->paths.length > 0)
                return LATER_GUARD("paths");
        if (unit_application_key(requirements))
                return GUARD("applications");
        return requirements->volumes.length > 0 && !requirements->global ? GUARD("volumes") : "";
}

char *text_guard_add(const char *text) {
        _cleanup_unit_requirements_ UnitRequirements requirements = {0};

        if (unit_text_requirements(slice_from(text), &requirements) < 0)
                return NULL;
        return str_printf("%s%s", text, choose_guard(&requirements));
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
