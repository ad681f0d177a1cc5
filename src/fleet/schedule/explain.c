/* Reasons in words. Looks at names and globs themselves, not at the picture's counters. */
#include <errno.h>
#include <stdlib.h>

#include "base/array.h"
#include "base/shell-word.h"
#include "base/vote-only.h"
#include "fleet/schedule/homes.h"
#include "fleet/schedule/paths.h"
#include "fleet/schedule/schedule.h"
#include "fleet/schedule/silence.h"
#include "fleet/unit/application-keys.h"
#include "fleet/unit/glob.h"
#include "fleet/unit/resources.h"

enum { RING_MAX = 64 }; /* units that wait for each other */

static void obstacle_deinit(Obstacle *obstacle) {
        free(obstacle->subject);
        free(obstacle->text);
        free(obstacle->remedy);
}

void machine_verdict_deinit(MachineVerdict *verdict) {
        for (size_t i = 0; i < verdict->n_obstacles; i++)
                obstacle_deinit(&verdict->obstacles[i]);
        free(verdict->obstacles);
        *verdict = (MachineVerdict){0};
}

void explanation_deinit(Explanation *explanation) {
        for (size_t i = 0; i < explanation->n_machines; i++)
                machine_verdict_deinit(&explanation->machines[i]);
        free(explanation->machines);
        free(explanation->summary);
        *explanation = (Explanation){0};
}

/* Takes text and remedy, which may be NULL for want of memory. */
static int add(MachineVerdict *verdict, ObstacleKind kind, const char *subject, char *text, char *remedy) {
        Obstacle obstacle = {kind, strdup(subject), text, remedy};

        if (array_reserve(&verdict->obstacles, &verdict->capacity_obstacles, verdict->n_obstacles + 1) < 0)
                goto failed;
        if (!obstacle.subject || !obstacle.text || !obstacle.remedy)
                goto failed;
        verdict->obstacles[verdict->n_obstacles++] = obstacle;
        return 0;

failed:
        obstacle_deinit(&obstacle);
        return -ENOMEM;
}

static int explain_metadata(const MetadataRule *rule, MachineVerdict *verdict) {
        const char *value = picture_machine_metadata(verdict->machine, rule->key);
        _cleanup_buffer_ Buffer wanted = BUFFER_INIT;

        if (value && string_list_contains(&rule->values, value))
                return 0;
        for (size_t i = 0; i < rule->values.length; i++)
                (void)buffer_printf(&wanted, "%s%s=%s", i ? " or " : "", rule->key, rule->values.items[i]);
        if (buffer_failed(&wanted) < 0 || !buffer_string(&wanted))
                return -ENOMEM;
        return add(verdict, OBSTACLE_METADATA, rule->key,
                   value ? str_printf("its metadata has %s=%s, not %s", rule->key, value, buffer_string(&wanted))
                         : str_printf("its metadata lacks %s", buffer_string(&wanted)),
                   str_printf("add %s to the machine's metadata", buffer_string(&wanted)));
}

/* Whether the unit waits for `name`, perhaps over others that wait as well: of each its first that does is looked at. */
static bool waits_for(const Picture *picture, const PictureUnit *unit, const char *name) {
        for (int step = 0; unit && step < RING_MAX; step++) {
                const StringList *peers = &unit->requirements->peers;

                if (string_list_contains(peers, name))
                        return true;
                unit = NULL;
                for (size_t i = 0; !unit && i < peers->length; i++) {
                        unit = picture_unit(picture, peers->items[i]);
                        if (unit && (unit->target || unit->desired == UNIT_INACTIVE))
                                unit = NULL;
                }
        }
        return false;
}

static int explain_peer(const Picture *picture, const PictureUnit *unit, const char *name, MachineVerdict *verdict) {
        const PictureUnit *peer = picture_unit(picture, name);

        if (peer && picture_occupies(peer, verdict->machine))
                return 0;
        if (!peer)
                return add(verdict, OBSTACLE_PEER, name, str_printf("it must run beside %s, which does not "
                                                                    "exist", name),
                           str_printf("submit and start %s", name));
        if (peer->desired == UNIT_INACTIVE)
                return add(verdict, OBSTACLE_PEER, name, str_printf("it must run beside %s, which is inactive", name),
                           str_printf("load or start %s", name));
        if (peer->requirements->global)
                return add(verdict, OBSTACLE_PEER, name,
                           str_printf("it must run beside %s, which is global but does not run here", name),
                           str_printf("find out why %s does not run here", name));
        if (!peer->target && waits_for(picture, peer, picture_unit_name(unit)))
                return add(verdict, OBSTACLE_PEER, name,
                           str_printf("it must run beside %s, which in turn waits for %s: neither can ever be "
                                      "placed", name, picture_unit_name(unit)),
                           str_printf("remove one MachineOf= from this cycle"));
        if (!peer->target)
                return add(verdict, OBSTACLE_PEER, name, str_printf("it must run beside %s, which is not on any "
                                                                    "machine", name),
                           str_printf("find out why %s is not on any machine", name));
        return add(verdict, OBSTACLE_PEER, name,
                   str_printf("it must run beside %s, which is on %s", name, peer->target->id),
                   str_printf("move %s here", name));
}

static int explain_port(const PictureUnit *unit, const PictureUnit *other, MachineVerdict *verdict) {
        const UnitPort *port = unit_colliding_port(other->requirements, unit->requirements);
        const char *name = picture_unit_name(other);
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        if (!port)
                return 0;
        (void)buffer_printf(&text, "%s is here and has port ", name);
        unit_port_format(port, &text);
        return add(verdict, OBSTACLE_PORT, name, buffer_steal_string(&text, NULL), str_printf("move or stop %s, or use another port", name));
}

static const char *first_match(const StringList *globs, const char *name) {
        for (size_t i = 0; i < globs->length; i++)
                if (glob_matches(slice_from(globs->items[i]), slice_from(name)))
                        return globs->items[i];
        return NULL;
}

static int explain_conflict(const PictureUnit *unit, const PictureUnit *other, MachineVerdict *verdict) {
        const char *name = picture_unit_name(unit), *other_name = picture_unit_name(other);
        const char *ours = first_match(&unit->requirements->conflicts, other_name);
        const char *theirs = first_match(&other->requirements->conflicts, name);

        if (ours)
                return add(verdict, OBSTACLE_CONFLICT, other_name,
                           str_printf("%s is here and matches this unit's Conflicts=%s", other_name, ours),
                           str_printf("move or stop %s", other_name));
        if (theirs)
                return add(verdict, OBSTACLE_CONFLICT, other_name,
                           str_printf("%s is here, and its Conflicts=%s matches this unit", other_name, theirs),
                           str_printf("move or stop %s", other_name));
        return explain_port(unit, other, verdict);
}

static int explain_replaced(const Picture *picture, const PictureUnit *unit, const PictureUnit *other, MachineVerdict *verdict) {
        const char *name = picture_unit_name(unit), *other_name = picture_unit_name(other);
        const char *glob = first_match(&other->requirements->replaces, name);

        if (!glob || !schedule_replaces(picture, other, unit))
                return 0;
        return add(verdict, OBSTACLE_REPLACED, other_name,
                   str_printf("%s is here, and its Replaces=%s matches this unit", other_name, glob),
                   str_printf("move or stop %s", other_name));
}

static int explain_keys(const UnitRequirements *requirements, MachineVerdict *verdict) {
        const PictureMachine *machine = verdict->machine;
        const char *key = unit_application_key(requirements), *hostname = machine->hostname ?: "";

        if (!key || !machine->present)
                return 0;
        if (requirements->fault)
                return add(verdict, OBSTACLE_INVALID, "", strdup(requirements->fault), strdup("correct the unit file"));
        if (!machine_names_admit(&requirements->machine_names, hostname) &&
            add(verdict, OBSTACLE_NAME, "", str_printf("MachineName= does not name \"%s\"", hostname), strdup("add its host name to MachineName=")) < 0)
                return -ENOMEM;
        if (requirements->files.length > 0 && !machine->has_secrets &&
            add(verdict, OBSTACLE_SECRETS, "", strdup("the unit has Files=, and this machine may not have secrets"),
                str_printf("run \"faering machine allow-secrets %.*s\" on a voter", *hostname ? INT16_MAX : MACHINE_ID_SHORT, *hostname ? hostname : machine->id)) < 0)
                return -ENOMEM;
        if (machine->knows_keys && !(machine->lacks_fence && unit_needs_new_agent(requirements)))
                return 0;
        return add(verdict, OBSTACLE_RELEASE, key, str_printf("its release does not know %s", key), strdup("upgrade the machine"));
}

/* What the other members have against a machine that would suit the unit itself. */
static int explain_team(const Picture *picture, const PictureUnit *unit, MachineVerdict *verdict) {
        const PictureMachine *machine = verdict->machine;
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        const PictureUnit *member;
        const char *anchor;
        ObstacleKind kind;
        Decision decision;
        bool torn;

        if (!unit->team || verdict->n_obstacles > 0 || unit->target == machine || schedule_is_able(picture, unit, machine, NULL))
                return 0;
        anchor = team_anchor(picture, unit, &torn);
        kind = team_obstacle(picture, unit->team, machine, &member);
        if (member)
                return add(verdict, OBSTACLE_TOGETHER, picture_unit_name(member),
                           str_printf("it must run together with %s, and for that unit the machine %s", picture_unit_name(member), obstacle_phrase(kind)),
                           str_printf("see \"faering fleet explain %s\"", shell_word(picture_unit_name(member)).text));
        if (kind == OBSTACLE_MEMORY || kind == OBSTACLE_CPU)
                return add(verdict, OBSTACLE_TOGETHER, "", str_printf("it %s for the whole group", obstacle_phrase(kind)),
                           strdup("move or stop other units, or lower the group's requests"));
        decision = schedule_decide(picture, unit);
        if (anchor)
                (void)buffer_printf(&text, "its group is on %s", anchor);
        else
                (void)schedule_describe(&decision, &text);
        return add(verdict, OBSTACLE_TOGETHER, "", buffer_steal_string(&text, NULL), strdup("see the other units with the same Together="));
}

static int explain_machine(const PictureUnit *unit, MachineVerdict *verdict) {
        const PictureMachine *machine = verdict->machine;
        const UnitRequirements *requirements = unit->requirements;
        int r;

        if (!machine->present) {
                r = add(verdict, OBSTACLE_GONE, "", strdup("it is away"),
                        strdup("bring the machine back"));
                if (r < 0)
                        return r;
        }
        if (picture_only_votes_for(machine, requirements))
                return add(verdict, OBSTACLE_VOTES, "", strdup("it only votes"),
                           strdup("remove " VOTE_ONLY_VARIABLE " from /etc/faering/fleet.env there, and restart faering-fleet"));
        if (requirements->machine_id && !machine_id_matches(machine->id, requirements->machine_id)) {
                r = add(verdict, OBSTACLE_MACHINE, "",
                        str_printf("MachineID=%s names another machine", requirements->machine_id),
                        str_printf("change MachineID= to %s", machine->id));
                if (r < 0)
                        return r;
        }
        for (size_t i = 0; i < requirements->n_metadata; i++) {
                r = explain_metadata(&requirements->metadata[i], verdict);
                if (r < 0)
                        return r;
        }
        return explain_keys(requirements, verdict);
}

static int explain_volumes(const Picture *picture, const PictureUnit *unit, MachineVerdict *verdict) {
        const StringList *volumes = &unit->requirements->volumes;
        const PictureMachine *machine = verdict->machine;

        for (size_t i = 0; i < volumes->length; i++) {
                const char *name = volumes->items[i], *home = picture_home(picture, name);
                int r = 0;

                if (!home)
                        r = add(verdict, OBSTACLE_VOLUME, name, str_printf("volume %s has no home yet", name),
                                strdup("see \"faering volume list\""));
                else if (!str_equals(home, machine->id))
                        r = add(verdict, OBSTACLE_VOLUME, name, str_printf("volume %s is on %s", name, home),
                                str_printf("copy the data here, and run \"faering volume adopt %s %.8s\"", shell_word(name).text, machine->id));
                if (r < 0)
                        return r;
        }
        if (volumes->length == 0 || !machine->present || machine->knows_volumes)
                return 0;
        return add(verdict, OBSTACLE_RELEASE, "", strdup("its release does not know volumes"), strdup("upgrade the machine"));
}

static int explain_paths(const Picture *picture, const PictureUnit *unit, MachineVerdict *verdict) {
        char *why = NULL;
        const ObstacleKind kind = verdict->machine->present ? paths_obstacle(picture, unit, verdict->machine, false, &why) : OBSTACLE_KINDS;

        if (kind == OBSTACLE_KINDS)
                return 0;
        return add(verdict, kind, "", why, strdup(kind == OBSTACLE_RELEASE ? "upgrade the machine" : "check that its files are there, and that its disk or share is mounted"));
}

static int explain_cordon(const Picture *picture, const PictureUnit *unit, MachineVerdict *verdict) {
        const PictureMachine *machine = verdict->machine;

        if (machine->cordon == CORDON_NONE ||
            (machine->cordon == CORDON_CLOSED && unit->team && team_survey(picture, unit->team)->place == machine))
                return 0;
        return add(verdict, OBSTACLE_CORDONED, "",
                   strdup(machine->cordon == CORDON_DRAINING ? "it is being drained" : "it is cordoned: no new units "
                                                                                       "are placed there"),
                   str_printf("uncordon %s", machine->id));
}

static int explain_disk(MachineVerdict *verdict) {
        if (!verdict->machine->disk_full)
                return 0;
        return add(verdict, OBSTACLE_DISK, "", strdup(verdict->machine->disk_full),
                   strdup("free space there; \"faering containers system df\" shows what images and containers use"));
}

static int explain_ban(const PictureUnit *unit, MachineVerdict *verdict) {
        const PictureBan *ban = picture_ban(unit, verdict->machine);

        if (!ban)
                return 0;
        return add(verdict, OBSTACLE_FAILED, "", str_printf("it recently failed there: %s", ban->reason),
                   strdup("wait 10 minutes, or replace the unit file"));
}

static char *amount(void (*format)(uint64_t value, Buffer *to), uint64_t value) {
        Buffer text = BUFFER_INIT;

        format(value, &text);
        return buffer_steal_string(&text, NULL);
}

static int explain_amount(MachineVerdict *verdict, ObstacleKind kind, const char *what, uint64_t wanted, uint64_t left, uint64_t all,
                          void (*format)(uint64_t value, Buffer *to)) {
        _cleanup_free_ char *wanted_text = amount(format, wanted), *left_text = amount(format, left), *all_text = amount(format, all);
        _cleanup_free_ char *missing = amount(format, wanted - left);

        if (!wanted_text || !left_text || !all_text || !missing)
                return -ENOMEM;
        return add(verdict, kind, "", str_printf("it needs %s of %s, but %s of %s are "
                                                 "left", wanted_text, what, left_text, all_text),
                   wanted > all ? str_printf("lower its request to at most %s", all_text)
                                : str_printf("move or stop units that use %s, or lower its request", missing));
}

/* Reckons up the occupants, whatever the picture's sums say. */
static int explain_resources(const PictureUnit *unit, MachineVerdict *verdict) {
        const PictureMachine *machine = verdict->machine;
        const UnitResources *wanted = &unit->resources;
        uint64_t memory = unit_resources_memory(wanted, machine->memory), memory_used = 0, cpu_used = 0;
        int r = 0;

        for (size_t i = 0; i < machine->occupants.length; i++) {
                const PictureUnit *other = machine->occupants.items[i];

                if (other == unit)
                        continue;
                memory_used += unit_resources_memory(&other->resources, machine->memory);
                cpu_used += other->resources.cpu;
        }
        if (memory > 0 && machine->memory > 0 && memory_used + memory > machine->memory)
                r = explain_amount(verdict, OBSTACLE_MEMORY, "memory", memory,
                                   machine->memory - min_of(machine->memory, memory_used), machine->memory, unit_format_memory);
        if (r >= 0 && wanted->cpu > 0 && machine->cpu > 0 && cpu_used + wanted->cpu > machine->cpu)
                r = explain_amount(verdict, OBSTACLE_CPU, "CPUs", wanted->cpu, machine->cpu - min_of(machine->cpu, cpu_used),
                                   machine->cpu, unit_format_cpu);
        return r;
}

static int explain_occupants(const Picture *picture, const PictureUnit *unit, MachineVerdict *verdict) {
        const PictureUnits *occupants = &verdict->machine->occupants;

        for (size_t i = 0; i < occupants->length; i++) {
                const PictureUnit *other = occupants->items[i];
                int r;

                if (other == unit)
                        continue;
                r = explain_conflict(unit, other, verdict);
                if (r < 0)
                        return r;
                r = explain_replaced(picture, unit, other, verdict);
                if (r < 0)
                        return r;
        }
        return 0;
}

static int compare_obstacles(const void *a, const void *b) {
        const Obstacle *x = a, *y = b;

        if (x->kind != y->kind)
                return x->kind < y->kind ? -1 : 1;
        return strcmp(x->subject, y->subject);
}

static void sort_obstacles(MachineVerdict *verdict) {
        if (verdict->n_obstacles > 1)
                qsort(verdict->obstacles, verdict->n_obstacles, sizeof(*verdict->obstacles), compare_obstacles);
}

/* Peers are no matter for a global unit: fleet allows it none. */
static int explain(const Picture *picture, const PictureUnit *unit, MachineVerdict *verdict) {
        int r;

        r = explain_machine(unit, verdict);
        if (r < 0 || picture_only_votes_for(verdict->machine, unit->requirements)) /* other remedies would mislead */
                return r;
        r = explain_volumes(picture, unit, verdict);
        if (r >= 0)
                r = explain_paths(picture, unit, verdict);
        if (r >= 0)
                r = explain_cordon(picture, unit, verdict);
        if (r >= 0)
                r = explain_ban(unit, verdict);
        for (size_t i = 0; r >= 0 && i < unit->requirements->peers.length; i++)
                r = explain_peer(picture, unit, unit->requirements->peers.items[i], verdict);
        if (r >= 0)
                r = explain_occupants(picture, unit, verdict);
        if (r >= 0)
                r = explain_resources(unit, verdict);
        if (r >= 0)
                r = explain_disk(verdict);
        if (r >= 0)
                r = explain_team(picture, unit, verdict);
        if (r < 0)
                return r;
        sort_obstacles(verdict);
        return 0;
}

int schedule_explain_global(const PictureUnit *unit, const PictureMachine *machine, MachineVerdict *ret) {
        MachineVerdict verdict = {.machine = machine};
        int r;

        /* where it runs, nothing may stand against it: a later global that gave way is not an occupant */
        r = explain_machine(unit, &verdict);
        for (size_t i = 0; r >= 0 && i < machine->occupants.length; i++)
                if (machine->occupants.items[i] != unit)
                        r = explain_conflict(unit, machine->occupants.items[i], &verdict);
        if (r < 0) {
                machine_verdict_deinit(&verdict);
                return r;
        }
        sort_obstacles(&verdict);
        *ret = verdict;
        return 0;
}

/* One that should leave and cannot says so. */
static void summarize_placed(const Picture *picture, const PictureUnit *unit, Buffer *text) {
        const PictureBan *ban = picture_ban(unit, unit->target);
        bool leaves = ban || unit->target->cordon == CORDON_DRAINING;
        Decision decision;

        (void)buffer_printf(text, "it is on %s", unit->target->id);
        if (unit->team && team_survey(picture, unit->team)->split)
                (void)buffer_append_string(text, ", apart from others of its group, since no machine suits them all");
        if (unit->source)
                (void)buffer_printf(text, ", and keeps running on %s until it has started there", unit->source->id);
        if (silence_holds(picture, unit, unit->target))
                (void)buffer_append_string(text, ", which is silent; it moves once that machine must have stopped it (OnPartition=stop)");
        if (!leaves)
                return;
        decision = schedule_decide(picture, unit);
        (void)buffer_printf(text, ", %s%s", ban ? "where it failed: " : "which is being drained", ban ? ban->reason : "");
        if (decision.machine)
                return;
        (void)buffer_append_string(text, "; it stays: ");
        (void)schedule_describe(&decision, text);
}

static char *summarize(const Picture *picture, const PictureUnit *unit) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        Decision decision;

        if (unit->desired == UNIT_INACTIVE)
                (void)buffer_append_string(&text, "its desired state is inactive: it is not placed on any machine");
        else if (unit->requirements->global)
                (void)buffer_append_string(&text, "it is global: it runs on every machine that can run it");
        else if (unit->target && (unit->target->present || (unit->requirements->volumes.length == 0 && !team_is_tied_to(picture, unit, unit->target))))
                summarize_placed(picture, unit, &text);
        else {
                decision = schedule_decide(picture, unit);
                (void)schedule_describe(&decision, &text);
        }
        return buffer_steal_string(&text, NULL);
}

static int compare_machines(const void *a, const void *b) {
        return strcmp(((const MachineVerdict *)a)->machine->id, ((const MachineVerdict *)b)->machine->id);
}

int schedule_explain(const Picture *picture, const PictureUnit *unit, Explanation *ret) {
        _cleanup_explanation_ Explanation result = {0};

        result.summary = summarize(picture, unit);
        result.machines = calloc(picture->n_slots ? picture->n_slots : 1, sizeof(*result.machines));
        if (!result.summary || !result.machines)
                return -ENOMEM;
        for (size_t slot = 0; slot < picture->n_slots; slot++) {
                MachineVerdict *verdict = &result.machines[result.n_machines];
                int r;

                if (!picture->slots[slot])
                        continue;
                verdict->machine = picture->slots[slot];
                result.n_machines++;
                r = unit->requirements->global ? schedule_explain_global(unit, verdict->machine, verdict)
                                              : explain(picture, unit, verdict);
                if (r < 0)
                        return r;
        }
        if (result.n_machines > 1)
                qsort(result.machines, result.n_machines, sizeof(*result.machines), compare_machines);
        *ret = result;
        result = (Explanation){0};
        return 0;
}
