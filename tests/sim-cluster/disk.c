/* The files of a host, as a flat list of paths. A folder is there while some path is below it. */
#include "world.h"

static void reread_credentials(Host *host) {
        host->credentials = credentials_parse(disk_read(host, MACHINE_AUTHORITY), disk_read(host, MACHINE_CERTIFICATE),
                                              disk_read(host, MACHINE_KEY));
}

File *disk_find(Host *host, const char *path) {
        for (size_t i = 0; i < host->disk.count; i++)
                if (str_equals(host->disk.files[i].path, path))
                        return &host->disk.files[i];
        return NULL;
}

const char *disk_read(Host *host, const char *path) {
        const File *file = disk_find(host, path);

        return file ? file->text : NULL;
}

File *disk_write(Host *host, const char *path, const char *contents) {
        File *file = disk_find(host, path);

        if (!file) {
                assert(host->disk.count < FILES_MAX);
                file = &host->disk.files[host->disk.count++];
                *file = (File){.path = text("%s", path), .mode = 0644};
        }
        file->text = text("%s", contents);
        reread_credentials(host);
        return file;
}

void disk_remove(Host *host, const char *path) {
        for (size_t i = host->disk.count; i-- > 0;)
                if (path_is_below(host->disk.files[i].path, path))
                        host->disk.files[i] = host->disk.files[--host->disk.count];
        reread_credentials(host);
}

const char *disk_setting(Host *host, const char *path, const char *name) {
        Slice rest = slice_from(disk_read(host, path) ?: ""), line;
        const size_t length = strlen(name);
        const char *value = NULL;

        while (slice_split(&rest, '\n', &line))
                if (line.length > length && memcmp(line.data, name, length) == 0 && line.data[length] == '=')
                        value = text("%.*s", (int)(line.length - length - 1), line.data + length + 1);
        return value;
}

/* ---- system.h ---- */

int system_read(System *system, const char *path, char **ret, Error *error) {
        const File *file = disk_find(system->host, path);

        if (call_fails(system, error))
                return -EIO;
        if (!file)
                return error_set_errno(error, -ENOENT, "cannot read %s", path);
        if (system == system->host->answering && (file->mode & 04) == 0) /* faering-join does not run as root */
                return error_set_errno(error, -EACCES, "cannot read %s", path);
        *ret = strdup(file->text);
        return 0;
}

bool system_has(System *system, const char *path) {
        if (call_fails(system, NULL))
                return false;
        for (size_t i = 0; i < system->host->disk.count; i++)
                if (path_is_below(system->host->disk.files[i].path, path))
                        return true;
        return false;
}

static void note_certificate(const Process *process, const char *contents) {
        const Certificate before = process->host->credentials.shown, next = certificate_parse(contents);

        if (process == process->host->units[UNIT_KEEPER].process && next.generation > before.generation)
                world.counts[COUNT_CAUGHT_UP]++;
}

int system_write(System *system, const char *path, mode_t mode, const char *contents, Error *error) {
        Host *host = system->host;
        const char *before = disk_read(host, path);
        File *file;

        if (change_fails(system, error))
                return -EIO;
        if (system == host->answering)
                return error_set_errno(error, -EROFS, "cannot write %s", path);
        if (secret_parse(contents) && (mode & 04))
                violate("%s writes a key to %s for all to read", host->name, path);
        if (str_equals(path, MACHINE_CERTIFICATE))
                note_certificate(system, contents);
        file = disk_write(host, path, contents);
        file->mode = mode;
        tell("%s %s writes %s: %.*s", host->name, system->name, path,
             strchr("#{", *contents) ? 0 : (int)strcspn(contents, "\n"), contents);
        process_touch(system, (Touch){TOUCH_FILE, host, path, before, file->text});
        return 0;
}

static void touch_all_below(Process *process, const char *path) {
        const Disk *disk = &process->host->disk;

        for (const File *file = disk->files; file < disk->files + disk->count; file++) {
                if (!path_is_below(file->path, path))
                        continue;
                if (str_starts_with(file->path, MACHINE_STORE_DATA "/") && file->data && process->host->store.runs)
                        violate("%s takes the data away from a store that runs", process->host->name);
                process_touch(process, (Touch){TOUCH_FILE, process->host, file->path, file->text, NULL});
        }
}

int system_remove(System *system, const char *path, Error *error) {
        if (change_fails(system, error))
                return -EIO;
        if (!system_has(system, path))
                return 0;
        tell("%s %s removes %s", system->host->name, system->name, path);
        touch_all_below(system, path);
        disk_remove(system->host, path);
        return 0;
}

int system_move(System *system, const char *from, const char *to, Error *error) {
        Disk *disk = &system->host->disk;

        if (change_fails(system, error))
                return -EIO;
        if (!system_has(system, from))
                return 0;
        if (system_has(system, to))
                return error_set_errno(error, -EEXIST, "cannot move %s to %s", from, to);
        touch_all_below(system, from);
        for (File *file = disk->files; file < disk->files + disk->count; file++)
                if (path_is_below(file->path, from))
                        file->path = text("%s%s", to, file->path + strlen(from));
        world.counts[COUNT_SET_ASIDE]++;
        return 0;
}
