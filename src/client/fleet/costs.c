/* The words for the "outage" and the "lostSec" of docs/formats/recovery.md. */
#include "client/fleet/costs.h"

#include "base/json.h"
#include "client/fleet/copies.h"

static json_t *describe_time(const char *outage, uint64_t seconds) {
        if (str_equals(outage, "none"))
                return json_string("none");
        if (str_equals(outage, "role"))
                return json_string("until another instance takes over");
        if (str_equals(outage, "person"))
                return json_string("until you recover it");
        if (str_equals(outage, "machine"))
                return json_string("until the machine is back");
        return json_sprintf("%s plus its start", copies_span(seconds).text);
}

static json_t *describe_data(const json_t *cost) {
        if (json_flag(cost, "losesAll"))
                return json_string("all without a copy");
        if (json_amount(cost, "lostSec") == 0)
                return json_string(json_flag(cost, "reliesOnRole") ? "what it has not replicated" : "none");
        return json_sprintf("up to %s", copies_span(json_amount(cost, "lostSec")).text);
}

json_t *costs_describe(const json_t *cost, bool keeps_majority) {
        const bool is_spared = str_equals(json_text(cost, "outage"), "none") && !json_flag(cost, "needsMajority");
        const bool stays = keeps_majority || is_spared;
        const char *outage = stays ? json_text(cost, "outage") : "machine";
        json_auto_t *row = json_deep_copy(cost);
        json_t *texts = json_pack("{s:s, s:o, s:o}", "outage", outage, "time",
                                  describe_time(outage, json_amount(cost, "outageSec")), "data", describe_data(cost));

        return json_object_update_new(row, texts) < 0 ? NULL : take_ptr(row);
}
