/* Names each fact that could not be read. That is a problem if the fact may hide one, and else a note. */
#include "base/json.h"
#include "base/text.h"
#include "monitoring/status/judge.h"

#define ADVICE "Try again. If it lasts, look at the journals of faering-store and faering-fleet."

static bool may_hide_a_problem(Fact fact) {
        for (ProblemKind kind = 0; kind < PROBLEM_KIND_COUNT; kind++)
                if (problem_info(kind)->rests_on & FACT_BIT(fact))
                        return true;
        return false;
}

static void judge_unreadable(Judge *judge, Fact fact) {
        const FactInfo *info = fact_info(fact);
        _cleanup_free_ char *text =
                str_printf("The state of %s is not known: %s.", info->what, fact_reason(judge->facts, fact));

        judge->lacks_memory |= !text;
        if (!text)
                return;
        if (fact == FACT_ENTRANCE)
                judge_add_problem(judge, PROBLEM_ENTRANCE, "", take_ptr(text),
                                  strdup("Try \"faering entrance show\" on a voter."));
        else if (fact == FACT_BACKUP && fact_state(judge->facts, fact) == FACT_DAMAGED)
                judge_add_problem(
                        judge, PROBLEM_BACKUP, "", take_ptr(text),
                        strdup("The next backup writes it again. \"systemctl start faering-backup\" makes one now."));
        else if (fact == FACT_BACKUP)
                judge_add_problem(
                        judge, PROBLEM_BACKUP, "", take_ptr(text),
                        strdup("If a later release has written the note, use that release. Otherwise try again."));
        else if (fact == FACT_OFFSITE)
                judge_add_problem(judge, PROBLEM_OFFSITE, "", take_ptr(text), strdup(ADVICE));
        else if (may_hide_a_problem(fact))
                judge_add_problem(judge, PROBLEM_UNREADABLE, info->name, take_ptr(text), strdup(ADVICE));
        else
                judge_add_note(judge, "%s", text);
        if (fact == FACT_ENTRANCE) /* nothing says that the entrance itself fails */
                judge_amend_impact(judge, IMPACT_PERSON);
}

static const char *why_unanswered(const Judge *judge, Fact fact, const json_t *machine) {
        const Slice state = slice_from(json_text(machine, "state"));

        if (!judge->has_majority || slice_find_word(slice_from("up ill cordoned draining"), ' ', state) < 0)
                return "";
        return json_text(fact_failures(judge->facts, fact), json_text(machine, "id"));
}

const char *judge_why_unreached(const Judge *judge, const json_t *machine) {
        return why_unanswered(judge, FACT_USAGE, machine);
}

/* This is only a note, because a firewall may close fleet's port on purpose. */
static void note_unanswered(Judge *judge, const json_t *machine) {
        _cleanup_buffer_ Buffer lacking = BUFFER_INIT;
        _cleanup_free_ char *why = NULL;

        for (Fact fact = FACT_COUNT; fact-- > 0;) {
                if (!*why_unanswered(judge, fact, machine))
                        continue;
                text_list(&lacking, fact_info(fact)->what);
                if (!why)
                        why = machine_names_apply(&judge->names, why_unanswered(judge, fact, machine));
        }
        if (why)
                judge_add_note(judge, "This report lacks %s of %s: %s.", text_of(&lacking), json_text(machine, "name"),
                               why);
}

void judge_gaps(Judge *judge) {
        _cleanup_buffer_ Buffer explained = BUFFER_INIT;
        const json_t *machine;
        size_t i;

        for (Fact fact = FACT_FLEET + 1; fact < FACT_COUNT; fact++) { /* fleet is judged with the other daemons */
                const FactState state = fact_state(judge->facts, fact);

                if (state == FACT_WITHHELD)
                        judge_add_note(judge, "This report leaves out %s, which %s.", fact_info(fact)->what,
                                       fact_reason(judge->facts, fact));
                else if (state == FACT_UNREADABLE && !facts_are_expected(judge->facts))
                        text_list(&explained, fact_info(fact)->what);
                else if (state == FACT_UNREADABLE || state == FACT_DAMAGED)
                        judge_unreadable(judge, fact);
        }
        if (buffer_length(&explained) > 0 && judge->has_majority) /* otherwise the report says what works */
                judge_add_note(judge, "Until the store and fleet work, this report lacks: %s.", text_of(&explained));
        json_array_foreach (judge->machines, i, machine)
                note_unanswered(judge, machine);
}
