/*
 * Lets this voter's sshd admit deploy keys. A new drop-in is first tried in a mount namespace, where it lies over the
 * real file, so no sshd ever reads settings that have not passed. Every step can be repeated.
 */
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <pwd.h>
#include <sched.h>
#include <shadow.h>
#include <sys/mount.h>

#include "base/deploy-keys.h"
#include "base/log.h"
#include "cli/gate/service/gate.h"
#include "cli/gate/service/jail.h"
#include "cli/gate/service/slots.h"
#include "cli/gate/service/sshd-settings.h"
#include "cli/verb.h"
#include "client/fleet/service.h"
#include "cluster/gate.h"
#include "cluster/rules/keys.h"
#include "cluster/rules/self.h"
#include "cluster/sshd.h"
#include "os/file.h"
#include "os/run-program.h"

/* The drop-in that is tried. It stays until sshd has been reloaded, so that a run which was cut short is continued. */
#define CANDIDATE "/run/faering/gate-sshd.conf"

/* What "sshd -T" prints. */
typedef struct Effective {
        Buffer own;    /* for the user of deploy keys */
        Buffer others; /* for root and for an ordinary user */
} Effective;

static void effective_deinit(Effective *effective) {
        buffer_deinit(&effective->own);
        buffer_deinit(&effective->others);
}

static int ask_sshd(Effective *effective, Error *error) {
        static const char *const users[] = {("user=" DEPLOY_KEY_USER), "user=root", "user=nobody"};
        int r = run_program((const char *const[]){"sshd", "-t", NULL}, slice_from(""), error);

        if (r < 0)
                return r;
        for (size_t i = 0; i < ARRAY_SIZE(users); i++) {
                r = run_program_output((const char *const[]){"sshd", "-T", "-C", users[i], NULL}, slice_from(""),
                                       FILE_SMALL_MAX, i == 0 ? &effective->own : &effective->others, error);
                if (r < 0)
                        return r;
        }
        return 0;
}

static int try_candidate(const char *text, const Effective *before, Error *error) {
        _cleanup_(effective_deinit) Effective after = {0};
        int r = file_replace(CANDIDATE, 0644, slice_from(text), false, error);

        if (r < 0)
                return r;
        if (unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) < 0 ||
            mount(CANDIDATE, GATE_DROP_IN, NULL, MS_BIND, NULL) < 0)
                return error_set_errno(error, -errno, "cannot try the settings for sshd");
        r = ask_sshd(&after, error);
        (void)umount2(GATE_DROP_IN, MNT_DETACH);
        if (r < 0)
                return error_prefix(error, r, "sshd refuses the settings for deploy keys");
        if (!slice_equals(buffer_text(&before->others), buffer_text(&after.others)))
                return error_set(error, -EPERM, "with " GATE_DROP_IN ", sshd would treat other users differently");
        return sshd_settings_check(text, buffer_text(&after.own), error);
}

static int install(const char *text, const Effective *before, bool is_new, Error *error) {
        int r = file_make_folder("/etc/ssh/sshd_config.d", 0755, error);

        if (r < 0)
                return r;
        if (mknod(GATE_DROP_IN, S_IFREG | 0644, 0) < 0 && errno != EEXIST) /* an empty file to mount on */
                return error_set_errno(error, -errno, "cannot create " GATE_DROP_IN);
        r = try_candidate(text, before, error);
        if (r < 0 && is_new)
                (void)unlink(GATE_DROP_IN);
        return r < 0 ? r : file_replace(GATE_DROP_IN, 0644, slice_from(text), true, error);
}

/* Without PAM, sshd refuses a user whose password is locked with "!", even with a key. No password matches "*" either. */
static int unlock_user(const Effective *effective, Error *error) {
        const struct spwd *user = getspnam(DEPLOY_KEY_USER);

        if (!user || user->sp_pwdp[0] != '!' ||
            sshd_settings_have(buffer_text(&effective->own), slice_from("UsePAM yes")))
                return 0;
        return run_program((const char *const[]){"usermod", "--password", "*", DEPLOY_KEY_USER, NULL}, slice_from(""),
                           error);
}

/* systemd-sysusers leaves a user alone that somebody has made or changed. */
static int check_user(const char *program, Error *error) {
        const struct passwd *user = getpwnam(DEPLOY_KEY_USER);
        const struct group *group = getgrnam("faering");
        _cleanup_free_ char *shell = user ? realpath(user->pw_shell, NULL) : NULL;
        bool is_member;

        if (!shell || !group || !str_equals(shell, program))
                return error_set(error, -EPERM,
                                 "the user " DEPLOY_KEY_USER
                                 " has another shell. Run \"usermod --shell %s " DEPLOY_KEY_USER "\" there",
                                 program);
        is_member = user->pw_gid == group->gr_gid;
        for (char **name = group->gr_mem; *name; name++)
                is_member |= str_equals(*name, DEPLOY_KEY_USER);
        if (is_member)
                return error_set(error, -EPERM,
                                 "the user " DEPLOY_KEY_USER
                                 " is in the group faering, which amounts to root. Take it out");
        return 0;
}

static int set_up_sshd(Error *error) {
        _cleanup_free_ char *program = file_own_program(), *text = program ? sshd_settings_write(program) : NULL;
        _cleanup_(effective_deinit) Effective now = {0};
        _cleanup_buffer_ Buffer old = BUFFER_INIT;
        int r;

        if (!text)
                return error_set(error, -ENOMEM, "out of memory");
        if (!run_program_is_there("sshd"))
                return error_set(error, -ENOENT, "it has no sshd. Install the package openssh-server");
        r = check_user(program, error);
        if (r < 0)
                return r;
        (void)mkdir("/run/sshd", 0755); /* even a check needs it, and it is missing while sshd waits for its socket */
        r = ask_sshd(&now, error);
        if (r < 0)
                return error_prefix(error, r, "the settings of sshd are broken already, and were left alone");
        (void)file_read(GATE_DROP_IN, FILE_SMALL_MAX, &old, NULL);
        if (str_equals(text_of(&old), text))
                r = sshd_settings_check(text, buffer_text(&now.own), error);
        else
                r = install(text, &now, buffer_length(&old) == 0, error);
        if (r < 0)
                return r;
        r = access(CANDIDATE, F_OK) == 0 ? sshd_reload(error) : 0;
        if (r < 0)
                return error_prefix(error, r, "cannot reload sshd");
        (void)unlink(CANDIDATE);
        return unlock_user(&now, error);
}

static int open_gate(System *system, Error *error) {
        JailUser user;
        int r = jail_find_user(&user, error);

        if (r < 0)
                return r;
        r = set_up_sshd(error);
        if (r < 0) {
                /* The service believes the login shell, and so must not be there for whomever else sshd might let in. */
                (void)system_halt(system, GATE_SOCKET_UNIT, NULL);
                return r;
        }
        if ((mknod(SLOTS_FILE, S_IFREG | 0600, 0) < 0 && errno != EEXIST) || chown(SLOTS_FILE, user.uid, user.gid) < 0)
                return error_set_errno(error, -errno, "cannot create " SLOTS_FILE);
        r = run_program((const char *const[]){"systemctl", "start", GATE_SOCKET_UNIT, NULL}, slice_from(""), error);
        if (r < 0)
                return r;
        if (!sshd_runs())
                return error_set(error, -ESRCH,
                                 "its sshd does not run as ssh.service. Run \"systemctl enable --now ssh\" there");
        return 0;
}

/* `problem` is empty if there is none. */
static int report(System *system, const char *problem, Error *error) {
        _cleanup_self_ Self self = {0};
        const int r = self_read(system, &self, error);

        if (r < 0)
                return r;
        return service_put(system, key_in(GATE_REPORTS, self.own.name).text,
                           json_pack("{s:i, s:o}", "format", GATE_REPORT_FORMAT, "problem",
                                     json_string(problem) ?: json_string("see its journal of " GATE_OPEN_UNIT)),
                           0, error);
}

int gate_open(void) {
        _cleanup_(system_freep) System *system = system_new(&(SystemConfig){.logs = true});
        Error problem = ERROR_NONE, error = {.text = "out of memory"};
        int r;

        if (!system)
                return CLI_FAILED;
        if (!gate_belongs_here())
                return CLI_OK;
        r = open_gate(system, &problem);
        if (r < 0)
                log_error("this machine admits no deploy keys: %s", problem.text);
        if (report(system, r < 0 ? problem.text : "", &error) < 0) {
                log_warning("cannot tell the cluster whether this machine admits deploy keys: %s", error.text);
                return CLI_FAILED;
        }
        return r < 0 ? CLI_FAILED : CLI_OK;
}
