/* The first digits of a key's ID and the number of a slot make the offset of its byte. */
#include "cli/gate/service/slots.h"

#include <fcntl.h>
#include <stdio.h>

enum { ID_DIGITS = 14, HEXADECIMAL = 16 };

static int set_lock(int file, const char *id, unsigned slot, short type) {
        struct flock lock = {.l_type = type, .l_whence = SEEK_SET, .l_len = 1};
        char offset[ID_DIGITS + sizeof("ffffffff")];

        (void)snprintf(offset, sizeof(offset), "%.*s%x", ID_DIGITS, id, slot);
        lock.l_start = strtoll(offset, NULL, HEXADECIMAL);
        return fcntl(file, F_OFD_SETLK, &lock);
}

bool slot_try(int file, const char id[static DEPLOY_KEY_ID_TEXT], unsigned slot) {
        return set_lock(file, id, slot, F_WRLCK) == 0;
}

void slot_release(int file, const char id[static DEPLOY_KEY_ID_TEXT], unsigned slot) {
        (void)set_lock(file, id, slot, F_UNLCK);
}
