/*
 * remove: deletes volumes. fleet first keeps all units away, then the home's engine deletes the files, and only then does
 * fleet drop the volume. So an interrupted command leaves a volume that is whole or gone, and can be repeated.
 */
#include "app/deploy/forgotten.h"
#include "base/json.h"
#include "base/shell-word.h"
#include "cli/volume/volume.h"
#include "client/docker/tunnel.h"
#include "data/drill/record.h"

static int open_engine(FleetGroup *group, const char *machine, DockerClient **ret) {
        *ret = docker_open_machine(&group->client, &group->ui, machine, &group->error);
        return *ret ? 0 : ui_fail(&group->ui, "%s", group->error.text);
}

static bool has_files_to_delete(const json_t *volume) {
        return *json_text(volume, "machine") && !volume_is_path(json_text(volume, "name"));
}

/* The engine refuses, too, but only after fleet has given the volume up. */
static int check_containers(FleetGroup *group, const json_t *volume) {
        const char *name = json_text(volume, "name"), *machine = json_text(volume, "machine");
        _cleanup_free_ char *filters = str_printf("{\"volume\":[\"%s\"]}", name);
        _cleanup_docker_ DockerClient *engine = NULL;
        _cleanup_json_answer_ JsonAnswer answer = {0};
        _cleanup_buffer_ Buffer target = BUFFER_INIT;
        const char *user;
        int code = open_engine(group, machine, &engine);

        (void)buffer_append_string(&target, "/containers/json?all=1");
        docker_add_query(&target, "filters", filters);
        if (code != 0 || !filters || !buffer_string(&target))
                return CLI_FAILED;
        code = docker_request(engine, "GET", buffer_string(&target), NULL, &answer);
        user = json_string_value(json_array_get(json_object_get(json_array_get(answer.json, 0), "Names"), 0));
        if (code != 0 || !user)
                return code;
        return fleet_fail(
                group, "the container %s on %s uses volume %s. Nothing was changed: remove it there with \"docker rm\"",
                user + (*user == '/'), fleet_machine_label(machine).text, name);
}

static int check(FleetGroup *group, const json_t *volume) {
        const char *name = json_text(volume, "name");
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        fleet_volume_users(volume, ", ", &text);
        if (buffer_length(&text) > 0)
                return fleet_fail(group,
                                  "volume %s belongs to %s. Nothing was changed: first use \"faering app remove\" or "
                                  "\"faering fleet destroy\"",
                                  name, buffer_string(&text) ?: "");
        if (!*json_text(volume, "machine") || json_flag(volume, "present"))
                return has_files_to_delete(volume) ? check_containers(group, volume) : 0;
        fleet_volume_machine(json_text(volume, "machine"), json_text(volume, "hostname"), &text);
        return fleet_fail(
                group,
                "volume %s is on %s, which is away. Nothing was changed: bring that machine back. If it is gone "
                "for good, run \"faering volume abandon %s\" first",
                name, buffer_string(&text) ?: "", shell_word(name).text);
}

/* A copy is whole or absent, so it stays while one of its volumes does. */
static bool outlasts(const json_t *copy, const json_t *all, const json_t *chosen) {
        const json_t *volume;
        size_t i;

        json_array_foreach (json_object_get(all, "volumes"), i, volume)
                if (json_object_get(json_object_get(copy, "volumes"), json_text(volume, "name")) &&
                    !json_object_get(chosen, json_text(volume, "name")))
                        return true;
        return false;
}

static void describe_copies(const json_t *volume, const json_t *all, const json_t *chosen, Buffer *facts) {
        const json_t *copies = json_object_get(volume, "copies"), *copy;
        size_t i, staying = 0, going;

        json_array_foreach (copies, i, copy)
                staying += outlasts(copy, all, chosen);
        going = json_array_size(copies) - staying;
        if (going == 1)
                (void)buffer_printf(facts, " %s is deleted, too.", staying > 0 ? "One copy" : "Its copy");
        else if (going > 1)
                (void)buffer_printf(facts, " %s%zu copies are deleted, too.", staying > 0 ? "" : "Its ", going);
        if (staying == 1)
                (void)buffer_append_string(
                        facts, " 1 copy also has other volumes, and stays until it expires or is discarded.");
        else if (staying > 1)
                (void)buffer_printf(facts,
                                    " %zu copies also have other volumes, and stay until they expire or are discarded.",
                                    staying);
}

static void describe(const json_t *volume, const json_t *all, const json_t *chosen, Buffer *facts) {
        const char *name = json_text(volume, "name"), *home = json_text(volume, "machine");
        const json_t *copy;
        size_t i;

        (void)buffer_printf(facts, "%sThis %s volume %s", buffer_length(facts) > 0 ? "\n" : "",
                            has_files_to_delete(volume) ? "deletes" : "forgets", name);
        if (*home)
                (void)buffer_printf(facts, " on %s", fleet_machine_label(home).text);
        if (json_object_get(volume, "size")) {
                (void)buffer_append_string(facts, " (");
                volume_format_size(json_object_get(volume, "size"), facts);
                (void)buffer_append_byte(facts, ')');
        }
        (void)buffer_append_string(facts, has_files_to_delete(volume) ? " with all its data." : ". Its files stay.");
        describe_copies(volume, all, chosen, facts);
        json_array_foreach (json_object_get(volume, "dataOn"), i, copy)
                if (!str_equals(json_text(copy, "machine"), home))
                        (void)buffer_printf(facts, " The old files on %s stay, and a new volume %s would use them.",
                                            fleet_machine_label(json_text(copy, "machine")).text, name);
}

static int delete_files(FleetGroup *group, const json_t *volume) {
        _cleanup_docker_ DockerClient *engine = NULL;
        _cleanup_json_answer_ JsonAnswer answer = {0};
        const char *name = json_text(volume, "name"), *machine = json_text(volume, "machine");
        int code = open_engine(group, machine, &engine)
                           ?: docker_ask_about(engine, "DELETE", "volumes", name, "", NULL, &answer);

        if (code == 0 && answer.status == 409)
                code = docker_complain(engine, &answer);
        if (code == 0 && answer.status == 404)
                fleet_complain(group, "%s had no files of volume %s", fleet_machine_label(machine).text, name);
        if (code != 0)
                fleet_complain(group,
                               "volume %s is not removed yet. Repeat the command, or keep it with \"faering volume "
                               "adopt %s %s\"",
                               name, shell_word(name).text, fleet_machine_label(machine).text);
        return code;
}

/* A new volume of that name must not inherit a passed drill. A record that this release cannot read is left alone. */
static void forget_drills(FleetGroup *group, const char *name) {
        Error error = ERROR_NONE;
        const int r = drill_record_forget(&group->client, name, &error);

        if (r < 0 && r != -ENOTSUP && r != FLEET_TOO_OLD)
                fleet_complain(group, "warning: the drills of %s, if it had any, are not forgotten: %s", name,
                               error.text);
}

/* A forgotten volume gets a record first. Without one that says "removed", a new volume would wait for the deleted data. */
static int remove_one(FleetGroup *group, json_t *volume) {
        const char *name = json_text(volume, "name");
        int code = 0;

        if (json_flag(volume, "forgotten"))
                code = fleet_order_volume(group, "fill", volume, json_text(volume, "machine"));
        if (code == 0)
                code = fleet_order_volume(group, "remove", volume, "");
        if (code == 0 && *json_text(volume, "machine")) {
                (void)json_object_del(volume, "index"); /* the first order has changed it */
                code = (has_files_to_delete(volume) && !fleet_volume_is_mirrored(volume) ? delete_files(group, volume)
                                                                                         : 0)
                               ?: fleet_order_volume(group, "drop", volume, "");
        }
        if (code != 0)
                return code;
        forget_drills(group, name);
        printf("Volume %s is %s\n", name, has_files_to_delete(volume) ? "removed" : "forgotten; its files stay");
        return 0;
}

int volume_remove(FleetGroup *group, json_t *volume) {
        return check(group, volume) ?: remove_one(group, volume);
}

void volume_describe_removal(FleetGroup *group, const json_t *all, json_t *chosen, Buffer *facts) {
        json_auto_t *sizes = json_object();
        const char *name;
        json_t *volume;

        json_object_foreach (chosen, name, volume) {
                volume_add_sizes(group, volume, sizes);
                describe(volume, all, chosen, facts);
        }
}

/* Adds a stand-in to `all` if machines have the volume, but the cluster has forgotten it. The first of them counts as its home. */
static int add_forgotten(FleetGroup *group, json_t *all, const char *name) {
        const App everyone = {.fleet = &group->client, .ui = &group->ui};
        json_auto_t *found = NULL, *places = json_array(), *lone = volume_of_lone_copies(all, name);
        json_t *volume;
        size_t i;

        if (!strchr(name, '.') || volume_is_path(name) || fleet_find_volume(all, name))
                return 0;
        if (forgotten_find(&everyone, all, &found) != 0)
                return CLI_FAILED;
        json_array_foreach (found, i, volume)
                if (str_equals(json_text(volume, "name"), name) && json_array_append(places, volume) < 0)
                        return fleet_fail(group, "out of memory");
        if (json_array_size(places) == 0)
                return 0;
        volume = json_pack("{s:s, s:s, s:b, s:b, s:O, s:O*}", "name", name, "machine",
                           json_text(json_array_get(places, 0), "machine"), "present", true, "forgotten", true,
                           "dataOn", places, "copies", json_object_get(lone, "copies"));
        return json_array_append_new(json_object_get(all, "volumes"), volume) < 0 ? fleet_fail(group, "out of memory")
                                                                                  : 0;
}

int volume_verb_remove(void *userdata, VerbCall *call) {
        FleetGroup *group = userdata;
        bool yes = false;
        const Option options[] = {{"yes", 'y', OPTION_SWITCH, NULL, NULL, CONFIRM_YES_HELP, &yes, NULL}, {0}};
        _cleanup_volume_plan_ VolumePlan shown = {0};
        json_auto_t *all = NULL, *chosen = json_object();
        const char *name;
        json_t *volume;
        int code;

        call->hint = "\"faering volume list\" shows the volumes.";
        if (!verb_read(call, options))
                return call->exit_code;
        code = fleet_get_volumes(group, &all);
        for (size_t i = 0; code == 0 && i < call->arguments.length; i++) {
                volume_name_normalize(call->arguments.items[i]);
                if (add_forgotten(group, all, call->arguments.items[i]) != 0)
                        return CLI_FAILED;
                volume = fleet_find_volume(all, call->arguments.items[i]);
                if (!volume)
                        fleet_complain(group, "there is no volume %s; see \"%s list\"", call->arguments.items[i],
                                       group->program);
                code = json_object_set(chosen, call->arguments.items[i], volume) < 0 ? CLI_FAILED
                                                                                     : check(group, volume);
        }
        if (code != 0)
                return code;
        volume_describe_removal(group, all, chosen, volume_plan_loss(&shown));
        code = volume_plan_ask(group, &shown, "Go on?", yes);
        json_object_foreach (chosen, name, volume)
                code = code ?: remove_one(group, volume);
        return code;
}
