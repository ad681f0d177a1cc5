/* Checks a domain's setting, and finds the domain of a host; see domain.h. */
#include "fleet/entrance/rules/domain.h"

#include <errno.h>

#include "base/json.h"

#define ALPHANUMERIC "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"

static bool is_word_of(const char *text, const char *characters) {
        return *text && *text != '-' && !text[strspn(text, characters)];
}

static int check_variable(const char *name, const json_t *json, Error *error) {
        const char *value = json_string_value(json);

        if (!is_word_of(name, ALPHANUMERIC "_") || !value || strpbrk(value, "\r\n"))
                return error_set(error, -EINVAL,
                                 "each variable must be NAME=VALUE, with a name of letters, digits and _");
        if ((*value == '"' || *value == '\'') && value[1] && value[strlen(value) - 1] == *value)
                return error_set(error, -EINVAL, "%s is in quotes, but values are taken as they stand: remove them",
                                 name);
        if (str_ends_with(name, "_FILE"))
                return error_set(error, -EINVAL, "%s names a file, which lego's container lacks: give the value itself",
                                 name);
        return 0;
}

int entrance_domain_check(const char *domain, const json_t *setting, Error *error) {
        const char *provider, *image = ENTRANCE_LEGO_IMAGE, *name;
        json_t *variables, *resolvers = NULL, *value;

        if (!entrance_host_is_valid(domain) || !domain[strspn(domain, "0123456789.")])
                return error_set(error, -EINVAL, "\"%s\" is not a domain, such as example.org", domain);
        if (json_unpack((json_t *)setting, "{ss,so,s?s,s?o!}", "provider", &provider, "variables", &variables, "image",
                        &image, "resolvers", &resolvers) < 0 ||
            !json_is_object(variables) || (resolvers && !json_is_array(resolvers)))
                return error_set(error, -EINVAL,
                                 "a domain has a provider and variables, and may have an image and resolvers");
        if (!is_word_of(provider, ALPHANUMERIC "-") || str_equals(provider, "manual"))
                return error_set(error, -EINVAL,
                                 "expected lego's code of a provider that needs no person, such as cloudflare");
        if (!is_word_of(image, ALPHANUMERIC "._:/@-"))
                return error_set(error, -EINVAL, "expected the name of an image, such as " ENTRANCE_LEGO_IMAGE);
        for (size_t i = 0; i < json_array_size(resolvers); i++)
                if (!is_word_of(json_item(resolvers, i), ALPHANUMERIC ".:[]-"))
                        return error_set(error, -EINVAL,
                                         "expected a resolver's address, such as 192.0.2.1 or 192.0.2.1:53");
        json_object_foreach (variables, name, value)
                if (check_variable(name, value, error) < 0)
                        return -EINVAL;
        return 0;
}

const char *entrance_domain_find(const json_t *state, const char *host) {
        for (const char *rest = host; rest; rest = strchr(rest, '.') ? strchr(rest, '.') + 1 : NULL)
                if (json_object_get(json_object_get(state, "domains"), rest))
                        return rest;
        return NULL;
}

EntranceSubject entrance_domain_subject(const json_t *state, const char *host) {
        const char *domain = entrance_domain_find(state, host);
        EntranceSubject subject;

        if (domain)
                (void)snprintf(subject.name, sizeof(subject.name), "*.%s",
                               domain == host ? host : strchr(host, '.') + 1);
        else
                (void)snprintf(subject.name, sizeof(subject.name), "%s", host);
        return subject;
}
