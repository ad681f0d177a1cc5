/*
 * Engines are asked only while the cluster lacks one of the application's volumes, or the application has never run. During
 * a copy, fleet's record of the volume is "filling", so no unit starts on a part of it.
 */
#include "app/deploy/takeover.h"

#include <unistd.h>

#include "app/deploy/claims.h"
#include "app/deploy/engine.h"
#include "app/deploy/takeover-files.h"
#include "app/deploy/takeover-hosts.h"
#include "base/app-labels.h"
#include "base/human.h"
#include "base/json.h"
#include "base/shell-word.h"
#include "client/fleet/names.h"
#include "fleet/unit/volume-name.h"
#include "os/caller.h"

void takeover_deinit(Takeover *takeover) {
        free(takeover->from);
        json_decref(takeover->volumes);
        json_decref(takeover->sites);
        json_decref(takeover->copies);
}

static const char *place_of(const json_t *site) {
        return str_equals(json_text(site, "name"), FORMER_DOCKER) ? "Docker" : json_text(site, "name");
}

/* The ID of the machine that gets the volume. */
static const char *home_of(const Takeover *takeover, const char *name) {
        return app_planned_home(takeover->app, takeover->project->draft.version, name);
}

static bool is_filling(const Takeover *takeover, const char *name) {
        return str_equals(json_text(fleet_find_volume(takeover->volumes, name), "state"), "filling");
}

static bool is_lacking(const Takeover *takeover, const char *name) {
        return !fleet_find_volume(takeover->volumes, name) || is_filling(takeover, name);
}

/* Sets the application's volumes as keys of `names`, with those of each instance. */
static int list_volumes(const Takeover *takeover, json_t *names) {
        version_foreach (takeover->project->draft.version, service) {
                const StringList *volumes = &service->volumes;
                const unsigned replicas = app_replicas(takeover->app, service);

                for (size_t i = 0; i < volumes->length; i++)
                        for (unsigned k = 1; k <= (strstr(volumes->items[i], APP_INSTANCE) ? replicas : 1); k++) {
                                _cleanup_buffer_ Buffer name = BUFFER_INIT;

                                app_put_instance(volumes->items[i], k, &name);
                                if (json_object_set_new(names, buffer_string(&name), json_true()) < 0)
                                        return app_out_of_memory(takeover->app);
                        }
        }
        return 0;
}

/* Asks fleet, and then the engines if that is needed. Neither is asked twice. */
static int survey(Takeover *takeover, json_t *names) {
        App *app = takeover->app;
        bool is_needed = !app->state.current;
        const char *name;
        json_t *value;
        size_t i;
        int code = list_volumes(takeover, names);

        if (code != 0 || json_object_size(names) == 0 || takeover->sites)
                return code;
        code = takeover->volumes ? 0 : app_get_volumes(app, &takeover->volumes);
        json_object_foreach (names, name, value)
                is_needed |= is_lacking(takeover, pairs_has(&app->state.head.renamed, name)
                                                          ? pairs_get(&app->state.head.renamed, name)
                                                          : name);
        if (code != 0 || !is_needed)
                return code;
        json_array_foreach (json_object_get(takeover->volumes, "away"), i, value)
                ui_complain(app->ui, "warning: %s is away, and cannot be asked for volumes of docker compose",
                            fleet_machine_label(json_text(value, "id")).text);
        takeover->sites = json_array();
        return former_find(app, takeover->project->compose.directory, takeover->sites);
}

/* ---- named volumes ---- */

/* A volume that a person has put on a machine is not Compose's, and fleet uses it where it is. */
static const json_t *find_composed(const json_t *site, const char *name) {
        const json_t *volume = former_volume(site, name), *container;
        size_t i;

        if (str_equals(json_text(site, "name"), FORMER_DOCKER) || *docker_label(volume, FORMER_LABEL "version"))
                return volume;
        json_array_foreach (json_object_get(site, "containers"), i, container)
                if (former_owns(site, container) && json_find(json_object_get(container, "Mounts"), "Name", name))
                        return volume;
        return NULL;
}

/* The files of an external volume, and of one with driver options, stay where they are. */
static const json_t *find_named(const Takeover *takeover, const json_t *site, const char *key, const json_t *declared) {
        _cleanup_free_ char *usual = str_printf("%s_%s", takeover->app->name, key),
                            *old = str_printf("%s_%s", json_text(site, "project"), key);
        const char *name = json_text(declared, "name");

        if (json_flag(declared, "external") || json_object_size(json_object_get(declared, "driver_opts")) > 0)
                return NULL;
        return (usual && old && str_equals(name, usual) ? find_composed(site, old) : NULL) ?: find_composed(site, name);
}

int takeover_rename(Takeover *takeover) {
        json_auto_t *names = json_object();
        const json_t *declared, *site;
        const char *key;
        size_t i;
        const int code = survey(takeover, names);

        json_object_foreach (json_object_get(takeover->project->compose.model, "volumes"), key, declared) {
                const char *name = json_text(declared, "name");

                if (code != 0 || !json_object_get(names, name) || !is_lacking(takeover, name))
                        continue;
                json_array_foreach (takeover->sites, i, site)
                        if (find_named(takeover, site, key, declared) && app_rename_volume(takeover->app, name) < 0)
                                return app_out_of_memory(takeover->app);
        }
        return code;
}

/* ---- what to copy ---- */

/* The body with which the runner would create the volume. */
static json_t *make_body(const Takeover *takeover, const char *name) {
        const json_t *work, *body;
        const char *service;
        size_t i;

        json_object_foreach (takeover->project->draft.work, service, work)
                json_array_foreach (json_object_get(json_object_get(work, "container"), "volumes"), i, body)
                        if (str_equals(json_text(body, "Name"), name))
                                return json_deep_copy(body);
        return json_pack("{s:s, s:{s:s}}", "Name", name, "Labels", APPLICATION_LABEL, takeover->app->name);
}

/* Takes `mount`. Several services may bring the same one. */
static int add_copy(const Takeover *takeover, const char *name, const char *what, json_t *mount, json_t *copies) {
        json_auto_t *taken = mount;
        json_t *mounts;

        if (!is_lacking(takeover, name))
                return 0;
        if (!json_object_get(copies, name) && json_object_set_new(copies, name,
                                                                  json_pack("{s:s, s:o, s:[]}", "what", what, "body",
                                                                            make_body(takeover, name), "mounts")) < 0)
                return app_out_of_memory(takeover->app);
        mounts = json_object_get(json_object_get(copies, name), "mounts");
        if (json_find(mounts, "Target", json_text(taken, "Target")))
                return 0;
        return json_array_append(mounts, taken) < 0 ? app_out_of_memory(takeover->app) : 0;
}

static json_t *mount_volume(const json_t *site, const json_t *volume) {
        if (json_flag(site, "isGone"))
                return json_pack("{s:s, s:s, s:s, s:b}", "Type", "bind", "Source", json_text(volume, "Mountpoint"),
                                 "Target", TAKEOVER_PLACE, "ReadOnly", true);
        return json_pack("{s:s, s:s, s:s, s:b, s:{s:b}}", "Type", "volume", "Source", json_text(volume, "Name"),
                         "Target", TAKEOVER_PLACE, "ReadOnly", true, "VolumeOptions", "NoCopy", true);
}

/* What the application has where the old container has this mount, or "". */
static const char *data_at(const Takeover *takeover, const json_t *container, const json_t *mount) {
        const Service *service =
                version_service(takeover->project->draft.version, docker_label(container, FORMER_LABEL "service"));

        return service ? pairs_get(&service->data, json_text(mount, "Destination")) : "";
}

/* The place in the folder volume, beginning with a slash, of a relative bind that the old container writes to; or NULL. */
static const char *folder_place(const Takeover *takeover, const json_t *container, const json_t *mount) {
        const AppName folder = app_folder_volume(takeover->app->name);
        const char *data = data_at(takeover, container, mount);

        return str_equals(json_text(mount, "Type"), "bind") && json_flag(mount, "RW") &&
                               str_starts_with(data, folder.text) && data[strlen(folder.text)] == '/'
                       ? data + strlen(folder.text)
                       : NULL;
}

/* Then the deploy itself reads the container's relative binds, if the user may. */
static bool is_from_this_folder(const Takeover *takeover, const json_t *site, const json_t *container) {
        return json_flag(site, "isHere") && str_equals(docker_label(container, FORMER_LABEL "project.working_dir"),
                                                       takeover->project->compose.directory);
}

static bool is_closed(const Takeover *takeover, const char *service, const char *path) {
        return json_object_get(json_object_get(json_object_get(takeover->project->draft.work, service), "closed"),
                               path);
}

/* Unnamed volumes and relative binds are known only by the containers that have them. */
static int add_mounted(const Takeover *takeover, const json_t *site, const json_t *container, const json_t *mount,
                       json_t *copies) {
        const char *service = docker_label(container, FORMER_LABEL "service"),
                   *data = data_at(takeover, container, mount), *place = folder_place(takeover, container, mount);
        const unsigned number = (unsigned)strtoul(docker_label(container, FORMER_LABEL "container-number"), NULL, 10);
        const json_t *volume = former_volume(site, json_text(mount, "Name"));
        _cleanup_free_ char *what = str_printf("%s of %s %u", json_text(mount, "Destination"), service, number);
        _cleanup_buffer_ Buffer name = BUFFER_INIT;

        if (place && (!is_from_this_folder(takeover, site, container) ||
                      is_closed(takeover, service, json_text(mount, "Source"))))
                return add_copy(takeover, app_folder_volume(takeover->app->name).text, "the relative binds",
                                json_pack("{s:s, s:s, s:s+, s:b}", "Type", "bind", "Source", json_text(mount, "Source"),
                                          "Target", TAKEOVER_PLACE, place, "ReadOnly", true),
                                copies);
        if (!volume || !strstr(data, APP_INSTANCE) || number == 0)
                return 0;
        app_put_instance(data, number, &name);
        if (!what || !buffer_string(&name))
                return app_out_of_memory(takeover->app);
        if (number <= app_replicas(takeover->app, version_service(takeover->project->draft.version, service)))
                return add_copy(takeover, buffer_string(&name), what, mount_volume(site, volume), copies);
        app_note(takeover->app, NOTE(.kind = NOTE_LOSS, .script = SCRIPT_WARNING),
                 "%s on %s is not taken over, since there is no such instance now", what, place_of(site));
        return 0;
}

static int list_copies(const Takeover *takeover, const json_t *site, const json_t *names, json_t *copies) {
        const json_t *declared, *container, *mount;
        const char *key;
        size_t i, k;
        int code = 0;

        json_object_foreach (json_object_get(takeover->project->compose.model, "volumes"), key, declared) {
                const char *name = pairs_get(&takeover->app->state.head.renamed, json_text(declared, "name"));
                const json_t *old = json_object_get(names, name) ? find_named(takeover, site, key, declared) : NULL;

                if (code == 0 && old)
                        code = add_copy(takeover, name, json_text(old, "Name"), mount_volume(site, old), copies);
        }
        json_array_foreach (json_object_get(site, "containers"), i, container) {
                if (!former_owns(site, container) || str_equals(docker_label(container, FORMER_LABEL "oneoff"), "True"))
                        continue;
                json_array_foreach (json_object_get(container, "Mounts"), k, mount)
                        code = code ?: add_mounted(takeover, site, container, mount, copies);
        }
        return code;
}

/* Whoever has removed a volume expects an empty one, and not the data from before the takeover. */
static void leave_removed(const Takeover *takeover, const json_t *site, json_t *copies) {
        const char *name;
        json_t *copy;
        void *next;

        json_object_foreach_safe(copies, next, name, copy) {
                if (!json_has_text(json_object_get(takeover->volumes, "removed"), name))
                        continue;
                app_note(takeover->app, NOTE(.kind = NOTE_LOSS),
                         "Volume %s was removed, so it starts empty. With --takeover %s, it is a copy of %s.", name,
                         json_text(site, "name"), json_text(copy, "what"));
                (void)json_object_del(copies, name);
        }
}

static int choose_site(Takeover *takeover, const json_t *names) {
        json_t *site;
        size_t i;

        json_array_foreach (takeover->sites, i, site) {
                json_auto_t *copies = json_object();
                const bool counts = !takeover->from || str_equals(takeover->from, json_text(site, "name"));
                const int code = counts ? list_copies(takeover, site, names, copies) : 0;

                if (code != 0)
                        return code;
                if (!takeover->from)
                        leave_removed(takeover, site, copies);
                if (json_object_size(copies) == 0)
                        continue;
                if (takeover->site)
                        return ui_fail(takeover->app->ui,
                                       "docker compose has left data of this project on both %s and %s. Nothing was "
                                       "changed: choose with --takeover %s or --takeover %s, or add --takeover none",
                                       place_of(takeover->site), place_of(site), json_text(takeover->site, "name"),
                                       json_text(site, "name"));
                takeover->site = site;
                takeover->copies = take_ptr(copies);
        }
        return 0;
}

/* ---- old containers that run ---- */

static bool is_copied(const Takeover *takeover, const json_t *mount) {
        const json_t *copy;
        const char *name;

        json_object_foreach (takeover->copies, name, copy)
                if (str_equals(json_text(json_array_get(json_object_get(copy, "mounts"), 0), "Source"),
                               json_text(mount, "Name")))
                        return true;
        return false;
}

/* The volume or absolute path of the application that is the very data of this mount, or NULL. */
static const char *find_in_place(const json_t *site, const json_t *mount, const json_t *names) {
        const char *source = json_text(mount, "Source"), *name;
        const json_t *value;

        json_object_foreach ((json_t *)names, name, value)
                if (volume_is_path(name) ? str_equals(json_text(mount, "Type"), "bind") &&
                                                   (volume_contains(name, source) || volume_contains(source, name))
                                         : !*json_text(site, "host") && str_equals(name, json_text(mount, "Name")))
                        return name;
        return NULL;
}

static bool is_in_the_way(const Takeover *takeover, const json_t *site, const json_t *container, const json_t *names) {
        const bool is_own = former_owns(site, container);
        const json_t *mount;
        size_t i;

        json_array_foreach (json_object_get(container, "Mounts"), i, mount) {
                if (!json_flag(mount, "RW"))
                        continue;
                if (site == takeover->site && is_copied(takeover, mount))
                        return true;
                if (is_own && *json_text(site, "machine") && find_in_place(site, mount, names))
                        return true;
                if (is_own && folder_place(takeover, container, mount) &&
                    is_from_this_folder(takeover, site, container) &&
                    is_lacking(takeover, app_folder_volume(takeover->app->name).text))
                        return true;
        }
        return is_own && site == takeover->site;
}

static int refuse_running(const Takeover *takeover, const json_t *site, const json_t *names) {
        _cleanup_buffer_ Buffer running = BUFFER_INIT;
        const json_t *container;
        bool has_others = false;
        size_t i;

        json_array_foreach (json_object_get(site, "containers"), i, container) {
                const char *state = json_text(container, "State"),
                           *name = json_item(json_object_get(container, "Names"), 0);

                if (!str_equals(state, "running") && !str_equals(state, "paused") && !str_equals(state, "restarting"))
                        continue;
                if (is_in_the_way(takeover, site, container, names))
                        (void)buffer_printf(&running, "%s%s", buffer_length(&running) > 0 ? ", " : "",
                                            name + (*name == '/'));
                else
                        has_others |= former_owns(site, container);
        }
        if (buffer_length(&running) > 0)
                return ui_fail(takeover->app->ui,
                               "these containers still run on %s, and use the data of the Compose project %s: %s. %s"
                               "them with \"docker compose -p %s stop\", and deploy again",
                               place_of(site), json_text(site, "project"), buffer_string(&running) ?: "",
                               json_flag(site, "isGone") ? "Start Docker, stop " : "Stop ",
                               shell_word(json_text(site, "project")).text);
        if (has_others)
                app_note(takeover->app, NOTE(.kind = NOTE_RISK, .script = SCRIPT_WARNING),
                         "the Compose project %s still runs on %s. What it writes does not reach the "
                         "application",
                         json_text(site, "project"), place_of(site));
        return 0;
}

/* ---- the plan ---- */

/* A group's copies must go to the machine where its other data stays in place, and fleet has not looked for that yet. */
static int find_homes(Takeover *takeover, const json_t *names) {
        const json_t *site, *value;
        const char *name;
        size_t i;

        json_object_foreach ((json_t *)names, name, value) {
                const char *machine = volume_is_path(name) ? json_text(takeover->site, "machine") : "";

                json_array_foreach (takeover->sites, i, site)
                        if (!str_equals(json_text(site, "name"), FORMER_DOCKER) && former_volume(site, name))
                                machine = json_text(site, "machine");
                if (*machine && pairs_set(&takeover->app->homes, name, machine) < 0)
                        return app_out_of_memory(takeover->app);
                if (!*machine && volume_is_path(name) && is_lacking(takeover, name))
                        app_note(takeover->app, NOTE(.kind = NOTE_LOSS, .script = SCRIPT_WARNING),
                                 "%s is an absolute path, so its files are not copied from Docker", name);
        }
        return 0;
}

/* A copy replaces only an earlier copy that was interrupted, and such a one must not be left. */
static int check_targets(const Takeover *takeover, const json_t *names) {
        const json_t *site, *value;
        const char *name;
        size_t i;

        json_object_foreach ((json_t *)names, name, value) {
                const bool is_wanted = json_object_get(takeover->copies, name);

                if (is_filling(takeover, name) && !is_wanted)
                        return ui_fail(
                                takeover->app->ui,
                                "volume %s has only a part of a copy. Repeat the deploy that was interrupted, or "
                                "run \"faering volume remove %s\" to start empty",
                                name, shell_word(name).text);
                json_array_foreach (takeover->sites, i, site) {
                        if (!is_wanted || is_filling(takeover, name) || !former_volume(site, name) ||
                            str_equals(json_text(site, "name"), FORMER_DOCKER))
                                continue;
                        return ui_fail(takeover->app->ui,
                                       "%s has files of a volume %s already. Nothing was changed: remove those with "
                                       "\"docker volume rm\", or add --takeover none to use them",
                                       place_of(site), name);
                }
        }
        return 0;
}

/* A name that is mistyped must not mean an empty volume. */
static int check_choice(const Takeover *takeover, const json_t *names) {
        const json_t *value;
        const char *name;

        if (!takeover->from || takeover->site || str_equals(takeover->from, "none"))
                return 0;
        for (size_t i = 0; i < takeover->app->state.head.renamed.values.length; i++)
                if (!is_lacking(takeover, takeover->app->state.head.renamed.values.items[i]))
                        return 0;
        json_object_foreach ((json_t *)names, name, value)
                if (!is_lacking(takeover, name))
                        return 0;
        return ui_fail(takeover->app->ui,
                       "--takeover %s: docker compose has left no data of this project there. Give the name of a "
                       "machine, \"" FORMER_DOCKER "\" or \"none\"",
                       takeover->from);
}

/* A folder that the user may not read has data, so a new application must not start without it unasked. */
static int check_closed(const Takeover *takeover, const json_t *work) {
        const AppName folder = app_folder_volume(takeover->app->name);
        const json_t *mounts = json_object_get(json_object_get(takeover->copies, folder.text), "mounts"), *value;
        const bool is_new = is_lacking(takeover, folder.text) && !str_equals(takeover->from ?: "", "none") &&
                            !json_has_text(json_object_get(takeover->volumes, "removed"), folder.text);
        const char *path;

        json_object_foreach (json_object_get(work, "closed"), path, value) {
                bool is_covered = false;

                for (size_t i = 0; i < json_array_size(mounts); i++)
                        is_covered |= volume_contains(json_text(json_array_get(mounts, i), "Target") +
                                                              strlen(TAKEOVER_PLACE "/"),
                                                      json_string_value(value));
                if (is_covered)
                        continue;
                if (is_new)
                        return ui_fail(takeover->app->ui,
                                       "you may not read all of %s. Nothing was changed: %s, or add --takeover none to "
                                       "start without its files",
                                       path,
                                       caller_get() ? "make it readable"
                                                    : "deploy with \"sudo -E\", or run \"docker compose create\" so "
                                                      "that Docker reads it");
                ui_complain(takeover->app->ui,
                            "warning: you may not read all of %s, so none of its files are sent. "
                            "The plan takes them for deleted, but the service keeps its copy",
                            path);
        }
        return 0;
}

int takeover_plan(Takeover *takeover) {
        json_auto_t *names = json_object();
        const json_t *site, *work;
        const char *service;
        size_t i;
        int code = survey(takeover, names) ?: choose_site(takeover, names) ?: check_choice(takeover, names);

        json_array_foreach (takeover->sites, i, site)
                code = code ?: refuse_running(takeover, site, names);
        json_object_foreach (takeover->project->draft.work, service, work)
                code = code ?: check_closed(takeover, work);
        return code ?: check_targets(takeover, names) ?: takeover->site ? find_homes(takeover, names) : 0;
}

/* The engine measures only volumes, so binds are shown by their paths. */
static void describe_copy(const Ui *ui, const char *name, const char *machine, const json_t *copy,
                          const json_t *measured) {
        const json_t *mounts = json_object_get(copy, "mounts"), *mount;
        const json_t *usage =
                json_object_get(former_volume(measured, json_text(json_array_get(mounts, 0), "Source")), "UsageData");
        _cleanup_buffer_ Buffer note = BUFFER_INIT;
        size_t i;

        if (usage && json_int(usage, "Size") >= 0)
                human_size((uint64_t)json_int(usage, "Size"), &note);
        json_array_foreach (mounts, i, mount) {
                if (!str_equals(json_text(mount, "Type"), "bind"))
                        continue;
                (void)buffer_printf(&note, "%s%s", i > 0 ? ", " : "", json_text(mount, "Source"));
        }
        ui_say(ui, "  %s (%s) becomes %s on %s\n", json_text(copy, "what"),
               buffer_length(&note) > 0 ? buffer_string(&note) : "size unknown", name,
               fleet_machine_label(machine).text);
}

int takeover_print_offer(const Takeover *takeover) {
        _cleanup_docker_ DockerClient *engine = NULL;
        _cleanup_json_answer_ JsonAnswer usage = {0};
        json_auto_t *measured = NULL;
        const json_t *copy;
        const char *name;
        const int code = former_open(takeover->app, takeover->site, &engine);

        if (code != 0)
                return code;
        ui_say(takeover->app->ui,
               "The Compose project %s has data on %s. It is copied, and the original stays as it is:\n",
               json_text(takeover->site, "project"), place_of(takeover->site));
        takeover->app->ui->flush();
        (void)docker_request(engine, "GET", "/system/df?type=volume", NULL, &usage); /* the offer holds without sizes */
        measured = json_pack("{s:O?}", "volumes", json_object_get(usage.json, "Volumes"));
        json_object_foreach (takeover->copies, name, copy)
                describe_copy(takeover->app->ui, name, home_of(takeover, name), copy, measured);
        return 0;
}

int takeover_confirm(Takeover *takeover, bool changes, bool yes) {
        json_auto_t *names = json_object();
        const char *question = "Deploy?";
        Error error = ERROR_NONE;

        if (takeover->site && takeover->app->planned.keys.length == 0)
                return ui_fail(takeover->app->ui, "no machine is chosen for the data of docker compose, since no "
                                                  "service would run. Nothing was changed");
        if (takeover->site && takeover_print_offer(takeover) != 0)
                return UI_FAILED;
        app_end_plan(takeover->app);
        if (takeover->site) {
                if (takeover->app->ui->ask("Copy the data and deploy?", yes, &error) == 0)
                        return 0;
                takeover->site = NULL;
                json_decref(take_ptr(takeover->copies));
                if (isatty(STDIN_FILENO) && (list_volumes(takeover, names) ?: check_targets(takeover, names)) != 0)
                        return UI_FAILED;
                question = "Deploy without that data, on empty volumes?";
                changes = true;
        }
        if (!changes || takeover->app->ui->ask(question, yes, &error) == 0)
                return 0;
        return ui_fail(takeover->app->ui, "%s", error.text);
}

static int order_volume(const App *app, const char *order, const json_t *volume, const char *machine) {
        Error error = ERROR_NONE;

        return ui_check(app->ui, fleet_client_order_volume(app->fleet, order, volume, machine, &error), &error);
}

/* ---- copying ---- */

static int order_all(const Takeover *takeover, const char *order) {
        App *app = takeover->app;
        const json_t *copy;
        const char *name;
        int code = app_check_lock(app);

        json_object_foreach (takeover->copies, name, copy) {
                json_auto_t *volume = json_pack("{s:s}", "name", name);

                code = code ?: order_volume(app, order, volume, home_of(takeover, name));
        }
        return code;
}

/* No volume is ready before all are whole, so that they have the data of one moment. */
int takeover_copy(Takeover *takeover) {
        json_auto_t *names = json_object();
        App *app = takeover->app;
        const json_t *copy;
        const char *name;
        int code;

        if (!takeover->site)
                return 0;
        /* The new names must outlast an interruption. A head without a version counts as removed. */
        app->state.head.is_removed |= !application_latest(&app->state);
        code = list_volumes(takeover, names) ?: app_write_head(app) ?: order_all(takeover, "fill");
        json_object_foreach (takeover->copies, name, copy) {
                if (code != 0)
                        break;
                ui_say(app->ui, "Copying %s to %s\n", json_text(copy, "what"),
                       fleet_machine_label(home_of(takeover, name)).text);
                code = app_check_lock(app) ?: takeover_send_volume(app, takeover->site, copy, home_of(takeover, name));
        }
        code = code ?: former_look_again(app, takeover->site) ?: refuse_running(takeover, takeover->site, names);
        if (code == 0)
                code = takeover_host_names(app, takeover->project->draft.version, takeover->site);
        /* The second "fill" makes the machine look again, since "adopt" goes by what it has reported. */
        code = code ?: order_all(takeover, "fill") ?: order_all(takeover, "adopt");
        if (code != 0)
                ui_complain(app->ui, "the data is not taken over, and the original is as it was. The same command "
                                     "copies it again");
        return code;
}
