/* Reading and writing the cluster's own keys. */
#include "cluster/rules/keys.h"

#include <errno.h>
#include <stdio.h>

#include "base/fleet-keys.h"

#define TURN_KEY "/_faering/command"
#define PUT_PATIENCE (30 * USEC_PER_SEC)
#define TURN_PATIENCE (600 * USEC_PER_SEC)

enum { TURN_SECONDS = 30 };

Key key_in(const char *folder, const char *name) {
        Key key;

        (void)snprintf(key.text, sizeof(key.text), "%.255s/%.255s", folder, name);
        return key;
}

void keys_deinit(Keys *keys) {
        string_list_deinit(&keys->paths);
        string_list_deinit(&keys->values);
}

const char *keys_value(const Keys *keys, const char *folder, const char *name) {
        const Key key = key_in(folder, name);

        for (size_t i = 0; i < keys->paths.length; i++)
                if (str_equals(keys->paths.items[i], key.text))
                        return keys->values.items[i];
        return "";
}

const char *keys_name(const Keys *keys, size_t at) {
        const char *slash = strrchr(keys->paths.items[at], '/');

        return slash ? slash + 1 : keys->paths.items[at];
}

int keys_fleet_prefixes(System *system, const char *at, Freshness freshness, StringList *ret, Error *error) {
        _cleanup_keys_ Keys announced = {0};
        int r = system_get(system, at, FLEET_PREFIXES_KEY, freshness, &announced, error);

        if (r < 0)
                return r;
        for (size_t i = 0; i < announced.values.length; i++) {
                const char *start = announced.values.items[i] + strspn(announced.values.items[i], "/");
                size_t length = strlen(start);

                while (length > 0 && start[length - 1] == '/')
                        length--;
                r = string_list_take(ret, str_printf("%s%.*s", length > 0 ? "/" : "", (int)length, start));
                if (r < 0)
                        return r;
        }
        return string_list_add(ret, FLEET_PREFIX_DEFAULT);
}

int board_put(System *system, const char *folder, const char *name, const char *value, Error *error) {
        const Usec end = system_now(system) + PUT_PATIENCE;

        for (;;) {
                int r = system_set(system, STORE_HERE, key_in(folder, name).text, value, BOARD_SECONDS, error);

                if (!board_is_away(r) || system_now(system) >= end)
                        return r;
                system_sleep(system, BOARD_PAUSE);
        }
}

bool board_is_away(int r) {
        return r == -EREMOTEIO || r == -ETIMEDOUT || r == -ECONNREFUSED || r == -ECONNRESET || r == -ENOENT ||
               r == -EPIPE;
}

int unfinished_check(System *system, Error *error) {
        _cleanup_keys_ Keys commands = {0};
        int r = system_get(system, STORE_HERE, UNFINISHED_KEY, READ_QUORUM, &commands, error);

        if (r < 0 || commands.values.length == 0)
                return r;
        return error_set(error, -EBUSY,
                         "\"faering cluster %s\" has not finished: wait for it, or run it again on a voter if it has "
                         "stopped",
                         commands.values.items[0]);
}

bool unfinished_removes_voter(System *system) {
        _cleanup_keys_ Keys commands = {0};

        (void)system_get(system, STORE_HERE, UNFINISHED_KEY, READ_LOCAL, &commands, NULL);
        for (size_t i = 0; i < commands.paths.length; i++)
                if (str_starts_with(keys_name(&commands, i), "remove-voter-") ||
                    str_equals(keys_name(&commands, i), "recover"))
                        return true;
        return false;
}

int turn_take(System *system, const char *name, Error *error) {
        const Usec end = system_now(system) + TURN_PATIENCE;

        for (bool told = false; system_now(system) < end; told = true) {
                /* only one command runs on a machine, so a turn with its name is this command's, or is left over */
                int r = system_swap(system, STORE_HERE, TURN_KEY, name, name, TURN_SECONDS, error);

                if (r == -EEXIST)
                        r = system_swap(system, STORE_HERE, TURN_KEY, NULL, name, TURN_SECONDS, error);
                if (r != -EEXIST)
                        return r;
                if (!told)
                        system_say(system, "Waiting until a command on another machine has ended.");
                system_sleep(system, USEC_PER_SEC);
        }
        return error_set(error, -EBUSY,
                         "commands on other machines have been changing the cluster for ten minutes: try again when "
                         "they have ended");
}

void turn_release(System *system, const char *at) {
        (void)system_clear(system, at, TURN_KEY, NULL); /* otherwise it expires */
}
