#include "containers/shim/log-file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/json-write.h"
#include "base/oom-score.h"
#include "base/time-text.h"

#define BEFORE "{\"before\":"

uint64_t log_entry_before(Slice text) {
        uint64_t count;
        Slice digits;

        if (text.length <= strlen(BEFORE) || memcmp(text.data, BEFORE, strlen(BEFORE)) != 0)
                return 0;
        text = (Slice){text.data + strlen(BEFORE), text.length - strlen(BEFORE)};
        return slice_split(&text, ',', &digits) && str_parse_u64(digits, INT64_MAX, &count) >= 0 ? count : 0;
}

uint64_t log_part_before(int fd) {
        char start[64];
        const ssize_t n = pread(fd, start, sizeof(start), 0);

        return n > 0 ? log_entry_before((Slice){start, (size_t)n}) : 0;
}

uint64_t log_part_count(int fd) {
        uint64_t count = log_part_before(fd);
        char piece[LOG_PIECE_MAX];
        ssize_t n;

        for (off_t offset = 0; (n = pread(fd, piece, sizeof(piece), offset)) > 0; offset += n)
                for (const char *at = piece; (at = memchr(at, '\n', (size_t)(piece + n - at))); at++)
                        count++;
        return count;
}

static int open_file(LogFile *log) {
        struct stat info;

        log->fd = openat(log->directory, log->name, O_RDWR | O_APPEND | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0640);
        if (log->fd < 0)
                return -errno;
        log->size = fstat(log->fd, &info) < 0 ? 0 : (uint64_t)info.st_size;
        return 0;
}

int log_file_open(LogFile *log, int directory, const char *name, uint64_t max_bytes, unsigned files, Error *error) {
        int r;

        *log = (LogFile){.directory = directory, .fd = -1, .compressor = -1, .max_bytes = max_bytes, .files = files > 0 ? files : 1};
        (void)snprintf(log->name, sizeof(log->name), "%s", name);
        r = log_forward_init(&log->forward, directory, error);
        if (r < 0)
                return r;
        r = open_file(log);
        return r < 0 ? error_set_errno(error, r, "cannot open the log") : 0;
}

enum { PART_NAME_MAX = 64 };

static const char *part_name(const LogFile *log, unsigned number, const char *suffix, char name[static PART_NAME_MAX]) {
        if (number == 0)
                return log->name;
        (void)snprintf(name, PART_NAME_MAX, "%s.%u%s", log->name, number, suffix);
        return name;
}

/* In a process of its own, so that the container's output goes on. If it fails, the part stays as it is. */
static void start_compressor(LogFile *log) {
        char name[PART_NAME_MAX];
        int ends[2];

        if (pipe2(ends, O_CLOEXEC) < 0)
                return;
        if (fork() == 0) {
                oom_score_reset();
                if (fchdir(log->directory) >= 0 && dup2(ends[1], STDOUT_FILENO) >= 0)
                        (void)execlp("gzip", "gzip", "-1", "-f", part_name(log, 1, "", name), (char *)NULL);
                _exit(127);
        }
        (void)close(ends[1]);
        log->compressor = ends[0];
}

static void wait_for_compressor(LogFile *log) {
        char byte;

        if (log->compressor < 0)
                return;
        while (read(log->compressor, &byte, 1) < 0 && errno == EINTR)
                ;
        (void)close(take_fd(log->compressor));
}

/* The oldest goes, the others move up; with one file it begins anew. */
static int rotate(LogFile *log) {
        static const char *const suffixes[] = {".gz", ""};
        char from[PART_NAME_MAX], to[PART_NAME_MAX];
        int r;

        log->before = log_part_count(log->fd);
        (void)close(take_fd(log->fd));
        wait_for_compressor(log);
        for (size_t k = 0; k < ARRAY_SIZE(suffixes); k++)
                (void)unlinkat(log->directory, part_name(log, log->files - 1, suffixes[k], from), 0);
        for (unsigned i = log->files - 1; i > 0; i--)
                for (size_t k = i == 1; k < ARRAY_SIZE(suffixes); k++)
                        (void)renameat(log->directory, part_name(log, i - 1, suffixes[k], from), log->directory,
                                       part_name(log, i, suffixes[k], to));
        r = open_file(log);
        if (log->compress && log->files > 1)
                start_compressor(log);
        return r;
}

static void write_attributes(JsonWriter *json, const StringList *attributes) {
        json_field_object(json, "attrs");
        for (size_t i = 0; i < attributes->length; i++) {
                const char *equals = strchr(attributes->items[i], '=');
                _cleanup_free_ char *name =
                        equals ? strndup(attributes->items[i], (size_t)(equals - attributes->items[i])) : NULL;

                if (name)
                        json_field_string(json, name, equals + 1);
        }
        json_end_object(json);
}

static int format_entry(LogFile *log, unsigned stream, Slice text, WallUsec now) {
        JsonWriter json = json_writer(&log->line);
        char time[96];

        (void)snprintf(time, sizeof(time), "%s.%06lld000Z", time_text_utc(now / (WallUsec)USEC_PER_SEC, "%FT%T").text,
                       (long long)(now % (WallUsec)USEC_PER_SEC));
        buffer_clear(&log->line);
        json_begin_object(&json);
        if (log->before > 0)
                json_field_u64(&json, "before", log->before);
        if (log->lost > 0)
                json_field_u64(&json, "lost", log->lost);
        json_field_slice(&json, "log", text);
        json_field_string(&json, "stream", stream == 0 ? "stdout" : "stderr");
        if (log->forward.attributes.length > 0)
                write_attributes(&json, &log->forward.attributes);
        json_field_string(&json, "time", time);
        json_end_object(&json);
        (void)buffer_append_byte(&log->line, '\n');
        return buffer_failed(&log->line);
}

static int write_entry(LogFile *log, unsigned stream, Slice text, WallUsec now) {
        int r = format_entry(log, stream, text, now);
        ssize_t n;

        if (r < 0)
                return r;
        if (log->fd < 0 ||
            (log->max_bytes > 0 && log->size > 0 && log->size + buffer_length(&log->line) > log->max_bytes)) {
                r = log->fd < 0 ? open_file(log) : rotate(log);
                if (r < 0)
                        return r;
                r = format_entry(log, stream, text, now);
                if (r < 0)
                        return r;
        }
        n = write(log->fd, buffer_data(&log->line), buffer_length(&log->line));
        if (n < 0)
                return -errno;
        if ((size_t)n < buffer_length(&log->line)) /* half an entry would spoil the next one */
                return ftruncate(log->fd, (off_t)log->size) < 0 ? -errno : -ENOSPC;
        log->size += (size_t)n;
        log->before = log->lost = 0;
        return 0;
}

static int flush_pending(LogFile *log, unsigned stream, WallUsec now) {
        Buffer *pending = &log->pending[stream];
        int r = write_entry(log, stream, buffer_slice(pending), now);

        log->lost += r < 0;
        log_forward_send(&log->forward, stream, buffer_slice(pending), now);
        buffer_clear(pending);
        return r;
}

int log_file_write(LogFile *log, unsigned stream, Slice bytes, WallUsec now) {
        Buffer *pending = &log->pending[stream];
        int result = 0;

        while (bytes.length > 0) {
                size_t room = LOG_PIECE_MAX - buffer_length(pending), take = min_of(room, bytes.length);
                const char *end = memchr(bytes.data, '\n', take);
                int r;

                if (end)
                        take = (size_t)(end + 1 - bytes.data);
                r = buffer_append(pending, bytes.data, take);
                bytes.data += take;
                bytes.length -= take;
                if (r >= 0 && (end || buffer_length(pending) >= LOG_PIECE_MAX))
                        r = flush_pending(log, stream, now);
                if (r < 0)
                        result = r;
        }
        return result;
}

void log_file_close(LogFile *log, WallUsec now) {
        for (unsigned i = 0; i < LOG_STREAMS; i++) {
                if (buffer_length(&log->pending[i]) > 0)
                        (void)flush_pending(log, i, now);
                buffer_deinit(&log->pending[i]);
        }
        wait_for_compressor(log);
        buffer_deinit(&log->line);
        log_forward_deinit(&log->forward);
        if (log->fd >= 0)
                (void)close(log->fd);
        log->fd = -1;
}
