/*
 * Decides who may send data to a machine. Only a volume's home sends a copy of it. Only the sender of a transfer fills
 * the machine's volumes, and only in that version of the transfer's record.
 */
#include <errno.h>

#include "base/json.h"
#include "fleet/registry/copies.h"

static int admit_copy(const Registry *registry, const char *sender, json_t *asked, Error *error) {
        json_t *volumes = json_object_get(asked, "volumes"), *generation;
        const char *name;

        if (!copy_volumes_are_valid(volumes))
                return error_set(error, -EINVAL, "the request names no volumes");
        json_object_foreach (volumes, name, generation) {
                const RegistryVolume *volume = registry_volume(registry, name);

                if (!volume || !volume_is_settled_on(&volume->record, registry_epoch(registry), sender) ||
                    volume->record.generation != json_amount(volumes, name))
                        return error_set(error, -EINVAL, "the sender is not the home of volume %s", name);
        }
        return 0;
}

static int admit_transfer(const Registry *registry, const char *machine, const char *sender, json_t *asked,
                          Error *error) {
        const RegistryTransfer *known = registry_transfer(registry, json_text(asked, "transfer"));
        const Transfer *transfer = known ? &known->record : NULL;
        _cleanup_transfer_case_ TransferCase facts = {0};

        if (!transfer || known->index != json_amount(asked, "asked") || !transfer_replaces_data(transfer) ||
            (transfer->step != STEP_SENDING && transfer->step != STEP_FINISHING) ||
            !str_equals(transfer->from, sender) || !str_equals(transfer->to, machine))
                return error_set(error, -EINVAL, "no transfer expects this data here at present");
        if (transfer_hands_over(transfer))
                return error_set(error, -EINVAL, "the transfer sends no data");
        (void)json_object_del(asked, "into");
        if (transfer_has_pair(transfer) && json_object_set_new(asked, "into", transfer_describe_place(transfer)) < 0)
                return error_set(error, -ENOMEM, "out of memory");
        if (registry_transfer_case(registry, known, &facts) < 0 ||
            json_object_set(asked, "volumes", transfer->volumes) < 0 ||
            json_object_set_new(asked, "generation", json_integer((json_int_t)transfer->generation)) < 0)
                return error_set(error, -ENOMEM, "out of memory");
        return transfer_job_is_safe(&facts) ? 0 : error_set(error, -EINVAL, "the transfer's volumes have changed");
}

int registry_admit_intake(const Registry *registry, const char *machine, const char *sender, json_t *asked,
                          Error *error) {
        return *json_text(asked, "transfer") ? admit_transfer(registry, machine, sender, asked, error)
                                             : admit_copy(registry, sender, asked, error);
}
