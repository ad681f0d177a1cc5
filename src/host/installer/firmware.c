/* Reads efivarfs directly, and leaves all changes to efibootmgr. */
#include "host/installer/firmware.h"

#include <errno.h>

#include "base/utf16.h"
#include "os/file.h"
#include "os/run-program.h"

#define LABEL "Faering"
#define BOOTED "/sys/firmware/efi/efivars/LoaderDevicePartUUID-4a67b082-0a4c-41cf-b6c7-440b29bb8c4f"

int firmware_read_booted(Buffer *uuid, Error *error) {
        _cleanup_buffer_ Buffer variable = BUFFER_INIT;
        int r = file_read(BOOTED, FILE_SMALL_MAX, &variable, NULL);

        if (r == -ENOENT)
                return 0;
        if (r < 0)
                return error_set_errno(error, r, "cannot tell which disk holds the installer: " BOOTED);
        buffer_consume(&variable, sizeof(uint32_t)); /* the attributes */
        return utf16_decode_file(buffer_text(&variable), uuid, error);
}

/* "Boot0003* Faering", a tab, and the device. An inactive entry has a blank for the star. */
int firmware_find_entries(Slice listing, StringList *numbers) {
        const size_t label_at = strlen("Boot0003* ");
        Slice line, head;

        while (slice_split(&listing, '\n', &line)) {
                if (!slice_split(&line, '\t', &head) || head.length != label_at + strlen(LABEL) ||
                    memcmp(head.data, "Boot", 4) != 0 || memcmp(head.data + label_at, LABEL, strlen(LABEL)) != 0)
                        continue;
                if (string_list_add_slice(numbers, (Slice){head.data + 4, 4}) < 0)
                        return -ENOMEM;
        }
        return 0;
}

int firmware_remove_entries(Error *error) {
        _cleanup_buffer_ Buffer listing = BUFFER_INIT;
        _cleanup_string_list_ StringList numbers = {0};
        int r = run_program_output((const char *[]){"efibootmgr", NULL}, slice_from(""), FILE_SMALL_MAX, &listing,
                                   error);

        if (r < 0)
                return r;
        r = firmware_find_entries(buffer_text(&listing), &numbers);
        for (size_t i = 0; i < numbers.length && r >= 0; i++) {
                const char *argv[] = {"efibootmgr", "--quiet", "--bootnum", numbers.items[i], "--delete-bootnum", NULL};

                r = run_program(argv, slice_from(""), error);
        }
        return r;
}

int firmware_add_entry(const char *disk, Error *error) {
        return run_program((const char *[]){"efibootmgr", "--quiet", "--create", "--disk", disk, "--part", "1",
                                            "--label", LABEL, "--loader", FIRMWARE_LOADER, NULL},
                           slice_from(""), error);
}
