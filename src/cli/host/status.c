/* status: gathers what can be found out as JSON, and prints that or a text made from it. Changes nothing. */
#include <ctype.h>
#include <errno.h>

#include "base/json.h"
#include "cli/host/host.h"
#include "cli/listing.h"
#include "host/update/disk.h"
#include "host/update/holders.h"
#include "host/update/rules/versions.h"
#include "host/update/units.h"

/* Takes `value`; NULL becomes null. */
static void set(json_t *status, const char *name, json_t *value) {
        (void)json_object_set_new(status, name, value ?: json_null());
}

static void add_problem(json_t *status, int r, const Error *error) {
        (void)json_array_append_new(json_object_get(status, "problems"),
                                    json_sprintf("%s%s", error->text, r == -EACCES ? "; use sudo" : ""));
}

static void gather_versions(uint64_t running, json_t *status) {
        Error error = ERROR_NONE;
        Entries entries;
        UpdateHistory history;
        int r = disk_read_entries(NULL, &entries, &error);

        set(status, "version", json_integer((json_int_t)running));
        if (r >= 0) {
                uint64_t next = entries_next(&entries, 0), other = entries_next(&entries, running);

                set(status, "next", json_integer((json_int_t)(next ?: running)));
                set(status, "earlier", other && other < running ? json_integer((json_int_t)other) : NULL);
                set(status, "onTrial", json_boolean(entries_on_trial(&entries, running)));
        } else {
                add_problem(status, r, &error);
        }
        r = disk_read_history(NULL, &history, &error);
        if (r >= 0) {
                json_auto_t *json = update_history_to_json(&history);

                set(status, "versions", json_incref(json_object_get(json, "versions")));
        } else {
                add_problem(status, r, &error);
        }
}

static json_t *describe_service(const char *unit, DiskNote note) {
        _cleanup_free_ char *text = disk_read_note(note);
        Daemon daemon;

        if (units_read_daemons(&unit, 1, &daemon, NULL) >= 0 && daemon.state != DAEMON_UP)
                return json_sprintf("only by hand: %s does not run", unit);
        return json_string(text ?: "starting");
}

static void gather_services(const UpdateSettings *settings, json_t *status) {
        const char *no_server = update_settings_why_no_server(settings);

        set(status, "server", json_string(settings->server));
        set(status, "group", json_string(settings->channel));
        set(status, "update",
            no_server ? json_string(no_server) : describe_service("update-engine.service", DISK_NOTE_DOWNLOAD));
        set(status, "strategy", json_string(settings->strategy ?: "best-effort"));
        set(status, "window",
            settings->window_start && settings->window_length
                    ? json_sprintf("%s for %s", settings->window_start, settings->window_length)
                    : NULL);
        set(status, "reboot", describe_service("locksmithd.service", DISK_NOTE_REBOOT));
}

static void gather_cluster(Host *host, json_t *status) {
        json_auto_t *holders = NULL, *keys = NULL;
        Error error = ERROR_NONE;
        const char *key;
        json_t *reason;
        int r = holders_list(host, &holders, &error);

        if (r >= 0)
                r = host_list_keys(host, VERSIONS_FAILED_FOLDER, &keys, &error);
        if (r < 0) {
                add_problem(status, r, &error);
                return;
        }
        set(status, "holders", take_ptr(holders));
        set(status, "failed", json_object());
        json_object_foreach (keys, key, reason)
                set(json_object_get(status, "failed"), basename(key), json_incref(reason));
}

/* Without control characters: some of it comes from keys that any container can write. */
_printf_(2, 3) static void print_row(const char *label, const char *format, ...) {
        char text[ERROR_TEXT_MAX];
        va_list args;

        va_start(args, format);
        (void)vsnprintf(text, sizeof(text), format, args);
        va_end(args);
        for (char *at = text; *at; at++)
                if (iscntrl((unsigned char)*at))
                        *at = ' ';
        printf("%-11s%s\n", label, text);
}

static void print_text(json_t *status) {
        static const char *const rows[][2] = {
                {"version", "Version:"},   {"next", "Next boot:"}, {"earlier", "Earlier:"},
                {"server", "Server:"},     {"group", "Group:"},    {"update", "Update:"},
                {"strategy", "Strategy:"}, {"window", "Window:"},  {"reboot", "Reboot:"},
        };
        json_t *holders = json_object_get(status, "holders"), *value;
        bool on_trial = json_flag(status, "onTrial");
        const char *key;
        size_t i;

        for (i = 0; i < ARRAY_SIZE(rows); i++) {
                value = json_object_get(status, rows[i][0]);
                if (json_is_integer(value))
                        print_row(rows[i][1], "%lld%s", json_integer_value(value),
                                  i == 0 && on_trial ? ", on trial" : "");
                else if (json_is_string(value))
                        print_row(rows[i][1], "%s", json_string_value(value));
        }
        if (holders && json_object_size(holders) == 0)
                print_row("Lock:", "free");
        json_object_foreach (holders, key, value)
                print_row("Lock:", "held by %s (%s)", json_string_value(value), key);
        json_array_foreach (json_object_get(status, "versions"), i, value)
                print_row("History:", "version %lld is %s: %s", json_int(value, "version"),
                          json_string_value(json_object_get(value, "outcome")),
                          json_string_value(json_object_get(value, "reason")));
        json_object_foreach (json_object_get(status, "failed"), key, value)
                print_row("Barred:", "version %s failed on %s", key, json_string_value(value));
        json_array_foreach (json_object_get(status, "problems"), i, value)
                print_row("Unknown:", "%s", json_string_value(value));
}

int host_verb_status(void *userdata, VerbCall *call) {
        bool as_json = false;
        const Option options[] = {{"json", 0, OPTION_SWITCH, NULL, NULL, "print JSON", &as_json, NULL}, {0}};
        json_auto_t *status = json_pack("{s:n,s:[]}", "version", "problems");
        _cleanup_host_ Host host = {0};
        Error error = ERROR_NONE;
        int r;

        if (!verb_read(call, options))
                return call->exit_code;
        r = status ? host_open(&host, 0, NULL, &error) : -ENOMEM;
        if (r < 0)
                return host_verb_end(userdata, r, &error);
        if (host.system.version > 0) {
                gather_versions(host.system.version, status);
                gather_services(&host.settings, status);
        } else {
                set(status, "update", json_string(HOST_NOT_IMAGE));
        }
        if (host.system.has_cluster)
                gather_cluster(&host, status);
        if (as_json)
                return cli_print_json(status, JSON_INDENT(2));
        print_text(status);
        return CLI_OK;
}
