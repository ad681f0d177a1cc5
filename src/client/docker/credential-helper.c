/* The protocol of docker-credential-helpers: a request on standard input, the answer or the error on standard output. */
#include "client/docker/credential-helper.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/wait.h>

#include "os/file.h"
#include "os/start-program.h"

#define HAS_NONE "credentials not found in native keychain"

/* Gives the status of waitpid(2). */
static int run(const char *program, const char *action, int in, int out, int *ret_status) {
        char *const argv[] = {(char *)(uintptr_t)program, (char *)(uintptr_t)action, NULL};
        pid_t pid = 0;
        const int r = start_program(argv, environ, in, out, &pid);

        if (r < 0)
                return r;
        while (waitpid(pid, ret_status, 0) < 0)
                if (errno != EINTR)
                        return -errno;
        return 0;
}

int credential_helper_ask(const char *name, const char *action, const char *input, json_t **ret, Error *error) {
        _cleanup_close_ int in = memfd_create("request", MFD_CLOEXEC), out = memfd_create("answer", MFD_CLOEXEC);
        _cleanup_free_ char *program = str_printf("docker-credential-%s", name),
                            *path = str_printf("/proc/self/fd/%d", out);
        _cleanup_buffer_ Buffer answer = BUFFER_INIT;
        json_auto_t *parsed = NULL;
        int status = 0, r;
        Slice said;

        if (strchr(name, '/'))
                return error_set(error, -EINVAL,
                                 "the credential helper \"%s\" in config.json has a slash: give only the NAME of "
                                 "docker-credential-NAME",
                                 name);
        if (!program || !path || in < 0 || out < 0 || file_write_all(in, slice_from(input)) < 0 ||
            lseek(in, 0, SEEK_SET) < 0)
                return error_set_errno(error, -errno, "cannot run docker-credential-%s", name);
        r = run(program, action, in, out, &status);
        if (r == -ENOENT)
                return error_set(error, r, "%s is not in $PATH. Install it, or remove \"%s\" from config.json", program,
                                 name);
        if (r < 0)
                return error_set_errno(error, r, "cannot run %s", program);
        r = file_read(path, FILE_SMALL_MAX, &answer, error);
        if (r < 0)
                return error_prefix(error, r, "cannot read the answer of %s", program);
        said = slice_trim(buffer_slice(&answer));
        if (slice_equals(said, slice_from(HAS_NONE)))
                return CREDENTIAL_HELPER_HAS_NONE;
        if (status != 0)
                return error_set(error, -EIO, "\"%s %s\" has failed%s%.*s", program, action,
                                 said.length > 0 ? ": " : "", (int)min_of(said.length, (size_t)300), said.data ?: "");
        if (!ret)
                return 0;
        parsed = json_loadb(said.data ?: "", said.length, JSON_DISABLE_EOF_CHECK, NULL);
        if (!json_is_object(parsed))
                return error_set(error, -EBADMSG, "\"%s %s\" has printed no JSON object", program, action);
        *ret = take_ptr(parsed);
        return 0;
}
