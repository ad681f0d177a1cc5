#include "host/boot/include.h"

#include <errno.h>

#include "base/encode.h"
#include "host/boot/config/node.h"
#include "host/boot/config/parts.h"

#define BOUNDARY "faering-boot-include"

typedef struct Include {
        Fetch *fetch;
        Buffer *to;
        StringList *problems, *warnings;
        size_t parts;
        bool failed; /* a server did not answer. The others get one attempt, or the waits would outlast the boot unit */
        Error *error;
} Include;

/* In base64, so that no line of it looks like the end of the part. Its headers stay. */
static int add_part(Include *include, const Part *part) {
        Slice text = part_text(part);

        if (++include->parts > PARTS_MAX)
                return error_set(include->error, -EMSGSIZE, "the user-data includes more than %zu texts", PARTS_MAX);
        (void)buffer_append_string(include->to, "--" BOUNDARY "\nContent-Transfer-Encoding: base64\n");
        (void)buffer_printf(include->to, "Content-Type: %.*s\n", (int)strcspn(part->type, "\r\n"), part->type);
        (void)buffer_printf(include->to, "Content-Disposition: attachment; filename=\"%.*s\"\n",
                            (int)strcspn(part->filename, "\r\n\""), part->filename);
        (void)buffer_printf(include->to, "Merge-Type: %.*s\n\n", (int)strcspn(part->merge, "\r\n"), part->merge);
        (void)encode_base64(include->to, BASE64_STANDARD, text.data, text.length);
        return buffer_append_byte(include->to, '\n');
}

static int expand(Include *include, Slice text, int depth);

static int fetch_one(Include *include, Slice line, int depth) {
        _cleanup_free_ char *url = slice_dup(line);
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        Error why = ERROR_NONE;
        int r = url ? (include->failed ? fetch_once : fetch_retry)(include->fetch, url, NULL, CONFIG_TEXT_MAX, &text,
                                                                   &why)
                    : -ENOMEM;

        if (r == -ENOMEM)
                return r;
        include->failed = include->failed || (r < 0 && r != -ENOENT);
        if (r < 0)
                return string_list_take(include->problems,
                                        str_printf("cannot include a text of the user-data: %s", why.text));
        return expand(include, buffer_slice(&text), depth + 1);
}

static int fetch_all(Include *include, const Part *part, int depth) {
        static const char once[] = "#include-once";
        Slice text = user_data_body(part_text(part)), line;
        int r = 0;

        if (depth == INCLUDE_DEPTH_MAX)
                return error_set(include->error, -EMSGSIZE, "texts of the user-data include each other %d times",
                                 INCLUDE_DEPTH_MAX);
        if ((memmem(text.data, text.length, once, strlen(once)) || str_equals(part->type, "text/x-include-once-url")) &&
            string_list_add(include->warnings,
                            "#include-once is carried out as #include: it is fetched at every boot") < 0)
                return -ENOMEM;
        while (r >= 0 && text.data && slice_split(&text, '\n', &line)) {
                Slice rest = slice_trim(line), word;

                (void)slice_split(&rest, ' ', &word);
                line = slice_trim(rest.data && user_data_kind(word) == USER_DATA_INCLUDE ? rest : line);
                if (line.length > 0 && line.data[0] != '#')
                        r = fetch_one(include, line, depth);
        }
        return r;
}

static int expand(Include *include, Slice text, int depth) {
        _cleanup_parts_ Parts parts = {0};
        int r = parts_split(text, &parts, include->error);

        for (size_t i = 0; i < parts.length && r >= 0; i++) {
                const Part *part = &parts.items[i];

                r = part->kind == USER_DATA_INCLUDE ? fetch_all(include, part, depth) : add_part(include, part);
        }
        return r < 0 ? r : string_list_add_all(include->warnings, &parts.warnings);
}

/* A user-data without one keeps its lines. One that cannot be taken apart is refused when it is planned. */
static bool has_include(Slice text) {
        _cleanup_parts_ Parts parts = {0};
        Error why = ERROR_NONE;

        if (parts_split(text, &parts, &why) < 0)
                return false;
        for (size_t i = 0; i < parts.length; i++)
                if (parts.items[i].kind == USER_DATA_INCLUDE)
                        return true;
        return false;
}

int include_expand(Slice user_data, Fetch *fetch, Buffer *to, StringList *problems, StringList *warnings,
                   Error *error) {
        Include include = {.fetch = fetch, .to = to, .problems = problems, .warnings = warnings, .error = error};
        int r;

        if (user_data.length == 0 || !has_include(user_data))
                return 0;
        (void)buffer_append_string(to, "Content-Type: multipart/mixed; boundary=" BOUNDARY "\n\n");
        r = expand(&include, user_data, 0);
        if (r >= 0 && include.parts == 0)
                r = buffer_append_string(to, "--" BOUNDARY "\n\n");
        return r < 0 ? r : buffer_append_string(to, "--" BOUNDARY "--\n");
}
