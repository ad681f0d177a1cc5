/*
 * authority.h in plain text. A key pair is a number, and only this file turns it into these lines:
 *
 *   secret KEY
 *   request KEY
 *   ca KEY GENERATION NAME
 *   certificate KEY ISSUER GENERATION ROLE NAME ADDRESS HOST
 *   sealed KEY HEXADECIMAL
 *
 * So the rules can sign and unseal only with keys that they were given.
 */
#include "base/encode.h"
#include "base/siphash.h"
#include "world.h"

enum { WORDS_MAX = 8, DERIVED_KEYS = 1 << 20 }; /* CAs of founding tokens have the numbers from DERIVED_KEYS on */

typedef struct Words {
        Slice word[WORDS_MAX];
        size_t count;
} Words;

/* Cuts lines off `rest` up to the next one of that kind. */
static bool next_line(Slice *rest, const char *kind, size_t count, Words *ret) {
        Slice line;

        while (rest->data && slice_split(rest, '\n', &line)) {
                ret->count = 0;
                while (ret->count < WORDS_MAX && slice_split(&line, ' ', &ret->word[ret->count]))
                        ret->count++;
                if (ret->count == count && slice_equals(ret->word[0], slice_from(kind)))
                        return true;
        }
        return false;
}

static unsigned number(Slice word) {
        uint64_t value = 0;

        (void)str_parse_u64(word, UINT32_MAX, &value);
        return (unsigned)value;
}

static void copy_word(char *to, size_t size, Slice word) {
        memset(to, 0, size);
        memcpy(to, word.data, min_of(word.length, size - 1));
}

static unsigned read_key(Slice from, const char *kind) {
        Words words;

        return next_line(&from, kind, 2, &words) ? number(words.word[1]) : 0;
}

static bool next_authority(Slice *rest, Words *ret) {
        return next_line(rest, "ca", 4, ret);
}

static bool find_authority(Slice trusted, unsigned key, Words *ret) {
        while (next_authority(&trusted, ret))
                if (number(ret->word[1]) == key)
                        return true;
        return false;
}

static Certificate read_certificate(Slice from) {
        Certificate read = {0};
        Words words;

        if (!next_line(&from, "certificate", WORDS_MAX, &words))
                return read;
        read = (Certificate){
                number(words.word[1]), number(words.word[2]), number(words.word[3]), {.role = number(words.word[4])}};
        copy_word(read.identity.name, sizeof(read.identity.name), words.word[5]);
        copy_word(read.identity.address, sizeof(read.identity.address), words.word[6]);
        copy_word(read.identity.host, sizeof(read.identity.host), words.word[7]);
        return read;
}

static int no_certificate(Error *error) {
        return error_set(error, -EINVAL, "that is not a certificate");
}

static unsigned key_pair_new(void) {
        assert(world.key_pair_count + 1 < KEY_PAIRS_MAX);
        world.key_pairs[++world.key_pair_count].made = world.now;
        return world.key_pair_count;
}

/* ---- for the model ---- */

Certificate certificate_parse(const char *from) {
        return read_certificate(slice_from(from ?: ""));
}

unsigned secret_parse(const char *from) {
        return read_key(slice_from(from ?: ""), "secret");
}

Credentials credentials_parse(const char *trusted, const char *certificate, const char *key) {
        Credentials credentials = {.shown = certificate_parse(certificate)};
        Slice rest = slice_from(trusted ?: "");
        Words words;

        if (credentials.shown.key != secret_parse(key))
                credentials.shown = (Certificate){0};
        while (credentials.trusted_count < TRUSTED_MAX && next_authority(&rest, &words))
                credentials.trusted[credentials.trusted_count++] = number(words.word[1]);
        return credentials;
}

bool credentials_trust(const Credentials *credentials, unsigned issuer) {
        for (size_t i = 0; i < credentials->trusted_count; i++)
                if (credentials->trusted[i] == issuer)
                        return true;
        return false;
}

/* ---- CAs ---- */

static int write_authority(unsigned key, const char *name, unsigned generation, Buffer *ret_certificate,
                           Buffer *ret_key) {
        (void)buffer_printf(ret_certificate, "ca %u %u %s\n", key, generation, name);
        return buffer_printf(ret_key, "secret %u\n", key);
}

int authority_make(const char *name, unsigned generation, Buffer *ret_certificate, Buffer *ret_key, Error *error) {
        (void)error;
        return write_authority(key_pair_new(), name, generation, ret_certificate, ret_key);
}

static unsigned derive_key(const uint8_t secret[static TOKEN_PART]) {
        return DERIVED_KEYS + (unsigned)(siphash24(secret, TOKEN_PART, (SipKey){0}) % DERIVED_KEYS);
}

int authority_derive(const uint8_t secret[static TOKEN_PART], Buffer *ret_certificate, Buffer *ret_key, Error *error) {
        (void)error;
        return write_authority(derive_key(secret), text("%08x", derive_key(secret)), 0, ret_certificate, ret_key);
}

bool authority_is_derived(Slice trusted, const uint8_t secret[static TOKEN_PART]) {
        Words words;

        return find_authority(trusted, derive_key(secret), &words);
}

bool authority_is_provisional(Slice trusted) {
        Words words;

        while (next_authority(&trusted, &words))
                if (number(words.word[1]) >= DERIVED_KEYS)
                        return true;
        return false;
}

Generations authority_generations(Slice trusted) {
        Generations all = {0};
        Words words;

        for (; next_authority(&trusted, &words); all.count++) {
                unsigned generation = number(words.word[2]);

                all.lowest = all.count == 0 ? generation : min_of(all.lowest, generation);
                all.highest = max_of(all.highest, generation);
        }
        return all;
}

bool authority_trusts(Slice trusted, Slice certificate) {
        Words words;

        return find_authority(trusted, read_certificate(certificate).issuer, &words);
}

bool authority_has_key(Slice trusted, Slice key) {
        Words words;

        return find_authority(trusted, read_key(key, "secret"), &words);
}

int authority_read_name(Slice certificate, char ret[static MACHINE_NAME_MAX + 1], Error *error) {
        Words words;

        if (!next_authority(&certificate, &words))
                return no_certificate(error);
        copy_word(ret, MACHINE_NAME_MAX + 1, words.word[3]);
        return 0;
}

int authority_fingerprint(Slice certificate, uint8_t ret[static TOKEN_PART], Error *error) {
        Words words;

        if (!next_authority(&certificate, &words))
                return no_certificate(error);
        copy_word((char *)ret, TOKEN_PART, words.word[1]);
        return 0;
}

int authority_pick(Slice from, const uint8_t fingerprint[static TOKEN_PART], Buffer *ret_certificate) {
        uint8_t found[TOKEN_PART];
        Words words;

        if (authority_fingerprint(from, found, NULL) < 0 || memcmp(found, fingerprint, TOKEN_PART) != 0 ||
            !next_authority(&from, &words))
                return -EPERM;
        return buffer_printf(ret_certificate, "ca %u %u %.*s\n", number(words.word[1]), number(words.word[2]),
                             (int)words.word[3].length, words.word[3].data);
}

/* ---- certificates ---- */

int authority_make_request(Buffer *ret_request, Buffer *ret_key, Error *error) {
        unsigned key = key_pair_new();

        (void)error;
        (void)buffer_printf(ret_request, "request %u\n", key);
        return buffer_printf(ret_key, "secret %u\n", key);
}

static int sign(const Authority *authority, unsigned key, const Identity *identity, Buffer *ret_certificate,
                Error *error) {
        char usual[MACHINE_ADDRESS_MAX];
        Words issuer;

        if (key == 0)
                return error_set(error, -EINVAL, "there is no key to sign");
        if (!find_authority(authority->certificate, read_key(authority->key, "secret"), &issuer))
                return error_set(error, -EINVAL, "the CA's key does not belong to its certificate");
        if (machine_name_check(identity->name, error) < 0 ||
            (identity->role != MACHINE_CLIENT && machine_address_check(identity->address, usual, error) < 0))
                return -EINVAL;
        return buffer_printf(ret_certificate, "certificate %u %u %u %u %s %s %s\n", key, number(issuer.word[1]),
                             number(issuer.word[2]), (unsigned)identity->role, identity->name, identity->address,
                             machine_host_is_valid(identity->host) ? identity->host : "");
}

int authority_sign(const Authority *authority, Slice request, const Identity *identity, Usec lifetime,
                   Buffer *ret_certificate, Error *error) {
        (void)lifetime;
        return sign(authority, read_key(request, "request"), identity, ret_certificate, error);
}

int authority_sign_again(const Authority *authority, Slice earlier, const Identity *identity, Buffer *ret_certificate,
                         Error *error) {
        check_handover(read_certificate(earlier).key, read_key(authority->key, "secret"));
        return sign(authority, read_certificate(earlier).key, identity, ret_certificate, error);
}

int identity_read(Slice certificate, Identity *ret, Error *error) {
        const Certificate read = read_certificate(certificate);

        if (read.key == 0)
                return no_certificate(error);
        *ret = read.identity;
        return 0;
}

unsigned authority_generation_of(Slice certificate) {
        return read_certificate(certificate).generation;
}

int authority_key_digest(Slice certificate, char ret[static KEY_DIGEST_MAX], Error *error) {
        const unsigned key = read_certificate(certificate).key;

        if (key == 0)
                return no_certificate(error);
        (void)snprintf(ret, KEY_DIGEST_MAX, "%064u", key);
        return 0;
}

/* ---- what a machine's key does ---- */

int authority_seal(Slice certificate, Slice secret, Buffer *ret_sealed, Error *error) {
        const unsigned key = read_certificate(certificate).key;

        if (key == 0)
                return no_certificate(error);
        check_handover(key, read_key(secret, "secret"));
        (void)buffer_printf(ret_sealed, "sealed %u ", key);
        (void)encode_hex(ret_sealed, secret.data, secret.length);
        return buffer_append_byte(ret_sealed, '\n');
}

int authority_unseal(Slice certificate, Slice key, Slice sealed, Buffer *ret_text, Error *error) {
        Words words;

        if (!next_line(&sealed, "sealed", 3, &words) || number(words.word[1]) != read_key(key, "secret") ||
            number(words.word[1]) != read_certificate(certificate).key || decode_hex(ret_text, words.word[2]) < 0)
                return error_set(error, -EINVAL, "cannot decrypt the CA's key");
        return 0;
}

static uint64_t signature_of(unsigned key, Slice signed_text) {
        return siphash24(signed_text.data, signed_text.length, (SipKey){key, 0});
}

int authority_sign_text(Slice key, Slice signed_text, Buffer *ret_signature, Error *error) {
        if (read_key(key, "secret") == 0)
                return error_set(error, -EINVAL, "the key cannot be read");
        return buffer_printf(ret_signature, "%016" PRIx64, signature_of(read_key(key, "secret"), signed_text));
}

bool authority_verify_text(Slice certificate, Slice signed_text, Slice signature) {
        const unsigned key = read_certificate(certificate).key;
        char expected[U64_DIGITS];

        (void)snprintf(expected, sizeof(expected), "%016" PRIx64, signature_of(key, signed_text));
        return key != 0 && slice_equals(signature, slice_from(expected));
}
