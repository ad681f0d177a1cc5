/* Reads a job, and finds its volumes on this machine. */
#include "data/copier/job.h"

#include <errno.h>
#include <stdio.h>

#include "base/json-write.h"
#include "base/json.h"
#include "data/copier/writers.h"
#include "fleet/unit/volume-name.h"
#include "os/file.h"

int job_read(Job *job, Error *error) {
        job->json = lseek(JOB_FD, 0, SEEK_SET) < 0 ? NULL : json_loadfd(JOB_FD, 0, NULL);
        (void)close(JOB_FD);
        job->shelf = json_text(job->json, "shelf");
        if (!*job->shelf)
                return error_set(error, -EINVAL,
                                 "this program is started by faering-fleet; see \"faering volume --help\"");
        local_volumes_init(&job->volumes, json_text(job->json, "stateDir"), json_text(job->json, "volumesDir"));
        return 0;
}

void job_deinit(Job *job) {
        json_decref(job->json);
}

void job_tell(json_t *news) {
        _cleanup_free_ char *text = json_dumps(news, JSON_COMPACT), *line = text ? str_printf("%s\n", text) : NULL;

        json_decref(news);
        if (line)
                (void)file_write_all(STDOUT_FILENO,
                                     slice_from(line)); /* if nobody listens, the job is about to be killed */
}

json_t *job_string(const char *text) {
        _cleanup_buffer_ Buffer quoted = BUFFER_INIT;
        JsonWriter json = json_writer(&quoted);

        json_write_string(&json, slice_from(text));
        return json_loads(buffer_string(&quoted) ?: "", JSON_DECODE_ANY, NULL);
}

int roots_check_unused(const Roots *roots, Error *error) {
        int r = 0;

        for (size_t i = 0; r == 0 && i < roots->length; i++)
                r = writers_check_none(roots->items[i].name, roots->items[i].files, error);
        return r;
}

int job_look(Job *job, const char *volume, VolumeFinding *ret, Error *error) {
        return job->volumes.base.ops->look(&job->volumes.base, volume, ret, error);
}

int roots_find(const Job *job, json_t *volumes, Roots *roots, Error *error) {
        const char *name;
        json_t *value;

        if (!copy_volumes_are_valid(volumes))
                return error_set(error, -EINVAL, "the job names no volumes");
        roots->items = calloc(json_object_size(volumes), sizeof(*roots->items));
        if (!roots->items)
                return job_out_of_memory(error);
        json_object_foreach (volumes, name, value) {
                Root *root = &roots->items[roots->length];

                if (!copy_volume_is_outermost(volumes, name))
                        continue;
                roots->length++;
                *root = (Root){name, copy_volume_key(name), local_volumes_files(&job->volumes, name)};
                if (!root->key || !root->files)
                        return job_out_of_memory(error);
        }
        return 0;
}

void roots_deinit(Roots *roots) {
        for (size_t i = 0; i < roots->length; i++) {
                free(roots->items[i].key);
                free(roots->items[i].files);
        }
        free(roots->items);
        *roots = (Roots){0};
}

int roots_check_inner(const Roots *roots, json_t *volumes, Error *error) {
        const char *name;
        json_t *value;

        json_object_foreach (volumes, name, value)
                for (size_t i = 0; i < roots->length; i++) {
                        const Root *root = &roots->items[i];
                        _cleanup_free_ char *outer = NULL, *inner = NULL;

                        if (str_equals(root->name, name) || !volume_contains(root->name, name))
                                continue;
                        outer = realpath(root->files, NULL);
                        inner = realpath(name, NULL);
                        if (!outer || !inner || !volume_contains(outer, inner))
                                return error_set(error, -EINVAL,
                                                 "volume %s is missing, or is a link that leads out of %s", name,
                                                 root->name);
                }
        return 0;
}
