/* The daemons' files of settings, which systemd reads as EnvironmentFile=. Of two lines for one variable the later one counts. */
#include <errno.h>

#include "base/duration.h"
#include "base/encode.h"
#include "base/vote-only.h"
#include "cluster/rules/machine.h"
#include "net/url.h"

#define HEAD "# Written by \"faering cluster\"; \"faering cluster leave\" removes it.\n"
#define ADDED "# Added by \"faering cluster secure\". These settings override the ones above.\n"
#define STORE_CERTIFICATES                                                                                             \
        "ETCD_CERT_FILE=" MACHINE_CERTIFICATE "\nETCD_KEY_FILE=" MACHINE_KEY                                           \
        "\nETCD_TRUSTED_CA_FILE=" MACHINE_AUTHORITY "\nETCD_PEER_CERT_FILE=" MACHINE_CERTIFICATE                       \
        "\nETCD_PEER_KEY_FILE=" MACHINE_KEY "\nETCD_PEER_TRUSTED_CA_FILE=" MACHINE_AUTHORITY "\n"
#define MEMBER_CERTIFICATES STORE_CERTIFICATES "ETCD_PEER_CERT_ALLOWED_HOSTNAME=" AUTHORITY_VOTER_HOST "\n"
#define FLEET_CERTIFICATES                                                                                             \
        "FLEET_CERT_FILE=" MACHINE_CERTIFICATE "\nFLEET_KEY_FILE=" MACHINE_KEY "\nFLEET_CA_FILE=" MACHINE_AUTHORITY "\n"
#define LOOPBACK_URLS "http://127.0.0.1:2379,http://127.0.0.1:4001"

static int write_text(System *system, const char *path, Buffer *text, Error *error) {
        if (buffer_failed(text) < 0 || !buffer_string(text))
                return -ENOMEM;
        return system_write(system, path, 0644, buffer_string(text), error);
}

/* A file that is not there is empty. */
static int read_text(System *system, const char *path, Buffer *ret, Error *error) {
        _cleanup_free_ char *text = NULL;
        int r = system_read(system, path, &text, error);

        if (r < 0)
                return r == -ENOENT ? 0 : r;
        r = text_normalize(slice_from(text), ret, error);
        if (r < 0)
                return error_prefix(error, r, "%s", path);
        return buffer_length(ret) == 0 || buffer_data(ret)[buffer_length(ret) - 1] == '\n'
                       ? 0
                       : buffer_append_byte(ret, '\n');
}

/* ---- of a new machine ---- */

static int write_store(System *system, const MachineSetup *setup, const Identity *identity, Error *error) {
        const AddressUrl client = address_url(identity->address, CLIENT_PORT);
        const AddressUrl peer = address_url(identity->address, PEER_PORT);
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        char cluster[MACHINE_NAME_MAX + 1];
        int r = authority_read_name(slice_from(setup->trusted), cluster, error);

        if (r < 0)
                return r;
        (void)buffer_printf(&text, HEAD "ETCD_NAME=%s\nETCD_INITIAL_CLUSTER=%s\n", identity->name, setup->members);
        if (identity->role == MACHINE_WORKER) /* a proxy for this machine's programs, which shows its certificate */
                (void)buffer_append_string(&text, "ETCD_PROXY=on\nETCD_LISTEN_CLIENT_URLS=" LOOPBACK_URLS
                                                  "\n" STORE_CERTIFICATES);
        else
                (void)buffer_printf(&text,
                                    "ETCD_LISTEN_CLIENT_URLS=%s," LOOPBACK_URLS "\n"
                                    "ETCD_ADVERTISE_CLIENT_URLS=%s\n"
                                    "ETCD_LISTEN_PEER_URLS=%s\n"
                                    "ETCD_INITIAL_ADVERTISE_PEER_URLS=%s\n"
                                    "ETCD_INITIAL_CLUSTER_STATE=%s\n"
                                    "ETCD_INITIAL_CLUSTER_TOKEN=%s\n"
                                    "FAERING_STORE_ODD_VOTERS=true\n" MEMBER_CERTIFICATES,
                                    client.text, client.text, peer.text, peer.text, setup->joins ? "existing" : "new",
                                    cluster);
        return write_text(system, MACHINE_STORE_SETTINGS, &text, error);
}

/* It sets no agent_ttl, which would override the user's own in a cloud-config or in fleet.conf. */
static int write_fleet(System *system, const MachineSetup *setup, const Identity *identity, Error *error) {
        const char *failover = setup->joins ? setup->failover : "quick";
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        (void)buffer_printf(&text, HEAD "FLEET_PUBLIC_IP=%s\n" FLEET_CERTIFICATES, identity->address);
        if (failover)
                (void)buffer_printf(&text, "FLEET_FAILOVER=%s\n", failover);
        if (system_has_address(system, identity->address)) /* a worker behind NAT does not */
                (void)buffer_printf(&text, "FLEET_SERVE_LOGS=%s\n", address_url(identity->address, FLEET_PORT).text);
        if (identity->role == MACHINE_WORKER) /* it may not write what the engine does */
                (void)buffer_append_string(&text, "FLEET_DISABLE_ENGINE=true\n");
        return write_text(system, MACHINE_FLEET_SETTINGS, &text, error);
}

static int write_join(System *system, const Identity *identity, Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        if (identity->role == MACHINE_WORKER)
                return 0;
        (void)buffer_printf(&text, HEAD "FAERING_JOIN_LISTEN=%s\n", address_url(identity->address, JOIN_PORT).text);
        return write_text(system, MACHINE_JOIN_SETTINGS, &text, error);
}

/* The engine finds the machine's certificate itself. Workers serve no images: where no registry answers, a machine believes
 * another's word for what a name stands for. */
static int write_engine(System *system, const Identity *identity, Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        (void)buffer_append_string(&text, HEAD "FAERING_CONTAINERS_STORE_AT_GATEWAY=true\n");
        if (identity->role != MACHINE_WORKER)
                (void)buffer_printf(&text, "FAERING_CONTAINERS_SERVE_IMAGES=%s\n",
                                    address_url(identity->address, IMAGES_PORT).text);
        return write_text(system, MACHINE_ENGINE_SETTINGS, &text, error);
}

int settings_write(System *system, const MachineSetup *setup, const Identity *identity, Error *error) {
        int r = write_store(system, setup, identity, error);

        if (r < 0)
                return r;
        r = write_fleet(system, setup, identity, error);
        if (r < 0)
                return r;
        r = setup->only_votes ? settings_set_vote_only(system, error) : 0;
        if (r < 0)
                return r;
        r = write_join(system, identity, error);
        return r < 0 ? r : write_engine(system, identity, error);
}

/* ---- beside the user's own settings ---- */

/* Puts `lines` in place of what was added before. Without any, the file is as the user had it. */
static int replace_added(System *system, const char *path, const char *lines, Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        const char *added;
        int r = read_text(system, path, &text, error);

        if (r < 0)
                return r;
        added = strstr(text_of(&text), ADDED);
        if (added)
                buffer_truncate(&text, (size_t)(added - buffer_data(&text)));
        if (*lines)
                (void)buffer_printf(&text, ADDED "%s", lines);
        if (buffer_length(&text) == 0 && buffer_failed(&text) == 0)
                return system_remove(system, path, error);
        return write_text(system, path, &text, error);
}

int settings_add_certificates(System *system, const Identity *identity, Error *error) {
        _cleanup_free_ char *lines =
                str_printf("ETCD_NAME=%s\nFAERING_STORE_ODD_VOTERS=true\n" MEMBER_CERTIFICATES, identity->name);
        int r = lines ? replace_added(system, MACHINE_STORE_SETTINGS, lines, error) : -ENOMEM;

        if (r < 0)
                return r;
        r = replace_added(system, MACHINE_FLEET_SETTINGS, FLEET_CERTIFICATES, error);
        return r < 0 ? r : write_join(system, identity, error);
}

int settings_drop_certificates(System *system, Error *error) {
        int r = replace_added(system, MACHINE_STORE_SETTINGS, "", error);

        if (r < 0)
                return r;
        r = replace_added(system, MACHINE_FLEET_SETTINGS, "", error);
        return r < 0 ? r : system_remove(system, MACHINE_JOIN_SETTINGS, error);
}

/* ---- changing single variables ---- */

/* Sets a variable in the text of a file: in its lines, or else in a new one at the end. */
static int set_variable(Buffer *text, const char *name, const char *value) {
        _cleanup_buffer_ Buffer changed = BUFFER_INIT;
        Slice rest = slice_from(text_of(text)), line;
        const size_t length = strlen(name);
        bool is_set = false;

        while (slice_split(&rest, '\n', &line) && rest.data) {
                if (line.length > length && memcmp(line.data, name, length) == 0 && line.data[length] == '=') {
                        (void)buffer_printf(&changed, "%s=%s\n", name, value);
                        is_set = true;
                } else {
                        (void)buffer_printf(&changed, "%.*s\n", (int)line.length, line.data);
                }
        }
        if (!is_set)
                (void)buffer_printf(&changed, "%s=%s\n", name, value);
        if (buffer_failed(&changed) < 0)
                return -ENOMEM;
        buffer_clear(text);
        return buffer_append(text, buffer_data(&changed), buffer_length(&changed));
}

/* The value that counts, without quotes; data NULL: the variable is not set. */
static Slice find_variable(Buffer *text, const char *name) {
        Slice rest = slice_from(text_of(text)), line, value = {NULL, 0};
        const size_t length = strlen(name);

        while (slice_split(&rest, '\n', &line))
                if (line.length > length && memcmp(line.data, name, length) == 0 && line.data[length] == '=')
                        value = slice_trim((Slice){line.data + length + 1, line.length - length - 1});
        if (value.length >= 2 && strchr("\"'", value.data[0]))
                value = (Slice){value.data + 1, value.length - 2};
        return value;
}

/* The engine starts before fleet, which otherwise keeps the mark. */
int settings_set_vote_only(System *system, Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        int r = read_text(system, MACHINE_FLEET_SETTINGS, &text, error);

        if (r < 0)
                return r;
        r = set_variable(&text, VOTE_ONLY_VARIABLE, "true");
        if (r < 0)
                return r;
        r = write_text(system, MACHINE_FLEET_SETTINGS, &text, error);
        return r < 0 ? r : system_write(system, VOTE_ONLY_MARK_PATH, 0644, "", error);
}

/* The machine that joins may run version 0.4.0, whose fleet does not start with a time such as 1min. */
static char *spell_failover(Slice value) {
        Usec length;

        if (str_parse_duration(value, &length) == 0 || duration_parse(value, &length) < 0)
                return slice_dup(value);
        return str_printf("%llums", (unsigned long long)(length / USEC_PER_MSEC));
}

int settings_read_failover(System *system, char **ret, Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        Slice value;
        int r = read_text(system, MACHINE_FLEET_SETTINGS, &text, error);

        if (r < 0)
                return r;
        value = find_variable(&text, "FLEET_FAILOVER");
        *ret = value.length > 0 ? spell_failover(value) : NULL;
        return value.length > 0 && !*ret ? -ENOMEM : 0;
}

/* Loopback, "any address", names, and further addresses that the machine still has are the user's choice, and stay. */
static bool is_earlier_address(System *system, const Self *self, const char *host) {
        char usual[MACHINE_ADDRESS_MAX];

        return machine_address_check(host, usual, NULL) >= 0 &&
               (str_equals(usual, self->identity.address) || !system_has_address(system, usual));
}

static int move_urls(System *system, const Self *self, Buffer *text, const char *name) {
        _cleanup_buffer_ Buffer moved = BUFFER_INIT;
        Slice rest = find_variable(text, name), part;

        if (rest.length == 0)
                return 0;
        while (slice_split(&rest, ',', &part)) {
                _cleanup_free_ char *before = slice_dup(slice_trim(part));
                char after[URL_TEXT_MAX] = "";
                Url url;

                if (!before)
                        return -ENOMEM;
                if (url_parse(before, 0, &url, NULL) >= 0 && is_earlier_address(system, self, url.host)) {
                        TEXT_COPY(url.host, self->own.address);
                        url_format(&url, after);
                }
                (void)buffer_printf(&moved, "%s%s", buffer_length(&moved) > 0 ? "," : "", *after ? after : before);
        }
        return buffer_failed(&moved) ?: set_variable(text, name, text_of(&moved));
}

/* A member that has data does not use its list of first members, but checks that it is in it. */
static int move_member(Buffer *text, const Self *self) {
        const AddressUrl url = address_url(self->own.address, PEER_PORT);
        _cleanup_free_ char *members = str_printf("%s=%s", self->own.name, url.text);
        int r = members ? set_variable(text, "ETCD_INITIAL_CLUSTER", members) : -ENOMEM;

        if (r < 0)
                return r;
        /* without its data it must not begin a cluster of its own from that list */
        r = set_variable(text, "ETCD_INITIAL_CLUSTER_STATE", "existing");
        return r < 0 ? r : set_variable(text, "ETCD_INITIAL_ADVERTISE_PEER_URLS", url.text);
}

/* If fleet still answered at the old address, other machines would take this one for a copy of a machine that runs there. */
static int move_fleet(Buffer *text, const Self *self) {
        int r = set_variable(text, "FLEET_PUBLIC_IP", self->own.address);

        if (r < 0 || find_variable(text, "FLEET_SERVE_LOGS").data)
                return r;
        return set_variable(text, "FLEET_SERVE_LOGS", address_url(self->own.address, FLEET_PORT).text);
}

static int move_file(System *system, const Self *self, const char *path, Error *error) {
        static const char *const names[] = {"ETCD_LISTEN_CLIENT_URLS", "ETCD_ADVERTISE_CLIENT_URLS",
                                            "ETCD_LISTEN_PEER_URLS",   "ETCD_LISTEN_METRICS_URLS",
                                            "FAERING_JOIN_LISTEN",     "FAERING_CONTAINERS_SERVE_IMAGES",
                                            "FLEET_SERVE_LOGS"};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        int r = read_text(system, path, &text, error);

        if (r < 0 || buffer_length(&text) == 0)
                return r;
        for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
                r = move_urls(system, self, &text, names[i]);
                if (r < 0)
                        return r;
        }
        if (str_equals(path, MACHINE_FLEET_SETTINGS))
                r = move_fleet(&text, self);
        else if (str_equals(path, MACHINE_STORE_SETTINGS) && self->own.role == MACHINE_VOTER)
                r = move_member(&text, self);
        return r < 0 ? r : write_text(system, path, &text, error);
}

int settings_move(System *system, const Self *self, Error *error) {
        static const char *const paths[] = {MACHINE_STORE_SETTINGS, MACHINE_FLEET_SETTINGS, MACHINE_JOIN_SETTINGS,
                                            MACHINE_ENGINE_SETTINGS};

        for (size_t i = 0; i < ARRAY_SIZE(paths); i++) {
                int r = move_file(system, self, paths[i], error);

                if (r < 0)
                        return r;
        }
        return 0;
}

int settings_point_proxy(System *system, const Roster *roster, Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT, members = BUFFER_INIT;
        int r = read_text(system, MACHINE_STORE_SETTINGS, &text, error);

        if (r < 0)
                return r;
        roster_foreach (machine, roster)
                if (machine->role == MACHINE_VOTER && *machine->name)
                        (void)buffer_printf(&members, "%s%s=%s/v2", buffer_length(&members) > 0 ? "," : "",
                                            machine->name, address_url(machine->address, CLIENT_PORT).text);
        if (buffer_length(&members) == 0)
                return buffer_failed(&members);
        r = set_variable(&text, "ETCD_INITIAL_CLUSTER", text_of(&members));
        return r < 0 ? r : write_text(system, MACHINE_STORE_SETTINGS, &text, error);
}
