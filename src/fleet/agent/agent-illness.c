/*
 * Feeds the probes' samples to fleet/illness/judge.h once a second, and keeps the verdict in the store. The store hears
 * only of changes, and nothing here needs this machine's disks.
 */
#include "fleet/agent/agent-illness.h"

#include "base/text.h"
#include "fleet/illness/judge.h"
#include "fleet/network/document.h"
#include "fleet/registry/illness.h"
#include "fleet/registry/pairs.h"
#include "fleet/registry/recorder.h"

/* An instance that is told to rest should give its lock back by itself, which is quicker than letting it expire. */
#define REST_PATIENCE (15 * USEC_PER_SEC)

void agent_enable_illness(Agent *agent, Probes *probes, const Registration *registration, Cluster *cluster,
                          bool only_reports) {
        agent->illness = (AgentIllness){.probes = probes,
                                        .registration = registration,
                                        .cluster = cluster,
                                        .only_reports = only_reports,
                                        .has_changed = true};
}

void agent_illness_deinit(Agent *agent) {
        AgentIllness *state = &agent->illness;

        string_list_deinit(&state->volumes.all);
        string_list_deinit(&state->volumes.vital);
        string_list_deinit(&state->vanished);
        string_list_deinit(&state->unsendable);
}

/* ---- what to probe ---- */

static bool is_container(const Agent *agent, const PictureUnit *unit) {
        const RegistryUnit *known = registry_unit(agent->registry, picture_unit_name(unit));

        return known && *recorder_application_of(known->text).text;
}

/* Without memory a volume is left out until the next change. */
static void list_work(Agent *agent, const Picture *picture) {
        const PictureMachine *self = picture_machine(picture, agent->machine);
        AgentIllness *state = &agent->illness;

        string_list_deinit(&state->volumes.all);
        string_list_deinit(&state->volumes.vital);
        state->engine_use = ENGINE_UNUSED;
        for (size_t i = 0; self && i < self->occupants.length; i++) {
                const PictureUnit *unit = self->occupants.items[i];
                const UnitRequirements *asks = unit->requirements;

                if (is_container(agent, unit))
                        state->engine_use = ENGINE_USED;
                for (size_t k = 0; k < asks->volumes.length; k++) {
                        const char *name = asks->volumes.items[k];

                        if (registry_pair_of(agent->registry, name)) /* a frozen mirror is not a disk that hangs */
                                continue;
                        (void)string_list_add(&state->volumes.all, name);
                        if (asks->copying.recover_after > 0 || asks->networking.n_roles > 0)
                                (void)string_list_add(&state->volumes.vital, name);
                }
        }
        string_list_sort(&state->volumes.all);
        for (size_t i = 0; self && !self->only_votes && state->engine_use == ENGINE_UNUSED && i < picture->units.length;
             i++)
                if (is_container(agent, picture->units.items[i]))
                        state->engine_use = ENGINE_IN_RESERVE;
}

/* The machines that follow this one by their IDs, so that each gets the requests of as many others. */
static void choose_peers(Agent *agent) {
        _cleanup_string_list_ StringList ids = {0};
        EchoPeers *peers = &agent->illness.peers;
        size_t first = 0;

        *peers = (EchoPeers){0};
        if (!agent->networking || networking_directory(agent->networking)->units.length == 0 ||
            !document_tunnel_address(agent->registry, agent->machine))
                return;
        map_foreach (&registry_network(agent->registry)->tunnels, entry) {
                const RegistryTunnel *tunnel = entry->value;
                const RegistryMachine *machine = registry_machine(agent->registry, tunnel->machine);

                if (machine && machine->present && !str_equals(machine->id, agent->machine) &&
                    !*json_text(tunnel->json, "problem") && string_list_add(&ids, machine->id) < 0)
                        return;
        }
        string_list_sort(&ids);
        while (first < ids.length && strcmp(ids.items[first], agent->machine) < 0)
                first++;
        for (size_t i = 0; i < ids.length && peers->length < PROBE_PEERS_MAX; i++) {
                const uint32_t address = document_tunnel_address(agent->registry, ids.items[(first + i) % ids.length]);

                if (address)
                        peers->addresses[peers->length++] = address;
        }
}

/* The events outlive this daemon, so they also show a machine that keeps crashing. A loss with the majority is none of them. */
static void count_losses(Agent *agent) {
        const Chronicle *chronicle = recorder_chronicle(agent->registry);
        const ChronicleBatch *latest = map_get(&chronicle->latest, slice_from(agent->machine));
        const WallUsec now = recorder_time(agent->registry);
        Signs *signs = &agent->illness.signs;
        size_t count = 0;

        if (!latest || latest->number == agent->illness.presence || latest->whereabouts != WHEREABOUTS_HERE)
                return;
        agent->illness.presence = latest->number;
        for (const ListNode *node = chronicle->batches.previous; node != &chronicle->batches && count < SIGN_LOSSES;
             node = node->previous) {
                const ChronicleBatch *batch = container_of(node, ChronicleBatch, link);

                if (batch->was_lost && str_equals(batch->machine, agent->machine))
                        signs->losses[count++] = now > batch->time ? (Usec)(now - batch->time) : 0;
        }
        signs->returned = count == SIGN_LOSSES ? agent->now : 0;
}

static void follow_mirror(Agent *agent) {
        AgentIllness *state = &agent->illness;
        const RegistryMachine *self = registry_machine(agent->registry, agent->machine);
        const Picture *picture = registry_is_loaded(agent->registry) ? cluster_picture(state->cluster) : NULL;

        if (!picture || !self)
                return;
        if (!state->is_restored && (self->illness.ill || self->illness.is_recovering)) /* a restart is no cure */
                state->signs.last_ill = agent->now;
        state->is_restored = true;
        count_losses(agent);
        if (!state->has_changed || !self->present)
                return;
        state->has_changed = false;
        list_work(agent, picture);
        choose_peers(agent);
}

/* ---- volumes ---- */

static const DiskSigns *find_disk(const Agent *agent, const char *volume) {
        Probes *probes = agent->illness.probes;

        return signs_find_disk(&agent->illness.signs, probes->find_disk(probes, volume));
}

static bool is_broken(const Agent *agent, const DiskSigns *disk) {
        return disk && illness_of_disk(disk, agent->now) <= ILLNESS_DISK_HANGS;
}

bool agent_illness_hides_volume(const Agent *agent, const char *name) {
        const AgentIllness *state = &agent->illness;
        const DiskSigns *own;

        if (!(state->verdict.ill & ILLNESSES_OF_BROKEN_DISK))
                return false;
        if (string_list_contains(&state->unsendable, name))
                return true;
        own = find_disk(agent, name);
        for (const DiskSigns *disk = state->signs.disks; disk < state->signs.disks + state->signs.n_disks; disk++)
                if ((disk == own || disk->sample.has_shelf) && illness_hides_files(disk, agent->now))
                        return true;
        return false;
}

VolumeHarm agent_illness_harms_volume(const Agent *agent, const char *name) {
        const DiskSigns *disk;

        if (!(agent->illness.verdict.ill & ILLNESSES_OF_DISK))
                return VOLUME_UNHARMED;
        if (agent_illness_hides_volume(agent, name) || string_list_contains(&agent->illness.vanished, name))
                return VOLUME_HARM_UNREADABLE;
        disk = find_disk(agent, name);
        return disk && illness_of_disk(disk, agent->now) != ILLNESS_KINDS ? VOLUME_HARM_UNWRITABLE : VOLUME_UNHARMED;
}

/* On a disk that works, one bad file must not cost a service all its recent writes. */
void agent_note_unreadable(Agent *agent, const char *volume) {
        AgentIllness *state = &agent->illness;

        if (!state->probes || !is_broken(agent, find_disk(agent, volume)) ||
            string_list_contains(&state->unsendable, volume))
                return;
        (void)string_list_add(&state->unsendable, volume); /* without memory, the next attempt finds it again */
        agent->volumes.changed = true;
}

static void forget(StringList *list, const char *name) {
        for (size_t i = 0; i < list->length; i++)
                if (str_equals(list->items[i], name)) {
                        free(list->items[i]);
                        list->items[i] = list->items[--list->length];
                        list->items[list->length] = NULL;
                        return;
                }
}

/*
 * A disk that drops off its bus is unmounted, and leaves an empty directory. Files that are missing after a boot do not
 * count, since their disk may only be late.
 */
void agent_illness_note_files(Agent *agent, const RegistryVolume *volume, bool are_there) {
        StringList *vanished = &agent->illness.vanished;
        const bool is_home = str_equals(volume->record.machine, agent->machine);

        if (!agent->illness.probes)
                return;
        if (are_there || !is_home || !registry_fence(agent->registry, volume) ||
            registry_pair_of(agent->registry, volume->name))
                forget(vanished, volume->name);
        else if (volume->record.state == VOLUME_SETTLED && agent_runs_on_volume(agent, volume->name) &&
                 !string_list_contains(vanished, volume->name))
                (void)string_list_add(vanished, volume->name);
}

/* ---- roles ---- */

bool agent_illness_rests(AgentUnit *unit) {
        const Agent *agent = unit->agent;
        const RegistryRelief *record = registry_relief(agent->registry, unit->name);

        /* No engine may be left that would end the rest, so it also ends with the illness. */
        if (!record || !record->is_resting || !str_equals(record->machine, agent->machine) ||
            !illness_moves_work(&agent->illness.verdict)) {
                unit->resting_since = 0;
                return false;
        }
        if (unit->resting_since == 0)
                unit->resting_since = agent->now;
        return true;
}

bool agent_locks_out(const Agent *agent, const char *application, Usec now) {
        const Usec patience = agent->illness.verdict.ill & ILLNESSES_OF_BROKEN_DISK ? 0 : REST_PATIENCE;

        if (!agent->illness.verdict.ill)
                return false;
        map_foreach (&agent->units, entry) {
                const AgentUnit *unit = entry->value;

                if (unit->resting_since > 0 && unit->loaded && now >= unit->resting_since + patience &&
                    str_equals(recorder_application_of(agent_unit_text(unit)).text, application))
                        return true;
        }
        return false;
}

/* ---- a tick ---- */

static void take_samples(Agent *agent) {
        AgentIllness *state = &agent->illness;
        Probes *probes = state->probes;
        Signs *signs = &state->signs;
        const EchoRound round = probes->echo(probes, &state->peers, agent->now);
        EngineAnswer answer = ENGINE_WORKS;
        Error problem = ERROR_NONE;
        DiskSamples disks = {0};

        signs_note_stall(signs, probes->stall(probes), agent->now);
        signs_note_echo(signs, &round, state->registration->sent);
        probes->disks(probes, &state->volumes, agent->now, &disks);
        signs_note_disks(signs, &disks, agent->now);
        signs->needs_engine = state->engine_use == ENGINE_USED || state->verdict.ill & ILLNESSES_OF_ENGINE;
        if (signs->needs_engine || state->engine_use == ENGINE_IN_RESERVE)
                answer = probes->engine(probes, agent->now, &problem);
        signs_note_engine(signs, answer, &problem, agent->now);
        TEXT_COPY(signs->vanished, state->vanished.length > 0 ? state->vanished.items[0] : "");
}

static void record_change(Agent *agent, const Illness *verdict) {
        const char *phrase = verdict->ill ? illness_phrase(verdict->ill) : "is no longer ill";
        const char *usual = verdict->ill ? "its own probes show that" : "its probes find nothing wrong";
        _cleanup_free_ char *reason =
                str_printf("%s%s%s", verdict->path, *verdict->path && *verdict->detail ? ": " : "", verdict->detail);
        const Event event = {.type = "machine",
                             .subject = agent->machine,
                             .action = verdict->ill ? "ill" : "well",
                             .reason = reason && *reason ? reason : usual,
                             .machine = agent->machine};

        agent_note(agent, "this machine %s (%s)", phrase, event.reason);
        recorder_commit(agent->registry, recorder_draft(agent->registry, EVENT_CLASS_FAILURES, &event, "%s", phrase));
}

static void judge(Agent *agent) {
        AgentIllness *state = &agent->illness;
        Illness verdict = illness_judge(&state->signs, state->verdict.ill, agent->now);
        const bool has_detour =
                state->probes->is_storeless(state->probes, illness_threatens_store(&state->signs, agent->now));

        state->probes->spare_shelf(state->probes, illness_blocks_shelf(&state->signs, agent->now));
        verdict.only_reports = state->only_reports;
        verdict.is_storeless = has_detour && verdict.disks & DISK_STORE;
        signs_note_verdict(&state->signs, verdict.ill, agent->now);
        if (!(verdict.ill & ILLNESSES_OF_BROKEN_DISK))
                string_list_deinit(&state->unsendable);
        if ((verdict.ill & -verdict.ill) != (state->verdict.ill & -state->verdict.ill)) /* the worst of each */
                record_change(agent, &verdict);
        if (verdict.ill != state->verdict.ill || verdict.disks != state->verdict.disks) {
                agent->volumes.changed = true;
                agent_touch_all(agent);
        }
        state->verdict = verdict;
}

static void on_written(void *userdata, _unused_ const StoreReply *reply) {
        ((AgentIllness *)userdata)->is_writing = false; /* the next tick compares with the mirror again */
}

/* A write would list a machine again that was removed from the cluster. */
static void tell_verdict(Agent *agent) {
        const RegistryMachine *self = registry_machine(agent->registry, agent->machine);
        AgentIllness *state = &agent->illness;

        if (state->is_writing || !self || !self->present || !registry_is_loaded(agent->registry))
                return;
        if (illness_is_blank(&state->verdict) ? illness_is_blank(&self->illness)
                                              : illness_equals(&state->verdict, &self->illness))
                return;
        state->is_writing = true;
        if (registry_put_illness(agent->registry, agent->machine, &state->verdict, on_written, state) < 0)
                state->is_writing = false;
}

void agent_tend_illness(Agent *agent) {
        if (agent->now < agent_illness_next(agent))
                return;
        agent->illness.next = agent->now + PROBE_TICK;
        follow_mirror(agent);
        take_samples(agent);
        judge(agent);
        tell_verdict(agent);
}

Usec agent_illness_next(const Agent *agent) {
        return agent->illness.probes && !agent->leaving ? agent->illness.next : USEC_INFINITY;
}
