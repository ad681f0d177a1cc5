#include "cluster/invitation/token.h"

#include <assert.h>
#include <errno.h>
#include <openssl/sha.h>
#include <stdio.h>

#include "base/crc32c.h"
#include "base/encode.h"
#include "base/version.h"

#define PREFIX "FJ1-"

enum { PREFIX_LENGTH = 4, PART_DIGITS = 2 * TOKEN_PART, CHECK_DIGITS = 4 };

static uint16_t checksum(const Token *token) {
        uint32_t sum = crc32c(crc32c(0, token->authority, TOKEN_PART), token->secret, TOKEN_PART);

        return (uint16_t)(sum ^ sum >> 16);
}

static char *put_hex(char *to, const uint8_t *bytes, size_t length) {
        for (size_t i = 0; i < length; i++)
                to += sprintf(to, "%02x", bytes[i]);
        return to;
}

void token_format(const Token *token, char text[static TOKEN_TEXT_MAX]) {
        char *end = put_hex(text + sprintf(text, PREFIX), token->authority, TOKEN_PART);

        *end++ = '-';
        end = put_hex(end, token->secret, TOKEN_PART);
        (void)sprintf(end, "%04x", checksum(token));
}

static int read_hex(const char *digits, uint8_t *bytes, size_t length) {
        _cleanup_buffer_ Buffer read = BUFFER_INIT;
        int r = decode_hex(&read, (Slice){digits, 2 * length});

        if (r >= 0)
                memcpy(bytes, buffer_data(&read), length);
        return r;
}

int token_parse(const char *text, Token *ret, Error *error) {
        size_t length = strlen(text), whole = TOKEN_TEXT_MAX - 1;
        uint8_t check[CHECK_DIGITS / 2];
        const char *secret;
        Token token;
        int r;

        if (length > 2 && str_starts_with(text, "FJ") && text[2] > '1' && text[2] <= '9')
                return error_set(
                        error, -EINVAL,
                        "the token was made by a later version of Faering than this one, %s: update this machine first",
                        FAERING_VERSION);
        if (strncmp(text, PREFIX, min_of(length, (size_t)PREFIX_LENGTH)) != 0 || length == 0)
                return error_set(error, -EINVAL,
                                 "that is not a token: a token begins with " PREFIX ". \"faering cluster token\" on a "
                                 "machine of the cluster prints one");
        if (length != whole)
                return error_set(error, -EINVAL, "the token has %zu characters instead of %zu: copy all of it", length,
                                 whole);
        secret = text + PREFIX_LENGTH + PART_DIGITS + 1;
        r = read_hex(text + PREFIX_LENGTH, token.authority, TOKEN_PART);
        if (r >= 0 && secret[-1] != '-')
                r = -EINVAL;
        if (r >= 0)
                r = read_hex(secret, token.secret, TOKEN_PART);
        if (r >= 0)
                r = read_hex(secret + PART_DIGITS, check, sizeof(check));
        if (r == -ENOMEM)
                return r;
        if (r < 0 || (check[0] << 8 | check[1]) != checksum(&token))
                return error_set(error, -EINVAL, "the token has a typing mistake: copy it again");
        *ret = token;
        return 0;
}

void token_hash(const uint8_t secret[static TOKEN_PART], char hash[static TOKEN_HASH_MAX]) {
        uint8_t digest[SHA256_DIGEST_LENGTH];

        _Static_assert(TOKEN_HASH_MAX == 2 * SHA256_DIGEST_LENGTH + 1, "room for all digits");
        (void)SHA256(secret, TOKEN_PART, digest);
        (void)put_hex(hash, digest, sizeof(digest));
}

void token_derive(const uint8_t secret[static TOKEN_PART], const char *purpose, uint8_t ret[static TOKEN_DERIVED]) {
        char text[64 + TOKEN_PART];
        int length = snprintf(text, 64, "faering founding %s:", purpose);

        _Static_assert(TOKEN_DERIVED == SHA256_DIGEST_LENGTH, "room for the digest");
        assert(length > 0 && length < 64);
        /* A secret of a fixed length at the end, and random: nothing can be appended or guessed. */
        memcpy(text + length, secret, TOKEN_PART);
        (void)SHA256((const uint8_t *)text, (size_t)length + TOKEN_PART, ret);
        explicit_bzero(text, sizeof(text));
}

Token token_found(const uint8_t secret[static TOKEN_PART]) {
        uint8_t mark[TOKEN_DERIVED];
        Token token;

        token_derive(secret, "token", mark);
        memcpy(token.authority, mark, TOKEN_PART);
        memcpy(token.secret, secret, TOKEN_PART);
        return token;
}

bool token_is_founding(const Token *token) {
        const Token founding = token_found(token->secret);

        return memcmp(founding.authority, token->authority, TOKEN_PART) == 0;
}
