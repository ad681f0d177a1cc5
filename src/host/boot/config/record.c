/* Reads and writes the text of the record of steps. */
#include "host/boot/config/record.h"

#include <errno.h>

enum { RECORD_VERSION = 1 };

void names_deinit(Names *names) {
        string_list_deinit(&names->list);
        map_deinit(&names->numbers);
        *names = (Names){0};
}

int names_add(Names *names, Slice name) {
        uintptr_t number = (uintptr_t)map_get(&names->numbers, name);

        if (string_list_add_slice(&names->list, name) < 0)
                return -ENOMEM;
        name.data = names->list.items[names->list.length - 1];
        return map_put(&names->numbers, name, (void *)(number + 1), NULL) < 0 ? -ENOMEM : (int)number + 1;
}

bool names_contain(const Names *names, const char *name) {
        return map_get(&names->numbers, slice_from(name));
}

void record_deinit(StepRecord *record) {
        names_deinit(&record->todo);
        names_deinit(&record->done);
        names_deinit(&record->open);
}

static int check_version(Slice line, Error *error) {
        uint64_t version;
        Slice word;

        if (!slice_split(&line, ' ', &word) || !slice_equals(word, slice_from("version")) || !line.data ||
            str_parse_u64(line, UINT32_MAX, &version) < 0)
                return error_set(error, -EINVAL, "it is damaged: its first line does not name a version");
        if (version > RECORD_VERSION)
                return error_set(error, -EPROTONOSUPPORT,
                                 "it has format %u, and this version of Faering reads format %d: install the version "
                                 "that wrote it, or a later one",
                                 (unsigned)version, RECORD_VERSION);
        return 0;
}

/* A line that says neither was torn by a power failure, and is passed over. */
static int read_line(Slice line, StepRecord *record) {
        Slice word;

        if (!slice_split(&line, ' ', &word) || !line.data || memchr(line.data, '\0', line.length))
                return 0;
        if (slice_equals(word, slice_from("todo")))
                return names_add(&record->todo, line);
        return slice_equals(word, slice_from("done")) ? names_add(&record->done, line) : 0;
}

int record_parse(Slice text, StepRecord *record, Error *error) {
        Slice line = {"", 0};
        int r;

        (void)slice_split(&text, '\n', &line);
        r = check_version(line, error);
        if (r < 0)
                return r;
        while (slice_split(&text, '\n', &line) && text.data) /* the last line counts only with its end */
                if (read_line(line, record) < 0)
                        return -ENOMEM;
        for (size_t i = 0; i < record->todo.list.length; i++) {
                const char *name = record->todo.list.items[i];

                if (!names_contain(&record->done, name) &&
                    names_add(&record->open, (Slice){name, strcspn(name, " ")}) < 0)
                        return -ENOMEM;
        }
        return 0;
}

int record_format_done(const char *name, Buffer *to) {
        return buffer_printf(to, "done %s\n", name);
}

int record_format(const StepRecord *record, Buffer *to) {
        (void)buffer_printf(to, "version %d\n", RECORD_VERSION);
        for (size_t i = 0; i < record->done.list.length; i++)
                (void)record_format_done(record->done.list.items[i], to);
        for (size_t i = 0; i < record->todo.list.length; i++)
                (void)buffer_printf(to, "todo %s\n", record->todo.list.items[i]);
        return buffer_failed(to);
}

bool record_is_open(const StepRecord *record, const char *section) {
        return names_contain(&record->open, section) || names_contain(&record->open, "*");
}
