/* Both ends of a task's process; see task.h. */
#include "fleet/entrance/task.h"

#include <errno.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/stat.h>

#include "os/file.h"

struct EntranceTask {
        Process process;
        int output;
        EntranceTaskDone *done;
        void *userdata;
};

static int write_json(int fd, const json_t *json) {
        _cleanup_free_ char *text = json_dumps(json, JSON_COMPACT);

        return text ? file_write_all(fd, slice_from(text)) : -ENOMEM;
}

static void on_exited(Process *process, int code, int status) {
        const EntranceTask *task = process->owner;
        json_auto_t *result = lseek(task->output, 0, SEEK_SET) == 0 ? json_loadfd(task->output, 0, NULL) : NULL;

        if (!result)
                result = json_pack("{so}", "problem",
                                   json_sprintf("a process of fleet has ended with %s %d and without a result",
                                                code == CLD_EXITED ? "status" : "signal", status));
        task->done(task->userdata, result);
        process_close(process);
}

static void on_closed(Process *process) {
        EntranceTask *task = process->owner;

        cleanup_close(&task->output);
        free(task);
}

int entrance_task_start(uv_loop_t *loop, const char *name, const json_t *input, EntranceTaskDone *done, void *userdata,
                        EntranceTask **ret, Error *error) {
        static const ProcessEvents events = {.exited = on_exited, .closed = on_closed};
        _cleanup_close_ int in = memfd_create("input", MFD_CLOEXEC), out = memfd_create("output", MFD_CLOEXEC);
        _cleanup_free_ EntranceTask *task = calloc(1, sizeof(*task));
        int r;

        if (!task || in < 0 || out < 0 || write_json(in, input) < 0 || lseek(in, 0, SEEK_SET) < 0)
                return error_set(error, -ENOMEM, "out of memory or of file descriptors");
        r = process_spawn(&task->process, loop, process_reaper_of_program(),
                          &(ProcessOptions){.path = "/proc/self/exe",
                                            .argv = (const char *const[]){ENTRANCE_TASK_PROGRAM, name, NULL},
                                            .environment = (const char *const *)environ,
                                            .set_oom_score = true,
                                            .fds = {in, out, STDERR_FILENO},
                                            .new_session = true,
                                            .parent_death_signal = SIGKILL},
                          &events, task, error);
        if (r < 0)
                return r;
        task->output = take_fd(out);
        task->done = done;
        task->userdata = userdata;
        *ret = take_ptr(task);
        return 0;
}

EntranceTask *entrance_task_cancel(EntranceTask *task) {
        if (task)
                process_close(&task->process);
        return NULL;
}

int entrance_task_main(const char *name) {
        json_auto_t *input = json_loadf(stdin, 0, NULL), *result = json_object();
        Error error = {"out of memory"};
        int r;

        (void)prctl(PR_SET_NAME, ENTRANCE_TASK_PROGRAM);
        (void)umask(0077);
        if (!input || !result)
                return EXIT_FAILURE;
        if (str_equals(name, "load"))
                r = entrance_task_load(input, result, &error);
        else if (str_equals(name, "steer"))
                r = entrance_task_steer(input, result, &error);
        else if (str_equals(name, "sshd"))
                r = entrance_task_sshd(input, result);
        else if (str_equals(name, "claim"))
                r = entrance_task_claim(input, &error);
        else
                r = entrance_task_acme(input, result, &error);
        if (r < 0 && json_object_set_new(result, "problem", json_string(error.text)) < 0)
                return EXIT_FAILURE;
        return write_json(STDOUT_FILENO, result) < 0 ? EXIT_FAILURE : EXIT_SUCCESS;
}
