/*
 * --moved-file: further URLs of members. A member's URL in the tree can be changed only by a majority, and when most members
 * have new addresses there is none until they find each other. The file tells them where to look. It only decides where this
 * member dials, also for members that have joined while it was off, of which one may lead by now. Whoever answers there is checked like any other peer.
 */
#include <errno.h>

#include "base/crc32c.h"
#include "base/log.h"
#include "os/file.h"
#include "store/server-internal.h"

#define READ_EVERY USEC_PER_SEC
#define MOVED_FILE_MAX ((size_t)64 << 10)

enum { ID_DIGITS_MAX = 16, HEXADECIMAL = 16 };

static bool misses_a_member(const Server *server) {
        for (size_t i = 0; i < server->members.length; i++) {
                uint64_t id = server->members.items[i].id;

                if (id != replica_id(server->replica) && !peers_connected(server->peers, id))
                        return true;
        }
        return !members_find(&server->members, server->leader);
}

static int parse_line(Slice line, uint64_t *ret_id, Url *ret_url) {
        _cleanup_free_ char *text = slice_dup(line);
        size_t digits, blanks;

        if (!text)
                return -ENOMEM;
        digits = strspn(text, "0123456789abcdefABCDEF");
        blanks = strspn(text + digits, " \t");
        if (digits == 0 || digits > ID_DIGITS_MAX || blanks == 0 ||
            url_parse(text + digits + blanks, 0, ret_url, NULL) < 0 || ret_url->scheme == URL_UNIX)
                return -EINVAL;
        *ret_id = strtoull(text, NULL, HEXADECIMAL);
        return 0;
}

static void give_urls(Server *server, Slice text, uint64_t member) {
        Url urls[PEERS_MOVED_MAX];
        size_t count = 0;
        uint64_t id;
        Slice line;

        while (count < PEERS_MOVED_MAX && slice_split(&text, '\n', &line))
                if (parse_line(slice_trim(line), &id, &urls[count]) == 0 && id == member)
                        count++;
        peers_set_moved(server->peers, member, urls, count);
}

/* They are dropped again at the next change of the members, unless the log has brought them by then. */
static void add_strangers(Server *server, Slice text) {
        uint64_t id;
        Slice line;
        Url url;

        for (size_t count = 0; count < RAFT_MEMBERS_MAX && slice_split(&text, '\n', &line); count++)
                if (parse_line(slice_trim(line), &id, &url) == 0 && id != RAFT_ID_NONE &&
                    !members_find(&server->members, id) && !replica_is_removed(server->replica, id))
                        (void)peers_set(server->peers, id, &url, 1); /* tried again in a second */
}

/* Whether this is not what was looked at last time. */
static bool is_news(Server *server, Slice text) {
        uint32_t before = server->moved_logged;

        server->moved_logged = crc32c(0, text.data, text.length);
        return server->moved_logged != before;
}

static void log_bad_lines(const char *path, Slice text) {
        uint64_t id;
        Slice line;
        Url url;

        for (size_t number = 1; slice_split(&text, '\n', &line); number++)
                if (slice_trim(line).length > 0 && parse_line(slice_trim(line), &id, &url) == -EINVAL)
                        log_warning("%s: line %zu is ignored: it must have a member's ID in hexadecimal, and a URL "
                                    "with a port",
                                    path, number);
}

void server_follow_moved(Server *server) {
        const char *path = server->settings->moved_file;
        Usec now = uv_now(server->loop) * USEC_PER_MSEC;
        _cleanup_buffer_ Buffer file = BUFFER_INIT;
        Slice text;
        int r;

        if (!path || !*path || now - server->moved_read < READ_EVERY)
                return;
        server->moved_read = now;
        if (!misses_a_member(server))
                return;
        r = file_read(path, MOVED_FILE_MAX, &file, NULL);
        if (r < 0 && r != -ENOENT) {
                if (is_news(server, slice_from(strerror(-r))))
                        log_warning("cannot read %s (--moved-file): %s", path, strerror(-r));
                return;
        }
        text = (Slice){buffer_data(&file) ?: "", buffer_length(&file)};
        if (is_news(server, text))
                log_bad_lines(path, text);
        for (size_t i = 0; i < server->members.length; i++)
                give_urls(server, text, server->members.items[i].id);
        if (server->members.length > 0 && !members_find(&server->members, server->leader))
                add_strangers(server, text);
}
