/* Each obstacle is worded for a person, with its cure. docs/decisions/mirror.md says why each is one. */
#include "fleet/pair/local/offer.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <stdio.h>
#include <sys/sysmacros.h>
#include <sys/utsname.h>
#include <sys/vfs.h>

#include "base/text.h"
#include "base/volume-files.h"
#include "fleet/disk/bounded-call.h"
#include "os/disk-reserve.h"
#include "os/file.h"
#include "os/folder.h"
#include "os/run-program.h"

enum { KERNEL_MAJOR = 6, KERNEL_MINOR = 12, KERNEL_PATCH = 77, NEXT_KERNEL_MAJOR = 7 };

/* The series in between got DRBD's fixes of March 2026 late, or never. */
bool pair_kernel_is_fit(const char *release) {
        uint64_t parts[3] = {0};

        for (size_t i = 0; i < ARRAY_SIZE(parts); i++) {
                const size_t digits = strspn(release, "0123456789");

                if (str_parse_u64((Slice){release, digits}, UINT32_MAX, &parts[i]) < 0 || release[digits] != '.')
                        break;
                release += digits + 1;
        }
        return parts[0] >= NEXT_KERNEL_MAJOR ||
               (parts[0] == KERNEL_MAJOR && parts[1] == KERNEL_MINOR && parts[2] >= KERNEL_PATCH);
}

static bool has_module(const char *release) {
        _cleanup_free_ char *folder = str_printf("/lib/modules/%s/kernel/drivers/block/drbd", release);

        return access("/sys/module/drbd", F_OK) == 0 || (folder && access(folder, F_OK) == 0);
}

static int check_loaded_module(Error *why) {
        _cleanup_buffer_ Buffer devices = BUFFER_INIT, helper = BUFFER_INIT;

        if (file_read("/proc/drbd", FILE_SMALL_MAX, &devices, NULL) < 0)
                return 0;
        if (!str_starts_with(text_of(&devices), "version: 8.4"))
                return error_set(why, -ENOTSUP, "it has loaded another DRBD than the kernel's own 8.4");
        (void)file_read(DRBD_HELPER_SETTING, FILE_PIECE, &helper, NULL);
        if (strstr(text_of(&devices), " cs:") && !strstr(text_of(&helper), "faering-mirror"))
                return error_set(why, -EBUSY, "it has DRBD devices of its own, and the kernel has one helper for all");
        return 0;
}

static int check_kernel(Error *why) {
        struct utsname system = {0};

        (void)uname(&system);
        if (access("/run/faering/init.sock", F_OK) == 0 || access("/run/systemd/container", F_OK) == 0)
                return error_set(why, -ENOTSUP, "it is a local machine or a container, and has no kernel of its own");
        if (!pair_kernel_is_fit(system.release))
                return error_set(why, -ENOTSUP,
                                 "it runs Linux %.40s, and a mirror needs the 6.12 of Debian 13, from 6.12.77 on, or "
                                 "Linux 7",
                                 system.release);
        if (!has_module(system.release))
                return error_set(
                        why, -ENOTSUP,
                        "its kernel %.40s has no DRBD. Debian's standard kernel has it, and a cloud kernel may "
                        "not",
                        system.release);
        return check_loaded_module(why);
}

static int check_programs(Error *why) {
        _cleanup_free_ char *own = pair_find_program();

        if (!own)
                return error_set(why, -ENOENT, "the program faering-mirror is not installed");
        if (!run_program_is_there("drbdsetup") || !run_program_is_there("mkfs.xfs") || !run_program_is_there("rsync"))
                return error_set(why, -ENOENT,
                                 "it lacks programs. Run \"apt install drbd-utils xfsprogs rsync\" there");
        return 0;
}

static int check_disk(const char *folder, Error *why) {
        uint64_t sector = 0;
        struct statfs system;
        struct stat info;

        if (statfs(folder, &system) < 0 || stat(folder, &info) < 0)
                return error_set_errno(why, -errno, "it cannot look at %.200s", folder);
        if (system.f_type != EXT4_SUPER_MAGIC && system.f_type != XFS_SUPER_MAGIC)
                return error_set(why, -ENOTSUP, "its folder %.200s is neither on ext4 nor on XFS", folder);
        (void)pair_read_number(pair_disk_setting(info.st_dev, "queue/logical_block_size").text, &sector, NULL);
        if (sector > PAIR_SECTOR_SIZE)
                return error_set(why, -ENOTSUP, "the disk of %.200s has no sectors of %d bytes", folder,
                                 PAIR_SECTOR_SIZE);
        return 0;
}

static void find_files_aside(const char *folder, PairSurvey *survey) {
        _cleanup_string_list_ StringList names = {0};

        (void)folder_list(folder, "", &names, NULL); /* the offer names a disk that has failed */
        for (size_t i = 0; i < names.length; i++) {
                if (!strstr(names.items[i], PAIR_ASIDE_INFIX))
                        continue;
                if (survey->n_aside == 0)
                        survey->aside = pair_path("%s/%s", folder, names.items[i]);
                survey->n_aside++;
        }
}

/* The folder is made with the first mirror. People know it by its real path, and not by the engine's link to it. */
static void make_survey(const char *volumes_dir, void *result) {
        PairSurvey *survey = result;
        PairOffer *offer = &survey->offer;
        Error why = ERROR_NONE;
        _cleanup_free_ char *real = realpath(volumes_dir, NULL);
        PairPath folder = pair_path("%s/" PAIR_FILES_FOLDER, real ?: volumes_dir);
        uint64_t room;

        find_files_aside(folder.text, survey);
        while (access(folder.text, F_OK) < 0 && strrchr(folder.text, '/') > folder.text)
                *strrchr(folder.text, '/') = '\0';
        survey->folder = folder;
        if (check_kernel(&why) < 0 || check_programs(&why) < 0 || check_disk(folder.text, &why) < 0) {
                TEXT_COPY(offer->problem, why.text);
                return;
        }
        room = disk_room_beyond(folder.text, DISK_MARGIN_RESERVE);
        offer->room = room - min_of(room, VOLUME_MIRROR_METADATA_SIZE);
}

int pair_survey_find(const char *volumes_dir, PairSurvey *ret) {
        return bounded_call(make_survey, volumes_dir, ret, sizeof(*ret)) < 0 ? -EAGAIN : 0;
}

int pair_offer_find(const char *volumes_dir, PairOffer *ret) {
        PairSurvey survey = {0};
        const int r = pair_survey_find(volumes_dir, &survey);

        if (r < 0)
                return r;
        *ret = survey.offer;
        return 0;
}
