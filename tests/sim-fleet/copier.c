/*
 * The seam of fleet/copy/copier.h in memory. A job does what faering-copy does to marks and attributes, in the same
 * order and one step at a time, so that power can fail between any two. The receiver's own mirror admits each request.
 */
#include <assert.h>
#include <errno.h>

#include "base/json.h"
#include "illness.h"
#include "pairs.h"
#include "transfers.h"

#define TEMPORARY (-EAGAIN)

enum { AGAIN, ENDED };
enum { STEP_MSEC = 200 };

struct Shelf {
        Copier base;
        Machine *machine;
        json_t *copies;    /* ID → manifest, which also has the "stamps" of its volumes */
        json_t *asides;    /* ID → the stamps that an unfinished job has set aside */
        json_t *marks;     /* ID → the marks that the volumes had before that */
        json_t *committed; /* transfer → the version of its record that was received whole */
        bool changed, stands_by;
        unsigned pauses;
};

struct CopierJob {
        Timer timer;
        Shelf *shelf;
        json_t *json;
        const CopierEvents *events;
        void *userdata;
        const char *volumes[GROUP_VOLUMES]; /* those of the job, sorted */
        size_t n_volumes;
        size_t step;
        bool cancelled, pauses;
        Machine *holder;
        json_t *stamps; /* that were read */
        WallUsec read_at;
};

/* ---- the shelf ---- */

static FakeDirectory *directory_of(const CopierJob *job, Machine *machine, size_t volume) {
        return fake_volume_directory(&machine->disk, job->volumes[volume]);
}

/* Where the job's transfer puts the volume. NULL: in a mirror that is not mounted. */
static FakeDirectory *receiving_directory(const CopierJob *job, Machine *machine, size_t volume) {
        if (json_object_get(job->json, "into"))
                return pairs_receiving_place(machine, job->json, job->volumes[volume]);
        return directory_of(job, machine, volume);
}

static bool has_data(const FakeDirectory *directory) {
        return directory->content == VOLUME_DATA || directory->mark > 0;
}

uint64_t shelf_stamp(const Shelf *shelf, const char *id, const char *volume) {
        return json_amount(json_object_get(json_object_get(shelf->copies, id), "stamps"), volume);
}

bool shelf_has(const Shelf *shelf, const char *volume, uint64_t stamp) {
        const char *id;
        json_t *value;

        json_object_foreach (shelf->copies, id, value)
                if (stamp ? shelf_stamp(shelf, id, volume) == stamp
                          : json_word(value, "reason", copy_reason_names, COPY_REASONS) <= COPY_DEPLOY)
                        return true;
        json_object_foreach (shelf->asides, id, value)
                if (stamp && json_amount(value, volume) == stamp)
                        return true;
        return false;
}

bool shelf_pauses(const Shelf *shelf) {
        return shelf->pauses > 0;
}

static void store_copy(Shelf *shelf, const CopierJob *job, const char *id, const char *reason, json_t *stamps) {
        json_t *volumes = json_object(), *stamp;
        const char *name;

        json_object_foreach (stamps, name, stamp)
                (void)json_object_set(volumes, name, json_object_get(json_object_get(job->json, "volumes"), name));
        (void)json_object_set_new(shelf->copies, id,
                                  json_pack("{si,ss,sI,ss,so,sI,sO}", "format", COPY_FORMAT, "id", id, "at",
                                            (json_int_t)(job->read_at / 1000), "reason", reason, "volumes", volumes,
                                            "keepSec", (json_int_t)json_amount(job->json, "keepSec"), "stamps",
                                            stamps));
        shelf->changed = true;
        world_tell(shelf->machine->world, shelf->machine, "has the copy %s", id);
}

static void tell(CopierJob *job, json_t *news) {
        json_auto_t *told = news;

        job->events->told(job->userdata, told);
}

static void set_paused(CopierJob *job, bool paused) {
        job->shelf->pauses += (unsigned)paused - (unsigned)job->pauses;
        job->pauses = paused;
}

/* ---- sending ---- */

static bool fills_volumes(const CopierJob *job) {
        return *json_text(job->json, "transfer");
}

static int read_source(CopierJob *job, json_t *stamps, Error *error) {
        const char *copy = fills_volumes(job) ? json_text(job->json, "copy") : "";

        if (!*copy && json_flag(job->json, "final") && pairs_is_written_to(job->shelf->machine))
                return error_set(error, TEMPORARY, "a container can still write to it");
        if (!*copy && !bodies_can_send(job->shelf->machine)) {
                tell(job, json_pack("{sb}", "unreadable", true));
                return error_set(error, -EIO, "a file cannot be read");
        }
        for (size_t i = 0; i < job->n_volumes; i++) {
                const FakeDirectory *directory = directory_of(job, job->shelf->machine, i);
                const char *source =
                        json_string_value(json_object_get(json_object_get(job->json, "sources"), job->volumes[i]));
                const uint64_t stamp =
                        *copy ? shelf_stamp(job->shelf, copy, source ?: job->volumes[i]) : directory->data;

                if (*copy ? !stamp
                          : directory->mark != json_amount(json_object_get(job->json, "volumes"), job->volumes[i]))
                        return error_set(error, -ENODATA, "the data is not on this machine");
                (void)json_object_set_new(stamps, job->volumes[i], json_integer((json_int_t)stamp));
        }
        return AGAIN;
}

static int ask(const CopierJob *job, Machine *holder, Error *error) {
        const Machine *own = job->shelf->machine;
        json_auto_t *request = json_deep_copy(job->json);

        if (holder == own)
                return AGAIN;
        if (!holder->alive || holder->link.cut || own->link.cut || own->world->copies_fail)
                return error_set(error, TEMPORARY, "the connection has broken");
        if (!bodies_can_receive(holder))
                return error_set(error, TEMPORARY, "the receiver cannot write");
        return registry_admit_intake(holder->registry, holder->id, own->id, request, error) < 0 ? TEMPORARY : AGAIN;
}

static int choose_holder(CopierJob *job, Error *error) {
        World *world = job->shelf->machine->world;
        int best = 0;
        json_t *holder;
        size_t i;

        json_array_foreach (json_object_get(job->json, "holders"), i, holder) {
                Machine *machine = &world->machines[world_machine(world, json_text(holder, "id"))];
                const int merit = (json_flag(holder, "unfit") ? 1 : 3) + json_flag(holder, "hasCopy");

                if (world->guards && machine->index >= 3 &&
                    !json_flag(holder, "named")) /* it is a worker, which its certificate shows */
                        continue;
                if (merit > best && ask(job, machine, NULL) == AGAIN) {
                        job->holder = machine;
                        best = merit;
                }
        }
        if (!job->holder)
                return error_set(error, TEMPORARY, "no machine takes the data");
        tell(job, json_pack("{ss,ss}", "holder", job->holder->id, "doing", "sends the data"));
        return AGAIN;
}

static int open_volume(CopierJob *job, size_t volume, Error *error) {
        const uint64_t generation = json_amount(job->json, "generation");
        FakeDirectory *directory = receiving_directory(job, job->holder, volume);

        if (!directory || (!json_object_get(job->json, "into") && pairs_is_noted(job->holder, job->volumes[volume])))
                return error_set(error, TEMPORARY, "the mirror is in the way, or is not mounted");
        if (json_amount(job->holder->shelf->committed, json_text(job->json, "transfer")) >=
            json_amount(job->json, "asked"))
                return ENDED;
        if (directory->incoming != generation && has_data(directory))
                return error_set(error, -EEXIST, "other files have appeared");
        *directory = (FakeDirectory){.content = VOLUME_DATA, .incoming = generation};
        return AGAIN;
}

static int commit_volume(CopierJob *job, size_t volume, Error *error) {
        FakeDirectory *directory = receiving_directory(job, job->holder, volume);

        if (!directory || directory->incoming != json_amount(job->json, "generation"))
                return error_set(error, TEMPORARY, "the volume is no longer what was being filled");
        directory->data = json_amount(job->stamps, job->volumes[volume]);
        directory->whole = true;
        return AGAIN;
}

static int send_volumes(CopierJob *job, size_t step, Error *error) {
        if (step < job->n_volumes)
                return open_volume(job, step, error);
        if (step == job->n_volumes)
                return json_flag(job->json, "final") ? read_source(job, job->stamps, error) : ENDED;
        if (step <= 2 * job->n_volumes)
                return commit_volume(job, step - job->n_volumes - 1, error);
        (void)json_object_set(job->holder->shelf->committed, json_text(job->json, "transfer"),
                              json_object_get(job->json, "asked"));
        return step == 2 * job->n_volumes + 1 ? AGAIN : ENDED; /* the answer may still be lost */
}

static int send_copy(CopierJob *job, size_t step, Error *error) {
        World *world = job->shelf->machine->world;
        char id[COPY_ID_SIZE];

        if (step < 2) {
                set_paused(job, step == 0);
                tell(job, json_pack("{sb}", "paused", job->pauses));
                job->read_at = world_wall(world);
                return read_source(job, job->stamps, error);
        }
        if (step > 2)
                return ENDED;
        copy_id_make(job->read_at, random_u64(&world->chance), id);
        store_copy(job->holder->shelf, job, id, json_text(job->json, "reason"), job->stamps);
        world_count(world, COUNT_COPIES);
        tell(job, json_pack("{ss}", "copy", id));
        copying_touch(job->holder->copying);
        machine_turn(job->holder);
        return AGAIN;
}

static int send_step(CopierJob *job, Error *error) {
        if (job->step == 0)
                return read_source(job, job->stamps, error) ?: choose_holder(job, error);
        return ask(job, job->holder, error)
                       ?: fills_volumes(job) ? send_volumes(job, job->step - 1, error)
                                             : send_copy(job, job->step - 1, error);
}

/* ---- clearing ---- */

static void commit_aside(CopierJob *job, const char *id, const char *reason) {
        json_t *stamps = json_object_get(job->shelf->asides, id);

        job->read_at = world_wall(job->shelf->machine->world);
        if (json_object_size(stamps) > 0)
                store_copy(job->shelf, job, id, reason, stamps);
        (void)json_object_del(job->shelf->asides, id);
}

static void note_marks(CopierJob *job, const char *id) {
        json_t *marks = json_object();

        for (size_t i = 0; i < job->n_volumes; i++)
                (void)json_object_set_new(marks, job->volumes[i],
                                          json_integer((json_int_t)directory_of(job, job->shelf->machine, i)->mark));
        (void)json_object_set_new(job->shelf->marks, id, marks);
}

static int aside_step(CopierJob *job) {
        const char *id = json_text(job->json, "id");
        FakeDirectory *directory;

        if (json_object_get(job->shelf->copies, id))
                return ENDED;
        if (!json_object_get(job->shelf->marks, id))
                note_marks(job, id);
        if (job->step == job->n_volumes) {
                commit_aside(job, id, json_text(job->json, "reason"));
                return ENDED;
        }
        directory = directory_of(job, job->shelf->machine, job->step);
        if (pairs_is_noted(job->shelf->machine, job->volumes[job->step]) && !json_flag(job->json, "keeps"))
                return AGAIN;
        if (!has_data(directory) || (directory->incoming == json_amount(job->json, "generation") && directory->whole))
                return AGAIN;
        if (directory->incoming == 0 || directory->whole) {
                json_auto_t *added = json_pack("{s{sI}}", id, job->volumes[job->step], (json_int_t)directory->data);

                (void)json_object_update_recursive(job->shelf->asides, added);
        }
        if (!json_flag(job->json, "keeps"))
                *directory = (FakeDirectory){0};
        return AGAIN;
}

static int drop_step(CopierJob *job) {
        const uint64_t generation = json_amount(job->json, "generation");
        FakeDirectory *directory;

        if (job->step == job->n_volumes)
                return ENDED;
        directory = directory_of(job, job->shelf->machine, job->step);
        if (directory->content == VOLUME_NOTHING || directory->mark >= generation || directory->incoming > generation)
                return AGAIN;
        transfers_watch_drop(job->shelf->machine, generation);
        *directory = (FakeDirectory){0};
        return AGAIN;
}

static void put_back(CopierJob *job, const char *id, const char *volume, FakeDirectory *directory) {
        Shelf *shelf = job->shelf;
        const uint64_t mark = json_amount(json_object_get(shelf->marks, id), volume);
        json_t *stamps = json_object_get(json_object_get(shelf->copies, id), "stamps");

        if (stamps) {
                (void)json_object_set_new(shelf->asides, id, json_deep_copy(stamps));
                (void)json_object_del(shelf->copies, id);
                shelf->changed = true;
        }
        stamps = json_object_get(shelf->asides, id);
        if (has_data(directory) || !json_object_get(stamps, volume) || mark == 0 ||
            mark != json_amount(json_object_get(job->json, "back"), volume))
                return;
        *directory = (FakeDirectory){.content = VOLUME_DATA, .mark = mark, .data = json_amount(stamps, volume)};
        (void)json_object_del(stamps, volume);
}

static int sweep_step(CopierJob *job) {
        _cleanup_free_ char *id = str_printf("%s" COPY_REPLACED_SUFFIX, json_text(job->json, "transfer"));
        FakeDirectory *directory;

        if (job->step == job->n_volumes) {
                commit_aside(job, id, copy_reason_names[COPY_REPLACED]);
                return ENDED;
        }
        directory = receiving_directory(job, job->shelf->machine, job->step);
        if (directory && directory->incoming == json_amount(job->json, "generation"))
                *directory = (FakeDirectory){0};
        directory = directory_of(job, job->shelf->machine, job->step);
        if (json_object_size(json_object_get(job->json, "back")) > 0)
                put_back(job, id, job->volumes[job->step], directory);
        return AGAIN;
}

static int delete_step(CopierJob *job) {
        const char *id = json_string_value(json_array_get(json_object_get(job->json, "copies"), job->step));

        if (!id)
                return ENDED;
        (void)json_object_del(job->shelf->copies, id);
        job->shelf->changed = true;
        return AGAIN;
}

/* ---- the seam ---- */

static int take_step(CopierJob *job, Error *error) {
        const char *kind = json_text(job->json, "do");

        if (job->cancelled)
                return error_set(error, TEMPORARY, "it was killed");
        if (str_equals(kind, "send"))
                return send_step(job, error);
        if (!bodies_can_tidy(job->shelf->machine))
                return error_set(error, TEMPORARY, "the disk takes no writes");
        if (str_equals(kind, "aside"))
                return aside_step(job);
        if (str_equals(kind, "standby")) {
                job->shelf->stands_by = json_object_size(json_object_get(job->json, "kept")) > 0;
                return ENDED;
        }
        if (str_equals(kind, "ready") || str_equals(kind, "images")) /* they take time, and change no volume */
                return job->step == 0 ? AGAIN : ENDED;
        if (str_equals(kind, "drop"))
                return drop_step(job);
        return str_equals(kind, "sweep") ? sweep_step(job) : delete_step(job);
}

static void job_free(CopierJob *job) {
        set_paused(job, false);
        world_cancel(job->shelf->machine->world, &job->timer);
        json_decref(job->json);
        json_decref(job->stamps);
        free(job);
}

static void go_on(World *world, CopierJob *job) {
        world_schedule(world, &job->timer, world->now + world_draw_time(&world->chance, STEP_MSEC * USEC_PER_MSEC));
}

static void on_step(World *world, Timer *timer) {
        CopierJob *job = container_of(timer, CopierJob, timer);
        Machine *machine = job->shelf->machine;
        Error error = ERROR_NONE;
        const int r = take_step(job, &error);

        job->step++;
        if (r < 0)
                tell(job, json_pack("{ss,sb}", "problem", error.text, "temporary", r == TEMPORARY));
        if (r == AGAIN) {
                go_on(world, job);
        } else {
                job->events->ended(job->userdata, r == ENDED);
                job_free(job);
        }
        transfers_watch_disks(world);
        machine_turn(machine);
}

static int compare_names(const void *a, const void *b) {
        return strcmp(*(const char *const *)a, *(const char *const *)b);
}

static void list_volumes(CopierJob *job) {
        const char *name;
        json_t *generation;

        json_object_foreach (json_object_get(job->json, "volumes"), name, generation) {
                assert(job->n_volumes < GROUP_VOLUMES);
                job->volumes[job->n_volumes++] = name;
        }
        qsort((void *)job->volumes, job->n_volumes, sizeof(*job->volumes), compare_names);
}

static int start_job(Copier *copier, json_t *json, const CopierEvents *events, void *userdata, CopierJob **ret,
                     Error *error) {
        CopierJob *job = calloc(1, sizeof(*job));

        if (!job)
                return error_set(error, -ENOMEM, "out of memory");
        *job = (CopierJob){.timer = TIMER_INIT(on_step),
                           .shelf = container_of(copier, Shelf, base),
                           .json = json_deep_copy(json),
                           .events = events,
                           .userdata = userdata,
                           .stamps = json_object()};
        list_volumes(job);
        world_tell(job->shelf->machine->world, job->shelf->machine, "begins the job %s", json_text(json, "do"));
        go_on(job->shelf->machine->world, job);
        *ret = job;
        return 0;
}

static void cancel_job(CopierJob *job, bool unheard) {
        job->cancelled = true;
        if (unheard)
                job_free(job);
}

static json_t *list_copies(Copier *copier, bool *ret_changed) {
        Shelf *shelf = container_of(copier, Shelf, base);

        *ret_changed = shelf->changed;
        shelf->changed = false;
        return shelf->copies;
}

static bool stands_by(Copier *copier) {
        return container_of(copier, Shelf, base)->stands_by;
}

static WallUsec read_wall(Copier *copier) {
        return world_wall(container_of(copier, Shelf, base)->machine->world);
}

Copier *shelf_copier(Shelf *shelf) {
        shelf->changed = true; /* for a daemon that has just started */
        return &shelf->base;
}

Shelf *shelf_new(Machine *machine) {
        Shelf *shelf = calloc(1, sizeof(*shelf));

        if (!shelf)
                abort();
        *shelf = (Shelf){.base = {.start = start_job,
                                  .cancel = cancel_job,
                                  .list = list_copies,
                                  .stands_by = stands_by,
                                  .wall = read_wall},
                         .machine = machine,
                         .copies = json_object(),
                         .asides = json_object(),
                         .marks = json_object(),
                         .committed = json_object()};
        return shelf;
}

Shelf *shelf_free(Shelf *shelf) {
        if (!shelf)
                return NULL;
        json_decref(shelf->copies);
        json_decref(shelf->asides);
        json_decref(shelf->marks);
        json_decref(shelf->committed);
        free(shelf);
        return NULL;
}
