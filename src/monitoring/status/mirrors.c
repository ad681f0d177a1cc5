/* What the report says of mirrors. It is silent about one only while the loss of either machine would cost nothing. */
#include "base/json.h"
#include "client/fleet/copies.h"
#include "monitoring/status/judge.h"

enum { NEARLY_FULL_PERCENT = 85 };

/* Takes `text` and `advice`. */
static void add_problem(Judge *judge, const json_t *volume, char *text, char *advice) {
        _cleanup_free_ char *with_ids = text;

        judge_add_problem(judge, PROBLEM_MIRROR, json_text(volume, "name"),
                          with_ids ? machine_names_apply(&judge->names, with_ids) : NULL, advice);
}

static void judge_change(Judge *judge, const json_t *volume, const char *group, const json_t *mirror) {
        const bool is_ending = str_equals(json_text(mirror, "state"), "ending");
        _cleanup_free_ char *why = machine_names_apply(&judge->names, json_text(mirror, "why"));

        if (is_ending && !json_flag(mirror, "stuck"))
                judge_add_note(judge, "The data of %s is leaving its mirror: %s.", group, why ?: "");
        else if (is_ending)
                add_problem(judge, volume, str_printf("The data of %s cannot leave its mirror: %s.", group, why ?: ""),
                            strdup("It goes on when that is settled."));
        else
                add_problem(judge, volume, str_printf("The data of %s is not mirrored yet: %s.", group, why ?: ""),
                            strdup(json_flag(mirror, "stuck")
                                           ? "It goes on when that is settled. Until then, only its copies protect it."
                                           : "Until it is, only its copies protect it."));
}

static const char *advise_on_lone(const json_t *volume, const json_t *mirror) {
        if (judge_is_data_lost(volume)) /* the problem of its disk says what to do */
                return "";
        if (json_flag(mirror, "busy"))
                return "That ends by itself.";
        return "After 15 minutes, another voter becomes the partner if one has the room and can run the services.";
}

static void judge_alone(Judge *judge, const json_t *volume, const char *group, const json_t *mirror) {
        add_problem(judge, volume,
                    str_printf("The mirror of %s is alone, so only %s has its last writes: %s.", group,
                               json_text(mirror, "home"), json_text(mirror, "why")),
                    strdup(advise_on_lone(volume, mirror)));
}

static void judge_room(Judge *judge, const json_t *volume, const char *group, const json_t *mirror) {
        const uint64_t size = json_amount(mirror, "bytes"), used = json_amount(mirror, "usedBytes");

        if (size == 0 || used < size / 100 * NEARLY_FULL_PERCENT)
                return;
        judge_add_problem(
                judge, PROBLEM_MIRROR_FULL, json_text(volume, "name"),
                str_printf("The mirror of %s is nearly full: %s of %s are used.", group, copies_size(used).text,
                           copies_size(size).text),
                strdup("Deploy with a larger --mirror, or delete data. Once it is full, its services cannot write."));
}

/* The volumes of a group that have the same state are reported once. */
void judge_mirror(Judge *judge, const json_t *volume, const char *group, json_t *spoken) {
        const json_t *mirror = json_object_get(volume, "mirror");
        const char *state = json_text(mirror, "state"), *why = json_text(mirror, "why");
        _cleanup_free_ char *key = str_printf(
                "%s %s",
                *json_text(mirror, "name") ? json_text(mirror, "name") : json_item(json_object_get(volume, "group"), 0),
                state);

        if (!mirror || !key || json_object_get(spoken, key) || !judge->has_majority)
                return;
        judge->lacks_memory |= json_object_set(spoken, key, json_true()) < 0;
        if (str_equals(state, "preparing") || str_equals(state, "ending")) {
                judge_change(judge, volume, group, mirror);
                return;
        }
        if (str_equals(state, "waiting"))
                add_problem(judge, volume, str_printf("The mirror of %s is not in use: %s.", group, why), strdup(""));
        else if (str_equals(state, "alone"))
                judge_alone(judge, volume, group, mirror);
        else if (*why)
                add_problem(judge, volume,
                            str_printf("The mirror of %s has all writes on %s, but %s.", group,
                                       json_text(mirror, "partner"), why),
                            strdup("This is normal for a moment after a deploy. Otherwise remove that cause."));
        else
                judge_add_note(judge,
                               "The data of %s is mirrored on %s and %s, so losing either costs no synced write.",
                               group, machine_names_label(&judge->names, json_text(mirror, "home")).text,
                               machine_names_label(&judge->names, json_text(mirror, "partner")).text);
        judge_room(judge, volume, group, mirror);
}

void judge_mirrors_aside(Judge *judge) {
        const json_t *machine;
        size_t i;

        json_array_foreach (judge->machines, i, machine) {
                const json_t *usage = json_object_get(json_object_get(judge->facts, "usage"), json_text(machine, "id"));
                const json_t *offer = json_object_get(usage, "mirror");

                if (*json_text(offer, "aside"))
                        judge_add_note(judge,
                                       "%s keeps a half of a mirror that was given up, in %s%s. It may have writes "
                                       "that were lost. Delete that folder when you no longer need them.",
                                       json_text(machine, "name"), json_text(offer, "aside"),
                                       json_amount(offer, "asideCount") > 1 ? ", and more beside it" : "");
        }
}
