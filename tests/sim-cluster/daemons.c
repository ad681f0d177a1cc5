/* What the daemons other than the store do: they take their ports, fleet keeps its key and runs errands, and the keeper makes rounds. */
#include "base/fleet-keys.h"
#include "cluster/rules/conversion.h"
#include "cluster/rules/keeper.h"
#include "cluster/rules/keys.h"
#include "cluster/rules/renewal.h"
#include "net/url.h"
#include "world.h"

#define PRESENCE_PAUSE SECONDS(10)

enum { PRESENCE_SECONDS = 30 };

static const char *const errand_keys[] = {[ERRAND_RENEW] = FLEET_PREFIX_DEFAULT "/job/faering-renew.service",
                                          [ERRAND_SECURE] = FLEET_PREFIX_DEFAULT "/job/faering-secure.service"};

/* *ret_address: "" for all addresses, and NULL for loopback alone. */
const char *daemon_listens(Host *host, const char *urls, uint16_t port, const char **ret_address) {
        Slice rest = slice_from(urls ?: ""), part;
        const char *address = NULL;
        Url url;

        while (slice_split(&rest, ',', &part)) {
                if (url_parse(text("%.*s", (int)part.length, part.data), 0, &url, NULL) < 0 || url_is_loopback(&url))
                        continue;
                address = str_equals(url.host, "0.0.0.0") || str_equals(url.host, "::") ? "" : text("%s", url.host);
                if (*address && !str_equals(address, host->address))
                        return text("cannot listen at %s: the machine does not have that address", address);
                if (process_find_listener(host, *address ? address : NULL, port))
                        return text("port %u is in use", port);
        }
        *ret_address = address;
        return NULL;
}

static const char *begin_port(Host *host) {
        if (host->answering) /* the daemon before it is still ending */
                return "its port is in use";
        port_deinit(&host->port);
        host->port = (Port){.trusted = disk_read(host, MACHINE_AUTHORITY),
                            .authority_key = disk_read(host, MACHINE_AUTHORITY_KEY),
                            .certificate = disk_read(host, MACHINE_CERTIFICATE),
                            .key = disk_read(host, MACHINE_KEY)};
        host->port_credentials = host->credentials;
        if (!host->port.trusted || !host->credentials.shown.key)
                return "its certificates cannot be read";
        return daemon_listens(
                host, disk_setting(host, MACHINE_JOIN_SETTINGS, "FAERING_JOIN_LISTEN") ?: "https://0.0.0.0:2378",
                JOIN_PORT, &host->units[UNIT_JOIN].listens);
}

static const char *begin_fleet(Host *host) {
        host->fleet_has_tls = disk_setting(host, MACHINE_FLEET_SETTINGS, "FLEET_CERT_FILE");
        if (host->fleet_has_tls && !host->credentials.shown.key)
                return "its certificates cannot be read";
        if (process_find_listener(host, NULL, FLEET_PORT))
                return "its port is in use";
        host->fleet_id = text("%.32s", disk_read(host, MACHINE_ID));
        host->next_presence = 0;
        host->units[UNIT_FLEET].listens = disk_setting(host, MACHINE_FLEET_SETTINGS, "FLEET_PUBLIC_IP") ?: "";
        return NULL;
}

const char *daemon_begin(Host *host, UnitKind kind) {
        switch (kind) {
        case UNIT_STORE:
                return store_begin(host);
        case UNIT_FLEET:
                return begin_fleet(host);
        case UNIT_JOIN:
                return begin_port(host);
        default:
                assert(kind == UNIT_ENGINE);
                return daemon_listens(host,
                                      disk_setting(host, MACHINE_ENGINE_SETTINGS, "FAERING_CONTAINERS_SERVE_IMAGES"),
                                      IMAGES_PORT, &host->units[kind].listens);
        }
}

void daemon_end(Host *host, UnitKind kind) {
        host->units[kind].listens = NULL;
        if (kind == UNIT_STORE)
                host->store = (Store){0};
        if (kind == UNIT_JOIN && host->answering)
                process_kill(host->answering);
        else if (kind == UNIT_JOIN)
                port_deinit(&host->port);
}

void keeper_run(Process *process) {
        Keeper keeper = {0};

        while (process_lock(process)) {
                const Usec pause = keeper_round(process, &keeper);

                process_unlock(process);
                if (pause == 0)
                        break;
                system_sleep(process, pause);
        }
        keeper_deinit(&keeper);
        if (!process->is_dead)
                process->host->units[UNIT_KEEPER] = (Unit){0};
}

/* ---- fleet ---- */

static void errand_run(Process *process) {
        Host *host = process->host;
        Process **slot = process->argument;
        const Usec end = world.now + SECONDS(BOARD_SECONDS);
        ConversionFollower follower = {0};
        Error error = ERROR_NONE;
        int r = 1;

        while (r > 0 && !process->is_dead && world.now < end) {
                r = slot == &host->errands[ERRAND_RENEW] ? renewal_follow(process, &error)
                                                         : conversion_follow(process, &follower, &error);
                system_sleep(process, BOARD_PAUSE);
        }
        conversion_follower_deinit(&follower);
        if (r < 0)
                system_say(process, "%s", error.text);
        if (*slot == process)
                *slot = NULL;
}

/* Units outlive a restart of fleet. An errand that has ended is not started again. */
static void run_errands(Host *host, const Data *data) {
        for (Errand errand = 0; errand < ARRAY_SIZE(errand_keys); errand++) {
                const Entry *job = data_find(data, errand_keys[errand]);

                if ((job ? job->value : NULL) == host->errands_begun[errand])
                        continue;
                process_kill(take_ptr(host->errands[errand]));
                host->errands_begun[errand] = job ? job->value : NULL;
                if (job)
                        host->errands[errand] = process_start(host, "errand", errand_run, &host->errands[errand]);
        }
}

void fleet_tick(Host *host) {
        Host *member = host->units[UNIT_FLEET].state == UNIT_ACTIVE ? store_behind(host) : NULL;
        Host *leader = member ? store_leader(member) : NULL;
        Data *next;

        if (!leader || (host->store.is_proxy && !data_lists_worker(leader->store.data, &host->credentials.shown)))
                return;
        run_errands(host, leader->store.data);
        if (world.now < host->next_presence)
                return;
        host->next_presence = world.now + PRESENCE_PAUSE;
        next = data_copy(leader->store.data);
        data_set(next, text(FLEET_PREFIX_DEFAULT "/machines/%s/object", host->fleet_id),
                 text("{\"ID\":\"%s\",\"PublicIP\":\"%s\"}", host->fleet_id,
                      *host->units[UNIT_FLEET].listens ? host->units[UNIT_FLEET].listens : host->address),
                 PRESENCE_SECONDS);
        store_commit(leader, next);
}

/* "faering fleet" speaks to this machine's fleet. */
static int check_fleet(Process *process, Error *error) {
        if (system_is_active(process, MACHINE_FLEET_UNIT))
                return 0;
        return error_set(error, -EIO, "fleet does not run on this machine");
}

int system_begin_errand(System *system, Errand errand, Error *error) {
        int r = check_fleet(system, error);

        return r < 0 ? r : system_set(system, STORE_HERE, errand_keys[errand], text("%u", ++world.serial), 0, error);
}

void system_end_errand(System *system, Errand errand) {
        if (check_fleet(system, NULL) >= 0)
                (void)system_clear(system, STORE_HERE, errand_keys[errand], NULL);
}
