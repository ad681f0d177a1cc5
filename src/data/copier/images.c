/* Gets images as a unit would at its start: with the same log-ins, and from a registry or from other machines. */
#include "data/copier/images.h"

#include "base/standby-files.h"
#include "client/docker/client.h"
#include "data/copier/pause-internal.h"
#include "data/copier/shelf.h"
#include "os/file.h"

enum { LOOK_SEC = 30 };

typedef struct Complaints {
        Ui ui;
        Error *last;
} Complaints;

static void note_complaint(const Ui *ui, UiKind kind, const char *text) {
        if (kind == UI_PROBLEM)
                (void)error_set(((const Complaints *)ui)->last, 0, "%s", text);
}

static void flush_nothing(void) {
}

/* An application's image gets the application's tag, so that it is removed with its version. */
static int pull(const json_t *image, Error *error) {
        const DockerKeptImage kept = {json_text(image, "use"), json_text(image, "tag"), json_text(image, "platform"),
                                      .is_spare = true};
        const Complaints complaints = {{.write = note_complaint, .flush = flush_nothing}, error};
        DockerClient engine;
        bool has_it;

        if (docker_client_init(&engine, &complaints.ui) < 0)
                return job_out_of_memory(error);
        has_it = docker_connect(&engine, error) >= 0 && docker_pull_kept(&engine, &kept, true, stderr) == 0;
        docker_client_deinit(&engine);
        return has_it ? 0 : JOB_TEMPORARY;
}

static int provide(const Job *job, const json_t *image, Error *error) {
        _cleanup_free_ char *target = docker_target("images", json_text(image, "use"), "/json");
        _cleanup_engine_answer_ EngineAnswer answer = {0};
        const char *socket = pause_engine_find(&(pid_t){0});

        if (!target)
                return job_out_of_memory(error);
        if (!socket || pause_engine_get(socket, target, clock_monotonic() + LOOK_SEC * USEC_PER_SEC, &answer) < 0)
                return error_set(error, JOB_TEMPORARY, "its container engine does not answer");
        if (answer.status == 200)
                return 0;
        job_tell(json_pack("{ss}", "image", json_text(image, *json_text(image, "name") ? "name" : "use")));
        if (shelf_room(local_volumes_folder(&job->volumes)) == 0)
                return error_set(error, -ENOSPC, "the disk of its container engine is too full");
        return pull(image, error);
}

int images_provide(Job *job, Error *error) {
        json_t *image;
        size_t i;

        (void)unsetenv("INVOCATION_ID"); /* the client would take itself for a unit's, and wait for the engine */
        json_array_foreach (json_object_get(job->json, "images"), i, image) {
                const int r = provide(job, image, error);

                if (r < 0)
                        return r;
        }
        return 0;
}

int images_spare(const Job *job, Error *error) {
        const json_t *images = json_object_get(job->json, "images");
        _cleanup_free_ char *text = json_dumps(images, JSON_COMPACT);

        if (json_array_size(images) == 0)
                return file_remove_tree(STANDBY_IMAGES_PATH, error);
        if (!text)
                return job_out_of_memory(error);
        return file_replace(STANDBY_IMAGES_PATH, 0600, slice_from(text), false, error);
}
