/* All that names a commit comes from outside: from git, from an archive or from the store. So each reader checks it again. */
#include "app/model/commit.h"

#include <errno.h>
#include <inttypes.h>

#include "base/encode.h"
#include "base/json.h"

#define ELLIPSIS "…"
#define LISTING_START "commit "
#define PAX_COMMENT " comment="

/* The places in a header of tar, as POSIX describes them for pax. */
enum { TAR_BLOCK = 512, TAR_TIME = 136, TAR_TIME_DIGITS = 11, TAR_TYPE = 156, OCTAL = 8 };

enum { SHA1_DIGITS = 40 };

void commit_set_subject(Commit *commit, Slice text) {
        size_t length = 0, cut = 0;
        Slice line = {0};

        text = slice_trim(text);
        (void)slice_split(&text, '\n', &line);
        line = slice_trim(line);
        for (size_t at = 0, taken = 0; at < line.length; at += taken) {
                const Slice letter = utf8_take_printable((Slice){line.data + at, line.length - at}, &taken);

                if (length + letter.length > COMMIT_SUBJECT_MAX) {
                        memcpy(commit->subject + cut, ELLIPSIS, sizeof(ELLIPSIS));
                        return;
                }
                memcpy(commit->subject + length, letter.data, letter.length);
                length += letter.length;
                if (length + strlen(ELLIPSIS) <= COMMIT_SUBJECT_MAX)
                        cut = length;
        }
        commit->subject[length] = '\0';
}

static bool set_id(Commit *commit, Slice id) {
        if (id.length != SHA1_DIGITS && id.length != COMMIT_ID_MAX)
                return false;
        for (size_t i = 0; i < id.length; i++)
                if (!id.data[i] || !strchr("0123456789abcdef", id.data[i]))
                        return false;
        memcpy(commit->id, id.data, id.length);
        commit->id[id.length] = '\0';
        return true;
}

Commit commit_from_listing(Slice text) {
        const size_t skipped = strlen(LISTING_START);
        Slice first = {0}, second = {0};
        Commit commit = {0};
        uint64_t time = 0;

        if (!slice_split(&text, '\n', &first) || first.length < skipped ||
            memcmp(first.data, LISTING_START, skipped) != 0)
                return commit;
        if (!set_id(&commit, (Slice){first.data + skipped, first.length - skipped}))
                return commit;
        if (slice_split(&text, '\n', &second) && str_parse_u64(second, INT64_MAX, &time) == 0)
                commit.time = (int64_t)time;
        if (text.length > 0)
                commit_set_subject(&commit, text);
        return commit;
}

void commit_write_listing(const Commit *commit, Buffer *to) {
        (void)buffer_printf(to, LISTING_START "%s\n%" PRId64 "\n%s\n", commit->id, commit->time, commit->subject);
}

/* 0 unless the header has it in octal digits. */
static int64_t read_tar_time(const char *header) {
        int64_t time = 0;

        for (const char *digit = header + TAR_TIME; digit < header + TAR_TIME + TAR_TIME_DIGITS; digit++) {
                if (*digit < '0' || *digit > '7')
                        return 0;
                time = time * OCTAL + (*digit - '0');
        }
        return time;
}

/* git-archive(1): the ID is the comment of a global pax header, and all headers have the commit's time. */
Commit commit_from_archive(Slice start) {
        Commit commit = {0};
        const char *comment;
        Slice rest, record;

        if (start.length <= TAR_BLOCK || start.data[TAR_TYPE] != 'g')
                return commit;
        rest = (Slice){start.data + TAR_BLOCK, start.length - TAR_BLOCK};
        (void)slice_split(&rest, '\n', &record);
        comment = memmem(record.data, record.length, PAX_COMMENT, strlen(PAX_COMMENT));
        if (!comment)
                return commit;
        comment += strlen(PAX_COMMENT);
        if (set_id(&commit, (Slice){comment, (size_t)(record.data + record.length - comment)}))
                commit.time = read_tar_time(start.data);
        return commit;
}

Commit commit_read(const json_t *record) {
        Commit commit = {0};

        commit_set_subject(&commit, slice_from(json_text(record, "subject")));
        if (!set_id(&commit, slice_from(json_text(record, "commit"))))
                return commit;
        commit.time = (int64_t)json_amount(record, "committed");
        commit.is_dirty = json_flag(record, "dirty");
        return commit;
}

int commit_write(const Commit *commit, json_t *record) {
        if (*commit->subject && json_object_set_new(record, "subject", json_string(commit->subject)) < 0)
                return -ENOMEM;
        if (*commit->id && json_object_set_new(record, "commit", json_string(commit->id)) < 0)
                return -ENOMEM;
        if (commit->time > 0 && json_object_set_new(record, "committed", json_integer(commit->time)) < 0)
                return -ENOMEM;
        if (commit->is_dirty && json_object_set_new(record, "dirty", json_true()) < 0)
                return -ENOMEM;
        return 0;
}

void commit_write_short(const Commit *commit, Buffer *to) {
        (void)buffer_printf(to, "%.*s%s", COMMIT_SHORT_DIGITS, commit->id, commit->is_dirty ? "-dirty" : "");
}

void commit_describe(const Commit *commit, Buffer *to) {
        if (*commit->id) {
                (void)buffer_append_string(to, "commit ");
                commit_write_short(commit, to);
        }
        if (*commit->subject)
                (void)buffer_printf(to, "%s\"%s\"", *commit->id ? " " : "", commit->subject);
}
