#include "units/file/condition.h"

#include <errno.h>

#include "base/array.h"

/* Each name stands behind "Condition" and behind "Assert". */
static const struct {
        const char *name;
        ConditionKind kind;
        bool path;
} kinds[] = {
        {"Architecture", CONDITION_ARCHITECTURE, false},
        {"CPUs", CONDITION_CPUS, false},
        {"DirectoryNotEmpty", CONDITION_DIRECTORY_NOT_EMPTY, true},
        {"Environment", CONDITION_ENVIRONMENT, false},
        {"FileIsExecutable", CONDITION_FILE_IS_EXECUTABLE, true},
        {"FileNotEmpty", CONDITION_FILE_NOT_EMPTY, true},
        {"Group", CONDITION_GROUP, false},
        {"Host", CONDITION_HOST, false},
        {"KernelCommandLine", CONDITION_KERNEL_COMMAND_LINE, false},
        {"KernelVersion", CONDITION_KERNEL_VERSION, false},
        {"Memory", CONDITION_MEMORY, false},
        {"PathExists", CONDITION_PATH_EXISTS, true},
        {"PathExistsGlob", CONDITION_PATH_EXISTS_GLOB, true},
        {"PathIsDirectory", CONDITION_PATH_IS_DIRECTORY, true},
        {"PathIsMountPoint", CONDITION_PATH_IS_MOUNT_POINT, true},
        {"PathIsReadWrite", CONDITION_PATH_IS_READ_WRITE, true},
        {"PathIsSymbolicLink", CONDITION_PATH_IS_SYMBOLIC_LINK, true},
        {"User", CONDITION_USER, false},
};

static void condition_deinit(UnitCondition *condition) {
        free(condition->name);
        free(condition->value);
}

void unit_condition_list_deinit(UnitConditionList *list) {
        for (size_t i = 0; i < list->length; i++)
                condition_deinit(&list->items[i]);
        free(list->items);
        *list = (UnitConditionList){0};
}

bool unit_condition_is_name(const char *name) {
        return str_starts_with(name, "Condition") || str_starts_with(name, "Assert");
}

static void take_away(UnitConditionList *list, bool assertions) {
        size_t kept = 0;

        for (size_t i = 0; i < list->length; i++)
                if (list->items[i].assertion == assertions)
                        condition_deinit(&list->items[i]);
                else
                        list->items[kept++] = list->items[i];
        list->length = kept;
}

/* '|' and then '!', each with blanks behind it. */
static bool take_mark(const char **value, char mark) {
        if (**value != mark)
                return false;
        *value += 1;
        *value += strspn(*value, " \t");
        return true;
}

int unit_condition_list_add(UnitConditionList *list, const char *name, const char *value, TextPosition at,
                            Error *error) {
        bool assertion = str_starts_with(name, "Assert"), path = false;
        const char *subject = name + strlen(assertion ? "Assert" : "Condition");
        UnitCondition one = {.kind = CONDITION_UNKNOWN, .assertion = assertion, .at = at};

        if (!*value) {
                take_away(list, assertion);
                return 0;
        }
        one.trigger = take_mark(&value, '|');
        one.negate = take_mark(&value, '!');
        for (size_t i = 0; i < ARRAY_SIZE(kinds); i++)
                if (str_equals(subject, kinds[i].name)) {
                        one.kind = kinds[i].kind;
                        path = kinds[i].path;
                }
        if (path && *value != '/')
                return error_set(error, -EINVAL, "\"%s\" is not an absolute path", value);
        if (array_reserve(&list->items, &list->capacity, list->length + 1) < 0)
                return -ENOMEM;
        one.name = strdup(name);
        one.value = strdup(value);
        if (!one.name || !one.value) {
                condition_deinit(&one);
                return -ENOMEM;
        }
        list->items[list->length++] = one;
        return 0;
}
