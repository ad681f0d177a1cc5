/* What the report says of roles: those that no instance holds, and machines whose containers do not reach the holder. */
#include "app/model/names.h"
#include "base/json.h"
#include "base/shell-word.h"
#include "base/text.h"
#include "monitoring/status/judge.h"
#include "monitoring/status/report.h"

static bool is_vacant(const json_t *role) {
        return json_array_size(json_object_get(role, "vacantIn")) > 0;
}

/* Each machine checks the instances by itself, and tells its results together with the state of its tunnel. */
static const json_t *role_as_seen(const json_t *tunnel, const char *name) {
        return json_object_get(json_object_get(tunnel, "roles"), name);
}

static bool is_reached_somewhere(const json_t *facts, const char *name) {
        const json_t *tunnel;
        const char *id;

        json_object_foreach (json_object_get(facts, "tunnels"), id, tunnel)
                if (role_as_seen(tunnel, name) && !is_vacant(role_as_seen(tunnel, name)))
                        return true;
        return false;
}

json_t *report_list_missing_a_holder(const json_t *facts) {
        json_auto_t *found = json_array();
        json_t *machine;
        size_t i;

        json_array_foreach (json_object_get(json_object_get(facts, "network"), "machines"), i, machine) {
                const json_t *tunnel = json_object_get(json_object_get(facts, "tunnels"), json_text(machine, "id")),
                             *role;
                bool misses_one = false;
                const char *name;

                json_object_foreach (json_object_get(tunnel, "roles"), name, role)
                        misses_one |=
                                is_vacant(role) && !json_flag(role, "forStatus") && is_reached_somewhere(facts, name);
                if (misses_one && json_array_append(found, machine) < 0)
                        return NULL;
        }
        return take_ptr(found);
}

static void advise_on_log(const Judge *judge, const char *unit, Buffer *to) {
        for (size_t i = 0; i < judge->services.length; i++) {
                const char *entry = judge->services.items[i], *slash = strchr(entry, '/');
                _cleanup_free_ char *app = slash ? slice_dup((Slice){entry, (size_t)(slash - entry)}) : NULL;

                if (!app || strncmp(unit, app_unit_pattern(app, slash + 1).text, strcspn(unit, "@") + 1) != 0)
                        continue;
                (void)buffer_printf(to, "\"faering app logs %s %s\" shows their logs.", shell_word(app).text,
                                    shell_word(slash + 1).text);
                return;
        }
        (void)buffer_printf(to, "\"faering fleet status %s\" shows the last log lines of one.", shell_word(unit).text);
}

static void report_vacancy(Judge *judge, const char *name, const json_t *role) {
        const bool is_held_elsewhere = json_array_size(json_object_get(role, "holders")) > 0;
        _cleanup_buffer_ Buffer advice = BUFFER_INIT;

        advise_on_log(judge, json_text(role, "unit"), &advice);
        judge_add_problem(
                judge, PROBLEM_ROLE, name,
                str_printf("No instance holds the role %s%s%s, so that name refuses connections: none passes "
                           "the check %s.",
                           name, is_held_elsewhere ? " in the network " : "",
                           is_held_elsewhere ? json_item(json_object_get(role, "vacantIn"), 0) : "",
                           json_text(role, "check")),
                str_printf("After a fault, that lasts until another instance has taken over. %s", text_of(&advice)));
}

/* An instance that is in trouble has a problem of its own, which says more. */
static void report_status_role(Judge *judge, const char *name, const json_t *role) {
        _cleanup_buffer_ Buffer advice = BUFFER_INIT;
        const json_t *trouble;
        size_t i;

        json_array_foreach (json_object_get(judge->fleet, "troubles"), i, trouble)
                if (judge_is_same_service(json_text(role, "unit"), json_text(trouble, "unit")))
                        return;
        advise_on_log(judge, json_text(role, "unit"), &advice);
        judge_add_problem(judge, PROBLEM_ROLE, name,
                          str_printf("No instance passes the check %s, which is %s. That alone interrupts nothing.",
                                     name, json_text(role, "check")),
                          buffer_steal_string(&advice, NULL));
        judge_amend_impact(judge, IMPACT_PERSON);
}

/* The store has a holder for the role. If no machine reaches that one, it has just failed. */
static void judge_reach(Judge *judge, const char *name) {
        _cleanup_buffer_ Buffer machines = BUFFER_INIT;
        const json_t *tunnel, *role = NULL;
        const char *id;

        json_object_foreach (json_object_get(judge->facts, "tunnels"), id, tunnel)
                if (is_vacant(role_as_seen(tunnel, name))) {
                        role = role_as_seen(tunnel, name);
                        text_list(&machines, id);
                }
        if (!role)
                return;
        if (!is_reached_somewhere(judge->facts, name)) {
                report_vacancy(judge, name, role);
                return;
        }
        judge_add_problem(
                judge, PROBLEM_ROLE, name,
                str_printf("Containers on %s cannot reach the role %s, because the check %s fails from there.",
                           text_of(&machines), name, json_text(role, "check")),
                strdup("\"journalctl -u faering-fleet\" on such a machine says why the check fails."));
}

void judge_roles(Judge *judge) {
        const char *older = json_text(judge->fleet, "withoutRoles"), *name;
        const json_t *role;

        if (!judge->has_majority || !json_flag(judge->fleet, "current"))
                return;
        json_object_foreach (json_object_get(judge->fleet, "roles"), name, role)
                if (*older)
                        judge_add_problem(judge, PROBLEM_ROLE, name,
                                          str_printf("Containers on %s cannot reach the role %s, because that "
                                                     "machine's release has no roles.",
                                                     older, name),
                                          str_printf("Upgrade %s.", older));
                else if (is_vacant(role) && json_flag(role, "forStatus"))
                        report_status_role(judge, name, role);
                else if (is_vacant(role))
                        report_vacancy(judge, name, role);
                else if (!json_flag(role, "forStatus"))
                        judge_reach(judge, name);
}
