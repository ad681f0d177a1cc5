/* Starts the program with real pipes, not libuv's socket pairs: commands that follow a log end when their pipe has no reader. */
#include "monitoring/dashboard/child.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>

#include "base/buffer.h"

enum {
        READ_BYTES = 64 << 10,
        LINE_BYTES_MAX = 64 << 20, /* a longer line is given in pieces */
};

typedef struct Output {
        uv_pipe_t pipe;
        Buffer rest; /* the beginning of a line */
} Output;

struct Child {
        uv_process_t process;
        Output out, err;
        unsigned handles;    /* that are not closed yet */
        const ChildOps *ops; /* NULL: it was cancelled */
        void *userdata;
        int code;
};

static void on_closed(uv_handle_t *handle) {
        Child *child = handle->data;

        if (--child->handles > 0)
                return;
        if (child->ops)
                child->ops->ended(child->userdata, child->code);
        buffer_deinit(&child->out.rest);
        buffer_deinit(&child->err.rest);
        free(child);
}

static void close_once(void *handle) {
        if (!uv_is_closing(handle))
                uv_close(handle, on_closed);
}

static void on_exited(uv_process_t *process, int64_t status, int signal_number) {
        ((Child *)process->data)->code = signal_number ? 128 + signal_number : (int)status;
        close_once(process);
}

static void on_room(uv_handle_t *handle, size_t suggested, uv_buf_t *room) {
        (void)suggested;
        *room = uv_buf_init(buffer_reserve(&((Output *)handle)->rest, READ_BYTES), READ_BYTES);
}

static void on_read(uv_stream_t *stream, ssize_t count, const uv_buf_t *room) {
        const char *end = count > 0 ? memrchr(room->base, '\n', (size_t)count) : NULL;
        Output *output = (Output *)stream;
        Child *child = stream->data;
        Slice lines;

        if (count < 0)
                close_once(stream);
        else
                buffer_commit(&output->rest, (size_t)count);
        lines = buffer_slice(&output->rest);
        if (end)
                lines.length = (size_t)(end - lines.data);
        else if (lines.length == 0 || (count >= 0 && lines.length < LINE_BYTES_MAX))
                return;
        child->ops->lines(child->userdata, output == &child->err, lines);
        buffer_consume(&output->rest, lines.length + 1);
}

void child_pause(Child *child, bool pause) {
        uv_pipe_t *pipes[] = {&child->out.pipe, &child->err.pipe};

        for (size_t i = 0; i < ARRAY_SIZE(pipes); i++)
                if (!uv_is_closing((uv_handle_t *)pipes[i]))
                        (void)(pause ? uv_read_stop((uv_stream_t *)pipes[i])
                                     : uv_read_start((uv_stream_t *)pipes[i], on_room, on_read));
}

Child *child_cancel(Child *child) {
        if (!child)
                return NULL;
        child->ops = NULL;
        if (uv_is_active((uv_handle_t *)&child->process))
                (void)uv_process_kill(&child->process, SIGTERM);
        close_once(&child->out.pipe);
        close_once(&child->err.pipe);
        return NULL;
}

/* Returns the end that the program writes to, or a negative errno. */
static int open_output(uv_loop_t *loop, Child *child, Output *output) {
        int ends[2];

        (void)uv_pipe_init(loop, &output->pipe, false);
        output->pipe.data = child;
        child->handles++;
        if (pipe2(ends, O_CLOEXEC) < 0)
                return -errno;
        (void)uv_pipe_open(&output->pipe, ends[0]);
        return ends[1];
}

static int spawn(uv_loop_t *loop, Child *child, const StringList *words) {
        _cleanup_close_ int out = open_output(loop, child, &child->out), err = open_output(loop, child, &child->err);
        uv_stdio_container_t streams[] = {
                {.flags = UV_IGNORE}, {UV_INHERIT_FD, {.fd = out}}, {UV_INHERIT_FD, {.fd = err}}};
        const bool is_self = str_equals(words->items[0], "faering");
        const uv_process_options_t options = {
                .file = is_self ? "/proc/self/exe" : words->items[0],
                .args = words->items,
                .cwd = is_self ? "/" : NULL, /* where no file has the name of a unit */
                .flags = UV_PROCESS_DETACHED,
                .stdio = streams,
                .stdio_count = ARRAY_SIZE(streams),
                .exit_cb = on_exited,
        };
        int r;

        if (out < 0 || err < 0)
                return min_of(out, err);
        r = uv_spawn(loop, &child->process, &options);
        child->process.data = child;
        child->handles++;
        if (r < 0)
                close_once(&child->process);
        return r;
}

int child_start(uv_loop_t *loop, const StringList *words, const ChildOps *ops, void *userdata, Child **ret) {
        Child *child = calloc(1, sizeof(*child));
        int r = child ? spawn(loop, child, words) : -ENOMEM;

        if (r < 0) {
                (void)child_cancel(child);
                return r;
        }
        child->ops = ops;
        child->userdata = userdata;
        child_pause(child, false);
        *ret = child;
        return 0;
}
