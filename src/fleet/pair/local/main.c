/*
 * faering-mirror: the work on a mirror's device.
 *
 *     faering-mirror job NAME JOB          fleet starts it for each job of fleet/pair/jobs.h
 *     faering-mirror fence-peer RESOURCE   the kernel calls it as DRBD's helper, also for events that need no answer
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <syslog.h>

#include "base/oom-score.h"
#include "fleet/pair/handler.h"
#include "fleet/pair/local/acts.h"
#include "store/client/http-storeclient.h"
#include "store/client/store-link.h"

enum { EXIT_PEER_IS_OUTDATED = 4, STORE_PORT = 2379 };

/* ---- jobs ---- */

static int (*const acts[PAIR_ACTS])(const PairSite *site, Error *error) = {
        [PAIR_ACT_CREATE_FIRST] = pair_create_first,
        [PAIR_ACT_CREATE_BLANK] = pair_create_blank,
        [PAIR_ACT_NEW_ATTACHMENT] = pair_new_attachment,
        [PAIR_ACT_READ_META] = pair_read_meta,
        [PAIR_ACT_ATTACH] = pair_attach,
        [PAIR_ACT_CONNECT] = pair_connect,
        [PAIR_ACT_CONNECT_DISCARDING] = pair_connect_discarding,
        [PAIR_ACT_DISCONNECT] = pair_disconnect,
        [PAIR_ACT_PROMOTE] = pair_promote,
        [PAIR_ACT_MOUNT] = pair_mount,
        [PAIR_ACT_HIDE] = pair_hide,
        [PAIR_ACT_KILL] = pair_kill_users,
        [PAIR_ACT_THAW] = pair_thaw,
        [PAIR_ACT_UNMOUNT] = pair_unmount,
        [PAIR_ACT_DEMOTE] = pair_demote,
        [PAIR_ACT_DETACH] = pair_detach,
        [PAIR_ACT_ARRANGE] = pair_arrange,
        [PAIR_ACT_SWEEP] = pair_sweep,
        [PAIR_ACT_ENLARGE] = pair_enlarge,
        [PAIR_ACT_RESIZE] = pair_resize,
        [PAIR_ACT_FILL] = pair_fill,
        [PAIR_ACT_SEIZE] = pair_seize,
        [PAIR_ACT_GIVE_UP] = pair_give_up,
};

/* Returns the descriptor. */
static int lock_abort(const PairSite *site, Error *error) {
        const PairPath path = pair_run_path(site, PAIR_ABORT_LOCK);
        _cleanup_close_ int fd = open(path.text, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

        if (fd < 0)
                return error_set_errno(error, -errno, "cannot open %s", path.text);
        if (fcntl(fd, F_OFD_SETLK, &(struct flock){.l_type = F_WRLCK}) < 0)
                return error_set(error, -EBUSY, "it is being aborted already");
        return take_fd(fd);
}

static int run_job(const PairSite *site, PairJob job, Error *error) {
        _cleanup_close_ int lock = -1;

        if (job == PAIR_JOB_ABORT) {
                lock = lock_abort(site, error);
                if (lock < 0)
                        return lock;
        }
        for (const PairAct *act = pair_jobs[job].acts; *act != PAIR_ACT_END; act++) {
                const int r = acts[*act](site, error);

                if (r < 0)
                        return error_prefix(error, r, "its job \"%s\" has failed", pair_jobs[job].name);
        }
        return 0;
}

static int serve_fleet(const char *name, const char *job_name, Error *error) {
        _cleanup_(pair_site_deinit) PairSite site = {0};
        const int r = pair_site_load(name, &site, error);

        if (r < 0)
                return r;
        for (PairJob job = PAIR_JOB_NONE + 1; job < PAIR_JOBS; job++)
                if (str_equals(pair_jobs[job].name, job_name))
                        return run_job(&site, job, error);
        return error_set(error, -EINVAL, "faering-mirror does not know the job \"%s\"; restart fleet", job_name);
}

/* ---- the fence handler ---- */

typedef struct Fencing {
        PairHandler handler;
        const PairSite *site;
        TlsContext *tls;
        StoreLink store;
} Fencing;

static void fencing_deinit(Fencing *fencing) {
        pair_handler_deinit(&fencing->handler);
        store_link_close(&fencing->store);
        (void)tls_context_free(fencing->tls);
}

/* A device that cannot be seen has no attachment, so the handler refuses. */
static void look(PairHandler *handler, PairDevice *ret) {
        if (pair_site_look(container_of(handler, Fencing, handler)->site, ret, NULL) < 0)
                *ret = (PairDevice){0};
}

static int open_store(Fencing *fencing, Error *error) {
        static const TlsFlagNames names = {"etcd_certfile", "etcd_keyfile", "etcd_cafile"};
        const PairStore *store = &fencing->site->store;
        const TlsFlags flags = {(char *)store->cert_file, (char *)store->key_file, (char *)store->ca_file};
        _cleanup_free_ Url *servers = NULL;
        size_t count = 0;
        int r = url_parse_list(store->servers, STORE_PORT, &servers, &count, error);

        if (r < 0)
                return r;
        r = tls_flags_client_context(&flags, &names, servers, count, &fencing->tls, error);
        if (r < 0)
                return r;
        r = store_link_open_urls(&fencing->store, servers, count, fencing->tls, error);
        if (r < 0 || !*store->user)
                return r;
        return http_storeclient_set_user(fencing->store.client, store->user, store->password);
}

/* Returns the handler's last step. `error` says why unless it agrees. */
static int ask_store(const PairSite *site, Error *error) {
        _cleanup_(fencing_deinit) Fencing fencing = {.site = site};
        const Usec begun = clock_monotonic();
        const int r = open_store(&fencing, error);

        if (r < 0)
                return r;
        fencing.handler = (PairHandler){.client = fencing.store.client,
                                        .prefix = site->store.prefix,
                                        .name = site->name,
                                        .machine = site->machine,
                                        .look = look};
        for (;;) {
                const PairHandlerStep step = pair_handler_next(&fencing.handler, clock_monotonic() - begun);

                if (step == PAIR_HANDLER_PAUSES) {
                        (void)usleep(PAIR_HANDLER_PAUSE);
                        continue;
                }
                if (step != PAIR_HANDLER_ASKS)
                        return error_set(error, (int)step, "%s", fencing.handler.why ?: "the store does not answer");
                uv_update_time(&fencing.store.loop);
                while (fencing.handler.call)
                        (void)uv_run(&fencing.store.loop, UV_RUN_ONCE);
        }
}

/* The kernel starts it without any open file, so its lines go to the system's log. */
static int serve_kernel(const char *resource) {
        _cleanup_(pair_site_deinit) PairSite site = {0};
        const char *name =
                resource + (str_starts_with(resource, PAIR_RESOURCE_PREFIX) ? strlen(PAIR_RESOURCE_PREFIX) : 0);
        Error error = ERROR_NONE;
        int r;

        for (int fd = 0; fd >= 0 && fd < STDERR_FILENO;)
                fd = open("/dev/null", O_RDWR); /* NOLINT(android-cloexec-open): children inherit these three */
        openlog("faering-mirror", LOG_PID, LOG_DAEMON);
        r = pair_site_load(name, &site, &error);
        if (r >= 0)
                r = ask_store(&site, &error);
        if (r == PAIR_HANDLER_AGREES) {
                syslog(LOG_NOTICE, "mirror %s: this machine goes on alone", name);
                return EXIT_PEER_IS_OUTDATED;
        }
        if (r != PAIR_HANDLER_ABORTS) {
                syslog(LOG_INFO, "mirror %s: the fence handler ends without agreeing: %s", name, error.text);
                return EXIT_FAILURE;
        }
        syslog(LOG_WARNING, "mirror %s: all that uses it is killed, and it is unmounted: %s", name, error.text);
        if (run_job(&site, PAIR_JOB_ABORT, &error) < 0)
                syslog(LOG_ERR, "mirror %s: %s", name, error.text);
        return EXIT_FAILURE;
}

int main(int argc, char **argv) {
        Error error = ERROR_NONE;

        oom_score_protect();
        if (argc == 3 && str_equals(argv[1], "fence-peer"))
                return serve_kernel(argv[2]);
        if (argc == 3) /* another event of DRBD. A failure would make it drop the connection */
                return EXIT_SUCCESS;
        if (argc != 4 || !str_equals(argv[1], "job")) {
                (void)fputs("faering-mirror is started by fleet and by the kernel, and not by hand\n", stderr);
                return 2;
        }
        if (serve_fleet(argv[2], argv[3], &error) >= 0)
                return EXIT_SUCCESS;
        (void)fputs(error.text, stdout);
        return EXIT_FAILURE;
}
