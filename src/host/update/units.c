#include "host/update/units.h"

#include <assert.h>
#include <errno.h>
#include <glob.h>

#include "os/file.h"
#include "os/run-program.h"
#include "units/file/word.h"

#define FLEET_UNITS "/run/fleet/units/"

/* Runs "systemctl COMMAND -- UNITS". `output` may be NULL. */
static int systemctl(const char *command, const char *const *units, size_t count, Buffer *output, Error *error) {
        _cleanup_free_ char *line = str_printf("systemctl %s --", command);
        _cleanup_string_list_ StringList argv = {0};
        _cleanup_buffer_ Buffer ignored = BUFFER_INIT;
        int r = line ? word_split(slice_from(line), WORD_ESCAPES_KEEP, &argv, error) : -ENOMEM;

        for (size_t i = 0; r >= 0 && i < count; i++)
                r = string_list_add(&argv, units[i]);
        if (r < 0)
                return error_set_errno(error, r, "cannot run systemctl");
        return run_program_output((const char *const *)argv.items, slice_from(""), FILE_SMALL_MAX, output ?: &ignored,
                                  error);
}

static bool is(Slice text, const char *word) {
        return slice_equals(text, slice_from(word));
}

/* Takes one unit's properties, which an empty line ends, off the front. */
static Daemon next_daemon(Slice *rest) {
        Slice value, name, active = {0};
        bool has_job = false, restarting = false;
        Daemon daemon = {0};

        while (slice_split(rest, '\n', &value) && slice_split(&value, '=', &name) && value.data)
                if (is(name, "ActiveState"))
                        active = value;
                else if (is(name, "SubState"))
                        restarting = is(value, "auto-restart") || is(value, "auto-restart-queued");
                else if (is(name, "Job"))
                        has_job = value.length > 0;
                else if (is(name, "MainPID"))
                        (void)str_parse_u64(value, UINT32_MAX, &daemon.pid);
                else if (is(name, "NRestarts"))
                        (void)str_parse_u64(value, UINT32_MAX, &daemon.restarts);
        if (restarting || is(active, "failed"))
                daemon.state = DAEMON_FAILING;
        else if (is(active, "active") || is(active, "reloading"))
                daemon.state = DAEMON_UP;
        else if (is(active, "deactivating"))
                daemon.state = DAEMON_STOPPING;
        else if (is(active, "activating") || has_job)
                daemon.state = DAEMON_STARTING;
        return daemon;
}

int units_read_daemons(const char *const *units, size_t count, Daemon *ret, Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        int r = systemctl("show --property=ActiveState,SubState,Job,MainPID,NRestarts", units, count, &text, error);
        Slice rest = buffer_slice(&text);

        for (size_t i = 0; r >= 0 && i < count; i++)
                ret[i] = next_daemon(&rest);
        return r;
}

bool units_cloud_config_is_done(void) {
        static const char *const target = "faering-boot.target";
        Daemon boot;

        return units_read_daemons(&target, 1, &boot, NULL) >= 0 && boot.state != DAEMON_STARTING;
}

int units_start_if_listening(const char *unit, Error *error) {
        _cleanup_string_list_ StringList sockets = {0};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        int r = systemctl("show --value --property=TriggeredBy", &unit, 1, &text, error);

        if (r < 0)
                return r;
        r = word_split(buffer_text(&text), WORD_ESCAPES_KEEP, &sockets, error);
        if (r < 0 || sockets.length == 0 ||
            systemctl("is-active", (const char *const *)sockets.items, sockets.length, NULL, NULL) < 0)
                return r;
        return systemctl("start --no-block", &unit, 1, NULL, error);
}

int units_read_environment(StringList *variables, Error *error) {
        static const char *const units[] = {"update-engine.service", "locksmithd.service"};
        _cleanup_buffer_ Buffer text = BUFFER_INIT, plain = BUFFER_INIT;
        Slice quoted;
        int r;

        if (access("/run/systemd/system", F_OK) < 0)
                return 0;
        r = systemctl("show --value --property=Environment", units, ARRAY_SIZE(units), &text, error);
        if (r < 0)
                return r;
        /* systemctl quotes for a shell, which differs from a unit file in \$ and \`. */
        quoted = buffer_slice(&text);
        for (size_t i = 0; quoted.data && i < quoted.length; i++) {
                if (quoted.data[i] == '\\' && i + 1 < quoted.length) {
                        i++;
                        if (!strchr("$`", quoted.data[i]))
                                (void)buffer_append_byte(&plain, '\\');
                }
                (void)buffer_append_byte(&plain, quoted.data[i]);
        }
        if (buffer_failed(&plain) || !buffer_string(&plain))
                return error_set_errno(error, -ENOMEM, "cannot read the settings of %s", units[1]);
        return word_split(buffer_slice(&plain), WORD_ESCAPES_C, variables, error);
}

/* Appends the units that fleet has put here and that have not ended. */
static int list_running(StringList *running, Error *error) {
        _cleanup_string_list_ StringList names = {0};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        _cleanup_(globfree) glob_t files = {0};
        Slice rest, line, name;
        const int found = glob(FLEET_UNITS "*", 0, NULL, &files);
        int r = 0;

        if (found != 0)
                return found == GLOB_NOMATCH ? 0 : error_set(error, -EIO, "cannot list the units in " FLEET_UNITS);
        for (size_t i = 0; r >= 0 && i < files.gl_pathc; i++)
                r = string_list_add(&names, files.gl_pathv[i] + strlen(FLEET_UNITS));
        if (r >= 0)
                r = systemctl("list-units --plain --no-legend --full --state=active,activating,deactivating,reloading",
                              (const char *const *)names.items, names.length, &text, error);
        rest = buffer_slice(&text);
        while (r >= 0 && slice_split(&rest, '\n', &line))
                if (slice_split(&line, ' ', &name) && name.length > 0)
                        r = string_list_add_slice(running, name);
        return r;
}

/* A fleet that is stopped stops its units and leaves the cluster, so the engine need not wait for it to expire. */
int units_stop_fleet(System *system, bool kill, Error *error) {
        _cleanup_string_list_ StringList running = {0};
        Daemon fleet = {0};
        int r = systemctl("stop --no-block", &daemon_units[DAEMON_FLEET], 1, NULL, error);

        (void)system;
        if (r >= 0)
                r = units_read_daemons(&daemon_units[DAEMON_FLEET], 1, &fleet, error);
        if (r >= 0)
                r = list_running(&running, error);
        if (r >= 0 && running.length > 0 && (kill || fleet.pid == 0))
                r = systemctl(kill ? "kill --signal=SIGKILL" : "stop --no-block", (const char *const *)running.items,
                              running.length, NULL, error);
        return r < 0 ? r : fleet.pid != 0 || running.length > 0 ? UNITS_BUSY : UNITS_DONE;
}

int units_start_fleet(System *system, Error *error) {
        (void)system;
        return systemctl("start --no-block", &daemon_units[DAEMON_FLEET], 1, NULL, error);
}

int units_reboot(System *system, Error *error) {
        assert(system->version > 0);
        return systemctl("reboot --no-block", NULL, 0, NULL, error);
}
