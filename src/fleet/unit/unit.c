/* The digest itself, and not through EVP: what that loads for it would be a quarter of a daemon's memory. */
#define OPENSSL_SUPPRESS_DEPRECATED

#include "fleet/unit/unit.h"

#include <errno.h>
#include <openssl/sha.h>

#include "base/encode.h"

int unit_hash(const UnitFile *file, UnitHash *ret) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        SHA_CTX context;
        int r = unitfile_write(file, &text);

        if (r < 0)
                return r;
        if (SHA1_Init(&context) != 1 || SHA1_Update(&context, buffer_length(&text) ? buffer_data(&text) : "", buffer_length(&text)) != 1 ||
            SHA1_Final(ret->bytes, &context) != 1)
                return -EIO;
        return 0;
}

void unit_hash_to_hex(const UnitHash *hash, char ret[UNIT_HASH_HEX_SIZE]) {
        static const char digits[] = "0123456789abcdef";

        for (size_t i = 0; i < UNIT_HASH_SIZE; i++) {
                ret[2 * i] = digits[hash->bytes[i] >> 4];
                ret[2 * i + 1] = digits[hash->bytes[i] & 15];
        }
        ret[UNIT_HASH_HEX_SIZE - 1] = '\0';
}

int unit_hash_from_hex(Slice text, UnitHash *ret) {
        _cleanup_buffer_ Buffer bytes = BUFFER_INIT;
        int r;

        if (text.length != 2 * UNIT_HASH_SIZE)
                return -EINVAL;
        r = decode_hex(&bytes, text);
        if (r < 0)
                return r;
        memcpy(ret->bytes, buffer_data(&bytes), UNIT_HASH_SIZE);
        return 0;
}

static const char *const state_names[] = {"inactive", "loaded", "launched"};

const char *unit_state_to_string(UnitState state) {
        return state_names[state];
}

int unit_state_from_string(const char *text, UnitState *ret, Error *error) {
        for (size_t i = 0; i < ARRAY_SIZE(state_names); i++)
                if (str_equals(text, state_names[i])) {
                        *ret = (UnitState)i;
                        return 0;
                }
        return error_set(error, -EINVAL, "invalid value \"%s\" for JobState", text);
}

bool machine_id_matches(const char *machine_id, const char *wanted) {
        return str_equals(machine_id, wanted) ||
               (strlen(wanted) == MACHINE_ID_SHORT && strncmp(machine_id, wanted, MACHINE_ID_SHORT) == 0);
}

int unit_name_mangle(const char *argument, char **ret, Error *error) {
        static const char *const types[] = {".service", ".socket", ".timer",    ".path",
                                            ".device",  ".mount",  ".automount"};
        size_t length = strlen(argument);
        const char *start;
        char *name;

        while (length > 0 && argument[length - 1] == '/')
                length--;
        start = length ? memrchr(argument, '/', length) : NULL;
        start = start ? start + 1 : argument;
        length -= (size_t)(start - argument);
        if (length == 0)
                return error_set(error, -EINVAL, "\"%s\" is not a unit name", argument);
        name = slice_dup((Slice){start, length});
        if (!name)
                return -ENOMEM;
        for (size_t i = 0; i < ARRAY_SIZE(types); i++)
                if (str_ends_with(name, types[i])) {
                        *ret = name;
                        return 0;
                }
        *ret = str_printf("%s.service", name);
        free(name);
        return *ret ? 0 : -ENOMEM;
}

const char *unit_description(const UnitFile *file) {
        const UnitOption *option = unitfile_next(file, "Unit", "Description", NULL);

        return option ? option->value : "";
}

bool unit_is_oneshot(const UnitFile *file) {
        const UnitOption *type = NULL;
        bool oneshot = false;

        while ((type = unitfile_next(file, "Service", "Type", type)))
                oneshot = str_equals(type->value, "oneshot");
        return oneshot;
}
