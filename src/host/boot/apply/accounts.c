#include "host/boot/apply/accounts.h"

#include <errno.h>
#include <crypt.h>
#include <grp.h>
#include <shadow.h>
#include <stdio.h>
#include <zlib.h>

#include "host/boot/config/plan.h"
#include "os/run-program.h"

#define KEY_SOURCE_PATH "/var/lib/faering/boot/key-source"

static int accounts_exists(BootAccounts *base, const char *user, Error *error) {
        RootUser found;
        int r = root_files_find_user(container_of(base, RootAccounts, base)->files, user, &found);

        if (r == -ENOENT)
                return 0;
        if (r < 0)
                return error_set_errno(error, r, "cannot look up the user %s", user);
        free(found.home);
        return 1;
}

/* "NAME [--root DIR]". */
static int begin_command(const RootAccounts *accounts, const char *name, StringList *argv) {
        int r = string_list_add(argv, name);

        if (r >= 0 && !accounts->files->is_machine) {
                r = string_list_add(argv, "--root");
                if (r >= 0)
                        r = string_list_add(argv, accounts->root);
        }
        return r;
}

static int run_list(const StringList *argv, Slice input, Error *error) {
        return run_program((const char *const *)argv->items, input, error);
}

static int accounts_create(BootAccounts *base, const char *user, const StringList *options, Error *error) {
        const RootAccounts *accounts = container_of(base, RootAccounts, base);
        _cleanup_string_list_ StringList argv = {0};
        int r = accounts->files->dry ? 0 : begin_command(accounts, "useradd", &argv);

        if (accounts->files->dry)
                return 0;
        /* "*" is no password's hash: what coreos-cloudinit gives. A real one follows by chpasswd, not on a command
         * line, which anyone can read. */
        if (r >= 0)
                r = string_list_add(&argv, "--password");
        if (r >= 0)
                r = string_list_add(&argv, "*");
        for (size_t i = 0; i < options->length && r >= 0; i++)
                r = string_list_add(&argv, options->items[i]);
        if (r >= 0)
                r = string_list_add(&argv, user);
        return r < 0 ? r : run_list(&argv, (Slice){"", 0}, error);
}

static bool is_password(const char *have, const char *wanted, bool plain) {
        struct crypt_data data = {0};
        const char *hash = plain && *have ? crypt_rn(wanted, have, &data, sizeof(data)) : wanted;
        bool is = hash && str_equals(have, hash);

        explicit_bzero(&data, sizeof(data));
        return is;
}

/* The user's field of /etc/shadow, which the caller frees. NULL: there is none. */
static char *read_hash(const RootFiles *files, const char *user) {
        FILE *stream = root_files_open_stream(files, "/etc/shadow");
        struct spwd *one;
        char *hash = NULL;

        while (stream && !hash && (one = fgetspent(stream)))
                if (str_equals(one->sp_namp, user))
                        hash = strdup(one->sp_pwdp ?: "");
        if (stream)
                (void)fclose(stream);
        return hash;
}

static int accounts_set_password(BootAccounts *base, const char *user, const char *hash, bool plain, Error *error) {
        const RootAccounts *accounts = container_of(base, RootAccounts, base);
        _cleanup_string_list_ StringList argv = {0};
        _cleanup_free_ char *line = str_printf("%s:%s\n", user, hash), *have = read_hash(accounts->files, user);
        int r;

        if (!line)
                return -ENOMEM;
        if (have && is_password(have, hash, plain))
                return BOOT_SAME;
        if (accounts->files->dry)
                return 0;
        r = begin_command(accounts, "chpasswd", &argv);
        if (r >= 0 && !plain)
                r = string_list_add(&argv, "-e");
        return r < 0 ? r : run_list(&argv, slice_from(line), error);
}

/* "group" and who is in it, as /etc/group has them. */
static int read_group(const RootFiles *files, const char *group, StringList *members) {
        FILE *stream = root_files_open_stream(files, "/etc/group");
        struct group *one;
        int r = -ENOENT;

        while (stream && r == -ENOENT && (one = fgetgrent(stream)))
                if (str_equals(one->gr_name, group)) {
                        r = 0;
                        for (char **member = one->gr_mem; *member && r >= 0; member++)
                                r = string_list_add(members, *member);
                }
        if (stream)
                (void)fclose(stream);
        return r;
}

static int run_for(const RootAccounts *accounts, const char *const *words, Error *error) {
        _cleanup_string_list_ StringList argv = {0};
        int r = begin_command(accounts, words[0], &argv);

        for (size_t i = 1; words[i] && r >= 0; i++)
                r = string_list_add(&argv, words[i]);
        return r < 0 ? r : run_list(&argv, (Slice){"", 0}, error);
}

static int accounts_add_group(BootAccounts *base, const char *group, const StringList *members, Error *error) {
        const RootAccounts *accounts = container_of(base, RootAccounts, base);
        _cleanup_string_list_ StringList have = {0};
        const char *missing = NULL;
        int r = read_group(accounts->files, group, &have), same = r == -ENOENT ? 0 : BOOT_SAME;

        if (r == -ENOENT)
                r = accounts->files->dry ? 0 : run_for(accounts, (const char *const[]){"groupadd", group, NULL}, error);
        for (size_t i = 0; i < members->length && r >= 0; i++) {
                const char *user = members->items[i];

                if (string_list_contains(&have, user))
                        continue;
                same = 0;
                if (accounts->files->dry)
                        continue;
                if (accounts_exists(base, user, NULL) == 0)
                        missing = user;
                else
                        r = run_for(accounts, (const char *const[]){"usermod", "--append", "--groups", group, user, NULL},
                                    error);
        }
        if (r >= 0 && missing)
                return error_set(error, -ENOENT, "there is no user %s; create it under users:", missing);
        return r < 0 ? r : same;
}

static int accounts_change_password(BootAccounts *base, const char *user, PasswordChange change, Error *error) {
        const RootAccounts *accounts = container_of(base, RootAccounts, base);
        _cleanup_free_ char *hash = read_hash(accounts->files, user);
        bool locked = hash && hash[0] == '!';

        if (change == PASSWORD_LOCK && (!hash || locked || hash[0] == '*'))
                return BOOT_SAME;
        if (change == PASSWORD_UNLOCK && !(locked && password_hash_opens(hash + 1)))
                return BOOT_SAME;
        if (accounts->files->dry)
                return 0;
        if (change == PASSWORD_EXPIRE)
                return run_for(accounts, (const char *const[]){"chage", "--lastday", "0", user, NULL}, error);
        return run_for(accounts, (const char *const[]){"usermod", locked ? "--unlock" : "--lock", user, NULL}, error);
}

/*
 * The name of the file for keys that have no name of their own. The first source that brings keys has the plain name, as
 * on CoreOS. Each other source has its own, so that none replaces another's keys. The caller frees *ret.
 */
static int name_for_source(const RootAccounts *accounts, char **ret, Error *error) {
        _cleanup_free_ char *path = realpath(accounts->source, NULL);
        _cleanup_buffer_ Buffer first = BUFFER_INIT;
        Slice source = slice_from(path ?: accounts->source);
        RootFiles files = *accounts->files;
        int r = root_files_read(&files, KEY_SOURCE_PATH, AUTHORIZED_KEYS_MAX, &first, error);

        if (r == -ENOENT)
                r = files.base.ops->write(&files.base, KEY_SOURCE_PATH, source, 0644,
                                          (FileOwner){BOOT_FILE_KEEP, (gid_t)BOOT_FILE_KEEP}, error);
        if (r < 0)
                return r;
        if (buffer_length(&first) == 0 || slice_equals(buffer_slice(&first), source))
                *ret = strdup(PLAN_KEY_NAME);
        else
                *ret = str_printf(PLAN_KEY_NAME ".%08lx", crc32_z(0, (const Bytef *)source.data, source.length));
        return *ret ? 0 : -ENOMEM;
}

static int accounts_authorize(BootAccounts *base, const char *user, const char *key_name, Slice keys, Error *error) {
        const RootAccounts *accounts = container_of(base, RootAccounts, base);
        _cleanup_free_ char *own_name = NULL;
        RootUser found;
        int r = accounts->source && str_equals(key_name, PLAN_KEY_NAME) ? name_for_source(accounts, &own_name, error) : 0;

        if (r < 0)
                return r;
        r = root_files_find_user(accounts->files, user, &found);
        if (r == -ENOENT && accounts->files->dry)
                return 0; /* the plan makes it */
        if (r == -ENOENT)
                return error_set(error, r, "the user %s no longer exists", user);
        if (r < 0)
                return error_set_errno(error, r, "cannot look up the user %s", user);
        r = authorized_keys_write(accounts->files, &found, own_name ?: key_name, keys, error);
        free(found.home);
        return r;
}

void root_accounts_init(RootAccounts *accounts, const RootFiles *files, const char *root) {
        static const BootAccountsOps ops = {accounts_exists, accounts_create, accounts_add_group, accounts_set_password,
                                            accounts_authorize, accounts_change_password};

        *accounts = (RootAccounts){{&ops}, files, root, NULL};
}
