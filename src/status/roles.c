/* What the report says of roles: those that no instance holds, and machines that do not know their names. */
#include "base/json.h"
#include "base/shell-word.h"
#include "status/judge.h"

void judge_roles(Judge *judge) {
        const char *older = json_text(judge->fleet, "withoutRoles"), *name;
        const json_t *role;

        if (!judge->has_majority || !json_flag(judge->fleet, "current"))
                return;
        json_object_foreach (json_object_get(judge->fleet, "roles"), name, role)
                if (*older)
                        judge_add_problem(judge, "role", name,
                                          str_printf("Containers on %s cannot reach the role %s, because that "
                                                     "machine's release has no roles.",
                                                     older, name),
                                          str_printf("Upgrade %s.", older));
                else if (!json_flag(role, "optional") && json_array_size(json_object_get(role, "holders")) == 0)
                        judge_add_problem(judge, "role", name,
                                          str_printf("No instance holds the role %s, so that name refuses connections: "
                                                     "none passes the check %s.",
                                                     name, json_text(role, "check")),
                                          str_printf("After a fault, that lasts until another instance has taken over. "
                                                     "\"faering fleet status %s\" shows the last log lines of one.",
                                                     shell_word(json_text(role, "unit")).text));
}
