/*
 * Single files stay in memory. A folder arrives in two steps: the script lists it, and then packs the lines that this side
 * chooses. So the script needs no rules of .dockerignore, and packs no name that it has not found itself.
 */
#include "os/caller-files.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/path.h"
#include "base/text.h"
#include "os/caller-link.h"
#include "os/caller.h"

enum {
        LISTING_MAX = 256 << 20,
        READ_MAX = 16 << 20,       /* the script sends one byte more at most */
        ARGUMENTS_MAX = 128 << 10, /* half of what the oldest macOS takes */
        ARGUMENT_COST = 16,
};

#define PATIENCE (3 * USEC_PER_SEC)

static struct {
        const char *path; /* NULL: the user has been told, or nothing arrives */
        Usec began;
} arriving;

static const CallerStage *stage;
static StringList fetched;    /* pairs of what was asked for, and where it is */
static StringList read_paths; /* all that caller_read() has got */

char *caller_path(const char *path) {
        const char *folder = caller_get()->folder;

        return path[0] == '/' ? strdup(path) : str_printf("%s/%s", str_equals(folder, "/") ? "" : folder, path);
}

static int note_refusal(int r, const char *path) {
        Caller *caller = caller_get();

        if (r == -EPERM) {
                free(caller->refused);
                caller->refused =
                        slice_dup((Slice){path, strlen(path) - (str_ends_with(path, "/.") ? strlen("/.") : 0)});
        }
        return r;
}

/* ---- single files ---- */

void caller_look_ahead(const char *path) {
        caller_link_ask_ahead("look %s", path);
}

int caller_look(const char *path, UserFile *ret, const char **ret_real) {
        _cleanup_free_ char *whole = caller_path(path);
        CallerAnswer *answer;
        const char *remark;

        if (!whole)
                return -ENOMEM;
        answer = caller_link_ask(PATH_MAX, "look %s", whole);
        if (answer->result < 0)
                return note_refusal(answer->result, whole);
        remark = text_of(&answer->remark);
        *ret = (UserFile){.kind = str_starts_with(remark, "folder") ? USER_FILE_FOLDER
                                  : str_starts_with(remark, "file") ? USER_FILE_REGULAR
                                                                    : USER_FILE_SPECIAL,
                          .is_link = str_ends_with(remark, " link")};
        *ret_real = text_of(&answer->body);
        return 0;
}

static int read_whole(const char *path, CallerAnswer **ret, Error *error) {
        const CallerAnswer *seen = caller_link_recall("look %s", path);
        CallerAnswer *answer;

        if (seen && seen->result == -ENOENT)
                return error_set(error, -ENOENT, "%s", strerror(ENOENT));
        caller_link_wait_patiently(str_starts_with(path, "/dev/") || str_starts_with(path, "/proc/"));
        answer = caller_link_ask(READ_MAX, "read %s", path);
        caller_link_wait_patiently(false);
        if (answer->result == -EIO && str_ends_with(text_of(&answer->remark), strerror(EISDIR)))
                return error_set(error, -EISDIR, "%s", strerror(EISDIR));
        if (answer->result < 0)
                return caller_link_explain(note_refusal(answer->result, path), &answer->remark, error);
        caller_note_offers(buffer_text(&answer->remark));
        *ret = answer;
        return string_list_contains(&read_paths, path) ? 0 : string_list_add(&read_paths, path);
}

int caller_read(const char *path, size_t max, Buffer *to, Error *error) {
        _cleanup_free_ char *whole = caller_path(path);
        CallerAnswer *answer = NULL;
        const int r = whole ? read_whole(whole, &answer, error) : -ENOMEM;

        if (r == -EMSGSIZE || (answer && buffer_length(&answer->body) > max))
                return error_set(error, -EMSGSIZE, "%s is longer than %zu bytes", path, max);
        if (r < 0 || !answer)
                return error_prefix(error, r, "cannot open %s", path);
        return buffer_append(to, buffer_data(&answer->body), buffer_length(&answer->body));
}

/* The reader of the pipe finds out by itself that an archive ends too early. */
static __attribute__((noreturn)) void pump(int to) {
        (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
        caller_link_wait_patiently(true);
        for (Slice piece = caller_link_read(); piece.length > 0; piece = caller_link_read())
                if (file_write_all(to, piece) < 0)
                        break;
        _exit(0);
}

static int open_empty_pipe(void) {
        int ends[2];

        if (pipe2(ends, O_CLOEXEC) < 0)
                return -errno;
        (void)close(ends[1]);
        return ends[0];
}

static int open_pumped_pipe(void) {
        int ends[2], r;
        pid_t child;

        if (pipe2(ends, O_CLOEXEC) < 0)
                return -errno;
        child = fork();
        if (child == 0) {
                (void)close(ends[0]);
                pump(ends[1]);
        }
        r = child < 0 ? -errno : ends[0];
        (void)close(ends[1]);
        if (r < 0)
                (void)close(ends[0]);
        return r;
}

int caller_open_stream(const char *path) {
        _cleanup_free_ char *whole = caller_path(path);
        const char *real;
        UserFile file;
        int r = whole ? caller_look(whole, &file, &real) : -ENOMEM;

        if (r < 0)
                return r;
        if (file.kind == USER_FILE_FOLDER)
                return -EISDIR;
        r = caller_link_send((Slice){0}, "stream %s", whole);
        if (r < 0)
                return r;
        /* A file that cannot be opened has an empty body. */
        caller_link_wait_patiently(true);
        if (caller_link_is_at_end()) {
                r = caller_link_finish(NULL);
                if (r < 0)
                        return note_refusal(r, whole);
                r = open_empty_pipe();
        } else
                r = open_pumped_pipe();
        caller_link_abandon();
        return r;
}

/* ---- the stage ---- */

void caller_set_stage(const CallerStage *wanted) {
        stage = wanted;
}

void caller_note_progress(void) {
        if (arriving.path && caller_get()->tell_of_wait && clock_monotonic() - arriving.began > PATIENCE)
                caller_get()->tell_of_wait(take_ptr(arriving.path));
}

bool caller_is_staged(const char *path) {
        return stage && !stage->is_mirror && path_is_within(path, stage->root);
}

const char *caller_stage_root(Error *error) {
        return stage->prepare && stage->prepare(error) < 0 ? NULL : stage->root;
}

void caller_name_paths(Error *error) {
        char *at;

        while (error && stage && (at = strstr(error->text, stage->root))) {
                const char *rest = at + strlen(stage->root);

                rest += *rest == '/' ? 1 + strspn(rest + 1, "0123456789") : 0;
                memmove(at, rest, strlen(rest) + 1);
        }
}

static char *parent_of(const char *path) {
        return slice_dup((Slice){path, (size_t)(path_base_name(path) - path - 1)});
}

static int put_text(const char *place, Slice text, Error *error) {
        _cleanup_free_ char *parent = parent_of(place);
        const int r = parent ? file_make_folder(parent, 0755, error) : -ENOMEM;

        return r < 0 ? r : file_replace(place, 0600, text, false, error);
}

int caller_complete_mirror(Error *error) {
        for (size_t i = 0; i < read_paths.length; i++) {
                _cleanup_free_ char *place = str_printf("%s%s", stage->root, read_paths.items[i]);
                const CallerAnswer *answer = caller_link_recall("read %s", read_paths.items[i]);
                int r;

                if (!place || !answer)
                        return -ENOMEM;
                r = access(place, F_OK) == 0 ? 0 : put_text(place, buffer_text(&answer->body), error);
                if (r < 0)
                        return r;
        }
        return 0;
}

/* ---- folders ---- */

static int request_listing(const char *path, const UserFileFilter *filter, Buffer *listing, Error *error) {
        int r = 0;

        for (size_t i = 0; r == 0 && filter && i < filter->skips.length; i++)
                r = caller_link_tell("skip %s", filter->skips.items[i]);
        r = r ?: caller_link_send((Slice){0}, "list %s", path);
        if (r < 0)
                return caller_link_explain(r, listing, error);
        for (Slice piece = caller_link_read(); piece.length > 0; piece = caller_link_read())
                if (buffer_append(listing, piece.data, piece.length) < 0)
                        return error_set(error, caller_link_finish(NULL) ?: -EFBIG, "it has too many files");
        return caller_link_finish(error);
}

/* A mirror may have the entry from an earlier fetch. */
static bool is_wanted(const char *folder, const UserFileFilter *filter, Slice line) {
        char name[PATH_MAX], place[PATH_MAX];

        if (line.length < strlen("./x"))
                return line.length > 0;
        (void)snprintf(name, sizeof(name), "%.*s", (int)line.length - 2, line.data + 2);
        if (filter && !filter->wants(filter->rules, name))
                return false;
        return !stage->is_mirror || snprintf(place, sizeof(place), "%s/%s", folder, name) >= (int)sizeof(place) ||
               faccessat(AT_FDCWD, place, F_OK, AT_SYMLINK_NOFOLLOW) < 0;
}

typedef struct Choosing {
        const char *folder;
        const UserFileFilter *filter;
        Slice rest;    /* of the listing */
        size_t number; /* of the lines before that */
} Choosing;

/* Writes the numbers of the next wanted lines, as in "1-4 7-7". The script gives their names to tar as arguments. */
static void choose_lines(Choosing *choosing, Buffer *ranges) {
        size_t first = 0, bytes = 0;
        Slice line;

        while (bytes < ARGUMENTS_MAX && slice_split(&choosing->rest, '\n', &line)) {
                const bool wanted = choosing->rest.data && is_wanted(choosing->folder, choosing->filter, line);

                choosing->number++;
                bytes += wanted ? line.length + ARGUMENT_COST : 0;
                if (wanted && first == 0)
                        first = choosing->number;
                if (first > 0 && (!wanted || bytes >= ARGUMENTS_MAX)) {
                        (void)buffer_printf(ranges, " %zu-%zu", first, choosing->number - !wanted);
                        first = 0;
                }
        }
}

static int receive_archive(const char *folder, const char *ranges, Error *error) {
        Error of_script = ERROR_NONE;
        int r = caller_link_send((Slice){0}, "pack%s", ranges), sent;

        if (r < 0)
                return caller_link_explain(r, &BUFFER_INIT, error);
        r = stage->unpack(folder, error);
        /* The rest of an archive that is too large is not waited for. */
        if (r < 0 && !caller_link_is_at_end()) {
                caller_link_abandon();
                return r;
        }
        sent = caller_link_finish(&of_script);
        return sent < 0 ? error_set(error, sent, "%s", of_script.text) : r;
}

static int receive_into(const char *folder, const char *path, const UserFileFilter *filter, Error *error) {
        _cleanup_buffer_ Buffer listing = BUFFER_INIT_LIMIT(LISTING_MAX);
        Choosing choosing = {.folder = folder, .filter = filter};
        int r = request_listing(path, filter, &listing, error);

        if (r < 0)
                return note_refusal(r, path);
        r = file_make_folder(folder, 0755, error);
        for (choosing.rest = buffer_text(&listing); r == 0 && choosing.rest.data;) {
                _cleanup_buffer_ Buffer ranges = BUFFER_INIT;

                choose_lines(&choosing, &ranges);
                r = buffer_failed(&ranges);
                if (r == 0 && buffer_length(&ranges) > 0)
                        r = receive_archive(folder, text_of(&ranges), error);
        }
        return r;
}

/* The file arrives under its real name. In a mirror it then gets that of the link that has led to it. */
static int receive_file(const char *place, const char *path, const char *real, Error *error) {
        _cleanup_free_ char *folder = stage->is_mirror ? str_printf("%s~%zu", place, fetched.length) : parent_of(place);
        _cleanup_free_ char *arrived = str_printf("%s/%s", folder ?: "", path_base_name(real));
        const int r = folder && arrived ? receive_into(folder, path, NULL, error) : -ENOMEM;

        if (r < 0 || !stage->is_mirror)
                return r;
        if (rename(arrived, place) < 0 || rmdir(folder) < 0)
                return error_set_errno(error, -errno, "cannot put it in its place");
        return 0;
}

static int receive(const char *place, const char *path, const UserFileFilter *filter, Error *error) {
        CallerAnswer *stream = NULL;
        const char *real;
        UserFile file;
        int r = caller_look(path, &file, &real);

        if (r < 0)
                return caller_link_explain(r, &BUFFER_INIT, error);
        if (file.kind == USER_FILE_FOLDER)
                return receive_into(place, path, filter, error);
        if (file.kind == USER_FILE_REGULAR)
                return receive_file(place, path, real, error);
        r = read_whole(path, &stream, error);
        if (r < 0 || !stream)
                return r;
        return put_text(place, buffer_text(&stream->body), error);
}

static char *name_fetch(const char *path, const UserFileFilter *filter) {
        _cleanup_buffer_ Buffer name = BUFFER_INIT;

        (void)buffer_append_string(&name, path);
        for (size_t i = 0; filter && i < filter->rules->length; i++)
                (void)buffer_printf(&name, "\n%s", filter->rules->items[i]);
        return buffer_steal_string(&name, NULL);
}

/* A folder of its own has the path without links, because ".." in the given one could lead out of it. */
static char *choose_place(const char *path) {
        const char *real = "/missing";
        UserFile file;

        if (stage->is_mirror)
                return str_printf("%s%s", stage->root, path);
        (void)caller_look(path, &file, &real);
        return str_printf("%s/%zu%s", stage->root, fetched.length / 2, real);
}

int caller_fetch(const char *path, const UserFileFilter *filter, char **ret, Error *error) {
        _cleanup_free_ char *whole = caller_path(path), *name = whole ? name_fetch(whole, filter) : NULL, *place = NULL;
        int r;

        if (!name)
                return error_set(error, -ENOMEM, "out of memory");
        for (size_t i = 0; i + 1 < fetched.length; i += 2)
                if (str_equals(fetched.items[i], name))
                        return (*ret = strdup(fetched.items[i + 1])) ? 0 : -ENOMEM;
        if (!caller_stage_root(error))
                return -EIO;
        place = choose_place(whole);
        arriving.path = path;
        arriving.began = clock_monotonic();
        r = place ? receive(place, whole, filter, error) : -ENOMEM;
        arriving.path = NULL;
        if (r < 0) {
                caller_name_paths(error);
                return error_prefix(error, r, "cannot read %s", path);
        }
        if (string_list_add(&fetched, name) < 0 || string_list_add(&fetched, place) < 0)
                return error_set(error, -ENOMEM, "out of memory");
        *ret = take_ptr(place);
        return 0;
}
