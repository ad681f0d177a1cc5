/* Volume= with keys that work against it, and data that no Volume= keeps with its unit. */
#include <errno.h>

#include "fleet/unit/lint-internal.h"
#include "fleet/unit/run-mounts.h"

static bool is_kept(const UnitRequirements *requirements, const char *source) {
        for (size_t i = 0; i < requirements->volumes.length; i++)
                if (volume_contains(requirements->volumes.items[i], source))
                        return true;
        return false;
}

static int lint_source(const UnitRequirements *requirements, const char *source, const UnitOption *option,
                       LintReport *report) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        size_t before = report->length;
        int r;

        if (requirements->volumes.length > 0 && !is_kept(requirements, source) && !strchr(source, '$'))
                return lint_report_add(report, LINT_WARNING, option->name_at, strlen(option->name),
                                       "no Volume= names %s, so the unit starts even if that data is missing. To "
                                       "have it checked, add this line to [X-Fleet]: Volume=%s",
                                       source, source);
        if (!unit_may_move(requirements))
                return 0;
        run_mounts_describe(source, &text);
        if (!buffer_string(&text))
                return -ENOMEM;
        r = lint_report_add(report, LINT_WARNING, option->name_at, strlen(option->name), "%s", buffer_string(&text));
        if (report->length > before)
                report->items[before].leaves_data = true;
        return r;
}

static int warn_at(const UnitFile *file, const char *key, const char *text, LintReport *report) {
        const UnitOption *option = unitfile_next(file, "X-Fleet", key, NULL);

        return option ? lint_report_add(report, LINT_WARNING, option->name_at, strlen(key), "%s", text) : 0;
}

int lint_volumes(const UnitFile *file, LintReport *report) {
        _cleanup_unit_requirements_ UnitRequirements requirements = {0};
        _cleanup_run_mounts_ RunMounts mounts = {0};
        int r;

        /* without a name, so that specifiers stay on both sides */
        if (unit_requirements_read(file, NULL, &requirements) < 0 || run_mounts_find(file, &mounts) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < mounts.sources.length; i++) {
                r = lint_source(&requirements, mounts.sources.items[i], mounts.options[i], report);
                if (r < 0)
                        return r;
        }
        if (requirements.volumes.length == 0)
                return 0;
        r = warn_at(file, "MoveAfterFailures", "MoveAfterFailures= has no effect: a unit with Volume= never moves",
                    report);
        if (r < 0)
                return r;
        if (unitfile_next(file, "X-Fleet", "Overlap", NULL) && !requirements.no_overlap) {
                r = warn_at(file, "Overlap", "Overlap= has no effect: a unit with Volume= never runs on two machines",
                            report);
                if (r < 0)
                        return r;
        }
        return warn_at(file, "MachineOf",
                       "this unit cannot follow the one of MachineOf= to another machine. Unless that one has it "
                       "already, give it the same Volume=",
                       report);
}
