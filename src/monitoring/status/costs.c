/* Lists what the loss of one machine would cost each application. Machines with the same cost share a row. */
#include "client/fleet/costs.h"

#include "base/json.h"
#include "monitoring/status/judge.h"

static bool keeps_majority(const Judge *judge, const json_t *machine) {
        const char *role = json_text(machine, "role");

        return (!str_equals(role, "voter") && !str_equals(role, "leader")) || judge->answering > judge->voters / 2 + 1;
}

static bool has_same(const json_t *a, const json_t *b, const char *key) {
        return str_equals(json_text(a, key), json_text(b, key));
}

/* The rows stay sorted by application. */
static int add_row(json_t *rows, json_t *row, const char *machine) {
        size_t at = 0;

        for (; at < json_array_size(rows); at++) {
                const json_t *known = json_array_get(rows, at);

                if (strcmp(json_text(known, "application"), json_text(row, "application")) > 0)
                        break;
                if (has_same(known, row, "application") && has_same(known, row, "time") && has_same(known, row, "data"))
                        return json_array_append_new(json_object_get(known, "machines"), json_string(machine));
        }
        if (json_object_set_new(row, "machines", json_pack("[s]", machine)) < 0)
                return -1;
        return json_array_insert(rows, at, row);
}

static const json_t *find_loss(const Judge *judge, const char *id) {
        const json_t *loss;
        size_t i;

        json_array_foreach (json_object_get(json_object_get(judge->facts, "losses"), "losses"), i, loss)
                if (json_has_text(json_object_get(loss, "machines"), id))
                        return loss;
        return NULL;
}

json_t *judge_list_costs(const Judge *judge) {
        json_auto_t *rows = json_array();
        const json_t *machine, *cost;
        size_t i, k;

        json_array_foreach (judge->machines, i, machine) {
                const json_t *loss = judge->has_majority ? find_loss(judge, json_text(machine, "id")) : NULL;

                json_array_foreach (json_object_get(loss, "applications"), k, cost) {
                        json_auto_t *row = costs_describe(cost, keeps_majority(judge, machine));

                        if (add_row(rows, row, json_text(machine, "name")) < 0)
                                return NULL;
                }
        }
        return take_ptr(rows);
}
