#include "containers/daemon-file.h"

#include <errno.h>
#include <linux/if_ether.h>

#include "base/json.h"
#include "base/log.h"
#include "containers/image/registry-config.h"
#include "containers/network/docker-ranges.h"
#include "containers/runtime/json-fields.h"
#include "containers/runtime/spec.h"

/* These functions remove what they have read from `file`. */
static int take_string(json_t *file, const char *key, char **target, Error *error) {
        int r = *target ? 0 : json_field_get_string(file, key, target, error);

        (void)json_object_del(file, key);
        return r;
}

static int take_switch(json_t *file, const char *key, bool *target, Error *error) {
        int r = *target ? 0 : json_field_get_bool(file, key, target, error);

        (void)json_object_del(file, key);
        return r;
}

/* "hosts" is last: no address is opened without the protection that the file asks for. */
static int take_listeners(json_t *file, ContainersSettings *settings, Error *error) {
        int r = take_switch(file, "tls", &settings->uses_tls, error);

        if (r >= 0)
                r = take_switch(file, "tlsverify", &settings->verifies_clients, error);
        if (r >= 0)
                r = take_string(file, "tlscacert", &settings->tls.ca_file, error);
        if (r >= 0)
                r = take_string(file, "tlscert", &settings->tls.cert_file, error);
        if (r >= 0)
                r = take_string(file, "tlskey", &settings->tls.key_file, error);
        if (r >= 0)
                r = json_field_get_list(file, "hosts", &settings->file_hosts, NULL, error);
        (void)json_object_del(file, "hosts");
        return r;
}

static int take_mtu(json_t *file, ContainersSettings *settings, Error *error) {
        int64_t bytes = 0;
        int r = json_field_get_i64(file, "mtu", &bytes, error);

        if (bytes != 0 && (bytes < ETH_MIN_MTU || bytes > UINT16_MAX))
                return error_set(error, -EINVAL, "mtu must be a number from %d to %d", ETH_MIN_MTU, UINT16_MAX);
        settings->mtu = (unsigned)bytes;
        (void)json_object_del(file, "mtu");
        return r;
}

/* Takes `value`; NULL: the file has none. One that would make every container fail is left out. */
static void add_default(json_t *defaults, const char *member, json_t *value) {
        json_auto_t *body =
                json_pack("{s:s, s:[s], s:{s:o}}", "Image", "any", "Cmd", "any", "HostConfig", member, value);
        _cleanup_container_spec_ ContainerSpec spec = {0};
        Error error = ERROR_NONE;

        if (!body)
                return;
        if (spec_check_supported(body, &error) < 0 ||
            container_spec_parse(body, json_object_get(body, "HostConfig"), NULL, &spec, &error) < 0)
                log_warning("daemon.json: containers get no default for %s: %s", member, error.text);
        else
                (void)json_object_set(defaults, member, value);
}

static json_t *take_value(json_t *file, const char *key) {
        json_t *value = json_incref(json_object_get(file, key));

        (void)json_object_del(file, key);
        return value;
}

static json_t *take_defaults(json_t *file) {
        static const char *const same[][2] = {{"dns", "Dns"},
                                              {"dns-search", "DnsSearch"},
                                              {"dns-opts", "DnsOptions"},
                                              {"init", "Init"},
                                              {"cgroup-parent", "CgroupParent"},
                                              {"default-ipc-mode", "IpcMode"},
                                              {"default-cgroupns-mode", "CgroupnsMode"}};
        json_auto_t *limits = take_value(file, "default-ulimits"), *strict = take_value(file, "no-new-privileges");
        json_t *defaults = json_object(), *list = json_array(), *limit;
        const char *name;
        uint64_t bytes;

        for (size_t i = 0; i < ARRAY_SIZE(same); i++)
                add_default(defaults, same[i][1], take_value(file, same[i][0]));
        add_default(defaults, "LogConfig",
                    json_pack("{s:o, s:o}", "Type", take_value(file, "log-driver") ?: json_string("json-file"),
                              "Config", take_value(file, "log-opts") ?: json_object()));
        json_object_foreach (limits, name, limit) {
                (void)json_object_set_new(limit, "Name", json_string(name));
                (void)json_array_append(list, limit);
        }
        add_default(defaults, "Ulimits", list);
        if (json_is_true(strict))
                add_default(defaults, "SecurityOpt", json_pack("[s]", "no-new-privileges"));
        if (str_parse_size(slice_from(json_text(file, "default-shm-size")), &bytes) >= 0) {
                add_default(defaults, "ShmSize", json_integer((json_int_t)bytes));
                (void)json_object_del(file, "default-shm-size");
        }
        return defaults;
}

static int read_file(const char *path, ContainersSettings *settings, Error *error) {
        const bool owns_addresses = settings->config_file || !docker_is_installed(); /* else they are dockerd's */
        json_auto_t *file = NULL;
        const char *key;
        json_t *value;
        int r = registry_config_load_file(path, &file, error);

        if (r < 0)
                return r == -ENOMEM ? r : -EINVAL;
        if (!json_is_object(file))
                return error_set(error, -EINVAL, "%s must hold a JSON object, not a list", path);
        settings->defaults = take_defaults(file);
        r = owns_addresses ? take_string(file, "bip", &settings->bridge_address, error) : 0;
        if (r >= 0)
                r = take_switch(file, "debug", &settings->debug, error);
        if (r >= 0)
                r = take_mtu(file, settings, error);
        if (r >= 0 && owns_addresses)
                r = take_listeners(file, settings, error);
        if (r < 0)
                return error_prefix(error, r, "%s", path);
        json_object_foreach (file, key, value)
                if (!str_equals(key, "insecure-registries") && !str_equals(key, "registry-mirrors") &&
                    !str_equals(key, "proxies"))
                        log_warning("%s: \"%.64s\" has no effect on this engine", path, key);
        return 0;
}

int daemon_file_read(ContainersSettings *settings, Error *error) {
        static const char path[] = REGISTRY_CONFIG_DIRECTORY "/daemon.json";
        Error trouble = ERROR_NONE;

        if (settings->config_file)
                return read_file(settings->config_file, settings, error);
        if (access(path, F_OK) == 0 && read_file(path, settings, &trouble) < 0)
                log_warning("%s; starting without the rest of that file", trouble.text);
        return 0;
}

void daemon_file_use_registries(const ContainersSettings *settings) {
        _cleanup_registry_config_ RegistryConfig config = {0};
        Error error = ERROR_NONE;

        registry_config_use(&settings->registries, settings->config_file);
        if (registry_config_read(&config, NULL) >= 0 && registry_config_check(&config, &error) < 0)
                log_warning("daemon.json: %s. That entry has no effect", error.text);
}
