/* Joins the machines' reports on the addresses: who holds each, and what is wrong. Commands and the status show this. */
#include "base/json.h"
#include "fleet/entrance/rules/address.h"

/* The report of a machine on which the entrance does not run may be from before a reboot. */
static const json_t *report_of(const json_t *machine, const json_t *reports) {
        const char *state = json_text(machine, "state");

        if (!str_equals(state, "serving") && !str_equals(state, "failed"))
                return NULL;
        return json_object_get(reports, json_text(machine, "id"));
}

static void add(json_t *summary, const char *list, json_t *text) {
        (void)json_array_append_new(json_object_get(summary, list), text);
}

/* A machine that has no "unheard" may not have sent its probes yet. */
static void add_unheard(json_t *summary, const json_t *machine, const json_t *machines, const json_t *reports) {
        const json_t *unheard = json_object_get(report_of(machine, reports), "unheard"), *other;
        size_t i;

        json_array_foreach (machines, i, other)
                if (json_has_text(unheard, json_text(other, "id")) &&
                    json_object_get(report_of(other, reports), "unheard")) {
                        add(summary, "problems",
                            json_sprintf(
                                    "VRRP from %s does not reach %s: let IP protocol 112 pass between the machines",
                                    json_text(other, "name"), json_text(machine, "name")));
                        return;
                }
}

static void add_machine(json_t *summary, const EntranceAddress *address, const json_t *machine, const json_t *report) {
        const json_t *own = json_object_get(json_object_get(report, "addresses"), address->text);
        const char *name = json_text(machine, "name");
        const bool is_current = own && json_int(own, "id") == address->id;

        if (json_flag(own, "holds"))
                add(summary, "holders", json_string(name));
        if (!is_current || !json_object_get(report, "unheard"))
                add(summary, "awaited", json_string(name));
        if (!is_current)
                return;
        if (*json_text(own, "problem"))
                add(summary, "problems", json_sprintf("%s cannot hold it: %s", name, json_text(own, "problem")));
        if (*json_text(own, "claimProblem"))
                add(summary, "problems",
                    json_sprintf("its claim has failed on %s: %s; \"journalctl -u faering-fleet\" there has its errors",
                                 name, json_text(own, "claimProblem")));
        if (json_flag(own, "holds") && address->claim && json_flag(own, "claimed"))
                (void)json_object_set_new(summary, "claim", json_string("done"));
        else if (json_flag(own, "holds") && *json_text(own, "claimProblem"))
                (void)json_object_set_new(summary, "claim", json_string("failed"));
}

json_t *entrance_address_summarize(const json_t *record, const json_t *machines, const json_t *reports) {
        json_auto_t *list = json_array();
        const json_t *item, *machine;
        size_t i, k;

        json_array_foreach (json_object_get(record, "list"), i, item) {
                EntranceAddress address;
                json_t *summary;

                if (!entrance_address_read(item, &address))
                        continue;
                summary = json_pack("{ss,sb,ss*,s[],s[],s[]}", "address", address.text, "trial", address.is_trial,
                                    "claim", address.claim ? "due" : NULL, "holders", "awaited", "problems");
                if (json_array_append_new(list, summary) < 0)
                        return NULL;
                json_array_foreach (machines, k, machine) {
                        if (report_of(machine, reports) || str_equals(json_text(machine, "state"), "starting"))
                                add_machine(summary, &address, machine, report_of(machine, reports));
                        add_unheard(summary, machine, machines, reports);
                }
        }
        return take_ptr(list);
}
