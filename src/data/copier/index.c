/* Index files are not synced. A part of one only makes files count as changed. */
#include "data/copier/index.h"

#include <endian.h>
#include <errno.h>

#include "base/array.h"
#include "fleet/copy/manifest.h"
#include "os/file.h"

void index_deinit(Index *index) {
        free(index->items);
        *index = (Index){0};
}

int index_add(Index *index, uint64_t item) {
        if (array_reserve(&index->items, &index->capacity, index->length + 1) < 0)
                return -ENOMEM;
        index->items[index->length++] = item;
        return 0;
}

static int compare(const void *a, const void *b) {
        const uint64_t one = *(const uint64_t *)a, other = *(const uint64_t *)b;

        return (one > other) - (one < other);
}

void index_sort(Index *index) {
        if (index->length > 0)
                qsort(index->items, index->length, sizeof(*index->items), compare);
}

bool index_has(const Index *index, uint64_t item) {
        return index->length > 0 && bsearch(&item, index->items, index->length, sizeof(item), compare);
}

/* The ID comes from another machine. */
static char *path_of(const char *shelf, const char *id) {
        return copy_id_is_valid(id) ? str_printf("%s/.index/%s", shelf, id) : NULL;
}

void index_load(const char *shelf, const char *id, Index *ret) {
        _cleanup_free_ char *path = path_of(shelf, id);
        _cleanup_buffer_ Buffer bytes = BUFFER_INIT;
        uint64_t item;

        index_deinit(ret);
        if (!path || file_read(path, SIZE_MAX / 2, &bytes, NULL) < 0)
                return;
        for (size_t at = 0; at + sizeof(item) <= buffer_length(&bytes); at += sizeof(item)) {
                memcpy(&item, buffer_data(&bytes) + at, sizeof(item));
                if (index_add(ret, le64toh(item)) < 0)
                        break;
        }
        index_sort(ret);
}

bool index_save(const char *shelf, const char *id, const Index *index) {
        _cleanup_free_ char *path = path_of(shelf, id);
        _cleanup_buffer_ Buffer bytes = BUFFER_INIT;

        for (size_t i = 0; i < index->length; i++)
                (void)buffer_append(&bytes, &(uint64_t){htole64(index->items[i])}, sizeof(uint64_t));
        return path && file_replace(path, 0600, buffer_text(&bytes), false, NULL) >= 0;
}

void index_remove(const char *shelf, const char *id) {
        _cleanup_free_ char *path = path_of(shelf, id);

        if (path && unlink(path) == 0)
                (void)file_sync_names(path, NULL);
}
