/*
 * The tree is a small file system in memory, so commands without an archive also work when the disk is full. Only fleet's
 * socket is mounted in it, because its folder also has the secrets of units and the sockets of the other daemons.
 */
#include "cli/gate/service/jail.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <pwd.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>

#include "app/deploy/installed.h"
#include "base/deploy-keys.h"
#include "cli/gate/command.h"
#include "os/confined.h"
#include "os/file.h"
#include "os/libarchive.h"

#define ROOT "/tmp"
#define FLEET_SOCKET "/run/faering/fleet.sock"
#define TIME_ZONE "/etc/localtime"
#define RESTRICTIONS (MS_NOEXEC | MS_NOSUID | MS_NODEV)

int jail_find_user(JailUser *ret, Error *error) {
        const struct passwd *user = getpwnam(DEPLOY_KEY_USER);
        const struct group *group = getgrnam("faering");

        if (!user || !group)
                return error_set(error, -ENOENT,
                                 "the user " DEPLOY_KEY_USER
                                 " or the group faering is missing. \"systemd-sysusers\" makes them");
        *ret = (JailUser){.uid = user->pw_uid, .gid = user->pw_gid, .fleet_group = group->gr_gid};
        return 0;
}

int jail_become(const JailUser *user, JailRights rights, Error *error) {
        if (setgroups(rights == JAIL_WITH_FLEET ? 1 : 0, &user->fleet_group) < 0 ||
            setresgid(user->gid, user->gid, user->gid) < 0 || setresuid(user->uid, user->uid, user->uid) < 0 ||
            prctl(PR_SET_DUMPABLE, 0) < 0 || prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0)
                return error_set_errno(error, -errno, "cannot become the user " DEPLOY_KEY_USER);
        return 0;
}

/* ---- from outside ---- */

static int bind_restricted(const char *source, const char *target, unsigned long flags, Error *error) {
        if (mount(source, target, NULL, MS_BIND, NULL) < 0 ||
            mount(NULL, target, NULL, MS_BIND | MS_REMOUNT | flags, NULL) < 0)
                return error_set_errno(error, -errno, "cannot mount %s for the command", source);
        return 0;
}

/* The unit's /var/tmp is private, and systemd removes it in the end. */
static int add_project(Jail *jail, Error *error) {
        char folder[] = "/var/tmp/project-XXXXXX";

        if (!mkdtemp(folder) || chmod(folder, 0755) < 0 || chown(folder, jail->user.uid, jail->user.gid) < 0)
                return error_set_errno(error, -errno, "cannot make a folder for the archive in /var/tmp");
        jail->disk = strdup(folder);
        if (!jail->disk)
                return error_set(error, -ENOMEM, "out of memory");
        return bind_restricted(folder, ROOT GATE_PROJECT, RESTRICTIONS, error);
}

/* mktime() reads the zone again, as for "logs --since". A project could read it, too, so a deploy does not get it. */
static int add_time_zone(Error *error) {
        struct stat status;

        if (stat(TIME_ZONE, &status) < 0 ||
            !S_ISREG(status.st_mode)) /* a container's mount may have made a directory */
                return 0;
        if (mkdir(ROOT "/etc", 0755) < 0 || mknod(ROOT TIME_ZONE, S_IFREG, 0) < 0)
                return error_set_errno(error, -errno, "cannot give the command the time zone");
        return bind_restricted(TIME_ZONE, ROOT TIME_ZONE, RESTRICTIONS | MS_RDONLY, error);
}

int jail_build(Jail *jail, bool takes_archive, Error *error) {
        static const char *const folders[] = {ROOT "/dev", ROOT "/run", ROOT "/run/faering", ROOT "/tmp",
                                              ROOT GATE_PROJECT};
        int r = jail_find_user(&jail->user, error);

        if (r < 0)
                return r;
        if (unshare(CLONE_NEWNS | CLONE_NEWNET | CLONE_NEWIPC) < 0 ||
            mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) < 0 ||
            mount("tmpfs", ROOT, "tmpfs", RESTRICTIONS, "mode=755,size=16m") < 0)
                return error_set_errno(error, -errno, "cannot make the namespaces for the command");
        for (size_t i = 0; i < ARRAY_SIZE(folders); i++)
                if (mkdir(folders[i], 0755) < 0)
                        return error_set_errno(error, -errno, "cannot create %s", folders[i]);
        if (chown(ROOT "/tmp", jail->user.uid, jail->user.gid) < 0 || mknod(ROOT "/dev/null", S_IFREG, 0) < 0 ||
            mknod(ROOT FLEET_SOCKET, S_IFREG | 0666, 0) < 0)
                return error_set_errno(error, -errno, "cannot make the tree for the command");
        r = bind_restricted("/dev/null", ROOT "/dev/null", MS_NOEXEC | MS_NOSUID, error);
        if (r < 0)
                return r;
        return takes_archive ? add_project(jail, error) : add_time_zone(error);
}

void jail_deinit(Jail *jail) {
        if (jail->disk)
                (void)file_remove_tree(jail->disk, NULL);
        free(jail->disk);
        *jail = (Jail){0};
}

int jail_open_spool(Error *error) {
        char path[] = "/var/tmp/archive-XXXXXX";
        const int fd = mkostemp(path, O_CLOEXEC);

        if (fd < 0)
                return error_set_errno(error, -errno, "cannot make a file for the archive in /var/tmp");
        (void)unlink(path);
        return fd;
}

int jail_follow_fleet(Jail *jail, Error *error) {
        struct stat now;
        int r;

        /* The mount keeps the old socket's inode in use, so a new socket cannot have its number. */
        if (stat(FLEET_SOCKET, &now) < 0 || (now.st_ino == jail->fleet.st_ino && now.st_dev == jail->fleet.st_dev))
                return 0;
        (void)umount2(ROOT FLEET_SOCKET, MNT_DETACH | UMOUNT_NOFOLLOW);
        r = bind_restricted(FLEET_SOCKET, ROOT FLEET_SOCKET, RESTRICTIONS, error);
        if (r < 0)
                return r;
        jail->fleet = now;
        return 0;
}

/* ---- from inside ---- */

/* noexec does not hold for a program in memfd_create()'s memory. The unit refuses the calls of other architectures. */
static int forbid_programs(Error *error) {
        struct sock_filter steps[] = {
                BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
                BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_execve, 2, 0),
                BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_execveat, 1, 0),
                BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
                BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EPERM),
        };

        if (prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &(struct sock_fprog){ARRAY_SIZE(steps), steps}) < 0)
                return error_set_errno(error, -errno, "cannot forbid the command to start programs");
        return 0;
}

int jail_enter(const Jail *jail, JailRights rights, Error *error) {
        int r = libarchive_load(error);

        if (r < 0)
                return r;
        installed_editions_load();
        (void)clearenv();
        tzset();
        if (chroot(ROOT) < 0 || chdir(GATE_PROJECT) < 0)
                return error_set_errno(error, -errno, "cannot enter the tree for the command");
        r = jail_become(&jail->user, rights, error);
        if (r < 0)
                return r;
        /* Nothing of the unpacking may live on, and change the project after the command has checked it. */
        if (rights == JAIL_WITHOUT_FLEET && setrlimit(RLIMIT_NPROC, &(struct rlimit){0}) < 0)
                return error_set_errno(error, -errno, "cannot limit the processes");
        process_is_confined = true;
        return forbid_programs(error);
}
