/* The name of the running machine: through systemd-hostnamed where that is, so that who listens to it hears of the change. */
#include <errno.h>
#include <systemd/sd-bus.h>
#include <systemd/sd-daemon.h>
#include <unistd.h>

#include "base/clock.h"
#include "host/boot/apply/unit-manager.h"

#define DESTINATION "org.freedesktop.hostname1"
#define OBJECT_PATH "/org/freedesktop/hostname1"

static int call(sd_bus *bus, const char *method, const char *name) {
        return sd_bus_call_method(bus, DESTINATION, OBJECT_PATH, DESTINATION, method, NULL, NULL, "sb", name, 0);
}

static bool set_by_hostnamed(const char *name) {
        _cleanup_(sd_bus_flush_close_unrefp) sd_bus *bus = NULL;

        if (sd_booted() <= 0 || sd_bus_open_system(&bus) < 0)
                return false;
        (void)sd_bus_set_method_call_timeout(bus, BUS_ANSWER_TIMEOUT);
        return call(bus, "SetStaticHostname", name) >= 0 && call(bus, "SetHostname", name) >= 0;
}

int hostname_set(const char *name, Error *error) {
        if (set_by_hostnamed(name))
                return 0;
        return sethostname(name, strlen(name)) < 0 ? error_set_errno(error, -errno, "cannot set the host name") : 0;
}
