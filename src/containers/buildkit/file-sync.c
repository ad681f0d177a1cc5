#include "containers/buildkit/file-sync.h"

#include <errno.h>
#include <sys/stat.h>

#include "base/array.h"
#include "net/url.h"

enum { AHEAD_MAX = 1024 * 1024 }; /* bytes that are asked for before it is their turn */

struct FileSync {
        const char *folder;
        const FileSyncEvents *events;
        void *userdata;
        GrpcCall *call;
        FileList *list;
        size_t at;      /* whose turn it is */
        size_t asked;   /* up to here */
        uint64_t ahead; /* bytes that were asked for and have not been handed on */
        bool listed, fetching, ended;
        int r;
        Error error;
};

void file_list_deinit(FileList *list) {
        for (size_t i = 0; i < list->length; i++) {
                free(list->items[i].texts);
                buffer_deinit(&list->items[i].data);
        }
        free(list->items);
        *list = (FileList){0};
}

int file_list_add(FileList *list, const FileStat *stat) {
        ListedFile file = {.stat = *stat};
        Slice *const texts[] = {&file.stat.path, &file.stat.link, &file.stat.attributes};
        size_t at = 0;

        if (memchr(stat->path.data, '\0', stat->path.length) || memchr(stat->link.data, '\0', stat->link.length))
                return -EBADMSG;
        if (array_reserve(&list->items, &list->capacity, list->length + 1) < 0)
                return -ENOMEM;
        file.texts = calloc(stat->path.length + stat->link.length + stat->attributes.length + ARRAY_SIZE(texts), 1);
        if (!file.texts)
                return -ENOMEM;
        for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
                texts[i]->data = memcpy(file.texts + at, texts[i]->data, texts[i]->length);
                at += texts[i]->length + 1;
        }
        list->items[list->length++] = file;
        return 0;
}

bool file_has_contents(const FileStat *stat) {
        return S_ISREG(stat->mode) && stat->link.length == 0;
}

static void fail(FileSync *sync, int r) {
        sync->r = r;
        grpc_cancel(sync->call);
}

static int say(FileSync *sync, FilePacketKind kind, size_t id) {
        _cleanup_buffer_ Buffer message = BUFFER_INIT;

        file_packet_write(&message, kind, (uint32_t)id);
        return grpc_send(sync->call, buffer_slice(&message));
}

/* Each file counts for some bytes more, so that the number of small ones is limited, too. */
static uint64_t weight(const ListedFile *file) {
        return min_of(file->stat.size, (uint64_t)AHEAD_MAX) + 1024;
}

static int ask(FileSync *sync) {
        for (; sync->asked < sync->list->length; sync->asked++) {
                const ListedFile *file = &sync->list->items[sync->asked];
                int r;

                if (!file->wanted)
                        continue;
                if (sync->ahead > 0 && sync->ahead + weight(file) > AHEAD_MAX)
                        break;
                sync->ahead += weight(file);
                r = say(sync, FILE_PACKET_WANT, sync->asked);
                if (r < 0)
                        return r;
        }
        return 0;
}

/* Hands on what there is of the file whose turn it is. 1: that is all of it. */
static int hand_on(FileSync *sync, ListedFile *file) {
        int r = 0;

        if (buffer_length(&file->data) > 0)
                r = sync->events->data(sync->userdata, file, buffer_slice(&file->data), &sync->error);
        buffer_deinit(&file->data);
        if (r < 0 || !file->whole)
                return r;
        if (file->received != file->stat.size)
                return error_set(&sync->error, -EIO, "%s changed while it was read", file->stat.path.data);
        sync->ahead -= weight(file);
        return sync->events->data(sync->userdata, file, (Slice){"", 0}, &sync->error) ?: 1;
}

static int advance(FileSync *sync) {
        for (; sync->at < sync->list->length; sync->at++) {
                ListedFile *file = &sync->list->items[sync->at];
                int r = file->wanted ? hand_on(sync, file) : 1;

                if (r <= 0)
                        return r < 0 ? r : ask(sync);
        }
        if (sync->ended)
                return 0;
        sync->ended = true;
        return say(sync, FILE_PACKET_END, 0);
}

void file_sync_fetch(FileSync *sync) {
        int r;

        sync->fetching = true;
        r = advance(sync);
        if (r < 0)
                fail(sync, r);
}

/* ---- what comes ---- */

static int add_file(FileSync *sync, const FilePacket *packet) {
        if (sync->listed)
                return -EBADMSG;
        if (sync->list->length >= FILE_SYNC_FILES_MAX)
                return error_set(&sync->error, -EMLINK, "more than %d files: leave some out with .dockerignore",
                                 FILE_SYNC_FILES_MAX);
        sync->listed = !packet->has_stat;
        return packet->has_stat ? file_list_add(sync->list, &packet->stat) : 1;
}

static int add_data(FileSync *sync, uint32_t id, Slice bytes) {
        ListedFile *file = sync->fetching && id < sync->asked ? &sync->list->items[id] : NULL;
        int r;

        if (!file || !file->wanted || file->whole)
                return error_set(&sync->error, -EBADMSG, "the client sends a file that was not requested");
        file->received += bytes.length;
        file->whole = bytes.length == 0;
        if (file->received > file->stat.size)
                return error_set(&sync->error, -EIO, "%s changed while it was read", file->stat.path.data);
        r = sync->at == id && !file->whole ? sync->events->data(sync->userdata, file, bytes, &sync->error)
                                           : buffer_append(&file->data, bytes.data, bytes.length);
        return r < 0 ? r : advance(sync);
}

/* 1: the list is complete. */
static int take_packet(FileSync *sync, const FilePacket *packet) {
        switch (packet->kind) {
        case FILE_PACKET_STAT:
                return add_file(sync, packet);
        case FILE_PACKET_DATA:
                return add_data(sync, packet->id, packet->data);
        case FILE_PACKET_FAILURE:
                return error_set(&sync->error, -EIO, "%.*s", (int)min_of(packet->data.length, (size_t)800),
                                 packet->data.data);
        case FILE_PACKET_END:
                grpc_end(sync->call);
                return 0;
        default:
                return 0;
        }
}

static void on_message(GrpcCall *call, Slice message) {
        FileSync *sync = call->userdata;
        FilePacket packet;
        int r;

        if (sync->r < 0)
                return;
        r = file_packet_read(message, &packet);
        if (r >= 0)
                r = take_packet(sync, &packet);
        if (r < 0)
                fail(sync, r);
        else if (r > 0)
                sync->events->listed(sync->userdata);
}

static void on_closed(GrpcCall *call, GrpcStatus status, const char *text) {
        FileSync *sync = call->userdata;

        if (sync->r >= 0 && (status != GRPC_OK || !sync->ended))
                sync->r = error_set(&sync->error, status == GRPC_CANCELLED ? -ECANCELED : -EIO, "%s",
                                    text[0] ? text : "the client has not sent all files");
        if (sync->r < 0 && !sync->error.text[0])
                (void)error_set_errno(&sync->error, sync->r, "cannot read the client's folder \"%s\"", sync->folder);
        sync->events->done(sync->userdata, sync->r, &sync->error);
        free(sync);
}

void file_sync_cancel(FileSync *sync) {
        fail(sync, error_set(&sync->error, -ECANCELED, "Build cancelled"));
}

/* ---- its beginning ---- */

static int add_headers(StringList *headers, const char *name, const StringList *values) {
        bool plain = true;
        int r = 0;

        for (size_t i = 0; values && i < values->length; i++)
                for (const char *c = values->items[i]; *c; c++)
                        plain = plain && *c >= ' ' && *c <= '~';
        for (size_t i = 0; values && r >= 0 && i < values->length; i++) {
                _cleanup_buffer_ Buffer value = BUFFER_INIT;

                r = plain ? buffer_append_string(&value, values->items[i])
                          : url_encode(&value, URL_SEGMENT, slice_from(values->items[i]));
                if (r >= 0)
                        r = string_list_add(headers, name);
                if (r >= 0)
                        r = string_list_take(headers, buffer_steal_string(&value, NULL));
        }
        if (r >= 0 && !plain)
                r = string_list_take(headers, str_printf("%s-encoded", name));
        return r < 0 || plain ? r : string_list_add(headers, "1");
}

int file_sync_start(GrpcConnection *client, const FileSyncRequest *request, const FileSyncEvents *events,
                    void *userdata, FileSync **ret) {
        static const GrpcCallEvents call_events = {.message = on_message, .closed = on_closed};
        _cleanup_string_list_ StringList headers = {0};
        FileSync *sync = calloc(1, sizeof(*sync));
        int r = sync ? string_list_add(&headers, "dir-name") : -ENOMEM;

        if (r >= 0)
                r = string_list_add(&headers, request->folder);
        if (r >= 0)
                r = add_headers(&headers, "followpaths", request->only);
        if (r >= 0)
                r = add_headers(&headers, "exclude-patterns", request->without);
        if (r < 0) {
                free(sync);
                return r;
        }
        *sync = (FileSync){.folder = request->folder, .list = request->list, .events = events, .userdata = userdata};
        sync->call = grpc_call(client, "/moby.filesync.v1.FileSync/DiffCopy", &headers, &call_events, sync);
        if (!sync->call) {
                free(sync);
                return -ENOTCONN;
        }
        *ret = sync;
        return 0;
}
