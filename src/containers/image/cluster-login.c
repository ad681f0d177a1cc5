/* Reads the file again for each transfer, so that a log-in or log-out counts at once; see cluster-login.h. */
#include "containers/image/cluster-login.h"

#include <strings.h>

#include "base/files-paths.h"

static bool is_given(const char *text) {
        return text && *text;
}

json_t *cluster_login_apply(const char *host, RegistryOptions *options) {
        json_t *all, *login;
        const char *name;

        if (is_given(options->username) || is_given(options->identity_token) || is_given(options->registry_token))
                return NULL;
        all = json_load_file(FILES_DIRECTORY "/" FILES_LOGINS_NAME, 0, NULL);
        json_object_foreach (all, name, login) {
                if (strcasecmp(name, host) != 0)
                        continue;
                options->username = json_string_value(json_object_get(login, "username"));
                options->password = json_string_value(json_object_get(login, "password"));
                options->identity_token = json_string_value(json_object_get(login, "identitytoken"));
        }
        return all;
}
