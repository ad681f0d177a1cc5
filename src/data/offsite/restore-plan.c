/* Divides the waiting volumes into parts, chooses their copies, and says which step comes next. */
#include "data/offsite/restore-plan.h"

#include <errno.h>
#include <stdio.h>

#include "app/model/pairs.h"
#include "base/json.h"
#include "client/fleet/copies.h"
#include "client/fleet/same-data.h"
#include "client/fleet/volumes.h"
#include "data/offsite/snapshots.h"

enum { MSEC_PER_SECOND = 1000, COPY_TEXT_MAX = 80 };

void restore_plan_deinit(RestorePlan *plan) {
        restore_foreach (plan, part) {
                string_list_deinit(&part->volumes);
                string_list_deinit(&part->users);
                free(part->copy);
                free(part->why);
        }
        free(plan->parts);
        *plan = (RestorePlan){0};
}

/* The engine makes an "unconfirmed" record for a volume whose deploy had only begun at the time of the backup. */
bool restore_is_awaited(const json_t *volume) {
        return json_flag(volume, "earlierEpoch") || str_equals(json_text(volume, "state"), "unconfirmed");
}

bool restore_is_unsettled(const json_t *volume) {
        return fleet_transfer_of(volume, "recover") || str_equals(json_text(volume, "state"), "pending");
}

bool restore_must_remember(const json_t *all) {
        const json_t *volume;
        size_t i;

        json_array_foreach (json_object_get(all, "volumes"), i, volume)
                if (restore_is_awaited(volume) && !*json_text(volume, "machine"))
                        return true;
        return false;
}

/* ---- parts ---- */

/* Only a snapshot has "copy". */
static bool is_snapshot(const json_t *source) {
        return json_object_get(source, "copy");
}

static const char *id_of(const json_t *source) {
        return json_text(source, is_snapshot(source) ? "copy" : "id");
}

static bool is_fetched_from(const json_t *copy, const json_t *snapshot) {
        char aside[COPY_TEXT_MAX];

        (void)snprintf(aside, sizeof(aside), "%.55s" SNAPSHOT_ASIDE_SUFFIX, id_of(snapshot));
        return snapshot && (str_equals(id_of(copy), id_of(snapshot)) || str_equals(id_of(copy), aside));
}

/* A machine may have survived with a newer copy, or an earlier run has fetched the snapshot. fleet lists the newest first. */
static const json_t *choose_source(const RestoreFacts *facts, const json_t *volume) {
        const json_t *snapshot = json_object_get(facts->snapshots, json_text(volume, "name")), *copy;
        size_t i;

        json_array_foreach (json_object_get(volume, "copies"), i, copy) {
                const int64_t at = json_int(copy, "at") / MSEC_PER_SECOND;

                if (!json_flag(copy, "present"))
                        continue;
                if (is_fetched_from(copy, snapshot))
                        return copy;
                if (copies_is_regular(copy) && !facts->has_writer && at <= facts->at && at > json_int(snapshot, "at"))
                        return copy;
        }
        return snapshot;
}

static bool has_other_data(const RestoreFacts *facts, const json_t *volume) {
        const json_t *names = json_object_get(volume, "sameData");

        for (size_t i = 0; i < json_array_size(names); i++) {
                const json_t *other = fleet_find_volume(facts->all, json_item(names, i));

                if (other && (!restore_is_awaited(other) || json_array_size(json_object_get(other, "dataOn")) > 0))
                        return true;
        }
        return json_array_size(json_object_get(volume, "dataOn")) > 0;
}

/* The volumes of one copy share a part. If several instances hold that data, each has a part of its own. */
static RestorePart *find_part(const RestorePlan *plan, const json_t *volume, const json_t *source) {
        const char *user = json_item(json_object_get(volume, "users"), 0);

        restore_foreach (plan, part)
                if (part->source && str_equals(id_of(part->source), id_of(source)) &&
                    part->has_same_data == volume_has_same_data(volume) &&
                    (!part->has_same_data || string_list_contains(&part->users, user)))
                        return part;
        return NULL;
}

static int begin_part(RestorePart *part, const json_t *volume, const json_t *source, Hindrance hindrance) {
        *part = (RestorePart){.application = "",
                              .needs = json_int(volume, "fewestNeeds"),
                              .has_same_data = volume_has_same_data(volume),
                              .source = source,
                              .at_msec = json_amount(source, "at"),
                              .bytes = json_amount(source, "bytes"),
                              .hindrance = hindrance};
        if (is_snapshot(source))
                part->at_msec *= MSEC_PER_SECOND;
        if (!source || is_snapshot(source))
                return 0;
        part->copy = strdup(id_of(source));
        return part->copy ? 0 : -ENOMEM;
}

static int add_volume(const RestoreFacts *facts, RestorePlan *plan, const json_t *volume) {
        const json_t *users = json_object_get(volume, "users");
        const char *application = json_text(json_object_get(facts->units, json_item(users, 0)), "application");
        const bool is_elsewhere = has_other_data(facts, volume);
        const json_t *source = is_elsewhere ? NULL : choose_source(facts, volume);
        RestorePart *part = source ? find_part(plan, volume, source) : NULL;

        if (json_has_text(facts->previews, application)) /* their images are not saved */
                return 0;
        if (!part) {
                part = &plan->parts[plan->length++];
                if (begin_part(part, volume, source,
                               is_elsewhere ? HINDRANCE_OTHER_DATA
                               : source     ? HINDRANCE_NONE
                                            : HINDRANCE_NO_COPY) < 0)
                        return -ENOMEM;
        }
        if (!*part->application)
                part->application = application;
        for (size_t i = 0; i < json_array_size(users); i++) {
                part->is_wanted |= json_flag(json_object_get(facts->units, json_item(users, i)), "launched");
                if (list_add_once(&part->users, json_item(users, i)) < 0)
                        return -ENOMEM;
        }
        return string_list_add(&part->volumes, json_text(volume, "name"));
}

static void find_leaders(RestorePlan *plan) {
        restore_foreach (plan, part) {
                if (!part->source)
                        continue;
                part->is_whole = json_object_size(json_object_get(part->source, "volumes")) == part->volumes.length;
                for (RestorePart *other = plan->parts; other < part && part->has_same_data && !part->leader; other++)
                        if (other->source && other->has_same_data &&
                            str_equals(id_of(other->source), id_of(part->source)))
                                part->leader = other;
        }
}

/* Of the voters that can read the repository, the one that keeps the most room. */
static const char *choose_loader(const RestoreFacts *facts, const RestorePlan *plan) {
        const char *best = NULL, *machine;
        uint64_t most = 0;
        const json_t *look;

        json_object_foreach (facts->looks, machine, look) {
                const char *disk = json_text(json_object_get(look, "places"), "");
                uint64_t room = json_amount(json_object_get(look, "disks"), disk);

                restore_foreach (plan, part)
                        if (part->home && str_equals(part->home, machine))
                                room -= min_of(room, part->bytes);
                if (json_object_get(look, "failure") || json_flag(look, "isWorker") || (best && room <= most))
                        continue;
                best = machine;
                most = room;
        }
        return best;
}

int restore_plan_make(const RestoreFacts *facts, RestorePlan *plan) {
        json_auto_t *volumes = fleet_sort_volumes(facts->all);
        const json_t *volume;
        size_t i;
        int r;

        plan->parts = calloc(json_array_size(volumes) + 1, sizeof(*plan->parts));
        if (!volumes || !plan->parts)
                return -ENOMEM;
        json_array_foreach (volumes, i, volume)
                if (restore_is_awaited(volume) && add_volume(facts, plan, volume) < 0)
                        return -ENOMEM;
        find_leaders(plan);
        r = restore_plan_place(facts, plan);
        if (r < 0)
                return r;
        restore_foreach (plan, part)
                part->state = part->hindrance != HINDRANCE_NONE ? PART_LEFT : part->copy ? PART_FETCHED : PART_PLANNED;
        plan->loader = facts->has_images ? NULL : choose_loader(facts, plan);
        plan->images = plan->loader ? PART_PLANNED : PART_DONE;
        return 0;
}

/* ---- steps ---- */

static bool is_open(PartState state) {
        return state <= PART_RECOVERING;
}

/* A machine does one errand at a time. */
static bool is_busy(const RestorePlan *plan, const char *machine) {
        restore_foreach (plan, part)
                if (part->state == PART_FETCHING && str_equals(part->holder, machine))
                        return true;
        return plan->images == PART_FETCHING && str_equals(plan->loader, machine);
}

/* A client that started before its database would only fail. Other applications do not wait for that database. */
static bool waits_for_other(const RestorePlan *plan, const RestorePart *part) {
        restore_foreach (plan, other)
                if (!other->leader && is_open(other->state) && other->needs < part->needs &&
                    str_equals(other->application, part->application))
                        return true;
        return false;
}

RestoreStep restore_plan_next(const RestorePlan *plan) {
        bool is_under_way = is_open(plan->images);

        if (plan->images == PART_PLANNED)
                return (RestoreStep){.kind = RESTORE_LOAD_IMAGES};
        restore_foreach (plan, part) {
                if (part->leader)
                        continue;
                if (part->state == PART_PLANNED && !is_busy(plan, part->holder))
                        return (RestoreStep){RESTORE_FETCH, part};
                if (part->state == PART_FETCHED && !is_open(plan->images) && !waits_for_other(plan, part))
                        return (RestoreStep){RESTORE_RECOVER, part};
                is_under_way |= is_open(part->state);
        }
        return (RestoreStep){.kind = is_under_way ? RESTORE_WAIT : RESTORE_FINISH};
}
