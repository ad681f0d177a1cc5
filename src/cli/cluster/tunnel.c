/* "network --try": brings the tunnel up on all machines, also before any unit needs it, and tries it between each pair. */
#include <errno.h>

#include "base/json.h"
#include "base/text.h"
#include "cli/cluster/network.h"
#include "client/fleet/machines.h"
#include "client/fleet/names.h"
#include "monitoring/status/report.h"
#include "monitoring/status/ways.h"

enum { BLOCKS_MAX = 4096, START_SEC = 60, RETRY_SEC = 5, LOOK_USEC = 200000, HTTP_CREATED = 201, HTTP_NOT_FOUND = 404 };

/* A machine makes its tunnel when it has a block. Each request gives one. */
static int give_blocks(FleetGroup *group) {
        for (unsigned i = 0; i < BLOCKS_MAX; i++) {
                _cleanup_json_answer_ JsonAnswer answer = {0};
                const int code = fleet_request(group, "POST", "/faering/v1/network/blocks", NULL, &answer);

                if (code != 0)
                        return code;
                if (answer.status == HTTP_NOT_FOUND)
                        return fleet_fail(group, "this machine's fleet cannot try the tunnel: upgrade it");
                if (answer.status != HTTP_CREATED)
                        break;
        }
        return 0;
}

static bool takes_part(const json_t *machine) {
        return json_flag(machine, "present") && json_flag(machine, "able") && !*json_text(machine, "problem") &&
               json_array_size(json_object_get(machine, "blocks")) > 0;
}

/* Lists those whose tunnel does not have all others as its peers yet. Version 0.4.0 does not count them. */
static void list_starting(FleetGroup *group, const json_t *machines, Buffer *names) {
        json_auto_t *answers = NULL;
        const json_t *machine;
        size_t count = 0, i;

        json_array_foreach (machines, i, machine) {
                count += takes_part(machine);
                if (takes_part(machine) && !*json_text(machine, "address"))
                        text_list(names, json_text(machine, "id"));
        }
        if (buffer_length(names) > 0)
                return;
        answers = fleet_ask_machines(&group->client, "tunnel", machines);
        json_array_foreach (machines, i, machine) {
                const json_t *peers = json_object_get(json_object_get(answers, json_text(machine, "id")), "peers");

                if (takes_part(machine) && peers && (size_t)json_integer_value(peers) + 1 < count)
                        text_list(names, json_text(machine, "id"));
        }
}

static bool has_problem(const json_t *machines) {
        for (size_t i = 0; i < json_array_size(machines); i++)
                if (*json_text(json_array_get(machines, i), "problem"))
                        return true;
        return false;
}

/* A problem whose cause has just been removed stays until its machine tries again. */
static int await_tunnels(FleetGroup *group, json_t **ret_facts) {
        const Usec begun = clock_monotonic(), end = begun + START_SEC * USEC_PER_SEC;

        for (;;) {
                _cleanup_buffer_ Buffer starting = BUFFER_INIT;
                json_auto_t *facts = NULL;
                const int r = ways_begin_facts(&group->client, &facts, &group->error);
                const json_t *machines = json_object_get(json_object_get(facts, "network"), "machines");
                const bool may_heal = has_problem(machines) && clock_monotonic() < begun + RETRY_SEC * USEC_PER_SEC;

                if (r < 0)
                        return fleet_check(group, r);
                list_starting(group, machines, &starting);
                if (buffer_length(&starting) == 0 && !may_heal) {
                        *ret_facts = take_ptr(facts);
                        return 0;
                }
                if (clock_monotonic() >= end)
                        return fleet_fail(group,
                                          "the tunnel has not started on %s within %d s. \"journalctl -u faering-fleet "
                                          "-u faering-containers\" there may say why",
                                          text_of(&starting), START_SEC);
                (void)usleep(LOOK_USEC);
        }
}

/* A machine that is away, or has not answered, is not judged. Returns how many are. */
static size_t name_untried(const json_t *facts) {
        _cleanup_buffer_ Buffer names = BUFFER_INIT;
        const json_t *machine;
        size_t tried = 0, i;

        json_array_foreach (json_object_get(json_object_get(facts, "network"), "machines"), i, machine) {
                const char *id = json_text(machine, "id");

                if (json_object_get(json_object_get(facts, "tunnels"), id))
                        tried++;
                else if (!*json_text(machine, "problem"))
                        text_list(&names, fleet_machine_label(id).text);
        }
        if (buffer_length(&names) > 0)
                printf("The tunnel was not tried on %s, which cannot be asked.\n", text_of(&names));
        return tried;
}

int network_try_tunnel(FleetGroup *group) {
        json_auto_t *facts = NULL, *obstacles = NULL;
        const json_t *machines;
        size_t tried;
        int code = give_blocks(group);

        if (code != 0)
                return code;
        code = await_tunnels(group, &facts);
        if (code != 0)
                return code;
        machines = json_object_get(json_object_get(facts, "network"), "machines");
        if (ways_try_tunnels(&group->client, machines, facts) >= 0)
                obstacles = report_list_obstacles(facts);
        if (!obstacles)
                return fleet_fail(group, "out of memory");
        tried = name_untried(facts);
        for (size_t i = 0; i < json_array_size(obstacles); i++)
                printf("! %s\n", json_item(obstacles, i));
        if (has_problem(machines))
                network_advise_range(group, facts);
        if (json_array_size(obstacles) > 0)
                return CLI_FAILED;
        if (tried > 1)
                printf("The tunnel works between %zu machines.\n", tried);
        else
                printf("There is no second machine to try the tunnel with.\n");
        return CLI_OK;
}
