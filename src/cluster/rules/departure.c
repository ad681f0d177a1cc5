/* Looks below every prefix of fleet's (base/fleet-keys.h). */
#include "cluster/rules/departure.h"

#include <errno.h>
#include <stdarg.h>

#include "base/app-labels.h"
#include "base/fleet-keys.h"
#include "base/json.h"
#include "cluster/rules/keys.h"

enum { MEMBERS_FOR_FAILOVER = 3 }; /* of fewer, only one votes */

/* What fleet's keys say about a machine. */
typedef struct Holdings {
        Buffer volumes;   /* whose home it is */
        Buffer replicas;  /* the same, if other instances are meant to hold the same data */
        Buffer former;    /* the volumes that were recovered elsewhere, and whose old data it has not set aside yet */
        Buffer leftovers; /* IDs of its copies with data that was replaced or set aside */
        Buffer copies;    /* the volumes of its other copies, each with their number */
        Buffer images;    /* the applications of which only it has an image */
        bool has_last_copy;
        bool has_recovery; /* some volume of the cluster recovers by itself */
} Holdings;

static void holdings_deinit(Holdings *holdings) {
        buffer_deinit(&holdings->volumes);
        buffer_deinit(&holdings->replicas);
        buffer_deinit(&holdings->former);
        buffer_deinit(&holdings->leftovers);
        buffer_deinit(&holdings->copies);
        buffer_deinit(&holdings->images);
}

void departure_deinit(Departure *departure) {
        buffer_deinit(&departure->facts);
        buffer_deinit(&departure->risk);
        buffer_deinit(&departure->downtime);
        buffer_deinit(&departure->loss);
}

/* ---- what the machine has ---- */

/* Whether the key lies directly in a directory of that name, which is given with its slashes. */
static bool is_key_in(const char *path, const char *folder) {
        const char *found = strstr(path, folder);

        return found && !strchr(found + strlen(folder), '/');
}

/* Volume → the pattern of all with the same data, from the reports among `keys`, which outlast their machines. NULL without memory. */
static json_t *list_patterns(const Keys *keys) {
        json_auto_t *patterns = json_object();

        for (size_t i = 0; i < keys->values.length; i++) {
                const char *path = keys->paths.items[i];
                const bool is_report = is_key_in(path, "/" FLEET_REPORTS_KEY "/");
                json_auto_t *report = is_report ? json_loads(keys->values.items[i], 0, NULL) : NULL;

                if (*json_text(report, "sameData") &&
                    json_object_set(patterns, strrchr(path, '/') + 1, json_object_get(report, "sameData")) < 0)
                        return NULL;
        }
        return take_ptr(patterns);
}

static int list_volumes(System *system, Freshness freshness, const char *prefix, const char *id, Holdings *holdings,
                        Error *error) {
        const Key own = key_in(key_in(key_in(prefix, "machines").text, id).text, FLEET_REPORTS_KEY);
        _cleanup_keys_ Keys volumes = {0}, reports = {0};
        json_auto_t *patterns = NULL;
        int r = system_get(system, STORE_HERE, key_in(prefix, FLEET_VOLUMES_KEY).text, freshness, &volumes, error);

        if (r < 0 || volumes.values.length == 0)
                return r;
        r = system_get(system, STORE_HERE, own.text, freshness, &reports, error);
        if (r < 0)
                return r;
        patterns = list_patterns(&reports);
        if (!patterns)
                return -ENOMEM;
        for (size_t i = 0; i < volumes.values.length; i++) {
                json_auto_t *volume = json_loads(volumes.values.items[i], 0, NULL);
                const char *name = json_text(volume, "name");

                if (str_equals(json_text(volume, "machine"), id))
                        text_list(json_object_get(patterns, name) ? &holdings->replicas : &holdings->volumes, name);
        }
        return buffer_failed(&holdings->volumes) ?: buffer_failed(&holdings->replicas);
}

static int list_former_volumes(System *system, Freshness freshness, const char *prefix, const char *id, Buffer *names,
                               Error *error) {
        _cleanup_keys_ Keys transfers = {0};
        const int r =
                system_get(system, STORE_HERE, key_in(prefix, FLEET_TRANSFERS_KEY).text, freshness, &transfers, error);

        if (r < 0)
                return r;
        for (size_t i = 0; i < transfers.values.length; i++) {
                json_auto_t *transfer = json_loads(transfers.values.items[i], 0, NULL);
                const char *name;
                json_t *before;

                if (!str_equals(json_text(transfer, "step"), "setting-aside") ||
                    str_equals(json_text(transfer, "to"), id))
                        continue;
                json_object_foreach (json_object_get(transfer, "volumes"), name, before)
                        if (str_equals(json_text(before, "machine"), id))
                                text_list(names, name);
        }
        return buffer_failed(names);
}

/*
 * Counts a copy for each of its volumes, or for their `patterns`. `counts` has for each name the number of its "copies", and
 * the rank of the "newest".
 */
static int count_copy(json_t *counts, const json_t *copy, const json_t *patterns) {
        const json_int_t rank = max_of(json_int(copy, "at"),
                                       (json_int_t)min_of(json_amount(copy, "after"), (uint64_t)INT64_MAX - 1) + 1);
        const char *volume;
        json_t *generation;

        json_object_foreach (json_object_get(copy, "volumes"), volume, generation) {
                const char *name = json_string_value(json_object_get(patterns, volume)) ?: volume;
                const json_t *before = json_object_get(counts, name);
                json_t *after = json_pack("{s:I, s:I}", "copies", json_int(before, "copies") + 1, "newest",
                                          max_of(json_int(before, "newest"), rank));

                if (json_object_set_new(counts, name, after) < 0)
                        return -ENOMEM;
        }
        return 0;
}

/* `machines` has all keys below that directory, and `own` is the directory of this machine's copies. */
static int list_copies(const Keys *machines, const char *own, Holdings *holdings) {
        json_auto_t *here = json_object(), *elsewhere = json_object(), *patterns = list_patterns(machines);
        const char *name;
        json_t *count;

        if (!patterns)
                return -ENOMEM;
        for (size_t i = 0; i < machines->values.length; i++) {
                const char *path = machines->paths.items[i];
                json_auto_t *copy = is_key_in(path, "/" FLEET_COPIES_KEY "/")
                                            ? json_loads(machines->values.items[i], 0, NULL)
                                            : NULL;
                const char *reason = json_text(copy, "reason");
                const bool is_leftover = str_equals(reason, "replaced") || str_equals(reason, "set-aside");
                const bool is_here = str_starts_with(path, own);

                if (is_leftover && is_here)
                        text_list(&holdings->leftovers, json_text(copy, "id"));
                if (!is_leftover && count_copy(is_here ? here : elsewhere, copy, patterns) < 0)
                        return -ENOMEM;
        }
        json_object_foreach (here, name, count) {
                const json_t *others = json_object_get(elsewhere, name);
                const json_int_t lost = json_int(count, "copies");
                const char *remark =
                        json_int(count, "newest") > json_int(others, "newest") ? ", including the newest" : "";

                holdings->has_last_copy |= !others;
                text_list(&holdings->copies, name);
                (void)buffer_printf(&holdings->copies, " (%lld of %lld%s)", lost, lost + json_int(others, "copies"),
                                    others ? remark : ", so none is left");
        }
        return buffer_failed(&holdings->leftovers) ?: buffer_failed(&holdings->copies);
}

static bool has_fence(const Keys *machines) {
        for (size_t i = 0; i < machines->values.length; i++) {
                const bool is_report = is_key_in(machines->paths.items[i], "/" FLEET_REPORTS_KEY "/");
                json_auto_t *report = is_report ? json_loads(machines->values.items[i], 0, NULL) : NULL;

                if (json_object_get(report, "fence"))
                        return true;
        }
        return false;
}

/* The keys of all machines are many, so they are read only if this one has copies, or with `seeks_recovery`. */
static int read_machines(System *system, Freshness freshness, const char *prefix, const char *id, bool seeks_recovery,
                         Holdings *holdings, Error *error) {
        const Key machines = key_in(prefix, "machines"), own = key_in(key_in(machines.text, id).text, FLEET_COPIES_KEY);
        _cleanup_keys_ Keys held = {0}, all = {0};
        int r = system_get(system, STORE_HERE, own.text, freshness, &held, error);

        if (r < 0 || (held.values.length == 0 && !seeks_recovery))
                return r;
        r = system_get(system, STORE_HERE, machines.text, freshness, &all, error);
        if (r < 0)
                return r;
        holdings->has_recovery |= has_fence(&all);
        return list_copies(&all, own.text, holdings);
}

/* Adds the applications with an image that no registry and no other machine has. */
static int list_last_images(System *system, Freshness freshness, const char *id, Buffer *names, Error *error) {
        json_auto_t *here = json_object(), *elsewhere = json_object(), *named = json_object();
        _cleanup_keys_ Keys all = {0};
        const char *tag;
        json_t *entry;
        const int r = system_get(system, STORE_HERE, APPLICATION_IMAGE_HOLDERS, freshness, &all, error);

        if (r < 0)
                return r;
        for (size_t i = 0; i < all.values.length; i++) {
                json_auto_t *record = json_loads(all.values.items[i], 0, NULL);
                const bool is_here = str_equals(strrchr(all.paths.items[i], '/') + 1, id);

                json_object_foreach (json_object_get(record, "images"), tag, entry)
                        if (json_flag(entry, "has") && str_starts_with(tag, APPLICATION_TAG_PREFIX))
                                (void)json_object_set(is_here ? here : elsewhere, tag, entry);
        }
        json_object_foreach (here, tag, entry) {
                const char *app = tag + strlen(APPLICATION_TAG_PREFIX);

                if (!json_object_get(elsewhere, tag))
                        (void)json_object_setn(named, app, strcspn(app, "."), entry);
        }
        json_object_foreach (named, tag, entry)
                text_list(names, tag);
        return buffer_failed(names);
}

static int read_holdings(System *system, Freshness freshness, const char *id, bool seeks_recovery, Holdings *holdings,
                         Error *error) {
        _cleanup_string_list_ StringList prefixes = {0};
        int r = *id ? keys_fleet_prefixes(system, STORE_HERE, freshness, &prefixes, error) : 0;

        if (r < 0)
                return r;
        for (size_t i = 0; i < prefixes.length; i++) {
                r = list_volumes(system, freshness, prefixes.items[i], id, holdings, error);
                if (r < 0)
                        return r;
                r = list_former_volumes(system, freshness, prefixes.items[i], id, &holdings->former, error);
                if (r < 0)
                        return r;
                r = read_machines(system, freshness, prefixes.items[i], id, seeks_recovery, holdings, error);
                if (r < 0)
                        return r;
        }
        return list_last_images(system, freshness, id, &holdings->images, error);
}

/* ---- the plan ---- */

void departure_add_line(Buffer *part, const char *format, ...) {
        va_list arguments;

        if (buffer_length(part) > 0)
                (void)buffer_append_byte(part, '\n');
        va_start(arguments, format);
        (void)buffer_vprintf(part, format, arguments);
        va_end(arguments);
}

static void describe_volumes(const char *machine, const char *volumes, bool is_running, Departure *departure) {
        if (is_running)
                departure_add_line(&departure->facts,
                                   "To keep its data in use, first run \"faering machine drain %s --with-data\".",
                                   machine);
        departure_add_line(&departure->facts,
                           "Afterwards, \"faering volume recover\" starts a volume's services from a copy, and "
                           "\"faering volume abandon\" without the data.");
        departure_add_line(&departure->downtime,
                           "The services that use %s would be down until you recover or abandon that data, or until "
                           "%s has joined again.",
                           volumes, machine);
        departure_add_line(&departure->loss,
                           "The data of these volumes would stay behind on %s: %s. It is not deleted.", machine,
                           volumes);
}

static void describe_copies_and_images(const char *machine, Holdings *holdings, Departure *departure) {
        if (buffer_length(&holdings->copies) > 0 || buffer_length(&holdings->leftovers) > 0)
                departure_add_line(&departure->facts, "\"faering volume copies\" lists the copies on %s.", machine);
        if (buffer_length(&holdings->copies) > 0)
                departure_add_line(&departure->loss,
                                   "The cluster would lose the copies that %s has of these volumes: %s.", machine,
                                   text_of(&holdings->copies));
        if (buffer_length(&holdings->leftovers) > 0)
                departure_add_line(&departure->loss,
                                   "The cluster would lose these copies on %s, whose data no other machine has: %s.",
                                   machine, text_of(&holdings->leftovers));
        if (buffer_length(&holdings->images) > 0)
                departure_add_line(&departure->loss,
                                   "Only %s has images of these applications, which are in no registry: %s. "
                                   "\"faering status\" says when another machine has them, too.",
                                   machine, text_of(&holdings->images));
}

int departure_describe(System *system, const Census *census, const Machine *machine, Departure *departure,
                       Error *error) {
        const bool leaves_one_voter = census && machine->role == MACHINE_VOTER &&
                                      roster_count_members(&census->roster) == MEMBERS_FOR_FAILOVER;
        const bool is_running = census && census_of(census, machine)->answers;
        _cleanup_(holdings_deinit) Holdings holdings = {0};
        const char *label = machine_label(machine);
        const int r = read_holdings(system, census ? READ_QUORUM : READ_LOCAL, machine->id, leaves_one_voter, &holdings,
                                    error);

        if (r < 0)
                return r;
        if (is_running)
                departure_add_line(&departure->facts,
                                   "Its services without data start again on other machines, if they can run there.");
        if (buffer_length(&holdings.volumes) > 0)
                describe_volumes(label, text_of(&holdings.volumes), is_running, departure);
        if (buffer_length(&holdings.replicas) > 0)
                departure_add_line(&departure->facts,
                                   "Other instances hold the same data as %s. As soon as one of them works and a "
                                   "machine fits, the instance from %s starts there, empty. Its files stay on %s.",
                                   text_of(&holdings.replicas), label, label);
        if (buffer_length(&holdings.former) > 0)
                departure_add_line(&departure->loss,
                                   "The cluster would lose the data that %s had before the recovery of %s. It may have "
                                   "writes that exist nowhere else.",
                                   label, text_of(&holdings.former));
        describe_copies_and_images(label, &holdings, departure);
        if (leaves_one_voter)
                departure_add_line(&departure->risk,
                                   "Two members would remain, of which only one votes. The cluster stops if that one "
                                   "fails, so add a third soon.");
        if (leaves_one_voter && holdings.has_recovery)
                departure_add_line(&departure->risk,
                                   "Automatic recovery stops until the cluster has three voters again.");
        departure->strands_data = buffer_length(&holdings.volumes) > 0 || buffer_length(&holdings.replicas) > 0 ||
                                  buffer_length(&holdings.leftovers) > 0 || holdings.has_last_copy ||
                                  buffer_length(&holdings.images) > 0;
        return 0;
}

int departure_confirm(System *system, Departure *departure, bool is_agreed, Error *error) {
        Buffer *const parts[] = {&departure->facts, &departure->risk, &departure->downtime, &departure->loss};
        const SystemPlan plan = {.facts = text_of(&departure->facts),
                                 .risk = text_of(&departure->risk),
                                 .downtime = text_of(&departure->downtime),
                                 .loss = text_of(&departure->loss),
                                 .is_agreed = is_agreed || !departure->strands_data};
        _cleanup_buffer_ Buffer all = BUFFER_INIT;
        int r;

        for (size_t i = 0; i < ARRAY_SIZE(parts); i++) {
                if (buffer_length(parts[i]) > 0)
                        departure_add_line(&all, "%s", text_of(parts[i]));
                if (buffer_failed(parts[i]) || buffer_failed(&all))
                        return -ENOMEM;
        }
        r = system_propose(system, &plan, error);
        if (r != SYSTEM_NO_PERSON)
                return r;
        if (!departure->strands_data)
                return 0;
        if (!is_agreed)
                return system_confirm(system, text_of(&all), error);
        system_say(system, "%s", text_of(&all));
        return 0;
}

/* ---- forgetting ---- */

static int clear_below(System *system, const char *at, const char *folder, const char *id, Error *error) {
        _cleanup_string_list_ StringList prefixes = {0};
        int r = machine_id_is_valid(id) ? keys_fleet_prefixes(system, at, READ_QUORUM, &prefixes, error) : 0;

        if (r < 0)
                return r;
        for (size_t i = 0; i < prefixes.length; i++) {
                r = system_clear(system, at, key_in(key_in(prefixes.items[i], folder).text, id).text, error);
                if (r < 0)
                        return r;
        }
        return 0;
}

int departure_forget_secrets(System *system, const char *at, const char *id, Error *error) {
        return clear_below(system, at, "secrets", id, error);
}

/* A worker that leaves may not delete its permission. The voters' fleet daemons do that when its record has gone. */
int departure_forget(System *system, const char *at, const char *id, Error *error) {
        return clear_below(system, at, "machines", id, error) ?: departure_forget_secrets(system, at, id, error);
}
