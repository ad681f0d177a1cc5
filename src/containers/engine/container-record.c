/* The record of a container, docs/formats/containers.md. */
#include <errno.h>
#include <glob.h>
#include <stdio.h>

#include "base/json.h"
#include "containers/engine/endpoint-list.h"
#include "containers/engine/engine.h"
#include "containers/engine/record-write.h"
#include "containers/runtime/json-fields.h"
#include "os/file.h"

#define LARGE_RECORD "large.json"

enum { RECORD_MAX = 4 * 1024 * 1024, LARGE_RECORD_MAX = 256 * 1024 * 1024, RECORD_VERSION_FIRST = 1, RECORD_VERSION = 3 };

static json_t *volumes_to_json(const Container *container) {
        json_t *array = json_array();

        for (size_t i = 0; i < container->n_volumes; i++) {
                const ContainerVolume *volume = &container->volumes[i];

                (void)json_array_append_new(array, json_pack("{s:s*, s:s, s:s, s:b, s:b, s:b, s:s*}", "Name", volume->name,
                                                             "Source", volume->source, "Destination", volume->target,
                                                             "ReadOnly", volume->read_only, "Anonymous",
                                                             volume->anonymous, "NoCopy", volume->no_copy, "Propagation", volume->propagation));
                if (volume->submounts != SUBMOUNTS_ALIKE)
                        (void)json_object_set_new(json_array_get(array, i), "Submounts", json_integer(volume->submounts));
        }
        return array;
}

static json_t *ports_to_json(const Container *container) {
        json_t *array = json_array();

        for (size_t i = 0; i < container->n_ports; i++) {
                const NetworkPort *port = &container->ports[i];

                (void)json_array_append_new(array, json_pack("{s:s, s:b, s:i, s:i, s:s}", "Address", port->address, "Both", port->both, "Host",
                                                             port->host, "Container", port->container, "Protocol",
                                                             port->protocol));
        }
        return array;
}

/* The lowest that knows all that this container has: earlier engines go on with the others. */
static int record_version(const Container *container) {
        for (size_t i = 0; i < container->n_ports; i++)
                if (strchr(container->ports[i].address, ':'))
                        return 3;
        return endpoints_need_later_version(container) ? 2 : RECORD_VERSION_FIRST;
}

static char *record_format(Container *container) {
        json_auto_t *record = json_pack(
                "{s:i, s:s, s:s, s:I, s:s, s:s, s:O, s:O, s:o, s:o, s:s, s:{s:i, s:i, s:i, s:b, s:I, s:s, s:I, s:I, s:I, "
                "s:b, s:b, s:b, s:b, s:b}, s:o}",
                "Version", record_version(container), "Id", container->id, "Name", container->name, "Created",
                (json_int_t)container->created, "Image", container->image_id, "ImageName", container->image_name,
                "Config", container->config, "HostConfig", container->host_config, "Volumes",
                volumes_to_json(container), "Ports", ports_to_json(container), "Address", container_address(container), "State",
                "State", (int)container->state, "Pid", (int)container->pid, "ExitCode", container->exit_code,
                "OOMKilled", container->oom_killed, "OOMKills", (json_int_t)container->oom_kills,
                "Error", container->error ?: "", "Started",
                (json_int_t)container->started, "Finished", (json_int_t)container->finished, "Restarts",
                (json_int_t)container->restarts, "StoppedByHand", container->stopped_by_hand, "Removing",
                container->removing, "HasNetwork", container->has_network, "Paused", container->paused,
                "Intermediate", container->intermediate, "Endpoints",
                endpoints_to_json(container));

        return record ? json_dumps(record, JSON_INDENT(1)) : NULL;
}

/* Release 0.2.0 does not start if a config.json is above RECORD_MAX, as it is with some 20,000 ports. Such a record gets
 * a file of its own. What stays in config.json makes that release log the container and leave it alone. */
static int save_large(const Container *container, const char *path, const char *text, Error *error) {
        json_auto_t *pointer =
                json_pack("{s:i, s:s, s:s, s:s, s:s, s:b}", "Version", record_version(container), "Id", container->id, "Name",
                          container->name, "Image", container->image_id, "ImageName", container->image_name, "Large", true);
        _cleanup_free_ char *large = str_printf("%s/" LARGE_RECORD, container->directory),
                            *small = pointer ? json_dumps(pointer, JSON_INDENT(1)) : NULL;
        int r = large && small ? file_replace(large, 0600, slice_from(text), true, error) : -ENOMEM;

        return r < 0 ? r : file_replace(path, 0600, slice_from(small), true, error);
}

int container_save(Container *container, Error *error) {
        _cleanup_free_ char *path = str_printf("%s/config.json", container->directory),
                            *text = record_format(container);

        record_write_wait(container->saving);
        if (!path || !text)
                return error_set(error, -ENOMEM, "no memory for the record of container %.12s", container->id);
        if (strlen(text) >= RECORD_MAX)
                return save_large(container, path, text, error);
        return container->unsynced ? record_write_unsynced(path, text, error)
                                   : file_replace(path, 0600, slice_from(text), true, error);
}

typedef struct Saving {
        Engine *engine;
        Container *container; /* gone when the engine stops meanwhile */
        ContainerSaved saved;
} Saving;

static void on_written(void *userdata, int r, const Error *error) {
        _cleanup_free_ Saving *saving = userdata;

        if (saving->engine->stopping)
                return;
        saving->container->saving = NULL;
        saving->saved(saving->container, r, error);
}

static int start_saving(Container *container, ContainerSaved saved) {
        _cleanup_free_ char *path = str_printf("%s/config.json", container->directory),
                            *text = record_format(container);
        _cleanup_free_ Saving *saving = malloc(sizeof(*saving));
        int r;

        if (!path || !text || !saving)
                return -ENOMEM;
        if (strlen(text) >= RECORD_MAX)
                return -EFBIG; /* container_save() does it */
        *saving = (Saving){.engine = container->engine, .container = container, .saved = saved};
        r = record_write_start(container->engine->loop, path, text, on_written, saving, &container->saving, NULL);
        if (r >= 0)
                (void)take_ptr(saving);
        return r;
}

void container_save_then(Container *container, ContainerSaved saved) {
        Error error = ERROR_NONE;

        if (container->unsynced || start_saving(container, saved) < 0)
                saved(container, container_save(container, &error), &error);
}

void container_save_finish(Container *container) {
        record_write_finish(container->saving);
}

/* 1e49889 drops the member when it writes the record, but keeps HostConfig. */
static Submounts load_submounts(const json_t *item, const ContainerSpec *spec) {
        const json_int_t stored = json_integer_value(json_object_get(item, "Submounts"));

        if (stored > SUBMOUNTS_ALIKE && stored <= SUBMOUNTS_LEFT_OUT)
                return (Submounts)stored;
        for (size_t i = 0; i < spec->n_mounts; i++)
                if (str_equals(spec->mounts[i].target, json_text(item, "Destination")))
                        return spec->mounts[i].submounts;
        return SUBMOUNTS_ALIKE;
}

static int load_volumes(const json_t *array, Container *container) {
        Error error;
        int r = 0;

        container->volumes = calloc(json_array_size(array) + 1, sizeof(*container->volumes));
        if (!container->volumes)
                return -ENOMEM;
        for (size_t i = 0; r >= 0 && i < json_array_size(array); i++) {
                const json_t *item = json_array_get(array, i);
                ContainerVolume *volume = &container->volumes[container->n_volumes++];

                r = json_field_get_string(item, "Name", &volume->name, &error);
                if (r >= 0)
                        r = json_field_get_string(item, "Source", &volume->source, &error);
                if (r >= 0)
                        r = json_field_get_string(item, "Destination", &volume->target, &error);
                if (r >= 0)
                        r = json_field_get_string(item, "Propagation", &volume->propagation, &error);
                volume->read_only = json_is_true(json_object_get(item, "ReadOnly"));
                volume->submounts = load_submounts(item, &container->spec);
                volume->anonymous = json_is_true(json_object_get(item, "Anonymous"));
                volume->no_copy = json_is_true(json_object_get(item, "NoCopy"));
                if (r >= 0 && (!volume->source || !volume->target))
                        r = -EBADMSG;
        }
        return r;
}

static int load_ports(const json_t *array, Container *container) {
        NetworkPort *ports = calloc(json_array_size(array) + 1, sizeof(*ports));

        if (!ports)
                return -ENOMEM;
        free(container->ports);
        container->ports = ports;
        container->n_ports = json_array_size(array);
        for (size_t i = 0; i < json_array_size(array); i++) {
                const json_t *item = json_array_get(array, i);

                ports[i].both = json_is_true(json_object_get(item, "Both"));
                ports[i].host = (uint16_t)json_integer_value(json_object_get(item, "Host"));
                ports[i].container = (uint16_t)json_integer_value(json_object_get(item, "Container"));
                (void)snprintf(ports[i].address, sizeof(ports[i].address), "%s", json_text(item, "Address"));
                (void)snprintf(ports[i].protocol, sizeof(ports[i].protocol), "%s", json_text(item, "Protocol"));
        }
        return 0;
}

static void load_state(const json_t *state, Container *container) {
        json_int_t number = json_integer_value(json_object_get(state, "State"));

        container->state = number >= 0 && number <= CONTAINER_REMOVING ? (ContainerState)number : CONTAINER_EXITED;
        container->pid = (pid_t)json_integer_value(json_object_get(state, "Pid"));
        container->exit_code = (int)json_integer_value(json_object_get(state, "ExitCode"));
        container->oom_killed = json_is_true(json_object_get(state, "OOMKilled"));
        container->oom_kills = json_amount(state, "OOMKills");
        container->oom_is_uncounted = container_is_alive(container) && !json_object_get(state, "OOMKills");
        container->started = json_integer_value(json_object_get(state, "Started"));
        container->finished = json_integer_value(json_object_get(state, "Finished"));
        container->restarts = (uint64_t)json_integer_value(json_object_get(state, "Restarts"));
        container->stopped_by_hand = json_is_true(json_object_get(state, "StoppedByHand"));
        container->removing = json_is_true(json_object_get(state, "Removing"));
        container->has_network = json_is_true(json_object_get(state, "HasNetwork"));
        container->paused = json_is_true(json_object_get(state, "Paused"));
        if (json_is_true(json_object_get(state, "Intermediate")))
                container->removing = container->remove_volumes = true; /* the build has ended with the engine */
}

static int load_fields(json_t *record, Container *container, Error *error) {
        json_t *state = json_object_get(record, "State");
        int r;

        r = json_field_get_string(record, "Name", &container->name, error);
        if (r >= 0)
                r = json_field_get_string(record, "Image", &container->image_id, error);
        if (r >= 0)
                r = json_field_get_string(record, "ImageName", &container->image_name, error);
        if (r >= 0)
                r = json_field_get_string(state, "Error", &container->error, error);
        if (r < 0)
                return r;
        if (!container->name || !container->image_id || !container->image_name)
                return error_set(error, -EBADMSG, "Name, Image or ImageName is missing");
        container->created = json_integer_value(json_object_get(record, "Created"));
        container->config = json_incref(json_object_get(record, "Config"));
        container->host_config = json_incref(json_object_get(record, "HostConfig"));
        r = container_settle(container, NULL, error);
        if (r >= 0)
                r = load_volumes(json_object_get(record, "Volumes"), container);
        if (r >= 0)
                r = load_ports(json_object_get(record, "Ports"), container);
        load_state(state, container);
        return r < 0 ? r : endpoints_load(container, record, error);
}

static int check_version(const char *path, Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        json_auto_t *record = NULL;
        json_int_t version;

        if (file_read(path, RECORD_MAX, &text, NULL) < 0)
                return 0;
        record = json_loadb(buffer_data(&text) ?: "", buffer_length(&text), 0, NULL);
        version = json_integer_value(json_object_get(record, "Version"));
        if (version <= RECORD_VERSION)
                return 0;
        return error_set(error, -EPROTONOSUPPORT,
                         "%s has format %lld, and this version of faering-containers knows formats up to %d. Nothing "
                         "was changed, and containers keep running: start the version that wrote it, or a later one",
                         path, (long long)version, RECORD_VERSION);
}

int container_check_versions(const char *state_dir, Error *error) {
        _cleanup_free_ char *pattern = str_printf("%s/containers/*/config.json", state_dir);
        glob_t found;
        int r = 0;

        if (!pattern)
                return -ENOMEM;
        if (glob(pattern, GLOB_NOSORT, NULL, &found) != 0)
                return 0;
        for (size_t i = 0; r >= 0 && i < found.gl_pathc; i++)
                r = check_version(found.gl_pathv[i], error);
        globfree(&found);
        return r;
}

static int read_record(const char *path, size_t max, json_t **ret, Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        json_auto_t *record = NULL;
        json_error_t problem;
        int r = file_read(path, max, &text, error);

        if (r < 0)
                return r;
        record = json_loadb(buffer_data(&text) ?: "", buffer_length(&text), 0, &problem);
        if (!record || json_integer_value(json_object_get(record, "Version")) < RECORD_VERSION_FIRST ||
            strlen(json_text(record, "Id")) != CONTAINER_ID_LENGTH)
                return error_set(error, -EBADMSG, "%s is not a container's record: %s", path,
                                 record ? "its Version or Id is wrong" : problem.text);
        *ret = take_ptr(record);
        return 0;
}

int container_load(Engine *engine, char *directory, Container **ret, Error *error) {
        _cleanup_free_ char *path = str_printf("%s/config.json", directory), *large = str_printf("%s/" LARGE_RECORD, directory);
        json_auto_t *record = NULL;
        Container *container = NULL;
        int r = path && large ? read_record(path, RECORD_MAX, &record, error) : -ENOMEM;

        if (json_is_true(json_object_get(record, "Large"))) {
                json_decref(take_ptr(record));
                r = read_record(large, LARGE_RECORD_MAX, &record, error);
                r = r == -ENOENT ? -EBADMSG : r; /* the container is there */
        }
        if (r < 0) {
                free(directory);
                return r;
        }
        r = container_new(engine, json_text(record, "Id"), directory, &container);
        if (r < 0)
                return r;
        r = load_fields(record, container, error);
        if (r < 0) {
                container_free(container);
                return error_prefix(error, r == -ENOENT ? -EBADMSG : r, "%s", path); /* the record is there */
        }
        *ret = container;
        return 0;
}
