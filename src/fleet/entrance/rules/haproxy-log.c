/*
 * The lines of the configuration that make HAProxy send records to fleet; log.c reads these. The master has closed its
 * standard output for good, so they go to sockets. A ring keeps them while fleet is away or slow, and counts what does not
 * fit. An old worker no longer empties its ring, so each record also leaves as a datagram.
 */
#include "fleet/entrance/rules/haproxy-writer.h"
#include "fleet/entrance/rules/log.h"

#define RECORD_MAX "3072"

void haproxy_write_ring(Writer *writer) {
        (void)buffer_append_string(&writer->main, "\nring log\n"
                                                  "  format raw\n"
                                                  "  maxlen " RECORD_MAX "\n"
                                                  "  size 1048576\n"
                                                  "  timeout connect 1s\n"
                                                  "  timeout server 24h\n"
                                                  "  server fleet unix@/" ENTRANCE_LOG_SOCKET "\n");
}

/* The path has no query, since queries often hold tokens. */
void haproxy_write_log(const Writer *writer, Traffic traffic, Buffer *to) {
        static const char *const last_fields[] = {
                [TRAFFIC_HTTP] = ("%ST %[var(txn.rate)] %U %[var(txn.visitor)] %[ssl_fc_sni,hex] "
                                  "%[capture.req.hdr(0),hex] %[capture.req.hdr(1),hex] %HM %HPO"),
                [TRAFFIC_PORT] = "- %[be_sess_rate]",
                [TRAFFIC_TLS] = "- %[var(txn.rate)] - - %[var(txn.name),hex]",
        };
        const bool logs_access = json_flag(writer->settings, "accessLog");

        (void)buffer_printf(to,
                            "  log ring@log len " RECORD_MAX " local0\n"
                            "  log unix@/" ENTRANCE_LATE_SOCKET " len " RECORD_MAX " format raw local0\n"
                            "  log-format '%%[stopping]%c %%[date(0,us)] %%ts %%b %%s %%Tt %%B %%ci %s'\n",
                            logs_access ? 'a' : 'e', last_fields[traffic]);
        if (!logs_access)
                (void)buffer_append_string(to, "  option dontlog-normal\n");
        if (traffic == TRAFFIC_HTTP)
                (void)buffer_append_string(to, "  option dontlognull\n"
                                               "  capture request header host len 260\n"
                                               "  capture request header user-agent len 260\n");
}

/* When a service closes without an answer, HAProxy 2.6 resets the request and logs nothing, unless it is the first of an
 * HTTP/1.1 connection. So safe requests take the hop of the unsafe ones, too, until ten of them have been answered in
 * a second. That covers all requests of a quiet or a failing route, and costs a busy one next to nothing.
 * HTTP/1.1 would refuse a URL that is not ASCII. */
void haproxy_write_probing(Writer *writer) {
        (void)buffer_printf(&writer->main,
                            ".if !version_atleast(3.0)\n"
                            "  stick-table type string len 300 size 100k expire 5s store conn_rate(1s)\n"
                            "  acl answers var(txn.route),table_conn_rate ge 10\n"
                            "  http-request set-var(txn.route) str(successor) if !answers !handed !grpc%s"
                            " { var(txn.route),nbsrv gt 0 } !{ url -m reg '[^!-~]' }\n"
                            "  http-request allow if { var(txn.route) -m str successor }\n"
                            "  http-response track-sc1 var(txn.route) if handed\n"
                            ".endif\n",
                            haproxy_passes_through(writer) ? " !passed" : "");
}
