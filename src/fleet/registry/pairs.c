/* Takes the keys of pairs.h into the mirror, and writes them. */
#include "fleet/registry/pairs.h"

#include <errno.h>

#include "base/human.h"
#include "base/text.h"
#include "fleet/registry/internal.h"
#include "fleet/registry/volumes.h"

static void pair_free(RegistryPair *pair) {
        if (!pair)
                return;
        free(pair->name);
        pair_record_deinit(&pair->record);
        free(pair);
}

static void told_report_free(RegistryPairReport *told) {
        if (!told)
                return;
        free(told->name);
        free(told);
}

CLEANUP_DEFINE(RegistryPair, pair_free)
CLEANUP_DEFINE(RegistryPairReport, told_report_free)

const Map *registry_pairs(const Registry *registry) {
        return &registry->pairs;
}

const RegistryPair *registry_pair(const Registry *registry, const char *name) {
        return map_get(&registry->pairs, slice_from(name));
}

const RegistryPair *registry_pair_of(const Registry *registry, const char *volume) {
        map_foreach (&registry->pairs, entry) {
                const RegistryPair *pair = entry->value;

                if (pair_volumes_find(&pair->record.volumes, volume))
                        return pair;
        }
        return NULL;
}

const RegistryPair *registry_pair_of_any(const Registry *registry, const StringList *volumes) {
        const RegistryPair *pair = NULL;

        for (size_t i = 0; !pair && i < volumes->length; i++)
                pair = registry_pair_of(registry, volumes->items[i]);
        return pair;
}

const PairReport *registry_pair_report(const Registry *registry, const char *machine, const char *name) {
        const RegistryMachine *known = registry_machine(registry, machine);
        const RegistryPairReport *told = known ? map_get(&known->pair_reports, slice_from(name)) : NULL;

        return told ? &told->report : NULL;
}

bool registry_partner_is_intact(const Registry *registry, const RegistryPair *pair) {
        const PairMember *member = &pair->record.partner;
        const RegistryMachine *machine = registry_machine(registry, member->machine);
        const PairReport *report = registry_pair_report(registry, member->machine, pair->name);

        if (pair->record.state != PAIR_PAIRED || !str_equals(pair->record.epoch, registry_epoch(registry)))
                return false;
        return machine && machine->present && machine->record.applications >= APPLICATIONS_MIRROR && report &&
               report->is_whole && str_equals(report->standing.attachment, member->attachment);
}

bool registry_pair_has_rival(const Registry *registry, const RegistryPair *pair) {
        if (pair->record.state != PAIR_FILLING)
                return false;
        map_foreach (&registry->pairs, entry) {
                const RegistryPair *other = entry->value;

                if (other != pair && pair_record_is_readable(&other->record) &&
                    other->record.minor == pair->record.minor)
                        return true;
        }
        return false;
}

/* The fence handler writes the record, which a worker may not. */
int registry_check_offer(const Registry *registry, const char *machine, uint64_t size, Error *why) {
        const RegistryMachine *known = registry_machine(registry, machine);
        const RegistryRoles *roles = registry_roles(registry);
        _cleanup_buffer_ Buffer sizes = BUFFER_INIT;

        if (!known || !known->present)
                return error_set(why, -EAGAIN, "%s is away", machine);
        if (known->record.only_votes)
                return error_set(why, -EAGAIN, "%s only votes", machine);
        if (!string_list_contains(&roles->trusted, machine))
                return error_set(why, -EAGAIN, "%s is a worker", machine);
        if (known->record.applications < APPLICATIONS_MIRROR)
                return error_set(why, -EAGAIN, "%s runs an older release", machine);
        if (!known->pair_offer)
                return error_set(why, -EAGAIN, "%s has not yet said whether it can have a mirror", machine);
        if (*known->pair_offer->problem)
                return error_set(why, -EAGAIN, "%s cannot have a mirror: %s", machine, known->pair_offer->problem);
        if (known->pair_offer->room >= size)
                return 0;
        human_size(size, &sizes);
        return error_set(why, -EAGAIN, "%s has no room for %s", machine, text_of(&sizes));
}

/* ---- the mirror. `value` NULL means that the key is gone ---- */

void mirror_clear_pair_reports(RegistryMachine *machine) {
        map_foreach (&machine->pair_reports, entry)
                told_report_free(entry->value);
        map_deinit(&machine->pair_reports);
}

static int take_offer(RegistryMachine *machine, const char *value) {
        PairOffer offer;

        free(take_ptr(machine->pair_offer));
        if (!value || pair_offer_read(value, &offer) < 0) /* its machine writes it again */
                return 0;
        machine->pair_offer = malloc(sizeof(offer));
        if (!machine->pair_offer)
                return -ENOMEM;
        *machine->pair_offer = offer;
        return 0;
}

void mirror_clear_pairs(Registry *registry) {
        map_foreach (&registry->pairs, entry)
                pair_free(entry->value);
        map_deinit(&registry->pairs);
}

static int take_record(Registry *registry, const char *name, const char *value, uint64_t index) {
        _cleanup_(pair_freep) RegistryPair *pair = NULL, *before = map_remove(&registry->pairs, slice_from(name));

        if (!value || !pair_name_is_valid(name))
                return 0;
        pair = calloc(1, sizeof(*pair));
        if (!pair)
                return -ENOMEM;
        *pair = (RegistryPair){
                .name = strdup(name), .index = index, .clocks = before ? before->clocks : (PairClocks){0}};
        if (!pair->name || pair_record_read(value, &pair->record) < 0 ||
            map_put(&registry->pairs, slice_from(pair->name), pair, NULL) < 0)
                return -ENOMEM;
        pair = NULL; /* the map has it */
        return 0;
}

static int take_report(RegistryMachine *machine, const char *name, const char *value) {
        _cleanup_(told_report_freep) RegistryPairReport *told = NULL;
        PairReport report;

        told_report_free(map_remove(&machine->pair_reports, slice_from(name)));
        if (!value || pair_report_read(value, &report) < 0) /* its machine writes it again */
                return 0;
        told = calloc(1, sizeof(*told));
        if (!told)
                return -ENOMEM;
        *told = (RegistryPairReport){strdup(name), report};
        if (!told->name || map_put(&machine->pair_reports, slice_from(told->name), told, NULL) < 0)
                return -ENOMEM;
        told = NULL; /* the map has it */
        return 0;
}

static int take_machine_key(Registry *registry, char *const *parts, size_t length, const char *value, bool quiet) {
        RegistryMachine *machine = registry_machine(registry, parts[1]);

        if (!machine || (length < 4 && (value || machine->pair_reports.length == 0)))
                return 0;
        if (length < 4)
                mirror_clear_pair_reports(machine);
        else if (take_report(machine, parts[3], value) < 0)
                return -ENOMEM;
        mirror_tell(registry, quiet, REGISTRY_REPORT, parts[1]);
        return 0;
}

int mirror_pair_key(Registry *registry, char *const *parts, size_t length, const char *value, uint64_t index,
                    bool quiet) {
        RegistryMachine *machine =
                length >= 2 && str_equals(parts[0], "machines") ? registry_machine(registry, parts[1]) : NULL;

        if (machine && length == 2 && !value)
                free(take_ptr(machine->pair_offer));
        if (machine && length == 3 && str_equals(parts[2], PAIR_OFFER_KEY)) {
                if (take_offer(machine, value) < 0)
                        return -ENOMEM;
                mirror_tell(registry, quiet, REGISTRY_REPORT, parts[1]);
                return 0;
        }
        if (length >= 2 && length <= 4 && str_equals(parts[0], "machines") &&
            (length == 2 || str_equals(parts[2], PAIR_REPORTS_KEY)))
                return take_machine_key(registry, parts, length, value, quiet);
        if (length == 0 || length > 2 || !str_equals(parts[0], PAIR_KEY))
                return 0;
        if (length == 1)
                mirror_clear_pairs(registry);
        else if (take_record(registry, parts[1], value, index) < 0)
                return -ENOMEM;
        registry->volume_changes++;
        mirror_tell(registry, quiet, REGISTRY_VOLUME, NULL);
        return 0;
}

/* ---- writes ---- */

/* Takes `key`. A `value` without text removes it. */
static int put(Registry *registry, char *key, Buffer *value, StoreRequest request, RegistryDone done, void *userdata) {
        if (buffer_failed(value) < 0 || !buffer_string(value)) {
                free(key);
                return -ENOMEM;
        }
        request.verb = buffer_length(value) > 0 ? STORE_SET : STORE_DELETE;
        request.value = buffer_length(value) > 0 ? buffer_string(value) : NULL;
        return registry_write_key(registry, key, request, done, userdata);
}

int registry_swap_pair(Registry *registry, const RegistryPair *pair, const PairRecord *next, RegistryDone done,
                       void *userdata) {
        const StoreRequest request = {.prev_index = pair->index,
                                      .exist = pair->index > 0 ? STORE_EXIST_ANY : STORE_EXIST_MUST_NOT};
        _cleanup_buffer_ Buffer value = BUFFER_INIT;

        if (next && pair_record_write(next, &value) < 0)
                return -ENOMEM;
        return put(registry, str_printf("%s" PAIR_KEY "/%s", registry->prefix, pair->name), &value, request, done,
                   userdata);
}

int registry_put_pair_offer(Registry *registry, const char *machine, const PairOffer *offer, RegistryDone done,
                            void *userdata) {
        _cleanup_buffer_ Buffer value = BUFFER_INIT;

        if (offer && pair_offer_write(offer, &value) < 0)
                return -ENOMEM;
        return put(registry, str_printf("%smachines/%s/" PAIR_OFFER_KEY, registry->prefix, machine), &value,
                   (StoreRequest){0}, done, userdata);
}

int registry_put_pair_report(Registry *registry, const char *machine, const char *name, const PairReport *report,
                             RegistryDone done, void *userdata) {
        _cleanup_buffer_ Buffer value = BUFFER_INIT;

        if (report && pair_report_write(report, &value) < 0)
                return -ENOMEM;
        return put(registry, str_printf("%smachines/%s/" PAIR_REPORTS_KEY "/%s", registry->prefix, machine, name),
                   &value, (StoreRequest){0}, done, userdata);
}
