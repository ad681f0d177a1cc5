/* Names the holder of each address of the entrance, and reports none, several, and what the machines complain of. */
#include "base/json.h"
#include "base/text.h"
#include "fleet/entrance/rules/address.h"
#include "monitoring/status/judge.h"

#define SEE_JOURNAL "\"faering fleet journal " ADDRESS_UNIT "\" shows what keepalived does."

static const char *join(const json_t *names, Buffer *to) {
        for (size_t i = 0; i < json_array_size(names); i++)
                text_list(to, json_item(names, i));
        return text_of(to);
}

static void judge_address(Judge *judge, const char *address, const json_t *summary) {
        const json_t *holders = json_object_get(summary, "holders"), *problems = json_object_get(summary, "problems");
        _cleanup_buffer_ Buffer names = BUFFER_INIT, awaited = BUFFER_INIT;

        if (json_array_size(holders) == 0)
                judge_add_problem(judge, PROBLEM_ENTRANCE, address,
                                  str_printf("No machine holds the address %s.", address), strdup(SEE_JOURNAL));
        else if (json_array_size(holders) > 1)
                judge_add_problem(
                        judge, PROBLEM_ENTRANCE, address,
                        str_printf("Several machines hold the address %s: %s.", address, join(holders, &names)),
                        strdup(SEE_JOURNAL));
        else if (str_equals(json_text(summary, "claim"), "due"))
                judge_add_problem(judge, PROBLEM_ENTRANCE, address,
                                  str_printf("%s has not claimed the address %s yet.", json_item(holders, 0), address),
                                  strdup("Its script may take 30 seconds."));
        else
                judge_add_note(judge, "%s holds the address %s.", json_item(holders, 0), address);
        for (size_t i = 0; i < json_array_size(problems); i++) {
                judge_add_problem(judge, PROBLEM_ENTRANCE, address,
                                  str_printf("The address %s: %s.", address, json_item(problems, i)), strdup(""));
                judge_amend_impact(judge, IMPACT_PERSON); /* an address without a holder is reported above */
        }
        if (*join(json_object_get(summary, "awaited"), &awaited))
                judge_add_note(judge, "Not ready for the address %s, while starting or on an older release: %s.",
                               address, text_of(&awaited));
}

void judge_entrance_addresses(Judge *judge) {
        const json_t *entrance = json_object_get(judge->facts, "entrance"), *summary;
        size_t i;

        json_array_foreach (json_object_get(entrance, "addresses"), i, summary) {
                const char *address = json_text(summary, "address");

                if (json_flag(summary, "trial"))
                        judge_add_note(judge,
                                       "\"faering entrance address add %s\" has not finished. If it was interrupted, "
                                       "run it again, or remove the address.",
                                       address);
                else if (json_array_size(json_object_get(entrance, "routes")) == 0)
                        judge_add_note(judge, "No machine holds the address %s, since nothing is published.", address);
                else
                        judge_address(judge, address, summary);
        }
}
