/*
 * Makes the WireGuard link, and sets it up with wg. wireguard-go is started as a daemon, and is no child of ours. We keep an idle
 * connection to its control socket, and so learn of its end also if an earlier engine started it.
 */
#include "containers/network/wireguard.h"

#include <arpa/inet.h>
#include <errno.h>
#include <ifaddrs.h>
#include <stdio.h>
#include <sys/stat.h>

#include "containers/network/rules.h"
#include "containers/network/subnet.h"
#include "containers/network/wireguard-plan.h"
#include "os/file.h"
#include "os/link.h"
#include "os/run-program.h"
#include "os/unix-socket.h"

#define ROUTES "/proc/thread-self/net/route"
#define CONTROL_FOLDER "/var/run/wireguard"

enum { PROGRAM_SEC = 10, ROUTES_MAX = 256 * 1024 * 1024, WG_SET_WORDS = 3 };

/* How long a new peer has to begin the handshake. That is more than a round trip, and less than TCP waits for its first answer. */
enum { PEERS_TURN_MSEC = 500 };

typedef struct Watch {
        uv_poll_t poll;
        int fd;
} Watch;

struct WireGuard {
        const WireGuardSettings *settings;
        char link[LINK_NAME_MAX + 1];
        char key[CLUSTER_KEY_LENGTH + 1];
        Watch *watch;     /* NULL: there is no wireguard-go */
        StringList later; /* the call of wg that `timer` waits for */
        uv_timer_t timer;
};

int wireguard_new(const WireGuardSettings *settings, WireGuard **ret, Error *error) {
        struct stat namespace;
        WireGuard *wireguard;

        if (stat(CLUSTER_NAMESPACE_FILE, &namespace) < 0)
                return error_set_errno(error, -errno, "cannot look at the engine's network namespace");
        wireguard = calloc(1, sizeof(*wireguard));
        if (!wireguard)
                return -ENOMEM;
        wireguard->settings = settings;
        (void)uv_timer_init(settings->loop, &wireguard->timer);
        wireguard->timer.data = wireguard;
        (void)snprintf(wireguard->link, sizeof(wireguard->link), "%s", cluster_tunnel_link(namespace.st_ino).name);
        *ret = wireguard;
        return 0;
}

const char *wireguard_key(const WireGuard *wireguard) {
        return wireguard->key;
}

const char *wireguard_link(const WireGuard *wireguard) {
        return wireguard->link;
}

const char *wireguard_kind(const WireGuard *wireguard) {
        return wireguard->watch ? "wireguard-go" : "kernel";
}

static int run_wg(const char *const *argv, Slice input, Buffer *output, Error *error) {
        int r = run_program_with(&(RunProgram){.argv = argv, .input = input, .out = -1, .seconds = PROGRAM_SEC}, output,
                                 error);

        return r == -ENOENT ? error_set(error, r, "the program wg is missing: install the package wireguard-tools") : r;
}

static int load_key(WireGuard *wireguard, Error *error) {
        const char *path = wireguard->settings->key_file;
        _cleanup_buffer_ Buffer private = BUFFER_INIT, public = BUFFER_INIT;
        int r;

        if (wireguard->key[0])
                return 0;
        r = file_read(path, FILE_SMALL_MAX, &private, NULL);
        if (r == -ENOENT)
                r = run_wg((const char *[]){"wg", "genkey", NULL}, (Slice){0}, &private, error)
                            ?: file_replace(path, 0600, buffer_slice(&private), true, error);
        else if (r < 0)
                return error_set_errno(error, r, "cannot read %s", path);
        if (r < 0)
                return r;
        r = run_wg((const char *[]){"wg", "pubkey", NULL}, buffer_slice(&private), &public, error);
        if (r < 0)
                return r == -EIO ? error_prefix(error, r,
                                                "cannot use the key in %s (if you remove it, a new one is made)", path)
                                 : r;
        (void)snprintf(wireguard->key, sizeof(wireguard->key), "%s", buffer_string(&public) ?: "");
        return 0;
}

/* ---- wireguard-go ---- */

static void on_watch_closed(uv_handle_t *handle) {
        Watch *watch = container_of((uv_poll_t *)handle, Watch, poll);

        (void)close(watch->fd);
        free(watch);
}

static void stop_watching(WireGuard *wireguard) {
        if (wireguard->watch)
                uv_close((uv_handle_t *)&take_ptr(wireguard->watch)->poll, on_watch_closed);
}

/* We ask nothing, so only the end of the connection can be read. */
static void on_program_ended(uv_poll_t *poll, int status, int events) {
        WireGuard *wireguard = poll->data;

        (void)status;
        (void)events;
        stop_watching(wireguard);
        wireguard->settings->lost(wireguard->settings->userdata);
}

/* Does nothing if no wireguard-go serves the link. */
static void watch_program(WireGuard *wireguard) {
        _cleanup_free_ char *path = str_printf(CONTROL_FOLDER "/%s.sock", wireguard->link);
        _cleanup_close_ int fd = path && !wireguard->watch ? unix_socket_connect(path) : -1;
        _cleanup_free_ Watch *watch = calloc(1, sizeof(*watch));

        if (fd < 0 || !watch || uv_poll_init(wireguard->settings->loop, &watch->poll, fd) < 0)
                return;
        watch->fd = take_fd(fd);
        watch->poll.data = wireguard;
        (void)uv_poll_start(&watch->poll, UV_READABLE, on_program_ended);
        wireguard->watch = take_ptr(watch);
}

/* It returns once the link and the control socket are there. */
static int start_program(WireGuard *wireguard, Error *error) {
        static const char *const environment[] = {"WG_I_PREFER_BUGGY_USERSPACE_TO_POLISHED_KMOD=1", NULL};
        RunProgram program = {.argv = (const char *[]){"wireguard-go", wireguard->link, NULL},
                              .environment = environment,
                              .seconds = PROGRAM_SEC,
                              .new_session = true};
        _cleanup_buffer_ Buffer said = BUFFER_INIT;
        Slice line;
        int r;

        if (!run_program_is_there("wireguard-go"))
                return error_set(error, -ENOENT, "this kernel has no WireGuard: install the package wireguard-go");
        if (access("/dev/net/tun", R_OK | W_OK) < 0)
                return error_set_errno(error, -errno,
                                       "this kernel has no WireGuard, and wireguard-go needs /dev/net/tun");
        r = wireguard->settings->find_group(wireguard->settings->userdata, &program.cgroup_fds, &program.n_cgroup_fds,
                                            error);
        if (r < 0)
                return r;
        r = run_program_with(&program, &said, error);
        line = slice_trim(buffer_text(&said));
        return r < 0 && line.length > 0 ? error_prefix(error, r, "%.*s", (int)line.length, line.data) : r;
}

/* ---- the link ---- */

/* wireguard-go binds its port only when the link comes up, and tells nobody if that fails. */
static int check_port(unsigned port, Error *error) {
        const struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons((uint16_t)port)};
        _cleanup_close_ int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);

        if (fd >= 0 && bind(fd, (const struct sockaddr *)&address, sizeof(address)) < 0 && errno == EADDRINUSE)
                return error_set(error, -EADDRINUSE,
                                 "another program uses UDP port %u, which the tunnel needs. Stop that program, or "
                                 "choose another "
                                 "port with `faering cluster network --port PORT`",
                                 port);
        return 0;
}

static int make_link(WireGuard *wireguard, Error *error) {
        int r;

        stop_watching(wireguard);
        r = link_add_wireguard(wireguard->link, NULL);
        if (r == -EOPNOTSUPP)
                return start_program(wireguard, error);
        return r < 0 ? error_set_errno(error, r, "cannot create the WireGuard link %s", wireguard->link) : 0;
}

static void free_addresses(struct ifaddrs **list) {
        if (*list)
                freeifaddrs(*list);
}

/* 0: it is not of IPv4. */
static uint32_t address_of(const struct ifaddrs *one) {
        struct sockaddr_in address;

        if (!one->ifa_addr || one->ifa_addr->sa_family != AF_INET)
                return 0;
        memcpy(&address, one->ifa_addr, sizeof(address));
        return ntohl(address.sin_addr.s_addr);
}

/* A new address comes before the old one goes, because a link without addresses loses its routes. */
static int set_route(const WireGuard *wireguard, const ClusterDocument *document, Error *error) {
        _cleanup_(free_addresses) struct ifaddrs *addresses = NULL;
        char own[ADDRESS_TEXT], room[ADDRESS_TEXT];
        int r;

        (void)cluster_address_format(document->own, own);
        r = link_add_address(wireguard->link, own, error)
                    ?: link_add_route(wireguard->link, document->range, NULL, own, error);
        if (r < 0 || getifaddrs(&addresses) < 0)
                return r;
        for (const struct ifaddrs *one = addresses; one; one = one->ifa_next)
                if (str_equals(one->ifa_name, wireguard->link) && address_of(one) != 0 &&
                    address_of(one) != document->own)
                        (void)link_remove_address(wireguard->link, cluster_address_format(address_of(one), room));
        return 0;
}

static int begin_wg_set(const WireGuard *wireguard, StringList *argv) {
        return string_list_add(argv, "wg") ?: string_list_add(argv, "set") ?: string_list_add(argv, wireguard->link);
}

/* A failure only delays the handshake, since the other machine repeats its own. */
static void on_our_turn(uv_timer_t *timer) {
        const WireGuard *wireguard = timer->data;

        (void)run_wg((const char *const *)wireguard->later.items, (Slice){0}, NULL, NULL);
}

/* Takes the words of `argv`. It replaces a call that still waits, which might bring back a peer that is removed by now. */
static void set_later(WireGuard *wireguard, StringList *argv) {
        string_list_deinit(&wireguard->later);
        wireguard->later = *argv;
        *argv = (StringList){0};
        (void)uv_timer_stop(&wireguard->timer);
        if (wireguard->later.length == WG_SET_WORDS)
                return;
        uv_update_time(wireguard->settings->loop); /* the programs that we have run took time */
        (void)uv_timer_start(&wireguard->timer, on_our_turn, PEERS_TURN_MSEC, 0);
}

static int set_peers(WireGuard *wireguard, const ClusterDocument *document, Error *error) {
        _cleanup_string_list_ StringList argv = {0}, later = {0};
        _cleanup_buffer_ Buffer dump = BUFFER_INIT, private = BUFFER_INIT;
        int r = run_wg((const char *[]){"wg", "show", wireguard->link, "dump", NULL}, (Slice){0}, &dump, error);

        if (r < 0)
                return r;
        if (begin_wg_set(wireguard, &argv) < 0 || begin_wg_set(wireguard, &later) < 0 || !buffer_string(&dump))
                return -ENOMEM;
        /* The key is passed as input: some distributions let wg read files only in /etc/wireguard. */
        if (!memmem(buffer_string(&dump), strcspn(buffer_string(&dump), "\n"), wireguard->key, CLUSTER_KEY_LENGTH)) {
                r = file_read(wireguard->settings->key_file, FILE_SMALL_MAX, &private, error)
                            ?: string_list_add(&argv, "private-key") ?: string_list_add(&argv, "/proc/self/fd/0");
                if (r < 0)
                        return r;
        }
        r = wireguard_plan_peers(document, wireguard->key, buffer_text(&dump), &argv, &later);
        if (r < 0)
                return r;
        set_later(wireguard, &later);
        if (argv.length == WG_SET_WORDS)
                return 0;
        r = string_list_contains(&argv, "listen-port") ? check_port(document->port, error) : 0;
        return r < 0 ? r : run_wg((const char *const *)argv.items, buffer_slice(&private), NULL, error);
}

/* The link has only one route. False: it has none. */
static bool find_route(const WireGuard *wireguard, char ret[static SUBNET_TEXT]) {
        _cleanup_buffer_ Buffer routes = BUFFER_INIT;

        return file_read(ROUTES, ROUTES_MAX, &routes, NULL) >= 0 &&
               subnet_find_route(buffer_slice(&routes), wireguard->link, ret);
}

bool wireguard_is_routed(const WireGuard *wireguard, const ClusterDocument *document) {
        char range[SUBNET_TEXT];

        return find_route(wireguard, range) && str_equals(range, document->range);
}

const char *wireguard_find_fault(const WireGuard *wireguard, const ClusterDocument *document) {
        char own[ADDRESS_TEXT];
        LinkState state;

        if (link_look(wireguard->link, &state) < 0)
                return "the tunnel was gone";
        if (!state.is_up)
                return "the tunnel was down";
        if (state.mtu != document->mtu)
                return "the tunnel had another MTU";
        if (!link_has_address(wireguard->link, cluster_address_format(document->own, own)))
                return "the tunnel had lost its address";
        return wireguard_is_routed(wireguard, document) ? NULL : "the tunnel had lost its route";
}

int wireguard_apply(WireGuard *wireguard, const ClusterDocument *document, Error *error) {
        char range[SUBNET_TEXT];
        int r = load_key(wireguard, error);

        if (r < 0)
                return r;
        if (!link_exists(wireguard->link))
                r = make_link(wireguard, error);
        else if (find_route(wireguard, range) && !str_equals(range, document->range))
                r = link_remove_route(wireguard->link, range, error);
        if (r < 0)
                return r;
        watch_program(wireguard);
        link_disable_ipv6(wireguard->link);
        /* The MTU comes last: a new wireguard-go sets one of its own, at some time before it first answers wg. */
        return link_set_up(wireguard->link, error)
                       ?: set_route(wireguard, document, error)
                       ?: set_peers(wireguard, document, error)
                       ?: link_set_mtu(wireguard->link, document->mtu, error);
}

void wireguard_remove(WireGuard *wireguard) {
        char path[sizeof(CONTROL_FOLDER "/.sock") + LINK_NAME_MAX];

        stop_watching(wireguard);
        (void)uv_timer_stop(&wireguard->timer);
        (void)link_remove(wireguard->link, NULL);
        (void)snprintf(path, sizeof(path), CONTROL_FOLDER "/%s.sock", wireguard->link);
        (void)unlink(path);
}

static void on_timer_closed(uv_handle_t *handle) {
        free(handle->data);
}

WireGuard *wireguard_free(WireGuard *wireguard) {
        if (!wireguard)
                return NULL;
        stop_watching(wireguard);
        string_list_deinit(&wireguard->later);
        uv_close((uv_handle_t *)&wireguard->timer, on_timer_closed);
        return NULL;
}

/* ---- the range ---- */

static int refuse_range(const ClusterDocument *document, const char *what, const char *text, Slice link, Error *error) {
        return error_set(
                error, -EADDRINUSE,
                "the cluster network's range %s overlaps this machine's %s %s on %.*s. Choose another range with "
                "`faering cluster network --range CIDR`",
                document->range, what, text, (int)link.length, link.data);
}

int wireguard_check_range(const ClusterDocument *document, Error *error) {
        _cleanup_(free_addresses) struct ifaddrs *addresses = NULL;
        _cleanup_buffer_ Buffer routes = BUFFER_INIT;
        char text[SUBNET_TEXT];
        Slice link;
        int r = file_read(ROUTES, ROUTES_MAX, &routes, error);

        if (r < 0)
                return r;
        if (subnet_find_overlap(buffer_slice(&routes), document->first, document->prefix, RULES_CLUSTER_LINKS, &link,
                                text))
                return refuse_range(document, "route to", text, link, error);
        if (getifaddrs(&addresses) < 0)
                return error_set_errno(error, -errno, "cannot list this machine's addresses");
        for (const struct ifaddrs *one = addresses; one; one = one->ifa_next)
                if ((address_of(one) ^ document->first) >> (32 - document->prefix) == 0 &&
                    !str_starts_with(one->ifa_name, RULES_CLUSTER_LINKS))
                        return refuse_range(document, "address", cluster_address_format(address_of(one), text),
                                            slice_from(one->ifa_name), error);
        return 0;
}
