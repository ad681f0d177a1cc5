/*
 * The list of what a pause freezes, and the note that keeps it for the case that all its processes are killed. They
 * hold a lock on the note, so a note that can be locked is abandoned.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>

#include "base/array.h"
#include "data/copier/pause-internal.h"
#include "os/file.h"

void pause_set_deinit(PauseSet *set) {
        for (size_t i = 0; i < set->length; i++) {
                PauseTarget *target = &set->items[i];

                free(target->name);
                free(target->id);
                free(target->freezer);
                cleanup_close(&target->request);
                pid_list_deinit(&target->pids);
                pid_list_deinit(&target->signalled);
        }
        free(set->items);
        free(set->engine);
        buffer_deinit(&set->mounts);
        *set = (PauseSet){0};
}

int pause_set_add(PauseSet *set, PauseKind kind, const char *name, const char *id, const char *freezer, bool ours) {
        PauseTarget *target;

        for (size_t i = 0; i < set->length; i++)
                if (str_equals(set->items[i].freezer, freezer))
                        return 0;
        if (array_reserve(&set->items, &set->capacity, set->length + 1) < 0)
                return -ENOMEM;
        target = &set->items[set->length++];
        *target = (PauseTarget){kind, strdup(name), strdup(id), strdup(freezer), ours, .request = -1};
        return target->name && target->id && target->freezer ? 0 : -ENOMEM;
}

const char *pause_target_noun(const PauseTarget *target) {
        return target->kind == PAUSE_CONTAINER ? "container" : "unit";
}

static char *note_text(const PauseSet *set) {
        json_auto_t *note = json_pack("{s:s?, s:[]}", "engine", set->engine, "targets");

        for (size_t i = 0; i < set->length; i++) {
                const PauseTarget *target = &set->items[i];

                if (target->ours &&
                    json_array_append_new(json_object_get(note, "targets"),
                                          json_pack("{s:i, s:s, s:s, s:s}", "kind", (int)target->kind, "name",
                                                    target->name, "id", target->id, "freezer", target->freezer)) < 0)
                        return NULL;
        }
        return json_dumps(note, JSON_COMPACT);
}

int pause_set_write(const PauseSet *set, const char *path, Error *error) {
        _cleanup_free_ char *text = note_text(set);

        if (!text)
                return error_set_errno(error, -ENOMEM, "cannot write %s", path);
        for (;;) {
                _cleanup_close_ int fd = open(path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
                int r;

                if (fd < 0)
                        return error_set_errno(error, -errno, "cannot create %s", path);
                r = flock(fd, LOCK_EX) < 0 ? -errno : file_write_all(fd, slice_from(text));
                if (r < 0) {
                        (void)unlink(path);
                        return error_set_errno(error, r, "cannot write %s", path);
                }
                /* Before it was locked, pause_end_abandoned() may have removed the empty file. */
                if (access(path, F_OK) == 0)
                        return take_fd(fd);
        }
}

int pause_set_read(int fd, PauseSet *set) {
        json_auto_t *note = json_loadfd(fd, 0, NULL);
        const char *engine = json_string_value(json_object_get(note, "engine"));
        json_t *entry;
        size_t i;

        if (!note)
                return -EBADMSG;
        if (engine && !(set->engine = strdup(engine)))
                return -ENOMEM;
        json_array_foreach (json_object_get(note, "targets"), i, entry) {
                const char *name, *id, *freezer;
                int kind;

                if (json_unpack(entry, "{s:i, s:s, s:s, s:s}", "kind", &kind, "name", &name, "id", &id, "freezer",
                                &freezer) < 0 ||
                    kind < 0 || kind > PAUSE_MOVED || (kind == PAUSE_CONTAINER && !engine))
                        return -EBADMSG;
                if (pause_set_add(set, (PauseKind)kind, name, id, freezer, true) < 0)
                        return -ENOMEM;
        }
        return 0;
}
