/*
 * The file is a tree of pages (docs/formats/containers.md has the offsets). Its free pages still hold what was deleted, so
 * only a walk from the root tells what exists.
 */
#include "containers/network/bolt.h"

#include <errno.h>

#define MAGIC 0xED0CDAED

enum { META_MAGIC = 16, META_PAGE_SIZE = 24, META_ROOT = 32, META_TRANSACTION = 64 };
enum { PAGE_BRANCH = 1, PAGE_LEAF = 2, ELEMENT_BUCKET = 1 };
enum { HEADER = 16, DEPTH_MAX = 32 }; /* pages, their elements and buckets all begin with HEADER bytes */

typedef struct Walk {
        Slice file;
        uint64_t page_size;
        uint64_t budget; /* in bytes. A sound tree has none twice, so this ends a walk in circles */
        BoltVisitor visit;
        void *userdata;
} Walk;

static Slice skip(Slice bytes, uint64_t count) {
        return count < bytes.length ? (Slice){bytes.data + count, bytes.length - count} : slice_from("");
}

/* Reads a little-endian number. Bytes beyond the end count as 0. */
static uint64_t number_at(Slice bytes, size_t offset, size_t size) {
        uint64_t number = 0;

        for (size_t i = 0; i < size && offset + i < bytes.length; i++)
                number |= (uint64_t)(uint8_t)bytes.data[offset + i] << 8 * i;
        return number;
}

/* A page may overflow into the following ones, so the slice reaches to the end of the file. */
static Slice page_at(const Walk *walk, uint64_t number) {
        return skip(walk->file, number <= UINT32_MAX ? number * walk->page_size : UINT64_MAX);
}

static int walk_page(Walk *walk, Slice page, unsigned depth) {
        const uint64_t kind = number_at(page, 8, 2), count = number_at(page, 10, 2);

        if ((kind != PAGE_BRANCH && kind != PAGE_LEAF) || page.length < HEADER * (count + 1) || depth > DEPTH_MAX)
                return -EBADMSG;
        for (uint64_t i = 1; i <= count; i++) {
                const Slice element = skip(page, HEADER * i), data = skip(element, number_at(element, 4, 4));
                const uint64_t key_size = kind == PAGE_LEAF ? number_at(element, 8, 4) : 0;
                const uint64_t value_size = kind == PAGE_LEAF ? number_at(element, 12, 4) : 0;
                const bool is_bucket = kind == PAGE_LEAF && number_at(element, 0, 4) & ELEMENT_BUCKET;
                const uint64_t cost = HEADER + key_size + (is_bucket ? 0 : value_size);
                const Slice value = {skip(data, key_size).data, value_size};
                int r;

                if (key_size + value_size > data.length || cost > walk->budget)
                        return -EBADMSG;
                walk->budget -= cost;
                if (kind == PAGE_BRANCH)
                        r = walk_page(walk, page_at(walk, number_at(element, 8, 8)), depth + 1);
                else if (!is_bucket)
                        r = walk->visit(walk->userdata, (Slice){data.data, key_size}, value);
                else if (number_at(value, 0, 8) == 0) /* a small bucket has its page within itself */
                        r = walk_page(walk, skip(value, HEADER), depth + 1);
                else
                        r = walk_page(walk, page_at(walk, number_at(value, 0, 8)), depth + 1);
                if (r < 0)
                        return r;
        }
        return 0;
}

int bolt_walk(Slice file, BoltVisitor visit, void *userdata) {
        Walk walk = {file, number_at(file, META_PAGE_SIZE, 4), file.length, visit, userdata};
        const Slice second = page_at(&walk, 1);
        const Slice meta =
                number_at(second, META_TRANSACTION, 8) > number_at(file, META_TRANSACTION, 8) ? second : file;

        if (number_at(meta, META_MAGIC, 4) != MAGIC)
                return -EBADMSG;
        return walk_page(&walk, page_at(&walk, number_at(meta, META_ROOT, 8)), 0);
}
