#include "net/grpc/frame.h"

#include <errno.h>

enum { HEAD = 5 }; /* whether it is compressed, and its length */

size_t grpc_frame_length(const Buffer *input) {
        const unsigned char *head = (const unsigned char *)buffer_data(input);

        if (buffer_length(input) < HEAD)
                return 0;
        return (size_t)head[1] << 24 | (size_t)head[2] << 16 | (size_t)head[3] << 8 | head[4];
}

int grpc_frame_next(const Buffer *input, Slice *ret) {
        const unsigned char *head = (const unsigned char *)buffer_data(input);
        size_t length;

        if (buffer_length(input) < HEAD)
                return 0;
        if (head[0] != 0)
                return -EBADMSG;
        length = grpc_frame_length(input);
        if (length > GRPC_MESSAGE_MAX)
                return -EMSGSIZE;
        if (buffer_length(input) - HEAD < length)
                return 0;
        *ret = (Slice){buffer_data(input) + HEAD, length};
        return 1;
}

void grpc_frame_done(Buffer *input, Slice message) {
        buffer_consume(input, HEAD + message.length);
}

int grpc_frame_append(Buffer *to, Slice message) {
        const char head[HEAD] = {0, (char)(message.length >> 24), (char)(message.length >> 16),
                                 (char)(message.length >> 8), (char)message.length};
        char *room = message.length <= GRPC_MESSAGE_MAX ? buffer_reserve(to, HEAD + message.length) : NULL;

        if (!room)
                return message.length <= GRPC_MESSAGE_MAX ? -ENOMEM : -EMSGSIZE;
        memcpy(room, head, HEAD);
        if (message.length > 0)
                memcpy(room + HEAD, message.data, message.length);
        buffer_commit(to, HEAD + message.length);
        return 0;
}

int grpc_text_encode(Buffer *to, const char *text) {
        for (; *text; text++) {
                unsigned char c = (unsigned char)*text;

                if (c < ' ' || c > '~' || c == '%')
                        (void)buffer_printf(to, "%%%02X", c);
                else
                        (void)buffer_append_byte(to, *text);
        }
        return buffer_failed(to);
}
