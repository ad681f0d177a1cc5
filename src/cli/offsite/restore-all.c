/*
 * Gathers the facts, has the plan made, asks, and takes its steps. The daemons do the work, and only the cluster keeps state, so
 * the next run goes on after any interruption.
 */
#include "cli/offsite/restore-all.h"

#include <errno.h>
#include <signal.h>
#include <unistd.h>

#include "app/deploy/previews.h"
#include "app/model/instance.h"
#include "app/model/pairs.h"
#include "base/json.h"
#include "base/text.h"
#include "cli/volume/volume.h"
#include "cluster/rules/roster.h"
#include "fleet/unit/app-names.h"

#define OUTAGE (120 * USEC_PER_SEC)  /* a voter may reboot meanwhile */
#define ANSWERS (120 * USEC_PER_SEC) /* for the machines to say what they have of the volumes */
#define TELL_EVERY (60 * USEC_PER_SEC)

static void restoring_deinit(Restoring *restoring) {
        restore_plan_deinit(&restoring->plan);
        json_decref(restoring->origin);
        json_decref(restoring->units);
        json_decref(restoring->members);
        json_decref(restoring->facts.all);
        json_decref(restoring->facts.units);
        json_decref(restoring->facts.previews);
        json_decref(restoring->facts.snapshots);
        json_decref(restoring->facts.looks);
        json_decref(restoring->transfers);
        json_decref(restoring->errands);
        free(restoring->bundle);
}

static int out_of_memory(const Restoring *restoring) {
        return fleet_fail(restoring->group, "out of memory");
}

/* ---- facts ---- */

static int read_volumes(Restoring *restoring) {
        json_decref(take_ptr(restoring->facts.all));
        return fleet_get_volumes(restoring->group, &restoring->facts.all);
}

/* After "cluster recover" the volumes are of an earlier epoch, too, but their machines may only be away. */
static int read_origin(Restoring *restoring) {
        const json_t *notes = restoring->reading->offsite.notes, *origin = json_object_get(notes, "origin");
        const char *epoch = json_text(restoring->facts.all, "epoch");

        if (!*epoch || (origin ? !str_equals(json_text(origin, "epoch"), epoch) : !offsite_is_paused(notes)))
                return fleet_fail(
                        restoring->group,
                        "--all is for a cluster that has just been restored from a backup, and this one has not. "
                        "For volumes that it has lost, log in to a machine, and leave out --all");
        restoring->origin = origin ? json_deep_copy(origin) : json_pack("{s:s}", "epoch", epoch);
        if (!restoring->origin || errand_take_choice(origin, restoring->reading) < 0)
                return out_of_memory(restoring);
        restoring->facts.at = restoring->reading->at;
        restoring->facts.has_writer = restoring->reading->writer > 0;
        restoring->facts.has_images = json_flag(origin, "images");
        return 0;
}

static int write_origin(Restoring *restoring) {
        return fleet_check(restoring->group, service_put(restoring->reading->offsite.system, OFFSITE_ORIGIN_KEY,
                                                         json_incref(restoring->origin), 0, &restoring->group->error));
}

/* Notes a step that no later run needs to repeat. */
static int mark_done(Restoring *restoring, const char *step) {
        return json_object_set(restoring->origin, step, json_true()) < 0 ? out_of_memory(restoring)
                                                                         : write_origin(restoring);
}

static int read_members(Restoring *restoring) {
        _cleanup_roster_ Roster roster = {0};
        const int r = roster_read(restoring->reading->offsite.system, STORE_HERE, READ_QUORUM, &roster,
                                  &restoring->group->error);

        if (r < 0)
                return fleet_check(restoring->group, r);
        roster_foreach (machine, &roster)
                if (*machine->id && json_object_set_new(restoring->members, machine->id,
                                                        json_pack("{s:s, s:b}", "name", machine->name, "isVoter",
                                                                  machine->role == MACHINE_VOTER)) < 0)
                        return out_of_memory(restoring);
        return 0;
}

static const char *application_of(const json_t *unit) {
        const json_t *option;
        size_t i;

        json_array_foreach (json_object_get(unit, "options"), i, option)
                if (str_equals(json_text(option, "section"), "X-Faering") &&
                    str_equals(json_text(option, "name"), "Application"))
                        return json_text(option, "value");
        return "";
}

static int read_units(Restoring *restoring) {
        FleetGroup *group = restoring->group;
        _cleanup_heads_ Heads heads = {0};
        const json_t *unit;
        size_t i;
        const int code = fleet_list(group, "units", "units", &restoring->units)
                                 ?: fleet_check(group, app_load_heads(&group->client, &heads, &group->error));

        if (code != 0)
                return code;
        json_array_foreach (restoring->units, i, unit)
                if (json_object_set_new(restoring->facts.units, json_text(unit, "name"),
                                        json_pack("{s:s, s:b}", "application", application_of(unit), "launched",
                                                  str_equals(json_text(unit, "desiredState"), "launched"))) < 0)
                        return out_of_memory(restoring);
        for (i = 0; i < heads.names.length; i++)
                if (head_is_preview(&heads.items[i]) &&
                    app_list_add(restoring->facts.previews, heads.names.items[i]) < 0)
                        return out_of_memory(restoring);
        return 0;
}

static const json_t *find_unsettled(const json_t *all) {
        const json_t *volume;
        size_t i;

        json_array_foreach (json_object_get(all, "volumes"), i, volume)
                if (restore_is_unsettled(volume))
                        return volume;
        return NULL;
}

/* Follows the recoveries that an earlier run has ordered. One that fails leaves its volumes to this run's plan. */
static int await_volumes(Restoring *restoring) {
        Usec end = clock_monotonic() + ANSWERS;

        for (;;) {
                const int code = read_volumes(restoring);
                const json_t *volume = find_unsettled(restoring->facts.all);
                json_t *transfer = fleet_transfer_of(volume, "recover");

                if (code != 0 || !volume)
                        return code;
                if (transfer) {
                        json_auto_t *earlier = fleet_transfer_rejoin(transfer);

                        (void)fleet_transfer_follow(restoring->group, earlier, NULL);
                        end = clock_monotonic() + ANSWERS;
                }
                if (clock_monotonic() > end)
                        return fleet_fail(restoring->group, "nothing was changed, because %s",
                                          json_text(volume, "why"));
                (void)usleep(RESTORE_LOOK_MSEC * 1000);
        }
}

/* ---- the plan ---- */

/* A service without data may share its machine with one of those units. */
static bool is_unbound(const Restoring *restoring, const RestoreGuess *guess, json_t *unit) {
        const char *application = application_of(unit);

        for (size_t i = 0; *application && i < guess->unbound.length && !fleet_unit_has_volumes(unit); i++)
                if (str_equals(
                            json_text(json_object_get(restoring->facts.units, guess->unbound.items[i]), "application"),
                            application))
                        return true;
        return string_list_contains(&guess->unbound, json_text(unit, "name"));
}

/* NULL without memory. */
static json_t *describe_unit(const Restoring *restoring, const RestoreGuess *guess, json_t *unit) {
        const bool takes_any = is_unbound(restoring, guess, unit);
        json_auto_t *options = json_array();
        json_t *option;
        size_t i;

        json_array_foreach (json_object_get(unit, "options"), i, option) {
                const char *key = json_text(option, "name");
                const bool binds = str_equals(key, "MachineName") || str_equals(key, "MachineID") ||
                                   str_equals(key, "MachineMetadata");

                if (!(takes_any && binds) && json_array_append(options, option) < 0)
                        return NULL;
        }
        return json_pack("{s:s, s:O}", "name", json_text(unit, "name"), "options", options);
}

static int forecast(void *userdata, const RestoreGuess *guess, json_t **ret_rows) {
        const Restoring *restoring = userdata;
        json_auto_t *body = json_pack("{s:b, s:O, s:[]}", "restoring", true, "homes", guess->homes, "units");
        _cleanup_json_answer_ JsonAnswer answer = {0};
        FleetGroup *group = restoring->group;
        json_t *unit;
        size_t i;
        int r;

        json_array_foreach (restoring->units, i, unit) {
                const char *name = json_text(unit, "name");

                if (*json_text(unit, "machineID") || fleet_unit_is_global(unit) ||
                    (str_equals(json_text(unit, "desiredState"), "inactive") &&
                     !string_list_contains(&guess->started, name)))
                        continue;
                if (json_array_append_new(json_object_get(body, "units"), describe_unit(restoring, guess, unit)) < 0)
                        return -ENOMEM;
        }
        r = body ? fleet_client_call(&group->client, "POST", body, &answer, &group->error, "/faering/v1/plan")
                 : -ENOMEM;
        if (r < 0)
                return r;
        *ret_rows = json_incref(json_object_get(answer.json, "units"));
        return 0;
}

static int make_plan(Restoring *restoring) {
        json_auto_t *awaited = json_array();
        const json_t *volume;
        size_t i;
        int code = await_volumes(restoring);

        if (code != 0)
                return code;
        json_array_foreach (json_object_get(restoring->facts.all, "volumes"), i, volume)
                if (restore_is_awaited(volume) && app_list_add(awaited, json_text(volume, "name")) < 0)
                        return out_of_memory(restoring);
        if (json_array_size(awaited) > 0 || !restoring->facts.has_images)
                code = restore_survey(restoring, awaited) ?: await_volumes(restoring);
        if (code != 0)
                return code;
        return read_units(restoring)
                       ?: fleet_check(restoring->group, restore_plan_make(&restoring->facts, &restoring->plan));
}

/* The first machine from before the restore that new volumes still wait for, "" for those without a name, or NULL. */
static const char *find_old_machine(const Restoring *restoring, const json_t *all) {
        const json_t *machine;
        size_t i;

        json_array_foreach (json_object_get(all, "away"), i, machine)
                if (!json_object_get(restoring->members, json_text(machine, "id")))
                        return json_text(machine, "id");
        return json_flag(all, "othersUnknown") ? "" : NULL;
}

static bool has_work(const Restoring *restoring) {
        const json_t *all = restoring->facts.all;

        restore_foreach (&restoring->plan, part)
                if (part->state != PART_LEFT)
                        return true;
        return restoring->plan.loader || !json_flag(restoring->origin, "started") ||
               (find_old_machine(restoring, all) && !restore_must_remember(all));
}

/* A later run still has to know how old the data is, and why its services may wait. */
static int note_plan(Restoring *restoring) {
        json_auto_t *copies = json_object();
        const json_int_t now = clock_wall() / (WallUsec)USEC_PER_MSEC;

        restore_foreach (&restoring->plan, part)
                for (size_t i = 0; part->home && i < part->volumes.length; i++)
                        if (json_object_set_new(copies, part->volumes.items[i],
                                                json_pack("{s:I, s:I, s:b}", "at", (json_int_t)part->at_msec,
                                                          "restored", now, "unbound", part->is_unbound)) < 0)
                                return out_of_memory(restoring);
        (void)json_object_update_missing(copies, json_object_get(restoring->origin, "copies"));
        if (json_object_set(restoring->origin, "copies", copies) < 0 ||
            errand_put_choice(restoring->reading, restoring->origin) < 0)
                return out_of_memory(restoring);
        return write_origin(restoring);
}

/* ---- steps ---- */

static int forget_old_machines(Restoring *restoring) {
        json_auto_t *all = NULL;
        const json_t *machine;
        size_t i;
        const int code = fleet_get_volumes(restoring->group, &all);

        if (code != 0 || restore_must_remember(all))
                return code;
        json_array_foreach (json_object_get(all, "away"), i, machine)
                if (!json_object_get(restoring->members, json_text(machine, "id")) &&
                    fleet_order_volume(restoring->group, "forget", NULL, json_text(machine, "id")) != 0)
                        return CLI_FAILED;
        return json_flag(all, "othersUnknown") ? fleet_order_volume(restoring->group, "forget", NULL, "") : 0;
}

static void name_volumes(const RestorePart *part, Buffer *to) {
        for (size_t i = 0; i < part->volumes.length; i++)
                text_list(to, part->volumes.items[i]);
}

static int begin_fetching(Restoring *restoring, RestorePart *part) {
        _cleanup_buffer_ Buffer names = BUFFER_INIT;

        name_volumes(part, &names);
        printf("Fetching the copy of %s on %s.\n", text_of(&names), fleet_machine_label(part->holder).text);
        part->state = PART_FETCHING;
        return restore_send(restoring, part->holder, ERRAND_COPY, json_pack("{s:O}", "snapshot", part->source));
}

static void tell_of_errand(const Restoring *restoring, const char *machine, const char *what) {
        const bool answers = errand_find_answer(restoring->reading->offsite.notes, machine);

        ui_remark(fleet_ui(restoring->group), "  %s: %s %s\n", what, fleet_machine_label(machine).text,
                  answers ? "is still fetching" : "does not answer");
}

static void tell_of_transfer(const Restoring *restoring, const json_t *transfer, const char *what) {
        _cleanup_buffer_ Buffer progress = BUFFER_INIT;

        fleet_transfer_progress(transfer, &progress);
        ui_remark(fleet_ui(restoring->group), "  %s: %s\n", what, text_of(&progress));
}

static int follow_fetching(Restoring *restoring, RestorePart *part, bool tells) {
        json_auto_t *answer = NULL;
        const int code = restore_take_answer(restoring, part->holder, &answer);

        if (code == 0 && !answer && tells)
                tell_of_errand(restoring, part->holder, part->volumes.items[0]);
        if (code != 0 || !answer)
                return code;
        if (json_object_get(answer, "failure")) {
                fleet_complain(restoring->group, "%s cannot fetch %s: %s", fleet_machine_label(part->holder).text,
                               part->volumes.items[0], json_text(answer, "failure"));
                part->state = PART_FAILED;
                return 0;
        }
        part->state = PART_FETCHED;
        part->copy = strdup(json_text(answer, "copy"));
        return part->copy ? 0 : out_of_memory(restoring);
}

static int follow_images(Restoring *restoring, bool tells) {
        RestorePlan *plan = &restoring->plan;
        json_auto_t *answer = NULL;
        const int code = restore_take_answer(restoring, plan->loader, &answer);

        if (code == 0 && !answer && tells)
                tell_of_errand(restoring, plan->loader, "images");
        if (code != 0 || !answer)
                return code;
        plan->images = json_object_get(answer, "failure") ? PART_FAILED : PART_DONE;
        if (plan->images == PART_DONE)
                return mark_done(restoring, "images");
        fleet_complain(restoring->group, "%s: %s", fleet_machine_label(plan->loader).text,
                       json_text(answer, "failure"));
        return 0;
}

/* The homes of all instances with the part's data. NULL without memory. */
static json_t *list_homes(const RestorePlan *plan, const RestorePart *leader) {
        json_auto_t *homes = json_object();

        restore_foreach (plan, part)
                for (size_t i = 0; (part->leader ?: part) == leader && i < part->volumes.length; i++)
                        if (json_object_set_new(homes, part->volumes.items[i], json_string(part->home)) < 0)
                                return NULL;
        return take_ptr(homes);
}

static bool is_inside_another(const RestorePart *part, const char *name) {
        for (size_t i = 0; i < part->volumes.length; i++)
                if (str_starts_with(name, part->volumes.items[i]) && name[strlen(part->volumes.items[i])] == '/')
                        return true;
        return false;
}

/* A fetch can take hours, and somebody may have given one of the volumes a home meanwhile. */
static int check_still_awaited(Restoring *restoring, const RestorePart *leader) {
        json_auto_t *all = NULL;

        if (fleet_get_volumes(restoring->group, &all) != 0)
                return CLI_FAILED;
        restore_foreach (&restoring->plan, part)
                for (size_t i = 0; (part->leader ?: part) == leader && i < part->volumes.length; i++)
                        if (!restore_is_awaited(fleet_find_volume(all, part->volumes.items[i])))
                                return fleet_fail(restoring->group,
                                                  "%s has changed since the plan was made, and is left alone",
                                                  part->volumes.items[i]);
        return 0;
}

/* The other volumes of a copy may have newer data, so a part that is not whole needs an order for each of its own. */
static int order_recovery(Restoring *restoring, const RestorePart *part, json_t *ids) {
        json_auto_t *homes = list_homes(&restoring->plan, part);

        if (!homes)
                return out_of_memory(restoring);
        if (check_still_awaited(restoring, part) != 0)
                return CLI_FAILED;
        for (size_t i = 0; i < (part->is_whole ? 1 : part->volumes.length); i++) {
                json_auto_t *order =
                        json_pack("{s:s, s:s, s:s, s:s, s:O, s:b}", "kind", "recover", "name", part->volumes.items[i],
                                  "copy", part->copy, "machine", part->home, "homes", homes, "only", !part->is_whole);
                json_auto_t *transfer = NULL;

                if (!part->is_whole && is_inside_another(part, part->volumes.items[i]))
                        continue;
                if (fleet_transfer_order(restoring->group, order, &transfer) != 0)
                        return CLI_FAILED;
                if (app_list_add(ids, json_text(transfer, "id")) < 0)
                        return out_of_memory(restoring);
        }
        return 0;
}

/* A refusal concerns only this part, so the others go on. */
static int begin_recovery(Restoring *restoring, RestorePart *part) {
        json_auto_t *ids = json_array();

        if (json_object_set(restoring->transfers, part->volumes.items[0], ids) < 0)
                return out_of_memory(restoring);
        part->state = order_recovery(restoring, part, ids) == 0 ? PART_RECOVERING : PART_FAILED;
        return 0;
}

static void say_recovered(const json_t *transfer) {
        _cleanup_buffer_ Buffer names = BUFFER_INIT;

        copies_join(json_object_get(transfer, "volumes"), &names);
        printf("Recovered %s on %s.\n", text_of(&names), fleet_machine_label(json_text(transfer, "to")).text);
}

/* Takes the first transfer off the part's list once it has ended. */
static int follow_recovery(Restoring *restoring, RestorePart *part, bool tells) {
        json_t *ids = json_object_get(restoring->transfers, part->volumes.items[0]);
        FleetGroup *group = restoring->group;
        _cleanup_json_answer_ JsonAnswer answer = {0};
        const json_t *transfer, *members;
        const int r = fleet_client_call(&group->client, "GET", NULL, &answer, &group->error, "/faering/v1/transfers/%s",
                                        json_item(ids, 0));

        if (r < 0)
                return fleet_check(group, r);
        transfer = answer.status == 404 ? NULL : answer.json;
        if (transfer && !fleet_transfer_is_finished(transfer)) {
                if (tells)
                        tell_of_transfer(restoring, transfer, part->volumes.items[0]);
                return 0;
        }
        if (!transfer || fleet_transfer_has_failed(transfer)) {
                fleet_complain(group, "the recovery of %s has failed: %s", part->volumes.items[0],
                               transfer ? json_text(transfer, "problem") : "its record is gone");
                part->state = PART_FAILED;
                return 0;
        }
        if (volume_wait_ready(group, json_object_get(transfer, "volumes")) != 0) {
                part->state = PART_FAILED;
                return 0;
        }
        members = json_object_get(transfer, "parts");
        for (size_t i = 0; i < max_of(json_array_size(members), (size_t)1); i++)
                say_recovered(json_array_get(members, i) ?: transfer);
        (void)json_array_remove(ids, 0);
        if (json_array_size(ids) == 0)
                part->state = PART_DONE;
        return 0;
}

static int follow_work(Restoring *restoring) {
        const bool tells = clock_monotonic() >= restoring->told + TELL_EVERY;
        int code = restore_await_news(restoring);

        if (tells)
                restoring->told = clock_monotonic();
        if (code == 0 && restoring->plan.images == PART_FETCHING)
                code = follow_images(restoring, tells);
        restore_foreach (&restoring->plan, part) {
                if (code != 0)
                        break;
                if (part->state == PART_FETCHING)
                        code = follow_fetching(restoring, part, tells);
                else if (part->state == PART_RECOVERING)
                        code = follow_recovery(restoring, part, tells);
        }
        return code;
}

static int take_steps(Restoring *restoring) {
        RestorePlan *plan = &restoring->plan;

        restoring->told = clock_monotonic();
        for (int code = 0;;) {
                const RestoreStep step = restore_plan_next(plan);

                switch (step.kind) {
                case RESTORE_LOAD_IMAGES:
                        printf("Fetching the images on %s.\n", fleet_machine_label(plan->loader).text);
                        plan->images = PART_FETCHING;
                        code = restore_send(restoring, plan->loader, ERRAND_IMAGES, json_object());
                        break;
                case RESTORE_FETCH:
                        code = begin_fetching(restoring, step.part);
                        break;
                case RESTORE_RECOVER:
                        code = begin_recovery(restoring, step.part);
                        break;
                case RESTORE_WAIT:
                        code = follow_work(restoring);
                        break;
                case RESTORE_FINISH:
                        return 0;
                }
                if (code != 0)
                        return code;
        }
}

/* ---- the applications ---- */

static bool holds_services_up(const RestorePart *part) {
        return (part->leader ?: part)->state != PART_DONE || part->is_unbound;
}

/* The units that have to work: all that are launched, but for Faering's own, and for applications that the plan holds up. */
static int list_expected(const Restoring *restoring, StringList *units) {
        const json_t *unit;
        const char *name;

        json_object_foreach (restoring->facts.units, name, unit) {
                const char *application = json_text(unit, "application");
                bool is_expected = json_flag(unit, "launched") &&
                                   !json_has_text(restoring->facts.previews, application) &&
                                   (!own_unit_find(name) || str_equals(name, ENTRANCE_UNIT));
                unsigned number = 0;

                restore_foreach (&restoring->plan, part)
                        if (holds_services_up(part) &&
                            (string_list_contains(&part->users, name) ||
                             (*application && part->is_wanted && str_equals(part->application, application))))
                                is_expected = false;
                (void)instance_service_of(application, name, &number);
                if (is_expected && !(*application && app_number_is_one_off(number)) && string_list_add(units, name) < 0)
                        return out_of_memory(restoring);
        }
        return 0;
}

/* Services without data have started with the cluster, and have failed for want of their images or their databases. */
static int restart_failed(Restoring *restoring, const StringList *units) {
        _cleanup_(instances_deinit) Instances instances = {0};
        _cleanup_json_answer_ JsonAnswer answer = {0};
        FleetGroup *group = restoring->group;

        if (fleet_request_own(group, "GET", "/faering/v1/instances", NULL, "units", &answer) != 0)
                return CLI_FAILED;
        if (instances_read(&instances, "", json_object_get(answer.json, "units")) < 0)
                return out_of_memory(restoring);
        instances_foreach (&instances, instance) {
                const UnitVerdict verdict = instance_verdict(instance, SERVICE_LASTING);
                _cleanup_json_answer_ JsonAnswer ignored = {0};

                if (verdict.kind != VERDICT_FAILED || verdict.reason == REASON_UNPLACEABLE || instance->is_global ||
                    !string_list_contains(units, instance->unit) ||
                    !*json_text(json_object_get(restoring->facts.units, instance->unit), "application"))
                        continue;
                if (fleet_check(group, fleet_client_call(&group->client, "POST", NULL, &ignored, &group->error,
                                                         "/faering/v1/restarts/%s", instance->unit)) != 0)
                        return CLI_FAILED;
        }
        return 0;
}

/* The first machine was alone at first, so it has all services without data. */
static int rebalance(Restoring *restoring, bool *ret_has_moved) {
        static const Verb verb = {"rebalance", "", "", fleet_verb_rebalance, "", 0};
        _cleanup_json_answer_ JsonAnswer answer = {0};

        if (fleet_request_own(restoring->group, "GET", "/faering/v1/rebalance", NULL, "moves", &answer) != 0)
                return CLI_FAILED;
        *ret_has_moved = json_array_size(json_object_get(answer.json, "moves")) > 0;
        if (!*ret_has_moved)
                return 0;
        return verb_run(verb_call(&verb, "faering fleet", 1, (char *[]){(char[]){"rebalance"}, NULL}),
                        restoring->group);
}

static int await_applications(Restoring *restoring, bool may_change, StringList *failed) {
        const bool is_first = may_change && !json_flag(restoring->origin, "started");
        _cleanup_string_list_ StringList units = {0};
        bool has_moved = false;
        int code = list_expected(restoring, &units) ?: may_change ? restart_failed(restoring, &units) : 0;

        if (code != 0)
                return code;
        printf("Waiting for the applications.\n");
        code = volume_wait_units(restoring->group, &units, failed);
        if (code != 0 || failed->length > 0 || !is_first)
                return code;
        code = rebalance(restoring, &has_moved);
        if (code == 0 && has_moved)
                code = volume_wait_units(restoring->group, &units, failed);
        return code ?: mark_done(restoring, "started");
}

static int report(Restoring *restoring, const StringList *failed) {
        json_auto_t *all = NULL;
        size_t left, broken = restoring->plan.images == PART_FAILED;

        if (fleet_get_volumes(restoring->group, &all) != 0)
                return CLI_FAILED;
        restore_foreach (&restoring->plan, part)
                broken += part->state == PART_FAILED;
        printf("\n");
        left = restore_print_left(restoring, true);
        if (left + broken + failed->length == 0)
                printf("The restore is complete, and the applications work.\n");
        restore_print_rest(restoring, all, failed);
        if (broken > 0)
                return fleet_fail(
                        restoring->group,
                        "not everything is restored. When the cause above is mended, the same command goes on");
        if (failed->length > 0)
                return fleet_fail(restoring->group, "not all services work. \"faering status\" says what to do next");
        return left > 0 ? fleet_fail(restoring->group,
                                     "not all applications work; see above. All else is restored, and works")
                        : CLI_OK;
}

/* A volume of which a machine has files finds its home by itself, once the old machines are forgotten. */
static int notice_settled(Restoring *restoring) {
        json_auto_t *all = NULL;

        for (const Usec end = clock_monotonic() + ANSWERS;; (void)usleep(RESTORE_LOOK_MSEC * 1000)) {
                json_decref(take_ptr(all));
                if (fleet_get_volumes(restoring->group, &all) != 0)
                        return CLI_FAILED;
                if (!find_unsettled(all) || clock_monotonic() > end)
                        break;
        }
        restore_foreach (&restoring->plan, part)
                if (part->hindrance == HINDRANCE_OTHER_DATA &&
                    str_equals(json_text(fleet_find_volume(all, part->volumes.items[0]), "state"), "ready"))
                        part->state = PART_DONE;
        return 0;
}

static void on_interrupt(int number) {
        static const char text[] = "\nThe machines finish what they have begun. The same command goes on from here.\n";
        _unused_ const ssize_t written = write(STDERR_FILENO, text, sizeof(text) - 1);

        (void)raise(number);
}

static int carry_out(Restoring *restoring) {
        struct sigaction before;
        int code;

        if (sigaction(SIGINT, NULL, &before) == 0 && before.sa_handler == SIG_DFL)
                (void)sigaction(SIGINT, &(struct sigaction){.sa_handler = on_interrupt, .sa_flags = (int)SA_RESETHAND},
                                NULL);
        code = note_plan(restoring) ?: forget_old_machines(restoring);
        if (code != 0)
                return code;
        return take_steps(restoring) ?: forget_old_machines(restoring) ?: notice_settled(restoring);
}

static int run(Restoring *restoring, RestoreConsent consent) {
        _cleanup_string_list_ StringList failed = {0};
        FleetGroup *group = restoring->group;
        bool changes;
        int code = read_volumes(restoring) ?: read_origin(restoring) ?: read_members(restoring) ?: make_plan(restoring);

        if (code != 0)
                return code;
        changes = has_work(restoring);
        if (changes)
                code = restore_print_plan(restoring, find_old_machine(restoring, restoring->facts.all));
        else
                printf("Nothing is left that this command could restore.\n");
        if (code != 0)
                return code;
        if (consent == RESTORE_ONLY_SHOWS) {
                if (!changes)
                        (void)restore_print_left(restoring, false);
                return CLI_OK;
        }
        if (changes)
                code = fleet_check(group, cli_ask("Go on?", consent == RESTORE_GOES_ON, &group->error))
                               ?: carry_out(restoring);
        if (code != 0)
                return code;
        return await_applications(restoring, changes, &failed) ?: report(restoring, &failed);
}

int offsite_restore_all(FleetGroup *group, OffsiteReading *reading, RestoreConsent consent) {
        _cleanup_(restoring_deinit) Restoring restoring = {
                .group = group,
                .reading = reading,
                .members = json_object(),
                .facts = {.units = json_object(),
                          .previews = json_array(),
                          .looks = json_object(),
                          .forecast = forecast},
                .transfers = json_object(),
                .errands = json_object(),
        };
        Offsite *offsite = &reading->offsite;
        int r, code;

        restoring.facts.userdata = &restoring;
        offsite->is_for_machines = true;
        r = offsite_read_notes(offsite, READ_QUORUM, true, &group->error);
        if (r == 0 && (reading->env_file || reading->image))
                r = offsite_load_settings(offsite, reading->env_file, reading->image, &group->error);
        if (r < 0)
                return fleet_check(group, r);
        group->client.outage = OUTAGE;
        code = run(&restoring, consent);
        group->client.outage = 0;
        restore_end_errands(&restoring);
        return code;
}
