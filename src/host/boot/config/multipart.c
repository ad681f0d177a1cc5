#include "host/boot/config/multipart.h"

#include <ctype.h>
#include <errno.h>
#include <strings.h>

#include "base/encode.h"

typedef struct Reader {
        Slice rest;
        unsigned line; /* that `rest` begins on */
} Reader;

/* The next line without its end. False: there is none. */
static bool next_line(Reader *reader, Slice *ret) {
        const char *end;

        if (reader->rest.length == 0)
                return false;
        end = memchr(reader->rest.data, '\n', reader->rest.length);
        *ret = (Slice){reader->rest.data, end ? (size_t)(end - reader->rest.data) : reader->rest.length};
        reader->rest.data += ret->length + (end ? 1 : 0);
        reader->rest.length -= ret->length + (end ? 1 : 0);
        reader->line++;
        if (ret->length > 0 && ret->data[ret->length - 1] == '\r')
                ret->length--;
        return true;
}

static bool begins_with(Slice text, const char *what) {
        return text.length >= strlen(what) && strncasecmp(text.data, what, strlen(what)) == 0;
}

/* ---- headers ---- */

enum { TYPE, ENCODING, DISPOSITION, MERGE, X_MERGE, LAUNCH_INDEX, HEADERS_COUNT };

static const char *const header_names[HEADERS_COUNT] = {
        "Content-Type:", "Content-Transfer-Encoding:", "Content-Disposition:", "Merge-Type:", "X-Merge-Type:", "Launch-Index:"};

typedef struct Headers {
        Slice values[HEADERS_COUNT]; /* "": none. A value goes on over its folded lines */
} Headers;

static Slice value_behind(Slice line, const char *name) {
        size_t length = strlen(name);

        return slice_trim((Slice){line.data + length, line.length - length});
}

static bool is_header(Slice line) {
        size_t at = 0;

        while (at < line.length && (isalnum((unsigned char)line.data[at]) || line.data[at] == '-'))
                at++;
        return at > 0 && at < line.length && line.data[at] == ':';
}

/* Up to the empty line. -EINVAL: something else stands there. */
static int read_headers(Reader *reader, Headers *headers) {
        Slice line, *last = NULL;

        for (size_t k = 0; k < HEADERS_COUNT; k++)
                headers->values[k] = (Slice){"", 0};
        for (size_t i = 0; next_line(reader, &line); i++) {
                if (line.length == 0)
                        return 0;
                if (i == MULTIPART_HEADERS_MAX)
                        return -EINVAL;
                if (i > 0 && (line.data[0] == ' ' || line.data[0] == '\t')) {
                        if (last)
                                *last = slice_trim((Slice){last->data, (size_t)(line.data + line.length - last->data)});
                        continue;
                }
                if (i == 0 && begins_with(line, "From ")) /* Python's email package writes it */
                        continue;
                if (!is_header(line))
                        return -EINVAL;
                last = NULL;
                for (size_t k = 0; k < HEADERS_COUNT; k++)
                        if (begins_with(line, header_names[k])) {
                                last = &headers->values[k];
                                *last = value_behind(line, header_names[k]);
                        }
        }
        return 0;
}

/* The value of a parameter such as "boundary=", without quotes; "" when there is none. */
static Slice find_parameter(Slice header, const char *name) {
        for (size_t at = 0; at + strlen(name) < header.length; at++) {
                Slice rest = {header.data + at, header.length - at};
                const char *end;

                if (!begins_with(rest, name))
                        continue;
                rest = (Slice){rest.data + strlen(name), rest.length - strlen(name)};
                if (rest.data[0] == '"') {
                        end = memchr(rest.data + 1, '"', rest.length - 1);
                        return end ? (Slice){rest.data + 1, (size_t)(end - rest.data - 1)} : (Slice){"", 0};
                }
                at = 0;
                while (at < rest.length && !strchr("; \t\r\n", rest.data[at]) && rest.data[at])
                        at++;
                return (Slice){rest.data, at};
        }
        return (Slice){"", 0};
}

static PartHeaders part_headers(const Headers *headers) {
        const Slice *values = headers->values;
        PartHeaders part = {.filename = find_parameter(values[DISPOSITION], "filename="),
                            .merge = values[MERGE].length > 0 ? values[MERGE] : values[X_MERGE],
                            .launch_index = values[LAUNCH_INDEX]};
        Slice type = values[TYPE];

        (void)slice_split(&type, ';', &part.type);
        part.type = slice_trim(part.type);
        if (part.filename.length == 0)
                part.filename = find_parameter(values[TYPE], "name=");
        return part;
}

static int read_head(Reader *reader, Slice *ret_boundary) {
        Headers headers;

        reader->rest = text_skip_mark(reader->rest);
        if (read_headers(reader, &headers) < 0 || !begins_with(headers.values[TYPE], "multipart/"))
                return -EINVAL;
        *ret_boundary = find_parameter(headers.values[TYPE], "boundary=");
        return 0;
}

bool multipart_is(Slice text) {
        Reader reader = {text, 1};
        Slice boundary;

        return text.length > 0 && read_head(&reader, &boundary) >= 0;
}

/* ---- parts ---- */

typedef enum Boundary {
        BOUNDARY_NONE,
        BOUNDARY_NEXT,
        BOUNDARY_LAST,
} Boundary;

/* "--BOUNDARY", "--BOUNDARY--"; blanks may follow. */
static Boundary boundary_of(Slice line, Slice boundary) {
        Slice rest;

        if (line.length < boundary.length + 2 || memcmp(line.data, "--", 2) != 0 ||
            memcmp(line.data + 2, boundary.data, boundary.length) != 0)
                return BOUNDARY_NONE;
        rest = slice_trim((Slice){line.data + 2 + boundary.length, line.length - 2 - boundary.length});
        if (rest.length == 0)
                return BOUNDARY_NEXT;
        return slice_equals(rest, (Slice){"--", 2}) ? BOUNDARY_LAST : BOUNDARY_NONE;
}

static bool is_encoding(Slice encoding, const char *name) {
        return encoding.length == strlen(name) && strncasecmp(encoding.data, name, encoding.length) == 0;
}

/* "=3D" is a byte, and "=" at the end of a line joins it with the next. */
static int decode_quoted(Slice text, Buffer *to) {
        for (size_t at = 0; at < text.length; at++) {
                const char *here = text.data + at;

                if (*here == '=' && (at + 1 == text.length || here[1] == '\n')) {
                        at++;
                } else if (*here == '=' && at + 2 < text.length && isxdigit((unsigned char)here[1]) &&
                           isxdigit((unsigned char)here[2])) {
                        (void)decode_hex(to, (Slice){here + 1, 2});
                        at += 2;
                } else {
                        (void)buffer_append_byte(to, *here);
                }
        }
        return buffer_failed(to);
}

static int decode(MultipartPart *part, Slice encoding, size_t number, Error *error) {
        _cleanup_buffer_ Buffer raw = BUFFER_INIT;

        if (encoding.length == 0 || is_encoding(encoding, "7bit") || is_encoding(encoding, "8bit") ||
            is_encoding(encoding, "binary"))
                return 0;
        if (!is_encoding(encoding, "base64") && !is_encoding(encoding, "quoted-printable"))
                return error_set(
                        error, -EINVAL,
                        "part %zu of the user-data has the unknown encoding \"%.*s\": use 7bit, 8bit, binary, base64 or quoted-printable",
                        number, (int)min_of(encoding.length, (size_t)64), encoding.data);
        raw = part->text;
        part->text = BUFFER_INIT;
        part->line = 0;
        if (!is_encoding(encoding, "base64"))
                return decode_quoted(buffer_slice(&raw), &part->text);
        if (decode_base64(&part->text, BASE64_STANDARD,
                          (Slice){buffer_length(&raw) ? buffer_data(&raw) : "", buffer_length(&raw)}) < 0)
                return error_set(error, -EINVAL, "part %zu of the user-data is not base64", number);
        return 0;
}

/* The line end in front of a boundary belongs to the boundary. */
static int read_part(Reader *reader, Slice boundary, MultipartPart *part, size_t number, bool *ret_last, Error *error) {
        const Reader beginning = *reader;
        Headers headers;
        Slice line;

        if (read_headers(reader, &headers) < 0)
                return error_set(error, -EINVAL,
                                 "line %u: the headers of part %zu of the user-data do not end with an empty line",
                                 reader->line - 1, number);
        part->headers = part_headers(&headers);
        if (begins_with(part->headers.type, "multipart/"))
                *reader = beginning;
        part->line = reader->line;
        for (bool first = true; next_line(reader, &line); first = false) {
                Boundary kind = boundary_of(line, boundary);

                if (kind != BOUNDARY_NONE) {
                        *ret_last = kind == BOUNDARY_LAST;
                        return buffer_failed(&part->text) < 0 ? -ENOMEM : decode(part, headers.values[ENCODING], number, error);
                }
                if (!first)
                        (void)buffer_append_byte(&part->text, '\n');
                (void)buffer_append(&part->text, line.data, line.length);
        }
        return error_set(error, -EINVAL, "part %zu of the user-data has no end: the line --%.*s-- is missing", number,
                         (int)min_of(boundary.length, (size_t)70), boundary.data);
}

/* What stands in front of the first boundary is for programs that know no MIME. */
static int skip_preamble(Reader *reader, Slice boundary, Error *error) {
        Slice line;

        while (next_line(reader, &line))
                if (boundary_of(line, boundary) != BOUNDARY_NONE)
                        return 0;
        return error_set(error, -EINVAL, "the user-data should have several parts, but none starts with --%.*s",
                         (int)min_of(boundary.length, (size_t)70), boundary.data);
}

int multipart_split(Slice text, Multipart *multipart, Error *error) {
        Reader reader = {text, 1};
        bool last = false;
        Slice boundary;
        int r;

        if (read_head(&reader, &boundary) < 0 || boundary.length == 0)
                return error_set(error, -EINVAL, "the Content-Type of the user-data has no boundary");
        r = skip_preamble(&reader, boundary, error);
        while (r >= 0 && !last) {
                if (multipart->length == MULTIPART_PARTS_MAX)
                        return error_set(error, -EMSGSIZE, "the user-data has more than %d parts", MULTIPART_PARTS_MAX);
                multipart->length++;
                r = read_part(&reader, boundary, &multipart->parts[multipart->length - 1], multipart->length, &last,
                              error);
        }
        return r;
}

void multipart_deinit(Multipart *multipart) {
        for (size_t i = 0; i < multipart->length; i++)
                buffer_deinit(&multipart->parts[i].text);
        multipart->length = 0;
}
