#include "containers/shim/runtime-call.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/oom-score.h"

/* crun refuses to work where version 2 of the cgroups lies, with controllers, beside version 1. In a mount namespace
 * without it, it sees version 1 alone. Unmounts still come through from outside, so that no container's root stays
 * behind here. */
static int hide_mount(const char *path) {
        if (unshare(CLONE_NEWNS) < 0)
                return -errno;
        if (mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) < 0)
                return -errno;
        if (umount2(path, MNT_DETACH) < 0)
                return errno == EINVAL || errno == ENOENT ? 0 : -errno; /* it need not be there */
        /* crun still makes a folder there for what /proc/self/cgroup has of version 2, and the place may be read-only */
        return mount("tmpfs", path, "tmpfs", MS_NOSUID | MS_NODEV | MS_NOEXEC, "mode=0755,size=64k") < 0 ? -errno : 0;
}

/* A /dev/null that nobody else has. The runtime gives its standard streams to the container's user, who may then change
 * their modes: with the host's own device that would close it to everyone. It lies in a file system that is mounted
 * nowhere and ends with the descriptor. */
static int open_own_null(void) {
        _cleanup_close_ int context = fsopen("tmpfs", FSOPEN_CLOEXEC), folder = -1;
        int fd;

        if (context < 0 || fsconfig(context, FSCONFIG_CMD_CREATE, NULL, NULL, 0) < 0)
                return -errno;
        folder = fsmount(context, FSMOUNT_CLOEXEC, MOUNT_ATTR_NOSUID | MOUNT_ATTR_NOEXEC);
        if (folder < 0 || mknodat(folder, "null", S_IFCHR | 0600, makedev(1, 3)) < 0 ||
            fchmodat(folder, "null", 0666, 0) < 0)
                return -errno;
        fd = openat(folder, "null", O_RDWR | O_CLOEXEC);
        return fd < 0 ? -errno : fd;
}

/* The managers of some containers make device files for them, so a user namespace alone is no obstacle. */
int runtime_call_check_machine(Error *error) {
        _cleanup_close_ int null = open_own_null(), map = open("/proc/self/uid_map", O_RDONLY | O_CLOEXEC);
        char text[128] = "";

        if (null >= 0 || map < 0 || read(map, text, sizeof(text) - 1) < 0 || strstr(text, " 4294967295\n"))
                return 0;
        return error_set(error, -EPERM,
                         "this machine is an unprivileged container, such as Proxmox makes by default. Root in its user "
                         "namespace may not make device files, so the container engine cannot run here. Use a virtual "
                         "machine instead, or a physical one");
}

static int place_fds(const int fds[3]) {
        bool all = fds[0] >= 0 && fds[1] >= 0 && fds[2] >= 0;
        _cleanup_close_ int null = all ? -1 : open_own_null();
        int kept[3];

        if (!all && null < 0)
                return null;
        /* out of the way first: one of them may be 0, 1 or 2 itself */
        for (int i = 0; i < 3; i++) {
                kept[i] = fcntl(fds[i] < 0 ? null : fds[i], F_DUPFD_CLOEXEC, 3);
                if (kept[i] < 0)
                        return -errno;
        }
        for (int i = 0; i < 3; i++)
                if (dup2(kept[i], i) < 0)
                        return -errno;
        return 0;
}

int runtime_call_exec(const RuntimeCall *call) {
        sigset_t none;
        int r = 0;

        if (call->hide)
                r = hide_mount(call->hide);
        if (r >= 0)
                r = place_fds(call->fds);
        if (r < 0)
                return r;
        oom_score_reset(); /* the container inherits it from the runtime */
        (void)sigemptyset(&none);
        (void)sigprocmask(SIG_SETMASK, &none, NULL);
        (void)signal(SIGPIPE, SIG_DFL);
        (void)execv(call->argv[0], call->argv);
        return -errno;
}

int runtime_call_start(const RuntimeCall *call, pid_t *ret_pid, Error *error) {
        pid_t pid = fork();

        if (pid < 0)
                return error_set_errno(error, -errno, "cannot start %s", call->argv[0]);
        if (pid == 0) {
                (void)runtime_call_exec(call);
                _exit(127); /* as a shell says that there is no such program */
        }
        *ret_pid = pid;
        return 0;
}
