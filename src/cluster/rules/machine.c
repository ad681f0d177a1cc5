#include "cluster/rules/machine.h"

#include <dirent.h>
#include <errno.h>
#include <sys/stat.h>

#include "cluster/rules/join.h"
#include "net/url.h"
#include "os/file.h"

enum { CLIENT_PORT = 2379, PEER_PORT = 2380, IMAGES_PORT = 2374 };

#define SETTINGS_HEAD "# Written by \"faering cluster\"; \"faering cluster leave\" removes it.\n"
#define STORE_CERTIFICATES                                                                                             \
        "ETCD_CERT_FILE=" MACHINE_CERTIFICATE "\nETCD_KEY_FILE=" MACHINE_KEY                                           \
        "\nETCD_TRUSTED_CA_FILE=" MACHINE_AUTHORITY "\nETCD_PEER_CERT_FILE=" MACHINE_CERTIFICATE                       \
        "\nETCD_PEER_KEY_FILE=" MACHINE_KEY "\nETCD_PEER_TRUSTED_CA_FILE=" MACHINE_AUTHORITY "\n"
#define MEMBER_CERTIFICATES STORE_CERTIFICATES "ETCD_PEER_CERT_ALLOWED_HOSTNAME=" AUTHORITY_VOTER_HOST "\n"
#define FLEET_CERTIFICATES                                                                                             \
        "FLEET_CERT_FILE=" MACHINE_CERTIFICATE "\nFLEET_KEY_FILE=" MACHINE_KEY "\nFLEET_CA_FILE=" MACHINE_AUTHORITY "\n"

#define STORE_UNIT MACHINE_STORE_UNIT
#define CONTAINERS_UNIT "faering-containers.service"
#define FLEET_UNIT "faering-fleet.service"
#define JOIN_UNIT "faering-join.service"

/* The engine's comes last: it stays with the engine when the machine leaves. */
static const char *const settings_files[] = {"/etc/faering/store.env", "/etc/faering/fleet.env",
                                             "/etc/faering/join.env", "/etc/faering/containers.env"};

enum { SETTINGS_STORE, SETTINGS_FLEET, SETTINGS_JOIN, SETTINGS_CONTAINERS };

static void format_url(const Identity *identity, uint16_t port, char text[static URL_TEXT_MAX]) {
        Url url = {.scheme = URL_HTTPS, .port = port};

        memcpy(url.host, identity->address, sizeof(identity->address));
        url_format(&url, text);
}

void machine_peer_url(const Identity *identity, char url[static URL_TEXT_MAX]) {
        format_url(identity, PEER_PORT, url);
}

/* ---- whether it is free ---- */

static bool is_there(const MachineHost *host, const char *path) {
        _cleanup_free_ char *full = str_printf("%s%s", host->root, path);

        return full && access(full, F_OK) == 0;
}

static bool is_empty(const MachineHost *host, const char *path) {
        _cleanup_free_ char *full = str_printf("%s%s", host->root, path);
        DIR *folder = full ? opendir(full) : NULL;
        struct dirent *entry;
        bool empty = true;

        while (folder && (entry = readdir(folder)))
                empty = empty && (str_equals(entry->d_name, ".") || str_equals(entry->d_name, ".."));
        if (folder)
                (void)closedir(folder);
        return empty;
}

int machine_check_free(const MachineHost *host, Error *error) {
        if (is_there(host, MACHINE_CERTIFICATE))
                return error_set(error, -EEXIST,
                                 "this machine belongs to a cluster already: \"faering cluster status\" shows it, and "
                                 "\"faering cluster leave\" leaves it");
        if (host->services->is_active(host->services->userdata, STORE_UNIT))
                return error_set(error, -EEXIST,
                                 "a store runs on this machine already, with settings of its own: \"systemctl disable "
                                 "--now " STORE_UNIT "\" ends it");
        if (!is_empty(host, MACHINE_STORE_DATA))
                return error_set(error, -EEXIST,
                                 "this machine has a store's data in " MACHINE_STORE_DATA
                                 ": if nobody needs it any more, "
                                 "move that folder away");
        for (size_t i = 0; i < SETTINGS_CONTAINERS; i++)
                if (is_there(host, settings_files[i]) && !is_there(host, MACHINE_FOLDER))
                        return error_set(error, -EEXIST, "%s is there already: move it away", settings_files[i]);
        return 0;
}

/* ---- files ---- */

static int write_file(const MachineHost *host, const char *path, mode_t mode, Slice text, Error *error) {
        _cleanup_free_ char *full = str_printf("%s%s", host->root, path);

        return full ? file_replace(full, mode, text, true, error) : -ENOMEM;
}

/* The store does not run as root, and shows the certificate. */
static int write_machine_key(const MachineHost *host, Slice key, Error *error) {
        _cleanup_free_ char *full = str_printf("%s" MACHINE_KEY, host->root);
        int r = full ? file_replace(full, 0600, key, true, error) : -ENOMEM;

        if (r < 0 || host->store_group == (gid_t)-1)
                return r;
        if (chown(full, (uid_t)-1, host->store_group) < 0 || chmod(full, 0640) < 0)
                return error_set_errno(error, -errno, "cannot let the store read %s", full);
        return 0;
}

static int write_certificates(const MachineHost *host, const MachineSetup *setup, Error *error) {
        int r = write_file(host, MACHINE_AUTHORITY, 0644, setup->authority.certificate, error);

        if (r >= 0 && setup->authority.key.length > 0)
                r = write_file(host, MACHINE_AUTHORITY_KEY, 0600, setup->authority.key, error);
        if (r >= 0)
                r = write_machine_key(host, setup->key, error);
        return r < 0 ? r : write_file(host, MACHINE_CERTIFICATE, 0644, setup->certificate, error);
}

/* A proxy for this machine's own programs; to the members it shows the machine's certificate. */
static void format_proxy(const MachineSetup *setup, const Identity *identity, Buffer *text) {
        (void)buffer_printf(text,
                            SETTINGS_HEAD "ETCD_NAME=%s\nETCD_PROXY=on\nETCD_INITIAL_CLUSTER=%s\n"
                                          "ETCD_LISTEN_CLIENT_URLS=http://127.0.0.1:2379,http://127.0.0.1:4001\n",
                            identity->name, setup->members);
        (void)buffer_append_string(text, STORE_CERTIFICATES);
}

static void format_member(const MachineSetup *setup, const Identity *identity, Buffer *text) {
        char client[URL_TEXT_MAX], peer[URL_TEXT_MAX];

        format_url(identity, CLIENT_PORT, client);
        format_url(identity, PEER_PORT, peer);
        (void)buffer_printf(text,
                            SETTINGS_HEAD "ETCD_NAME=%s\n"
                                          "ETCD_LISTEN_CLIENT_URLS=%s,http://127.0.0.1:2379,http://127.0.0.1:4001\n"
                                          "ETCD_ADVERTISE_CLIENT_URLS=%s\n"
                                          "ETCD_LISTEN_PEER_URLS=%s\n"
                                          "ETCD_INITIAL_ADVERTISE_PEER_URLS=%s\n"
                                          "ETCD_INITIAL_CLUSTER=%s\n"
                                          "ETCD_INITIAL_CLUSTER_STATE=%s\n"
                                          "ETCD_INITIAL_CLUSTER_TOKEN=%s\n"
                                          "FAERING_STORE_ODD_VOTERS=true\n",
                            identity->name, client, client, peer, peer, setup->members,
                            setup->joins ? "existing" : "new", setup->cluster);
        (void)buffer_append_string(text, MEMBER_CERTIFICATES);
}

static void format_fleet(const Identity *identity, Buffer *text) {
        (void)buffer_printf(text, SETTINGS_HEAD "FLEET_PUBLIC_IP=%s\n" FLEET_CERTIFICATES, identity->address);
        if (identity->role == MACHINE_WORKER) /* it may not write what the engine does */
                (void)buffer_append_string(text, "FLEET_DISABLE_ENGINE=true\n");
}

/* Its own file, as the engine keeps /etc/faering/containers.env when the machine leaves. It finds the machine's certificate itself. Workers serve
 * no images: where no registry answers, a machine believes another's word for what a name stands for. */
static int write_engine(const MachineHost *host, const Identity *identity, Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        char url[URL_TEXT_MAX];

        (void)buffer_append_string(&text, SETTINGS_HEAD "FAERING_CONTAINERS_STORE_AT_GATEWAY=true\n");
        format_url(identity, IMAGES_PORT, url);
        if (identity->role != MACHINE_WORKER)
                (void)buffer_printf(&text, "FAERING_CONTAINERS_SERVE_IMAGES=%s\n", url);
        return buffer_failed(&text) ? -ENOMEM
                                    : write_file(host, MACHINE_ENGINE_SETTINGS, 0644, buffer_slice(&text), error);
}

/* Whether somebody else serves Docker's socket, as the kernel lists sockets. */
static bool docker_is_there(const MachineHost *host) {
        _cleanup_free_ char *path = str_printf("%s/proc/net/unix", host->root);
        _cleanup_buffer_ Buffer sockets = BUFFER_INIT;

        return path && file_read(path, (size_t)64 << 20, &sockets, NULL) >= 0 && buffer_string(&sockets) &&
               strstr(buffer_string(&sockets), "/run/docker.sock\n");
}

static int write_settings(const MachineHost *host, const MachineSetup *setup, const Identity *identity, Error *error) {
        _cleanup_buffer_ Buffer store = BUFFER_INIT, fleet = BUFFER_INIT, join = BUFFER_INIT;
        Buffer *const texts[] = {[SETTINGS_STORE] = &store, [SETTINGS_FLEET] = &fleet, [SETTINGS_JOIN] = &join};
        char url[URL_TEXT_MAX];
        int r = 0;

        if (identity->role == MACHINE_WORKER)
                format_proxy(setup, identity, &store);
        else
                format_member(setup, identity, &store);
        format_fleet(identity, &fleet);
        format_url(identity, JOIN_PORT, url);
        if (identity->role != MACHINE_WORKER)
                (void)buffer_printf(&join, SETTINGS_HEAD "FAERING_JOIN_LISTEN=%s\n", url);
        for (size_t i = 0; r >= 0 && i < ARRAY_SIZE(texts); i++) {
                if (buffer_length(texts[i]) == 0)
                        continue;
                r = buffer_failed(texts[i]);
                if (r >= 0)
                        r = write_file(host, settings_files[i], 0644, buffer_slice(texts[i]), error);
        }
        return r < 0 ? r : write_engine(host, identity, error);
}

static int remove_path(const MachineHost *host, const char *path, Error *error) {
        _cleanup_free_ char *full = str_printf("%s%s", host->root, path);

        return full ? file_remove_tree(full, error) : -ENOMEM;
}

/* ---- the daemons ---- */

static int start(const MachineHost *host, const char *unit, Error *error) {
        return host->services->start(host->services->userdata, unit, error);
}

static int stop(const MachineHost *host, const char *unit, Error *error) {
        return host->services->stop(host->services->userdata, unit, error);
}

/* One that runs already has settings of its own, and containers. Beside Docker it leaves that one's socket alone. */
static int start_engine(const MachineHost *host, Error *error) {
        static const char text[] =
                "# /run/docker.sock is Docker's.\nFAERING_CONTAINERS_LISTEN=unix:///run/faering/containers.sock\n";
        int r = 0;

        if (docker_is_there(host))
                r = write_file(host, settings_files[SETTINGS_CONTAINERS], 0644, slice_from(text), error);
        if (r >= 0)
                r = start(host, CONTAINERS_UNIT, error);
        if (r >= 0)
                return r;
        (void)stop(host, CONTAINERS_UNIT, NULL);
        (void)remove_path(host, settings_files[SETTINGS_CONTAINERS], NULL);
        return r;
}

int machine_start(const MachineHost *host, Error *error) {
        bool has_engine = host->services->is_active(host->services->userdata, CONTAINERS_UNIT);
        int r = start(host, STORE_UNIT, error);

        if (r >= 0 && !has_engine)
                r = start_engine(host, error);
        if (r < 0)
                return r;
        r = machine_start_units(host, error);
        if (r < 0 && !has_engine) {
                (void)stop(host, CONTAINERS_UNIT, NULL);
                (void)remove_path(host, settings_files[SETTINGS_CONTAINERS], NULL);
        }
        return r;
}

int machine_stop_units(const MachineHost *host, Error *error) {
        int r = stop(host, JOIN_UNIT, error);

        return r < 0 ? r : stop(host, FLEET_UNIT, error);
}

int machine_start_units(const MachineHost *host, Error *error) {
        int r = start(host, FLEET_UNIT, error);

        return r < 0 || !is_there(host, MACHINE_AUTHORITY_KEY) ? r : start(host, JOIN_UNIT, error);
}

int machine_refresh(const MachineHost *host, Error *error) {
        return is_there(host, MACHINE_AUTHORITY_KEY) ? start(host, JOIN_UNIT, error) : 0;
}

/* ---- beside what is there ---- */

#define ADDED "# Added by \"faering cluster secure\". These settings override the ones above.\n"

static int read_settings(const MachineHost *host, const char *path, Buffer *ret, Error *error) {
        _cleanup_free_ char *full = str_printf("%s%s", host->root, path);
        int r = full ? file_read(full, FILE_SMALL_MAX, ret, error) : -ENOMEM;

        return r == -ENOENT ? 0 : r;
}

/* In place of what an earlier attempt has added. */
static int add_settings(const MachineHost *host, const char *path, Slice before, const char *lines, Error *error) {
        const char *added = before.length > 0 ? memmem(before.data, before.length, ADDED, strlen(ADDED)) : NULL;
        size_t length = added ? (size_t)(added - before.data) : before.length;
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        (void)buffer_append(&text, before.data ?: "", length);
        if (length > 0 && before.data[length - 1] != '\n')
                (void)buffer_append_byte(&text, '\n');
        if (buffer_printf(&text, "%s%s", ADDED, lines) < 0)
                return -ENOMEM;
        return write_file(host, path, 0644, buffer_slice(&text), error);
}

static int restore(const MachineHost *host, const char *path, Slice before) {
        return before.length > 0 ? write_file(host, path, 0644, before, NULL) : remove_path(host, path, NULL);
}

static int add_all_settings(const MachineHost *host, const Identity *identity, Slice store, Slice fleet, Error *error) {
        _cleanup_free_ char *lines =
                str_printf("ETCD_NAME=%s\nFAERING_STORE_ODD_VOTERS=true\n%s", identity->name, MEMBER_CERTIFICATES);
        _cleanup_free_ char *join = NULL;
        char url[URL_TEXT_MAX];
        int r;

        format_url(identity, JOIN_PORT, url);
        join = str_printf(SETTINGS_HEAD "FAERING_JOIN_LISTEN=%s\n", url);
        if (!lines || !join)
                return -ENOMEM;
        r = add_settings(host, settings_files[SETTINGS_STORE], store, lines, error);
        if (r >= 0)
                r = add_settings(host, settings_files[SETTINGS_FLEET], fleet, FLEET_CERTIFICATES, error);
        return r < 0 ? r : write_file(host, settings_files[SETTINGS_JOIN], 0644, slice_from(join), error);
}

/* A unit that a cloud-config starts must not be enabled: its settings may come later in the boot. */
static int restart(const MachineHost *host, const char *unit, Error *error) {
        return host->services->restart(host->services->userdata, unit, error);
}

int machine_add_certificates(const MachineHost *host, const MachineSetup *setup, Error *error) {
        _cleanup_free_ char *folder = str_printf("%s" MACHINE_FOLDER, host->root);
        _cleanup_buffer_ Buffer store = BUFFER_INIT, fleet = BUFFER_INIT;
        Identity identity;
        int r = identity_read(setup->certificate, &identity, error);

        if (r < 0)
                return r;
        if (!host->services->is_active(host->services->userdata, STORE_UNIT))
                return error_set(error, -EOPNOTSUPP, "the store of %s is not run by " STORE_UNIT, identity.name);
        r = read_settings(host, settings_files[SETTINGS_STORE], &store, error);
        if (r >= 0)
                r = read_settings(host, settings_files[SETTINGS_FLEET], &fleet, error);
        if (r < 0)
                return r;
        r = folder ? file_make_folder(folder, 0755, error) : -ENOMEM;
        if (r >= 0)
                r = add_all_settings(host, &identity, buffer_slice(&store), buffer_slice(&fleet), error);
        if (r >= 0)
                r = write_certificates(host, setup, error);
        if (r >= 0)
                r = restart(host, STORE_UNIT, error);
        if (r >= 0) {
                r = restart(host, FLEET_UNIT, error);
                return r < 0 ? r : start(host, JOIN_UNIT, error);
        }
        (void)restore(host, settings_files[SETTINGS_STORE], buffer_slice(&store));
        (void)restore(host, settings_files[SETTINGS_FLEET], buffer_slice(&fleet));
        (void)remove_path(host, settings_files[SETTINGS_JOIN], NULL);
        (void)remove_path(host, MACHINE_FOLDER, NULL);
        (void)restart(host, STORE_UNIT, NULL);
        return r;
}

/* ---- the whole ---- */

static int write_all(const MachineHost *host, const MachineSetup *setup, Error *error) {
        _cleanup_free_ char *folder = str_printf("%s" MACHINE_FOLDER, host->root);
        Identity identity;
        int r = identity_read(setup->certificate, &identity, error);

        if (r < 0)
                return r;
        r = folder ? file_make_folder(folder, 0755, error) : -ENOMEM;
        if (r >= 0)
                r = write_settings(host, setup, &identity, error);
        return r < 0 ? r : write_certificates(host, setup, error);
}

int machine_set_up(const MachineHost *host, const MachineSetup *setup, Error *error) {
        int r = write_all(host, setup, error);

        if (r >= 0)
                r = machine_start(host, error);
        if (r < 0)
                (void)machine_take_down(host, NULL);
        return r;
}

int machine_get_ready(const MachineHost *host, const MachineSetup *setup, Error *error) {
        int r = write_all(host, setup, error);

        if (r >= 0)
                r = start(host, JOIN_UNIT, error);
        if (r < 0)
                (void)machine_take_down(host, NULL);
        return r;
}

bool machine_has_data(const MachineHost *host) {
        return !is_empty(host, MACHINE_STORE_DATA);
}

bool machine_is_complete(const MachineHost *host) {
        return host->services->is_active(host->services->userdata, FLEET_UNIT);
}

int machine_take_down(const MachineHost *host, Error *error) {
        int r = machine_stop_units(host, error);

        if (r >= 0)
                r = stop(host, STORE_UNIT, error);
        if (r >= 0)
                r = remove_path(host, MACHINE_STORE_DATA, error);
        for (size_t i = 0; r >= 0 && i < SETTINGS_CONTAINERS; i++)
                r = remove_path(host, settings_files[i], error);
        return r < 0 ? r : remove_path(host, MACHINE_FOLDER, error);
}

int machine_release_engine(const MachineHost *host, Error *error) {
        return host->services->is_active(host->services->userdata, CONTAINERS_UNIT)
                       ? start(host, CONTAINERS_UNIT, error)
                       : 0;
}

int machine_recover(const MachineHost *host, Error *error) {
        const char *path = settings_files[SETTINGS_STORE];
        _cleanup_free_ char *full = str_printf("%s%s", host->root, path);
        _cleanup_buffer_ Buffer before = BUFFER_INIT, once = BUFFER_INIT;
        int r = full ? file_read(full, FILE_SMALL_MAX, &before, error) : -ENOMEM;

        if (r < 0)
                return r;
        r = buffer_printf(&once, "%sETCD_FORCE_NEW_CLUSTER=true\n", buffer_string(&before) ?: "");
        if (r >= 0)
                r = write_file(host, path, 0644, buffer_slice(&once), error);
        if (r < 0)
                return r;
        r = start(host, STORE_UNIT, error);
        /* for one start only: a second one would forget members that have joined meanwhile */
        if (write_file(host, path, 0644, buffer_slice(&before), r < 0 ? NULL : error) < 0)
                return r < 0 ? r : -EIO;
        return r;
}
