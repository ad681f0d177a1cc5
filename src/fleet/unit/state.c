/* Reads a unit's state from the answers of fleet's API. registry/records.c has the form that the store keeps. */
#include "fleet/unit/state.h"

#include "base/json.h"

StateRecord state_record_borrow(const json_t *row) {
        const bool is_instance = json_object_get(row, "stateHash");

        return (StateRecord){
                .load = json_string_value(json_object_get(row, "load")) ?: "loaded", /* 0.3.0 does not always say */
                .active = json_text(row, "active"),
                .sub = json_text(row, "sub"),
                .hash = json_text(row, is_instance ? "stateHash" : "hash"),
                .text = json_text(row, is_instance ? "why" : "text"),
                .launched = json_flag(row, "launched"),
                .health = json_text(row, "health"),
                .health_text = json_text(row, "healthText"),
                .progress = json_text(row, "progress"),
                .ended = json_text(row, "ended"),
                .retries = json_amount(row, "retries"),
                .restarts = json_amount(row, "restarts"),
                .is_crashing = json_flag(row, "crashing"),
                .was_cut_off = json_flag(row, "cutOff"),
                .memory_kills = json_amount(row, "memoryKills"),
                .memory_killed = json_amount(row, "memoryKilled"),
                .interrupted = json_flag(row, "interrupted"),
                .closed_port = (uint16_t)json_amount(row, "closedPort"),
                .young = json_flag(row, "young"),
                .spares_runs = json_flag(row, "sparesRuns"),
                .triggered = json_amount(row, "triggered"),
                .awaits = "",
                .since = json_amount(row, "since"),
                .address = "",
                .roles = json_text(row, "roles"),
                .role_weight = json_count(row, "roleWeight"),
        };
}

bool state_holds_role(const StateRecord *state, const char *role) {
        return state->role_weight > 0 && slice_find_word(slice_from(state->roles), ' ', slice_from(role)) >= 0;
}
