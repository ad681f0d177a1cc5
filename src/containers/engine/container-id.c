/* glibc takes a host name of only decimal digits for a faulty address, and does not look it up. So Docker has no such ID. */
#include "containers/engine/container-id.h"

#include <string.h>

enum { HOST_NAME_LENGTH = 12 };

void container_id_form(const uint8_t secret[static CONTAINER_ID_LENGTH / 2], char id[static CONTAINER_ID_LENGTH + 1]) {
        static const char digits[] = "0123456789abcdef";

        for (size_t i = 0; i < CONTAINER_ID_LENGTH / 2; i++) {
                id[2 * i] = digits[secret[i] >> 4];
                id[2 * i + 1] = digits[secret[i] & 15];
        }
        id[CONTAINER_ID_LENGTH] = '\0';
        if (strspn(id, "0123456789") >= HOST_NAME_LENGTH)
                id[0] = "abcdef"[secret[0] % 6];
}
