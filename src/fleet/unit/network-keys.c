/* Reads the lines of Network=, InternalNetwork= and Publish=. What passes here is plain text wherever it is written later. */
#include "fleet/unit/network-keys.h"

#include <errno.h>
#include <stdlib.h>

#define BLANKS " \t\n\v\f\r"
#define DIGITS "0123456789"
#define ALPHANUMERIC "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ" DIGITS

enum { LABEL_MAX = 63 };

void unit_networking_deinit(UnitNetworking *networking) {
        for (size_t i = 0; i < networking->n_networks; i++) {
                free(networking->networks[i].name);
                string_list_deinit(&networking->networks[i].names);
        }
        for (size_t i = 0; i < networking->n_published; i++) {
                free(networking->published[i].host);
                free(networking->published[i].path);
        }
        free(networking->networks);
        free(networking->published);
        *networking = (UnitNetworking){0};
}

static UnitNetwork *append_network(UnitNetworking *to, const char *name, bool internal) {
        UnitNetwork *larger = reallocarray(to->networks, to->n_networks + 1, sizeof(*larger));

        if (!larger)
                return NULL;
        to->networks = larger;
        larger[to->n_networks] = (UnitNetwork){.name = strdup(name), .internal = internal};
        return larger[to->n_networks].name ? &larger[to->n_networks++] : NULL;
}

static int append_published(UnitNetworking *to, const char *host, const char *path, uint16_t port) {
        UnitPublished *larger = reallocarray(to->published, to->n_published + 1, sizeof(*larger)), *added;

        if (!larger)
                return -ENOMEM;
        to->published = larger;
        added = &larger[to->n_published++];
        *added = (UnitPublished){strdup(host), strdup(path), port};
        return added->host && added->path ? 0 : -ENOMEM;
}

int unit_networking_copy(const UnitNetworking *from, UnitNetworking *to) {
        for (size_t i = 0; i < from->n_networks; i++) {
                UnitNetwork *network = append_network(to, from->networks[i].name, from->networks[i].internal);

                if (!network || string_list_add_all(&network->names, &from->networks[i].names) < 0)
                        return -ENOMEM;
        }
        for (size_t i = 0; i < from->n_published; i++)
                if (append_published(to, from->published[i].host, from->published[i].path, from->published[i].port) < 0)
                        return -ENOMEM;
        return 0;
}

/* A heap copy of the next word, which is empty at the end of the line. */
static char *next_word(const char **at) {
        const char *start = *at + strspn(*at, BLANKS);
        const size_t length = strcspn(start, BLANKS);

        *at = start + length;
        return slice_dup((Slice){start, length});
}

static bool has_valid_labels(const char *name) {
        Slice rest = slice_from(name), label;

        while (slice_split(&rest, '.', &label))
                if (label.length == 0 || label.length > LABEL_MAX)
                        return false;
        return strlen(name) <= DNS_NAME_MAX;
}

/* ---- networks ---- */

int unit_network_name_check(const char *name, Error *error) {
        if (name[strspn(name, ALPHANUMERIC "_.-")] || !has_valid_labels(name))
                return error_set(
                        error, -EINVAL,
                        "\"%.100s\" cannot be a name in DNS: expected letters, digits, \"_\" and \"-\", with 1 "
                        "to %d of them between dots and at most %d in all",
                        name, LABEL_MAX, DNS_NAME_MAX);
        return 0;
}

static int add_names(UnitNetwork *network, const char *at, Error *error) {
        for (;;) {
                _cleanup_free_ char *name = next_word(&at);

                if (!name)
                        return -ENOMEM;
                if (!*name)
                        return 0;
                if (unit_network_name_check(name, error) < 0)
                        return -EINVAL;
                (void)str_lower(name);
                if (string_list_contains(&network->names, name))
                        continue;
                if (network->names.length == UNIT_NAMES_MAX)
                        return error_set(error, -EINVAL, "a unit may have at most %d names in a network",
                                         UNIT_NAMES_MAX);
                if (string_list_add(&network->names, name) < 0)
                        return -ENOMEM;
        }
}

int unit_networking_add_network(UnitNetworking *to, const char *line, bool internal, Error *error) {
        _cleanup_free_ char *name = next_word(&line);
        UnitNetwork *network = NULL;

        if (!name)
                return -ENOMEM;
        if (!*name || strlen(name) > NETWORK_NAME_MAX || name[strspn(name, ALPHANUMERIC "_.-+")])
                return error_set(
                        error, -EINVAL,
                        "expected a network of 1 to %d letters, digits and \"_.-+\", and then the unit's names",
                        NETWORK_NAME_MAX);
        for (size_t i = 0; i < to->n_networks; i++)
                if (str_equals(to->networks[i].name, name))
                        network = &to->networks[i];
        if (network && network->internal != internal)
                return error_set(error, -EINVAL, "%s stands both in Network= and in InternalNetwork=", name);
        if (!network && to->n_networks == UNIT_NETWORKS_MAX)
                return error_set(error, -EINVAL, "a unit may be in at most %d networks", UNIT_NETWORKS_MAX);
        network = network ?: append_network(to, name, internal);
        return network ? add_names(network, line, error) : -ENOMEM;
}

/* ---- published names ---- */

static bool is_ascii(const char *text) {
        for (; *text; text++)
                if ((unsigned char)*text >= 0x80)
                        return false;
        return true;
}

static int check_host(const char *host, Error *error) {
        const char *last = strrchr(host, '.');

        if (!is_ascii(host))
                return error_set(error, -EINVAL, "write the host name in its ASCII form, which begins with xn--");
        if (strchr(host, '*'))
                return error_set(error, -EINVAL, "a host name cannot be a wildcard; publish each name");
        if (strchr(host, ':'))
                return error_set(error, -EINVAL, "expected a host name without a port: the entrance uses 80 and 443");
        if (host[strspn(host, ALPHANUMERIC ".-")] || !has_valid_labels(host) || host[0] == '-' ||
            str_ends_with(host, "-") || strstr(host, ".-") || strstr(host, "-."))
                return error_set(error, -EINVAL,
                                 "expected a host name such as shop.example.org, of letters, digits and \"-\"");
        last = last ? last + 1 : host;
        if (!last[strspn(last, DIGITS)])
                return error_set(error, -EINVAL, "expected a host name, not an address");
        return 0;
}

static int check_path(const char *path, Error *error) {
        Slice rest = slice_from(path + 1), part;

        if (strlen(path) > PUBLISH_PATH_MAX || path[strspn(path, ALPHANUMERIC "/_.-~+@:,=")])
                return error_set(error, -EINVAL, "a path may have up to %d letters, digits and \"/_.-~+@:,=\"",
                                 PUBLISH_PATH_MAX);
        while (path[1] && slice_split(&rest, '/', &part))
                if (part.length <= 2 && strncmp(part.data, "..", part.length) == 0)
                        return error_set(error, -EINVAL, "a path cannot have \"//\", \".\" or \"..\"");
        return 0;
}

int unit_publish_parse(const char *text, char **ret_host, char **ret_path, Error *error) {
        const size_t length = strcspn(text, "/");
        _cleanup_free_ char *host = slice_dup((Slice){text, length}),
                            *path = strdup(text[length] ? text + length : "/");

        if (!host || !path)
                return -ENOMEM;
        if (strstr(text, "://"))
                return error_set(error, -EINVAL, "leave out \"%.*s://\": the entrance always uses HTTPS",
                                 (int)min_of(strcspn(text, ":"), (size_t)LABEL_MAX), text);
        if (str_ends_with(host, "."))
                host[length - 1] = '\0';
        if (path[1] && str_ends_with(path, "/"))
                path[strlen(path) - 1] = '\0';
        if (check_host(host, error) < 0 || check_path(path, error) < 0)
                return -EINVAL;
        (void)str_lower(host);
        *ret_host = take_ptr(host);
        *ret_path = take_ptr(path);
        return 0;
}

int unit_networking_add_published(UnitNetworking *to, const char *line, Error *error) {
        _cleanup_free_ char *name = next_word(&line), *number = next_word(&line), *host = NULL, *path = NULL;
        uint64_t port;
        int r;

        if (!name || !number)
                return -ENOMEM;
        if (line[strspn(line, BLANKS)] || str_parse_u64(slice_from(number), UINT16_MAX, &port) < 0 || port == 0)
                return error_set(error, -EINVAL,
                                 "expected HOST[/PATH] and the unit's port, such as \"shop.example.org 8000\"");
        r = unit_publish_parse(name, &host, &path, error);
        if (r < 0)
                return r;
        for (size_t i = 0; i < to->n_published; i++)
                if (str_equals(to->published[i].host, host) && str_equals(to->published[i].path, path))
                        return error_set(error, -EINVAL, "this unit publishes that name twice");
        if (to->n_published == UNIT_PUBLISHED_MAX)
                return error_set(error, -EINVAL, "a unit may publish at most %d names", UNIT_PUBLISHED_MAX);
        return append_published(to, host, path, (uint16_t)port);
}
