/* The order of an installation. Everything is asked and checked first; only write_disk() changes the machine. */
#include "cli/host/host.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/file.h>

#include "base/secret.h"
#include "base/text.h"
#include "cli/host/install-config.h"
#include "cli/host/install-questions.h"
#include "host/installer/device.h"
#include "host/installer/firmware.h"
#include "host/installer/printable.h"
#include "os/run-program.h"

typedef struct Install {
        const char *program;
        const StringList *arguments;
        char *config;
        bool yes, if_empty;
        int folder; /* INSTALLER_FOLDER; it is locked from the confirmation on */
        Disks disks;
        const Disk *disk;
        Buffer content; /* what the disk holds */
        Answers answers;
        Buffer user_data;
} Install;

static void install_deinit(Install *install) {
        free(install->config);
        cleanup_close(&install->folder);
        disks_deinit(&install->disks);
        buffer_deinit(&install->content);
        answers_deinit(&install->answers);
        secret_deinit(&install->user_data);
}

static const char *reason(Error *error) {
        return *error->text ? printable(error->text) : "out of memory";
}

static int look_around(Install *install, Error *error) {
        static const char *const in_vm[] = {"systemd-detect-virt", "--vm", "--quiet", NULL};
        int r;

        install->folder = open(INSTALLER_FOLDER, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if (install->folder < 0 && errno == ENOENT)
                return error_set(error, -ENOENT,
                                 "install works only in the installer. Boot the machine from faering.iso, which "
                                 "\"tools/build-image out/\" writes in Faering's repository");
        if (geteuid() != 0)
                return error_set(error, -EPERM, "only root can install; run the command with sudo");
        if (install->folder < 0)
                return error_set_errno(error, -errno, "cannot open " INSTALLER_FOLDER);
        r = devices_list(&install->disks, error);
        if (r < 0 || !install->disks.has_cloud_drive)
                return r;
        /* the condition of media-cidata.mount */
        install->answers.has_cloud_drive = run_program(in_vm, slice_from(""), NULL) >= 0;
        if (install->answers.has_cloud_drive)
                printf("The machine will take its name and SSH keys from the cloud-init drive.\n");
        else
                printf("Only virtual machines read a cloud-init drive. To use the one that is attached,\n"
                       "mount it and give its user-data with --config.\n");
        cli_flush();
        return 0;
}

/* Says which options are missing if nobody can be asked. */
static bool lacks_options(const Install *install) {
        _cleanup_buffer_ Buffer missing = BUFFER_INIT;

        if (isatty(STDIN_FILENO))
                return false;
        if (install->arguments->length == 0)
                text_list(&missing, "DISK");
        if (!install->config && !install->answers.has_cloud_drive)
                text_list(&missing, "--config FILE");
        if (!install->yes)
                text_list(&missing, "--yes");
        if (buffer_length(&missing) == 0 && !buffer_failed(&missing))
                return false;
        cli_complain(install->program, "there is no terminal to ask on, so install needs: %s", text_of(&missing));
        return true;
}

static int look_at_content(Install *install, Error *error) {
        int r;

        buffer_clear(&install->content);
        r = device_find_data(install->disk, &install->content, error);
        if (r < 0)
                return error_prefix(error, r, "cannot tell whether the disk holds data");
        if (install->if_empty && buffer_length(&install->content) > 0)
                return error_set(error, -ENOTEMPTY,
                                 "%s is not empty: it holds %s. To erase it, run \"%s install\" without --if-empty",
                                 install->disk->path, text_of(&install->content), install->program);
        return 0;
}

static int choose_disk(Install *install, Error *error) {
        if (install->arguments->length > 0)
                install->disk = devices_choose(&install->disks, install->arguments->items[0], error);
        else if (questions_ask_disk(&install->disks, &install->disk, error) < 0)
                return -ECANCELED;
        return install->disk ? look_at_content(install, error) : -ENODEV;
}

static int make_config(Install *install, Error *error) {
        Answers *answers = &install->answers;
        int r;

        if (install->config) {
                r = install_config_read(install->config, &install->user_data, error);
                return r < 0 ? error_prefix(error, r, "--config") : 0;
        }
        r = install->yes && answers->has_cloud_drive ? 0 : questions_ask_machine(answers, error);
        return r < 0 ? r : answers_format(answers, &install->user_data);
}

static int confirm(Install *install, Error *error) {
        const Disk *disk = install->disk;
        char question[DISK_TEXT_MAX];
        int r;

        (void)fprintf(stderr, "\n%s: %s%s%s%s%s\n", disk->path, disk->size, *disk->model ? ", " : "", disk->model,
                      *disk->serial ? ", serial " : "", disk->serial);
        if (buffer_length(&install->content) > 0)
                (void)fprintf(stderr, "It holds %s.\nAll of that will be lost.\n", text_of(&install->content));
        else
                (void)fprintf(stderr, "It looks empty.\n");
        (void)snprintf(question, sizeof(question), "Erase %s and install Faering?", disk->path);
        r = install->yes ? 1 : questions_confirm(question, error);
        return r == 0 ? error_set(error, -ECANCELED, "the installation was cancelled") : min_of(r, 0);
}

static int prepare(Install *install, Error *error) {
        int r = choose_disk(install, error);

        if (r < 0)
                return r;
        r = make_config(install, error);
        if (r < 0)
                return r;
        r = install_config_check(install->program, buffer_text(&install->user_data), install->answers.has_cloud_drive,
                                 error);
        if (r < 0)
                return r;
        r = confirm(install, error);
        if (r < 0)
                return r;
        if (flock(install->folder, LOCK_EX | LOCK_NB) < 0)
                return error_set(error, -EBUSY, "another installation is running; wait until it has ended");
        r = device_prepare(install->disk, buffer_text(&install->user_data), error);
        if (r < 0)
                return r;
        r = device_check_again(install->disk, error);
        return r < 0 || !install->if_empty ? r : look_at_content(install, error);
}

static int write_disk(const Install *install, Error *error) {
        static const int signals[] = {SIGINT, SIGQUIT, SIGTSTP, SIGHUP};
        const char *path = install->disk->path;
        Error stale = ERROR_NONE;
        int r;

        /* Stopping now would bring no data back, and leave a disk that does not boot. */
        for (size_t i = 0; i < ARRAY_SIZE(signals); i++)
                (void)signal(signals[i], SIG_IGN);
        printf("Installing on %s ...\n", path);
        cli_flush();
        r = device_install(install->disk, error);
        if (r < 0)
                return r;
        r = firmware_remove_entries(&stale);
        if (firmware_add_entry(path, error) < 0)
                cli_complain(install->program,
                             "warning: cannot add a boot entry: %s. In the firmware's setup, put this disk first in "
                             "the boot order, or add an entry for its file " FIRMWARE_LOADER,
                             reason(error));
        else if (r < 0)
                cli_complain(install->program,
                             "warning: cannot remove earlier boot entries called Faering: %s. "
                             "You can remove them in the firmware's setup",
                             reason(&stale));
        return 0;
}

static void print_ending(const Install *install) {
        printf("Faering is installed on %s.\n", install->disk->path);
        if (install->answers.cluster.choice == CLUSTER_CHOICE_JOIN)
                printf("The machine joins the cluster when it boots, so do that before the token ends.\n");
        if (install->answers.cluster.choice == CLUSTER_CHOICE_NEW)
                printf("The machine starts a cluster when it boots. To add others, log in as core and\n"
                       "run \"sudo faering cluster token\".\n");
        if (install->answers.has_cloud_drive)
                printf("Leave the cloud-init drive attached.\n");
        printf("Remove the installer's USB stick or CD, and type \"reboot\".\n");
}

static int give_up(const Install *install, Error *error) {
        cli_flush();
        cli_complain(install->program, "%s", reason(error));
        return cli_fail(install->program, "no disk was changed");
}

int host_verb_install(void *userdata, VerbCall *call) {
        const char *program = userdata;
        _cleanup_(install_deinit) Install install = {.program = program, .arguments = &call->arguments, .folder = -1};
        const Option options[] = {
                {"config", 0, OPTION_STRING, "FILE|URL", NULL, "the machine's cloud-config (default: ask)",
                 &install.config, NULL},
                {"yes", 'y', OPTION_SWITCH, NULL, NULL, "erase the disk without a confirmation", &install.yes, NULL},
                {"if-empty", 0, OPTION_SWITCH, NULL, NULL, "refuse a disk that holds data", &install.if_empty, NULL},
                {0},
        };
        Error error = ERROR_NONE;

        if (!verb_read(call, options))
                return call->exit_code;
        if (look_around(&install, &error) < 0)
                return give_up(&install, &error);
        if (lacks_options(&install))
                return CLI_USAGE;
        if (prepare(&install, &error) < 0)
                return give_up(&install, &error);
        if (write_disk(&install, &error) < 0) {
                cli_complain(program, "%s", reason(&error));
                return cli_fail(program,
                                "%s may be erased, and will not boot. Look for disk errors with \"dmesg\", then "
                                "install again",
                                install.disk->path);
        }
        print_ending(&install);
        return CLI_OK;
}
