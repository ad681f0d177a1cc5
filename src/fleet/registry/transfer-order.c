/* Turns what a person asks for into a transfer: finds its volumes, its copy and its machines, and refuses what cannot work. */
#include <errno.h>

#include "base/shell-word.h"
#include "fleet/registry/copies.h"
#include "fleet/registry/illness.h"
#include "fleet/registry/pairs.h"
#include "fleet/registry/same-data.h"

static const char *home_of(const Registry *registry, const char *name) {
        const RegistryVolume *volume = registry_volume(registry, name);

        return volume ? volume->record.machine : "";
}

/* Not only for the moment in which a transfer switches one after the other. */
static bool live_apart(const Registry *registry, const char *a, const char *b) {
        const RegistryVolume *one = registry_volume(registry, a), *other = registry_volume(registry, b);

        return one && other && one->record.state == VOLUME_SETTLED && other->record.state == VOLUME_SETTLED &&
               !str_equals(one->record.machine, other->record.machine);
}

const RegistryNote *registry_find_copy(const Registry *registry, const char *id) {
        const RegistryNote *found = NULL;

        map_foreach (registry_copies(registry), entry) {
                const RegistryNote *note = entry->value;
                const RegistryMachine *holder = registry_machine(registry, note->machine);

                if (note->manifest.json && str_equals(note->name, id) && (!found || (holder && holder->present)))
                        found = note;
        }
        return found;
}

/* For a copy and a move. */
static int plan_reading(const Registry *registry, const Picture *picture, const TransferOrder *order,
                        Transfer *transfer, Error *error) {
        const RegistryVolume *volume = registry_volume(registry, order->name);
        _cleanup_copy_group_ CopyGroup group = {0};

        if (volume_is_absent(volume ? &volume->record : NULL))
                return error_set(error, -ENOENT, "there is no volume %s", order->name);
        if (order->kind == TRANSFER_MOVE && (!*order->machine || order->only))
                return error_set(error, -EINVAL, "a move needs a machine, and takes the whole group");
        if (copy_group_of(picture, order->name, &group) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < group.volumes.length; i++) {
                const char *name = group.volumes.items[i];

                /* A move is how a group that lies on two machines comes together. */
                if ((order->only && !str_equals(name, order->name)) ||
                    (order->kind == TRANSFER_MOVE && live_apart(registry, name, order->name)))
                        continue;
                if (json_object_set_new(transfer->volumes, name, json_object()) < 0)
                        return -ENOMEM;
        }
        transfer->from = volume->record.machine;
        return 0;
}

/* Volumes that were removed since the copy was made, or have gone to another machine, do not come back unasked. */
static int add_volumes_of(const Registry *registry, const TransferOrder *order, const CopyManifest *copy,
                          Transfer *transfer) {
        const char *name;
        json_t *value;

        json_object_foreach (copy->volumes, name, value) {
                const RegistryVolume *volume = registry_volume(registry, name);
                const bool goes_along = !order->only && !(volume && volume->record.state == VOLUME_REMOVED) &&
                                        !live_apart(registry, name, order->name);

                if ((order->kind == TRANSFER_DISCARD || goes_along || volume_contains(order->name, name)) &&
                    json_object_set_new(transfer->volumes, name, json_object()) < 0)
                        return -ENOMEM;
        }
        return 0;
}

/* A volume's directory is replaced as a whole, so the units of all that lie in it must stop. */
static int check_nesting(const Registry *registry, const TransferOrder *order, const CopyManifest *copy,
                         const Transfer *transfer, Error *error) {
        const char *name;
        json_t *value;

        json_object_foreach (transfer->volumes, name, value) {
                if (copy_volume_is_outermost(transfer->volumes, name) && !copy_volume_is_outermost(copy->volumes, name))
                        return error_set(error, -EINVAL,
                                         "volume %s lies inside another one of the copy, and cannot go "
                                         "back alone",
                                         name);
                map_foreach (registry_volumes(registry), entry) {
                        const RegistryVolume *other = entry->value;

                        if (!json_object_get(transfer->volumes, other->name) &&
                            str_equals(other->record.machine, transfer->to) &&
                            (volume_contains(name, other->name) || volume_contains(other->name, name)))
                                return error_set(error, -EINVAL,
                                                 "the %s of %s would also change volume %s, which is not part of it",
                                                 transfer_kind_names[order->kind], name, other->name);
                }
        }
        return 0;
}

/* For the others, which begin with a copy. */
static int plan_with_copy(const Registry *registry, const TransferOrder *order, Transfer *transfer, Error *error) {
        const RegistryNote *copy = *order->copy                      ? registry_find_copy(registry, order->copy)
                                   : order->kind == TRANSFER_RECOVER ? registry_best_copy(registry, order->name, false)
                                                                     : NULL;

        if (!copy && *order->copy)
                return error_set(error, -ENOENT, "there is no copy %s", order->copy);
        if (!copy)
                return error_set(error, -ENOENT,
                                 order->kind == TRANSFER_RECOVER ? "there is no copy of volume %s"
                                                                 : "the order for %s names no copy",
                                 order->name);
        if (order->kind != TRANSFER_DISCARD && !json_object_get(copy->manifest.volumes, order->name))
                return error_set(error, -ENOENT, "copy %s does not have volume %s", copy->name, order->name);
        transfer->from = copy->machine;
        transfer->copy = copy->name;
        if (add_volumes_of(registry, order, &copy->manifest, transfer) < 0)
                return -ENOMEM;
        if (order->kind == TRANSFER_DISCARD)
                return 0;
        if (!*transfer->to && order->kind == TRANSFER_REWIND)
                transfer->to = home_of(registry, order->name);
        if (!*transfer->to)
                transfer->to = copy->machine;
        return check_nesting(registry, order, &copy->manifest, transfer, error);
}

/* The command that has ordered `other` was repeated. Each request for a copy gets one of its own. */
static bool is_repetition(const Transfer *transfer, const Transfer *other) {
        return transfer->kind != TRANSFER_COPY && transfer->kind == other->kind &&
               (transfer_is_part(transfer) || str_equals(transfer->to, other->to)) &&
               str_equals(transfer->copy, other->copy) && fields_overlap(transfer->volumes, other->volumes) &&
               (other->step <= STEP_SWITCHING || other->step == STEP_PROVING ||
                (other->step == STEP_DROPPING && other->kind == TRANSFER_DISCARD));
}

static int copy_of(const Transfer *transfer, Transfer *ret) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        return transfer_write(transfer, &text) < 0 || !buffer_string(&text) ||
                               transfer_read(buffer_string(&text), ret) < 0
                       ? -ENOMEM
                       : 0;
}

static bool reads_the_unreadable(const Registry *registry, const Transfer *move) {
        const char *name;
        json_t *record;

        json_object_foreach (move->volumes, name, record)
                if (registry_volume_harm(registry, registry_volume(registry, name)) == VOLUME_HARM_UNREADABLE)
                        return true;
        return false;
}

/* An order may queue behind a copy. Only a recovery pushes another transfer aside, and only one that lacks a machine or its data. */
static int check_turn(const Registry *registry, const RegistryTransfer *planned, Error *error) {
        _cleanup_transfer_case_ TransferCase known = {0};
        const Transfer *transfer = &planned->record, *earlier;
        const RegistryMachine *from, *to;

        if (registry_transfer_case(registry, planned, &known) < 0)
                return -ENOMEM;
        earlier = known.earlier;
        if (!earlier || !transfer_replaces_data(earlier))
                return transfer_admit(&known, error);
        if (transfer->kind == TRANSFER_COPY || earlier->step >= STEP_UNDOING)
                return 0;
        from = registry_machine(registry, earlier->from);
        to = registry_machine(registry, earlier->to);
        if (transfer->kind == TRANSFER_RECOVER &&
            (!from || !from->present || (earlier->kind != TRANSFER_MOVE && (!to || !to->present))))
                return 0;
        if (transfer->kind == TRANSFER_RECOVER && earlier->kind == TRANSFER_MOVE &&
            reads_the_unreadable(registry, earlier))
                return 0;
        return error_set(
                error, -EINVAL, "a %s of volume %s is under way. Wait for its end, or run \"faering volume cancel %s\"",
                transfer_kind_names[earlier->kind], known.volumes[0].name, shell_word(known.volumes[0].name).text);
}

int registry_check_takes_data(const Registry *registry, const char *id, Error *error) {
        const RegistryMachine *machine = registry_machine(registry, id);

        if (!machine || !machine->record.only_votes)
                return 0;
        return error_set(error, -EINVAL, "%s only votes, and takes no data. Name another machine",
                         registry_hostname(registry, machine));
}

static int check_turns_of_parts(const Registry *registry, const Transfer *lead, Error *error) {
        json_t *entry;
        size_t i;

        json_array_foreach (lead->parts, i, entry) {
                RegistryTransfer part = {.id = (char *)(uintptr_t)json_text(entry, "id"), .created = UINT64_MAX};
                int r;

                if (transfer_from_json(entry, &part.record) < 0)
                        return -ENOMEM;
                r = check_turn(registry, &part, error);
                transfer_deinit(&part.record);
                if (r < 0)
                        return r;
        }
        return 0;
}

/* Of instances that hold the same data, a copy takes the one that is disturbed least, whichever the order names. */
static int plan_copy(const Registry *registry, const Picture *picture, const TransferOrder *order, Transfer *transfer,
                     Error *error) {
        _cleanup_replicas_ Replicas replicas = {0};
        TransferOrder meant = *order;
        const Replica *chosen;

        if (replicas_find(registry, picture, order->name, &replicas) < 0)
                return -ENOMEM;
        chosen = replicas.pattern ? replicas_choose(registry, &replicas) : NULL;
        if (chosen)
                meant.name = chosen->volume;
        return plan_reading(registry, picture, &meant, transfer, error);
}

/* ---- mirrored volumes ---- */

static bool is_ready(const Registry *registry, const char *name) {
        const RegistryVolume *volume = registry_volume(registry, name);
        _cleanup_volume_case_ VolumeCase known = {0};

        return volume && registry_volume_case(registry, volume, &known) >= 0 &&
               volume_judge(&known).kind == VERDICT_READY;
}

/* The whole file system changes its home. */
static int plan_handover(const Registry *registry, const RegistryPair *pair, Transfer *transfer, Error *error) {
        Error why = ERROR_NONE;
        const char *name;
        json_t *value;

        json_object_foreach (transfer->volumes, name, value)
                if (registry_pair_of(registry, name) != pair)
                        return error_set(error, -EINVAL,
                                         "volume %s is not in the mirror of its group yet. Wait until it is", name);
        for (size_t i = 0; i < pair->record.volumes.length; i++)
                if (json_object_set_new(transfer->volumes, pair->record.volumes.items[i].name, json_object()) < 0)
                        return -ENOMEM;
        if (!pair_record_member(&pair->record, transfer->to) &&
            registry_check_offer(registry, transfer->to, pair->record.size, &why) < 0)
                return error_set(error, -EINVAL, "the volumes are mirrored, and %s", why.text);
        return 0;
}

/* A rewind on the working home stays in the mirror. Any other data from a copy arrives as plain volumes. */
static int plan_for_pair(const Registry *registry, Transfer *transfer, Error *error) {
        const RegistryPair *pair = NULL;
        const char *name, *mirrored = NULL, *path = NULL;
        json_t *value;

        json_object_foreach (transfer->volumes, name, value) {
                path = volume_is_path(name) ? name : path;
                if (pair && registry_pair_of(registry, name) && registry_pair_of(registry, name) != pair)
                        return error_set(error, -EINVAL, "volumes %s and %s are in two mirrors. Take one at a time",
                                         mirrored, name);
                if (registry_pair_of(registry, name)) {
                        pair = registry_pair_of(registry, name);
                        mirrored = name;
                }
        }
        if (!pair || !transfer_replaces_data(transfer))
                return 0;
        if (!pair_record_is_readable(&pair->record))
                return error_set(error, -EINVAL, "the record of the mirror of volume %s cannot be read", mirrored);
        transfer->pair = pair->name;
        if (transfer->kind == TRANSFER_MOVE)
                return plan_handover(registry, pair, transfer, error);
        transfer->leaves_pair = transfer->kind == TRANSFER_RECOVER || !is_ready(registry, mirrored);
        if (transfer->leaves_pair && !is_ready(registry, mirrored) && registry_partner_is_intact(registry, pair))
                return error_set(error, -EINVAL,
                                 "volume %s is mirrored, and %s takes it over by itself, with all its writes", mirrored,
                                 pair->record.partner.machine);
        if (!transfer->leaves_pair && path)
                return error_set(error, -EINVAL, "the copy also has the path %s, which no mirror can take. Use --only",
                                 path);
        return 0;
}

static int plan_mirroring(const TransferOrder *order, Transfer *transfer) {
        for (size_t i = 0; i < order->volumes->length; i++)
                if (json_object_set_new(transfer->volumes, order->volumes->items[i], json_object()) < 0)
                        return -ENOMEM;
        transfer->from = transfer->to;
        transfer->pair = order->pair;
        transfer->leaves_pair = order->kind == TRANSFER_UNMIRROR;
        return 0;
}

/* ---- an order ---- */

/* `transfer` has empty `volumes`, `sources` and `parts`. */
static int plan(const Registry *registry, const Picture *picture, const TransferOrder *order, Transfer *transfer,
                Error *error) {
        const bool goes_back = order->kind == TRANSFER_REWIND || order->kind == TRANSFER_RECOVER;
        int r;

        if (goes_back && picture_same_data(picture, order->name))
                return registry_plan_parts(registry, picture, order, transfer, error);
        transfer->sources = transfer->parts = NULL;
        if (order->kind == TRANSFER_COPY)
                return plan_copy(registry, picture, order, transfer, error);
        if (transfer_changes_mirroring(transfer))
                return plan_mirroring(order, transfer);
        r = order->kind == TRANSFER_MOVE ? plan_reading(registry, picture, order, transfer, error)
                                         : plan_with_copy(registry, order, transfer, error);
        return r < 0 ? r : plan_for_pair(registry, transfer, error);
}

int registry_plan_transfer(const Registry *registry, const Picture *picture, const TransferOrder *order, Transfer *ret,
                           Error *error) {
        json_auto_t *volumes = json_object(), *sources = json_object(), *parts = json_array();
        char id[COPY_ID_SIZE];
        RegistryTransfer planned = {
                .id = id,
                .created = UINT64_MAX,
                .record = {.id = id,
                           .kind = order->kind,
                           .to = order->machine,
                           .copy = "",
                           .reason = order->reason,
                           /* As with people's other orders, the time outranks what a rewound store has forgotten. */
                           .generation = (uint64_t)max_of(order->now, (WallUsec)0) / USEC_PER_MSEC,
                           .epoch = registry_epoch(registry),
                           .problem = "",
                           .by = order->by,
                           .volumes = volumes,
                           .parts = parts,
                           .sources = sources},
        };
        int r;

        if (!volumes || !sources || !parts)
                return -ENOMEM;
        copy_id_make(order->now, order->random, id);
        r = plan(registry, picture, order, &planned.record, error);
        if (r < 0)
                return r;
        r = registry_check_takes_data(registry, planned.record.to, error);
        if (r < 0)
                return r;
        map_foreach (registry_transfers(registry), entry) {
                const Transfer *other = &((const RegistryTransfer *)entry->value)->record;

                if (other->json && is_repetition(&planned.record, other))
                        return copy_of(other, ret) ?: 1;
        }
        r = check_turn(registry, &planned, error);
        if (r < 0)
                return r;
        return check_turns_of_parts(registry, &planned.record, error) ?: copy_of(&planned.record, ret);
}
