/* Finds the records of recoveries by themselves, and puts one into words. */
#include "fleet/recovery/story.h"

#include "base/time-text.h"
#include "fleet/registry/illness.h"

const RegistryTransfer *recovery_find_latest(const Registry *registry, const char *volume) {
        const RegistryTransfer *latest = NULL;

        map_foreach (registry_transfers(registry), entry) {
                const RegistryTransfer *known = entry->value;

                if (transfer_is_automatic(&known->record) && json_object_get(known->record.volumes, volume) &&
                    (!latest || known->created > latest->created))
                        latest = known;
        }
        return latest;
}

static TimeText format_moment(uint64_t msec) {
        return time_text_utc((int64_t)(msec / 1000), "%Y-%m-%d %H:%M:%S");
}

/* For a former home that still belongs to the cluster. */
static void describe_named_volumes(const Registry *registry, const Transfer *transfer, const RegistryMachine *former,
                                   Buffer *text) {
        char copy[COPY_ID_SIZE + sizeof(COPY_ASIDE_SUFFIX)];

        (void)snprintf(copy, sizeof(copy), "%s" COPY_ASIDE_SUFFIX, transfer->id);
        if (registry_note(registry_copies(registry), former->id, copy))
                (void)buffer_printf(text, "The old data stays on %s, which has set it aside as the copy %s", former->id,
                                    copy);
        else if (!transfer_has_ended(transfer) &&
                 illness_has_broken(registry_illness(former), DISK_SYSTEM | DISK_VOLUMES))
                (void)buffer_printf(text,
                                    "The old data stays on %s, which keeps it as the copy %s if its disk works again",
                                    former->id, copy);
        else if (!transfer_has_ended(transfer) && former->present)
                (void)buffer_printf(text, "The old data stays on %s, which is setting it aside as the copy %s",
                                    former->id, copy);
        else if (!transfer_has_ended(transfer))
                (void)buffer_printf(text, "The old data stays on %s, which keeps it as the copy %s once it is back",
                                    former->id, copy);
        else if (*transfer->problem)
                (void)buffer_printf(text, "The old data was not set aside: %s", transfer->problem);
        else /* somebody has discarded it, or the machine came back without the data */
                (void)buffer_printf(text, "%s lists no copy of the old data", former->id);
}

char *recovery_describe(const Registry *registry, const Transfer *transfer) {
        const char *former = transfer_former_home(transfer), *name;
        const RegistryMachine *machine = registry ? registry_machine(registry, former) : NULL;
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        bool has_named = false, has_paths = false;
        json_t *record;

        json_object_foreach (transfer->volumes, name, record) {
                has_paths |= volume_is_path(name);
                has_named |= !volume_is_path(name);
        }
        (void)buffer_printf(&text, "%s%s %s. What was written from %s to %s UTC is missing. ",
                            transfer->is_for_illness ? "the disk of " : "", former,
                            transfer->is_for_illness ? "could not be read" : "was lost",
                            format_moment(transfer->lost_from).text, format_moment(transfer->lost_until + 999).text);
        if (registry && (!machine || !machine->listed)) {
                (void)buffer_printf(&text, "The cluster no longer has the old data, because %s was removed", former);
                return buffer_steal_string(&text, NULL);
        }
        if (!has_named)
                (void)buffer_printf(&text, "The old data stays on %s", former);
        else if (registry)
                describe_named_volumes(registry, transfer, machine, &text);
        else
                (void)buffer_printf(&text,
                                    "The old data was left on %s, to be set aside as the copy %s" COPY_ASIDE_SUFFIX,
                                    former, transfer->id);
        if (has_paths)
                (void)buffer_append_string(&text, ". Directories of the host stay at their paths");
        return buffer_steal_string(&text, NULL);
}
