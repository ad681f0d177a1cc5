/* plan and whatif: what would be. */

#include "base/json.h"
#include "base/text.h"
#include "cli/fleet/majority.h"
#include "cli/fleet/mirror-loss.h"
#include "cli/fleet/volumes.h"
#include "cli/listing.h"
#include "client/fleet/costs.h"
#include "client/fleet/images.h"
#include "client/fleet/names.h"
#include "client/fleet/same-data.h"
#include "client/fleet/volumes.h"

static void write_machine(const Cell *cell) {
        cell_put(cell, *json_as_text(cell->value) ? fleet_machine_label(json_as_text(cell->value)).text : "-");
}

static void write_target(const Cell *cell) {
        if (json_flag(cell->row, "homeless"))
                cell_put(cell, *json_as_text(cell->value) ? "stays" : "no machine");
        else
                write_machine(cell);
}

static const Column columns[] = {
        {"UNIT", .key = "unit"},
        {"FROM", .key = "from", .write = write_machine},
        {"TO", .key = "to", .write = write_target},
        {"WHY", .key = "why"},
        {0},
};

/* 0, or 1 when any finds no home. */
static int print_units(const FleetGroup *group, json_t *answer, const char *nothing) {
        json_t *units = json_object_get(answer, "units");

        if (json_array_size(units) == 0) {
                printf("%s\n", nothing);
                return CLI_OK;
        }
        (void)listing_print(&(Listing){.columns = columns, .style = group->old ? TABLE_TABS : TABLE_SPACES}, units);
        return json_integer_value(json_object_get(answer, "homeless")) > 0 ? CLI_FAILED : CLI_OK;
}

/* ---- whatif ---- */

int fleet_ask_whatif(FleetGroup *group, const char *question, const StringList *ids, JsonAnswer *ret) {
        _cleanup_buffer_ Buffer target = BUFFER_INIT;
        int code;

        (void)buffer_printf(&target, "/faering/v1/whatif/%s", question);
        for (size_t i = 0; i < ids->length; i++) {
                (void)buffer_append_string(&target, i ? "&machine=" : "?machine=");
                (void)url_encode(&target, URL_SEGMENT, slice_from(ids->items[i]));
        }
        code = buffer_string(&target) ? fleet_request_own(group, "GET", buffer_string(&target), NULL, "losses", ret) : CLI_FAILED;
        if (str_starts_with(fleet_answer_message(ret), "whatif must be")) /* only an older daemon says that of our questions */
                fleet_complain(group, "this faering-fleet is of a release that cannot preview \"%s\"; upgrade it first", question);
        return code;
}

/* The volumes that have their home or their only copy on the lost machines. */
static json_t *find_lost_data(const json_t *volumes, const json_t *loss) {
        _cleanup_string_list_ StringList lost = {0};
        json_t *found = json_array(), *item;
        size_t i;

        json_array_foreach(json_object_get(loss, "machines"), i, item)
                (void)string_list_add(&lost, json_string_value(item) ?: "");
        json_array_foreach(volumes, i, item) {
                const json_t *mirror = json_object_get(item, "mirror");
                bool is_mirrored = json_flag(mirror, "partnerHasAll") && !string_list_contains(&lost, json_text(mirror, "partner"));
                bool is_home = string_list_contains(&lost, json_text(item, "machine")) && !volume_is_spare(item, &lost) && !is_mirrored;

                if ((is_home || copies_depend_on(item, &lost)) && !json_find(found, "name", volume_title(item)))
                        (void)json_array_append_new(found, json_pack("{s:s, s:s, s:O?}", "name", volume_title(item), "loses",
                                                                     is_home ? "home" : "copy", "copy", copies_spare(item, &lost)));
        }
        return found;
}

/* The guarded volumes on the other machines. */
static json_t *find_guarded(const json_t *volumes, const json_t *loss) {
        json_t *found = json_array(), *volume;
        size_t i;

        json_array_foreach(volumes, i, volume)
                if (json_object_get(volume, "recovery") && !json_has_text(json_object_get(loss, "machines"), json_text(volume, "machine")))
                        (void)json_array_append(found, json_object_get(volume, "name"));
        return found;
}

/* An older daemon has no volumes. */
static int add_lost_data(FleetGroup *group, json_t *losses) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        int code = fleet_request(group, "GET", "/faering/v1/volumes", NULL, &answer);
        json_t *loss;
        size_t i;

        json_array_foreach(losses, i, loss) {
                json_auto_t *found = find_lost_data(json_object_get(answer.json, "volumes"), loss);
                json_auto_t *guarded = find_guarded(json_object_get(answer.json, "volumes"), loss);
                json_auto_t *alone = mirror_loss_list_alone(json_object_get(answer.json, "volumes"), loss);

                if (json_array_size(alone) > 0)
                        (void)json_object_set(loss, "mirrorsAlone", alone);
                if (json_array_size(guarded) > 0)
                        (void)json_object_set(loss, "needMajority", guarded);
                if (json_array_size(found) > 0)
                        (void)json_object_set(loss, "volumes", found);
        }
        return code;
}

static json_t *first_loss(const json_t *answer) {
        return json_array_get(json_object_get(answer, "losses"), 0);
}

/* The parsed answer has names in its sentences. The JSON of a drain has IDs there, so it is made from the daemon's text. */
static int add_drained_partners(FleetGroup *group, JsonAnswer *answer) {
        json_auto_t *all = NULL, *names = NULL, *sent = NULL;

        (void)fleet_client_get_volumes(&group->client, &all, NULL); /* an older daemon has no volumes */
        names = mirror_loss_list_without_partner(json_object_get(all, "volumes"), first_loss(answer->json));
        if (json_array_size(names) == 0)
                return 0;
        sent = json_loads(answer->body, 0, NULL);
        if (json_object_set(first_loss(answer->json), "partnersDrained", names) < 0 || json_object_set(first_loss(sent), "partnersDrained", names) < 0)
                return fleet_check(group, -ENOMEM);
        free(answer->body);
        answer->body = json_dumps(sent, JSON_COMPACT);
        return answer->body ? 0 : fleet_check(group, -ENOMEM);
}

/* The images of no registry that would have fewer than two holders, of which a lost machine is one. */
static json_t *find_lost_images(const json_t *images, const json_t *loss) {
        json_t *found = json_array(), *image, *holder;
        size_t i, k;

        json_array_foreach(images, i, image) {
                const json_t *holders = json_object_get(image, "holders");
                json_auto_t *left = json_array(), *row = json_copy(image);

                json_array_foreach(holders, k, holder)
                        if (!json_has_text(json_object_get(loss, "machines"), json_as_text(holder)))
                                (void)json_array_append(left, holder);
                if (json_array_size(left) < min_of(json_array_size(holders), (size_t)2) && json_object_set(row, "holders", left) == 0)
                        (void)json_array_append(found, row);
        }
        return found;
}

/* An older daemon knows no holders. */
static int add_lost_images(FleetGroup *group, json_t *losses) {
        _cleanup_json_answer_ JsonAnswer holders = {0}, machines = {0};
        _cleanup_string_list_ StringList present = {0};
        json_auto_t *images = NULL, *pinned = NULL;
        json_t *item;
        size_t i;

        if (fleet_request(group, "GET", "/faering/v1/image-holders", NULL, &holders) != 0 ||
            fleet_request(group, "GET", "/faering/v1/machines", NULL, &machines) != 0)
                return CLI_FAILED;
        json_array_foreach(json_object_get(machines.json, "machines"), i, item)
                (void)string_list_add(&present, json_text(item, "id"));
        images = fleet_images_list(holders.json, &present, FLEET_IMAGES_IN_NO_REGISTRY);
        pinned = fleet_images_list(holders.json, &present, FLEET_IMAGES_PINNED);
        json_array_foreach(losses, i, item) {
                json_auto_t *found = find_lost_images(images, item), *found_pinned = find_lost_images(pinned, item);

                if (json_array_size(found) > 0)
                        (void)json_object_set(item, "images", found);
                if (json_array_size(found_pinned) > 0)
                        (void)json_object_set(item, "pinnedImages", found_pinned);
        }
        return 0;
}

/* A service whose image is lost cannot start again. */
static bool loses_needed_image(const json_t *loss) {
        const json_t *image;
        size_t i;

        json_array_foreach(json_object_get(loss, "images"), i, image)
                if (json_array_size(json_object_get(image, "holders")) == 0 && json_array_size(json_object_get(image, "services")) > 0)
                        return true;
        return false;
}

static void print_lost_images(const json_t *images, const char *fate) {
        _cleanup_string_list_ StringList told = {0};
        const json_t *image;
        size_t i;

        json_array_foreach(images, i, image) {
                _cleanup_buffer_ Buffer what = BUFFER_INIT;

                fleet_image_describe(image, &what);
                if (json_array_size(json_object_get(image, "holders")) == 0 && !string_list_contains(&told, text_of(&what)) &&
                    string_list_add(&told, text_of(&what)) >= 0)
                        printf("The image of %s would %s\n", text_of(&what), fate);
        }
}

static void print_lost_data(const json_t *volumes) {
        const json_t *volume;
        size_t i;

        json_array_foreach(volumes, i, volume) {
                const json_t *copy = json_object_get(volume, "copy");

                printf("Volume %s ", json_text(volume, "name"));
                if (str_equals(json_text(volume, "loses"), "copy"))
                        printf("would lose its only copy\n");
                else if (json_is_object(copy))
                        printf("would lose the last %s: it can be recovered from its copy on %s\n", copies_age(copy).text,
                               fleet_place_label(copy).text);
                else
                        printf("would be lost: no other machine has a copy\n");
        }
}

static void print_costs(const json_t *costs) {
        const json_t *cost;
        size_t i;

        json_array_foreach(costs, i, cost)
                printf("Application %s. Outage: %s. Data lost: %s\n", json_text(cost, "application"), json_text(cost, "time"), json_text(cost, "data"));
}

static void describe_costs(json_t *costs, bool keeps_majority) {
        for (size_t i = 0; i < json_array_size(costs); i++)
                (void)json_array_set_new(costs, i, costs_describe(json_array_get(costs, i), keeps_majority));
}

/* `machines` is NULL if the voters are not known. Returns whether a loss would leave machines without a majority. */
static bool add_majority(const json_t *machines, json_t *losses) {
        bool is_missed = false;
        json_t *loss;
        size_t i;

        json_array_foreach(losses, i, loss) {
                const Majority majority = majority_without(machines, json_object_get(loss, "machines"));

                (void)json_object_set_new(loss, "majority",
                                          machines ? json_pack("{s:b, s:i, s:i, s:i}", "kept", majority.left >= majority_needed(&majority),
                                                               "voters", (int)majority.voters, "left", (int)majority.left,
                                                               "needed", (int)majority_needed(&majority))
                                                   : json_null());
                describe_costs(json_object_get(loss, "applications"), !majority_is_missed(&majority));
                is_missed |= majority_is_missed(&majority);
        }
        return is_missed;
}

/* Without a majority the units of the lost machines get no other, and all others stay where they are. */
static void cancel_moves(json_t *loss) {
        json_t *units = json_object_get(loss, "units");

        for (size_t i = json_array_size(units); i-- > 0;) {
                json_t *row = json_array_get(units, i);

                if (!json_has_text(json_object_get(loss, "machines"), json_text(row, "from")))
                        (void)json_array_remove(units, i);
                else if (!json_flag(row, "homeless") && *json_text(row, "to"))
                        (void)json_object_update_new(row, json_pack("{s:b, s:s, s:o}", "homeless", true, "to", "", "why",
                                                                    json_sprintf("only with a majority would it move to %s",
                                                                                 fleet_machine_label(json_text(row, "to")).text)));
        }
}

static void print_losses(const FleetGroup *group, json_t *losses, const json_t *machines, bool drains) {
        _cleanup_buffer_ Buffer advice = BUFFER_INIT;
        json_t *loss, *id;
        size_t i, j;

        json_array_foreach(losses, i, loss) {
                const Majority majority = majority_without(machines, json_object_get(loss, "machines"));
                _cleanup_buffer_ Buffer verdict = BUFFER_INIT;

                if (majority_is_missed(&majority))
                        cancel_moves(loss);
                majority_describe(&majority, &verdict);
                if (machines && buffer_length(&advice) == 0 &&
                    (majority_is_missed(&majority) || (majority.survivors == 0 && json_int(loss, "homeless") > 0)))
                        majority_advise(&majority, &advice);
                printf("%s%s", i ? "\n" : "", drains ? "After draining" : "Without");
                json_array_foreach(json_object_get(loss, "machines"), j, id)
                        printf(" %s", fleet_machine_label(json_string_value(id) ?: "").text);
                printf(":\n%s", text_of(&verdict));
                (void)print_units(group, loss, "no unit moves");
                print_lost_data(json_object_get(loss, "volumes"));
                json_array_foreach(json_object_get(loss, "mirrorsAlone"), j, id)
                        printf("The mirror of volume %s would be alone\n", json_as_text(id));
                json_array_foreach(json_object_get(loss, "partnersDrained"), j, id)
                        printf(MIRROR_PARTNER_DRAINED "\n", json_as_text(id));
                print_lost_images(json_object_get(loss, "images"), "be lost: no registry and no other machine has it");
        print_lost_images(json_object_get(loss, "pinnedImages"), "have to come from its registry: no other machine has it");
                print_costs(json_object_get(loss, "applications"));
                json_array_foreach(majority_is_missed(&majority) ? json_object_get(loss, "needMajority") : NULL, j, id)
                        printf("The services with volume %s would go silent, because they recover by themselves\n", json_as_text(id));
        }
        if (buffer_length(&advice) > 0)
                printf("\n%s", text_of(&advice));
}

static int ask_whatif(FleetGroup *group, const StringList *arguments, JsonAnswer *ret) {
        _cleanup_string_list_ StringList ids = {0}, names = {0};

        if (arguments->length == 1 && str_equals(arguments->items[0], "any-1"))
                return fleet_request_own(group, "GET", "/faering/v1/whatif/any-1", NULL, "losses", ret);
        if (arguments->length < 2 || (!str_equals(arguments->items[0], "node-loss") && !str_equals(arguments->items[0], "drain")))
                return fleet_refuse(group, "whatif needs \"node-loss MACHINE…\", \"drain MACHINE…\" or \"any-1\"");
        for (size_t i = 1; i < arguments->length; i++)
                if (string_list_add(&names, arguments->items[i]) < 0)
                        return CLI_FAILED;
        return fleet_find_machines(group, &names, &ids) ?: fleet_ask_whatif(group, arguments->items[0], &ids, ret);
}

int fleet_verb_whatif(void *userdata, VerbCall *call) {
        FleetGroup *group = userdata;
        _cleanup_string_list_ StringList told = {0};
        _cleanup_json_answer_ JsonAnswer answer = {0};
        bool as_json = false, drains;
        json_auto_t *machines = NULL;
        Error unknown = {"out of memory"};
        const Option options[] = {VERB_FORM_OPTION(as_json), {0}};
        json_t *losses, *loss;
        size_t i;
        int code, result = CLI_OK;

        if (!verb_read_options(call, options)) /* the question decides what must follow it */
                return call->exit_code;
        code = ask_whatif(group, &call->arguments, &answer);
        if (code != 0)
                return code;
        losses = json_object_get(answer.json, "losses");
        drains = str_equals(call->arguments.items[0], "drain");
        code = drains ? add_drained_partners(group, &answer) : add_lost_data(group, losses) ?: add_lost_images(group, losses);
        if (code != 0)
                return code;
        if (!drains) {
                machines = majority_list_machines(group, &unknown);
                result = add_majority(machines, losses) ? CLI_FAILED : CLI_OK;
                free(answer.body);
                answer.body = json_dumps(answer.json, JSON_COMPACT);
        }
        if (as_json)
                fleet_print_answer(&answer);
        else
                print_losses(group, losses, machines, drains);
        if (!as_json && !drains && !machines)
                printf("\nThis holds only if the store keeps its majority, which is not known: %s.\n", unknown.text);
        json_array_foreach(losses, i, loss)
                if (fleet_warn_of_listed(group, json_object_get(loss, "units"), &told) != 0 ||
                    json_integer_value(json_object_get(loss, "homeless")) > 0 || loses_needed_image(loss))
                        result = CLI_FAILED;
        return result;
}

/* ---- plan ---- */

static int add_file(FleetGroup *group, const char *argument, bool replace, json_t *units) {
        _cleanup_free_ char *name = NULL;
        _cleanup_unitfile_ UnitFile file = {0};
        json_t *known = NULL, *options = json_array();
        Error error = ERROR_NONE;
        bool found = false;
        int code = unit_name_mangle(argument, &name, &error) < 0 ? CLI_USAGE : 0;

        if (code == 0)
                code = fleet_get_unit(group, name, &known);
        else
                fleet_complain(group, "%s", error.text);
        if (code == 0)
                code = fleet_read_local(group, argument, name, &file, &found);
        /* as start does it: without --replace the cluster's own text counts */
        if (code == 0 && known && (!replace || !found)) {
                json_decref(options);
                options = json_incref(json_object_get(known, "options"));
        } else if (code == 0 && found) {
                for (size_t i = 0; i < file.n_options; i++)
                        (void)json_array_append_new(options, json_pack("{s:s, s:s, s:s}", "section", unitfile_section_name(&file, &file.options[i]),
                                                                       "name", file.options[i].name, "value", file.options[i].value));
        } else if (code == 0) {
                fleet_complain(group, "no such file %s, and no unit %s in the cluster", argument, name);
                code = CLI_FAILED;
        }
        if (code == 0)
                (void)json_array_append_new(units, json_pack("{s:s, s:s, s:O}", "name", name, "desiredState", "launched", "options", options));
        json_decref(options);
        json_decref(known);
        return code;
}

static int add_destroyed(FleetGroup *group, const char *argument, json_t *destroy) {
        _cleanup_free_ char *name = NULL;
        json_auto_t *unit = NULL;
        int code = fleet_show_unit(group, argument, "does not exist", &name, &unit);

        if (code != 0)
                return code;
        (void)json_array_append_new(destroy, json_string(name));
        return 0;
}

int fleet_verb_plan(void *userdata, VerbCall *call) {
        FleetGroup *group = userdata;
        _cleanup_json_answer_ JsonAnswer answer = {0};
        _cleanup_free_ char *text = NULL;
        bool replace = false, destroy = false, as_json = false;
        const Option options[] = {{"replace", 0, OPTION_SWITCH, NULL, NULL, "assume that the files replace the units "
                                                                            "in the cluster", &replace, NULL},
                                  {"destroy", 0, OPTION_SWITCH, NULL, NULL, "assume that the units are "
                                                                            "destroyed", &destroy, NULL},
                                  VERB_FORM_OPTION(as_json),
                                  {0}};
        int code = 0;
        json_t *body;

        if (!verb_read(call, options))
                return call->exit_code;
        body = json_pack("{s:[], s:[]}", "units", "destroy");
        for (size_t i = 0; code == 0 && i < call->arguments.length; i++)
                code = destroy ? add_destroyed(group, call->arguments.items[i], json_object_get(body, "destroy"))
                               : add_file(group, call->arguments.items[i], replace, json_object_get(body, "units"));
        text = json_dumps(body, 0);
        json_decref(body);
        if (code == 0)
                code = text ? fleet_request_own(group, "POST", "/faering/v1/plan", text, "units", &answer) : CLI_FAILED;
        if (code != 0)
                return code;
        if (!as_json)
                return print_units(group, answer.json, "no unit would move");
        fleet_print_answer(&answer);
        return json_integer_value(json_object_get(answer.json, "homeless")) > 0 ? CLI_FAILED : CLI_OK;
}
