/* The hardware of hosts: power, addresses and what identifies them. */
#include "world.h"

const char *address_new(unsigned network) {
        const unsigned number = ++world.serial;

        return world.uses_ipv6 ? text("fd0%u::%u", network, number)
                               : text("10.%u.%u.%u", network, number / 250, number % 250 + 1);
}

const char *address_url_of(const char *scheme, const char *address, unsigned port) {
        return text(world.uses_ipv6 ? "%s://[%s]:%u" : "%s://%s:%u", scheme, address, port);
}

bool host_is_on(Host *host) {
        return host->has_power && !host->is_rogue;
}

bool host_is_free(Host *host) {
        return host_is_on(host) && !disk_find(host, MACHINE_CERTIFICATE) && !disk_find(host, STORE_LOG) &&
               !disk_find(host, MACHINE_UNFINISHED);
}

bool host_is_voter(Host *host) {
        return host_is_on(host) && disk_find(host, STORE_LOG) && host_line(host);
}

bool host_has_moved(Host *host) {
        return host->credentials.shown.key && !str_equals(host->credentials.shown.identity.address, host->address);
}

void host_new_id(Host *host) {
        (void)disk_write(host, MACHINE_ID, text("%032x\n", ++world.serial));
}

void host_install(Host *host) {
        assert(!host->has_power);
        *host = (Host){.name = host->name,
                       .address = host->address,
                       .side = host->side,
                       .hardware = text("board-%u", ++world.serial)};
        host_new_id(host);
}

void host_power_on(Host *host) {
        if (host->has_power)
                return;
        host->has_power = true;
        for (UnitKind kind = 0; kind < UNIT_KINDS; kind++)
                if (host->units[kind].enabled)
                        unit_start(host, kind);
}

void host_power_off(Host *host) {
        for (UnitKind kind = 0; kind < UNIT_KINDS; kind++)
                unit_stop(host, kind);
        processes_kill(host);
        memset(host->errands, 0, sizeof(host->errands));
        memset(host->errands_begun, 0, sizeof(host->errands_begun));
        disk_remove(host, "/run");
        host->has_power = false;
}

Host *host_pick(bool (*fits)(Host *host)) {
        Host *fitting[HOSTS_MAX];
        size_t count = 0;

        hosts_foreach (host)
                if (fits(host))
                        fitting[count++] = host;
        return count > 0 ? fitting[draw(count)] : NULL;
}

/* ---- system.h ---- */

int system_host_name(System *system, char ret_short[static HOST_TEXT_MAX], char ret_full[static HOST_TEXT_MAX]) {
        (void)snprintf(ret_short, HOST_TEXT_MAX, "%s", system->host->name);
        (void)snprintf(ret_full, HOST_TEXT_MAX, "%s.example.org", system->host->name);
        return 0;
}

int system_hardware(System *system, char **ret) {
        *ret = strdup(system->host->hardware);
        return 0;
}

bool system_has_address(System *system, const char *address) {
        return str_equals(system->host->address, address);
}

int system_find_address(System *system, const char *towards, char ret[static MACHINE_ADDRESS_MAX]) {
        (void)towards;
        (void)snprintf(ret, MACHINE_ADDRESS_MAX, "%s", system->host->address);
        return 0;
}

bool system_has_docker(System *system) {
        return system->host == &world.hosts[1];
}
