/* One version of a store's keys and members. A change is made to a fresh copy, which is never changed after it is committed. */
#include "net/url.h"
#include "net/worker.h"
#include "world.h"

bool path_is_below(const char *path, const char *top) {
        const size_t length = strlen(top);

        return strncmp(path, top, length) == 0 && (!path[length] || path[length] == '/' || top[length - 1] == '/');
}

Data *data_copy(const Data *data) {
        return memcpy(world_alloc(sizeof(*data)), data, sizeof(*data));
}

Data *data_found(uint64_t cluster, const Data *from) {
        Data *data = data_copy(&(Data){.cluster = cluster, .index = 1, .line = world_alloc(sizeof(Line))});

        assert(world.line_count < LINES_MAX);
        world.lines[world.line_count++] = data->line;
        data->line->latest = data;
        if (from) {
                data->entries = from->entries;
                data->entry_count = from->entry_count;
                data->line->acknowledged = data_user_keys(from);
        }
        return data;
}

/* ---- keys ---- */

const Entry *data_find(const Data *data, const char *path) {
        for (size_t i = 0; i < data->entry_count; i++)
                if (str_equals(data->entries[i].path, path))
                        return &data->entries[i];
        return NULL;
}

/* Gives the data a list of its own with room for one more. It lacks what has expired, and what is below `path` unless that is NULL. */
static Entry *rebuild(Data *data, const char *path) {
        Entry *entries = world_alloc((data->entry_count + 1) * sizeof(*entries));
        size_t count = 0;

        for (size_t i = 0; i < data->entry_count; i++) {
                const Entry *entry = &data->entries[i];

                if ((!path || !path_is_below(entry->path, path)) && (!entry->expires || entry->expires > world.now))
                        entries[count++] = *entry;
        }
        data->entries = entries;
        data->entry_count = count;
        return entries;
}

void data_set(Data *data, const char *path, const char *value, unsigned ttl) {
        Entry *entries = rebuild(data, path);
        size_t i = data->entry_count++;

        for (; i > 0 && strcmp(entries[i - 1].path, path) > 0; i--)
                entries[i] = entries[i - 1];
        entries[i] = (Entry){text("%s", path), text("%s", value), ttl ? world.now + SECONDS(ttl) : 0};
}

void data_clear(Data *data, const char *path) {
        (void)rebuild(data, path);
}

void data_expire(Data *data) {
        (void)rebuild(data, NULL);
}

uint64_t data_user_keys(const Data *data) {
        uint64_t keys = 0;

        for (size_t i = 0; i < data->entry_count; i++)
                if (path_is_below(data->entries[i].path, USER_KEYS))
                        keys |= (uint64_t)1 << strtoul(data->entries[i].value, NULL, 10);
        return keys;
}

bool data_lists_worker(const Data *data, const Certificate *certificate) {
        char path[HOST_TEXT_MAX];
        const Entry *record;

        (void)snprintf(path, sizeof(path), WORKERS_KEY "/%s", certificate->identity.name);
        record = data_find(data, path);
        return record && strtoul(strchrnul(record->value, ' '), NULL, 10) == certificate->key;
}

/* ---- members ---- */

const Seat *data_seat(const Data *data, uint64_t id) {
        seats_foreach (seat, data)
                if (seat->id == id)
                        return seat;
        return NULL;
}

void seat_set_url(Seat *seat, const char *url) {
        Url parsed;

        if (url_parse(url, 0, &parsed, NULL) < 0) {
                violate("a member gets the URL \"%s\"", url);
                parsed = (Url){0};
        }
        seat->url = text("%s", url);
        seat->address = text("%s", parsed.host);
        seat->port = parsed.port;
        seat->tls = parsed.scheme == URL_HTTPS;
}

Seat *data_add_seat(Data *data, const char *url) {
        Seat *seat = &data->seats[data->seat_count++];

        assert(data->seat_count <= SEATS_MAX);
        *seat = (Seat){.id = ++world.serial, .name = "", .client = ""};
        seat_set_url(seat, url);
        return seat;
}

void data_remove_seat(Data *data, uint64_t id) {
        uint64_t *removed = world_alloc((data->removed_count + 1) * sizeof(*removed));
        size_t count = 0;

        for (size_t i = 0; i < data->removed_count; i++)
                removed[i] = data->removed[i];
        removed[data->removed_count++] = id;
        data->removed = removed;
        for (size_t i = 0; i < data->seat_count; i++)
                if (data->seats[i].id != id)
                        data->seats[count++] = data->seats[i];
                else if (data->seats[i].key)
                        data->line->removed[data->seats[i].key] = world.now;
        data->seat_count = count;
}

bool data_has_removed(const Data *data, uint64_t id) {
        for (size_t i = 0; i < data->removed_count; i++)
                if (data->removed[i] == id)
                        return true;
        return false;
}

size_t data_voters(const Data *data) {
        size_t count = 0;

        seats_foreach (seat, data)
                count += seat->votes;
        return count;
}
