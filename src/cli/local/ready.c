/* Whether a machine's services answer. It counts as up once its boot has asked for them; the store then still looks for its cluster. */
#include <unistd.h>

#include "base/json.h"
#include "cli/local/local.h"

#define ASK_TIMEOUT (2 * USEC_PER_SEC)

/* A socket in the machine's root; the path fits. */
static Url url_in(pid_t pid, const char *socket) {
        Url url = {.scheme = URL_UNIX};

        (void)snprintf(url.host, sizeof(url.host), "/proc/%d/root%s", pid, socket);
        return url;
}

/* Of init's units. False: something is still starting, and `why` says what. */
static bool units_have_settled(const json_t *units, bool *ret_fleet, Buffer *why) {
        json_t *unit;
        size_t i;

        json_array_foreach (units, i, unit) {
                const char *name = json_text(unit, "name"), *text = json_text(unit, "text");
                /* it ends when what it has started does */
                bool boots = str_starts_with(name, "faering-boot") && str_equals(json_text(unit, "sub"), "running");

                if (str_equals(name, "faering-fleet.service"))
                        *ret_fleet = str_equals(json_text(unit, "active"), "active");
                if (!boots && !str_equals(json_text(unit, "active"), "activating"))
                        continue;
                buffer_clear(why);
                (void)buffer_printf(why, "%s is still starting%s%s", name, *text ? ": " : "", text);
                if (!boots)
                        return false;
        }
        return buffer_length(why) == 0;
}

bool machine_is_ready(MachineGroup *group, pid_t pid, Buffer *why) {
        Url init = url_in(pid, "/run/faering/init.sock"), fleet = url_in(pid, "/run/faering/fleet.sock");
        _cleanup_json_request_ JsonRequest units = {0}, machines = {0};
        bool has_fleet = false;

        buffer_clear(why);
        machine_call_url(group, &init, "/faering/v1/units", ASK_TIMEOUT, &units);
        machine_await(group, &units, 1);
        if (units.r < 0) { /* another first process than ours: nothing is known of it */
                buffer_clear(why);
                return true;
        }
        if (!units_have_settled(json_object_get(units.json, "units"), &has_fleet, why))
                return false;
        if (!has_fleet)
                return true;
        machine_call_url(group, &fleet, "/fleet/v1/machines", ASK_TIMEOUT, &machines);
        machine_await(group, &machines, 1);
        if (machines.r < 0)
                (void)buffer_printf(why, "faering-fleet does not respond yet: %s", machines.error.text);
        return machines.r >= 0;
}
