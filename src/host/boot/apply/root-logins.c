/* Reads which accounts of a root have a shell, a password or an SSH key. */
#include <errno.h>
#include <fcntl.h>
#include <pwd.h>
#include <shadow.h>

#include "host/boot/apply/accounts.h"

#define SSHD_FOLDER "/etc/ssh/sshd_config.d"

/* Asks `test` about the file folder/name. One that exists and cannot be read may hold anything. */
static bool file_passes(const RootFiles *files, const char *folder, const char *name, bool (*test)(Slice text),
                        Logins *logins) {
        _cleanup_free_ char *path = str_printf("%s/%s", folder, name);
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        int r = path ? root_files_read(files, path, AUTHORIZED_KEYS_MAX, &text, NULL) : -ENOMEM;

        if (r < 0 && r != -ENOENT && r != -ENOTDIR)
                logins->other_ways = true;
        return r >= 0 && test(buffer_slice(&text));
}

static void read_passwords(const RootFiles *files, Logins *logins) {
        FILE *stream = root_files_open_stream(files, "/etc/shadow");
        const struct spwd *one;

        if (!stream) {
                logins->other_ways = logins->other_ways || errno != ENOENT;
                return;
        }
        while ((one = fgetspent(stream))) {
                Login *login = logins_find(logins, one->sp_namp);
                const char *hash = one->sp_pwdp ?: "*";

                if (!login)
                        continue;
                login->locked = hash[0] == '!';
                login->has_password = hash[0] == '\0' || password_hash_opens(hash + login->locked);
        }
        (void)fclose(stream);
}

static int read_sshd(const RootFiles *files, Logins *logins) {
        _cleanup_close_ int folder = root_files_open_below(files, SSHD_FOLDER, O_RDONLY | O_DIRECTORY);
        _cleanup_string_list_ StringList names = {0};
        bool found = file_passes(files, "/etc/ssh", "sshd_config", sshd_has_other_keys, logins);

        if (folder >= 0 && folder_list_names(folder, &names) == -ENOMEM)
                return -ENOMEM;
        for (size_t i = 0; i < names.length && !found; i++)
                found = file_passes(files, SSHD_FOLDER, names.items[i], sshd_has_other_keys, logins);
        logins->other_ways = logins->other_ways || found;
        return 0;
}

int root_files_read_logins(const RootFiles *files, Logins *logins) {
        FILE *stream = root_files_open_stream(files, "/etc/passwd");
        const struct passwd *one;

        if (!stream)
                return 0;
        logins->running = files->is_machine;
        while ((one = fgetpwent(stream))) {
                Login *login = logins_add(logins, one->pw_name, one->pw_dir ?: "/", one->pw_shell ?: "");

                if (!login) {
                        (void)fclose(stream);
                        return -ENOMEM;
                }
                login->has_key = login->has_shell &&
                                 file_passes(files, login->home, ".ssh/authorized_keys", ssh_keys_open, logins);
        }
        (void)fclose(stream);
        read_passwords(files, logins);
        return read_sshd(files, logins);
}
