/* Checks of names. They end up in certificates, in keys of the store and in files of settings. */
#include "cluster/rules/identity.h"

#include <errno.h>
#include <strings.h>

enum { LABEL_MAX = 63, HOST_MAX = 253 };

static const char *const role_names[] = {
        [MACHINE_VOTER] = "voter", [MACHINE_WORKER] = "worker", [MACHINE_CLIENT] = "client"};

const char *machine_role_name(MachineRole role) {
        return role_names[role];
}

int machine_role_parse(const char *name, MachineRole *ret) {
        for (MachineRole role = MACHINE_VOTER; role <= MACHINE_WORKER; role++)
                if (str_equals(name, role_names[role])) {
                        *ret = role;
                        return 0;
                }
        return -EINVAL;
}

static bool is_label(Slice label, size_t max) {
        for (size_t i = 0; i < label.length; i++) {
                char c = label.data[i];

                if ((c < 'a' || c > 'z') && (c < 'A' || c > 'Z') && (c < '0' || c > '9') && c != '-')
                        return false;
        }
        return label.length > 0 && label.length <= max && label.data[0] != '-' && label.data[label.length - 1] != '-';
}

int machine_name_check(const char *name, Error *error) {
        if (is_label(slice_from(name), MACHINE_NAME_MAX) && strcasecmp(name, "localhost") != 0)
                return 0;
        return error_set(error, -EINVAL,
                         "\"%.80s\" cannot be the name of a machine: it has to consist of letters, digits and inner "
                         "hyphens, at most %d, and must not be localhost",
                         name, MACHINE_NAME_MAX);
}

bool machine_host_is_valid(const char *host) {
        const char *last = strrchr(host, '.');
        Slice rest = slice_from(host), label;

        if (!last || rest.length > HOST_MAX || strcasecmp(last, ".faering") == 0 || strcasecmp(last, ".localhost") == 0)
                return false;
        while (slice_split(&rest, '.', &label))
                if (!is_label(label, LABEL_MAX))
                        return false;
        return true;
}

bool machine_id_is_valid(const char *id) {
        return strlen(id) == MACHINE_ID_MAX - 1 && strspn(id, "0123456789abcdef") == MACHINE_ID_MAX - 1;
}
