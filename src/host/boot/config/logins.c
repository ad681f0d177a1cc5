/* Follows the steps of a plan on a copy of the machine's accounts, to see whether anybody can log in afterwards. */
#include "host/boot/config/logins.h"

#include <errno.h>
#include <strings.h>

#include "base/array.h"
#include "base/deploy-keys.h"
#include "host/boot/config/user-list.h"

enum { DES_HASH_LENGTH = 13 };

void logins_deinit(Logins *logins) {
        for (size_t i = 0; i < logins->length; i++) {
                free(logins->items[i].name);
                free(logins->items[i].home);
        }
        free(logins->items);
        *logins = (Logins){0};
}

Login *logins_add(Logins *logins, const char *name, const char *home, const char *shell) {
        Login *login;

        if (array_reserve(&logins->items, &logins->capacity, logins->length + 1) < 0)
                return NULL;
        login = &logins->items[logins->length];
        *login = (Login){.name = strdup(name),
                         .home = home ? strdup(home) : str_printf("/home/%s", name),
                         .has_shell = !str_ends_with(shell, "/nologin") && !str_ends_with(shell, "/false")};
        if (!login->name || !login->home) {
                free(login->name);
                free(login->home);
                return NULL;
        }
        logins->length++;
        return login;
}

Login *logins_find(const Logins *logins, const char *name) {
        for (size_t i = 0; logins && i < logins->length; i++)
                if (str_equals(logins->items[i].name, name))
                        return &logins->items[i];
        return NULL;
}

static bool starts_with(Slice text, const char *start) {
        return text.length >= strlen(start) && strncasecmp(text.data, start, strlen(start)) == 0;
}

bool ssh_key_starts(Slice text) {
        return starts_with(text, "ssh-") || starts_with(text, "ecdsa-") || starts_with(text, "sk-");
}

bool ssh_keys_open(Slice text) {
        Slice line, word;

        while (text.data && slice_split(&text, '\n', &line)) {
                line = slice_trim(line);
                while (!starts_with(line, "#") && line.data && slice_split(&line, ' ', &word)) {
                        if (word.length > 0 && memmem(word.data, word.length, "command=", strlen("command=")))
                                break;
                        if (ssh_key_starts(word) && line.length > 0 && !strchr("<$.{[", line.data[0]))
                                return true;
                }
        }
        return false;
}

bool sshd_has_other_keys(Slice settings) {
        bool is_for_deploy_keys = false; /* they give no shell */
        Slice line;

        while (settings.data && slice_split(&settings, '\n', &line)) {
                line = slice_trim(line);
                if (starts_with(line, "Match"))
                        is_for_deploy_keys = slice_equals(line, slice_from("Match User " DEPLOY_KEY_USER));
                if (!is_for_deploy_keys &&
                    (starts_with(line, "AuthorizedKeys") || starts_with(line, "TrustedUserCAKeys")))
                        return true;
        }
        return false;
}

bool password_hash_opens(const char *hash) {
        return (hash[0] == '$' && strchr(hash + 1, '$')) || (strlen(hash) == DES_HASH_LENGTH && !strpbrk(hash, "!* "));
}

static const char *option_of(const Step *step, const char *option) {
        for (size_t i = 0; i + 1 < step->options.length; i++)
                if (str_equals(step->options.items[i], option))
                        return step->options.items[i + 1];
        return NULL;
}

static int follow_user(Logins *logins, const Step *step) {
        Login *login = logins_find(logins, step->user);

        if (!login && step->existing)
                return 0;
        if (!login)
                login = logins_add(logins, step->user, option_of(step, "--home-dir"), option_of(step, "--shell") ?: "");
        if (!login)
                return -ENOMEM;
        if (step->text) {
                login->has_password = step->plain || password_hash_opens(step->text);
                login->locked = false;
        }
        if (step->password_change == PASSWORD_LOCK || step->password_change == PASSWORD_UNLOCK)
                login->locked = step->password_change == PASSWORD_LOCK;
        return 0;
}

static bool writes_keys_of(const Step *step, const Login *login) {
        return (step->kind == STEP_FILE || step->kind == STEP_APPEND) && str_starts_with(step->path, login->home) &&
               str_equals(step->path + strlen(login->home), KEYS_FILE);
}

static void follow_keys(Logins *logins, const Step *step) {
        Slice text = {step->text, step->text_length};

        if (step->kind == STEP_KEYS && logins_find(logins, step->user) && (step->url || ssh_keys_open(text)))
                logins_find(logins, step->user)->has_key = true;
        if (!step->path || (step->kind != STEP_FILE && step->kind != STEP_APPEND))
                return;
        for (size_t i = 0; i < logins->length; i++)
                if (writes_keys_of(step, &logins->items[i]))
                        logins->items[i].has_key =
                                ssh_keys_open(text) || (step->kind == STEP_APPEND && logins->items[i].has_key);
        if (str_starts_with(step->path, "/etc/ssh/") && sshd_has_other_keys(text))
                logins->other_ways = true;
        /* Deferred files and scripts wait in this folder, and may bring a key. */
        if (str_starts_with(step->path, "/var/lib/") && text.length > 0 &&
            memmem(text.data, text.length, KEYS_FILE, strlen(KEYS_FILE)))
                logins->other_ways = true;
}

static bool concerns_logins(const BootPlan *plan) {
        for (size_t i = 0; i < plan->length; i++) {
                const Step *step = &plan->steps[i];

                if (step->kind == STEP_USER || step->kind == STEP_KEYS || str_ends_with(step->path ?: "", KEYS_FILE))
                        return true;
        }
        return false;
}

int plan_login_check(Planner *planner) {
        const Logins *before = planner->facts->logins;
        _cleanup_logins_ Logins logins = {0};
        const BootPlan *plan = planner->plan;

        if (!before || before->length == 0 || before->other_ways || plan->kind == USER_DATA_IGNITION)
                return 0;
        /* Whoever applies a file by hand has got in somehow, and that way stays as it is. */
        if (planner->facts->rule == RULE_NOW && before->running && !concerns_logins(plan))
                return 0;
        for (size_t i = 0; i < before->length; i++) {
                const Login *one = &before->items[i];
                Login *copy = logins_add(&logins, one->name, one->home, "");

                if (!copy)
                        return -ENOMEM;
                *copy = (Login){copy->name, copy->home, one->has_shell, one->has_key, one->has_password, one->locked};
        }
        for (size_t i = 0; i < plan->length; i++) {
                if (plan->steps[i].kind == STEP_USER && follow_user(&logins, &plan->steps[i]) < 0)
                        return -ENOMEM;
                follow_keys(&logins, &plan->steps[i]);
        }
        for (size_t i = 0; i < logins.length; i++)
                if (logins.items[i].has_shell &&
                    (logins.items[i].has_key || (logins.items[i].has_password && !logins.items[i].locked)))
                        return 0;
        if (logins.other_ways)
                return 0;
        return planner_warn(planner, "nobody can log in after this: no user with a shell has an SSH key or a usable "
                                     "password; add your key under ssh_authorized_keys, unless a script or another "
                                     "source gives access");
}
