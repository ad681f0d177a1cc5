/* Takes the keys of copies.h into the mirror. What cannot be read is kept as such, so that it can be named or removed. */
#include <errno.h>

#include "fleet/registry/copies.h"
#include "fleet/registry/internal.h"

static void transfer_free(RegistryTransfer *transfer) {
        if (!transfer)
                return;
        free(transfer->id);
        transfer_deinit(&transfer->record);
        free(transfer);
}

static void note_free(RegistryNote *note) {
        if (!note)
                return;
        free(note->key);
        free(note->machine);
        json_decref(note->json);
        copy_manifest_deinit(&note->manifest);
        free(note);
}

CLEANUP_DEFINE(RegistryTransfer, transfer_free)
CLEANUP_DEFINE(RegistryNote, note_free)

static void clear_transfers(Registry *registry) {
        map_foreach (&registry->transfers, entry)
                transfer_free(entry->value);
        map_deinit(&registry->transfers);
}

static void clear_notes(Map *notes) {
        map_foreach (notes, entry)
                note_free(entry->value);
        map_deinit(notes);
}

void mirror_clear_copies(Registry *registry) {
        clear_transfers(registry);
        clear_notes(&registry->copies);
        clear_notes(&registry->jobs);
}

/* In all of these, `value` NULL means that the key is gone. */

static int take_transfer(Registry *registry, const char *id, const char *value, uint64_t created, uint64_t index) {
        _cleanup_(transfer_freep) RegistryTransfer *transfer = NULL;

        transfer_free(map_remove(&registry->transfers, slice_from(id)));
        if (!value)
                return 0;
        transfer = calloc(1, sizeof(*transfer));
        if (!transfer)
                return -ENOMEM;
        *transfer = (RegistryTransfer){.id = strdup(id), .created = created, .index = index};
        if (transfer_read(value, &transfer->record) >= 0 && !str_equals(transfer->record.id, id))
                transfer_deinit(&transfer->record);
        if (!transfer->id || map_put(&registry->transfers, slice_from(transfer->id), transfer, NULL) < 0)
                return -ENOMEM;
        transfer = NULL; /* the map has it */
        return 0;
}

static int take_note(Map *notes, const char *machine, const char *name, const char *value) {
        _cleanup_(note_freep) RegistryNote *note = calloc(1, sizeof(*note));

        if (!note)
                return -ENOMEM;
        *note = (RegistryNote){.key = str_printf("%s/%s", machine, name), .machine = strdup(machine)};
        if (!note->key || !note->machine)
                return -ENOMEM;
        note_free(map_remove(notes, slice_from(note->key)));
        if (!value)
                return 0;
        note->name = note->key + strlen(machine) + 1;
        note->json = json_loads(value, 0, NULL);
        if (copy_manifest_read(note->json, &note->manifest) >= 0 && !str_equals(note->manifest.id, name))
                copy_manifest_deinit(&note->manifest);
        if (map_put(notes, slice_from(note->key), note, NULL) < 0)
                return -ENOMEM;
        note = NULL; /* the map has it */
        return 0;
}

static int drop_notes_of(Map *notes, const char *machine) {
        _cleanup_string_list_ StringList keys = {0};

        map_foreach (notes, entry) {
                const RegistryNote *note = entry->value;

                if (str_equals(note->machine, machine) && string_list_add(&keys, note->key) < 0)
                        return -ENOMEM;
        }
        for (size_t i = 0; i < keys.length; i++)
                note_free(map_remove(notes, slice_from(keys.items[i])));
        return 0;
}

static int tell(Registry *registry, int r, bool quiet, const char *subject) {
        if (r >= 0)
                mirror_tell(registry, quiet, REGISTRY_COPY, subject);
        return r;
}

int mirror_copy_key(Registry *registry, char *const *parts, size_t length, const char *value, uint64_t created,
                    uint64_t index, bool quiet) {
        Map *notes;

        if (length == 1 && !value && str_equals(parts[0], REGISTRY_TRANSFERS_KEY)) {
                clear_transfers(registry);
                return tell(registry, 0, quiet, NULL);
        }
        if (length == 2 && str_equals(parts[0], REGISTRY_TRANSFERS_KEY))
                return tell(registry, take_transfer(registry, parts[1], value, created, index), quiet, parts[1]);
        if (length < 2 || !str_equals(parts[0], "machines"))
                return 0;
        if (length == 2) /* the machine's own going is told */
                return value ? 0 : drop_notes_of(&registry->copies, parts[1]) ?: drop_notes_of(&registry->jobs, parts[1]);
        notes = str_equals(parts[2], REGISTRY_COPIES) ? &registry->copies
                : str_equals(parts[2], REGISTRY_JOBS) ? &registry->jobs
                                                      : NULL;
        if (notes && length == 4)
                return tell(registry, take_note(notes, parts[1], parts[3], value), quiet, parts[3]);
        return notes && length == 3 && !value ? tell(registry, drop_notes_of(notes, parts[1]), quiet, NULL) : 0;
}
