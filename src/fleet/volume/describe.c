/* Each text names the volume, the machines that matter, and the commands that end the wait. */
#include "fleet/volume/describe.h"

#include "base/shell-word.h"

enum { MACHINES_NAMED_MAX = 8 };

const char *volume_verdict_word(VolumeVerdictKind kind) {
        static const char *const words[] = {
                [VERDICT_READY] = "ready",
                [VERDICT_WRITE] = "pending",
                [VERDICT_CREATE] = "pending",
                [VERDICT_ASKING] = "pending",
                [VERDICT_HOME_AWAY] = "away",
                [VERDICT_HOME_OLD] = "away",
                [VERDICT_UNASKED] = "unconfirmed",
                [VERDICT_SEVERAL] = "ambiguous",
                [VERDICT_LOST] = "missing",
                [VERDICT_MISSING] = "missing",
                [VERDICT_IN_THE_WAY] = "ambiguous",
                [VERDICT_PROBLEM] = "damaged",
                [VERDICT_DISPUTED] = "ambiguous",
                [VERDICT_UNREADABLE] = "damaged",
                [VERDICT_FILLING] = "filling",
                [VERDICT_REMOVING] = "removing",
                [VERDICT_HELD] = "held",
        };

        return words[kind];
}

void volume_describe_machine(const VolumeCase *volume, const char *id, Buffer *to) {
        const VolumeWitness *witness = volume_witness(volume, id);

        if (witness && *witness->hostname)
                (void)buffer_printf(to, "%s (%.8s)", witness->hostname, id);
        else
                (void)buffer_printf(to, "%.8s", id);
}

static bool has_data(const VolumeWitness *witness) {
        return volume_finding_has_data(&witness->found);
}

static bool is_pending(const VolumeWitness *witness) {
        return witness->status == WITNESS_PENDING;
}

static bool is_unheard(const VolumeWitness *witness) {
        return !is_pending(witness) && !volume_witness_is_heard(witness);
}

/* Appends `before` and the machines that `fit`, if there are any. Returns their number. */
static size_t list_machines(const VolumeCase *volume, bool (*fit)(const VolumeWitness *witness), const char *before,
                            Buffer *to) {
        size_t count = 0;

        for (size_t i = 0; i < volume->n_witnesses; i++) {
                const VolumeWitness *witness = &volume->witnesses[i];

                if (!fit(witness) || count++ >= MACHINES_NAMED_MAX)
                        continue;
                (void)buffer_append_string(to, count == 1 ? before : ", ");
                volume_describe_machine(volume, witness->id, to);
                if (witness->status == WITNESS_AWAY)
                        (void)buffer_append_string(to, " is away");
                else if (witness->status == WITNESS_OLD)
                        (void)buffer_append_string(to, " runs an older release");
                else if (*witness->problem)
                        (void)buffer_printf(to, " reports: %s", witness->problem);
        }
        if (count > MACHINES_NAMED_MAX)
                (void)buffer_printf(to, " and %zu more", count - MACHINES_NAMED_MAX);
        return count;
}

void volume_describe_unheard(const VolumeCase *volume, Buffer *to) {
        size_t count = list_machines(volume, is_unheard, "", to);

        if (volume->incomplete)
                (void)buffer_printf(to, "%smachines from before the store was restored may not have joined again",
                                    count > 0 ? ", and " : "");
}

static void describe_home(const VolumeCase *volume, const char *verb, Buffer *to) {
        (void)buffer_printf(to, "volume %s %s ", volume->name, verb);
        volume_describe_machine(volume, volume->record->machine, to);
}

static void describe_choice(const VolumeCase *volume, Buffer *to) {
        if (list_machines(volume, has_data, ". There is data on ", to) > 0)
                (void)buffer_printf(to, ": \"faering volume adopt %s MACHINE\" uses it", shell_word(volume->name).text);
        if (volume->is_spare)
                (void)buffer_printf(to,
                                    ". Another instance has the same data, and \"faering volume abandon %s\" lets this "
                                    "one start empty",
                                    shell_word(volume->name).text);
        else if (volume->has_copy)
                (void)buffer_printf(to, ". \"faering volume recover %s\" starts from a copy",
                                    shell_word(volume->name).text);
        else
                (void)buffer_printf(to, ". \"faering volume abandon %s\" gives the data up",
                                    shell_word(volume->name).text);
}

static void describe_spare_away(const VolumeCase *volume, Buffer *to) {
        if (volume_witness(volume, volume->record->machine))
                (void)buffer_append_string(to, ", which is away. Another instance has the same data. If you remove "
                                               "that machine, this instance starts empty on another");
        else
                (void)buffer_append_string(to, ", which was removed from the cluster. Another instance has the same "
                                               "data, so this one starts empty as soon as a machine can take it");
}

static void describe_away(const VolumeCase *volume, Buffer *to) {
        describe_home(volume, "is on", to);
        if (volume->is_spare) {
                describe_spare_away(volume, to);
                return;
        }
        (void)buffer_append_string(to, volume_witness(volume, volume->record->machine)
                                               ? ", which is away. Bring that machine back"
                                               : ", which was removed from the cluster. Let that machine join again");
        describe_choice(volume, to);
}

static void describe_unasked(const VolumeCase *volume, Buffer *to) {
        (void)buffer_printf(to,
                            volume->record->state != VOLUME_OPEN
                                    ? "the store was restored, and a machine that cannot be asked may have later data "
                                      "of volume %s: "
                                    : "volume %s has no home yet, and a machine that cannot be asked may have its "
                                      "data: ",
                            volume->name);
        volume_describe_unheard(volume, to);
        if (volume->has_copy)
                (void)buffer_printf(to, ". If the data is lost, \"faering volume recover %s\" starts from a copy",
                                    shell_word(volume->name).text);
        (void)buffer_printf(to,
                            ". \"faering volume confirm %s\" goes on without asking; \"faering volume forget\" does so "
                            "for machines that are gone for good",
                            shell_word(volume->name).text);
}

void volume_describe(const VolumeCase *volume, VolumeVerdictKind kind, Buffer *to) {
        const VolumeWitness *home = volume_witness(volume, volume->record->machine);

        switch (kind) {
        case VERDICT_READY:
                describe_home(volume, "is on", to);
                return;
        case VERDICT_WRITE:
        case VERDICT_CREATE:
                (void)buffer_printf(to, "volume %s has no home yet", volume->name);
                if (kind == VERDICT_CREATE &&
                    list_machines(volume, has_data, ". It cannot start empty where old data of it lies: on ", to) > 0)
                        (void)buffer_printf(
                                to, ". Remove those files, or use them with \"faering volume adopt %s MACHINE\"",
                                shell_word(volume->name).text);
                return;
        case VERDICT_ASKING:
                (void)buffer_printf(to, "volume %s is being checked", volume->name);
                (void)list_machines(volume, is_pending, " by ", to);
                return;
        case VERDICT_HELD:
                (void)buffer_printf(to,
                                    "volume %s is being moved or filled from a copy. \"faering volume list\" shows how "
                                    "far that is",
                                    volume->name);
                return;
        case VERDICT_HOME_AWAY:
                describe_away(volume, to);
                return;
        case VERDICT_HOME_OLD:
                describe_home(volume, "is on", to);
                (void)buffer_append_string(to,
                                           ", which runs a release that does not know volumes. Upgrade that machine");
                return;
        case VERDICT_UNASKED:
                describe_unasked(volume, to);
                return;
        case VERDICT_SEVERAL:
                (void)buffer_printf(to, "several machines have data of volume %s", volume->name);
                break;
        case VERDICT_LOST:
                (void)buffer_printf(to,
                                    "the store was restored, and no machine has the latest data of volume %s; a "
                                    "disk may not be mounted",
                                    volume->name);
                break;
        case VERDICT_MISSING:
                describe_home(volume, "belongs on", to);
                (void)buffer_append_string(to, ", but its data is not there: a disk is not mounted, the data was "
                                               "deleted or replaced, or the machine was reinstalled");
                break;
        case VERDICT_IN_THE_WAY:
                describe_home(volume, "was to start empty on", to);
                (void)buffer_append_string(to, ", but files have appeared there");
                break;
        case VERDICT_PROBLEM:
                describe_home(volume, "cannot be used on", to);
                (void)buffer_printf(to, ": %s", home ? home->problem : "");
                return;
        case VERDICT_DISPUTED:
                describe_home(volume, "was in use on", to);
                (void)buffer_append_string(to, ", but a machine knows of later data, which the store had forgotten");
                break;
        case VERDICT_FILLING:
                describe_home(volume, "is being copied to", to);
                (void)buffer_append_string(to, ". If that was interrupted, repeat \"faering deploy\"");
                return;
        case VERDICT_REMOVING:
                describe_home(volume, "is being removed from", to);
                (void)buffer_printf(to, ". If that was interrupted, repeat \"faering volume remove %s\"",
                                    shell_word(volume->name).text);
                return;
        case VERDICT_UNREADABLE:
                (void)buffer_printf(to,
                                    volume->record->state == VOLUME_NEWER
                                            ? "a later release wrote the record of volume %s. Upgrade this machine"
                                            : "the store's record of volume %s is damaged",
                                    volume->name);
                if (volume->record->state == VOLUME_NEWER)
                        return;
                break;
        }
        describe_choice(volume, to);
}
