/* Says which copies a volume has, and whether they are as recent as its units ask. */
#include "fleet/api/copies.h"

#include <errno.h>

#include "base/json.h"
#include "fleet/api/mirrors.h"
#include "fleet/api/recovery.h"
#include "fleet/copy/keep.h"
#include "fleet/registry/same-data.h"
#include "fleet/unit/application-keys.h"

typedef struct CopyList {
        const RegistryNote **items;
        size_t length;
} CopyList;

static void copy_list_deinit(CopyList *list) {
        free(list->items);
}

static int compare_newest_first(const void *a, const void *b) {
        const CopyManifest *one = &(*(const RegistryNote *const *)a)->manifest;
        const CopyManifest *other = &(*(const RegistryNote *const *)b)->manifest;

        if (copy_rank(one) == copy_rank(other))
                return strcmp(other->id, one->id);
        return copy_rank(one) < copy_rank(other) ? 1 : -1;
}

static bool is_lone(const Registry *registry, const RegistryNote *copy) {
        const char *name;
        json_t *value;

        json_object_foreach (copy->manifest.volumes, name, value) {
                const RegistryVolume *volume = registry_volume(registry, name);

                if (volume_is_absent(volume ? &volume->record : NULL))
                        return true;
        }
        return false;
}

/* The data whose copies are listed. */
typedef struct Subject {
        const char *volume;  /* NULL: all that no volume has */
        const char *pattern; /* of SameData=; NULL: it is an ordinary volume */
} Subject;

static bool is_of(const Registry *registry, const RegistryNote *copy, Subject subject) {
        if (subject.pattern)
                return replicas_name_in(&copy->manifest, subject.pattern);
        return subject.volume ? json_object_get(copy->manifest.volumes, subject.volume) != NULL
                              : is_lone(registry, copy);
}

static int find_copies(const Registry *registry, Subject subject, CopyList *list) {
        list->items = calloc(registry_copies(registry)->length + 1, sizeof(*list->items));
        if (!list->items)
                return -ENOMEM;
        map_foreach (registry_copies(registry), entry) {
                const RegistryNote *copy = entry->value;

                if (is_of(registry, copy, subject))
                        list->items[list->length++] = copy;
        }
        qsort(list->items, list->length, sizeof(*list->items), compare_newest_first);
        return 0;
}

static int write_copy(JsonWriter *json, const Registry *registry, const RegistryNote *copy, Subject subject) {
        const RegistryMachine *holder = registry_machine(registry, copy->machine);
        const char *source = subject.pattern ? replicas_name_in(&copy->manifest, subject.pattern) : NULL;
        json_auto_t *all = json_pack(
                "{ss,ss,sb,sI,ss*}", "machine", copy->machine, "hostname",
                holder ? registry_hostname(registry, holder) : "", "present", holder && holder->present, "ageSec",
                (json_int_t)(copy_age(&copy->manifest, clock_wall()) / USEC_PER_SEC), "source", source);
        _cleanup_free_ char *text =
                json_object_update_missing(all, copy->json) < 0 ? NULL : json_dumps(all, JSON_COMPACT);

        if (!text)
                return -ENOMEM;
        json_write_raw(json, slice_from(text));
        return 0;
}

static int write_list(JsonWriter *json, const Registry *registry, const char *key, Subject subject) {
        _cleanup_(copy_list_deinit) CopyList list = {0};

        if (find_copies(registry, subject, &list) < 0)
                return -ENOMEM;
        json_field_array(json, key);
        for (size_t i = 0; i < list.length; i++)
                if (write_copy(json, registry, list.items[i], subject) < 0)
                        return -ENOMEM;
        json_end_array(json);
        return 0;
}

int fleet_write_lone_copies(JsonWriter *json, const Registry *registry) {
        return write_list(json, registry, "loneCopies", (Subject){0});
}

/* Why the latest copy of the group lacks the volume; "": it does not. */
static const char *why_left_out(const Registry *registry, const CopyGroup *group, const char *name) {
        for (size_t i = 0; i < group->volumes.length; i++) {
                const RegistryNote *copy = registry_best_copy(registry, group->volumes.items[i], true);

                if (copy)
                        return json_text(json_object_get(copy->json, "leftOut"), name);
        }
        return "";
}

static const char *state_of(const CopyGroup *group, const char *home, const RegistryNote *copy, bool has_problem) {
        if (group->every == 0)
                return "none";
        if (!copy) /* the first may take hours */
                return has_problem ? "overdue" : "pending";
        if (copy_age(&copy->manifest, clock_wall()) > copy_overdue_after(group->every))
                return "overdue";
        return str_equals(copy->machine, home) ? "local" : "fresh";
}

/* The IDs of the machines that CopyTo= names, or null without that option. */
static void write_named_holders(JsonWriter *json, const Registry *registry, const CopyGroup *group) {
        if (group->to.length == 0) {
                json_key(json, "copyTo");
                json_write_null(json);
                return;
        }
        json_field_array(json, "copyTo");
        map_foreach (registry_machines(registry), entry) {
                const RegistryMachine *machine = entry->value;

                if (machine_names_admit(&group->to, registry_hostname(registry, machine)))
                        json_write_string(json, slice_from(machine->id));
        }
        json_end_array(json);
}

static void write_obstacles(JsonWriter *json, const Registry *registry, const CopyGroup *group, const char *home) {
        json_field_object(json, "copyObstacles");
        map_foreach (registry_machines(registry), entry) {
                const RegistryMachine *machine = entry->value;
                const CopyCandidate candidate = registry_copy_candidate(registry, group, home, machine);

                if (machine->present || machine->listed)
                        json_field_string(json, machine->id, copy_obstacle_word(copy_find_obstacle(&candidate)));
        }
        json_end_object(json);
}

/* The report of the group's scheduled copy, if that has failed. */
static const RegistryNote *find_failure(const Registry *registry, const CopyGroup *group, const char *home) {
        _cleanup_free_ char *key = registry_group_key(REGISTRY_JOB_SCHEDULE, group);

        return key ? registry_note(registry_jobs(registry), home, key) : NULL;
}

/* What is said of the copies of one volume, or of all that hold the same data. Borrows all. */
typedef struct Standing {
        const RegistryNote *copy, *failure;
        const char *home; /* on which a copy is lost with the data; "": no single machine */
} Standing;

static int find_common_standing(const Registry *registry, const Picture *picture, const Replicas *replicas,
                                Standing *ret) {
        const Replica *chosen = replicas_choose(registry, replicas);
        Standing standing = {.copy = replicas_best_copy(registry, replicas->pattern), .home = ""};
        _cleanup_copy_group_ CopyGroup group = {0};

        if (chosen) {
                if (copy_group_of(picture, chosen->volume, &group) < 0)
                        return -ENOMEM;
                standing.failure = find_failure(registry, &group, chosen->home);
                standing.home = chosen->home;
        }
        replicas_foreach (replicas, replica)
                if (!str_equals(replica->home ?: "", standing.home))
                        standing.home = "";
        *ret = standing;
        return 0;
}

/* What the names of the volumes begin with, unless that is nothing, or is the name of a volume itself. */
static void write_title(JsonWriter *json, const Registry *registry, const Replicas *replicas) {
        Slice title = {replicas->pattern, strcspn(replicas->pattern, SAME_DATA_ANY)};
        const RegistryVolume *namesake;

        while (title.length > 0 && strchr("._-", title.data[title.length - 1]))
                title.length--;
        namesake = map_get(registry_volumes(registry), title);
        if (title.length == 0 || !volume_is_absent(namesake ? &namesake->record : NULL))
                title = slice_from(replicas->items[0].volume);
        json_field_slice(json, "sameDataName", title);
        json_field_string(json, "sameDataPattern", replicas->pattern);
}

static void write_replicas(JsonWriter *json, const Replicas *replicas, const char *name) {
        bool is_ready_elsewhere = false;

        replicas_foreach (replicas, replica)
                is_ready_elsewhere |= replica->home && !str_equals(replica->volume, name);
        json_field_bool(json, "readyElsewhere", is_ready_elsewhere);
        json_field_array(json, "sameData");
        replicas_foreach (replicas, replica)
                json_write_string(json, slice_from(replica->volume));
        json_end_array(json);
        json_field_array(json, "alsoOn");
        replicas_foreach (replicas, replica)
                if (replica->works && replica->home && !str_equals(replica->volume, name))
                        json_write_string(json, slice_from(replica->home));
        json_end_array(json);
}

static const char *problem_of(const Registry *registry, const CopyGroup *group, const Standing *standing,
                              const char *name) {
        if (group->every == 0)
                return "";
        if (standing->failure)
                return json_text(standing->failure->json, "problem");
        return standing->copy ? standing->copy->manifest.warning : why_left_out(registry, group, name);
}

int fleet_write_copies(JsonWriter *json, const Registry *registry, const Picture *picture, const char *name) {
        const char *home = registry_volume(registry, name)->record.machine, *problem;
        _cleanup_copy_group_ CopyGroup group = {0};
        _cleanup_replicas_ Replicas replicas = {0};
        Standing standing = {.home = home};
        Subject subject;
        bool is_left_out;

        if (copy_group_of(picture, name, &group) < 0 || replicas_find(registry, picture, name, &replicas) < 0)
                return -ENOMEM;
        subject = (Subject){name, replicas.pattern};
        if (replicas.pattern) {
                if (find_common_standing(registry, picture, &replicas, &standing) < 0)
                        return -ENOMEM;
                write_title(json, registry, &replicas);
                write_replicas(json, &replicas, name);
        } else {
                standing.copy = registry_best_copy(registry, name, false);
                standing.failure = find_failure(registry, &group, home);
        }
        problem = problem_of(registry, &group, &standing, name);
        json_field_strings(json, "group", &group.volumes);
        json_field_u64(json, "copyEverySec", group.every / USEC_PER_SEC);
        write_named_holders(json, registry, &group);
        if (group.every > 0)
                write_obstacles(json, registry, &group, home);
        is_left_out = !standing.copy && *why_left_out(registry, &group, name);
        json_field_string(json, "copyState",
                          is_left_out ? "none" : state_of(&group, standing.home, standing.copy, *problem));
        json_field_string(json, "copyProblem", problem);
        json_key(json, "copy");
        if (!standing.copy)
                json_write_null(json);
        else if (write_copy(json, registry, standing.copy, subject) < 0)
                return -ENOMEM;
        if (write_list(json, registry, "copies", subject) < 0 ||
            fleet_write_recovery(json, registry, picture, &group, name) < 0 ||
            fleet_write_mirror(json, registry, picture, &group, name) < 0)
                return -ENOMEM;
        json_key(json, "transfers");
        return fleet_write_transfers(json, registry, name);
}
