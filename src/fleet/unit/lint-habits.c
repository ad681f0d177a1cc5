/* Lines that work in a shell script or a Compose file, and that mean something else in a unit file. */
#include <errno.h>

#include "fleet/unit/docker-call.h"
#include "fleet/unit/lint-internal.h"
#include "units/file/name.h"
#include "units/file/word.h"

static bool is_listed(const char *list, Slice word) {
        return slice_find_word(slice_from(list), ' ', word) >= 0;
}

/* Where `text` first stands in the value, or the value's beginning if that is not on its first line. */
static TextPosition position_of(const UnitOption *option, const char *text) {
        const char *found = strstr(option->value, text);
        TextPosition at = option->value_at;

        if (found && (size_t)(found - option->value) < strcspn(option->value, "\n"))
                at.column += (uint32_t)(str_width(option->value) - str_width(found));
        return at;
}

/* ---- comments ---- */

/* In commands and descriptions a word may well begin with "#", so there it takes a blank after it. In a command, a
 * semicolon begins the next command. */
static const char *find_comment(const UnitOption *option, const char *value) {
        bool is_command = str_starts_with(option->name, "Exec"), is_prose = str_equals(option->name, "Description");
        char quote = '\0';

        for (const char *c = value; *c; c++) {
                bool begins_word = c == value || c[-1] == ' ' || c[-1] == '\t';
                bool ends_word = c[1] == '\0' || c[1] == ' ';

                if (*c == '\\' && c[1])
                        c++;
                else if (quote)
                        quote = *c == quote ? '\0' : quote;
                else if (!is_prose && (*c == '"' || *c == '\''))
                        quote = *c;
                else if (begins_word && (is_command || is_prose ? *c == '#' && ends_word : *c == '#' || *c == ';'))
                        return c;
        }
        return NULL;
}

/* ---- names ---- */

static bool names_units(const char *section, const char *key) {
        if (str_equals(section, "Unit"))
                return is_listed("After Before BindsTo BindTo Conflicts JoinsNamespaceOf OnFailure OnSuccess PartOf "
                                 "PropagatesReloadTo PropagatesStopTo ReloadPropagatedFrom Requires Requisite "
                                 "StopPropagatedFrom Upholds Wants",
                                 slice_from(key));
        if (str_equals(section, "Install"))
                return is_listed("Also RequiredBy UpheldBy WantedBy", slice_from(key));
        if (str_equals(section, "X-Fleet"))
                return is_listed("Avoids Conflicts Replaces X-Conflicts", slice_from(key));
        return is_listed("Service Sockets Unit", slice_from(key));
}

static bool lacks_type(const char *name, bool is_glob) {
        const char *dot = strrchr(name, '.');

        if (!*name || str_ends_with(name, "%n") || str_equals(name, "%i") || str_equals(name, "%I"))
                return false;
        if (is_glob && (str_ends_with(name, "*") || strpbrk(dot ?: "", "*?[")))
                return false;
        return !dot || !unit_type_is_valid(slice_from(dot + 1));
}

static int check_names(const char *section, const UnitOption *option, Slice value, LintReport *report) {
        _cleanup_string_list_ StringList names = {0};
        bool is_glob = str_equals(section, "X-Fleet");

        if (word_split(value, WORD_ESCAPES_KEEP, &names, NULL) == -ENOMEM)
                return -ENOMEM;
        for (size_t i = 0; i < names.length; i++) {
                const char *name = names.items[i];
                const char *type = str_equals(section, "Install") || str_starts_with(name, "network") ? "target"
                                   : str_equals(option->name, "Sockets")                              ? "socket"
                                                                                                      : "service";

                if (lacks_type(name, is_glob) &&
                    lint_report_add(report, LINT_WARNING, position_of(option, name), str_width(name),
                                    "\"%s\" in %s= %s: a unit's name ends with its type, as in %s.%s", name,
                                    option->name, is_glob ? "matches no unit" : "is ignored", name, type) < 0)
                        return -ENOMEM;
        }
        return 0;
}

int lint_habits_option(const char *section, const UnitOption *option, LintReport *report) {
        _cleanup_buffer_ Buffer joined = BUFFER_INIT;
        const char *value, *comment;

        if (unitfile_join_value(option->value, &joined) < 0 || !buffer_string(&joined))
                return -ENOMEM;
        value = buffer_string(&joined);
        comment = str_starts_with(value, "exec:") ? NULL : find_comment(option, value); /* a shell runs that check */
        if (comment &&
            lint_report_add(report, LINT_WARNING, position_of(option, comment), str_width(comment),
                            "this is part of the value of %s=, not a comment; a comment needs a line of its own",
                            option->name) < 0)
                return -ENOMEM;
        if (!names_units(section, option->name))
                return 0;
        return check_names(section, option, (Slice){value, comment ? (size_t)(comment - value) : strlen(value)},
                           report);
}

/* ---- limits ---- */

/* Whether the unit runs a container without a limit of its own. */
typedef struct Unlimited {
        bool memory, cpu;
} Unlimited;

static int read_limits(void *userdata, const UnitOption *line, const StringList *words, const DockerCall *call) {
        Unlimited *unlimited = userdata, own = {true, true};
        size_t at = call->arguments;
        DockerOption option;

        (void)line;
        if (!is_listed("run create", slice_from(call->verb)) || !docker_call_is_executed(words, call))
                return 0;
        while (docker_call_next_option(words, call, &at, &option)) {
                own.memory &= !is_listed("m --memory", option.name);
                own.cpu &= !is_listed("--cpus --cpu-quota", option.name);
        }
        unlimited->memory |= own.memory;
        unlimited->cpu |= own.cpu;
        return 0;
}

static int note_limit(const UnitFile *file, const char *key, const char *what, const char *flag, LintReport *report) {
        const UnitOption *option = unitfile_next(file, "Service", key, NULL);

        if (!option || !*option->value || str_equals(option->value, "infinity"))
                return 0;
        return lint_report_add(
                report, LINT_NOTE, option->name_at, strlen(key),
                "%s= reserves %s on the machine, but does not limit the container, which the engine runs "
                "outside the unit; to limit it, give docker run the option %s",
                key, what, flag);
}

int lint_container_limits(const UnitFile *file, LintReport *report) {
        Unlimited unlimited = {0};

        if (docker_calls_find(file, read_limits, &unlimited) < 0 ||
            (unlimited.memory && note_limit(file, "MemoryMax", "memory", "--memory", report) < 0) ||
            (unlimited.cpu && note_limit(file, "CPUQuota", "CPUs", "--cpus", report) < 0))
                return -ENOMEM;
        return 0;
}
