/*
 * The same files can be mounted in many ways: as a volume, a part of one, a path, a volume that stands for a path or a
 * share, the engine's own folder of a volume, or through another container. Each of these gets one spelling here.
 */
#include "app/model/writes.h"

#include <errno.h>
#include <fnmatch.h>

#include "app/model/databases.h"
#include "base/array.h"
#include "base/json.h"
#include "base/siphash.h"
#include "base/text.h"
#include "fleet/unit/run-mounts.h"

#define ENGINE_VOLUMES "/var/lib/faering/containers/volumes/"

int service_add_write(Service *service, const ServiceWrite *write) {
        ServiceWrite copy = *write;
        const char **texts[] = {&copy.source, &copy.target, &copy.database, &copy.files};

        for (size_t i = 0; i < ARRAY_SIZE(texts); i++)
                if (keep_text(&service->room, *texts[i] ?: "", texts[i]) < 0)
                        return -ENOMEM;
        if (array_reserve(&service->writes, &service->writes_capacity, service->n_writes + 1) < 0)
                return -ENOMEM;
        service->writes[service->n_writes++] = copy;
        return 0;
}

bool writes_overlap(const char *a, const char *b) {
        return *a && *b && (volume_contains(a, b) || volume_contains(b, a));
}

bool services_share_database(const Service *a, const Service *b) {
        for (size_t i = 0; i < a->n_writes; i++)
                for (size_t k = 0; k < b->n_writes; k++)
                        if (writes_overlap(a->writes[i].files, b->writes[k].files))
                                return true;
        return false;
}

/* Joins two paths, and resolves ".", ".." and repeated slashes. The caller frees the result. */
static char *join_cleanly(const char *path, const char *below) {
        _cleanup_free_ char *whole = str_printf("%s/%s", path, below);
        _cleanup_buffer_ Buffer clean = BUFFER_INIT;
        Slice rest = slice_from(whole ?: ""), part;

        while (slice_split(&rest, '/', &part)) {
                const char *last = strrchr(text_of(&clean), '/');

                if (slice_equals(part, slice_from("..")))
                        buffer_truncate(&clean, last ? (size_t)(last - text_of(&clean)) : buffer_length(&clean));
                else if (part.length > 0 && !slice_equals(part, slice_from(".")))
                        (void)buffer_printf(&clean, "%s%.*s", part.data == whole ? "" : "/", (int)part.length,
                                            part.data);
        }
        return whole && !buffer_failed(&clean) ? strdup(text_of(&clean)) : NULL;
}

/* ---- databases ---- */

/* The innermost mount has the files. `is_certain`: the service is known to be that database. */
static int mark_folder(Service *service, const Database *database, const char *folder, bool is_certain) {
        _cleanup_free_ char *files = NULL;
        ServiceWrite *around = NULL;
        const char *rest;

        for (size_t i = 0; i < service->n_writes; i++) {
                ServiceWrite *write = &service->writes[i];

                if (volume_contains(write->target, folder) &&
                    (!around || volume_contains(around->target, write->target)))
                        around = write;
                if (fnmatch(folder, write->target, FNM_PATHNAME) == 0 ||
                    (volume_contains(folder, write->target) && str_equals(write->target + strlen(folder), "/data"))) {
                        write->database = database->name;
                        write->files = write->source;
                }
        }
        if (!around || *around->database || strchr(folder, '*'))
                return 0;
        rest = folder + strlen(around->target);
        if (!is_certain && !str_equals(rest, "/data")) /* /var/lib/postgresql shows a database, but /var/lib does not */
                return 0;
        files = join_cleanly(around->source, rest);
        around->database = database->name;
        return files ? keep_text(&service->room, files, &around->files) : -ENOMEM;
}

static int mark_folders(Service *service, const Database *database, const char *folders, bool is_certain) {
        Slice rest = slice_from(folders), word;

        while (rest.length > 0 && slice_split(&rest, ' ', &word)) {
                _cleanup_free_ char *folder = slice_dup(word);

                if (!folder || mark_folder(service, database, folder, is_certain) < 0)
                        return -ENOMEM;
        }
        return 0;
}

/* The value of NAME=VALUE, --NAME=VALUE or --NAME VALUE among the words, or "". */
static const char *find_setting(const json_t *words, const char *name) {
        for (size_t i = 0; *name && i < json_array_size(words); i++) {
                const char *word = json_item(words, i);

                if (str_equals(word, name))
                        return json_item(words, i + 1);
                if (str_starts_with(word, name) && word[strlen(name)] == '=')
                        return word + strlen(name) + 1;
        }
        return "";
}

/* A variable such as PGDATA often reaches all services through one env_file, so only a mount at that place counts then. */
static int mark_database(Service *service, const Database *database, const json_t *body) {
        const bool is_its_image = database == database_find(service->image.name);
        const json_t *command = is_its_image ? json_object_get(body, "Cmd") : NULL;
        const char *named =
                find_setting(database->setting[0] == '-' ? command : json_object_get(body, "Env"), database->setting);
        const ServerCommand server = database_read_command(body);
        const bool is_its_command = str_equals(server.database, database->name);
        const bool is_certain = is_its_image || is_its_command;
        _cleanup_free_ char *option = NULL;

        if (is_its_command && server.folder.length > 0) {
                option = slice_dup(server.folder);
                if (!option)
                        return -ENOMEM;
                named = option;
        }
        if (volume_is_path(named)) {
                _cleanup_free_ char *folder = join_cleanly(named, "");

                return folder ? mark_folder(service, database, folder, is_certain || strstr(named, "/postgres"))
                              : -ENOMEM;
        }
        if (mark_folders(service, database, database->folders, is_certain) < 0)
                return -ENOMEM;
        return is_its_image ? mark_folders(service, database, database->image_folders, true) : 0;
}

bool service_is_database_helper(const Service *service) {
        return database_is_helper(service->name) ||
               (!service->image.is_built && database_is_helper(service->image.name));
}

static int mark_databases(Service *service, const json_t *body) {
        if (service_is_database_helper(service))
                return 0;
        for (const Database *database = known_databases; database->name; database++)
                if (mark_database(service, database, body) < 0)
                        return -ENOMEM;
        return 0;
}

/* ---- mounts ---- */

/* Appends where the files of a source lie, or nothing if they are not data. `options` are those of its volume's driver. */
static void locate(const char *app, const char *source, const json_t *options, Buffer *to) {
        const char *device = json_text(options, "device"), *address = strstr(json_text(options, "o"), "addr=");
        const char *data =
                str_starts_with(source, ENGINE_VOLUMES) ? strchr(source + strlen(ENGINE_VOLUMES), '/') : NULL;

        if (str_starts_with(source, APP_IN_BUNDLE) || str_ends_with(source, ".sock") ||
            str_equals(json_text(options, "type"), "tmpfs"))
                return;
        if (address && device[0] == ':') {
                address += strlen("addr=");
                (void)buffer_printf(to, "%.*s%s", (int)strcspn(address, ","), address, device);
        } else if (strchr(device, '/')) {
                (void)buffer_append_string(to, device);
        } else if (str_starts_with(source, APP_IN_FOLDER)) {
                (void)buffer_printf(to, "%s/%s", app_folder_volume(app).text, source + strlen(APP_IN_FOLDER));
        } else if (data && volume_contains("/_data", data)) {
                source += strlen(ENGINE_VOLUMES);
                (void)buffer_printf(to, "%.*s%s", (int)(data - source), source, data + strlen("/_data"));
        } else if (!volume_is_system_path(source)) {
                (void)buffer_append_string(to, source);
        }
}

static WriteScope scope_of_own(const char *source) {
        return strstr(source, APP_INSTANCE) ? WRITE_INSTANCE : WRITE_OWN;
}

/* What is under "shared" is not among the service's data, and an external volume is not among those that it makes. */
static int add_mount(const Version *version, Service *service, const json_t *container, const json_t *mount) {
        const char *given = json_text(mount, "Source");
        const json_t *volume = json_find(json_object_get(container, "volumes"), "Name", given);
        _cleanup_free_ char *clean = join_cleanly(given, ""), *target = join_cleanly(json_text(mount, "Target"), ""),
                            *source = NULL;
        _cleanup_buffer_ Buffer place = BUFFER_INIT;
        WriteScope scope = scope_of_own(given);

        if (!clean || !target)
                return -ENOMEM;
        locate(version->name, clean, json_object_get(volume, "DriverOpts"), &place);
        if (json_flag(mount, "ReadOnly") || buffer_length(&place) == 0)
                return buffer_failed(&place);
        source = join_cleanly(text_of(&place), json_text(json_object_get(mount, "VolumeOptions"), "Subpath"));
        if (!source)
                return -ENOMEM;
        if ((!pairs_has(&service->data, json_text(mount, "Target")) && !str_starts_with(clean, ENGINE_VOLUMES)) ||
            (service->is_global && volume_is_path(source))) /* such a path is on each machine, too */
                scope = WRITE_SHARED;
        else if (!volume && !volume_is_path(clean))
                scope = WRITE_EXTERNAL;
        return service_add_write(service, &(ServiceWrite){.source = source, .target = target, .scope = scope});
}

static bool says_read_only(Slice modes) {
        return modes.length > 0 && slice_find_word(modes, ',', slice_from("ro")) >= 0;
}

/* Turns SOURCE:TARGET[:MODES] into an entry of "Mounts". */
static json_t *mount_of_bind(const char *bind) {
        Slice rest = slice_from(bind), source = rest, target = rest;

        (void)slice_split(&rest, ':', &source);
        (void)slice_split(&rest, ':', &target);
        return json_pack("{s:s%, s:s%, s:b}", "Source", source.data, source.length, "Target", target.data,
                         target.length, "ReadOnly", says_read_only(rest));
}

/* `from` is CONTAINER[:MODE]. A mount of the service's own hides the other's at that place. */
static int inherit(const Version *version, Service *service, const char *from) {
        Slice mode = slice_from(from), name = mode;

        (void)slice_split(&mode, ':', &name);
        version_foreach (version, other) {
                if (other == service || says_read_only(mode) ||
                    !slice_equals(name, slice_from(app_container_name(version->name, other->name, 1).text)))
                        continue;
                for (size_t i = 0; i < other->n_writes; i++) {
                        const ServiceWrite *theirs = &other->writes[i];
                        const ServiceWrite write = {.source = theirs->source,
                                                    .target = theirs->target,
                                                    .scope = theirs->scope == WRITE_INSTANCE ? WRITE_OWN
                                                                                             : theirs->scope};

                        if (!pairs_has(&service->data, write.target) && service_add_write(service, &write) < 0)
                                return -ENOMEM;
                }
        }
        return 0;
}

static uint64_t digest_of(const char *text) {
        return siphash24(text, strlen(text), (SipKey){0});
}

/* A variable that names a place in the data is part of the command, since it may give each server its own folder. */
void service_note_command(Service *service, const json_t *container) {
        const json_t *body = json_object_get(container, "create"), *item;
        uint64_t digest = 1;
        size_t i;

        json_array_foreach (json_object_get(body, "Entrypoint"), i, item)
                digest = 31 * digest + digest_of(json_as_text(item));
        json_array_foreach (json_object_get(body, "Cmd"), i, item)
                digest = 31 * digest + digest_of(json_as_text(item));
        json_array_foreach (json_object_get(body, "Env"), i, item) {
                const char *equals = strchr(json_as_text(item), '=');

                for (size_t k = 0; equals && k < service->data.keys.length; k++)
                        if (volume_contains(service->data.keys.items[k], equals + 1))
                                digest += digest_of(json_as_text(item));
        }
        service->command = digest;
}

static bool writes_to_device(const json_t *mount) {
        return !json_flag(mount, "ReadOnly") && volume_contains("/dev", json_text(mount, "Source"));
}

/* A second container would get an empty unnamed volume, and what it writes there would be lost. */
static bool takes_several_writers(const Service *service, const ServiceWrite *write) {
        if (write->scope == WRITE_INSTANCE || *write->database)
                return false;
        for (size_t i = 0; i < service->several_writers_at.length; i++) {
                _cleanup_free_ char *target = join_cleanly(service->several_writers_at.items[i], "");

                if (target && str_equals(target, write->target))
                        return true;
        }
        return service->has_several_writers;
}

/* `host` is the container's HostConfig. */
static bool can_overlap(const Service *service, const json_t *host) {
        const json_t *item;
        size_t i;

        if (service->n_writes == 0 || json_array_size(json_object_get(host, "Devices")) > 0)
                return false;
        json_array_foreach (json_object_get(host, "Binds"), i, item) {
                json_auto_t *mount = mount_of_bind(json_as_text(item));

                if (!mount || writes_to_device(mount))
                        return false;
        }
        json_array_foreach (json_object_get(host, "Mounts"), i, item)
                if (writes_to_device(item))
                        return false;
        for (i = 0; i < service->n_writes; i++)
                if (!takes_several_writers(service, &service->writes[i]))
                        return false;
        return true;
}

static int list_writes(const Version *version, Service *service, const json_t *container) {
        const json_t *body = json_object_get(container, "create"), *host = json_object_get(body, "HostConfig"), *item;
        size_t i;

        service_note_command(service, container);
        service->n_writes = 0;
        service->has_guessed_writes = false;
        json_array_foreach (json_object_get(host, "Binds"), i, item) {
                json_auto_t *mount = mount_of_bind(json_as_text(item));

                if (!mount || add_mount(version, service, container, mount) < 0)
                        return -ENOMEM;
        }
        json_array_foreach (json_object_get(host, "Mounts"), i, item)
                if (add_mount(version, service, container, item) < 0)
                        return -ENOMEM;
        if (mark_databases(service, body) < 0)
                return -ENOMEM;
        json_array_foreach (json_object_get(host, "VolumesFrom"), i, item)
                if (inherit(version, service, json_as_text(item)) < 0)
                        return -ENOMEM;
        /* The place of an inherited mount says nothing about the program that uses it. */
        if (i > 0 && (database_find(service->image.name) || *database_read_command(body).database))
                return mark_databases(service, body);
        return 0;
}

int service_find_writes(const Version *version, Service *service, const json_t *container) {
        const int r = list_writes(version, service, container);

        if (r < 0)
                return r;
        service->may_overlap =
                can_overlap(service, json_object_get(json_object_get(container, "create"), "HostConfig"));
        return 0;
}

bool service_writes_within(const Service *service, const Service *other) {
        for (size_t i = 0; i < service->n_writes; i++) {
                bool is_within = false;

                for (size_t k = 0; k < other->n_writes; k++)
                        is_within |= volume_contains(other->writes[k].source, service->writes[i].source);
                if (!is_within)
                        return false;
        }
        return service->n_writes > 0;
}

int service_guess_writes(Service *service) {
        service->has_guessed_writes = true;
        for (size_t i = 0; (service->writes_data || service->is_global) && i < service->data.keys.length; i++) {
                _cleanup_free_ char *source = join_cleanly(service->data.values.items[i], "");
                _cleanup_free_ char *target = join_cleanly(service->data.keys.items[i], "");

                if (!source || !target ||
                    service_add_write(
                            service,
                            &(ServiceWrite){.source = source, .target = target, .scope = scope_of_own(source)}) < 0)
                        return -ENOMEM;
        }
        return mark_databases(service, NULL);
}

bool service_has_common_database(const Service *service) {
        for (size_t i = 0; i < service->n_writes; i++)
                if (*service->writes[i].database && service->writes[i].scope != WRITE_INSTANCE)
                        return true;
        return false;
}
