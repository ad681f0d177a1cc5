/* Takes the pause before a restart, and finds out what an exit status does not say. */
#include "cli/containers/unit-run.h"

#include "base/json.h"
#include "base/unit-clients.h"
#include "os/file.h"

#define PATIENCE (5 * USEC_PER_SEC)
#define RECENT ((WallUsec)(30 * USEC_PER_SEC)) /* earlier events are not the reason for an end */

void containers_await_restart(ContainersGroup *group, const char *path) {
        const char *slash = strrchr(path, '/');
        _cleanup_free_ char *file =
                str_printf("%.*s" UNIT_CLIENT_PAUSE_FILE, slash ? (int)(slash + 1 - path) : 0, path);
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        const Usec now = clock_monotonic();
        uint64_t until;

        if (!file || file_read(file, FILE_PIECE, &text, NULL) < 0 ||
            str_parse_u64(slice_trim(buffer_slice(&text)), UINT64_MAX, &until) < 0 || until <= now)
                return;
        docker_pause(group->docker, (unsigned)(min_of(until - now, UNIT_CLIENT_PAUSE_MAX) / USEC_PER_MSEC));
}

/* It does not wait for an engine that has gone, since the unit's end must be reported. */
bool containers_has_event(ContainersGroup *group, const char *id, WallUsec since, const char *action) {
        _cleanup_free_ char *filters = str_printf("{\"event\":[\"%s\"],\"container\":[\"%s\"]}", action, id);
        HttpCallSpec spec = {.url = &group->docker->endpoint, .method = "GET", .head_timeout = PATIENCE};
        _cleanup_json_answer_ JsonAnswer answer = {0};
        _cleanup_buffer_ Buffer target = BUFFER_INIT;

        (void)buffer_printf(&target, "/events?since=%.6f&until=%.6f", (double)since / USEC_PER_SEC,
                            (double)clock_wall() / USEC_PER_SEC);
        docker_add_query(&target, "filters", filters);
        spec.target = buffer_string(&target);
        return filters && spec.target &&
               json_call(&group->docker->loop, group->docker->http, &spec, &answer, NULL) >= 0 &&
               answer.status == 200 && answer.body && *answer.body;
}

static WallUsec lately(WallUsec begun) {
        return max_of(begun, clock_wall() - RECENT);
}

/* Events also tell of a container that has been removed, and dockerd has them, too. */
void containers_explain_failure(ContainersGroup *group, const char *id, WallUsec begun) {
        if (containers_has_event(group, id, lately(begun), "oom"))
                cli_complain(group->program, UNIT_CLIENT_NO_MEMORY);
}

bool containers_was_stopped(ContainersGroup *group, const char *id, WallUsec begun) {
        return containers_has_event(group, id, lately(begun), "stop");
}
