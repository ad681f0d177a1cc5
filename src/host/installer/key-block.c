/* A block has headers, and then the same Base64 as OpenSSH's line. The key's type stands only inside of that. */
#include "host/installer/key-block.h"

#include <errno.h>
#include <strings.h>

#include "base/encode.h"
#include "base/text.h"
#include "host/boot/config/logins.h"

#define COMMENT "Comment:"

/* A backslash at the end of a header's line continues it on the next. */
static void take_header(Slice line, Slice *rest, Buffer *header) {
        while (line.length > 0 && line.data[line.length - 1] == '\\') {
                (void)buffer_append(header, line.data, line.length - 1);
                if (!slice_split(rest, '\n', &line))
                        return;
        }
        (void)buffer_append(header, line.data, line.length);
}

static void append_comment(Slice header, Buffer *to) {
        Slice value;

        if (header.length < strlen(COMMENT) || strncasecmp(header.data, COMMENT, strlen(COMMENT)) != 0)
                return;
        value = slice_trim((Slice){header.data + strlen(COMMENT), header.length - strlen(COMMENT)});
        if (value.length >= 2 && value.data[0] == '"' && value.data[value.length - 1] == '"')
                value = (Slice){value.data + 1, value.length - 2};
        if (value.length > 0)
                (void)buffer_printf(to, " %.*s", (int)value.length, value.data);
}

/* The key begins with the length of its type in four bytes. The result is empty if no type follows. */
static Slice type_of(Slice key) {
        if (key.length < 4 || memcmp(key.data, "\0\0\0", 3) != 0 || (uint8_t)key.data[3] > key.length - 4)
                return slice_from("");
        return (Slice){key.data + 4, (uint8_t)key.data[3]};
}

int key_block_convert(Slice lines, Buffer *to, Error *error) {
        _cleanup_buffer_ Buffer encoded = BUFFER_INIT, comment = BUFFER_INIT, key = BUFFER_INIT;
        Slice line, type;
        int r;

        while (slice_split(&lines, '\n', &line)) {
                _cleanup_buffer_ Buffer header = BUFFER_INIT;

                line = slice_trim(line);
                if (!memchr(line.data, ':', line.length)) {
                        (void)buffer_append(&encoded, line.data, line.length);
                        continue;
                }
                take_header(line, &lines, &header);
                append_comment(buffer_text(&header), &comment);
        }
        if (buffer_failed(&encoded))
                return -ENOMEM;
        r = decode_base64(&key, BASE64_STANDARD, buffer_text(&encoded));
        type = type_of(buffer_text(&key));
        if (r < 0 || !ssh_key_starts(type))
                return error_set(error, -EINVAL, "the key is damaged or incomplete; save it again");
        return buffer_printf(to, "%.*s %s%s", (int)type.length, type.data, text_of(&encoded), text_of(&comment));
}
