/* Reports the starts that visitors have to wait for: those of the entrance, and those of a name's only instances. */
#include "base/json.h"
#include "base/own-units.h"
#include "base/shell-word.h"
#include "base/text.h"
#include "monitoring/status/judge.h"

#define ENDS_BY_ITSELF "This problem ends when it is ready."

static void judge_entrance_start(Judge *judge) {
        const json_t *entrance = json_object_get(judge->facts, "entrance");
        const json_t *machines = json_object_get(entrance, "machines");

        if (json_array_size(json_object_get(entrance, "routes")) == 0)
                return;
        if (json_find(machines, "state", "serving") || !json_find(machines, "state", "starting"))
                return;
        judge_add_problem(judge, PROBLEM_STARTING, ENTRANCE_UNIT,
                          strdup("No published name is served yet, since the entrance is still starting."),
                          strdup("\"faering fleet status " ENTRANCE_UNIT "\" says more. " ENDS_BY_ITSELF));
}

static char *describe(const Judge *judge, const json_t *row) {
        const char *name = json_text(row, "name"), *machine = json_text(row, "machine"), *why = json_text(row, "why");
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        if (*name == ':')
                (void)buffer_printf(&text, "The published port %s", name + 1);
        else
                (void)buffer_printf(&text, "The name %s", name);
        (void)buffer_printf(&text, " is not served yet, since %s is still starting", json_text(row, "unit"));
        if (*machine)
                (void)buffer_printf(&text, " on %s", machine_names_label(&judge->names, machine).text);
        if (*why)
                (void)buffer_printf(&text, ": %s", why);
        if (!str_ends_with(why, "."))
                (void)buffer_append_byte(&text, '.');
        return buffer_steal_string(&text, NULL);
}

static char *advise(const json_t *row) {
        const char *app = json_text(row, "application");

        if (*app)
                return str_printf("\"faering app ps %s\" says more. " ENDS_BY_ITSELF, shell_word(app).text);
        return str_printf("\"faering fleet status %s\" says more. " ENDS_BY_ITSELF,
                          shell_word(json_text(row, "unit")).text);
}

void judge_starts(Judge *judge) {
        const json_t *row;
        size_t i;

        if (!judge->has_majority || !json_flag(judge->fleet, "current")) /* an old state may have ended long ago */
                return;
        judge_entrance_start(judge);
        json_array_foreach (json_object_get(judge->fleet, "unserved"), i, row)
                judge_add_problem(judge, PROBLEM_STARTING, json_text(row, "unit"), describe(judge, row), advise(row));
}
