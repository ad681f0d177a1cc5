/* The text of --help: the options by subject, each with its variable and its default. */
#include <errno.h>
#include <stdio.h>

#include "base/help.h"
#include "store/settings.h"

enum { INDENT = 10 };

static const struct {
        const char *heading;
        const char *names[32];
} groups[] = {
        {"Member",
         {"name", "data-dir", "wal-dir", "listen-client-urls", "listen-client-http-urls", "advertise-client-urls", "listen-peer-urls",
          "listen-metrics-urls", "heartbeat-interval", "election-timeout", "config-file", "hand-over-to", "enable-v2",
          "version", "help"}},
        {"Clustering",
         {"initial-advertise-peer-urls", "initial-cluster", "initial-cluster-state", "initial-cluster-token",
          "strict-reconfig-check", "odd-voters", "force-new-cluster", "discovery", "discovery-proxy", "discovery-fallback",
          "discovery-srv", "discovery-srv-name", "moved-file"}},
        {"Proxy",
         {"proxy", "proxy-failure-wait", "proxy-refresh-interval", "proxy-dial-timeout", "proxy-write-timeout",
          "proxy-read-timeout"}},
        {"TLS and access",
         {"local-socket", "cert-file", "key-file", "trusted-ca-file", "client-cert-auth", "client-crl-file",
          "client-cert-allowed-hostname", "auto-tls", "peer-cert-file", "peer-key-file", "peer-trusted-ca-file",
          "peer-client-cert-auth", "peer-crl-file", "peer-cert-allowed-cn", "peer-cert-allowed-hostname",
          "peer-auto-tls", "client-cert-file", "client-key-file", "peer-client-cert-file", "peer-client-key-file",
          "cluster-key-file", "cipher-suites", "tls-min-version", "tls-max-version", "cors", "host-whitelist"}},
        {"Snapshots and limits",
         {"snapshot-count", "snapshot-catchup-entries", "max-connections", "max-request-bytes", "max-waiting-bytes",
          "max-watch-events", "quota-bytes"}},
        {"Log", {"log-level", "debug", "experimental-warning-apply-duration"}},
};

static const Option *find(const Option *options, const char *name) {
        for (; options->name; options++)
                if (str_equals(options->name, name))
                        return options;
        return NULL;
}

static const char *default_of(const Option *option) {
        if (!option->environment || strstr(option->help, "default: "))
                return "";
        return option->type == OPTION_SWITCH ? " (default: false)" : " (default: none)";
}

static int format_option(Buffer *buffer, const Option *option) {
        _cleanup_free_ char *text = str_printf("%s%s", option->help, default_of(option));
        const size_t start = buffer_length(buffer);

        if (!text)
                return -ENOMEM;
        (void)buffer_printf(buffer, "  --%s%s%s", option->name, option->argument ? " " : "", option->argument ?: "");
        if (option->environment && buffer_length(buffer) - start + strlen("  []") + strlen(option->environment) > HELP_COLUMNS)
                (void)buffer_printf(buffer, "\n%*s[%s]", INDENT, "", option->environment);
        else if (option->environment)
                (void)buffer_printf(buffer, "  [%s]", option->environment);
        (void)buffer_append_byte(buffer, '\n');
        help_wrap(buffer, INDENT, text);
        return 0;
}

int settings_format_help(Buffer *buffer) {
        Settings unused = {0};
        const Option *options = settings_options(&unused);

        (void)buffer_append_string(
                buffer, "Usage: faering-store [OPTIONS]\n\nA replicated key-value store that speaks etcd's v2 API.\nEach "
                        "option can also be set by the variable in brackets.\n");
        for (size_t i = 0; i < ARRAY_SIZE(groups); i++) {
                (void)buffer_printf(buffer, "\n%s:\n", groups[i].heading);
                for (size_t k = 0; k < ARRAY_SIZE(groups[i].names) && groups[i].names[k]; k++) {
                        const Option *option = find(options, groups[i].names[k]);
                        int r = option && option->help ? format_option(buffer, option) : 0;

                        if (r < 0)
                                return r;
                }
        }
        (void)buffer_append_string(
                buffer,
                "\nOther flags of etcd 0.4, 2 and 3 are accepted without effect; the log says why.\n");
        return buffer_failed(buffer);
}
