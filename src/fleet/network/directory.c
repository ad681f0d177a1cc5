/* Keeps the directory in step with the mirror, and judges its instances. */
#include "fleet/network/directory.h"

#include <errno.h>
#include <stdio.h>

#include "base/array.h"
#include "fleet/registry/illness.h"
#include "fleet/registry/runs.h"
#include "fleet/unit/verdict.h"

/* ---- texts ---- */

static void text_deinit(DirectoryText *text) {
        unit_networking_deinit(&text->networking);
        free(text->owner);
        *text = (DirectoryText){0};
}

static bool text_has_keys(const DirectoryText *text) {
        return text->networking.n_networks + text->networking.n_published > 0;
}

static char *owner_of(const UnitFile *file, const char *name) {
        const UnitOption *application = unitfile_next(file, "X-Faering", "Application", NULL);
        const char *at = strchr(name, '@');

        if (application)
                return strdup(application->value);
        return at ? str_printf("%.*s@%s", (int)(at - name), name, strrchr(at, '.') ?: "") : strdup(name);
}

static bool has_mark(const UnitFile *file, const char *key, const char *value) {
        const UnitOption *option = unitfile_next(file, "X-Faering", key, NULL);

        return option && str_equals(option->value, value);
}

static void read_marks(const UnitFile *file, DirectoryText *to) {
        to->is_of_application = unitfile_next(file, "X-Faering", "Application", NULL);
        to->is_stand_in = has_mark(file, "StandIn", "true");
        if (has_mark(file, "Endpoint", "vip"))
                to->endpoint = ENDPOINT_NAMED;
        else if (has_mark(file, "Endpoint", "dnsrr"))
                to->endpoint = ENDPOINT_DIRECT;
}

static int text_from_file(const UnitFile *file, const char *name, DirectoryText *to) {
        _cleanup_unit_requirements_ UnitRequirements requirements = {0};

        if (unit_requirements_read(file, name, &requirements) < 0)
                return -ENOMEM;
        if (requirements.fault)
                return 0;
        to->networking = requirements.networking;
        requirements.networking = (UnitNetworking){0};
        to->global = requirements.global;
        to->has_volumes = requirements.volumes.length > 0;
        read_marks(file, to);
        to->owner = owner_of(file, name);
        return to->owner ? 0 : -ENOMEM;
}

/* `source` NULL leaves the text empty. */
static int text_replace(DirectoryText *text, const char *hash, const char *source, const char *name) {
        _cleanup_unitfile_ UnitFile file = {0};
        int r;

        if (source && str_equals(text->hash, hash))
                return 0;
        text_deinit(text);
        if (!source)
                return 0;
        r = unitfile_parse(&file, slice_from(source), NULL, NULL) ?: text_from_file(&file, name, text);
        if (r == -ENOMEM)
                return r;
        (void)snprintf(text->hash, sizeof(text->hash), "%s", hash);
        return 0;
}

const UnitPublished *networking_find_published(const UnitNetworking *networking, const UnitPublished *like) {
        for (size_t i = 0; i < networking->n_published; i++)
                if (str_equals(networking->published[i].host, like->host) &&
                    str_equals(networking->published[i].path, like->path))
                        return &networking->published[i];
        return NULL;
}

/* ---- instances ---- */

static void drop_instance(DirectoryUnit *unit, DirectoryInstance *instance) {
        free(instance->machine);
        text_deinit(&instance->text);
        *instance = unit->instances[--unit->n_instances];
}

static DirectoryInstance *find_instance(DirectoryUnit *unit, const char *machine) {
        for (size_t i = 0; i < unit->n_instances; i++)
                if (str_equals(unit->instances[i].machine, machine))
                        return &unit->instances[i];
        return NULL;
}

static DirectoryInstance *add_instance(DirectoryUnit *unit, const char *machine) {
        if (array_reserve(&unit->instances, &unit->capacity, unit->n_instances + 1) < 0)
                return NULL;
        unit->instances[unit->n_instances] = (DirectoryInstance){.machine = strdup(machine)};
        return unit->instances[unit->n_instances].machine ? &unit->instances[unit->n_instances++] : NULL;
}

static Fitness judge(const StateRecord *state) {
        const UnitVerdict verdict = unit_verdict(state, false);

        if (state->leaving || !verdict.is_up)
                return FITNESS_NONE;
        return verdict.kind == VERDICT_WORKS || verdict.kind == VERDICT_DONE ? FITNESS_HEALTHY : FITNESS_RUNNING;
}

/* The store forgets a text some time after its unit has got another. The unit's present one is then the best guess. */
static int take_state(const Directory *directory, DirectoryUnit *unit, const char *machine,
                      const RegistryState *state) {
        DirectoryInstance *instance = find_instance(unit, machine) ?: add_instance(unit, machine);
        const RegistryUnit *known = registry_unit(directory->registry, unit->name);
        const char *hash = state->record.hash, *source = registry_text(directory->registry, hash);

        if (!instance)
                return -ENOMEM;
        instance->address = address_from_text(state->record.address);
        instance->index = state->index;
        instance->fitness = judge(&state->record);
        instance->is_leaving = state->record.leaving;
        instance->is_closed = state->record.closed_port > 0;
        instance->stateless = false;
        if (str_equals(instance->text.hash, hash))
                return 0;
        return text_replace(&instance->text, hash, !source && known ? known->text : source, unit->name);
}

static bool is_instance(const DirectoryUnit *unit, const RegistryState *state) {
        return *state->record.address || unit->wanted.networking.n_published > 0;
}

/* `wholesale`: states may have gone without their agents' doing. */
static int refresh_instances(const Directory *directory, DirectoryUnit *unit, bool wholesale) {
        for (size_t i = unit->n_instances; i > 0; i--) {
                DirectoryInstance *instance = &unit->instances[i - 1];
                const RegistryState *state = registry_state(directory->registry, instance->machine, unit->name);

                instance->stateless |= wholesale;
                if (state ? !is_instance(unit, state)
                          : !instance->stateless || !directory_is_placed(directory, unit->name, instance->machine))
                        drop_instance(unit, instance);
        }
        map_foreach (registry_machines(directory->registry), entry) {
                const RegistryMachine *machine = entry->value;
                const RegistryState *state = map_get(&machine->states, slice_from(unit->name));

                if (state && is_instance(unit, state) && take_state(directory, unit, machine->id, state) < 0)
                        return -ENOMEM;
        }
        return 0;
}

/* ---- units ---- */

static void unit_free(DirectoryUnit *unit) {
        while (unit->n_instances > 0)
                drop_instance(unit, &unit->instances[0]);
        free(unit->instances);
        text_deinit(&unit->wanted);
        free(unit->name);
        free(unit);
}

void directory_deinit(Directory *directory) {
        map_foreach (&directory->units, entry)
                unit_free(entry->value);
        map_deinit(&directory->units);
}

static DirectoryUnit *add_unit(Directory *directory, const char *name) {
        DirectoryUnit *unit = calloc(1, sizeof(*unit));

        if (!unit)
                return NULL;
        unit->name = strdup(name);
        if (!unit->name || map_put(&directory->units, slice_from(unit->name), unit, NULL) < 0) {
                unit_free(unit);
                return NULL;
        }
        return unit;
}

/* NULL unless the unit's text may have one of the keys. Most have none, and are not read. */
static const char *text_to_read(const RegistryUnit *known) {
        if (!known || !registry_unit_is_complete(known) || !registry_text_has_keys(known) ||
            (!strstr(known->text, "Network") && !strstr(known->text, "Publish") && !strstr(known->text, "Redirect")))
                return NULL;
        return unit_name_split(slice_from(known->name)).kind == UNIT_NAME_TEMPLATE ? NULL : known->text;
}

/* 1: the unit is in the directory, or was. */
static int refresh(Directory *directory, const char *name, bool wholesale) {
        const RegistryUnit *known = registry_unit(directory->registry, name);
        DirectoryUnit *unit = map_get(&directory->units, slice_from(name));
        const char *text = text_to_read(known);
        const bool was_there = unit;

        if (!unit && !text && registry_network(directory->registry)->grants[GRANT_BLOCK].length == 0)
                return 0;
        unit = unit ?: add_unit(directory, name);
        if (!unit || text_replace(&unit->wanted, text ? known->hash : "", text, name) < 0 ||
            refresh_instances(directory, unit, wholesale) < 0)
                return -ENOMEM;
        if (text_has_keys(&unit->wanted) || unit->n_instances > 0)
                return 1;
        unit_free(map_remove(&directory->units, slice_from(name)));
        return was_there;
}

static int list_names(const Directory *directory, StringList *names) {
        map_foreach (&directory->units, entry)
                if (string_list_add(names, ((const DirectoryUnit *)entry->value)->name) < 0)
                        return -ENOMEM;
        map_foreach (registry_units(directory->registry), entry) {
                const RegistryUnit *unit = entry->value;

                if (text_to_read(unit) && string_list_add(names, unit->name) < 0)
                        return -ENOMEM;
        }
        map_foreach (registry_machines(directory->registry), entry)
                map_foreach (&((const RegistryMachine *)entry->value)->states, inner) {
                        const RegistryState *state = inner->value;

                        if (*state->record.address && string_list_add(names, state->unit) < 0)
                                return -ENOMEM;
                }
        return 0;
}

static int refresh_all(Directory *directory) {
        _cleanup_string_list_ StringList names = {0};

        if (list_names(directory, &names) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < names.length; i++)
                if (refresh(directory, names.items[i], true) < 0)
                        return -ENOMEM;
        return 1;
}

bool directory_update(Directory *directory, RegistryChange change, const char *subject) {
        int r;

        if (change == REGISTRY_MACHINE || change == REGISTRY_NETWORK)
                return true;
        if (change != REGISTRY_LOADED && change != REGISTRY_UNIT && change != REGISTRY_PLACEMENT &&
            change != REGISTRY_STATE)
                return false;
        r = subject ? refresh(directory, subject, false) : refresh_all(directory);
        directory->stale |= r < 0;
        return r != 0;
}

/* ---- judging ---- */

static void settle_unit(Directory *directory, DirectoryUnit *unit, Usec now) {
        for (size_t i = unit->n_instances; i > 0; i--) {
                DirectoryInstance *instance = &unit->instances[i - 1];
                const RegistryMachine *machine = registry_machine(directory->registry, instance->machine);
                Usec end;

                instance->doubted = machine && machine->present && !instance->stateless ? 0 : instance->doubted ?: now;
                if (!instance->doubted)
                        continue;
                end = instance->doubted + directory->grace;
                if (now < end)
                        directory->next = min_of(directory->next ?: end, end);
                else if (instance->stateless)
                        drop_instance(unit, instance);
        }
}

/* An instance may lose its place a moment before its agent withdraws it. */
static bool is_departing(const Directory *directory, const DirectoryUnit *unit, const DirectoryInstance *instance) {
        if (instance->doubted)
                return false;
        return instance->is_leaving ||
               (instance->fitness >= FITNESS_RUNNING && !directory_is_placed(directory, unit->name, instance->machine));
}

/* Only a stop by fleet begins the wait. Visitors of a unit that has crashed, or that somebody has stopped, get their error at once. */
static void settle_return(Directory *directory, DirectoryUnit *unit, Usec now) {
        const RegistryUnit *known = registry_unit(directory->registry, unit->name);
        const bool is_wanted = known && known->desired == UNIT_LAUNCHED && unit->wanted.networking.n_published > 0;
        bool departs = false, accepts = false;

        for (size_t i = 0; is_wanted && i < unit->n_instances; i++) {
                const DirectoryInstance *instance = &unit->instances[i];

                departs |= is_departing(directory, unit, instance);
                accepts |= !instance->is_closed && directory_fitness(directory, unit, instance) >= FITNESS_RUNNING;
        }
        if (!is_wanted || accepts || (!departs && now >= unit->awaited_until)) {
                unit->awaited_until = 0;
        } else if (departs) {
                unit->awaited_until = USEC_INFINITY;
        } else {
                unit->awaited_until = min_of(unit->awaited_until, now + DIRECTORY_RETURN);
                directory->next = min_of(directory->next ?: USEC_INFINITY, unit->awaited_until);
        }
}

int directory_settle(Directory *directory, Usec now) {
        if (directory->stale && refresh_all(directory) < 0)
                return -ENOMEM;
        directory->stale = false;
        directory->next = 0;
        map_foreach (&directory->units, entry) {
                settle_unit(directory, entry->value, now);
                settle_return(directory, entry->value, now);
        }
        return 0;
}

bool directory_is_placed(const Directory *directory, const char *name, const char *machine) {
        const RegistryUnit *known = registry_unit(directory->registry, name);
        const DirectoryUnit *unit = map_get(&directory->units, slice_from(name));

        if (!known || known->desired == UNIT_INACTIVE)
                return false;
        return (unit && unit->wanted.global) || str_equals(known->machine ?: "", machine) ||
               str_equals(known->source ?: "", machine);
}

/* A machine whose network is ill reaches its own containers better than any other. */
static bool is_ailing(const Directory *directory, const DirectoryInstance *instance) {
        const Illness *illness = registry_illness(registry_machine(directory->registry, instance->machine));
        IllnessSet harms;

        if (!illness_moves_work(illness) || !instance->text.is_of_application)
                return false;
        harms = illness_harms(illness, instance->text.networking.n_networks > 0 ? DUTY_NETWORKED : DUTY_SERVICE);
        if (instance->text.has_volumes && illness->disks & DISK_VOLUMES)
                harms |= illness->ill & ILLNESSES_OF_DISK;
        if (directory->machine && str_equals(directory->machine, instance->machine))
                harms &= ~ILLNESSES_OF_NETWORK;
        return harms != 0;
}

Fitness directory_fitness(const Directory *directory, const DirectoryUnit *unit, const DirectoryInstance *instance) {
        if (!directory_is_placed(directory, unit->name, instance->machine))
                return FITNESS_NONE;
        if (instance->doubted)
                return min_of(instance->fitness, (Fitness)FITNESS_DOUBTFUL);
        return instance->fitness == FITNESS_HEALTHY && is_ailing(directory, instance) ? FITNESS_AILING
                                                                                      : instance->fitness;
}

static bool share_a_name(const UnitNetworking *a, const UnitNetworking *b) {
        for (size_t i = 0; i < a->n_networks; i++)
                for (size_t k = 0; k < a->networks[i].names.length; k++)
                        if (networking_has_name(b, a->networks[i].name, a->networks[i].names.items[k]))
                                return true;
        for (size_t i = 0; i < a->n_published; i++)
                if (networking_find_published(b, &a->published[i]))
                        return true;
        return false;
}

bool directory_has_substitute(const Directory *directory, const char *name, const char *machine,
                              const UnitNetworking *networking) {
        map_foreach (&directory->units, entry) {
                const DirectoryUnit *unit = entry->value;

                for (size_t i = 0; i < unit->n_instances; i++) {
                        const DirectoryInstance *instance = &unit->instances[i];

                        if ((!str_equals(unit->name, name) || !str_equals(instance->machine, machine)) &&
                            share_a_name(networking, &instance->text.networking) &&
                            directory_fitness(directory, unit, instance) >= FITNESS_RUNNING)
                                return true;
                }
        }
        return false;
}

static const UnitPublished *find_collision(const UnitNetworking *networking, const UnitPublished *claim) {
        for (size_t i = 0; i < networking->n_published; i++)
                if (unit_published_collide(&networking->published[i], claim))
                        return &networking->published[i];
        return NULL;
}

static int refuse_claim(const char *name, const UnitPublished *claim, const char *owner, const UnitPublished *held,
                        Error *error) {
        const char *path = claim->path[1] ? claim->path : "";

        if ((claim->options | held->options) & PUBLISH_PASSTHROUGH)
                return error_set(error, -EEXIST,
                                 "%s cannot publish %s%s, because %s has %s%s, and a name with passthrough cannot be "
                                 "shared. Choose another name, or take it from there first",
                                 name, claim->host, path, owner, held->host, held->path[1] ? held->path : "");
        return error_set(error, -EEXIST, "%s cannot publish %s%s, because %s has that %s, or take it from there first",
                         name, claim->host, path, owner,
                         claim->host[0] == ':' ? "port. Choose another" : "name. Choose another name or path");
}

int directory_admit(const Directory *directory, const UnitFile *file, const char *name, Error *error) {
        _cleanup_(text_deinit) DirectoryText text = {0};

        if (text_from_file(file, name, &text) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < text.networking.n_published; i++) {
                const UnitPublished *claim = &text.networking.published[i];

                map_foreach (&directory->units, entry) {
                        const DirectoryUnit *other = entry->value;
                        const UnitPublished *held = find_collision(&other->wanted.networking, claim);

                        if (held && !str_equals(other->name, name) && !str_equals(other->wanted.owner, text.owner))
                                return refuse_claim(name, claim, other->wanted.owner, held, error);
                }
        }
        return 0;
}
