/* A machine is a candidate if it has offered the room, and is fit. One that holds the copies comes last. */
#include "fleet/pair/plan/partners.h"

#include <errno.h>

#include "base/text.h"
#include "fleet/recovery/choice.h"
#include "fleet/registry/illness.h"

int partner_check_fit(const PartnerSearch *search, const char *machine, Error *why) {
        const RegistryMachine *known = registry_machine(search->registry, machine);
        _cleanup_buffer_ Buffer misfit = BUFFER_INIT;
        int r;

        if (!known || !known->present)
                return error_set(why, -EAGAIN, "%s is away", machine);
        if (known->cordon != CORDON_NONE)
                return error_set(why, -EAGAIN, "%s is cordoned", machine);
        if (registry_illness(known)->ill & (ILLNESSES_OF_BROKEN_DISK | ILLNESSES_OF_ENGINE))
                return error_set(why, -EAGAIN, "%s %s", machine, illness_phrase(registry_illness(known)->ill));
        r = copy_group_find_misfit(search->picture, search->group, machine, &misfit);
        return r <= 0 ? r : error_set(why, -EAGAIN, "%s", text_of(&misfit));
}

static bool is_better(const PartnerSearch *search, const RegistryMachine *machine, const RegistryMachine *other) {
        const RegistryNote *copy =
                search->group->volumes.length > 0 ? recovery_newest_copy(search->registry, search->group, NULL) : NULL;
        const char *holder = copy ? copy->machine : "";

        if (str_equals(machine->id, holder) || str_equals(other->id, holder))
                return str_equals(other->id, holder);
        if (machine->pair_offer->room != other->pair_offer->room)
                return machine->pair_offer->room > other->pair_offer->room;
        return strcmp(machine->id, other->id) < 0;
}

int partner_choose(const PartnerSearch *search, const char **ret, Error *why) {
        _cleanup_buffer_ Buffer refusals = BUFFER_INIT;
        const RegistryMachine *best = NULL;

        map_foreach (registry_machines(search->registry), entry) {
                const RegistryMachine *machine = entry->value;
                Error refusal = ERROR_NONE;
                int r;

                if (str_equals(machine->id, search->home) || str_equals(machine->id, search->former))
                        continue;
                r = registry_check_offer(search->registry, machine->id, search->size, &refusal);
                if (r >= 0 && best && !is_better(search, machine, best))
                        continue;
                if (r >= 0)
                        r = partner_check_fit(search, machine->id, &refusal);
                if (r == -ENOMEM)
                        return r;
                if (r >= 0)
                        best = machine;
                else
                        (void)buffer_printf(&refusals, "; %s", refusal.text);
        }
        if (!best)
                return error_set(why, -EAGAIN, "no %smachine can be its partner%s", *search->former ? "other " : "",
                                 text_of(&refusals));
        *ret = best->id;
        return 0;
}
