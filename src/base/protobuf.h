#pragma once
/*
 * Messages of protocol buffers, field by field: what a number means is for the caller to know. Fields that are not known are passed over,
 * and those that are not there are zero or empty, as the encoding has it. Pure.
 */
#include "base/buffer.h"
#include "base/clock.h"

typedef struct ProtoField {
        unsigned number;
        bool is_bytes;  /* a text, bytes or a message */
        uint64_t value; /* of others */
        Slice bytes;    /* in the message that was read */
} ProtoField;

/* Takes the next field off `rest`. 1: *ret is it; 0: there is none; -EBADMSG: the message is broken. */
int proto_next(Slice *rest, ProtoField *ret);

/* One entry of a map whose keys and values are texts or bytes. -EBADMSG. */
int proto_read_pair(Slice entry, Slice *ret_key, Slice *ret_value);

/* These append to a message; a failure is kept by the buffer. */
void proto_add_number(Buffer *to, unsigned field, uint64_t value);
void proto_add_bytes(Buffer *to, unsigned field, Slice bytes);
void proto_add_text(Buffer *to, unsigned field, const char *text); /* none when empty */
void proto_add_pair(Buffer *to, unsigned field, const char *key, const char *value);
void proto_add_time(Buffer *to, unsigned field, WallUsec at); /* google.protobuf.Timestamp */
