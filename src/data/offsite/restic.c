/* Uses only what restic 0.14 has, which is Debian 12's, and asks a later one for more. */
#include "data/offsite/restic.h"

#include <errno.h>
#include <signal.h>
#include <unistd.h>

#include "base/json.h"
#include "base/text.h"
#include "data/offsite/restic-words.h"
#include "data/offsite/settings.h"
#include "data/offsite/snapshots.h"
#include "os/file.h"
#include "os/folder.h"
#include "os/run-program.h"

#define CACHE OFFSITE_DIRECTORY "/cache"

enum {
        GLANCE_SEC = 20,
        OPEN_SEC = 120, /* later versions try an unreachable backend for a quarter of an hour */
        LIST_SEC = 3600,
        WORK_SEC = 7 * 24 * 3600,
        OUTPUT_MAX = 256 << 20,
        FORGET_MAX = 5000, /* snapshots at a time, for the length of the command line */
};

static int add_all(StringList *list, const char *const *words) {
        for (; *words; words++)
                if (string_list_add(list, *words) < 0)
                        return -ENOMEM;
        return 0;
}

static int list_variables(const Restic *restic, StringList *variables) {
        const json_t *value;
        const char *name;

        json_object_foreach ((json_t *)restic->variables, name, value)
                if (string_list_take(variables, str_printf("%s=%s", name, json_as_text(value))) < 0)
                        return -ENOMEM;
        return 0;
}

/* restic removes its lock after SIGINT, and "containers run" passes that signal on. */
static RunProgram program_of(const Restic *restic, const StringList *argv, unsigned seconds, ResticOutput output) {
        return (RunProgram){.argv = (const char *const *)argv->items,
                            .input = {"", 0},
                            .out = -1,
                            .seconds = seconds,
                            .stop_signal = SIGINT,
                            .tick = restic->tick,
                            .userdata = restic->userdata,
                            .tick_seconds = RESTIC_TICK_SEC,
                            .must_stop = restic->must_stop,
                            .warnings = output.warnings};
}

/* This path still works after an upgrade has replaced the program. */
static int run_faering(const Restic *restic, const char *const *arguments, const char *input, unsigned seconds,
                       ResticOutput output, Error *error) {
        _cleanup_string_list_ StringList argv = {0};
        RunProgram program;

        if (add_all(&argv, (const char *const[]){"faering", "--context=default", NULL}) < 0 ||
            add_all(&argv, arguments) < 0)
                return -ENOMEM;
        program = program_of(restic, &argv, seconds, output);
        program.path = "/proc/self/exe";
        program.environment = (const char *const *)environ;
        program.input = slice_from(input ?: "");
        return run_program_with(&program, output.buffer, error);
}

int restic_run_faering(const Restic *restic, const char *const *arguments, const char *input, Error *error) {
        return run_faering(restic, arguments, input, WORK_SEC, (ResticOutput){0}, error);
}

int restic_run_other(const Restic *restic, const char *const *argv, Buffer *output, Error *error) {
        RunProgram program = program_of(restic, &(StringList){0}, WORK_SEC, (ResticOutput){0});

        program.argv = argv;
        return run_program_with(&program, output, error);
}

static int run_installed(const Restic *restic, const StringList *arguments, const char *directory, unsigned seconds,
                         ResticOutput output, Error *error) {
        static const char *const inherited[] = {"HOME", "PATH", "SSH_AUTH_SOCK", "TMPDIR"}; /* for ssh and rclone */
        _cleanup_string_list_ StringList argv = {0}, variables = {0};
        RunProgram program;

        if (string_list_add(&argv, "restic") < 0 || string_list_add_all(&argv, arguments) < 0 ||
            list_variables(restic, &variables) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < ARRAY_SIZE(inherited); i++)
                if (getenv(inherited[i]) && !json_object_get(restic->variables, inherited[i]) &&
                    string_list_take(&variables, str_printf("%s=%s", inherited[i], getenv(inherited[i]))) < 0)
                        return -ENOMEM;
        program = program_of(restic, &argv, seconds, output);
        program.environment = (const char *const *)variables.items;
        program.directory = directory;
        return run_program_with(&program, output.buffer, error);
}

static int add_mount(StringList *argv, const char *path, bool is_writable) {
        return path ? string_list_take(argv, str_printf("--volume=%s:%s%s", path, path, is_writable ? "" : ":ro")) : 0;
}

/* Attributes that begin with "trusted." need CAP_SYS_ADMIN. The variables go through a file, so no command line has them. */
static int run_in_container(const Restic *restic, const StringList *arguments, const char *directory, unsigned seconds,
                            ResticOutput output, Error *error) {
        static const char *const start[] = {"containers",
                                            "run",
                                            "--rm",
                                            "--network=host",
                                            "--log-driver=none",
                                            "--cap-add=SYS_ADMIN",
                                            "--env-file=/dev/stdin",
                                            "--entrypoint=restic",
                                            NULL};
        _cleanup_string_list_ StringList argv = {0}, variables = {0};
        _cleanup_buffer_ Buffer file = BUFFER_INIT;
        Error said;
        int r;

        if (add_all(&argv, start) < 0 || add_mount(&argv, offsite_local_path(restic->variables), true) < 0 ||
            add_mount(&argv, directory, string_list_contains(arguments, "restore")) < 0 ||
            string_list_take(&argv, str_printf("--workdir=%s", directory ?: "/")) < 0 ||
            (restic->is_service &&
             (add_mount(&argv, CACHE, true) < 0 || string_list_add(&argv, "--name=" OFFSITE_CONTAINER) < 0)) ||
            string_list_add(&argv, restic->image) < 0 || string_list_add_all(&argv, arguments) < 0 ||
            list_variables(restic, &variables) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < variables.length; i++)
                (void)buffer_printf(&file, "%s\n", variables.items[i]);
        if (buffer_failed(&file))
                return -ENOMEM;
        r = run_faering(restic, (const char *const *)argv.items, buffer_string(&file), seconds, output, error);
        if (r == 0)
                return 0;
        if (restic->is_service) /* it outlives a client that was killed. Nothing must stop its removal */
                (void)restic_run_faering(&(Restic){.tick = restic->tick, .userdata = restic->userdata},
                                         (const char *const[]){"containers", "rm", "--force", OFFSITE_CONTAINER, NULL},
                                         NULL, NULL);
        said = *error;
        return error_set(error, r, "restic, which is not installed and so runs in a container of %s, %s", restic->image,
                         said.text + (str_starts_with(said.text, "faering ") ? strlen("faering ") : 0));
}

static int run_within(const Restic *restic, const char *const *words, const char *directory, unsigned seconds,
                      ResticOutput output, Error *error) {
        _cleanup_string_list_ StringList arguments = {0};
        _cleanup_free_ char *redacted = NULL;
        Error said = {"out of memory"};
        int r = restic->is_service ? file_make_folder(CACHE, 0700, error) : 0;

        if (r < 0)
                return r;
        if (string_list_add(&arguments, restic->is_service && !restic->is_trial ? "--cache-dir=" CACHE : "--no-cache") <
                    0 ||
            add_all(&arguments, words) < 0)
                return -ENOMEM;
        r = (run_program_is_there("restic") ? run_installed : run_in_container)(restic, &arguments, directory, seconds,
                                                                                output, &said);
        if (r == 0)
                return 0;
        redacted = offsite_redact(restic->variables, said.text);
        return error_set(error, r, "%s", redacted ?: "out of memory");
}

int restic_run(const Restic *restic, const char *const *arguments, const char *directory, ResticOutput output,
               Error *error) {
        return run_within(restic, arguments, directory, WORK_SEC, output, error);
}

static int try_to_open(const Restic *restic, unsigned seconds, Error *error) {
        return run_within(restic, (const char *const[]){"--no-lock", "cat", "config", NULL}, NULL, seconds,
                          (ResticOutput){0}, error);
}

int restic_probe(const Restic *restic, Error *error) {
        return try_to_open(restic, GLANCE_SEC, error);
}

/* Version 0.14 has one exit code for all failures. "init" refuses a repository that exists, so trying it does no harm. */
int restic_provide_repository(const Restic *restic, Error *error) {
        Error first = ERROR_NONE;
        int r = run_within(restic, (const char *const[]){"version", NULL}, NULL, LIST_SEC, (ResticOutput){0}, error);

        if (r < 0) /* the pull of the image may take its time */
                return r;
        r = try_to_open(restic, GLANCE_SEC, &first);
        if (r == 0)
                return 0;
        /* Later versions keep asking for a bucket that does not exist, or with a wrong key. "init" deals with both at once. */
        if ((r != -EIO && r != -ETIMEDOUT) || strstr(first.text, "wrong password"))
                return error_set(error, r, "cannot open the repository: %s", first.text);
        r = run_within(restic, (const char *const[]){"init", NULL}, NULL, OPEN_SEC, (ResticOutput){0}, error);
        if (r == 0)
                return 1;
        if (r != -EIO || !strstr(error->text, "already"))
                return error_prefix(error, r, "cannot open or create the repository");
        r = try_to_open(restic, OPEN_SEC, error);
        return r < 0 ? error_prefix(error, r, "cannot open the repository") : 0;
}

int restic_snapshots(const Restic *restic, const char *cluster, json_t **ret, Error *error) {
        static const char *const words[] = {"--no-lock", "snapshots", "--json", "--tag", SNAPSHOT_TAG, NULL};
        _cleanup_buffer_ Buffer text = BUFFER_INIT_LIMIT(OUTPUT_MAX);
        int r = run_within(restic, words, NULL, LIST_SEC, (ResticOutput){.buffer = &text}, error);

        if (r < 0)
                return r;
        r = snapshots_parse(buffer_text(&text), ret, error);
        if (r == 0 && cluster)
                snapshots_of_cluster(*ret, cluster);
        return r;
}

int restic_list(const Restic *restic, const char *kind, Buffer *ids, Error *error) {
        return run_within(restic, (const char *const[]){"--no-lock", "list", kind, NULL}, NULL, LIST_SEC,
                          (ResticOutput){.buffer = ids}, error);
}

int restic_save(const Restic *restic, const json_t *snapshot, const char *directory, const char *const *more,
                Error *error) {
        json_auto_t *tagged =
                json_pack("{s:I, s:s*}", "writer", (json_int_t)restic->writer, "machine", restic->machine);
        _cleanup_string_list_ StringList arguments = {0};

        if (json_object_update_new(tagged, json_deep_copy(snapshot)) < 0)
                return -ENOMEM;
        if (add_all(&arguments, (const char *const[]){"backup", "--quiet", NULL}) < 0 ||
            snapshot_describe(tagged, &arguments) < 0 || add_all(&arguments, more) < 0)
                return -ENOMEM;
        return restic_run(restic, (const char *const *)arguments.items, directory, (ResticOutput){0}, error);
}

/* From version 0.17 on, "forget" succeeds although it has removed nothing. So only the list of snapshots can tell. */
static int forget_some(const Restic *restic, char *const *ids, size_t count, Error *error) {
        _cleanup_buffer_ Buffer left = BUFFER_INIT_LIMIT(OUTPUT_MAX);
        _cleanup_string_list_ StringList arguments = {0};
        _cleanup_free_ char *redacted = NULL;
        Error warnings = ERROR_NONE;
        int r = add_all(&arguments, (const char *const[]){"forget", "--quiet", NULL});

        for (size_t i = 0; r == 0 && i < count; i++)
                r = string_list_add(&arguments, ids[i]);
        if (r < 0)
                return r;
        r = restic_run(restic, (const char *const *)arguments.items, NULL, (ResticOutput){.warnings = &warnings},
                       error);
        if (restic_says_refused(warnings.text))
                return RESTIC_REFUSED;
        if (r < 0)
                return r;
        r = restic_list(restic, "snapshots", &left, error);
        if (r < 0)
                return r;
        redacted = offsite_redact(restic->variables, warnings.text);
        for (size_t i = 0; i < count; i++)
                if (strstr(text_of(&left), ids[i]))
                        return error_set(error, -EIO, "restic has left the snapshot %.8s: %s", ids[i], redacted ?: "");
        return 0;
}

int restic_forget(const Restic *restic, const StringList *ids, Error *error) {
        if (restic->is_append_only && ids->length > 0)
                return RESTIC_REFUSED;
        for (size_t done = 0; done < ids->length; done += FORGET_MAX) {
                const int r =
                        forget_some(restic, ids->items + done, min_of(ids->length - done, (size_t)FORGET_MAX), error);

                if (r != 0)
                        return r;
        }
        return 0;
}

/* "forget --prune" would go on to delete the data of snapshots that it could not remove. */
int restic_prune(const Restic *restic, const StringList *ids, Error *error) {
        const int r = restic_forget(restic, ids, error);

        if (r != 0)
                return r;
        return restic_run(restic, (const char *const[]){"prune", "--quiet", NULL}, NULL, (ResticOutput){0}, error);
}

int restic_blame(const Restic *restic, int r, const Error *error) {
        Error ignored = ERROR_NONE;

        return r == -EIO && restic_says_errors(error->text) && try_to_open(restic, OPEN_SEC, &ignored) == 0
                       ? OFFSITE_DAMAGED
                       : r;
}

/* A check has a new cache of its own, and leaves that behind if it is killed. */
static int remove_check_caches(Error *error) {
        _cleanup_string_list_ StringList names = {0};
        int r = folder_list(CACHE, "", &names, error);

        for (size_t i = 0; r == 0 && i < names.length; i++) {
                _cleanup_free_ char *path = str_printf(CACHE "/%s", names.items[i]);

                if (str_starts_with(names.items[i], "restic-check-cache-"))
                        r = path ? file_remove_tree(path, error) : -ENOMEM;
        }
        return r;
}

int restic_check(const Restic *restic, CheckPart part, bool locks, Error *error) {
        _cleanup_free_ char *subset = str_printf("--read-data-subset=%u/%u", part.number, part.count);
        int r = subset ? remove_check_caches(error) : -ENOMEM;

        if (r < 0)
                return r;
        r = try_to_open(restic, OPEN_SEC, error);
        if (r < 0)
                return r;
        r = restic_run(restic, (const char *const[]){"check", "--quiet", subset, locks ? NULL : "--no-lock", NULL},
                       NULL, (ResticOutput){0}, error);
        return restic_blame(restic, r, error);
}

static const char *lock_option(const Restic *restic) {
        return restic->is_trial ? "--no-lock=false" : "--no-lock";
}

int restic_measure(const Restic *restic, const char *id, ResticSize *ret, Error *error) {
        const char *const words[] = {"stats", lock_option(restic), "--quiet", "--json", id, NULL};
        _cleanup_buffer_ Buffer text = BUFFER_INIT_LIMIT(OUTPUT_MAX);
        json_auto_t *figures = NULL;
        const int r = restic_run(restic, words, NULL, (ResticOutput){.buffer = &text}, error);

        if (r < 0)
                return r;
        figures = json_loads(text_of(&text), 0, NULL);
        /* restic passes over a snapshot that it cannot load. */
        if (json_amount(figures, "total_file_count") == 0)
                return error_set(error, OFFSITE_DAMAGED, "restic finds no files in the snapshot %.8s", id);
        *ret = (ResticSize){json_amount(figures, "total_size"), json_amount(figures, "total_file_count")};
        return 0;
}

int restic_restore(const Restic *restic, const char *id, const char *directory, Error *error) {
        _cleanup_buffer_ Buffer help = BUFFER_INIT_LIMIT(OUTPUT_MAX);
        const int r = restic_run(restic, (const char *const[]){"restore", "--help", NULL}, NULL,
                                 (ResticOutput){.buffer = &help}, error);

        if (r < 0)
                return r;
        return restic_run(restic,
                          (const char *const[]){"restore", "--quiet", lock_option(restic), "--verify", "--target",
                                                directory, id, strstr(text_of(&help), "--sparse") ? "--sparse" : NULL,
                                                NULL},
                          directory, (ResticOutput){0}, error);
}
