#pragma once
/* What gRPC adds to HTTP/2: messages with their lengths before them, and texts in headers. Pure. */
#include "base/buffer.h"

enum { GRPC_MESSAGE_MAX = 16 * 1024 * 1024 };

/* The first message of what came; borrowed until grpc_frame_done(). 1: *ret is it; 0: it has yet to come; -EMSGSIZE: it is longer than
 * GRPC_MESSAGE_MAX; -EBADMSG: it is compressed, which nobody asked for. */
int grpc_frame_next(const Buffer *input, Slice *ret);
void grpc_frame_done(Buffer *input, Slice message);

/* The length that the first message announces, which may be before it has come; 0 until its head is there. */
size_t grpc_frame_length(const Buffer *input);

int grpc_frame_append(Buffer *to, Slice message);

/* "grpc-message": bytes that are not printable ASCII, and '%', become %XX. */
int grpc_text_encode(Buffer *to, const char *text);
