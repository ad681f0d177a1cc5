#include "containers/log/log-read.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>
#include <zlib.h>

#include "containers/shim/log-file.h"
#include "containers/shim/protocol.h"

/* ---- entries ---- */

static int parse_fraction(const char *text, WallUsec *ret, const char **ret_end) {
        WallUsec value = 0, unit = 100000;

        for (; *text >= '0' && *text <= '9'; text++) {
                value += (*text - '0') * unit;
                unit /= 10;
        }
        *ret = value;
        *ret_end = text;
        return 0;
}

int log_time_parse(const char *text, WallUsec *ret) {
        struct tm tm = {0};
        const char *end = strptime(text, "%Y-%m-%dT%H:%M:%S", &tm);
        WallUsec fraction = 0;
        time_t seconds;

        if (!end)
                return -EINVAL;
        if (*end == '.')
                (void)parse_fraction(end + 1, &fraction, &end);
        if (!str_equals(end, "Z"))
                return -EINVAL;
        seconds = timegm(&tm);
        *ret = (WallUsec)seconds * (WallUsec)USEC_PER_SEC + fraction;
        return 0;
}

int log_moment_parse(const char *text, WallUsec *ret) {
        const char *dot = strchr(text, '.');
        Slice seconds = {text, dot ? (size_t)(dot - text) : strlen(text)};
        WallUsec fraction = 0;
        uint64_t number;

        if (str_parse_u64(seconds, INT64_MAX / USEC_PER_SEC - 1, &number) < 0)
                return log_time_parse(text, ret);
        if (dot && (parse_fraction(dot + 1, &fraction, &dot) < 0 || *dot))
                return -EINVAL;
        *ret = (WallUsec)(number * USEC_PER_SEC) + fraction;
        return 0;
}

int log_entry_parse(Slice line, json_t **ret_json, LogEntry *ret) {
        json_t *json = json_loadb(line.data, line.length, JSON_ALLOW_NUL, NULL);
        const json_t *text = json_object_get(json, "log"), *stream = json_object_get(json, "stream"),
                     *time = json_object_get(json, "time");

        if (!json_is_string(text) || !json_is_string(stream) || !json_is_string(time) ||
            log_time_parse(json_string_value(time), &ret->at) < 0) {
                json_decref(json);
                return -EBADMSG;
        }
        ret->is_error = str_equals(json_string_value(stream), "stderr");
        ret->time = json_string_value(time);
        ret->text = (Slice){json_string_value(text), json_string_length(text)};
        ret->lost = (uint64_t)max_of(json_integer_value(json_object_get(json, "lost")), (json_int_t)0);
        *ret_json = json;
        return 0;
}

/* ---- files ---- */

const char *log_part_name(unsigned number, bool compressed, char name[static LOG_PART_NAME_MAX]) {
        (void)snprintf(name, LOG_PART_NAME_MAX, number ? SHIM_LOG ".%u%s" : SHIM_LOG, number, compressed ? ".gz" : "");
        return name;
}

/* A compressed part is complete only once the plain one is gone. */
static int open_part(int directory, unsigned number, LogPart *ret) {
        char name[LOG_PART_NAME_MAX];

        for (int compressed = 0; compressed <= (number > 0); compressed++) {
                (void)log_part_name(number, compressed, name);
                *ret = (LogPart){.fd = openat(directory, name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW),
                                 .compressed = compressed};
                if (ret->fd >= 0 || errno != ENOENT)
                        break;
        }
        return ret->fd < 0 ? -errno : 0;
}

/* While the shim moves the files up, one number is missing. */
static unsigned count_parts(int directory) {
        unsigned count = 0;
        LogPart part;

        for (unsigned number = 0; number < count + 2 && number < LOG_FILES_MAX; number++)
                if (open_part(directory, number, &part) >= 0) {
                        (void)close(part.fd);
                        count = number + 1;
                }
        return count;
}

static int open_files(LogReader *reader) {
        const unsigned count = count_parts(reader->directory) + 1; /* they may have moved up meanwhile */

        reader->files = calloc(count, sizeof(*reader->files));
        if (!reader->files)
                return -ENOMEM;
        for (unsigned number = count; number-- > 0;) {
                int r = open_part(reader->directory, number, &reader->files[reader->n_files]);

                if (r < 0 && r != -ENOENT)
                        return r;
                reader->n_files += r >= 0;
        }
        return 0;
}

static void stop_unpacking(LogReader *reader) {
        if (reader->unpacking)
                (void)gzclose(take_ptr(reader->unpacking));
}

static void close_files(LogReader *reader) {
        stop_unpacking(reader);
        for (size_t i = 0; i < reader->n_files; i++)
                (void)close(reader->files[i].fd);
        reader->n_files = reader->at = 0;
}

/* The next bytes of the file `at`. A damaged compressed file ends where the damage is. */
static ssize_t read_piece(LogReader *reader, void *room) {
        const LogPart *part = &reader->files[reader->at];
        ssize_t n;

        if (!part->compressed) {
                n = read(part->fd, room, LOG_READ_PIECE);
                return n < 0 ? -errno : n;
        }
        if (!reader->unpacking) {
                _cleanup_close_ int copy = fcntl(part->fd, F_DUPFD_CLOEXEC, 0);

                if (copy < 0 || lseek(copy, 0, SEEK_SET) < 0)
                        return -errno;
                reader->unpacking = gzdopen(copy, "r");
                if (!reader->unpacking)
                        return -ENOMEM;
                (void)take_fd(copy);
        }
        n = gzread(reader->unpacking, room, LOG_READ_PIECE);
        return max_of(n, (ssize_t)0);
}

/* As seek_back() for the compressed file `at`, which can only be read forwards. */
static int skip_forward(LogReader *reader, uint64_t *lines) {
        char piece[LOG_READ_PIECE];
        uint64_t count = 0;
        ssize_t n;

        while ((n = read_piece(reader, piece)) > 0)
                for (const char *at = piece; (at = memchr(at, '\n', (size_t)(piece + n - at))); at++)
                        count++;
        stop_unpacking(reader);
        reader->skipped = count - min_of(count, *lines);
        *lines -= count - reader->skipped;
        return n < 0 ? (int)n : reader->skipped > 0;
}

/* Goes back over `lines` line ends; *ret is where the line behind them begins. Counts down. */
static int seek_back(int fd, uint64_t *lines, off_t *ret) {
        char piece[LOG_READ_PIECE];
        off_t at = lseek(fd, 0, SEEK_END);

        while (at > 0) {
                size_t length = (size_t)min_of(at, (off_t)sizeof(piece));
                ssize_t n = pread(fd, piece, length, at - (off_t)length);

                if (n <= 0)
                        return n < 0 ? -errno : -EIO;
                at -= n;
                for (ssize_t i = n; i-- > 0;) {
                        if (piece[i] != '\n')
                                continue;
                        if (*lines == 0) {
                                *ret = at + i + 1;
                                return 1;
                        }
                        (*lines)--;
                }
        }
        *ret = 0;
        return 0;
}

static int seek_tail(LogReader *reader, uint64_t tail) {
        uint64_t lines = tail;

        for (size_t i = reader->n_files; i-- > 0;) {
                const LogPart *part = &reader->files[i];
                off_t start = 0;
                int r;

                reader->at = i;
                r = part->compressed ? skip_forward(reader, &lines) : seek_back(part->fd, &lines, &start);
                if (r < 0)
                        return r;
                if (lseek(part->fd, start, SEEK_SET) < 0)
                        return -errno;
                if (r > 0 || lines == 0) {
                        reader->passed = UINT64_MAX;
                        break;
                }
        }
        reader->in_tail = tail - lines;
        return 0;
}

int log_reader_open(LogReader *reader, const char *directory, uint64_t tail, Error *error) {
        int r;

        *reader = (LogReader){.directory = open(directory, O_PATH | O_DIRECTORY | O_CLOEXEC),
                              .pending = BUFFER_INIT_LIMIT(LOG_ENTRY_MAX)};
        r = reader->directory < 0 ? -errno : open_files(reader);
        if (r >= 0 && tail != UINT64_MAX)
                r = seek_tail(reader, tail);
        if (r < 0) {
                log_reader_close(reader);
                return error_set_errno(error, r, "cannot read the log in %s", directory);
        }
        return 0;
}

void log_reader_close(LogReader *reader) {
        close_files(reader);
        free(reader->files);
        if (reader->directory >= 0)
                (void)close(reader->directory);
        buffer_deinit(&reader->pending);
        *reader = (LogReader){.directory = -1};
}

/* The oldest part that begins at or after the entry with that number. -1: no part says so. */
static int open_successor(int directory, uint64_t passed) {
        for (unsigned number = count_parts(directory) + 1; passed > 0 && number-- > 0;) {
                LogPart part;

                if (open_part(directory, number, &part) < 0)
                        continue;
                if (!part.compressed && log_part_before(part.fd) >= passed)
                        return part.fd;
                (void)close(part.fd);
        }
        return -1;
}

/* The newest file was given another name meanwhile, and there is a newer one. */
static bool follow_rotation(LogReader *reader) {
        struct stat own, now;
        _cleanup_close_ int newest = openat(reader->directory, SHIM_LOG, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
        const LogPart *part = reader->n_files > 0 ? &reader->files[reader->at] : NULL;
        int next = -1;

        if (newest < 0)
                return false;
        if (part && !part->compressed && fstat(part->fd, &own) >= 0 && fstat(newest, &now) >= 0) {
                if (own.st_ino == now.st_ino)
                        return false;
                if (lseek(part->fd, 0, SEEK_CUR) < own.st_size) /* it has grown between our reading and its end */
                        return true;
                reader->passed = log_part_count(part->fd);
                next = open_successor(reader->directory, reader->passed);
        }
        close_files(reader);
        reader->files[reader->n_files++] = (LogPart){.fd = next >= 0 ? next : take_fd(newest)};
        return true;
}

static void give_lines(LogReader *reader, void (*line)(void *userdata, Slice line), void *userdata) {
        for (;;) {
                const char *start = buffer_data(&reader->pending);
                const char *end = start ? memchr(start, '\n', buffer_length(&reader->pending)) : NULL;
                uint64_t before;

                if (!end)
                        return;
                before = log_entry_before((Slice){start, (size_t)(end - start)});
                reader->missing += before - min_of(before, reader->passed);
                reader->passed = UINT64_MAX;
                if (reader->skipped > 0)
                        reader->skipped--;
                else
                        line(userdata, (Slice){start, (size_t)(end - start)});
                buffer_consume(&reader->pending, (size_t)(end - start) + 1);
        }
}

int log_reader_step(LogReader *reader, void (*line)(void *userdata, Slice line), void *userdata) {
        void *room = buffer_reserve(&reader->pending, LOG_READ_PIECE);
        ssize_t n;

        if (!room) {
                buffer_clear(&reader->pending); /* a line that is none of ours: passed over */
                return 1;
        }
        n = reader->n_files > 0 ? read_piece(reader, room) : 0;
        if (n < 0)
                return (int)n;
        if (n > 0) {
                buffer_commit(&reader->pending, (size_t)n);
                give_lines(reader, line, userdata);
                return 1;
        }
        if (reader->n_files > 0 && reader->at + 1 < reader->n_files) {
                stop_unpacking(reader);
                reader->at++;
                return 1;
        }
        return follow_rotation(reader);
}
