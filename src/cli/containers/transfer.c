/* pull, push, import, load, save: images that come in and go out. */
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/containers/containers.h"
#include "client/docker/lines.h"
#include "os/user-file.h"

enum { LINE_MAX_BYTES = 65536 };

/* ---- pull ---- */

int containers_verb_push(void *userdata, VerbCall *call) {
        ContainersGroup *group = userdata;
        bool quiet = false, all = false;
        const Option options[] = {
                {"quiet", 'q', OPTION_SWITCH, NULL, NULL, "hide progress", &quiet, NULL},
                {"all-tags", 'a', OPTION_SWITCH, NULL, NULL, "push all tags of the image", &all, NULL},
                {0},
        };
        _cleanup_buffer_ Buffer action = BUFFER_INIT;
        _cleanup_free_ char *name = NULL, *target = NULL;
        const char *version;
        int code;

        if (!verb_read(call, options))
                return call->exit_code;
        version = docker_find_version(call->arguments.items[0]);
        if (all && version) {
                cli_complain(group->program, "a tag cannot be used with --all-tags");
                return CONTAINERS_BAD_ARGUMENTS;
        }
        name = slice_dup((Slice){call->arguments.items[0], version ? (size_t)(version - call->arguments.items[0]) : strlen(call->arguments.items[0])});
        if (!version && !all && !quiet)
                printf("Using default tag: latest\n");
        (void)buffer_append_string(&action, "/push");
        if (!all) {
                (void)buffer_append_string(&action, "?tag=");
                (void)url_encode(&action, URL_SEGMENT, slice_from(version ? version + 1 : "latest"));
        }
        target = name && buffer_string(&action) ? docker_target("images", name, buffer_string(&action)) : NULL;
        code = target ? docker_run_job(group->docker, target, name, quiet, stdout) : CLI_FAILED;
        if (code == CLI_OK && quiet)
                printf("%s%s\n", call->arguments.items[0], version || all ? "" : ":latest");
        return code;
}

int containers_verb_pull(void *userdata, VerbCall *call) {
        ContainersGroup *group = userdata;
        bool quiet = false, all = false;
        _cleanup_free_ char *platform = NULL;
        const Option options[] = {
                {"quiet", 'q', OPTION_SWITCH, NULL, NULL, "hide progress", &quiet, NULL},
                {"all-tags", 'a', OPTION_SWITCH, NULL, NULL, "pull all tags of the repository", &all, NULL},
                {"platform", 0, OPTION_STRING, "PLATFORM", NULL, "platform, such as linux/arm64", &platform, NULL},
                {0},
        };
        int code;

        if (!verb_read(call, options))
                return call->exit_code;
        if (!docker_find_version(call->arguments.items[0]) && !all && !quiet)
                printf("Using default tag: latest\n");
        code = docker_pull(group->docker, call->arguments.items[0], platform, all, quiet, stdout);
        if (code == 0)
                printf("%s%s\n", call->arguments.items[0], all || docker_find_version(call->arguments.items[0]) ? "" : ":latest");
        return code;
}

/* ---- what comes from files ---- */

static int send_file(ContainersGroup *group, const char *target, const char *path, const char *type, Lines *lines) {
        int code;

        lines->file = str_equals(path, "-") ? STDIN_FILENO : user_file_open(path);
        if (lines->file < 0)
                return cli_fail(group->program, "cannot open %s: %s", path, strerror(errno));
        code = lines_post(lines, target, type);
        if (lines->file != STDIN_FILENO)
                (void)close(lines->file);
        return code;
}

int containers_verb_import(void *userdata, VerbCall *call) {
        ContainersGroup *group = userdata;
        _cleanup_string_list_ StringList changes = {0};
        _cleanup_free_ char *message = NULL;
        const Option options[] = {
                {"change", 'c', OPTION_LIST, "LINE", NULL, "apply a Dockerfile instruction, such as CMD [\"/bin/sh\"]",
                 &changes, NULL},
                {"message", 'm', OPTION_STRING, "TEXT", NULL, "a remark", &message, NULL},
                {0},
        };
        Lines lines = {.client = group->docker, .out = stdout, .quiet = true, .file = -1};
        bool is_url;
        _cleanup_buffer_ Buffer target = BUFFER_INIT;
        int code;

        if (!verb_read(call, options))
                return call->exit_code;
        (void)buffer_append_string(&target, "/images/create?");
        is_url = str_starts_with(call->arguments.items[0], "http://") || str_starts_with(call->arguments.items[0], "https://");
        docker_add_query(&target, "fromSrc", is_url ? call->arguments.items[0] : "-");
        if (call->arguments.length == 2) {
                (void)buffer_append_string(&target, "&repo=");
                (void)url_encode(&target, URL_SEGMENT, slice_from(call->arguments.items[1]));
        }
        if (message) {
                (void)buffer_append_string(&target, "&message=");
                (void)url_encode(&target, URL_SEGMENT, slice_from(message));
        }
        for (size_t i = 0; i < changes.length; i++) {
                (void)buffer_append_string(&target, "&changes=");
                (void)url_encode(&target, URL_SEGMENT, slice_from(changes.items[i]));
        }
        if (!buffer_string(&target))
                return CLI_FAILED;
        code = is_url ? lines_post(&lines, buffer_string(&target), NULL)
                      : send_file(group, buffer_string(&target), call->arguments.items[0], "Content-Type: text/plain\r\n",
                                  &lines);
        if (code == 0)
                printf("%s\n", lines.last_status);
        lines_deinit(&lines);
        return code;
}

int containers_verb_load(void *userdata, VerbCall *call) {
        ContainersGroup *group = userdata;
        _cleanup_free_ char *path = NULL;
        bool quiet = false;
        const Option options[] = {
                {"input", 'i', OPTION_STRING, "FILE", NULL, "read the archive from a file (default: standard "
                                                            "input)", &path, NULL},
                {"quiet", 'q', OPTION_SWITCH, NULL, NULL, "hide progress", &quiet, NULL},
                {0},
        };
        Lines lines = {.client = group->docker, .out = stdout};
        int code;

        if (!verb_read(call, options))
                return call->exit_code;
        if (!path && isatty(STDIN_FILENO)) {
                cli_complain(group->program, "requested load from stdin, but stdin is empty: give --input FILE");
                return CONTAINERS_BAD_ARGUMENTS;
        }
        code = send_file(group, "/images/load?quiet=1", path ?: "-", "Content-Type: application/x-tar\r\n", &lines);
        lines_deinit(&lines);
        return code;
}

/* ---- save ---- */

typedef struct Save {
        int file;
        bool done;
        int r;
        unsigned status;
        Error error;
        Buffer refusal;
} Save;

static void on_saved_piece(HttpCall *call, Slice bytes) {
        Save *save = http_call_userdata(call);

        if (http_call_status(call) != 200) {
                (void)buffer_append(&save->refusal, bytes.data, bytes.length);
                return;
        }
        while (save->r >= 0 && bytes.length > 0) {
                ssize_t n = write(save->file, bytes.data, bytes.length);

                if (n < 0 && errno != EINTR)
                        save->r = error_set_errno(&save->error, -errno, "cannot write the archive");
                if (n > 0)
                        bytes = (Slice){bytes.data + n, bytes.length - (size_t)n};
        }
}

static void on_save_done(HttpCall *call, int r, const Error *error) {
        Save *save = http_call_userdata(call);

        save->done = true;
        save->status = http_call_status(call);
        if (save->r >= 0 && r < 0) {
                save->r = r;
                save->error = *error;
        }
}

static const HttpCallOps save_ops = {.body = on_saved_piece, .done = on_save_done};

int containers_download_to(ContainersGroup *group, const char *target, int file) {
        Save save = {.file = file, .refusal = BUFFER_INIT_LIMIT(LINE_MAX_BYTES)};
        const HttpCallSpec spec = {.url = &group->docker->endpoint, .target = target};
        int code = CLI_OK;

        if (http_client_call(group->docker->http, &spec, &save_ops, &save, NULL) < 0)
                return CLI_FAILED;
        while (!save.done)
                (void)uv_run(&group->docker->loop, UV_RUN_ONCE);
        if (save.r < 0 && save.status == 0)
                code = docker_complain_unreachable(group->docker, &save.error);
        else if (save.r < 0) {
                cli_complain(group->program, "%s", save.error.text);
                code = CLI_FAILED;
        } else if (save.status != 200) {
                JsonAnswer answer = {.status = save.status,
                                    .json = json_loads(buffer_string(&save.refusal) ?: "", 0, NULL)};

                code = docker_complain(group->docker, &answer);
                json_answer_deinit(&answer);
        }
        buffer_deinit(&save.refusal);
        return code;
}

/* A file gets its name when it is whole. */
static int save_to_file(ContainersGroup *group, const char *target, const char *path) {
        _cleanup_free_ char *beside = str_printf("%s.part", path);
        int file = beside ? open(beside, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600) : -1, code;

        if (file < 0)
                return cli_fail(group->program, "cannot write %s: %s", beside ?: path, strerror(errno));
        code = containers_download_to(group, target, file);
        if (code == 0 && (close(file) < 0 || rename(beside, path) < 0)) {
                cli_complain(group->program, "cannot write %s: %s", path, strerror(errno));
                code = CLI_FAILED;
        }
        if (code != 0)
                (void)unlink(beside);
        return code;
}

int containers_download(ContainersGroup *group, const char *target, const char *path) {
        return path ? save_to_file(group, target, path) : containers_download_to(group, target, STDOUT_FILENO);
}

int containers_verb_save(void *userdata, VerbCall *call) {
        ContainersGroup *group = userdata;
        _cleanup_free_ char *path = NULL;
        const Option options[] = {
                {"output", 'o', OPTION_STRING, "FILE", NULL, "write to a file (default: standard output)", &path, NULL},
                {0},
        };
        _cleanup_buffer_ Buffer target = BUFFER_INIT;

        if (!verb_read(call, options))
                return call->exit_code;
        if (!path && isatty(STDOUT_FILENO)) {
                cli_complain(group->program, "cowardly refusing to save to a terminal: give --output FILE");
                return CONTAINERS_BAD_ARGUMENTS;
        }
        (void)buffer_append_string(&target, "/images/get");
        for (size_t i = 0; i < call->arguments.length; i++) {
                (void)buffer_append_string(&target, i == 0 ? "?names=" : "&names=");
                (void)url_encode(&target, URL_SEGMENT, slice_from(call->arguments.items[i]));
        }
        if (!buffer_string(&target))
                return CLI_FAILED;
        return containers_download(group, buffer_string(&target), path);
}
