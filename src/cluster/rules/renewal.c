/* The following side of a renewal. Machines of version 0.2.0 follow the same keys with their own program. */
#include "cluster/rules/renewal.h"

#include <openssl/sha.h>

#include "base/encode.h"
#include "base/secret.h"
#include "cluster/rules/keeper-internal.h"
#include "cluster/rules/keys.h"
#include "cluster/rules/machine.h"
#include "cluster/rules/renewal-internal.h"

int renewal_describe(const char *trusted, const char *certificate, Buffer *ret) {
        unsigned char digest[SHA256_DIGEST_LENGTH];

        (void)SHA256((const unsigned char *)trusted, strlen(trusted), digest);
        (void)encode_hex(ret, digest, sizeof(digest));
        (void)buffer_printf(ret, "\n%s", certificate);
        return buffer_failed(ret);
}

/* Keys of an attempt that was cut short live on for some minutes, in which the machine may have got another address. */
static bool is_for(const Self *self, const char *certificate) {
        char key[KEY_DIGEST_MAX];
        Identity identity;

        return identity_read(slice_from(certificate), &identity, NULL) >= 0 &&
               authority_key_digest(slice_from(certificate), key, NULL) >= 0 && str_equals(key, self->own.key) &&
               str_equals(identity.address, self->identity.address);
}

/* The roster comes before the CA's key: the join port gives that key to every voter in it. */
static int take_key(System *system, Self *self, const char *certificate, const char *sealed, Buffer *ret,
                    Error *error) {
        const unsigned generation = authority_generation_of(slice_from(certificate));
        int r = self->roster.generation == generation ? 0 : keeper_copy_roster(system, self, generation, error);

        if (r < 0)
                return r;
        return authority_unseal(slice_from(certificate), slice_from(self->key), slice_from(sealed), ret, error);
}

static int take_step(System *system, const Keys *board, Error *error) {
        const char *trust = keys_value(board, RENEWAL_KEY, "trust"), *certificate, *sealed;
        _cleanup_buffer_ Buffer said = BUFFER_INIT;
        _cleanup_secret_ Buffer key = BUFFER_INIT;
        _cleanup_self_ Self self = {0};
        int r = self_read(system, &self, error);

        if (r < 0)
                return r;
        certificate = keys_value(board, RENEWAL_KEY "/certificates", self.own.name);
        sealed = keys_value(board, RENEWAL_KEY "/keys", self.own.name);
        if (!is_for(&self, certificate)) { /* the key is written first, and is sealed for that certificate */
                certificate = self.certificate;
                sealed = "";
        }
        if (!authority_trusts(slice_from(trust), slice_from(certificate)))
                return 0; /* the renewal has gone on without this machine, whose keeper catches up */
        r = *sealed ? take_key(system, &self, certificate, sealed, &key, error) : 0;
        if (r < 0)
                return r;
        r = machine_replace_certificates(system, &self, trust, *sealed ? text_of(&key) : NULL, certificate, error);
        if (r < 0)
                return r;
        r = renewal_describe(trust, certificate, &said);
        if (r < 0 || str_equals(keys_value(board, RENEWAL_KEY "/machines", self.own.name), text_of(&said)))
                return r;
        return system_set(system, STORE_HERE, key_in(RENEWAL_KEY "/machines", self.own.name).text, text_of(&said),
                          BOARD_SECONDS, error);
}

int renewal_follow(System *system, Error *error) {
        _cleanup_keys_ Keys board = {0};
        int r = system_get(system, STORE_HERE, RENEWAL_KEY, READ_QUORUM, &board, error);

        if (r < 0) /* the store may be away for a moment: its members change certificates, too */
                return board_is_away(r) ? 1 : r;
        if (!*keys_value(&board, RENEWAL_KEY, "trust"))
                return 0;
        r = take_step(system, &board, error);
        return r >= 0 || (board_is_away(r) && system_has(system, MACHINE_CERTIFICATE)) ? 1 : r;
}
