#include "host/update/rules/entries.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#define PREFIX "faering_"
#define SUFFIX ".efi"

int update_version_parse(Slice text, uint64_t *ret) {
        return text.length == 0 || text.data[0] == '0' || str_parse_u64(text, UPDATE_VERSION_MAX, ret) < 0 ? -EINVAL
                                                                                                           : 0;
}

int entry_parse(Slice name, Entry *ret) {
        Entry entry = {0};
        Slice rest, part;

        if (name.length >= ENTRY_NAME_MAX || memchr(name.data, '\0', name.length))
                return -EINVAL;
        memcpy(entry.name, name.data, name.length);
        if (!str_starts_with(entry.name, PREFIX) || !str_ends_with(entry.name, SUFFIX))
                return -EINVAL;
        rest = (Slice){name.data + strlen(PREFIX), name.length - strlen(PREFIX SUFFIX)};
        if (!slice_split(&rest, '+', &part) || update_version_parse(part, &entry.version) < 0)
                return -EINVAL;
        entry.counted = slice_split(&rest, '-', &part);
        if ((entry.counted && str_parse_u64(part, INT32_MAX, &entry.left) < 0) ||
            (rest.data && str_parse_u64(rest, INT32_MAX, &entry.done) < 0))
                return -EINVAL;
        *ret = entry;
        return 0;
}

Entry entry_good(uint64_t version) {
        Entry entry = {.version = version};

        (void)snprintf(entry.name, sizeof(entry.name), PREFIX "%" PRIu64 SUFFIX, version);
        return entry;
}

Entry entry_counted(uint64_t version, uint64_t left, uint64_t done) {
        Entry entry = {.version = version, .counted = true, .left = left, .done = done};

        (void)snprintf(entry.name, sizeof(entry.name), PREFIX "%" PRIu64 "+%u-%u" SUFFIX, version, (unsigned)left,
                       (unsigned)done);
        return entry;
}

Entry *entries_find(Entries *entries, uint64_t version) {
        for (size_t i = 0; i < entries->length; i++)
                if (entries->items[i].version == version)
                        return &entries->items[i];
        return NULL;
}

uint64_t entries_next(const Entries *entries, uint64_t without) {
        uint64_t next = 0;

        for (size_t i = 0; i < entries->length; i++)
                if (entry_is_bootable(&entries->items[i]) && entries->items[i].version != without)
                        next = max_of(next, entries->items[i].version);
        return next;
}

bool entries_on_trial(Entries *entries, uint64_t running) {
        const Entry *own = entries_find(entries, running);

        return own && own->done > 0;
}

uint64_t entries_pending(Entries *entries, uint64_t running) {
        const Entry *next = entries_find(entries, entries_next(entries, 0));

        if (!next || !entries_find(entries, running) || entries_on_trial(entries, running))
                return 0;
        return next->version < running || (next->version > running && next->counted) ? next->version : 0;
}
