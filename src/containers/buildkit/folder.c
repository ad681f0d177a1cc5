/* The order is: .dockerignore, the list of files, the comparison with the mirror on a thread, and the contents. */
#include "containers/buildkit/folder.h"

#include <errno.h>

#include "containers/buildkit/mirror-update.h"
#include "containers/buildkit/texts.h"
#include "containers/dockerfile/ignore.h"
#include "os/file.h"

enum { PROGRESS_STEP = 1024 * 1024 };

struct ClientFolder {
        ImageStore *store;
        GrpcConnection *client;
        ClientFolderRequest request;
        const ClientFolderEvents *events;
        void *userdata;
        ClientTexts texts;
        Mirror mirror;
        FileList list;
        FileSync *sync; /* under way, or NULL */
        uv_work_t update;
        bool is_updating; /* the list and these two are the thread's meanwhile */
        int update_r;
        Error update_error;
        int file; /* that is being written */
        uint64_t received;
        int r;
        Error error;
};

static void folder_free(ClientFolder *folder) {
        if (folder->file >= 0)
                (void)close(folder->file);
        client_texts_deinit(&folder->texts);
        file_list_deinit(&folder->list);
        mirror_release(&folder->mirror);
        free(folder);
}

CLEANUP_DEFINE(ClientFolder, folder_free)

/* The first failure is the reason for those after it. It ends when both the transfer and the thread have. */
static void settle(ClientFolder *folder, int r, const Error *error) {
        Mirror mirror = {.lock = -1};

        if (folder->r >= 0 && r < 0) {
                folder->r = r;
                folder->error = *error;
        }
        if (folder->is_updating || folder->sync)
                return;
        if (folder->r >= 0) {
                mirror = folder->mirror;
                folder->mirror = (Mirror){.lock = -1};
        }
        folder->events->progress(folder->userdata, folder->received);
        folder->events->done(folder->userdata, folder->r, &folder->error, mirror);
        folder_free(folder);
}

void client_folder_cancel(ClientFolder *folder) {
        if (folder->sync || folder->texts.sync)
                file_sync_cancel(folder->sync ?: folder->texts.sync);
}

/* ---- the files ---- */

static void update(uv_work_t *work) {
        ClientFolder *folder = container_of(work, ClientFolder, update);

        folder->update_r = mirror_update(folder->mirror.files, &folder->list, &folder->update_error);
}

static void on_updated(uv_work_t *work, int status) {
        ClientFolder *folder = container_of(work, ClientFolder, update);
        FileSync *sync = folder->sync;
        const int r = status ?: folder->update_r;

        folder->is_updating = false;
        settle(folder, r, &folder->update_error);
        if (sync)
                (r < 0 ? file_sync_cancel : file_sync_fetch)(sync);
}

static void on_listed(void *userdata) {
        ClientFolder *folder = userdata;

        folder->is_updating = uv_queue_work(image_store_loop(folder->store), &folder->update, update, on_updated) >= 0;
        if (!folder->is_updating)
                file_sync_cancel(folder->sync);
}

static int write_piece(ClientFolder *folder, const ListedFile *file, Slice bytes) {
        int r;

        if (folder->file < 0)
                folder->file = mirror_open_file(folder->mirror.files, file);
        if (folder->file < 0 || bytes.length > 0)
                return folder->file < 0 ? folder->file : file_write_all(folder->file, bytes);
        r = mirror_end_file(folder->file, file);
        (void)close(take_fd(folder->file));
        return r;
}

static int on_data(void *userdata, const ListedFile *file, Slice bytes, Error *error) {
        ClientFolder *folder = userdata;
        int r = write_piece(folder, file, bytes);

        if (r < 0)
                return error_set_errno(error, r, "cannot make a copy of %s", file->stat.path.data);
        if (folder->received / PROGRESS_STEP != (folder->received + bytes.length) / PROGRESS_STEP)
                folder->events->progress(folder->userdata, folder->received + bytes.length);
        folder->received += bytes.length;
        return 0;
}

static void on_done(void *userdata, int r, const Error *error) {
        ClientFolder *folder = userdata;

        folder->sync = NULL;
        settle(folder, r, error);
}

static int fetch_files(ClientFolder *folder, Slice ignored, Error *error) {
        static const FileSyncEvents events = {.listed = on_listed, .data = on_data, .done = on_done};
        const StringList *paths = folder->request.paths;
        _cleanup_string_list_ StringList without = {0};
        _cleanup_buffer_ Buffer selection = BUFFER_INIT;
        _cleanup_free_ char *key = str_printf("%s\n%s", folder->request.key, folder->request.name);
        const FileSyncRequest request = {
                .folder = folder->request.name, .only = paths, .without = &without, .list = &folder->list};
        int r = ignore_parse(ignored, &without, error);

        if (r < 0)
                return error_prefix(error, r, IGNORE_FILE);
        (void)buffer_append(&selection, ignored.data, ignored.length);
        for (size_t i = 0; paths && i < paths->length; i++)
                (void)buffer_printf(&selection, "\n%s", paths->items[i]);
        if (!key || !buffer_string(&selection))
                return -ENOMEM;
        r = mirror_take(folder->store, key, buffer_string(&selection), &folder->mirror, error);
        return r < 0 ? r : file_sync_start(folder->client, &request, &events, folder, &folder->sync);
}

static void on_ignored(ClientTexts *texts, int r, const Error *error) {
        ClientFolder *folder = container_of(texts, ClientFolder, texts);
        Error text = *error;

        if (r >= 0)
                r = fetch_files(folder, client_texts_find(texts, IGNORE_FILE), &text);
        if (r < 0)
                settle(folder, r, &text);
}

int client_folder_start(ImageStore *store, GrpcConnection *client, const ClientFolderRequest *request,
                        const ClientFolderEvents *events, void *userdata, ClientFolder **ret, Error *error) {
        _cleanup_(folder_freep) ClientFolder *folder = calloc(1, sizeof(*folder));
        int r;

        if (!folder)
                return -ENOMEM;
        *folder = (ClientFolder){.store = store,
                                 .client = client,
                                 .request = *request,
                                 .events = events,
                                 .userdata = userdata,
                                 .texts = {.done = on_ignored},
                                 .mirror = {.lock = -1},
                                 .file = -1};
        r = request->ignored ? fetch_files(folder, slice_from(request->ignored), error)
                             : client_texts_start(&folder->texts, client, request->name, IGNORE_FILE, NULL);
        if (r >= 0)
                *ret = take_ptr(folder);
        return r;
}
