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

/* The problem of a machine that is down has the command that removes it. */
static const char *advise_on_missing(bool is_removed) {
        if (is_removed)
                return "It starts empty as soon as a machine can take it. \"faering cluster token\" prints the command "
                       "that adds one.";
        return "The instance returns with that machine. If you remove the machine, the instance starts empty on "
               "another.";
}

bool judge_missing_instance(Judge *judge, const json_t *trouble) {
        const char *unit = json_text(trouble, "unit");
        const json_t *volume = judge_find_spare_volume(judge, unit);
        _cleanup_buffer_ Buffer others = BUFFER_INIT;
        bool is_removed;

        if (!volume || !str_equals(json_text(trouble, "condition"), "waiting") ||
            !str_equals(json_text(volume, "state"), "away") || json_flag(volume, "present"))
                return false;
        is_removed = !json_find(judge->machines, "id", json_text(volume, "machine"));
        list_others(judge, volume, &others);
        judge_add_problem(judge, PROBLEM_INSTANCE, unit,
                          str_printf("%s is missing, because %s %s. Its service goes on, and has all its data on %s.",
                                     unit, is_removed ? "its machine" : copies_place(&judge->names, volume).text,
                                     is_removed ? "was removed" : "is away", text_of(&others)),
                          strdup(advise_on_missing(is_removed)));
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
