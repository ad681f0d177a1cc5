/*
 * Makes HAProxy run the configuration that the routes lead to. Each configuration has a folder that is named by its digest,
 * and a link points at the one in force; the unit waits for that link. HAProxy tells the digest that it runs, so a task
 * that was cut short is simply done again. The digest leaves out the instances and what the certificates
 * contain, since these change without a reload.
 */
#include <errno.h>
#include <netinet/in.h>
#include <openssl/sha.h>
#include <pwd.h>
#include <signal.h>
#include <sys/socket.h>

#include "base/encode.h"
#include "base/json.h"
#include "base/secret.h"
#include "base/text.h"
#include "fleet/entrance/rules/haproxy.h"
#include "fleet/entrance/rules/host.h"
#include "fleet/entrance/rules/settings.h"
#include "fleet/entrance/task.h"
#include "os/file.h"
#include "os/folder.h"
#include "os/run-program.h"

#define CURRENT ENTRANCE_HOME "/current"
#define JAIL ENTRANCE_HOME "/" HAPROXY_JAIL

enum {
        MARK_BYTES = 8,
        MARK_SIZE = 2 * MARK_BYTES + 1,
        NOBODY = 65534,
        LOAD_SECONDS = 20,
        LOAD_MSEC_PER_ROUTE = 100,
        RELEASE_SECONDS = 5,
        POLL_USEC = 20000,
};

/* ---- HAProxy's sockets ---- */

/* False: HAProxy does not run. */
static bool ask_mark(char mark[static MARK_SIZE]) {
        static const char label[] = "\ndescription: ";
        _cleanup_buffer_ Buffer answer = BUFFER_INIT;
        const bool runs = entrance_task_command(ENTRANCE_STATS_SOCKET, "show info\n", &answer) >= 0;
        const char *found = strstr(text_of(&answer), label);

        text_copy(mark, MARK_SIZE, found ? found + strlen(label) : "");
        return runs;
}

/* ---- this machine ---- */

static bool is_taken(uint16_t port) {
        const struct sockaddr_in four = {.sin_family = AF_INET, .sin_port = htons(port)};
        const struct sockaddr_in6 six = {.sin6_family = AF_INET6, .sin6_port = htons(port)};

        for (int is_six = 0; is_six <= 1; is_six++) {
                _cleanup_close_ int fd = socket(is_six ? AF_INET6 : AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

                if (fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int)) == 0 &&
                    (is_six ? bind(fd, (const struct sockaddr *)&six, sizeof(six))
                            : bind(fd, (const struct sockaddr *)&four, sizeof(four))) < 0 &&
                    errno == EADDRINUSE)
                        return true;
        }
        return false;
}

static int check_ports(Error *error) {
        static const uint16_t ports[] = {80, 443};

        for (size_t i = 0; i < ARRAY_SIZE(ports); i++)
                if (is_taken(ports[i]))
                        return error_set(error, -EADDRINUSE, "another program has port %u; \"ss -ltnp\" there names it",
                                         ports[i]);
        return 0;
}

/* HAProxy would refuse the whole configuration for one TCP port that it cannot get. A port that a unit reserves counts as
 * taken, or HAProxy would get it while that unit restarts. One that sshd wants counts so even if HAProxy has it, and is
 * then added to `yielded`. Fills `taken`, and the result's arrays. */
static int sort_ports(const json_t *routes, const json_t *reserved, json_t *taken, json_t *yielded, json_t *result) {
        _cleanup_buffer_ Buffer own = BUFFER_INIT;
        const json_t *route;
        size_t i;

        (void)entrance_task_command(ENTRANCE_STATS_SOCKET, "show backend\n", &own);
        json_array_foreach (routes, i, route) {
                const char *host = json_text(route, "host"), *list = "ports";
                const uint16_t port = entrance_host_port(host);
                const bool is_own = slice_find_word(buffer_text(&own), '\n', slice_from(host)) >= 0;
                json_t *sshd = json_object_get(json_object_get(result, "sshdPorts"), host);

                if (port == 0)
                        continue;
                if (sshd && is_own && json_object_set(yielded, host, sshd) < 0)
                        return -ENOMEM;
                if (sshd || (!is_own && (json_object_get(reserved, host) || is_taken(port)))) {
                        list = "takenPorts";
                        if (json_object_set_new(taken, host, json_true()) < 0)
                                return -ENOMEM;
                }
                if (!json_object_get(result, list) && json_object_set_new(result, list, json_array()) < 0)
                        return -ENOMEM;
                if (json_array_append_new(json_object_get(result, list), json_integer(port)) < 0)
                        return -ENOMEM;
        }
        return 0;
}

static int prepare_site(HaproxySite *site, Error *error) {
        const struct passwd *user = getpwnam("haproxy");
        _cleanup_close_ int probe = socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0);
        int r = file_make_folder(ENTRANCE_HOME, 0700, error) ?: file_make_folder(JAIL, 0500, error);

        if (r < 0)
                return r;
        site->has_ipv6 = probe >= 0;
        site->uid = user ? user->pw_uid : NOBODY;
        site->gid = user ? user->pw_gid : NOBODY;
        if (chown(JAIL, site->uid, site->gid) == 0)
                return 0;
        if (errno != EINVAL)
                return error_set_errno(error, -errno, "cannot give " JAIL " to HAProxy's user");
        site->uid = site->gid = 0; /* a user namespace with a single user, who is not root outside */
        return 0;
}

/* ---- files ---- */

static int make_mark(HaproxySite site, char mark[static MARK_SIZE], Error *error) {
        _cleanup_buffer_ Buffer hex = BUFFER_INIT;
        uint8_t digest[SHA256_DIGEST_LENGTH];
        _cleanup_free_ char *text = NULL;
        json_auto_t *files = NULL;
        int r;

        site.folder = site.mark = "";
        site.is_outline = true;
        r = haproxy_configure(&site, &files, error);
        if (r < 0)
                return r;
        text = json_dumps(files, JSON_COMPACT);
        if (!text || !SHA256((const uint8_t *)text, strlen(text), digest) || encode_hex(&hex, digest, MARK_BYTES) < 0)
                return -ENOMEM;
        text_copy(mark, MARK_SIZE, text_of(&hex));
        return 0;
}

static int commit_certificate(const char *path, const char *text, Error *error) {
        _cleanup_secret_ Buffer line = BUFFER_INIT, answer = BUFFER_INIT;

        if (buffer_printf(&line, "set ssl cert %s <<\n%s\n", path, text) < 0)
                return -ENOMEM;
        (void)entrance_task_command(ENTRANCE_STATS_SOCKET, text_of(&line), &answer);
        buffer_clear(&line);
        if (buffer_printf(&line, "commit ssl cert %s\n", path) < 0)
                return -ENOMEM;
        (void)entrance_task_command(ENTRANCE_STATS_SOCKET, text_of(&line), &answer);
        if (!strstr(text_of(&answer), "\nSuccess!"))
                return error_set(error, -EIO, "HAProxy has not taken a new certificate: %.*s",
                                 (int)strcspn(text_of(&answer), "\n"), text_of(&answer));
        return 0;
}

/* Writes the files that differ. If HAProxy already runs this configuration, those are what the digest leaves out: it has
 * them when it starts again, even while fleet is away. A certificate's file then changes only after HAProxy has taken it. */
static int write_files(const HaproxySite *site, bool is_running, Error *error) {
        json_auto_t *files = NULL;
        const json_t *content;
        const char *name;
        int r = haproxy_configure(site, &files, error);

        if (r < 0)
                return r;
        r = file_make_folder(site->folder, 0700, error);
        if (r < 0)
                return r;
        json_object_foreach (files, name, content) {
                _cleanup_free_ char *path = str_printf("%s/%s", site->folder, name);
                const char *text = json_string_value(content);
                _cleanup_secret_ Buffer present = BUFFER_INIT;

                if (!path)
                        return -ENOMEM;
                if (file_read(path, strlen(text), &present, NULL) >= 0 && str_equals(text_of(&present), text))
                        continue;
                if (is_running && str_ends_with(name, ".pem") && commit_certificate(path, text, error) < 0)
                        return -EIO;
                r = file_replace(path, 0600, slice_from(text), false, error);
                if (r < 0)
                        return r;
        }
        return 0;
}

static int check_files(const char *folder, Error *error) {
        _cleanup_free_ char *path = str_printf("%s/" HAPROXY_MAIN_FILE, folder);
        const int r =
                path ? run_program((const char *const[]){"haproxy", "-c", "-f", path, NULL}, slice_from(""), error)
                     : -ENOMEM;

        return r == -EIO ? error_prefix(error, r, "the new configuration is refused, so the earlier one stays") : r;
}

/* With "" there is no link afterwards. */
static int point_at(const char *mark, Error *error) {
        (void)unlink(*mark ? CURRENT ".new" : CURRENT);
        if (*mark && (symlink(mark, CURRENT ".new") < 0 || rename(CURRENT ".new", CURRENT) < 0))
                return error_set_errno(error, -errno, "cannot replace " CURRENT);
        return 0;
}

static void read_link(char mark[static MARK_SIZE]) {
        mark[max_of(readlink(CURRENT, mark, MARK_SIZE - 1), (ssize_t)0)] = '\0';
}

/* Workers have read all their files when they start. */
static void remove_unused(void) {
        _cleanup_(closedirp) DIR *home = opendir(ENTRANCE_HOME);
        const struct dirent *entry;
        char current[MARK_SIZE];

        read_link(current);
        while (home && (entry = readdir(home))) {
                _cleanup_free_ char *path = str_printf(ENTRANCE_HOME "/%s", entry->d_name);

                if (path && strspn(entry->d_name, "0123456789abcdef") == MARK_SIZE - 1 &&
                    !str_equals(entry->d_name, current))
                        (void)file_remove_tree(path, NULL);
        }
}

/* ---- loading ---- */

/* A HAProxy that was starting may have read the earlier link, so the reload is asked for once it answers. */
static int await_mark(const char *wanted, size_t routes, Error *error) {
        const Usec deadline =
                clock_monotonic() + LOAD_SECONDS * USEC_PER_SEC + routes * LOAD_MSEC_PER_ROUTE * USEC_PER_MSEC;
        bool has_asked = false, runs;
        char mark[MARK_SIZE];

        do {
                _cleanup_buffer_ Buffer answer = BUFFER_INIT;

                runs = ask_mark(mark);
                if (str_equals(mark, wanted))
                        return 0;
                if (*mark && !has_asked)
                        has_asked = entrance_task_command(ENTRANCE_MASTER_SOCKET, "reload\n", &answer) >= 0;
                (void)usleep(POLL_USEC);
        } while (clock_monotonic() < deadline);
        if (!runs && check_ports(error) < 0)
                return -EADDRINUSE;
        return error_set(error, -ETIMEDOUT, "HAProxy %s; \"faering fleet journal " ENTRANCE_UNIT "\" says why",
                         runs ? "has not taken the new configuration" : "does not start");
}

static int load(HaproxySite site, Error *error) {
        char mark[MARK_SIZE], running[MARK_SIZE], before[MARK_SIZE], folder[sizeof(ENTRANCE_HOME "/") + MARK_SIZE];
        const bool runs = ask_mark(running);
        int r = prepare_site(&site, error) ?: make_mark(site, mark, error);

        if (r < 0)
                return r;
        read_link(before);
        (void)snprintf(folder, sizeof(folder), ENTRANCE_HOME "/%s", mark);
        site.folder = folder;
        site.mark = mark;
        if (str_equals(running, mark)) {
                r = write_files(&site, true, error);
                return r < 0 || str_equals(before, mark) ? r : point_at(mark, error);
        }
        if (!runs && !*before && check_ports(error) < 0)
                return -EADDRINUSE;
        r = write_files(&site, false, error) ?: check_files(folder, error) ?: point_at(mark, error) ?: await_mark(mark, json_array_size(site.routes), error);
        if (r < 0)
                (void)point_at(r == -EADDRINUSE ? "" : before, NULL);
        return r;
}

/* ---- sshd ---- */

/* HAProxy cannot run without the ports 80 and 443. Without the link, its unit waits. */
static int yield_web_ports(const json_t *sshd_ports, pid_t master, json_t *yielded, Error *error) {
        const char *host = json_object_get(sshd_ports, ":80") ? ":80" : ":443";
        json_t *unit = json_object_get(sshd_ports, host);
        char mark[MARK_SIZE];

        if (!unit)
                return 0;
        (void)point_at("", NULL);
        if (master > 0 && ask_mark(mark) && kill(master, SIGTERM) == 0 && json_object_set(yielded, host, unit) < 0)
                return -ENOMEM;
        return error_set(error, -EADDRINUSE, "sshd is set to listen on port %s (%s)", host + 1, json_as_text(unit));
}

static void hand_over(json_t *yielded) {
        const Usec deadline = clock_monotonic() + RELEASE_SECONDS * USEC_PER_SEC;
        const json_t *unit;
        const char *host;

        json_object_foreach (yielded, host, unit) {
                while (is_taken(entrance_host_port(host)) && clock_monotonic() < deadline)
                        (void)usleep(POLL_USEC);
                entrance_task_revive_sshd(json_as_text(unit));
        }
}

int entrance_task_load(const json_t *input, json_t *result, Error *error) {
        json_auto_t *taken = json_object(), *yielded = json_object();
        const HaproxySite site = {.state = json_object_get(input, "state"),
                                  .routes = json_object_get(input, "routes"),
                                  .taken_ports = taken,
                                  .now = time(NULL),
                                  .home = ENTRANCE_HOME};
        int r;

        /* After a reload, stuck requests would be out of reach. */
        if (entrance_task_end_stuck() < 0 || entrance_task_sshd(input, result) < 0 ||
            sort_ports(site.routes, json_object_get(input, "reservedPorts"), taken, yielded, result) < 0)
                return -ENOMEM;
        r = yield_web_ports(json_object_get(result, "sshdPorts"), (pid_t)json_int(input, "pid"), yielded, error);
        if (r == 0)
                r = load(site, error);
        hand_over(yielded);
        remove_unused();
        return r;
}
