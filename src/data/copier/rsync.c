/*
 * Each side composes its own command line. Of the sender's, the receiver takes only the word of one-letter options, in
 * which rsync also announces what its version can do.
 */
#include "data/copier/rsync.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/stat.h>

#include "base/json.h"
#include "data/copier/child.h"
#include "os/file.h"

/* Owners, modes, times, ACLs, attributes, hard links and holes. */
#define KEEP_ALL "-aHAXS"
/* With any rule for attributes, rsync no longer leaves out system.* by itself. fleet's marks stay with their machine. */
#define COMMON_OPTIONS                                                                                                 \
        "--numeric-ids", "--modify-window=-1", "--filter=-x system.*", "--filter=-x trusted.faering.*",                \
                "--filter=-x user.faering.generation"
#define TIMEOUT_OPTION "--timeout=120"
#define LETTERS_ALLOWED "lHogDtpAXrSIRWd"

enum { ARGUMENTS_MAX = 32, LETTERS_MAX = 64, PROGRESS_MSEC = 500 };
enum { EXIT_PARTIAL = 23, EXIT_VANISHED = 24, EXIT_NOT_EXECUTED = 127 };

typedef struct Arguments {
        const char *items[ARGUMENTS_MAX];
        size_t length;
} Arguments;

static void add(Arguments *arguments, const char *const *words) {
        for (; *words && arguments->length < ARGUMENTS_MAX - 1; words++)
                arguments->items[arguments->length++] = *words;
}

#define ADD(arguments, ...) add(arguments, (const char *const[]){__VA_ARGS__, NULL})

/* A file in memory. */
static int hold(Slice bytes) {
        _cleanup_close_ int fd = memfd_create("rsync", MFD_CLOEXEC);

        return fd < 0 || file_write_all(fd, bytes) < 0 || lseek(fd, 0, SEEK_SET) < 0 ? -ENOMEM : take_fd(fd);
}

static int judge_status(int status, Error *error) {
        if (status <= 0)
                return status;
        if (status == EXIT_NOT_EXECUTED)
                return -ENOENT;
        (void)error_prefix(error, 0, "rsync has ended with status %d", status);
        return status == EXIT_VANISHED ? RSYNC_VANISHED : status == EXIT_PARTIAL ? RSYNC_PARTIAL : JOB_TEMPORARY;
}

/* ---- sending ---- */

typedef struct Progress {
        uint64_t total;
        Usec told;
        Clones *clones;
} Progress;

/* Each line of --info=progress2 begins with a carriage return and the bytes so far. */
uint64_t rsync_read_progress(Slice text) {
        const char *at = memrchr(text.data, '\r', text.length), *end = text.data + text.length;
        uint64_t bytes = 0;

        if (!at)
                return 0;
        for (at++; at < end && *at == ' ';)
                at++;
        for (; at < end && *at >= '0' && *at <= '9'; at++)
                bytes = bytes * 10 + (uint64_t)(*at - '0');
        return bytes;
}

static void on_progress(void *userdata, Slice text) {
        const uint64_t bytes = rsync_read_progress(text);
        Progress *progress = userdata;

        if (bytes == 0 || clock_monotonic() < progress->told + PROGRESS_MSEC * USEC_PER_MSEC)
                return;
        progress->told = clock_monotonic();
        job_tell(json_pack("{sI,sI}", "bytes", (json_int_t)min_of(bytes, progress->total), "total",
                           (json_int_t)progress->total));
}

static int watch_clones(void *userdata, Error *error) {
        const Progress *progress = userdata;

        return clones_watch_room(progress->clones, error);
}

static int hold_job_of_shell(const Job *job, json_t *holder, json_t *request, const RsyncPass *pass) {
        json_auto_t *asked = json_pack("{sb,sb}", "deletes", !pass->files.data, "fromBasis", pass->from_basis);
        json_auto_t *json = json_pack("{sO,sO}", "holder", holder, "request", asked);
        _cleanup_free_ char *text =
                json_object_update_missing(asked, request) < 0 || json_object_update_missing(json, job->json) < 0
                        ? NULL
                        : json_dumps(json, JSON_COMPACT);

        return text ? hold(slice_from(text)) : -ENOMEM;
}

int rsync_send(const Job *job, json_t *holder, json_t *request, const RsyncPass *pass, Error *error) {
        _cleanup_free_ char *shell = str_printf("--rsh=/proc/%d/exe " RSYNC_SHELL_ARGUMENT, (int)getpid());
        _cleanup_free_ char *source = str_printf("%s/%s", pass->folder, pass->only ?: "");
        _cleanup_close_ int files = hold(pass->files.data ? pass->files : slice_from(""));
        _cleanup_close_ int shell_job = hold_job_of_shell(job, holder, request, pass);
        Progress progress = {.total = pass->total, .clones = pass->clones};
        Arguments arguments = {0};

        if (!shell || !source || files < 0 || shell_job < 0)
                return job_out_of_memory(error);
        ADD(&arguments, "rsync", KEEP_ALL, COMMON_OPTIONS, TIMEOUT_OPTION, "--no-human-readable",
            "--info=progress2,nonreg0", shell);
        if (pass->files.data)
                ADD(&arguments, "--ignore-times", "--force", "--from0", "--files-from=-", "--ignore-missing-args");
        else
                ADD(&arguments, "--delete");
        if (pass->clones)
                ADD(&arguments, "--copy-links");
        /* Links to the basis must never be changed in place, and rsync would do that to a symbolic link's owner or time. */
        if (pass->from_basis)
                ADD(&arguments, "--no-links", "--no-D", "--link-dest=basis");
        ADD(&arguments, pass->whole_files ? "--whole-file" : "--no-whole-file", source, "holder:.");
        return judge_status(copier_child_run(&(ChildSpec){.argv = arguments.items,
                                                          .input = files,
                                                          .kept = &shell_job,
                                                          .n_kept = 1,
                                                          .deadline = pass->deadline,
                                                          .own_group = true,
                                                          .output = on_progress,
                                                          .watch = pass->clones ? watch_clones : NULL,
                                                          .userdata = &progress},
                                             error),
                            error);
}

int rsync_note_options(json_t *request, int argc, char **argv, Error *error) {
        for (int i = 0; i + 1 < argc; i++)
                if (str_equals(argv[i], "--server"))
                        return json_object_set_new(request, "options", json_string(argv[i + 1])) < 0
                                       ? job_out_of_memory(error)
                                       : 0;
        return error_set(error, -EINVAL, "rsync has not asked for a server");
}

/* ---- receiving ---- */

/* As in "-lHogDtpAXrSe.iLsfxCIvu". What follows the "e" is its argument. */
bool rsync_options_are_harmless(const char *word) {
        const char *rest = word[0] == '-' ? word + 1 + strspn(word + 1, LETTERS_ALLOWED) : "";

        return strlen(word) < LETTERS_MAX && rest[0] == 'e' && rest[1] != '\0';
}

int rsync_receive(const json_t *request, const char *folder, const char *basis, int lock,
                  int (*watch)(void *userdata, Error *error), void *userdata, Error *error) {
        Arguments arguments = {0};

        if (!rsync_options_are_harmless(json_text(request, "options")))
                return error_set(error, -EINVAL, "the sender's rsync asks for options that are not allowed");
        if (chdir(folder) < 0)
                return error_set_errno(error, -errno, "cannot enter %s", folder);
        /* Otherwise the sender would learn of a file that cannot be written only from the status of its remote shell. */
        ADD(&arguments, "rsync", "--server", json_text(request, "options"), COMMON_OPTIONS, TIMEOUT_OPTION,
            "--stderr=client", json_flag(request, "deletes") ? "--delete" : "--force");
        if (basis)
                ADD(&arguments, "--link-dest", basis);
        /* rsync would replace a file that was just forced over with a link to the basis, if size and time are the same. */
        if (basis && json_flag(request, "deletes"))
                ADD(&arguments, "--ignore-existing");
        ADD(&arguments, ".", ".");
        return judge_status(copier_child_run(&(ChildSpec){.argv = arguments.items,
                                                          .input = STDIN_FILENO,
                                                          .kept = &lock,
                                                          .n_kept = 1,
                                                          .own_group = true,
                                                          .watch = watch,
                                                          .userdata = userdata},
                                             error),
                            error);
}

/* ---- within one machine ---- */

static int run_locally(Arguments *arguments, const char *from, const char *to, ChildSpec spec, Error *error) {
        _cleanup_close_ int nothing = open("/dev/null", O_RDONLY | O_CLOEXEC);
        _cleanup_free_ char *real = realpath(from, NULL), *source = NULL;
        struct stat status;

        if (nothing < 0 || !real || stat(real, &status) < 0)
                return error_set_errno(error, -errno, "cannot read %s", from);
        source = str_printf("%s%s", real, S_ISDIR(status.st_mode) ? "/" : "");
        if (!source)
                return job_out_of_memory(error);
        ADD(arguments, source, to);
        spec.argv = arguments->items;
        spec.input = nothing;
        return judge_status(copier_child_run(&spec, error), error) != 0 ? -EIO : 0;
}

int rsync_locally(const char *from, const char *to, bool with_marks, Error *error) {
        Arguments arguments = {0};

        ADD(&arguments, "rsync", KEEP_ALL, "--numeric-ids", "--ignore-times");
        if (!with_marks)
                ADD(&arguments, COMMON_OPTIONS);
        return run_locally(&arguments, from, to, (ChildSpec){0}, error);
}

int rsync_mirror(const char *from, const char *to, int lock, int (*watch)(void *userdata, Error *error), void *userdata,
                 Error *error) {
        const ChildSpec spec = {.kept = &lock, .n_kept = 1, .own_group = true, .watch = watch, .userdata = userdata};
        Arguments arguments = {0};

        ADD(&arguments, "rsync", KEEP_ALL, COMMON_OPTIONS, "--delete");
        return run_locally(&arguments, from, to, spec, error);
}
