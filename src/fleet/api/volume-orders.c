/*
 * volume-orders/ORDER: what people decide about volumes. Most orders take {"name", "index"}, and adopt and fill
 * also "machine". The index is that of the record which the person saw. forget takes {"machine"}; without a machine it
 * is about the unknown ones from before a restore.
 */
#include <errno.h>

#include "base/json.h"
#include "fleet/api/write.h"
#include "fleet/pair/changes.h"
#include "fleet/registry/copies.h"
#include "fleet/registry/pairs.h"
#include "fleet/registry/volumes.h"

enum { STATUS_TOO_EARLY = 425 };

static void on_written(void *userdata, const StoreReply *reply) {
        FleetWrite *write = userdata;

        fleet_write_note(write, reply);
        if (reply->code == STORE_COMPARE_FAILED || reply->code == STORE_KEY_EXISTS ||
            reply->code == STORE_KEY_NOT_FOUND)
                fleet_write_refuse(write, 409, "the cluster has changed meanwhile; repeat the command");
        else if (reply->r < 0)
                fleet_write_end(write, reply);
        else
                fleet_write_finish(write);
}

/* ---- forget ---- */

/* The census comes second: the engine would put a machine back that still has its directory. */
static void strike_from_census(void *userdata, int r) {
        _cleanup_census_ Census census = {0};
        FleetWrite *write = userdata;

        if (r < 0 || registry_take_census(write->api->registry, &census) < 0) {
                fleet_write_check_sent(write, -ENOMEM);
                return;
        }
        if (*write->name ? !census_find(&census, write->name) : !census.incomplete) {
                fleet_write_end(write, NULL);
                return;
        }
        census_remove(&census, write->name);
        census.incomplete = census.incomplete && *write->name;
        fleet_write_check_sent(write, registry_put_census(write->api->registry, &census, on_written, write));
}

static void on_unlisted(void *userdata, const StoreReply *reply) {
        FleetWrite *write = userdata;

        fleet_write_note(write, reply);
        if (reply->r < 0)
                on_written(write, reply);
        else
                fleet_write_check_sent(write,
                                       registry_reach(write->api->registry, write->index, strike_from_census, write));
}

static void forget(FleetApi *api, HttpRequest *request, const char *id) {
        const RegistryMachine *machine = registry_machine(api->registry, id);
        FleetWrite *write;

        if (machine && machine->present) {
                fleet_fail(request, 409, "that machine is running; only one that is away can be forgotten");
                return;
        }
        write = fleet_write_new(api, request, id, 204);
        if (!write)
                return;
        if (machine && machine->listed)
                fleet_write_check_sent(write, registry_forget_machine(api->registry, machine->id, on_unlisted, write));
        else
                strike_from_census(write, 0);
}

/* ---- the others ---- */

/* A template is no user, and an inactive unit is one. */
static bool refuse_if_used(FleetApi *api, HttpRequest *request, const char *name) {
        const Picture *picture = api->picture(api->userdata);
        Error error;

        for (size_t i = 0; picture && i < picture->with_volumes.length; i++) {
                const PictureUnit *unit = picture->with_volumes.items[i];

                if (!string_list_contains(&unit->requirements->volumes, name) ||
                    unit_name_split(slice_from(picture_unit_name(unit))).kind == UNIT_NAME_TEMPLATE)
                        continue;
                (void)error_set(&error, -EBUSY, "the unit %s names volume %s", picture_unit_name(unit), name);
                fleet_fail(request, 409, error.text);
                return true;
        }
        if (!picture)
                fleet_fail(request, 500, "out of memory");
        return !picture;
}

static void describe_order(FleetWrite *write, VolumeOrder order, const char *machine) {
        FleetApi *api = write->api;
        const ApplicationName application =
                recorder_application_of_volume(api->registry, api->picture(api->userdata), write->name);
        const Asker asker = fleet_asker(write->request);
        const Event event = {.type = "volume",
                             .subject = write->name,
                             .action = order == VOLUME_ORDER_ABANDON  ? "abandoned"
                                       : order == VOLUME_ORDER_ADOPT  ? "adopted"
                                       : order == VOLUME_ORDER_REMOVE ? "removed"
                                                                      : NULL,
                             .by = asker.text,
                             .machine = machine,
                             .application = application.text};

        if (event.action)
                write->event = recorder_draft(api->registry, EVENT_CLASS_CHANGES, &event, "was %s", event.action);
}

/* Whether a person may choose the data that the mirror has on that machine. */
static int check_choice(const Registry *registry, const RegistryPair *pair, const char *machine,
                        const VolumeCase *volume, Error *error) {
        const RegistryMachine *known = registry_machine(registry, machine);
        const PairReport *report = registry_pair_report(registry, machine, pair->name);

        if (volume_judge(volume).kind == VERDICT_READY)
                return error_set(error, -EINVAL,
                                 "volume %s is mirrored, and works. \"faering volume move\" changes its home",
                                 volume->name);
        if (registry_partner_is_intact(registry, pair))
                return error_set(error, -EINVAL, "volume %s goes on by itself in a moment, with all its writes",
                                 volume->name);
        if (!known || !known->present)
                return error_set(error, -EINVAL, "machine %s is away, and must run to adopt the volume", machine);
        if (!report->is_whole || report->standing.since < pair_record_member(&pair->record, machine)->since)
                return error_set(error, -EINVAL,
                                 "the mirror's disk on %s has failed, or was in the middle of catching up. \"faering "
                                 "volume recover\" starts from a copy",
                                 machine);
        return 0;
}

/* The volumes' records follow that of the pair. */
static void adopt_mirror(FleetApi *api, HttpRequest *request, const RegistryPair *pair, const char *machine,
                         const VolumeCase *volume) {
        PairRecord next = pair->record;
        Error error = ERROR_NONE;
        FleetWrite *write;

        if (check_choice(api->registry, pair, machine, volume, &error) < 0) {
                fleet_fail(request, 409, error.text);
                return;
        }
        write = fleet_write_new(api, request, volume->name, 204);
        if (!write)
                return;
        pair_choose_home(&next, machine, registry_epoch(api->registry),
                         (uint64_t)max_of(clock_wall(), (WallUsec)0) / USEC_PER_MSEC);
        describe_order(write, VOLUME_ORDER_ADOPT, machine);
        fleet_write_check_sent(write, registry_swap_pair(api->registry, pair, &next, on_written, write));
}

/* A machine without the mirror's files can only have plain data to adopt. */
static bool has_mirror_files(const Registry *registry, const RegistryPair *pair, const char *machine) {
        const PairReport *report = pair ? registry_pair_report(registry, machine, pair->name) : NULL;

        return report && report->has_files && pair_record_member(&pair->record, machine);
}

static void give_order(FleetApi *api, HttpRequest *request, VolumeOrder order, const json_t *body) {
        const RegistryVolume fresh = {.name = (char *)(uintptr_t)json_text(body, "name"),
                                      .record = {VOLUME_REMOVED, "", 0, ""}};
        const RegistryVolume *known = registry_volume(api->registry, fresh.name) ?: &fresh;
        const json_t *index = json_object_get(body, "index");
        const RegistryPair *pair = registry_pair_of(api->registry, fresh.name);
        _cleanup_volume_case_ VolumeCase volume = {0};
        Error error = ERROR_NONE;
        FleetWrite *write;
        VolumeRecord next;
        int r;

        if (order == VOLUME_ORDER_FILL
                    ? volume_name_check(known->name, NULL) < 0
                    : known == &fresh || (volume_is_absent(&known->record) && order != VOLUME_ORDER_DROP)) {
                fleet_fail(request, 404, "volume does not exist");
                return;
        }
        if (index && (uint64_t)json_integer_value(index) != known->index) {
                fleet_fail(request, 409, "the volume has changed meanwhile; repeat the command");
                return;
        }
        if (order == VOLUME_ORDER_REMOVE && refuse_if_used(api, request, known->name))
                return;
        if ((order == VOLUME_ORDER_ADOPT || order == VOLUME_ORDER_FILL) &&
            registry_check_takes_data(api->registry, json_text(body, "machine"), &error) < 0) {
                fleet_fail(request, 409, error.text);
                return;
        }
        if (registry_volume_case(api->registry, known, &volume) < 0) {
                fleet_fail(request, 500, "out of memory");
                return;
        }
        if (order == VOLUME_ORDER_ADOPT && has_mirror_files(api->registry, pair, json_text(body, "machine"))) {
                adopt_mirror(api, request, pair, json_text(body, "machine"), &volume);
                return;
        }
        r = volume_order(&volume, order, json_text(body, "machine"),
                         (uint64_t)max_of(clock_wall(), (WallUsec)0) / USEC_PER_MSEC, &next, &error);
        if (r < 0) {
                fleet_fail(request, r == -EAGAIN ? STATUS_TOO_EARLY : 409, error.text);
                return;
        }
        write = fleet_write_new(api, request, known->name, 204);
        if (!write)
                return;
        describe_order(write, order, order == VOLUME_ORDER_ADOPT ? next.machine : known->record.machine);
        fleet_write_check_sent(write, registry_put_volume(api->registry, known->name, &next, on_written, write));
}

void fleet_volume_orders_handle(FleetApi *api, HttpRequest *request, const char *path) {
        Slice text = http_request_body(request);
        json_auto_t *body = json_loadb(text.data, text.length, 0, NULL);

        if (!json_is_object(body))
                fleet_fail(request, 400, "the body must be a JSON object");
        else if (str_equals(path, "abandon"))
                give_order(api, request, VOLUME_ORDER_ABANDON, body);
        else if (str_equals(path, "adopt"))
                give_order(api, request, VOLUME_ORDER_ADOPT, body);
        else if (str_equals(path, "confirm"))
                give_order(api, request, VOLUME_ORDER_CONFIRM, body);
        else if (str_equals(path, "fill"))
                give_order(api, request, VOLUME_ORDER_FILL, body);
        else if (str_equals(path, "remove"))
                give_order(api, request, VOLUME_ORDER_REMOVE, body);
        else if (str_equals(path, "drop"))
                give_order(api, request, VOLUME_ORDER_DROP, body);
        else if (str_equals(path, "forget"))
                forget(api, request, json_text(body, "machine"));
        else
                fleet_fail(request, 404, "the order must be abandon, adopt, confirm, fill, remove, drop or forget");
}
