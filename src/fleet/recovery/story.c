/* Finds the records of recoveries by themselves, and puts one into words. */
#include "fleet/recovery/story.h"

#include "base/time-text.h"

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

char *recovery_describe(const Transfer *transfer) {
        const char *former = transfer_former_home(transfer), *name;
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        bool has_named = false, has_paths = false;
        json_t *record;

        json_object_foreach (transfer->volumes, name, record) {
                has_paths |= volume_is_path(name);
                has_named |= !volume_is_path(name);
        }
        (void)buffer_printf(&text, "%s was lost. What was written from %s to %s UTC is missing. ", former,
                            format_moment(transfer->lost_from).text, format_moment(transfer->lost_until + 999).text);
        (void)buffer_printf(&text, "The old data stays on %s", former);
        if (has_named)
                (void)buffer_printf(&text, ", which keeps it as the copy %s" COPY_ASIDE_SUFFIX " once it is back",
                                    transfer->id);
        if (has_paths)
                (void)buffer_append_string(&text, ". Directories of the host stay at their paths");
        return buffer_steal_string(&text, NULL);
}
