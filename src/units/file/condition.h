#pragma once
/*
 * Condition…= and Assert…= of [Unit] (systemd.unit(5)): what must hold when a unit is to start. This reads them; who runs the unit finds
 * out whether they hold.
 */
#include "base/str.h"
#include "units/file/unitfile.h"

typedef enum ConditionKind {
        CONDITION_ARCHITECTURE,
        CONDITION_CPUS,
        CONDITION_DIRECTORY_NOT_EMPTY,
        CONDITION_ENVIRONMENT,
        CONDITION_FILE_IS_EXECUTABLE,
        CONDITION_FILE_NOT_EMPTY,
        CONDITION_GROUP,
        CONDITION_HOST,
        CONDITION_KERNEL_COMMAND_LINE,
        CONDITION_KERNEL_VERSION,
        CONDITION_MEMORY,
        CONDITION_PATH_EXISTS,
        CONDITION_PATH_EXISTS_GLOB,
        CONDITION_PATH_IS_DIRECTORY,
        CONDITION_PATH_IS_MOUNT_POINT,
        CONDITION_PATH_IS_READ_WRITE,
        CONDITION_PATH_IS_SYMBOLIC_LINK,
        CONDITION_USER,
        CONDITION_UNKNOWN, /* one that only systemd can judge */
} ConditionKind;

typedef struct UnitCondition {
        ConditionKind kind;
        char *name; /* "ConditionPathExists" */
        char *value;
        bool assertion; /* a start fails without it; without a condition it is skipped */
        bool trigger;   /* '|': of those of its sort one is enough */
        bool negate;    /* '!' */
        TextPosition at;
} UnitCondition;

typedef struct UnitConditionList {
        UnitCondition *items;
        size_t length, capacity;
} UnitConditionList;

void unit_condition_list_deinit(UnitConditionList *list);

/* Whether an option of [Unit] is one. */
bool unit_condition_is_name(const char *name);

/* Adds one; `value` has its marks, and specifiers are replaced. An empty one takes away all conditions, or all assertions, before it.
 * -EINVAL: a path that is not absolute. -ENOMEM. */
int unit_condition_list_add(UnitConditionList *list, const char *name, const char *value, TextPosition at,
                            Error *error);
