/* Forms and checks the host names of instances; see host-name.h. */
#include "fleet/unit/host-name.h"

#include <stdio.h>

#include "base/crc32c.h"
#include "base/str.h"

InstanceHost instance_host_of_unit(const char *unit) {
        const uint32_t first = crc32c(0, unit, strlen(unit));
        uint32_t second = 0;
        InstanceHost host;

        for (size_t i = strlen(unit); i > 0; i--)
                second = crc32c(second, &unit[i - 1], 1);
        /* It begins with a letter, so that no program takes it for a number or an address. */
        (void)snprintf(host.text, sizeof(host.text), "%c%08x%03x", "abcdef"[(second >> 12) % 6], first, second & 0xfff);
        return host;
}

InstanceHost instance_host_of_global(const char *unit, const char *machine) {
        char both[2 * (INSTANCE_HOST_LENGTH + 1)];

        (void)snprintf(both, sizeof(both), "%s %s", instance_host_of_unit(unit).text,
                       instance_host_of_unit(machine).text);
        return instance_host_of_unit(both);
}

InstanceHost instance_host_read(const char *text) {
        InstanceHost host = {""};

        if (text && strlen(text) == INSTANCE_HOST_LENGTH && strspn(text, "0123456789abcdef") == INSTANCE_HOST_LENGTH)
                memcpy(host.text, text, INSTANCE_HOST_LENGTH);
        return host;
}

InstanceHost instance_host_of_container(const char *label, const char *id) {
        InstanceHost brief;

        (void)snprintf(brief.text, sizeof(brief.text), "%.*s", INSTANCE_HOST_LENGTH, id);
        return instance_host_read(*label ? label : brief.text);
}
