/* What the report says of instances that hold the same data: one that is missing, and data that has no copy. */
#include "client/fleet/same-data.h"

#include "base/text.h"
#include "client/fleet/copies.h"
#include "monitoring/status/judge.h"

static const json_t *volumes_of(const Judge *judge) {
        return json_object_get(json_object_get(judge->facts, "volumes"), "volumes");
}

const json_t *judge_find_spare_volume(const Judge *judge, const char *unit) {
        const json_t *volume;
        size_t i;

        json_array_foreach (volumes_of(judge), i, volume)
                if (volume_is_spare(volume, NULL) && json_has_text(json_object_get(volume, "users"), unit))
                        return volume;
        return NULL;
}

static void list_others(const Judge *judge, const json_t *volume, Buffer *to) {
        const json_t *machines = json_object_get(volume, "alsoOn");

        for (size_t i = 0; i < json_array_size(machines); i++)
                text_list(to, machine_names_label(&judge->names, json_item(machines, i)).text);
}

typedef enum Absence { ABSENCE_NONE, ABSENCE_AWAY, ABSENCE_REMOVED, ABSENCE_CORDONED } Absence;

static Absence absence_of(const Judge *judge, const json_t *volume) {
        const json_t *home = json_find(judge->machines, "id", json_text(volume, "machine"));
        const char *state = json_text(home, "state");

        if (str_equals(json_text(volume, "state"), "away") && !json_flag(volume, "present"))
                return home ? ABSENCE_AWAY : ABSENCE_REMOVED;
        return str_equals(state, "cordoned") || str_equals(state, "draining") ? ABSENCE_CORDONED : ABSENCE_NONE;
}

/* The problem of a machine that is down has the command that removes it. A heap string; NULL without memory. */
static char *advise_on_missing(Absence absence, const char *machine) {
        if (absence == ABSENCE_CORDONED)
                return str_printf("\"faering machine uncordon %s\" lets it start again.", machine);
        if (absence == ABSENCE_REMOVED)
                return strdup("It starts empty as soon as a machine can take it. \"faering cluster token\" prints the "
                              "command that adds one.");
        return strdup("The instance returns with that machine. If you remove the machine, the instance starts empty on "
                      "another.");
}

bool judge_missing_instance(Judge *judge, const json_t *trouble) {
        static const char *const phrases[] = {
                [ABSENCE_AWAY] = "is away", [ABSENCE_REMOVED] = "was removed", [ABSENCE_CORDONED] = "is cordoned"};
        const char *unit = json_text(trouble, "unit");
        const json_t *volume = judge_find_spare_volume(judge, unit);
        const Absence absence = volume ? absence_of(judge, volume) : ABSENCE_NONE;
        _cleanup_buffer_ Buffer others = BUFFER_INIT;

        if (absence == ABSENCE_NONE || !str_equals(json_text(trouble, "condition"), "waiting"))
                return false;
        list_others(judge, volume, &others);
        judge_add_problem(
                judge, PROBLEM_INSTANCE, unit,
                str_printf("An instance of %.*s@.service is missing, because %s %s. The service goes on, and "
                           "has all its data on %s.",
                           (int)strcspn(unit, "@"), unit,
                           absence == ABSENCE_REMOVED ? "its machine" : copies_place(&judge->names, volume).text,
                           phrases[absence], text_of(&others)),
                advise_on_missing(absence, copies_place(&judge->names, volume).text));
        return true;
}

void judge_uncopied_same_data(Judge *judge) {
        json_auto_t *titles = json_object();
        _cleanup_buffer_ Buffer list = BUFFER_INIT;
        const json_t *volume;
        size_t i;

        json_array_foreach (volumes_of(judge), i, volume)
                if (volume_has_same_data(volume) && !json_is_object(json_object_get(volume, "copy")))
                        judge->lacks_memory |= json_object_set(titles, volume_title(volume), json_true()) < 0;
        copies_join(titles, &list);
        if (json_object_size(titles) > 0)
                judge_add_note(judge,
                               "Data that has no copy to undo a mistake, which would reach all its instances: %s.",
                               text_of(&list));
}
