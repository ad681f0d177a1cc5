/* Fetches a few files into buffers, and follows the links that lead to them. */
#include "containers/buildkit/texts.h"

#include <errno.h>
#include <sys/stat.h>

#include "containers/dockerfile/dockerfile.h"
#include "containers/dockerfile/path.h"

enum { TEXTS_MAX = 16, LINKS_MAX = 8 };

void client_texts_deinit(ClientTexts *texts) {
        for (size_t i = 0; texts->contents && i < texts->list.length; i++)
                buffer_deinit(&texts->contents[i]);
        free(take_ptr(texts->contents));
        file_list_deinit(&texts->list);
}

static const ListedFile *find_file(const ClientTexts *texts, const char *path) {
        for (size_t i = 0; i < texts->list.length; i++)
                if (str_equals(texts->list.items[i].stat.path.data, path + 1))
                        return &texts->list.items[i];
        return NULL;
}

Slice client_texts_find(const ClientTexts *texts, const char *name) {
        _cleanup_free_ char *path = path_resolve("", name);

        for (unsigned links = 0; path && links < LINKS_MAX; links++) {
                const ListedFile *file = find_file(texts, path);
                char *target;

                if (!file || (!file->wanted && file->stat.link.length == 0))
                        break;
                if (file->wanted) {
                        const Buffer *text = &texts->contents[file - texts->list.items];

                        return (Slice){buffer_data(text) ?: "", buffer_length(text)};
                }
                *strrchr(path, '/') = '\0';
                target = path_resolve(S_ISLNK(file->stat.mode) ? path : "", file->stat.link.data);
                free(path);
                path = target;
        }
        return (Slice){NULL, 0};
}

/* If a name is that of a folder, the list has all that is in it. That is no text, and none of it is needed. */
static void on_listed(void *userdata) {
        ClientTexts *texts = userdata;
        size_t wanted = 0;

        texts->contents = calloc(texts->list.length + 1, sizeof(*texts->contents));
        if (!texts->contents) {
                file_sync_cancel(texts->sync);
                return;
        }
        for (size_t i = 0; i < texts->list.length && wanted < TEXTS_MAX; i++) {
                texts->list.items[i].wanted = file_has_contents(&texts->list.items[i].stat);
                wanted += texts->list.items[i].wanted;
        }
        file_sync_fetch(texts->sync);
}

static int on_data(void *userdata, const ListedFile *file, Slice bytes, Error *error) {
        ClientTexts *texts = userdata;

        if (file->stat.size > DOCKERFILE_SIZE_MAX)
                return error_set(error, -EMSGSIZE, "%s is longer than %d bytes", file->stat.path.data,
                                 DOCKERFILE_SIZE_MAX);
        return buffer_append(&texts->contents[file - texts->list.items], bytes.data, bytes.length);
}

static void on_done(void *userdata, int r, const Error *error) {
        ClientTexts *texts = userdata;

        texts->sync = NULL;
        texts->done(texts, r, error);
}

int client_texts_start(ClientTexts *texts, GrpcConnection *client, const char *folder, const char *name,
                       const char *other) {
        static const FileSyncEvents events = {.listed = on_listed, .data = on_data, .done = on_done};
        _cleanup_string_list_ StringList only = {0};
        const FileSyncRequest request = {.folder = folder, .only = &only, .list = &texts->list};

        if (string_list_add(&only, name) < 0 || (other && string_list_add(&only, other) < 0))
                return -ENOMEM;
        return file_sync_start(client, &request, &events, texts, &texts->sync);
}
