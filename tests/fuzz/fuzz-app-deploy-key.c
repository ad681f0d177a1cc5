/*
 * What a deploy key may add to a plain application, or push as a preview: any project is refused with a line, or its containers have nothing from
 * outside. This judges that by rules of its own, and not by those of app/deploy-key.
 */
#include <assert.h>

#include "app/deploy-key/test-sides.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

static bool is_own_source(const char *source) {
        if (strstr(source, "/../"))
                return false;
        return str_starts_with(source, APP_IN_BUNDLE) || str_starts_with(source, APP_IN_FOLDER) ||
               str_starts_with(source, "project_") || str_starts_with(source, "project.");
}

/* A colon may follow the path. */
static bool is_time_zone(const char *text) {
        const Slice path = {text, strcspn(text, ":")};

        return slice_equals(path, slice_from("/etc/localtime")) ||
               slice_equals(path, slice_from("/usr/share/zoneinfo"));
}

static void check_container(const json_t *container) {
        static const char *const absent[] = {"Privileged", "Devices",     "DeviceCgroupRules", "PidMode",     "UTSMode",
                                             "Links",      "VolumesFrom", "PortBindings",      "CgroupParent"};
        const json_t *host = json_object_get(json_object_get(container, "create"), "HostConfig"), *item;
        const char *mode = json_text(host, "NetworkMode"), *name;
        size_t i;

        for (i = 0; i < ARRAY_SIZE(absent); i++)
                assert(!json_object_get(host, absent[i]));
        assert(str_equals(mode, "none") || str_equals(mode, "disabled") || str_starts_with(mode, "cluster:project"));
        assert(!str_equals(json_text(host, "IpcMode"), "host") &&
               !json_has_text(json_object_get(host, "CapAdd"), "CAP_SYS_ADMIN"));
        json_object_foreach (json_object_get(host, "Sysctls"), name, item)
                assert(str_starts_with(name, "net.") && !strstr(name, "forward"));
        json_array_foreach (json_object_get(host, "Binds"), i, item)
                assert(is_own_source(json_as_text(item)) ||
                       (is_time_zone(json_as_text(item)) && strstr(json_as_text(item), ":ro")));
        json_array_foreach (json_object_get(host, "Mounts"), i, item)
                assert(str_equals(json_text(item, "Type"), "tmpfs") || is_own_source(json_text(item, "Source")) ||
                       (is_time_zone(json_text(item, "Source")) && json_flag(item, "ReadOnly")));
        json_array_foreach (json_object_get(container, "volumes"), i, item)
                assert(json_object_size(json_object_get(item, "DriverOpts")) == 0 &&
                       is_own_source(json_text(item, "Name")));
}

/* `host` is the only name that it may publish. */
static void check_version(const Side *wanted, const char *host) {
        version_foreach (wanted->draft.version, service) {
                assert(service->replicas <= 1 && !service->is_global && service->ports.length == 0);
                assert(service->bridges.length == 0);
                for (size_t i = 0; i < service->publish.keys.length; i++)
                        assert(str_equals(service->publish.keys.items[i], host));
                for (size_t i = 0; i < service->n_cluster; i++)
                        assert(str_starts_with(service->cluster[i].network, "project"));
                for (size_t i = 0; i < service->volumes.length; i++)
                        assert(is_own_source(service->volumes.items[i]));
                check_container(json_object_get(wanted->containers, service->name));
        }
}

static void check_preview(Slice text) {
        _cleanup_string_list_ StringList refusals = {0};
        _cleanup_side_ Side side = {0};

        if (side_push_preview(text, &side, &refusals, &(Error){0}) < 0 || refusals.length > 0)
                return;
        check_version(&side, "project.preview.test");
        version_foreach (side.draft.version, service) {
                const json_t *body = json_object_get(json_object_get(side.containers, service->name), "create");
                const json_int_t memory = json_int(json_object_get(body, "HostConfig"), "Memory");

                assert(memory > 0 && memory <= 256 << 20 && !service->copies[COPY_KEY_EVERY]);
        }
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length) {
        _cleanup_side_ Side granted = {0}, wanted = {0};
        Error error = ERROR_NONE;
        int r = side_draft(slice_from("services: {web: {image: web}}"), &granted, &error);

        assert(r == 0);
        if (side_draft((Slice){length ? (const char *)bytes : "", length}, &wanted, &error) < 0 ||
            !str_equals(wanted.project.name, "project"))
                return 0;
        check_preview((Slice){(const char *)bytes, length});
        r = side_check(&granted, &wanted, (DeployBounds){0}, &(StringList){0}, &error);
        if (r < 0) {
                assert(r == -EPERM && strstr(error.text, "key"));
                return 0;
        }
        check_version(&wanted, "");
        return 0;
}
