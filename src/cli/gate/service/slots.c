/*
 * The first digits of a key's ID and the number of a slot make the offset of its byte. Above all slots, each key has a
 * range in which a waiting command locks the millisecond of its arrival. So it can ask whether any has come earlier.
 */
#include "cli/gate/service/slots.h"

#include <fcntl.h>
#include <stdio.h>

#include "base/text.h"

#define LINES_START ((off_t)1 << 62)
#define LINE_LENGTH ((off_t)1 << 38) /* milliseconds: eight years since the boot */

enum { ID_DIGITS = 14, LINE_DIGITS = 6, HEXADECIMAL = 16, SAME_MOMENT_MAX = 1000 };

static int lock_byte(int file, off_t offset, short type) {
        return fcntl(file, F_OFD_SETLK,
                     &(struct flock){.l_type = type, .l_whence = SEEK_SET, .l_start = offset, .l_len = 1});
}

static int set_lock(int file, const char *id, unsigned slot, short type) {
        char offset[ID_DIGITS + sizeof("ffffffff")];

        (void)snprintf(offset, sizeof(offset), "%.*s%x", ID_DIGITS, id, slot);
        return lock_byte(file, strtoll(offset, NULL, HEXADECIMAL), type);
}

SlotLine slot_line_join(int file, const char id[static DEPLOY_KEY_ID_TEXT], Usec now) {
        char digits[LINE_DIGITS + 1];
        SlotLine line;

        text_copy(digits, sizeof(digits), id);
        line.first = LINES_START + strtoll(digits, NULL, HEXADECIMAL) * LINE_LENGTH;
        line.own = line.first + 1 + (off_t)(now / USEC_PER_MSEC) % (LINE_LENGTH - SAME_MOMENT_MAX - 1);
        for (unsigned tries = 0; tries < SAME_MOMENT_MAX && lock_byte(file, line.own, F_WRLCK) < 0; tries++)
                line.own++;
        return line;
}

bool slot_line_is_first(int file, SlotLine line) {
        struct flock earlier = {
                .l_type = F_WRLCK, .l_whence = SEEK_SET, .l_start = line.first, .l_len = line.own - line.first};

        return fcntl(file, F_OFD_GETLK, &earlier) < 0 || earlier.l_type == F_UNLCK;
}

void slot_line_leave(int file, SlotLine line) {
        (void)lock_byte(file, line.own, F_UNLCK);
}

bool slot_try(int file, const char id[static DEPLOY_KEY_ID_TEXT], unsigned slot) {
        return set_lock(file, id, slot, F_WRLCK) == 0;
}

void slot_release(int file, const char id[static DEPLOY_KEY_ID_TEXT], unsigned slot) {
        (void)set_lock(file, id, slot, F_UNLCK);
}
