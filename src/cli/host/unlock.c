/* unlock: removes a machine from the semaphores of all groups. */
#include <errno.h>

#include "cli/host/host.h"
#include "host/update/holders.h"

/* By its name, or else by the start of its ID. */
static int find_holder(json_t *holders, const char *wanted, const char **ret_id, Error *error) {
        for (int by_name = 1; by_name >= 0 && *wanted; by_name--) {
                size_t matches = 0;
                const char *id;
                json_t *name;

                json_object_foreach (holders, id, name)
                        if (by_name ? str_equals(json_string_value(name), wanted) : str_starts_with(id, wanted)) {
                                *ret_id = id;
                                matches++;
                        }
                if (matches > 1)
                        return error_set(
                                error, -EINVAL,
                                "\"%s\" matches several machines; give the ID that \"faering host status\" shows",
                                wanted);
                if (matches == 1)
                        return 0;
        }
        return error_set(error, -ENOENT,
                         "no machine \"%s\" holds the reboot lock; \"faering host status\" shows which do", wanted);
}

int host_verb_unlock(void *userdata, VerbCall *call) {
        _cleanup_host_ Host host = {0};
        json_auto_t *holders = NULL;
        Error message = ERROR_NONE;
        const char *id = NULL;
        int r;

        if (!verb_read(call, NULL))
                return call->exit_code;
        r = host_open(&host, 0, NULL, &message);
        if (r >= 0)
                r = holders_list(&host, &holders, &message);
        if (r >= 0)
                r = find_holder(holders, call->arguments.items[0], &id, &message);
        if (r >= 0)
                r = holders_remove(&host, id, &message);
        if (r >= 0)
                (void)error_set(&message, 0, "%s no longer holds the reboot lock", call->arguments.items[0]);
        return host_verb_end(userdata, r, &message);
}
