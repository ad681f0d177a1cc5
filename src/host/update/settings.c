#include "host/update/settings.h"

#include <errno.h>

#include "base/log.h"
#include "base/options.h"
#include "host/update/units.h"
#include "os/file.h"
#include "units/file/environment-file.h"

#define POLL_MIN (10 * USEC_PER_MSEC)

typedef struct OptionTable {
        Option rows[27];
} OptionTable;

static OptionTable option_table(UpdateSettings *s) {
        return (OptionTable){{
                {"server", 0, OPTION_STRING, "URL", "FAERING_UPDATE_SERVER",
                 "where versions are published (default: SERVER of update.conf)", &s->server, NULL},
                {"channel", 0, OPTION_STRING, "NAME", "FAERING_UPDATE_CHANNEL",
                 "folder on the server, unless \"stable\" (default: GROUP of update.conf)", &s->channel, NULL},
                {"ca-file", 0, OPTION_STRING, "FILE", "FAERING_UPDATE_CA_FILE", "CA of the server's certificate",
                 &s->ca_file, NULL},
                {"proxy", 0, OPTION_STRING, "URL", "ALL_PROXY", "proxy for downloads", &s->proxy, NULL},
                {"strategy", 0, OPTION_STRING, "NAME", "REBOOT_STRATEGY",
                 "best-effort (default), etcd-lock, reboot or off", &s->strategy, NULL},
                {"window-start", 0, OPTION_STRING, "TIME", "REBOOT_WINDOW_START",
                 "start of the reboot window: \"14:00\" or \"Thu 23:00\"", &s->window_start, NULL},
                {"window-length", 0, OPTION_STRING, "TIME", "REBOOT_WINDOW_LENGTH", "its length: 1h30m",
                 &s->window_length, NULL},
                {"group", 0, OPTION_STRING, "NAME", "LOCKSMITHD_GROUP", "machines that share a reboot lock", &s->group,
                 NULL},
                {"endpoint", 0, OPTION_STRING, "URLS", "LOCKSMITHD_ENDPOINT",
                 "store that has the lock (default: this machine's)", &s->endpoint, NULL},
                {"etcd-cafile", 0, OPTION_STRING, "FILE", "LOCKSMITHD_ETCD_CAFILE", "CA of the store's certificates",
                 &s->etcd_ca_file, NULL},
                {"etcd-certfile", 0, OPTION_STRING, "FILE", "LOCKSMITHD_ETCD_CERTFILE",
                 "certificate to show to the store", &s->etcd_cert_file, NULL},
                {"etcd-keyfile", 0, OPTION_STRING, "FILE", "LOCKSMITHD_ETCD_KEYFILE", "its key", &s->etcd_key_file,
                 NULL},
                {"etcd-username", 0, OPTION_STRING, "NAME", "LOCKSMITHD_ETCD_USERNAME", "user of the store",
                 &s->etcd_username, NULL},
                {"etcd-password", 0, OPTION_STRING, "TEXT", "LOCKSMITHD_ETCD_PASSWORD", "that user's password",
                 &s->etcd_password, NULL},
                {"fleet", 0, OPTION_STRING, "URL", "FAERING_UPDATE_FLEET",
                 "this machine's fleet (default: unix:///run/faering/fleet.sock)", &s->fleet, NULL},
                {"listen", 0, OPTION_STRING, "URL", "FAERING_UPDATE_LISTEN",
                 "loopback address for FleetLock (default: http://127.0.0.1:2373)", &s->listen, NULL},
                {"interval", 0, OPTION_DURATION, "TIME", "FAERING_UPDATE_INTERVAL",
                 "between requests to the server (default: 1h)", &s->interval, NULL},
                {"poll", 0, OPTION_DURATION, "TIME", "FAERING_UPDATE_POLL",
                 "between checks of lock, drain and daemons (default: 5s)", &s->poll, NULL},
                {"install-timeout", 0, OPTION_DURATION, "TIME", "FAERING_UPDATE_INSTALL_TIMEOUT",
                 "for writing a version to its slot (default: 15m)", &s->install_timeout, NULL},
                {"drain-timeout", 0, OPTION_DURATION, "TIME", "FAERING_UPDATE_DRAIN_TIMEOUT",
                 "for units to move away (default: 10m)", &s->drain_timeout, NULL},
                {"stop-timeout", 0, OPTION_DURATION, "TIME", "FAERING_UPDATE_STOP_TIMEOUT",
                 "for the remaining units to stop (default: 2m)", &s->stop_timeout, NULL},
                {"stable-time", 0, OPTION_DURATION, "TIME", "FAERING_UPDATE_STABLE_TIME",
                 "that a new version's daemons must stay up (default: 30s)", &s->stable_time, NULL},
                {"check-timeout", 0, OPTION_DURATION, "TIME", "FAERING_UPDATE_CHECK_TIMEOUT",
                 "for a new version to come up (default: 5m)", &s->check_timeout, NULL},
                {"retry-time", 0, OPTION_DURATION, "TIME", "FAERING_UPDATE_RETRY_TIME",
                 "before an untried version is booted again (default: 6h)", &s->retry_time, NULL},
                {"version", 0, OPTION_SWITCH, NULL, NULL, "print the version", &s->version, NULL},
                {"help", 'h', OPTION_SWITCH, NULL, NULL, "print this help", &s->help, NULL},
                {0},
        }};
}

static const UpdateSettings defaults = {
        .interval = WINDOW_HOUR,
        .poll = 5 * USEC_PER_SEC,
        .install_timeout = 15 * WINDOW_MINUTE,
        .drain_timeout = 10 * WINDOW_MINUTE,
        .stop_timeout = 2 * WINDOW_MINUTE,
        .stable_time = 30 * USEC_PER_SEC,
        .check_timeout = 5 * WINDOW_MINUTE,
        .retry_time = 6 * WINDOW_HOUR,
};

static const char *option_of(const Option *options, Slice variable) {
        static const char *const aliases[][2] = {
                {"SERVER", "server"},
                {"GROUP", "channel"},
                {"LOCKSMITHD_REBOOT_WINDOW_START", "window-start"},
                {"LOCKSMITHD_REBOOT_WINDOW_LENGTH", "window-length"},
        };

        for (size_t i = 0; i < ARRAY_SIZE(aliases); i++)
                if (slice_equals(variable, slice_from(aliases[i][0])))
                        return aliases[i][1];
        for (const Option *option = options; option->name; option++)
                if (option->environment && slice_equals(variable, slice_from(option->environment)))
                        return option->name;
        return NULL;
}

static int apply(const Option *options, const StringList *variables, Error *error) {
        for (size_t i = 0; i < variables->length; i++) {
                Slice value = slice_from(variables->items[i]), name;
                const char *option =
                        slice_split(&value, '=', &name) && value.data && *value.data ? option_of(options, name) : NULL;
                int r = option ? options_set(options, option, value.data, error) : 0;

                if (r < 0)
                        return error_prefix(error, r, "%.*s", (int)name.length, name.data);
        }
        return 0;
}

static int apply_file(const Option *options, const char *path, Error *error) {
        _cleanup_string_list_ StringList variables = {0};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        Error doubt = ERROR_NONE;
        int r = file_read(path, ENVIRONMENT_FILE_MAX, &text, error);

        if (r < 0 || buffer_length(&text) == 0)
                return r == -ENOENT ? 0 : r;
        r = environment_file_parse(buffer_slice(&text), &variables, error);
        if (r >= 0 && environment_file_check(buffer_slice(&text), &doubt) < 0)
                log_warning("%s: %s", path, doubt.text);
        if (r >= 0)
                r = apply(options, &variables, error);
        return r < 0 ? error_prefix(error, r, "%s", path) : 0;
}

static int apply_flags(UpdateSettings *settings, int argc, char **argv, Error *error) {
        const OptionTable table = option_table(settings);
        int r = options_parse(table.rows, OPTIONS_GNU, argc, argv, &settings->arguments, error);

        if (r >= 0 && settings->poll < POLL_MIN)
                return error_set(error, -EINVAL, "--poll (FAERING_UPDATE_POLL) must be at least 10ms");
        return r;
}

int update_settings_parse(UpdateSettings *settings, int argc, char **argv, Error *error) {
        *settings = defaults;
        return apply_flags(settings, argc, argv, error);
}

int update_settings_load(UpdateSettings *settings, int argc, char **argv, Error *error) {
        static const char *const files[] = {"/usr/share/coreos/update.conf", "/etc/coreos/update.conf",
                                            "/etc/faering/update.env"};
        _cleanup_string_list_ StringList variables = {0};
        const OptionTable table = option_table(settings);
        int r = units_read_environment(&variables, error);

        *settings = defaults;
        for (size_t i = 0; r >= 0 && i < ARRAY_SIZE(files); i++)
                r = apply_file(table.rows, files[i], error);
        if (r >= 0)
                r = apply(table.rows, &variables, error);
        return r < 0 ? r : apply_flags(settings, argc, argv, error);
}

void update_settings_deinit(UpdateSettings *settings) {
        const OptionTable table = option_table(settings);

        for (const Option *option = table.rows; option->name; option++)
                if (option->type == OPTION_STRING)
                        free(*(char **)option->target);
        string_list_deinit(&settings->arguments);
        *settings = (UpdateSettings){0};
}

int update_settings_format_help(Buffer *text) {
        UpdateSettings unused = {0};
        const OptionTable table = option_table(&unused);

        return options_format_help(table.rows, "--", text);
}

int update_settings_policy(const UpdateSettings *settings, TurnPolicy *policy, Error *error) {
        int r;

        *policy = (TurnPolicy){.strategy = STRATEGY_OFF,
                               .group = settings->group ?: "",
                               .drain_timeout = settings->drain_timeout,
                               .stop_timeout = settings->stop_timeout,
                               .retry_time = settings->retry_time};
        r = window_parse(settings->window_start, settings->window_length, &policy->window, error);
        return r < 0 ? r : strategy_parse(settings->strategy ?: "best-effort", &policy->strategy, error);
}

const char *update_settings_why_no_server(const UpdateSettings *settings) {
        if (!settings->server || !*settings->server || str_equals(settings->server, "disabled"))
                return "no server is set, so nothing updates; name one in coreos.update.server";
        if (strcasestr(settings->server, ".update.core-os.net"))
                return "the server is CoreOS's old one, so nothing updates; name your own in coreos.update.server";
        return NULL;
}
