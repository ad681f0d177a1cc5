/* Keeps the entries in the order in which they were added, and checks each, since a stored edition comes from outside. */
#include "app/model/edition.h"

#include <errno.h>
#include <stdio.h>
#include <tar.h>

#include "base/array.h"
#include "base/encode.h"
#include "base/json.h"
#include "base/path.h"

static const char *const kind_names[] = {
        [EDITION_FILE] = "file", [EDITION_PROGRAM] = "program", [EDITION_FOLDER] = "folder"};

static int append(Edition *edition, const char *path, EditionKind kind, Slice content) {
        EditionEntry *entry;

        if (array_reserve(&edition->entries, &edition->capacity, edition->n_entries + 1) < 0)
                return -ENOMEM;
        entry = &edition->entries[edition->n_entries];
        *entry = (EditionEntry){strdup(path), kind, BUFFER_INIT};
        if (!entry->path)
                return -ENOMEM;
        edition->n_entries++;
        edition->bytes += content.length;
        return content.length > 0 ? buffer_append(&entry->content, content.data, content.length) : 0;
}

Edition *edition_new(const char *name, unsigned number) {
        _cleanup_edition_ Edition *edition = calloc(1, sizeof(*edition));

        if (!edition)
                return NULL;
        edition->name = strdup(name);
        edition->number = number;
        if (!edition->name || append(edition, "", EDITION_FOLDER, slice_from("")) < 0)
                return NULL;
        return take_ptr(edition);
}

Edition *edition_free(Edition *edition) {
        if (!edition)
                return NULL;
        for (size_t i = 0; i < edition->n_entries; i++) {
                free(edition->entries[i].path);
                buffer_deinit(&edition->entries[i].content);
        }
        free(edition->entries);
        free(edition->name);
        free(edition);
        return NULL;
}

static const EditionEntry *find(const Edition *edition, Slice path) {
        edition_foreach (edition, entry)
                if (slice_equals(slice_from(entry->path), path))
                        return entry;
        return NULL;
}

const EditionEntry *edition_find(const Edition *edition, const char *path) {
        return find(edition, slice_from(path));
}

int edition_add(Edition *edition, const char *path, EditionKind kind, Slice content, Error *error) {
        const char *name = path_base_name(path);
        const EditionEntry *folder = find(edition, (Slice){path, name > path ? (size_t)(name - path) - 1 : 0});

        if (path[0] == '/' || !*name || name[0] == '.' || !utf8_is_valid(slice_from(path)) || !folder ||
            folder->kind != EDITION_FOLDER || edition_find(edition, path) ||
            (kind == EDITION_FOLDER && content.length > 0))
                return error_set(error, -EINVAL, "%s cannot have the entry \"%s\"", edition->name, path);
        if (strlen(path) > EDITION_PATH_MAX || edition->n_entries >= EDITION_ENTRIES_MAX ||
            content.length > EDITION_BYTES_MAX - edition->bytes)
                return error_set(error, -EINVAL,
                                 "with %s, %s exceeds its limits: %d files, %d KiB, and %d bytes for a path", path,
                                 edition->name, EDITION_ENTRIES_MAX, EDITION_BYTES_MAX >> 10, EDITION_PATH_MAX);
        return append(edition, path, kind, content) < 0 ? error_set(error, -ENOMEM, "out of memory") : 0;
}

const char *edition_entry_below(const EditionEntry *entry, const char *folder) {
        const char *rest;

        if (!*folder)
                return entry->path;
        if (!path_is_within(entry->path, folder) || str_ends_with(folder, "/"))
                return NULL;
        rest = entry->path + strlen(folder);
        return rest + (*rest == '/');
}

static bool has_all_of(const Edition *edition, const Edition *other, const char *path) {
        edition_foreach (other, entry) {
                const EditionEntry *own = edition_find(edition, entry->path);

                if (edition_entry_below(entry, path) &&
                    (!own || own->kind != entry->kind ||
                     !slice_equals(buffer_text(&own->content), buffer_text(&entry->content))))
                        return false;
        }
        return true;
}

bool editions_agree(const Edition *a, const Edition *b, const char *path) {
        return has_all_of(a, b, path) && has_all_of(b, a, path);
}

/* ---- the stored form ---- */

json_t *edition_write(const Edition *edition) {
        json_auto_t *entries = json_array();

        edition_foreach (edition, entry) {
                _cleanup_buffer_ Buffer data = BUFFER_INIT;
                const Slice content = buffer_text(&entry->content);

                if (!*entry->path)
                        continue;
                if (encode_base64(&data, BASE64_STANDARD, content.data, content.length) < 0 ||
                    json_array_append_new(entries, json_pack("{s:s, s:s, s:s}", "path", entry->path, "kind",
                                                             kind_names[entry->kind], "data", buffer_string(&data))) <
                            0)
                        return NULL;
        }
        return json_pack("{s:s, s:I, s:O}", "name", edition->name, "number", (json_int_t)edition->number, "entries",
                         entries);
}

int edition_read(const json_t *record, Edition **ret, Error *error) {
        _cleanup_edition_ Edition *edition = edition_new(json_text(record, "name"), json_count(record, "number"));
        const json_t *entry;
        size_t i;

        if (!edition)
                return error_set(error, -ENOMEM, "out of memory");
        json_array_foreach (json_object_get(record, "entries"), i, entry) {
                const size_t kind = json_word(entry, "kind", kind_names, ARRAY_SIZE(kind_names));
                _cleanup_buffer_ Buffer content = BUFFER_INIT;
                int r;

                if (kind == ARRAY_SIZE(kind_names) ||
                    decode_base64(&content, BASE64_STANDARD, slice_from(json_text(entry, "data"))) < 0)
                        return error_set(error, -EINVAL, "the entry \"%s\" is damaged", json_text(entry, "path"));
                r = edition_add(edition, json_text(entry, "path"), (EditionKind)kind, buffer_text(&content), error);
                if (r < 0)
                        return r;
        }
        *ret = take_ptr(edition);
        return 0;
}

int edition_digest(const Edition *edition, char ret[static APP_DIGEST_TEXT]) {
        json_auto_t *record = edition_write(edition);

        return record ? app_digest_json(record, ret) : -ENOMEM;
}

/* ---- the archive ---- */

/* The ustar header of POSIX.1-2001. Numbers are octal. */
typedef struct TarHeader {
        char name[100], mode[8], uid[8], gid[8], size[12], time[12], sum[8], type, link[100], magic[6], version[2];
        char rest[247];
} TarHeader;

enum { TAR_BLOCK = 512 };
_Static_assert(sizeof(TarHeader) == TAR_BLOCK, "a header is one block");

/* Some programs take the time 0 for a missing one, so all files are of 1 January 2000. */
static void pack_entry(const EditionEntry *entry, const char *name, Buffer *to) {
        static const char zeros[TAR_BLOCK];
        const Slice content = buffer_text(&entry->content);
        TarHeader header = {.uid = "0000000",
                            .gid = "0000000",
                            .time = "07033241600",
                            .type = entry->kind == EDITION_FOLDER ? DIRTYPE : REGTYPE,
                            .magic = TMAGIC,
                            .version = {'0', '0'}};
        unsigned sum = 0;

        (void)snprintf(header.name, sizeof(header.name), "%s", name);
        (void)snprintf(header.mode, sizeof(header.mode), "%07o", edition_entry_mode(entry));
        (void)snprintf(header.size, sizeof(header.size), "%011o", (unsigned)content.length);
        memset(header.sum, ' ', sizeof(header.sum));
        for (size_t i = 0; i < sizeof(header); i++)
                sum += ((const uint8_t *)&header)[i];
        (void)snprintf(header.sum, sizeof(header.sum), "%06o", sum & 0777777);
        (void)buffer_append(to, &header, sizeof(header));
        (void)buffer_append(to, content.data, content.length);
        (void)buffer_append(to, zeros, (TAR_BLOCK - content.length % TAR_BLOCK) % TAR_BLOCK);
}

int edition_pack(const Edition *edition, const char *folder, Buffer *to) {
        static const char end[2 * TAR_BLOCK];

        edition_foreach (edition, entry) {
                const char *name = edition_entry_below(entry, folder);

                if (name && *name)
                        pack_entry(entry, name, to);
        }
        return buffer_append(to, end, sizeof(end));
}
