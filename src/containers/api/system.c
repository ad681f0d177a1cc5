/* What the engine says of itself. */
#include <dirent.h>
#include <stdio.h>
#include <sys/sysinfo.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "base/log.h"
#include "base/version.h"
#include "containers/api/handlers.h"
#include "containers/api/info-registries.h"
#include "containers/image/manifest.h"
#include "os/file.h"

void api_ping(ContainersApi *api, HttpRequest *request, const char *argument) {
        (void)api;
        (void)argument;
        http_respond(
                request, 200,
                "Api-Version: " API_VERSION
                "\r\nCache-Control: no-cache, no-store, must-revalidate\r\nContent-Type: text/plain; charset=utf-8\r\n"
                "Docker-Experimental: false\r\nOstype: linux\r\nPragma: no-cache\r\nServer: Docker/" API_DOCKER_VERSION
                " (linux)\r\nSwarm: inactive\r\n",
                http_request_method(request) == HTTP_METHOD_HEAD ? (Slice){"", 0} : slice_from("OK"));
}

static void write_component(JsonWriter *json, const char *name, const char *version, const struct utsname *host) {
        json_begin_object(json);
        json_field_string(json, "Name", name);
        json_field_string(json, "Version", version);
        json_field_object(json, "Details");
        json_field_string(json, "GitCommit", "");
        if (host) {
                json_field_string(json, "ApiVersion", API_VERSION);
                json_field_string(json, "MinAPIVersion", API_VERSION_MIN);
                json_field_string(json, "Os", "linux");
                json_field_string(json, "Arch", manifest_architecture());
                json_field_string(json, "KernelVersion", host->release);
                json_field_string(json, "Experimental", "false");
                json_field_string(json, "GoVersion", "");
                json_field_string(json, "BuildTime", "");
        }
        json_end_object(json);
        json_end_object(json);
}

void api_version(ContainersApi *api, HttpRequest *request, const char *argument) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        JsonWriter json = json_writer(&text);
        struct utsname host;

        (void)argument;
        (void)uname(&host);
        json_begin_object(&json);
        json_field_object(&json, "Platform");
        json_field_string(&json, "Name", "Faering");
        json_end_object(&json);
        json_field_array(&json, "Components");
        write_component(&json, "Engine", API_DOCKER_VERSION, &host);
        write_component(&json, "Faering", FAERING_VERSION, NULL);
        write_component(&json, api->engine->runtime_name, api->engine->runtime_version, NULL);
        json_end_array(&json);
        json_field_string(&json, "Version", API_DOCKER_VERSION);
        json_field_string(&json, "ApiVersion", API_VERSION);
        json_field_string(&json, "MinAPIVersion", API_VERSION_MIN);
        json_field_string(&json, "GitCommit", "");
        json_field_string(&json, "GoVersion", "");
        json_field_string(&json, "Os", "linux");
        json_field_string(&json, "Arch", manifest_architecture());
        json_field_string(&json, "KernelVersion", host.release);
        json_field_string(&json, "BuildTime", "");
        json_end_object(&json);
        api_respond_json(request, 200, &text);
}

static void write_counts(JsonWriter *json, const Engine *engine) {
        size_t running = 0, paused = 0, images = 0;

        map_foreach (&engine->by_id, entry) {
                running += container_is_running(entry->value);
                paused += container_is_running(entry->value) && ((const Container *)entry->value)->paused;
        }
        while (image_store_at(engine->images, images))
                images++;
        json_field_u64(json, "Containers", engine->by_id.length);
        json_field_u64(json, "ContainersRunning", running - paused);
        json_field_u64(json, "ContainersPaused", paused);
        json_field_u64(json, "ContainersStopped", engine->by_id.length - running);
        json_field_u64(json, "Images", images);
}

/* `start`: a line end, the variable's name and "=". */
static Slice find_release_value(const char *text, const char *start, const char *otherwise) {
        const char *found = strstr(text, start);

        if (!found)
                return slice_from(otherwise);
        found += strlen(start);
        found += *found == '"';
        return (Slice){found, strcspn(found, "\"\n")};
}

/* From os-release(5). */
static void write_system_name(JsonWriter *json) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        (void)buffer_append_byte(&text, '\n');
        (void)file_read("/etc/os-release", 65536, &text, NULL);
        json_field_slice(json, "OperatingSystem", find_release_value(buffer_string(&text) ?: "", "\nPRETTY_NAME=", "Linux"));
        json_field_slice(json, "OSVersion", find_release_value(buffer_string(&text) ?: "", "\nVERSION_ID=", ""));
}

static size_t count_entries(const char *path) {
        DIR *folder = opendir(path);
        size_t count = 0;

        if (!folder)
                return 0;
        for (struct dirent *entry; (entry = readdir(folder));)
                count += entry->d_name[0] != '.';
        (void)closedir(folder);
        return count;
}

static void write_process(JsonWriter *json, const Engine *engine) {
        size_t listeners = 0;

        list_foreach (&engine->listeners, node)
                listeners++;
        json_field_u64(json, "NFd", count_entries("/proc/self/fd"));
        json_field_u64(json, "NGoroutines", count_entries("/proc/self/task"));
        json_field_u64(json, "NEventsListener", listeners);
}

/* Takes `object`. */
static void write_members(JsonWriter *json, json_t *object) {
        const char *key;
        json_t *value;

        json_object_foreach (object, key, value)
                api_write_json(json, key, value);
        json_decref(object);
}

static void write_registries_and_warnings(JsonWriter *json, const Engine *engine) {
        _cleanup_registry_config_ RegistryConfig config = {0};
        _cleanup_string_list_ StringList warnings = {0};
        Error error = ERROR_NONE;

        if (registry_config_read(&config, &error) < 0)
                (void)string_list_take(&warnings, str_printf("WARNING: %s", error.text));
        write_members(json, info_registries(&config));
        if (!(engine->host.cgroup_abilities & CGROUP_CAN_MEMORY))
                (void)string_list_add(&warnings, "WARNING: No memory limit support. " ADVICE_MEMORY_CGROUP);
        if (!(engine->host.cgroup_abilities & CGROUP_CAN_SWAP))
                (void)string_list_add(&warnings, "WARNING: No swap limit support");
        if (warnings.length > 0)
                json_field_strings(json, "Warnings", &warnings);
        else
                api_write_json(json, "Warnings", NULL);
}

static void write_plugins(JsonWriter *json) {
        static const struct {
                const char *kind, *names[5];
        } plugins[] = {{"Volume", {"local"}},
                       {"Network", {"bridge", "host", "null"}},
                       {"Log", {"journald", "json-file", "local", "none", "syslog"}}};

        json_field_object(json, "Plugins");
        api_write_json(json, "Authorization", NULL);
        for (size_t i = 0; i < ARRAY_SIZE(plugins); i++) {
                json_field_array(json, plugins[i].kind);
                for (size_t k = 0; k < ARRAY_SIZE(plugins[i].names) && plugins[i].names[k]; k++)
                        json_write_string(json, slice_from(plugins[i].names[k]));
                json_end_array(json);
        }
        json_end_object(json);
}

static void write_runtimes(JsonWriter *json, const Engine *engine) {
        json_field_object(json, "Runtimes");
        json_field_object(json, engine->runtime_name);
        json_field_string(json, "path", engine->runtime);
        json_end_object(json);
        json_end_object(json);
        json_field_string(json, "DefaultRuntime", engine->runtime_name);
}

static bool is_switched_on(const char *path) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        return file_read(path, 16, &text, NULL) >= 0 && str_starts_with(buffer_string(&text) ?: "", "1");
}

static void write_abilities(JsonWriter *json, const Engine *engine) {
        static const struct {
                const char *key;
                CgroupAbility ability;
        } limits[] = {{"MemoryLimit", CGROUP_CAN_MEMORY}, {"SwapLimit", CGROUP_CAN_SWAP},
                      {"CpuCfsPeriod", CGROUP_CAN_CPU},   {"CpuCfsQuota", CGROUP_CAN_CPU},
                      {"CPUShares", CGROUP_CAN_CPU},      {"CPUSet", CGROUP_CAN_CPUSET},
                      {"PidsLimit", CGROUP_CAN_PIDS},     {"OomKillDisable", CGROUP_CAN_SPARE_OOM}};

        for (size_t i = 0; i < ARRAY_SIZE(limits); i++)
                json_field_bool(json, limits[i].key, engine->host.cgroup_abilities & limits[i].ability);
        json_field_bool(json, "IPv4Forwarding", is_switched_on("/proc/sys/net/ipv4/ip_forward"));
        json_field_bool(json, "BridgeNfIptables", is_switched_on("/proc/sys/net/bridge/bridge-nf-call-iptables"));
        json_field_bool(json, "BridgeNfIp6tables", is_switched_on("/proc/sys/net/bridge/bridge-nf-call-ip6tables"));
        json_field_string(
                json, "LoggingDriver",
                json_string_value(json_object_get(json_object_get(engine->settings->defaults, "LogConfig"), "Type"))
                        ?: "json-file");
        json_field_string(json, "CgroupDriver", "cgroupfs");
        json_field_string(json, "CgroupVersion", engine->host.cgroup_unified ? "2" : "1");
        json_field_array(json, "SecurityOptions");
        if (engine->host.apparmor)
                json_write_string(json, slice_from("name=apparmor"));
        json_write_string(json, slice_from("name=seccomp,profile=builtin"));
        if (bundle_has_cgroup_namespace(&(const ContainerSpec){0}, &engine->host))
                json_write_string(json, slice_from("name=cgroupns"));
        json_end_array(json);
}

/* Members for what this engine does not have. Templates and clients in typed languages still ask for them. */
static const char info_constants[] =
        "{\"IndexServerAddress\": \"https://index.docker.io/v1/\", \"GenericResources\": null, \"Labels\": [],"
        " \"Isolation\": \"\", \"CDISpecDirs\": [], \"KernelMemoryTCP\": false,"
        " \"ContainerdCommit\": {\"ID\": \"N/A\", \"Expected\": \"N/A\"},"
        " \"RuncCommit\": {\"ID\": \"N/A\", \"Expected\": \"N/A\"}, \"InitCommit\": {\"ID\": \"N/A\", \"Expected\": \"N/A\"},"
        " \"Swarm\": {\"NodeID\": \"\", \"NodeAddr\": \"\", \"LocalNodeState\": \"inactive\", \"ControlAvailable\": false,"
        " \"Error\": \"\", \"RemoteManagers\": null}}";

void api_info(ContainersApi *api, HttpRequest *request, const char *argument) {
        const Engine *engine = api->engine;
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        JsonWriter json = json_writer(&text);
        struct utsname host;
        struct sysinfo memory;
        char now[40];

        (void)argument;
        (void)uname(&host);
        (void)sysinfo(&memory);
        api_format_time(clock_wall(), now);
        json_begin_object(&json);
        json_field_string(&json, "ID", engine->id);
        write_counts(&json, engine);
        json_field_string(&json, "Driver", "overlay2");
        json_field_array(&json, "DriverStatus");
        json_end_array(&json);
        write_plugins(&json);
        write_abilities(&json, engine);
        json_field_bool(&json, "Debug", log_level() >= LOG_LEVEL_DEBUG);
        json_field_bool(&json, "ExperimentalBuild", false);
        json_field_string(&json, "SystemTime", now);
        json_field_string(&json, "KernelVersion", host.release);
        write_system_name(&json);
        write_process(&json, engine);
        write_registries_and_warnings(&json, engine);
        json_field_string(&json, "OSType", "linux");
        json_field_string(&json, "Architecture", host.machine);
        json_field_i64(&json, "NCPU", sysconf(_SC_NPROCESSORS_ONLN));
        json_field_u64(&json, "MemTotal", (uint64_t)memory.totalram * memory.mem_unit);
        json_field_string(&json, "DockerRootDir", engine->settings->state_dir);
        json_field_string(&json, "Name", host.nodename);
        json_field_string(&json, "ServerVersion", API_DOCKER_VERSION);
        write_runtimes(&json, engine);
        json_field_bool(&json, "LiveRestoreEnabled", true);
        json_field_string(&json, "InitBinary", engine->init_program ?: "");
        write_members(&json, json_loads(info_constants, 0, NULL));
        json_end_object(&json);
        api_respond_json(request, 200, &text);
}
