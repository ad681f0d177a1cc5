#include "containers/buildkit/output.h"

#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <limits.h>
#include <sys/stat.h>

#include "base/array.h"
#include "containers/build/tree.h"
#include "containers/buildkit/file-packet.h"
#include "containers/image/image-job.h"
#include "containers/runtime/tree-archive.h"
#include "os/file.h"

enum { PIECE = 32 * 1024, PROGRESS_STEP = 1024 * 1024, WANTED_MAX = 1 << 20 };

struct Output {
        OutputKind kind;
        ImageStore *images;
        const OutputEvents *events;
        void *userdata;
        const Buildkit *buildkit;
        const char *session;
        char *folder, *lower; /* of its own, and the image's layers */
        char *files;          /* where they are laid out for OUTPUT_FOLDER */
        ImageJob *job;        /* while they are got ready */
        GrpcCall *call;       /* while they are sent */

        int file;         /* that is sent */
        uint32_t id;      /* its number */
        StringList paths; /* of the files, as they were listed */
        uint32_t *wanted; /* numbers of those that the client wants */
        size_t n_wanted, wanted_capacity, at;
        uint64_t sent;
        int r;
        Error error;
};

static void output_free(Output *output) {
        if (output->folder)
                image_store_discard(output->images, output->folder);
        if (output->file >= 0)
                (void)close(output->file);
        free(output->folder);
        free(output->lower);
        string_list_deinit(&output->paths);
        free(output->files);
        free(output->wanted);
        free(output);
}

static void finish(Output *output) {
        if (output->sent > 0)
                output->events->progress(output->userdata, output->sent);
        output->events->done(output->userdata, output->r, &output->error);
        output_free(output);
}

static void fail(Output *output, int r) {
        output->r = r;
        grpc_cancel(output->call);
}

void output_cancel(Output *output) {
        if (output->job)
                image_job_cancel(output->job);
        else
                fail(output, error_set(&output->error, -ECANCELED, "Build cancelled"));
}

/* ---- sending ---- */

/* moby.filesync.v1.BytesMessage has its bytes in field 1, a packet in field 4. */
static int send_piece(Output *output, unsigned field) {
        _cleanup_buffer_ Buffer message = BUFFER_INIT;
        char bytes[PIECE];
        ssize_t n = read(output->file, bytes, sizeof(bytes));

        if (n < 0)
                return error_set_errno(&output->error, -errno, "cannot read the image's files");
        if (field == 4)
                file_packet_write(&message, FILE_PACKET_DATA, output->id);
        if (n > 0)
                proto_add_bytes(&message, field, (Slice){bytes, (size_t)n});
        if (output->sent / PROGRESS_STEP != (output->sent + (uint64_t)n) / PROGRESS_STEP)
                output->events->progress(output->userdata, output->sent + (uint64_t)n);
        output->sent += (uint64_t)n;
        if (n == 0)
                (void)close(take_fd(output->file));
        return n > 0 || field == 4 ? grpc_send(output->call, buffer_slice(&message)) : 0;
}

/* The next piece of what is to be sent, if there is anything. */
static void on_drained(GrpcCall *call) {
        Output *output = call->userdata;
        int r = 0;

        output->call = call; /* grpc_call() has yet to return it the first time */
        if (output->r < 0)
                return;
        if (output->kind == OUTPUT_ARCHIVE) {
                r = output->file >= 0 ? send_piece(output, 1) : 0;
                if (r >= 0 && output->file < 0)
                        grpc_end(call);
        } else {
                if (output->file < 0 && output->at < output->n_wanted) {
                        output->id = output->wanted[output->at++];
                        output->file = open(output->paths.items[output->id], O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
                        if (output->file < 0)
                                r = error_set_errno(&output->error, -errno, "cannot read %s",
                                                    output->paths.items[output->id]);
                }
                if (r >= 0 && output->file >= 0)
                        r = send_piece(output, 4);
        }
        if (r < 0)
                fail(output, r);
}

static int say(Output *output, FilePacketKind kind) {
        _cleanup_buffer_ Buffer message = BUFFER_INIT;

        file_packet_write(&message, kind, 0);
        return grpc_send(output->call, buffer_slice(&message));
}

static void on_message(GrpcCall *call, Slice message) {
        Output *output = call->userdata;
        FilePacket packet;
        int r = output->kind == OUTPUT_ARCHIVE ? 0 : file_packet_read(message, &packet);

        if (r < 0 || output->kind == OUTPUT_ARCHIVE)
                return;
        if (packet.kind == FILE_PACKET_WANT && packet.id < output->paths.length) {
                r = output->n_wanted < WANTED_MAX
                            ? array_reserve(&output->wanted, &output->wanted_capacity, output->n_wanted + 1)
                            : -E2BIG;
                if (r >= 0)
                        output->wanted[output->n_wanted++] = packet.id;
        } else if (packet.kind == FILE_PACKET_END) {
                r = say(output, FILE_PACKET_END);
                grpc_end(call);
        } else if (packet.kind == FILE_PACKET_FAILURE) {
                r = error_set(&output->error, -EIO, "%.*s", (int)min_of(packet.data.length, (size_t)800),
                              packet.data.data);
        }
        if (r < 0)
                fail(output, r);
}

static void on_closed(GrpcCall *call, GrpcStatus status, const char *text) {
        Output *output = call->userdata;

        if (output->r >= 0 && status != GRPC_OK)
                output->r = error_set(&output->error, status == GRPC_CANCELLED ? -ECANCELED : -EIO,
                                      "the client cannot take the files: %s", text);
        finish(output);
}

/* ---- the list ---- */

static int compare_names(const FTSENT **a, const FTSENT **b) {
        return strcmp((*a)->fts_name, (*b)->fts_name);
}

static int list_file(Output *output, const FTSENT *found) {
        _cleanup_buffer_ Buffer stat = BUFFER_INIT, message = BUFFER_INIT;
        const struct stat *info = found->fts_statp;
        char link[PATH_MAX];
        ssize_t n = S_ISLNK(info->st_mode) ? readlink(found->fts_accpath, link, sizeof(link) - 1) : 0;
        int r = string_list_add(&output->paths, found->fts_path);

        if (r < 0 || n < 0)
                return r < 0 ? r : -errno;
        link[n] = '\0';
        file_stat_write(&stat, found->fts_path + strlen(output->files) + 1, link, info);
        proto_add_bytes(&message, 2, buffer_slice(&stat));
        return grpc_send(output->call, buffer_slice(&message));
}

static int list_files(Output *output) {
        char *const paths[] = {output->files, NULL};
        FTS *tree = fts_open(paths, FTS_PHYSICAL | FTS_NOCHDIR, compare_names);
        FTSENT *found;
        int r = 0;

        if (!tree)
                return error_set_errno(&output->error, -errno, "cannot read the image's files");
        while (r >= 0 && (found = fts_read(tree)))
                if (found->fts_level > 0 && found->fts_info != FTS_DP && found->fts_statp)
                        r = list_file(output, found);
        (void)fts_close(tree);
        return r < 0 ? r : say(output, FILE_PACKET_STAT);
}

/* ---- getting them ready, on a thread ---- */

static int extract(ImageJob *job, void *input, Error *error) {
        Output *output = input;
        const TreeUnpack unpack = {.path = output->files};
        _cleanup_free_ char *root = NULL;
        int r = tree_own_mounts(error) ?: tree_mount(output->folder, output->lower, &root, error);

        (void)job;
        if (r < 0)
                return r;
        r = tree_pack(&(TreePack){.path = root, .name = ""}, output->file, error);
        if (r >= 0 && lseek(output->file, 0, SEEK_SET) < 0)
                return -errno;
        return r < 0 || output->kind == OUTPUT_ARCHIVE ? r : tree_unpack(&unpack, output->file, error);
}

static void keep_input(void *input) {
        (void)input; /* it goes at the end */
}

static void on_extracted(void *userdata, int r, const Error *error, Image *image) {
        static const GrpcCallEvents events = {.message = on_message, .drained = on_drained, .closed = on_closed};
        Output *output = userdata;
        GrpcConnection *client = buildkit_find_session(output->buildkit, output->session);

        (void)image;
        output->job = NULL;
        output->r = r;
        output->error = *error;
        if (r >= 0 && output->kind == OUTPUT_FOLDER)
                (void)close(take_fd(output->file));
        if (r >= 0 && client)
                output->call = grpc_call(client, "/moby.filesync.v1.FileSend/DiffCopy", NULL, &events, output);
        if (r >= 0 && !output->call)
                output->r = error_set(&output->error, -ECANCELED, "the client is gone");
        if (!output->call) {
                finish(output);
                return;
        }
        r = output->kind == OUTPUT_FOLDER ? list_files(output) : 0;
        if (r < 0)
                fail(output, r);
}

int output_start(const Buildkit *buildkit, const char *session, const Image *image, OutputKind kind,
                 const OutputEvents *events, void *userdata, Output **ret, Error *error) {
        static const ImageJobEvents job_events = {NULL, on_extracted};
        static unsigned number;
        ImageStore *images = buildkit->engine->images;
        _cleanup_free_ char *name = str_printf("output-%u", number++);
        Output *output = calloc(1, sizeof(*output));
        int r;

        if (!output || !name) {
                free(output);
                return -ENOMEM;
        }
        *output = (Output){.kind = kind,
                           .images = images,
                           .events = events,
                           .userdata = userdata,
                           .buildkit = buildkit,
                           .session = session,
                           .file = -1};
        output->folder = image_store_temporary_path(images, name);
        output->lower = image_lower_directories(images, image);
        output->files = output->folder ? str_printf("%s/files", output->folder) : NULL;
        r = output->files && output->lower ? file_make_folder(output->files, 0700, error) : -ENOMEM;
        if (r >= 0) {
                output->file = open(output->folder, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
                r = output->file < 0 ? error_set_errno(error, -errno, "cannot make an archive") : 0;
        }
        if (r >= 0)
                r = image_job_start_step(images, extract, output, keep_input, &job_events, output, &output->job, error);
        if (r < 0)
                output_free(output);
        else
                *ret = output;
        return r;
}
