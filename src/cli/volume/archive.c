/*
 * export and import. Both go by way of a stored copy: it is consistent while a slow reader takes its time, and the
 * volume is not touched before all of an archive has arrived. A copy that is left behind goes within a day.
 */
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/json.h"
#include "base/shell-word.h"
#include "cli/fleet/drain-data.h"
#include "cli/volume/archive-link.h"
#include "cli/volume/volume.h"
#include "os/caller-output.h"
#include "os/caller.h"
#include "os/file.h"
#include "os/user-file.h"

enum { LISTED_SEC = 15, LOOK_MSEC = 50, TAR_RECORD_BYTES = 10240 };

/* Waits until the cluster knows a copy that a machine has just stored, and gives the plan of the order. */
static int await_listed(FleetGroup *group, const json_t *order, json_t **ret_plan) {
        const Usec end = clock_monotonic() + LISTED_SEC * USEC_PER_SEC;

        for (;; (void)usleep(LOOK_MSEC * 1000)) {
                Error refusal = ERROR_NONE;
                int code = fleet_transfer_check(group, order, ret_plan, &refusal);

                if (code != 0 || *ret_plan)
                        return code;
                if (clock_monotonic() >= end)
                        return fleet_fail(group, "%s", refusal.text);
        }
}

static json_t *discard_order(const char *copy) {
        return json_pack("{s:s, s:s}", "kind", "discard", "copy", copy);
}

/* A failure is told, but spoils nothing. */
static void discard(FleetGroup *group, const char *copy) {
        json_auto_t *order = discard_order(copy), *plan = NULL, *transfer = NULL;

        if (await_listed(group, order, &plan) != 0 || fleet_transfer_order(group, order, &transfer) != 0)
                fleet_complain(group, "warning: the temporary copy %s stays for up to a day", copy);
}

/* ---- export ---- */

/* A file gets its name only when it is complete. */
static char partial[PATH_MAX];

static void on_signal(int number) {
        (void)unlink(partial);
        (void)signal(number, SIG_DFL);
        (void)raise(number);
}

static int open_output(FleetGroup *group, const char *path, int *ret_fd) {
        static const int signals[] = {SIGINT, SIGTERM, SIGHUP};
        Error error = ERROR_NONE;
        struct stat info;

        if (path && caller_get())
                return caller_output_begin(path, &error) < 0 ? fleet_fail(group, "%s", error.text) : 0;
        if (!path) {
                *ret_fd = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 3);
        } else if (lstat(path, &info) == 0 && !S_ISREG(info.st_mode)) {
                *ret_fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOCTTY, 0600);
        } else {
                (void)snprintf(partial, sizeof(partial), "%s.XXXXXX", path);
                *ret_fd = mkostemp(partial, O_CLOEXEC);
                for (size_t i = 0; *ret_fd >= 0 && i < ARRAY_SIZE(signals); i++)
                        if (signal(signals[i], on_signal) == SIG_IGN)
                                (void)signal(signals[i], SIG_IGN);
        }
        if (*ret_fd < 0)
                return fleet_fail(group, "cannot write to %s: %m", path ?: "standard output");
        if (!isatty(*ret_fd))
                return 0;
        return fleet_refuse(group, "an archive is not written to a terminal; add -o FILE, or redirect the output");
}

static int finish_output(FleetGroup *group, const char *path, int fd, int code) {
        Error error = ERROR_NONE;

        if (path && caller_get() && code == 0 && caller_output_keep(&error) < 0)
                return fleet_fail(group, "%s", error.text);
        if (!*partial)
                return code;
        if (code == 0 && (fsync(fd) < 0 || rename(partial, path) < 0)) {
                fleet_complain(group, "cannot write to %s: %m", path);
                code = CLI_FAILED;
        }
        if (code == 0)
                (void)file_sync_names(path, NULL); /* not all file systems can */
        else
                (void)unlink(partial);
        return code;
}

static int download(FleetGroup *group, const char *name, const char *machine, const char *copy, int fd,
                    const char *path) {
        json_auto_t *request = json_pack("{s:s, s:s, s:s}", "do", "pack", "volume", name, "copy", copy);

        return archive_download(group, machine, request, path && caller_get() ? ARCHIVE_TO_CALLER : fd,
                                path ?: "standard output");
}

static int export_stored(FleetGroup *group, const json_t *volume, const char *when, int fd, const char *path) {
        _cleanup_buffer_ Buffer facts = BUFFER_INIT;
        json_t *copy = NULL;
        int code = volume_choose_copy(group, volume, when, &copy);

        if (code != 0)
                return code;
        volume_name_copy(copy, &facts);
        (void)buffer_append_byte(&facts, '.');
        volume_warn_of_copy(copy, &facts);
        (void)fprintf(stderr, "Exporting %s\n", buffer_string(&facts) ?: "");
        return download(group, volume_name_in_copy(volume, copy), json_text(copy, "machine"), json_text(copy, "id"), fd,
                        path);
}

static int export_present(FleetGroup *group, const json_t *volume, int fd, const char *path) {
        const char *name = json_text(volume, "name");
        json_auto_t *order =
                json_pack("{s:s, s:s, s:s, s:b}", "kind", "copy", "name", name, "reason", "export", "only", 1);
        json_auto_t *transfer = NULL;
        int code = fleet_transfer_run(group, order, &transfer);

        if (code != 0 && json_array_size(json_object_get(volume, "copies")) > 0)
                fleet_complain(group, "--from exports an earlier copy; see \"%s copies %s\"", group->program,
                               shell_word(name).text);
        if (code != 0)
                return code;
        if (*json_text(transfer, "problem"))
                fleet_complain(group, "warning: %s", json_text(transfer, "problem"));
        if (volume_has_same_data(volume)) /* fleet has chosen the instance */
                name = json_item(json_object_get(transfer, "volumes"), 0);
        code = download(group, name, json_text(transfer, "to"), json_text(transfer, "copy"), fd, path);
        discard(group, json_text(transfer, "copy"));
        return code;
}

/* A title stands for all volumes of an instance, and an archive has only one. */
static int check_is_one(FleetGroup *group, const json_t *volume, const char *given) {
        const json_t *names = json_object_get(volume, "group");
        _cleanup_buffer_ Buffer list = BUFFER_INIT;

        if (str_equals(json_text(volume, "name"), given) || json_array_size(names) <= 1)
                return 0;
        copies_join(names, &list);
        return fleet_fail(group, "each instance of %s has several volumes. Name one of them: %s", given,
                          buffer_string(&list) ?: "");
}

int volume_verb_export(void *group, VerbCall *call) {
        _cleanup_volume_command_ VolumeCommand command = {.arguments = &call->arguments};
        _cleanup_free_ char *when = NULL, *output = NULL;
        const Option options[] = {
                {"from", 0, OPTION_STRING, "TIME", NULL,
                 "export a copy that is kept: its ID, or a time such as \"2026-12-26 14:00\", yesterday or latest",
                 &when, NULL},
                {"output", 'o', OPTION_STRING, "FILE", NULL, "write to this file (default: standard output)", &output,
                 NULL},
                {0}};
        _cleanup_close_ int fd = -1;
        int code;
        const char *path;

        if (!verb_read(call, options))
                return call->exit_code;
        path = output && !str_equals(output, "-") && !(caller_get() && str_equals(output, "/dev/stdout")) ? output
                                                                                                          : NULL;
        code = volume_command_find_data(group, &command)
                       ?: check_is_one(group, command.volume, call->arguments.items[0]) ?: open_output(group, path, &fd);
        if (code != 0)
                return code;
        code = when ? export_stored(group, command.volume, when, fd, path)
                    : export_present(group, command.volume, fd, path);
        return finish_output(group, path, fd, code);
}

/* ---- import ---- */

static int open_input(FleetGroup *group, const char *path, int *ret_fd) {
        struct stat info;

        *ret_fd = path || caller_get() ? user_file_open(path ?: "/dev/stdin") : fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 3);
        if (*ret_fd < 0 || fstat(*ret_fd, &info) < 0)
                return fleet_fail(group, "cannot read %s: %m", path ?: "standard input");
        if (S_ISDIR(info.st_mode))
                return fleet_fail(group, "%s is a directory; pipe \"tar -C DIRECTORY -c .\" into this command",
                                  path ?: "standard input");
        if (!isatty(*ret_fd))
                return 0;
        return fleet_refuse(group, "an archive is not read from a terminal; name a file, or redirect the input");
}

/* The volume need not exist yet. */
static const char *name_of(const VolumeCommand *command) {
        return command->volume ? json_text(command->volume, "name") : command->arguments->items[0];
}

/* Sets the order's "machine", unless --to has. */
static int choose_machine(FleetGroup *group, const json_t *volume, json_t *order) {
        json_auto_t *targets = json_array();
        const char *machine = json_text(volume, "machine");
        int code;

        if (str_equals(json_text(volume, "state"), "away"))
                return fleet_fail(group,
                                  "volume %s is on %s, which is away. Bring that machine back, or give the volume up "
                                  "with \"%s abandon\"",
                                  json_text(volume, "name"), fleet_place_label(volume).text, group->program);
        if (*json_text(order, "machine"))
                return 0;
        code = *machine ? 0 : drain_list_targets(group, targets);
        if (code != 0)
                return code;
        if (!*machine)
                machine = json_text(json_array_get(targets, 0), "id");
        if (*machine)
                return json_object_set_new(order, "machine", json_string(machine)) < 0 ? CLI_FAILED : 0;
        return fleet_fail(group, "all machines are cordoned, off, or workers; name one with --to");
}

/* Lists the volumes that the archive replaces: this one, and those inside it. Refuses what the rewind would refuse
 * only after the upload. */
static int list_replaced(FleetGroup *group, const VolumeCommand *command, const char *machine, json_t *names) {
        const char *name = name_of(command), *home = json_text(command->volume, "machine");
        const json_t *other, *under_way = fleet_transfer_of(command->volume, NULL);
        size_t i;

        if (under_way && !str_equals(json_text(under_way, "kind"), "copy") &&
            !str_equals(json_text(under_way, "kind"), "discard"))
                return fleet_fail(group, "a %s of volume %s is under way. Wait for its end, or run \"%s cancel %s\"",
                                  json_text(under_way, "kind"), name, group->program, shell_word(name).text);
        (void)json_array_append_new(names, json_string(name));
        json_array_foreach (json_object_get(command->all, "volumes"), i, other) {
                const char *its = json_text(other, "name"), *its_home = json_text(other, "machine");

                if (str_equals(its, name) || !(str_equals(its_home, machine) || str_equals(its_home, home)))
                        continue;
                if (volume_contains(its, name))
                        return fleet_fail(group, "%s lies inside volume %s, and cannot be replaced alone", name, its);
                if (volume_contains(name, its))
                        (void)json_array_append_new(names, json_string(its));
        }
        if (*home && !str_equals(home, machine) &&
            (str_equals(json_text(command->volume, "state"), "ready") ||
             json_array_size(json_object_get(command->volume, "group")) > json_array_size(names)))
                return fleet_fail(group, "the home of volume %s is %s. Import it there, and then use \"%s move\"", name,
                                  fleet_place_label(command->volume).text, group->program);
        return 0;
}

/* A machine can have files of a volume that fleet does not know yet. If it has none, nothing is asked. */
static int confirm_import(FleetGroup *group, const VolumeCommand *command, const char *machine, const json_t *names) {
        const char *name = name_of(command), *home = json_text(command->volume, "machine");
        json_auto_t *request = json_pack("{s:s, s:s}", "do", "look", "volume", name), *found = NULL;
        _cleanup_volume_plan_ VolumePlan shown = {0};
        int code = archive_ask(group, machine, request, &found);

        if (code != 0 || (!command->volume && !json_flag(found, "hasFiles")))
                return code;
        (void)buffer_append_string(volume_plan_loss(&shown), "This replaces all files of ");
        volume_name_several(names, volume_plan_loss(&shown));
        (void)buffer_printf(volume_plan_loss(&shown), " on %s with those of the archive.",
                            fleet_machine_label(machine).text);
        if (volume_has_same_data(command->volume))
                (void)buffer_printf(volume_plan_loss(&shown), " So it does in all other instances of %s.",
                                    volume_title(command->volume));
        if (json_flag(found, "hasFiles"))
                (void)buffer_append_string(&shown.facts, "\nWhat is there now is kept as a copy.");
        if (*home && !str_equals(home, machine))
                (void)buffer_printf(&shown.facts, "\nThe data on %s stays there, and is no longer used.",
                                    fleet_place_label(command->volume).text);
        volume_name_units(command->all, json_object_get(command->volume, "sameData") ?: names, "stop meanwhile",
                          volume_plan_downtime(&shown));
        return volume_plan_ask(group, &shown, "Go on?", command->yes);
}

/* `ret_replaced` gets the ID of the copy with the old files, if there were any. The caller frees it. */
static int put_in_place(FleetGroup *group, const json_t *order, char **ret_replaced) {
        const char *name = json_text(order, "name"), *copy = json_text(order, "copy");
        const json_t *replaced;
        json_auto_t *listed = discard_order(copy), *plan = NULL, *checked = NULL, *transfer = NULL, *all = NULL;
        int code = await_listed(group, listed, &plan) ?: volume_order_check(group, order, &checked);

        if (*json_text(checked, "cannotRun"))
                fleet_complain(group, "warning: %s", json_text(checked, "cannotRun"));
        code = code ?: fleet_transfer_run(group, order, &transfer);
        if (code != 0) {
                fleet_complain(group, "the archive's files stay for up to a day as the copy %s", copy);
                return code;
        }
        discard(group, copy);
        code = volume_wait_ready(group, json_object_get(transfer, "volumes")) ?: fleet_get_volumes(group, &all);
        if (code != 0)
                return code;
        replaced = copies_find_replaced(fleet_find_volume(all, name), transfer);
        if (replaced)
                *ret_replaced = strdup(json_text(replaced, "id"));
        return 0;
}

static int replace_files(FleetGroup *group, json_t *order, json_t *names, int fd, const char *source,
                         char **ret_replaced) {
        json_auto_t *request = json_pack("{s:s, s:s, s:O}", "do", "unpack", "volume", json_text(order, "name"),
                                         "volumes", names),
                    *result = NULL;
        const int code = archive_upload(group, json_text(order, "machine"), request, fd, source, &result);

        if (code != 0) {
                fleet_complain(group, "nothing was changed");
                return code;
        }
        if (json_object_set(order, "copy", json_object_get(result, "copy")) < 0)
                return CLI_FAILED;
        return put_in_place(group, order, ret_replaced);
}

/* Writes an archive that has only the directory ".", as root's. The offsets are those of POSIX's ustar header. */
static int write_empty_archive(int fd) {
        enum { MODE = 100, TIME = 136, CHECKSUM = 148, TYPE = 156, MAGIC = 257, HEADER = 512 };
        char record[TAR_RECORD_BYTES] = "./";
        unsigned sum = (TYPE - CHECKSUM) * ' ';

        (void)snprintf(record + MODE, sizeof("0000755"), "%07o", 0755);
        (void)snprintf(record + TIME, CHECKSUM - TIME, "%011o", (unsigned)(clock_wall() / (WallUsec)USEC_PER_SEC));
        (void)snprintf(record + MAGIC, sizeof("ustar 00"), "ustar%c00", '\0');
        record[TYPE] = '5';
        for (size_t i = 0; i < HEADER; i++)
                sum += (uint8_t)record[i];
        (void)snprintf(record + CHECKSUM, TYPE - CHECKSUM, "%06o", sum & 0777777);
        return pwrite(fd, record, sizeof(record), 0) == (ssize_t)sizeof(record) ? 0 : -1;
}

int volume_set_aside(FleetGroup *group, const json_t *volume) {
        const char *name = json_text(volume, "name"), *home = json_text(volume, "machine");
        json_auto_t *order =
                json_pack("{s:s, s:s, s:b, s:s}", "kind", "rewind", "name", name, "only", 1, "machine", home);
        json_auto_t *names = json_pack("[s]", name);
        _cleanup_close_ int fd = memfd_create("empty.tar", MFD_CLOEXEC);
        _cleanup_free_ char *copy = NULL;

        if (!*home)
                return 0;
        if (fd < 0 || write_empty_archive(fd) < 0)
                return fleet_fail(group, "cannot make an empty archive: %m");
        if (replace_files(group, order, names, fd, "an empty archive", &copy) != 0)
                return CLI_FAILED;
        if (copy)
                printf("The data of volume %s is set aside on %s.\n  To get it back: faering volume rewind %s --to %s\n"
                       "  To delete it:   faering volume discard %s\n",
                       name, fleet_machine_label(home).text, name, copy, copy);
        return 0;
}

static int import(FleetGroup *group, const VolumeCommand *command, char *target, int fd, const char *path) {
        const char *name = name_of(command);
        json_auto_t *order = json_pack("{s:s, s:s, s:b}", "kind", "rewind", "name", name, "only", 1);
        json_auto_t *names = json_array();
        _cleanup_free_ char *replaced = NULL;
        int code = volume_order_machine(group, target, order) ?: choose_machine(group, command->volume, order);
        const char *machine = json_text(order, "machine");

        code = code ?: list_replaced(group, command, machine, names) ?: confirm_import(group, command, machine, names);
        if (code != 0)
                return code;
        code = replace_files(group, order, names, fd, path ?: "standard input", &replaced);
        if (code != 0)
                return code;
        printf("Imported %s on %s\n", name, fleet_machine_label(machine).text);
        if (replaced)
                printf("To undo this: %s rewind %s --to %s\n", group->program, shell_word(name).text, replaced);
        /* A new volume's services may still wait for other volumes. */
        if (!*json_text(command->volume, "machine"))
                return 0;
        return volume_wait_started(group, json_object_get(command->volume, "sameData") ?: names);
}

/* APP.SERVICE, which is not the name of an application's own volume. */
static bool looks_like_service(const char *name) {
        const char *dot = strchr(name, '.');

        return name[0] != '/' && dot && !strchr(dot + 1, '.') && !str_equals(dot, ".folder");
}

int volume_verb_import(void *group, VerbCall *call) {
        _cleanup_volume_command_ VolumeCommand command = {.arguments = &call->arguments};
        _cleanup_free_ char *target = NULL;
        const Option options[] = {{"to", 0, OPTION_STRING, "MACHINE", NULL,
                                   "the home of a new volume (default: the voter with the most free space)", &target,
                                   NULL},
                                  VOLUME_YES_OPTION(command),
                                  {0}};
        Error error = ERROR_NONE;
        _cleanup_close_ int fd = -1;
        int code;
        const char *path;
        char *name;

        if (!verb_read(call, options))
                return call->exit_code;
        name = call->arguments.items[0];
        path = call->arguments.length > 1 && !str_equals(call->arguments.items[1], "-") ? call->arguments.items[1]
                                                                                        : NULL;
        volume_name_normalize(name);
        if (volume_name_check(name, &error) < 0)
                return fleet_refuse(group, "\"%s\" cannot be a volume: %s", name, error.text);
        code = open_input(group, path, &fd) ?: fleet_get_volumes(group, &command.all);
        if (code != 0)
                return code;
        if (volume_check_namesake(group, command.all, name) != 0)
                return CLI_FAILED;
        command.volume = fleet_find_volume(command.all, name) ?: volume_find_by_title(command.all, name);
        if (!command.volume && looks_like_service(name))
                fleet_complain(group,
                               "warning: %s becomes a volume of its own. For a service with same_data, deploy first, "
                               "and import then",
                               name);
        if (command.volume && !json_object_get(command.volume, "copies"))
                return fleet_fail(group, COPIES_UNKNOWN);
        return check_is_one(group, command.volume, name) ?: import(group, &command, target, fd, path);
}
