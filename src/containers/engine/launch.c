/* What a container needs in order to run: its files, its network, its bundle and its shim; and taking that down again. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>

#include "containers/engine/apparmor-profile.h"
#include "containers/engine/build-blocklist.h"
#include "containers/engine/endpoints.h"
#include "containers/engine/engine.h"
#include "containers/engine/volume-bind.h"
#include "containers/engine/volume-mount.h"
#include "containers/network/resolver.h"
#include "containers/runtime/host-devices.h"
#include "containers/runtime/log-driver.h"
#include "containers/runtime/place.h"
#include "containers/runtime/rootfs.h"
#include "os/file.h"

#define OWN_GROUP "/faering-containers"

enum { HOST_BINDS = 3, RESOLV_MAX = 65536, HOSTS_MAX = 64 << 20 /* lists of blocked names are long */ };

int container_find_layers(const Container *container, char **ret, Error *error) {
        const Engine *engine = container->engine;
        _cleanup_free_ char *base = str_printf("%s/base", engine->settings->state_dir), *layers = NULL;
        Image *image = NULL; /* the container of start-trial.c has none */
        int r = container->image_id ? image_store_find(engine->images, container->image_id, &image, error) : 0;

        if (r < 0)
                return error_prefix(error, r, "the image of container %.12s is gone", container->id);
        layers = image ? image_lower_directories(engine->images, image) : strdup("");
        if (layers && image && image->is_draft) { /* BuildKit's commands see no /.dockerenv */
                *ret = take_ptr(layers);
                return 0;
        }
        r = base && layers ? rootfs_make_base(base, error) : -ENOMEM;
        if (r < 0)
                return r;
        *ret = str_printf("%s%s%s", layers, layers[0] ? ":" : "", base);
        return *ret ? 0 : -ENOMEM;
}

int container_mount(Container *container, Error *error) {
        _cleanup_free_ char *lower = NULL;
        int r;

        if (container->mounted)
                return 0;
        r = container_find_layers(container, &lower, error);
        if (r < 0)
                return r;
        r = rootfs_mount(container->directory, lower, container->spec.auto_remove || container->intermediate, error);
        container->mounted = r >= 0;
        return r;
}

/* The path of the network namespace that it is to be in; NULL: the host's. */
static int find_namespace(Container *container, char **ret, Error *error) {
        Container *owner = container;
        int r;

        *ret = NULL;
        if (container->spec.network == NETWORK_CONTAINER) {
                r = engine_find(container->engine, container->spec.network_container, &owner, error);
                if (r < 0)
                        return error_prefix(error, -EBUSY, "--network container:%s", container->spec.network_container);
                if (!container_is_running(owner))
                        return error_set(error, -EBUSY, "cannot join network of a non running container: %s",
                                         owner->id);
        }
        if (owner != container && !owner->has_network && owner->spec.network != NETWORK_HOST) {
                *ret = str_printf("/proc/%d/ns/net",
                                  (int)owner->pid); /* not one of the engine's files, but not the host's */
                return *ret ? 0 : -ENOMEM;
        }
        if (!owner->has_network)
                return 0;
        *ret = container_network_namespace(container->engine->network, owner->id);
        return *ret ? 0 : -ENOMEM;
}

/* That of the container whose processes it is to see; NULL: none is named. */
static int find_pid_namespace(Container *container, char **ret, Error *error) {
        const char *name = container->spec.pid_container;
        Container *owner;
        int r = name ? engine_find(container->engine, name, &owner, error) : 0;

        *ret = NULL;
        if (r < 0 || !name)
                return r < 0 ? error_prefix(error, -EBUSY, "--pid container:%s", name) : 0;
        if (!container_is_running(owner) || owner->pid <= 0)
                return error_set(error, -EBUSY, "cannot join PID of a non running container: %s", owner->id);
        *ret = str_printf("/proc/%d/ns/pid", (int)owner->pid);
        return *ret ? 0 : -ENOMEM;
}

/* Both stay NULL for a container that shares with nobody. */
static int prepare_ipc(Container *container, char **ret_namespace, char **ret_memory, Error *error) {
        const char *name = container->spec.ipc_container;
        Container *owner;

        if (container->spec.ipc_shareable) {
                *ret_memory = str_printf("%s/shm", container->directory);
                return *ret_memory ? shared_memory_mount(container->directory, container->spec.shm_size, error)
                                   : -ENOMEM;
        }
        if (!name)
                return 0;
        if (engine_find(container->engine, name, &owner, error) < 0)
                return error_prefix(error, -EBUSY, "failed to join IPC namespace");
        if (!container_is_running(owner) || owner->pid <= 0)
                return error_set(error, -EBUSY, "failed to join IPC namespace: container %s is not running", owner->id);
        if (!owner->spec.ipc_shareable && !owner->spec.ipc_host)
                return error_set(error, -EINVAL,
                                 "failed to join IPC namespace: container %s: non-shareable IPC (hint: use "
                                 "IpcMode:shareable for the donor container)",
                                 owner->id);
        *ret_namespace = str_printf("/proc/%d/ns/ipc", (int)owner->pid);
        *ret_memory = str_printf("%s/shm", owner->spec.ipc_host ? "/dev" : owner->directory);
        return *ret_namespace && *ret_memory ? 0 : -ENOMEM;
}

const Container *container_network_owner(const Container *container) {
        Container *owner;

        return container->spec.network == NETWORK_CONTAINER &&
                               engine_find(container->engine, container->spec.network_container, &owner, NULL) >= 0
                       ? owner
                       : container;
}

static int list_more_addresses(const Container *container, StringList *addresses) {
        for (const Endpoint *one = container->endpoints; one < container->endpoints + container->n_endpoints; one++) {
                if (*one->address && !str_equals(one->address, container_address(container)) &&
                    string_list_add(addresses, one->address) < 0)
                        return -ENOMEM;
                if (*one->address6 && string_list_add(addresses, one->address6) < 0)
                        return -ENOMEM;
        }
        return 0;
}

static int write_host_files(Container *container, const StringList *links, Error *error) {
        const ContainerSpec *spec = &container->spec;
        const ContainerNetwork *network = container->n_endpoints > 0
                                                  ? endpoint_network(container, &container->endpoints[0])
                                                  : container->engine->network;
        _cleanup_string_list_ StringList server = {0}, options = {0}, addresses = {0};
        _cleanup_buffer_ Buffer resolv = BUFFER_INIT, servers = BUFFER_INIT, hosts = BUFFER_INIT;
        HostFiles files = {
                .directory = container->directory,
                .host_name = spec->host_name,
                .domain = spec->domain,
                .address = network && container_address(container)[0] ? container_address(container) : NULL,
                .more_addresses = &addresses,
                .gateway = network ? container_network_gateway(network) : NULL,
                .extra_hosts = &spec->extra_hosts,
                .links = links,
                .dns = container->resolver ? &server : &spec->dns,
                .dns_search = &spec->dns_search,
                .dns_options = container->resolver ? &options : &spec->dns_options,
                .drop_loopback = spec->network != NETWORK_HOST,
        };

        if (container->n_endpoints > 0 && list_more_addresses(container, &addresses) < 0)
                return -ENOMEM;
        (void)file_read("/etc/resolv.conf", RESOLV_MAX, &resolv, NULL); /* a host without one is no reason not to run */
        if (container->resolver &&
            (string_list_add(&server, RESOLVER_ADDRESS) < 0 ||
             dns_options_choose(&(DnsWishes){.host_resolv = buffer_slice(&resolv), .options = &spec->dns_options},
                                &options) < 0))
                return -ENOMEM;
        /* systemd-resolved listens at 127.0.0.53, and has the servers that it asks in a file beside */
        if (files.drop_loopback && !resolv_has_server(buffer_slice(&resolv)) &&
            file_read("/run/systemd/resolve/resolv.conf", RESOLV_MAX, &servers, NULL) >= 0)
                files.host_resolv = buffer_slice(&servers);
        else
                files.host_resolv = buffer_slice(&resolv);
        if (spec->network == NETWORK_HOST && file_read("/etc/hosts", HOSTS_MAX, &hosts, NULL) >= 0)
                files.host_hosts = buffer_slice(&hosts);
        return host_files_write(&files, error);
}

static bool is_folder(const char *path) {
        struct stat info;

        return stat(path, &info) >= 0 && S_ISDIR(info.st_mode);
}

static bool runs_on_draft(const Container *container) {
        Image *image;

        return container->intermediate &&
               image_store_find(container->engine->images, container->image_id, &image, NULL) >= 0 && image->is_draft;
}

static size_t fill_mounts(const Container *container, BundleMount *mounts, char *paths[static HOST_BINDS]) {
        static const char *const names[HOST_BINDS] = {"resolv.conf", "hostname", "hosts"};
        static const char *const targets[HOST_BINDS] = {"/etc/resolv.conf", "/etc/hostname", "/etc/hosts"};
        const ContainerSpec *spec = &container->spec;
        const bool has_own_names = spec->dns.length > 0 || spec->dns_search.length > 0 || spec->extra_hosts.length > 0;
        const Container *owner = has_own_names ? container : container_network_owner(container);
        size_t n = 0;

        for (size_t i = 0; i < HOST_BINDS; i++) {
                paths[i] = str_printf("%s/%s", owner->directory, names[i]);
                if (str_equals(names[i], "hostname") && runs_on_draft(container))
                        continue; /* with BuildKit that file is the image's, and a command may write it */
                mounts[n++] =
                        (BundleMount){.source = paths[i], .target = targets[i], .read_only = container->spec.read_only};
        }
        for (size_t i = 0; i < container->n_volumes; i++)
                mounts[n++] = (BundleMount){.source = volume_bind_source(&container->volumes[i]),
                                            .target = container->volumes[i].target,
                                            .propagation = container->volumes[i].propagation,
                                            .is_folder = is_folder(volume_bind_source(&container->volumes[i])),
                                            .submounts = container->volumes[i].submounts,
                                            .read_only = container->volumes[i].read_only};
        return n;
}

static int write_json(const char *path, const json_t *object, Error *error) {
        _cleanup_free_ char *text = ulimits_dump_oci(object);

        return text ? file_replace(path, 0600, slice_from(text), false, error) : -ENOMEM;
}

/* Docker's API has no warnings for a start. */
static void note_lost_limit(const Container *container) {
        _cleanup_free_ char *text = NULL;

        if (container->engine->host.cgroup_abilities & CGROUP_CAN_MEMORY ||
            (container->spec.memory <= 0 && container->spec.memory_reservation <= 0))
                return;
        text = str_printf("%s starts without its memory limit: the kernel's memory cgroup is off. " ADVICE_MEMORY_CGROUP,
                          container->name);
        if (text)
                container->engine->settings->note(text);
}

static int write_bundle(Container *container, const StringList *environment, Error *error) {
        Engine *engine = container->engine;
        _cleanup_free_ char *bundle = str_printf("%s/bundle", container->directory),
                            *file = str_printf("%s/bundle/config.json", container->directory),
                            *root = str_printf("%s/merged", container->directory),
                            *cgroup = container_group(container), *namespace = NULL, *processes = NULL;
        _cleanup_free_ BundleMount *mounts = calloc(container->n_volumes + HOST_BINDS, sizeof(*mounts));
        _cleanup_free_ ImageUser *user = calloc(1, sizeof(*user));
        _cleanup_free_ char *ipc = NULL, *shared_memory = NULL;
        json_auto_t *devices = NULL;
        _cleanup_close_ int root_fd = root ? open(root, O_PATH | O_DIRECTORY | O_CLOEXEC) : -1;
        json_auto_t *config = NULL;
        char *paths[HOST_BINDS] = {0};
        BundleInput input = {.spec = &container->spec,
                             .host = &engine->host,
                             .id = container->id,
                             .root = root,
                             .cgroup = cgroup,
                             .user = user,
                             .host_name = container->spec.host_name,
                             .mounts = mounts,
                             .more_environment = environment};
        int r;

        if (!bundle || !file || !root || !cgroup || !mounts || !user)
                return -ENOMEM;
        r = find_namespace(container, &namespace, error);
        if (r >= 0)
                r = find_pid_namespace(container, &processes, error);
        if (r >= 0)
                r = prepare_ipc(container, &ipc, &shared_memory, error);
        if (r < 0)
                return r;
        note_lost_limit(container);
        input.network_namespace = namespace;
        input.pid_namespace = processes;
        input.ipc_namespace = ipc;
        input.shared_memory = shared_memory;
        if (root_fd < 0)
                return error_set_errno(error, -errno, "cannot open %s", root);
        input.n_mounts = fill_mounts(container, mounts, paths);
        r = paths[0] && paths[1] && paths[2]
                    ? image_user_find(root_fd, container->spec.user, &container->spec.group_add, user, error)
                    : -ENOMEM;
        if (r >= 0)
                r = host_devices_find(&container->spec, &devices, error);
        input.devices = devices;
        if (r >= 0)
                r = file_make_folder(bundle, 0700, error);
        if (r >= 0)
                r = bundle_config(&input, &config, error);
        if (r >= 0)
                r = write_json(file, config, error);
        for (size_t i = 0; i < HOST_BINDS; i++)
                free(paths[i]);
        return r;
}

/* Docker makes the working directory when the image has none. crun cannot make a mount point behind a dangling link, and it
 * makes folders sticky, which a build's layer must not keep. */
static int make_places(Container *container, Error *error) {
        const ContainerSpec *spec = &container->spec;
        _cleanup_free_ char *root = str_printf("%s/merged", container->directory);
        _cleanup_close_ int root_fd = root ? open(root, O_PATH | O_DIRECTORY | O_CLOEXEC) : -1;
        const unsigned which = container->intermediate ? 0 : PLACE_ONLY_BEHIND_LINKS;
        int r;

        if (root_fd < 0)
                return error_set_errno(error, root ? -errno : -ENOMEM, "cannot open the container's files");
        (void)place_make(root_fd, "/etc", which);
        /* A mount may hide what is wrong here; if not, the runtime reports it. */
        for (size_t i = 0; i < container->n_volumes; i++)
                (void)place_make(root_fd, container->volumes[i].target,
                                 which | (is_folder(volume_bind_source(&container->volumes[i])) ? PLACE_FOLDER : PLACE_FILE));
        for (size_t i = 0; i < spec->n_mounts; i++)
                if (spec->mounts[i].kind == MOUNT_TMPFS)
                        (void)place_make(root_fd, spec->mounts[i].target, which);
        r = place_make(root_fd, spec->directory ?: "/", PLACE_FOLDER);
        if (r < 0 && r != -ENOTDIR && r != -ELOOP)
                return error_set_errno(error, r, "cannot make the working directory %s", spec->directory);
        return 0;
}

char *container_group(const Container *container) {
        return str_printf("%s/%s", container->spec.cgroup_parent ?: OWN_GROUP, container->id);
}

int container_group_open(const Container *container, Cgroup *ret) {
        _cleanup_free_ char *group = container_group(container);

        if (!group)
                return -ENOMEM;
        for (size_t i = 0; i < CGROUP_PARTS; i++) {
                const CgroupFolder *own = &container->engine->cgroups.parts[i];

                if (!own->path)
                        continue;
                ret->parts[i].unified = own->unified;
                ret->parts[i].path = str_printf("%.*s%s", (int)(strlen(own->path) - strlen(OWN_GROUP)), own->path, group);
                if (!ret->parts[i].path)
                        return -ENOMEM;
        }
        return 0;
}

static int write_log_settings(const Container *container, Error *error) {
        const LogSubject subject = {.id = container->id,
                                    .name = container->name,
                                    .image_id = container->image_id,
                                    .image_name = container->image_name,
                                    .labels = json_object_get(container->config, "Labels"),
                                    .environment = &container->spec.environment};
        _cleanup_free_ char *path = str_printf("%s/" LOG_SETTINGS_FILE, container->directory);
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        int r = path ? log_driver_settings(json_object_get(container->host_config, "LogConfig"), &subject, &text, error)
                     : -ENOMEM;

        if (r == -EOPNOTSUPP)
                return 0; /* made by an earlier version, which took any option and wrote the plain file */
        return r < 0 || buffer_length(&text) == 0 ? r : file_replace(path, 0600, buffer_slice(&text), false, error);
}

/* While no container runs, the shims' control group is empty, and whoever clears away empty groups takes it. */
int engine_renew_shim_group(Engine *engine, Error *error) {
        bool is_whole = true;
        int r;

        for (size_t i = 0; i < CGROUP_PARTS; i++) {
                const char *path = engine->shim_group.parts[i].path;

                if (!path || access(path, F_OK) == 0)
                        continue;
                is_whole = false;
                r = file_make_folder(path, 0755, error);
                if (r < 0)
                        return r;
        }
        if (is_whole)
                return 0;
        while (engine->n_shim_fds > 0)
                (void)close(engine->shim_fds[--engine->n_shim_fds]);
        r = cgroup_open_procs(&engine->shim_group, engine->shim_fds, &engine->n_shim_fds);
        return r < 0 ? error_set_errno(error, r, "cannot open the control group of the shims") : 0;
}

int container_start_shim(Container *container, const ShimLinkEvents *events, Error *error) {
        Engine *engine = container->engine;
        const ContainerSpec *spec = &container->spec;
        _cleanup_cgroup_ Cgroup group = {0};
        ShimLaunch launch = {
                .program = engine->settings->shim,
                .id = container->id,
                .directory = container->directory,
                .runtime = engine->runtime,
                .runtime_root = engine->runtime_root,
                .hide = engine->hide,
                .tty = spec->tty,
                .open_stdin = spec->open_stdin,
                .stdin_once = spec->stdin_once,
                .log_bytes = spec->log_bytes,
                .log_files = spec->log_files,
                .log_compress = spec->log_compress,
                .cgroup_fds = engine->shim_fds,
        };
        int r = engine_renew_shim_group(engine, error);

        if (r < 0)
                return r;
        launch.n_cgroup_fds = engine->n_shim_fds;
        if (container_group_open(container, &group) < 0)
                return -ENOMEM;
        launch.memory_group = group.parts[CGROUP_MEMORY].path;
        return shim_link_launch(engine->loop, &launch, events, container, &container->link, error);
}

int container_prepare(Container *container, Error *error) {
        _cleanup_string_list_ StringList hosts = {0}, environment = {0};
        int r = container_resolve_links(container, &hosts, &environment, error);

        for (size_t i = 0; r >= 0 && i < container->n_volumes; i++)
                r = volume_check_mirror(container->engine->settings, &container->volumes[i], error);
        for (size_t i = 0; r >= 0 && i < container->n_volumes; i++)
                r = volume_bind_pin(container, i, error);
        if (r >= 0)
                r = endpoints_join(container, error);
        if (r >= 0)
                r = write_host_files(container, &hosts, error);
        if (r >= 0)
                r = build_blocklist_apply(container, error);
        if (r >= 0)
                r = make_places(container, error);
        if (r >= 0)
                r = write_log_settings(container, error);
        if (r >= 0)
                r = write_bundle(container, &environment, error);
        return r < 0 ? r : apparmor_profile_ensure(container, container->spec.privileged, error);
}

void container_unmount(Container *container) {
        if (container->readers > 0)
                return;
        (void)rootfs_unmount(container->directory, NULL);
        volume_binds_release(container);
        volumes_unmount(container);
        container->mounted = false;
}

/* Mounts and network go at the end of each run: nothing of a stopped container is in the kernel. */
void container_release(Container *container) {
        endpoints_leave(container);
        if (container->spec.ipc_shareable)
                shared_memory_unmount(container->directory);
        container->pid = 0;
        container_unmount(container);
        attachable_over(&container->attach);
}
