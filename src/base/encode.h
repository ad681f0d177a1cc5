#pragma once
/* Text encodings of bytes: hexadecimal, base64, UTF-8. */
#include "base/buffer.h"
#include "base/error.h"
#include "base/str.h"

/* Lower-case digits, appended. */
int encode_hex(Buffer *buffer, const void *bytes, size_t length);

/* Hexadecimal digits of either case to bytes, appended. -EINVAL; the buffer then stays as it was. */
int decode_hex(Buffer *buffer, Slice text);

typedef enum Base64Alphabet {
        BASE64_STANDARD, /* RFC 4648 section 4, with padding */
        BASE64_URL,      /* section 5, without padding */
} Base64Alphabet;

int encode_base64(Buffer *buffer, Base64Alphabet alphabet, const void *bytes, size_t length);

/* Strict: no other characters than line ends, padding right (for BASE64_URL: optional). -EINVAL; the buffer then stays
 * as it was. */
int decode_base64(Buffer *buffer, Base64Alphabet alphabet, Slice text);

/* Length (1 to 4) of the valid UTF-8 sequence at the front, or 0: not shortest form, surrogate, above U+10FFFF, cut. */
size_t utf8_sequence_length(const char *bytes, size_t length);
bool utf8_is_valid(Slice text);

/* The first letter of a text that is not empty, for a terminal: "?" for an invalid byte, and a blank for a control character.
 * *ret_length is the number of bytes that it stands for. */
Slice utf8_take_printable(Slice text, size_t *ret_length);

/* ---- text files as editors save them ---- */

/* The text behind UTF-8's byte order mark, if it has one. */
Slice text_skip_mark(Slice text);

/* -EINVAL with `error`: the file is UTF-16, as its byte order mark or its first two characters show. */
int text_refuse_utf16(Slice file, Error *error);

/* Appends the file without a byte order mark, and with LF for each CRLF or lone CR. -EINVAL: UTF-16, or a NUL. */
int text_normalize(Slice file, Buffer *to, Error *error);

/* Appends the text as one word of /bin/sh, whatever is in it. */
int shell_quote(Slice text, Buffer *to);

/* The same, but a word that needs no quotes gets none. It is for commands that people read. */
int shell_quote_if_needed(const char *word, Buffer *to);
