/* Log-ins in the forms that dockerd takes; see login.h. */
#include "containers/image/login.h"

#include <errno.h>
#include <stdio.h>

#include "containers/image/reference.h"

json_t *login_normalize(json_t *login) {
        json_t *result = json_is_object(login) ? json_object() : NULL, *value;
        const char *key;

        json_object_foreach (login, key, value) {
                _cleanup_free_ char *name = str_lower(strdup(key));

                (void)json_object_set(result, name, value);
        }
        return result;
}

void login_host(const char *address, char ret[static LOGIN_HOST_MAX]) {
        const char *begin = strstr(address, "://");

        begin = begin ? begin + strlen("://") : address;
        (void)snprintf(ret, LOGIN_HOST_MAX, "%.*s", (int)min_of(strcspn(begin, "/"), (size_t)LOGIN_HOST_MAX - 1),
                       begin);
        if (!ret[0] || str_equals(ret, "index.docker.io") || str_equals(ret, "registry-1.docker.io"))
                (void)snprintf(ret, LOGIN_HOST_MAX, "%s", REFERENCE_HOST_DEFAULT);
}

json_t *login_normalize_all(json_t *logins) {
        json_t *result = json_is_object(logins) ? json_object() : NULL, *login;
        const char *key;

        json_object_foreach (logins, key, login) {
                char host[LOGIN_HOST_MAX];
                bool is_usual;

                login_host(key, host);
                is_usual = str_equals(key,
                                      str_equals(host, REFERENCE_HOST_DEFAULT) ? "https://index.docker.io/v1/" : host);
                if (*key && json_object_size(login) > 0 && (is_usual || !json_object_get(result, host)))
                        (void)json_object_set_new(result, host, login_normalize(login));
        }
        return result;
}

RegistryOptions login_credentials(const json_t *login) {
        return (RegistryOptions){.username = json_string_value(json_object_get(login, "username")),
                                 .password = json_string_value(json_object_get(login, "password")),
                                 .identity_token = json_string_value(json_object_get(login, "identitytoken")),
                                 .registry_token = json_string_value(json_object_get(login, "registrytoken"))};
}

int login_copy_credentials(const RegistryOptions *from, RegistryOptions *ret, StringList *strings) {
        const char *const texts[] = {from->username, from->password, from->identity_token, from->registry_token};
        const char **const copies[] = {&ret->username, &ret->password, &ret->identity_token, &ret->registry_token};

        for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
                if (!texts[i] || !texts[i][0])
                        continue;
                if (string_list_add(strings, texts[i]) < 0)
                        return -ENOMEM;
                *copies[i] = strings->items[strings->length - 1];
        }
        return 0;
}
