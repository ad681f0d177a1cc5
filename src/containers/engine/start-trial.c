/*
 * The trial's container goes through launch.c like any other. It has an empty root, and runs the machine's own
 * /bin/true. It is in none of the engine's maps and has no record, so nothing lists it, and any release takes its
 * directory for a create that was cut off. There are no timers: failures and requests are what moves trials on.
 */
#include "containers/engine/start-trial.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "base/random.h"
#include "containers/engine/engine.h"
#include "containers/engine/runtime-reason.h"
#include "os/file.h"
#include "os/link.h"

#define TRIAL_INTERVAL (10 * USEC_PER_SEC)

enum { TRIAL_PATIENCE_SEC = 60 }; /* far more than a start takes on a busy machine */

/* ---- the end ---- */

typedef struct Removal {
        uv_work_t work;
        Engine *engine;
        char directory[];
} Removal;

static void remove_files(uv_work_t *work) {
        (void)file_remove_tree(container_of(work, Removal, work)->directory, NULL); /* or the next engine does */
}

static void on_files_removed(uv_work_t *work, int status) {
        _cleanup_free_ Removal *removal = container_of(work, Removal, work);

        (void)status;
        removal->engine->trial.is_busy = false;
}

/* Takes the container. */
static void discard(Container *container, const ShimExit *exit) {
        const size_t size = strlen(container->directory) + 1;
        Removal *removal = calloc(1, sizeof(*removal) + size);
        Engine *engine = container->engine;

        (void)exit;
        if (engine->trial.container == container)
                engine->trial.container = NULL;
        container_release(container);
        if (removal) {
                removal->engine = engine;
                memcpy(removal->directory, container->directory, size);
                (void)uv_queue_work(engine->loop, &removal->work, remove_files, on_files_removed);
        } else {
                engine->trial.is_busy = false;
        }
        container_free(container);
}

/* The log has each change once. `text` is "" when the problem has ended. */
static void set_problem(Engine *engine, const char *text) {
        Error *problem = &engine->trial.problem;
        const bool had_one = problem->text[0];
        _cleanup_free_ char *note = NULL;

        (void)error_set(problem, 0, "%s", text);
        /* Without the random part of the ID, the text stays the same from one trial to the next. */
        for (char *id; engine->trial.container && (id = strstr(problem->text, engine->trial.container->id));)
                memmove(id + strlen(START_TRIAL_PREFIX), id + CONTAINER_ID_LENGTH,
                        strlen(id + CONTAINER_ID_LENGTH) + 1);
        if (had_one == (text[0] != '\0'))
                return;
        note = had_one ? strdup("containers can start again") : str_printf("no container can start: %s", problem->text);
        if (note)
                engine->settings->note(note);
}

/* What has kept the shim from starting the container may also have kept it from clearing up. */
static void fail(Container *container, const char *problem) {
        set_problem(container->engine, problem);
        container->link = shim_link_free(container->link);
        engine_clear_runtime(container, &(ShimExit){0}, discard);
}

/* ---- what the shim says ---- */

static void on_made(void *owner) {
        (void)shim_link_start(((Container *)owner)->link); /* otherwise `lost` follows */
}

static void on_started(void *owner, pid_t pid) {
        (void)owner;
        (void)pid;
}

static void on_failed(void *owner, const char *log) {
        char reason[RUNTIME_REASON_MAX];

        runtime_reason_find(log, reason);
        fail(owner, reason[0] ? reason : "the runtime has failed");
}

static void on_exited(void *owner, const ShimExit *exit) {
        Container *container = owner;
        Error error = ERROR_NONE;

        if (exit->status != 0)
                (void)error_set(&error, 0, "a container that runs /bin/true has ended with status %d", exit->status);
        set_problem(container->engine, error.text);
        discard(container, exit);
}

static void on_lost(void *owner, int r) {
        (void)r;
        fail(owner, "faering-shim has exited without reporting why");
}

static const ShimLinkEvents trial_events = {
        .made = on_made, .started = on_started, .failed = on_failed, .exited = on_exited, .lost = on_lost};

/* ---- the beginning ---- */

static int make_container(Engine *engine, const char *id, Container **ret) {
        return container_new(engine, id, str_printf("%s/containers/%s", engine->settings->state_dir, id), ret);
}

static int bind_programs(Container *container) {
        static const char *const folders[] = {"/bin", "/lib", "/lib64", "/usr"};

        container->volumes = calloc(ARRAY_SIZE(folders), sizeof(*container->volumes));
        if (!container->volumes)
                return -ENOMEM;
        for (size_t i = 0; i < ARRAY_SIZE(folders); i++) {
                ContainerVolume *bind = &container->volumes[container->n_volumes];

                if (access(folders[i], F_OK) < 0)
                        continue;
                container->n_volumes++;
                *bind = (ContainerVolume){.read_only = true, .submounts = SUBMOUNTS_WRITABLE};
                bind->source = strdup(folders[i]);
                bind->target = strdup(folders[i]);
                if (!bind->source || !bind->target)
                        return -ENOMEM;
        }
        return 0;
}

/* The engine's defaults count, since they choose the control group and the limits of all other containers. */
static int describe(Container *container, Error *error) {
        json_t *defaults = container->engine->settings->defaults;

        container->name = strdup(START_TRIAL_PREFIX);
        container->unsynced = true;
        container->config =
                json_pack("{s:s, s:s, s:[s]}", "Image", "none", "Hostname", START_TRIAL_PREFIX, "Cmd", "/bin/true");
        container->host_config = json_pack("{s:s, s:b, s:{s:s}}", "NetworkMode", "none", "AutoRemove", true,
                                           "LogConfig", "Type", "none");
        if (!container->name || !container->config || !container->host_config)
                return -ENOMEM;
        if (defaults && json_object_update_missing(container->host_config, defaults) < 0)
                return -ENOMEM;
        if (bind_programs(container) < 0)
                return -ENOMEM;
        return container_settle(container, NULL, error);
}

static int add_links(void *userdata, Error *error) {
        (void)userdata;
        return link_add_veth("eth0", "eth1", -1, NULL, error);
}

/* Both ends are in the container's namespace and go with it. So they take no address, and the machine sees nothing. */
static int try_link(const Container *container, Error *error) {
        _cleanup_free_ char *path = container_network_namespace(container->engine->network, container->id);
        _cleanup_close_ int inside = path ? open(path, O_RDONLY | O_CLOEXEC) : -1;

        if (inside < 0)
                return error_set_errno(error, -errno, "cannot open a container's network namespace");
        return net_namespace_run(inside, add_links, NULL, error);
}

static int launch(Container *container, Error *error) {
        int r = describe(container, error);

        if (r < 0)
                return r;
        r = file_make_folder(container->directory, 0700, error);
        if (r < 0)
                return r;
        r = container_mount(container, error);
        if (r < 0)
                return r;
        r = container_prepare(container, error);
        if (r < 0)
                return r;
        r = container->has_network ? try_link(container, error) : 0;
        if (r < 0)
                return r;
        return container_start_shim(container, &trial_events, error);
}

static void begin_if_due(Engine *engine) {
        uint8_t secret[CONTAINER_ID_LENGTH / 2];
        StartTrial *trial = &engine->trial;
        const Usec now = clock_monotonic();
        char id[CONTAINER_ID_LENGTH + 1];
        Error error = ERROR_NONE;
        int r;

        if (!trial->is_wanted && !trial->problem.text[0])
                return;
        if (trial->is_busy || engine->stopping || engine->ending)
                return;
        if (trial->begun > 0 && now - trial->begun < TRIAL_INTERVAL)
                return;
        random_secret(secret, sizeof(secret));
        container_id_form(secret, id);
        memcpy(id, START_TRIAL_PREFIX, sizeof(START_TRIAL_PREFIX) - 1);
        if (make_container(engine, id, &trial->container) < 0) {
                trial->container = NULL;
                return;
        }
        trial->is_busy = true;
        trial->is_wanted = false;
        trial->is_overtaken = false;
        trial->begun = now;
        r = launch(trial->container, &error);
        if (r >= 0)
                return;
        set_problem(engine, error.text[0] ? error.text : strerror(-r));
        discard(trial->container, NULL);
}

/* ---- for the engine ---- */

void start_trial_note_failure(Engine *engine) {
        engine->trial.is_wanted = true;
        begin_if_due(engine);
}

void start_trial_note_success(Engine *engine) {
        engine->trial.is_overtaken = true;
        set_problem(engine, "");
}

const char *start_trial_problem(Engine *engine) {
        StartTrial *trial = &engine->trial;

        /* A trial that hangs is left to end by itself, because further ones would only pile up. */
        if (trial->container && !trial->is_overtaken &&
            clock_monotonic() - trial->begun > TRIAL_PATIENCE_SEC * USEC_PER_SEC)
                set_problem(engine, "the start of a container hangs");
        begin_if_due(engine);
        return trial->problem.text;
}

void start_trial_clear(Engine *engine, const char *id) {
        Container *container;

        /* The engine takes no requests before that has ended, and then sweeps the network namespace away. */
        if (make_container(engine, id, &container) >= 0)
                engine_clear_runtime(container, &(ShimExit){0}, discard);
}

void start_trial_close(Engine *engine) {
        Container *container = take_ptr(engine->trial.container);

        if (!container)
                return;
        container_release(container);
        container_free(container);
}
