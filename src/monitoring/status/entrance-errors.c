/*
 * Reports the names that the entrance has closed, and those for which a machine's entrance keeps giving errors.
 * fleet/entrance/rules/faults.c has decided the latter there.
 */
#include "base/json.h"
#include "base/shell-word.h"
#include "base/text.h"
#include "fleet/entrance/rules/route.h"
#include "monitoring/status/judge.h"

/* Whether a problem names the host, or one of its instances. */
static bool is_reported(const Judge *judge, const json_t *routes, const char *host) {
        const json_t *problem, *route;
        size_t i, k;

        json_array_foreach (judge->problems, i, problem) {
                const char *subject = json_text(problem, "subject");

                if (problem_is(problem, PROBLEM_ENTRANCE) && str_equals(subject, host))
                        return true;
                json_array_foreach (routes, k, route)
                        if (str_equals(json_text(route, "host"), host) &&
                            json_find(json_object_get(route, "backends"), "unit", subject))
                                return true;
        }
        return false;
}

static void judge_closed(Judge *judge, const json_t *entrance) {
        const json_t *limit;
        const char *host;

        json_object_foreach (json_object_get(json_object_get(entrance, "settings"), "limits"), host, limit) {
                _cleanup_buffer_ Buffer commands = BUFFER_INIT;

                if (!entrance_find_passthrough(json_object_get(entrance, "routes"), host))
                        continue;
                entrance_advise_opening(host, limit, &commands);
                judge_add_problem(judge, PROBLEM_ENTRANCE, host,
                                  str_printf("The entrance refuses all visitors of %s, since it cannot apply a limit "
                                             "or a password to a name with passthrough.",
                                             host),
                                  str_printf("Publish the name without passthrough, or open it to all with %s.",
                                             text_of(&commands)));
        }
}

void judge_entrance_errors(Judge *judge) {
        const json_t *entrance = json_object_get(judge->facts, "entrance"), *machine, *reason;
        const char *host;
        size_t i;

        judge_closed(judge, entrance);
        json_array_foreach (json_object_get(entrance, "machines"), i, machine)
                json_object_foreach (json_object_get(machine, "errors"), host, reason)
                        if (!is_reported(judge, json_object_get(entrance, "routes"), host))
                                judge_add_problem(
                                        judge, PROBLEM_ENTRANCE, host,
                                        str_printf("Visitors of %s keep getting errors: %s.", host,
                                                   json_as_text(reason)),
                                        str_printf("\"faering entrance logs %s\" shows them.", shell_word(host).text));
}
