/*
 * Lets visitors wait while the only instance of their route is being replaced. HAProxy queues requests only for servers
 * that exist, and its rules cannot sleep, so a small script does the waiting. A route is marked as awaited by a server of
 * weight 0. That gets no request, and is switched at run time like any other server.
 */
#include "fleet/entrance/rules/haproxy-writer.h"

/* These read txn.route, which has the name of the backend. A backend that was never awaited lacks the server. */
#define MAY_BE_AWAITED                                                                                                 \
        "{ var(txn.route),nbsrv eq 0 } { var(txn.route),concat(/" HAPROXY_AWAITED_SERVER "),srv_queue -m found }"

enum {
        AWAIT_SECONDS = 60, /* for one request, so that none waits for ever if fleet is away */
        LOOK_MSEC = 100,
};

/*
 * HAProxy calls the action anew for each look. With core.msleep(), version 2.6 loses the wake-up of a TCP connection if its
 * thread has been held up. It also takes the last result for that of a call without one, so each return has a value.
 */
void haproxy_write_script(Buffer *to) {
        (void)buffer_printf(to,
                            "local function holds(sample) return sample == 1 or sample == true end\n"
                            "core.register_action('await', {'http-req', 'tcp-req'}, function(txn)\n"
                            "  local backend, now = txn:get_var('txn.route'), core.now().sec\n"
                            "  local limit = txn:get_var('txn.await_limit') or now + %d\n"
                            "  if now >= limit or txn.c:nbsrv(backend) > 0 or holds(txn.f:stopping()) or\n"
                            "     not holds(txn.f:srv_is_up(backend .. '/" HAPROXY_AWAITED_SERVER "')) then\n"
                            "    return act.CONTINUE\n"
                            "  end\n"
                            "  txn:set_var('txn.await_limit', limit)\n"
                            "  act.wake_time(%d)\n"
                            "  return act.YIELD\n"
                            "end)\n",
                            AWAIT_SECONDS, LOOK_MSEC);
}

void haproxy_write_script_loading(Writer *writer) {
        (void)buffer_printf(&writer->main, ".if feature(LUA)\n  lua-load %s/" HAPROXY_SCRIPT_FILE "\n.endif\n",
                            writer->site->folder);
}

/* A worker that a reload has replaced meanwhile learns of no new instance, so it hands the request to the new worker. */
void haproxy_write_awaiting_request(Writer *writer) {
        (void)buffer_append_string(&writer->main, ".if feature(LUA)\n"
                                                  "  http-request lua.await if " MAY_BE_AWAITED "\n"
                                                  "  http-request unset-var(txn.route) if { stopping } secure\n"
                                                  "  http-request allow if !known\n"
                                                  ".endif\n");
}

/* The delay only allows the script to sleep. Other connections go on at once. */
void haproxy_write_awaiting_connection(const char *backend, Buffer *to) {
        (void)buffer_printf(to,
                            ".if feature(LUA)\n"
                            "  tcp-request inspect-delay %ds\n"
                            "  tcp-request content set-var(txn.route) str(%s)\n"
                            "  tcp-request content lua.await if " MAY_BE_AWAITED "\n"
                            ".endif\n",
                            2 * AWAIT_SECONDS, backend);
}
