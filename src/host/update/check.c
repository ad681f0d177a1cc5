/*
 * faering-boot-check.service: watches the first boot of a version. On success systemd marks the version as good, on
 * failure it reboots, so a check that crashes also leads back to the earlier version.
 */
#include <errno.h>
#include <inttypes.h>
#include <poll.h>

#include "base/log.h"
#include "host/update/disk.h"
#include "host/update/host.h"
#include "host/update/rules/versions.h"
#include "host/update/services.h"
#include "host/update/units.h"
#include "net/address.h"
#include "os/neighbor.h"

enum { CONNECT_MSEC = 1000 };

typedef enum Answer { ANSWER_NONE, ANSWER_REFUSED, ANSWER_ACCEPTED } Answer;

/* By TCP alone: that needs neither certificates nor this machine's store. The machine itself does not count. */
static Answer probe(const char *text) {
        struct sockaddr_storage address;
        _cleanup_close_ int fd = -1;
        int failure = 0;
        socklen_t size = sizeof(failure);
        Neighbor neighbor;
        Url url;

        if (url_parse(text, str_starts_with(text, "https:") ? 443 : 80, &url, NULL) < 0 ||
            address_resolve(&url, &address, NULL) < 0 ||
            (neighbor_find(&address, &neighbor) >= 0 && neighbor == NEIGHBOR_SELF))
                return ANSWER_NONE;
        fd = socket(address.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
        if (fd < 0 || connect(fd, (struct sockaddr *)&address, sizeof(address)) < 0)
                failure = errno;
        if (failure == EINPROGRESS && poll(&(struct pollfd){.fd = fd, .events = POLLOUT}, 1, CONNECT_MSEC) > 0)
                (void)getsockopt(fd, SOL_SOCKET, SO_ERROR, &failure, &size);
        return failure == 0 ? ANSWER_ACCEPTED : failure == ECONNREFUSED ? ANSWER_REFUSED : ANSWER_NONE;
}

static void observe_network(const UpdateSettings *settings, const Baseline *baseline, Observation *seen) {
        size_t listening = baseline->votes;

        seen->contact = neighbor_gateway_answers();
        for (size_t i = 0; i < baseline->n_peers; i++) {
                Answer answer = probe(baseline->peers[i]);

                seen->contact |= answer != ANSWER_NONE;
                listening += answer == ANSWER_ACCEPTED;
        }
        seen->majority = baseline->n_peers == 0 || listening > (baseline->n_peers + baseline->votes) / 2;
        /* A single machine in a network without a gateway has nobody else to reach. */
        if (!seen->contact && baseline->n_peers == 0 && !update_settings_why_no_server(settings))
                seen->contact = probe(settings->server) != ANSWER_NONE;
}

/* A daemon that only its socket starts may have no client for days. The cloud-config may still change its settings. */
static void start_idle_daemons(const BootCheck *check) {
        for (size_t i = 0; i < DAEMONS_OF_CLUSTER; i++) {
                Error error = ERROR_NONE;

                if (check->before[i] == DAEMON_UP && check->last[i].state == DAEMON_OFF &&
                    units_cloud_config_is_done() && units_start_if_listening(daemon_units[i], &error) < 0)
                        log_warning("%s", error.text);
        }
}

static Verdict watch(const UpdateSettings *settings, const Baseline *baseline, Error *why) {
        BootCheck check = {.stable_time = settings->stable_time, .timeout = settings->check_timeout};
        Usec begin = clock_monotonic();

        memcpy(check.before, baseline->daemons, sizeof(check.before));
        for (;;) {
                Observation seen = {0};
                Verdict verdict = VERDICT_OPEN;

                observe_network(settings, baseline, &seen);
                if (units_read_daemons(daemon_units, DAEMONS, seen.daemons, why) >= 0)
                        verdict = boot_check_observe(&check, &seen, clock_monotonic() - begin, why);
                else if (clock_monotonic() - begin > check.timeout + check.stable_time)
                        verdict = VERDICT_BAD;
                if (verdict != VERDICT_OPEN)
                        return verdict;
                start_idle_daemons(&check);
                uv_sleep((unsigned)(settings->poll / USEC_PER_MSEC));
        }
}

int service_check(int argc, char **argv) {
        _cleanup_host_ Host host = {0};
        _cleanup_close_ int lock = -1;
        Error error = ERROR_NONE, why = ERROR_NONE;
        uint64_t version = disk_read_version(), earlier;
        Entries entries;
        UpdateHistory history;
        Verdict verdict;

        if (disk_read_entries(NULL, &entries, &error) < 0) {
                log_error("%s", error.text);
                return EXIT_FAILURE;
        }
        earlier = entries_next(&entries, version);
        if (!entries_on_trial(&entries, version) || !earlier) { /* a reboot would only start it again */
                log_info("version %" PRIu64 " stays: it is not on trial, or the only one that can boot", version);
                return EXIT_SUCCESS;
        }
        /* A version that cannot read these could never update again. */
        if (host_open(&host, argc, argv, &error) < 0 || disk_read_history(NULL, &history, &error) < 0) {
                log_error("%s", error.text);
                return EXIT_FAILURE;
        }
        verdict = watch(&host.settings, &history.baseline, &why);
        lock = disk_lock(DISK_LOCK_VERSIONS, &error);
        if (lock < 0 || versions_conclude(&host.system, verdict, why.text, clock_wall(), &error) < 0)
                log_warning("cannot record the verdict: %s", error.text);
        if (verdict == VERDICT_GOOD) {
                log_info("version %" PRIu64 " is good", version);
                return EXIT_SUCCESS;
        }
        log_error("version %" PRIu64 " is %s: %s; falling back to version %" PRIu64, version,
                  verdict == VERDICT_BAD ? "bad" : "untried", why.text, earlier);
        return EXIT_FAILURE;
}
