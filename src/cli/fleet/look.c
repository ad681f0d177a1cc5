#include "cli/fleet/look.h"

#include "base/json.h"

/* One request for all of a large cluster costs about as much as a hundred for one each. */
enum { MANY = 50 };

enum { ANSWER_SEC = 5 }; /* longer than that after its time the daemon is not there any more */

FleetLook fleet_look(FleetGroup *group, size_t count) {
        return (FleetLook){.group = group, .many = count >= MANY};
}

void fleet_look_again(FleetLook *look) {
        json_decref(look->units);
        json_decref(look->states);
        look->units = look->states = NULL;
}

void fleet_look_deinit(FleetLook *look) {
        fleet_look_again(look);
        json_decref(look->machines);
        json_decref(look->programs);
        look->machines = look->programs = NULL;
}

/* What the API has by name: all of it, or of one. */
typedef struct Collection {
        const char *resource, *key, *path;
} Collection;

/* The first of each name. */
static int list_by_name(FleetGroup *group, const Collection *from, json_t **ret_object) {
        json_t *list, *entry, *object;
        size_t i;
        int code = fleet_list(group, from->resource, from->key, &list);

        if (code != 0)
                return code;
        object = json_object();
        json_array_foreach (list, i, entry)
                if (!json_object_get(object, json_text(entry, "name")))
                        (void)json_object_set(object, json_text(entry, "name"), entry);
        json_decref(list);
        *ret_object = object;
        return object ? 0 : CLI_FAILED;
}

/* Takes `one`; NULL: there is none. */
static int note_one(json_t **known, const char *name, json_t *one) {
        if (!*known)
                *known = json_object();
        return json_object_set_new(*known, name, one ?: json_null()) < 0 ? CLI_FAILED : 0;
}

static int ask_one(FleetGroup *group, const Collection *from, const char *name, json_t **known) {
        json_t *one = NULL;
        int code = fleet_get_of(group, from->path, name, &one);

        return code != 0 ? code : note_one(known, name, one);
}

void fleet_look_wait(FleetLook *look, const char *name, const char *until, uint64_t seconds) {
        const FleetWait wait = {look->changes, (unsigned)seconds, ANSWER_SEC * USEC_PER_SEC, name, until, look->group->client.request_timeout};
        _cleanup_json_answer_ JsonAnswer answer = {0};
        json_t *state;

        fleet_look_again(look);
        if (fleet_client_wait(&look->group->client, &wait, &answer, NULL) < 0)
                return;
        look->polls = answer.status == 404;
        look->changes = (uint64_t)json_integer_value(json_object_get(answer.json, "number"));
        state = json_object_get(answer.json, "state");
        if (look->many || !state) /* all are listed; or the daemon only counts changes (commit 8773d4b) */
                return;
        (void)note_one(&look->units, name, json_incref(json_object_get(answer.json, "unit")));
        (void)note_one(&look->states, name, json_object_size(state) > 0 ? json_incref(state) : NULL);
}

/* Asks for what is not known yet. */
static int look_up(const FleetLook *look, const Collection *from, const char *name, json_t **known, json_t **ret) {
        json_t *one;
        int code = 0;

        if (look->many && !*known)
                code = list_by_name(look->group, from, known);
        else if (!look->many && !json_object_get(*known, name))
                code = ask_one(look->group, from, name, known);
        one = code == 0 ? json_object_get(*known, name) : NULL;
        *ret = json_is_null(one) ? NULL : json_incref(one);
        return code;
}

int fleet_look_unit(FleetLook *look, const char *name, json_t **ret_unit) {
        static const Collection units = {"units", "units", "/fleet/v1/units"};

        return look_up(look, &units, name, &look->units, ret_unit);
}

int fleet_look_state(FleetLook *look, const char *name, json_t **ret_state) {
        static const Collection states = {"state", "states", "/fleet/v1/state"};

        return look_up(look, &states, name, &look->states, ret_state);
}

int fleet_look_machines(FleetLook *look, const char *id, json_t **ret_machines) {
        bool known = look->machines && !id;
        json_t *machine;
        size_t i;
        int code = 0;

        json_array_foreach (look->machines, i, machine)
                known = known || str_equals(json_text(machine, "id"), id);
        if (!known) {
                json_decref(look->machines);
                look->machines = NULL;
                code = fleet_list(look->group, "machines", "machines", &look->machines);
        }
        *ret_machines = look->machines;
        return code;
}
