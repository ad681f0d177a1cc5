/* Asks the store, fleet and the container engine of this machine, all at once. */
#include "cli/machine/daemons.h"

#include <errno.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/un.h>

#define BUSY_TIMEOUT (10 * USEC_PER_SEC) /* a daemon on a busy machine must not pass for one that is down */

static const struct {
        const char *name;
        Url url;
        const char *target;
        const char *socket; /* better, if this user may use it; or NULL */
} daemons[] = {
        {"store", {.scheme = URL_HTTP, .host = "127.0.0.1", .port = STORE_PORT}, "/health", STORE_SOCKET},
        {"fleet", {.scheme = URL_UNIX, .host = "/run/faering/fleet.sock"}, "/fleet/v1/machines", NULL},
        {"containers", {.scheme = URL_UNIX, .host = "/run/faering/containers.sock"}, "/_ping", NULL},
};

static bool is_enabled(const char *name) {
        _cleanup_free_ char *link = str_printf("/etc/systemd/system/multi-user.target.wants/faering-%s.service", name);

        return link && access(link, F_OK) == 0;
}

json_t *daemons_look(MachineGroup *group) {
        MachineCall calls[ARRAY_SIZE(daemons)] = {{0}};
        json_t *all = json_object();

        for (size_t i = 0; i < ARRAY_SIZE(daemons); i++) {
                Url url = daemons[i].url;

                if (daemons[i].socket && access(daemons[i].socket, W_OK) == 0) {
                        url = (Url){.scheme = URL_UNIX};
                        (void)snprintf(url.host, sizeof(url.host), "%s", daemons[i].socket);
                }
                machine_call_url(group, &url, daemons[i].target, daemons[i].socket ? PROBE_TIMEOUT : BUSY_TIMEOUT,
                                 &calls[i]);
        }
        machine_await(group, calls, ARRAY_SIZE(calls));
        for (size_t i = 0; i < ARRAY_SIZE(daemons); i++) {
                const bool has_socket = access(daemons[i].socket ?: daemons[i].url.host, F_OK) == 0;
                const int r = calls[i].r;
                /* A store without a majority thinks about its health for longer than the probe waits. */
                const bool answers = r >= 0 || r == -EREMOTEIO || (r == -ETIMEDOUT && daemons[i].socket);

                (void)json_object_set_new(
                        all, daemons[i].name,
                        json_pack("{s:b, s:s, s:b, s:b}", "up", r >= 0, "why", r < 0 ? calls[i].error.text : "",
                                  "answers", answers, "wanted",
                                  r != -EACCES && (answers || has_socket || is_enabled(daemons[i].name))));
                machine_call_deinit(&calls[i]);
        }
        return all;
}

json_t *daemons_look_here(void) {
        MachineGroup group = {0};
        json_t *found;

        if (uv_loop_init(&group.loop) < 0)
                return NULL;
        group.http = http_client_new(&group.loop, NULL);
        found = group.http ? daemons_look(&group) : NULL;
        machine_group_deinit(&group);
        return found;
}

void daemons_trim(json_t *found) {
        const char *name;
        json_t *daemon;

        json_object_foreach (found, name, daemon) {
                (void)json_object_del(daemon, "answers");
                (void)json_object_del(daemon, "wanted");
        }
}

bool daemons_have_local_machines(const char *directory) {
        _cleanup_free_ char *path = str_printf("%s/control.sock", directory ?: MACHINES_DIRECTORY_DEFAULT);
        _cleanup_close_ int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
        struct sockaddr_un address = {.sun_family = AF_UNIX};

        if (!path || fd < 0 || strlen(path) >= sizeof(address.sun_path))
                return true; /* "faering local status" says what is wrong */
        memcpy(address.sun_path, path, strlen(path));
        return connect(fd, (const struct sockaddr *)&address, sizeof(address)) == 0 || errno == EAGAIN;
}
