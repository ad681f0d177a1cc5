/* Reads the lines of Network=, InternalNetwork=, Publish=, Redirect= and Role=. What passes is plain text wherever it is written. */
#include "fleet/unit/network-keys.h"

#include <errno.h>
#include <stdlib.h>

#include "fleet/unit/health-check.h"

#define BLANKS " \t\n\v\f\r"
#define DIGITS "0123456789"
#define ALPHANUMERIC "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ" DIGITS

enum { LABEL_MAX = 63 };

/* In the order of the bits of PublishOption. */
static const char *const option_words[] = {"https", "h2c", "strip-prefix", "hsts", "proxy-protocol", "passthrough"};

static void published_deinit(UnitPublished *published) {
        free(published->host);
        free(published->path);
        free(published->redirect);
}

void unit_networking_deinit(UnitNetworking *networking) {
        for (size_t i = 0; i < networking->n_networks; i++) {
                free(networking->networks[i].name);
                string_list_deinit(&networking->networks[i].names);
        }
        for (size_t i = 0; i < networking->n_published; i++)
                published_deinit(&networking->published[i]);
        for (size_t i = 0; i < networking->n_roles; i++) {
                free(networking->roles[i].name);
                free(networking->roles[i].check);
        }
        free(networking->roles);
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

static int append_published(UnitNetworking *to, const UnitPublished *from) {
        UnitPublished *larger = reallocarray(to->published, to->n_published + 1, sizeof(*larger)), *added;

        if (!larger)
                return -ENOMEM;
        to->published = larger;
        added = &larger[to->n_published++];
        *added = *from;
        added->host = strdup(from->host);
        added->path = strdup(from->path);
        added->redirect = from->redirect ? strdup(from->redirect) : NULL;
        return added->host && added->path && (added->redirect || !from->redirect) ? 0 : -ENOMEM;
}

static int append_role(UnitNetworking *to, const UnitRole *from) {
        UnitRole *larger = reallocarray(to->roles, to->n_roles + 1, sizeof(*larger)), *added;

        if (!larger)
                return -ENOMEM;
        to->roles = larger;
        added = &larger[to->n_roles++];
        *added = (UnitRole){strdup(from->name), strdup(from->check), from->is_optional, from->is_for_status};
        return added->name && added->check ? 0 : -ENOMEM;
}

int unit_networking_copy(const UnitNetworking *from, UnitNetworking *to) {
        to->is_guarded = from->is_guarded;
        for (size_t i = 0; i < from->n_networks; i++) {
                UnitNetwork *network = append_network(to, from->networks[i].name, from->networks[i].internal);

                if (!network || string_list_add_all(&network->names, &from->networks[i].names) < 0)
                        return -ENOMEM;
        }
        for (size_t i = 0; i < from->n_published; i++)
                if (append_published(to, &from->published[i]) < 0)
                        return -ENOMEM;
        for (size_t i = 0; i < from->n_roles; i++)
                if (append_role(to, &from->roles[i]) < 0)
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

static int refuse_plain_role(const char *name, Error *error) {
        return error_set(error, -EINVAL, "%s cannot be both a role and an ordinary name, which leads to all instances",
                         name);
}

static int add_names(const UnitNetworking *networking, UnitNetwork *network, const char *at, Error *error) {
        for (;;) {
                _cleanup_free_ char *name = next_word(&at);

                if (!name)
                        return -ENOMEM;
                if (!*name)
                        return 0;
                if (unit_network_name_check(name, error) < 0)
                        return -EINVAL;
                (void)str_lower(name);
                if (unit_networking_find_role(networking, name))
                        return refuse_plain_role(name, error);
                if (string_list_contains(&network->names, name))
                        continue;
                if (network->names.length == UNIT_NAMES_MAX + networking->n_roles)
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
        if (network)
                return add_names(to, network, line, error);
        network = append_network(to, name, internal);
        if (!network)
                return -ENOMEM;
        for (size_t i = 0; i < to->n_roles; i++)
                if (string_list_add(&network->names, to->roles[i].name) < 0)
                        return -ENOMEM;
        return add_names(to, network, line, error);
}

bool networking_has_name(const UnitNetworking *networking, const char *network, const char *name) {
        for (size_t i = 0; i < networking->n_networks; i++)
                if (str_equals(networking->networks[i].name, network))
                        return string_list_contains(&networking->networks[i].names, name);
        return false;
}

/* ---- roles ---- */

const UnitRole *unit_networking_find_role(const UnitNetworking *networking, const char *name) {
        for (size_t i = 0; i < networking->n_roles; i++)
                if (str_equals(networking->roles[i].name, name))
                        return &networking->roles[i];
        return NULL;
}

const UnitRole *unit_networking_main_role(const UnitNetworking *networking) {
        for (size_t i = 0; i < networking->n_roles; i++)
                if (!networking->roles[i].is_optional && !networking->roles[i].is_for_status)
                        return &networking->roles[i];
        return NULL;
}

static int validate_role_check(const char *text, Error *error) {
        _cleanup_health_check_ HealthCheck check = {0};
        const int r = health_check_parse(text, &check, NULL);

        if (r == -ENOMEM)
                return r;
        if (r < 0 || !check.host || (!str_equals(check.host, "localhost") && !str_equals(check.host, "127.0.0.1")))
                return error_set(error, -EINVAL,
                                 "expected a check such as http://localhost:8008/primary or tcp://localhost:6379. It "
                                 "always goes to the instance's own container");
        if (strlen(text) > ROLE_CHECK_MAX || text[strspn(text, ALPHANUMERIC "/_.-~+@:,=?&")])
                return error_set(error, -EINVAL, "a check may have up to %d letters, digits and \"/_.-~+@:,=?&\"",
                                 ROLE_CHECK_MAX);
        return 0;
}

int unit_networking_add_role(UnitNetworking *to, const char *line, Error *error) {
        _cleanup_free_ char *name = next_word(&line), *check = next_word(&line), *option = next_word(&line);
        int r;

        if (!name || !check || !option)
                return -ENOMEM;
        if (unit_network_name_check(str_lower(name), error) < 0)
                return -EINVAL;
        r = validate_role_check(check, error);
        if (r < 0)
                return r;
        if ((*option && !str_equals(option, "optional")) || line[strspn(line, BLANKS)])
                return error_set(error, -EINVAL, "only the word \"optional\" may follow the check");
        if (unit_networking_find_role(to, name))
                return error_set(error, -EINVAL, "the role %s is given twice", name);
        if (to->n_roles == UNIT_ROLES_MAX)
                return error_set(error, -EINVAL, "there may be at most %d roles", UNIT_ROLES_MAX);
        for (size_t i = 0; i < to->n_networks; i++)
                if (string_list_contains(&to->networks[i].names, name))
                        return refuse_plain_role(name, error);

        for (size_t i = 0; i < to->n_networks; i++)
                if (string_list_add(&to->networks[i].names, name) < 0)
                        return -ENOMEM;
        return append_role(to, &(UnitRole){.name = name, .check = check, .is_optional = *option != '\0'});
}

int unit_networking_add_status_role(UnitNetworking *to, const char *name, Error *error) {
        for (UnitRole *role = to->roles; role < to->roles + to->n_roles; role++) {
                if (strcasecmp(role->name, name) != 0)
                        continue;
                if (role->is_optional)
                        return error_set(error, -EINVAL, "the status never reports an optional role");
                role->is_for_status = true;
                return 0;
        }
        return error_set(error, -EINVAL, "no earlier line of Role= has that name");
}

/* ---- published names ---- */

static bool is_ascii(const char *text) {
        for (; *text; text++)
                if ((unsigned char)*text >= 0x80)
                        return false;
        return true;
}

/* `text` is ":2222". One port has one spelling, since names are compared as texts. */
static int check_tcp_port(const char *text, Error *error) {
        uint64_t port;

        if (str_ends_with(text, "/udp"))
                return error_set(error, -EINVAL, "the entrance does not support UDP. Open that port on the machine");
        if (text[1] == '0' || str_parse_u64(slice_from(text + 1), UINT16_MAX, &port) < 0)
                return error_set(error, -EINVAL, "expected a TCP port from 1 to 65535 and nothing else, such as :2222");
        if (slice_find_word(slice_from(":80 :443"), ' ', slice_from(text)) >= 0)
                return error_set(error, -EINVAL,
                                 "the entrance serves host names on the port %s. Publish a name, or another port",
                                 text + 1);
        if (slice_find_word(slice_from(":2374 :2378 :2379 :2380 :49154"), ' ', slice_from(text)) >= 0)
                return error_set(error, -EINVAL, "the cluster itself uses the port %s. Choose another", text + 1);
        return 0;
}

static int check_host(const char *name, Error *error) {
        const char *host = str_starts_with(name, "*.") ? name + strlen("*.") : name, *last = strrchr(host, '.');

        if (!is_ascii(host))
                return error_set(error, -EINVAL, "write the host name in its ASCII form, which begins with xn--");
        if (strchr(host, '*') || (host != name && !last))
                return error_set(error, -EINVAL,
                                 "a wildcard is \"*.\" before a domain of at least two labels, such as *.example.org");
        if (strchr(host, ':'))
                return error_set(error, -EINVAL,
                                 "expected a host name without a port: the entrance serves names on 80 and 443. A TCP "
                                 "port stands alone, such as :2222");
        if (host[strspn(host, ALPHANUMERIC ".-")] || !has_valid_labels(name) || host[0] == '-' ||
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
        if (text[0] == ':' && check_tcp_port(text, error) < 0)
                return -EINVAL;
        if (str_ends_with(host, "."))
                host[length - 1] = '\0';
        if (path[1] && str_ends_with(path, "/"))
                path[strlen(path) - 1] = '\0';
        if (text[0] != ':' && (check_host(host, error) < 0 || check_path(path, error) < 0))
                return -EINVAL;
        (void)str_lower(host);
        *ret_host = take_ptr(host);
        *ret_path = take_ptr(path);
        return 0;
}

/* Takes the port off the word "passthrough=PORT", and leaves any other word as it is. */
static int read_http_port(char *word, UnitPublished *published, Error *error) {
        char *equals = strchr(word, '=');
        uint64_t port;

        if (!str_starts_with(word, "passthrough="))
                return 0;
        if (str_parse_u64(slice_from(equals + 1), UINT16_MAX, &port) < 0 || port == 0)
                return error_set(error, -EINVAL, "expected the port for plain HTTP, such as passthrough=8080");
        if (published->http_port > 0 && published->http_port != port)
                return error_set(error, -EINVAL, "passthrough is given twice, with different ports");
        published->http_port = (uint16_t)port;
        *equals = '\0';
        return 0;
}

static int read_options(const char *at, UnitPublished *published, Error *error) {
        for (;;) {
                _cleanup_free_ char *word = next_word(&at);
                size_t i = 0;

                if (!word)
                        return -ENOMEM;
                if (!*word)
                        return 0;
                if (read_http_port(word, published, error) < 0)
                        return -EINVAL;
                while (i < ARRAY_SIZE(option_words) && !str_equals(word, option_words[i]))
                        i++;
                if (i == ARRAY_SIZE(option_words))
                        return error_set(error, -EINVAL,
                                         "\"%.50s\" is not an option: expected https, h2c, strip-prefix, hsts or "
                                         "passthrough, or for a TCP port proxy-protocol",
                                         word);
                published->options |= 1U << i;
        }
}

void unit_publish_write_options(const UnitPublished *published, Buffer *to) {
        for (size_t i = 0; i < ARRAY_SIZE(option_words); i++) {
                if (published->options & (1U << i))
                        (void)buffer_printf(to, " %s", option_words[i]);
                if (1U << i == PUBLISH_PASSTHROUGH && published->http_port > 0)
                        (void)buffer_printf(to, "=%u", published->http_port);
        }
}

static int check_passthrough(const UnitPublished *published, Error *error) {
        const unsigned others = published->options & ~(unsigned)(PUBLISH_PASSTHROUGH | PUBLISH_PROXY_PROTOCOL);

        if (others)
                return error_set(error, -EINVAL,
                                 "%s does not go with passthrough, where the entrance sees no request. Leave it out",
                                 option_words[__builtin_ctz(others)]);
        if (published->path[1])
                return error_set(error, -EINVAL,
                                 "with passthrough, the entrance sees no path. Publish all of %s instead",
                                 published->host);
        if (published->port == (published->http_port ?: PUBLISH_HTTP_PORT))
                return error_set(error, -EINVAL,
                                 "with passthrough, the port %u would get both TLS and plain HTTP. Publish the port "
                                 "for TLS, such as 443",
                                 published->port);
        return 0;
}

static int check_options(const UnitPublished *published, Error *error) {
        const unsigned options = published->options, for_http = options & ~(unsigned)PUBLISH_PROXY_PROTOCOL;
        const bool is_tcp = published->host[0] == ':';

        if (is_tcp && for_http)
                return error_set(error, -EINVAL, "%s is for a host name: the entrance passes a TCP port on unchanged",
                                 option_words[__builtin_ctz(for_http)]);
        if (options & PUBLISH_PASSTHROUGH)
                return check_passthrough(published, error);
        if (!is_tcp && options != for_http)
                return error_set(error, -EINVAL,
                                 "proxy-protocol is for a TCP port, or for passthrough. Under another host name, the "
                                 "service finds the visitor's address in X-Forwarded-For");
        if ((options & PUBLISH_HTTPS) && (options & PUBLISH_H2C))
                return error_set(error, -EINVAL, "choose either https, or h2c for HTTP/2 without TLS");
        if ((options & PUBLISH_STRIP_PREFIX) && !published->path[1])
                return error_set(error, -EINVAL, "strip-prefix needs a path to strip, such as %s/api", published->host);
        return 0;
}

bool unit_published_collide(const UnitPublished *a, const UnitPublished *b) {
        return str_equals(a->host, b->host) &&
               (str_equals(a->path, b->path) || ((a->options | b->options) & PUBLISH_PASSTHROUGH));
}

static int add_claim(UnitNetworking *to, const UnitPublished *claim, Error *error) {
        for (size_t i = 0; i < to->n_published; i++) {
                const UnitPublished *other = &to->published[i];

                if (str_equals(other->host, claim->host) && str_equals(other->path, claim->path))
                        return error_set(error, -EINVAL, "this unit publishes that name twice");
                if (unit_published_collide(other, claim))
                        return error_set(error, -EINVAL, "%s has passthrough, so none of its paths can be published",
                                         claim->host);
                if (other->redirect && claim->redirect &&
                    (str_equals(other->redirect, claim->host) || str_equals(claim->redirect, other->host)))
                        return error_set(error, -EINVAL, "one redirect leads to another. Give both the final name");
        }
        if (to->n_published == UNIT_PUBLISHED_MAX)
                return error_set(error, -EINVAL, "a unit may publish at most %d names", UNIT_PUBLISHED_MAX);
        return append_published(to, claim);
}

int unit_networking_add_published(UnitNetworking *to, const char *line, Error *error) {
        _cleanup_free_ char *name = next_word(&line), *number = next_word(&line);
        _cleanup_(published_deinit) UnitPublished claim = {0};
        uint64_t port;
        int r;

        if (!name || !number)
                return -ENOMEM;
        if (str_parse_u64(slice_from(number), UINT16_MAX, &port) < 0 || port == 0)
                return error_set(error, -EINVAL,
                                 "expected HOST[/PATH] or :PORT, and then the unit's port, such as "
                                 "\"shop.example.org 8000\"");
        claim.port = (uint16_t)port;
        r = unit_publish_parse(name, &claim.host, &claim.path, error);
        if (r < 0)
                return r;
        r = read_options(line, &claim, error);
        if (r < 0)
                return r;
        return check_options(&claim, error) < 0 ? -EINVAL : add_claim(to, &claim, error);
}

static int read_redirect_host(const char *text, char **ret, Error *error) {
        _cleanup_free_ char *path = NULL;
        const int r = unit_publish_parse(text, ret, &path, error);

        if (r < 0)
                return r;
        if (text[0] == ':' || path[1])
                return error_set(error, -EINVAL, "a redirect leads from a host name to another, and keeps the path");
        return 0;
}

int unit_networking_add_redirect(UnitNetworking *to, const char *line, Error *error) {
        _cleanup_free_ char *from = next_word(&line), *target = next_word(&line);
        _cleanup_(published_deinit) UnitPublished claim = {.path = strdup("/")};
        int r;

        if (!from || !target || !claim.path)
                return -ENOMEM;
        if (!*target || line[strspn(line, BLANKS)])
                return error_set(error, -EINVAL, "expected two host names, such as \"www.example.org example.org\"");
        r = read_redirect_host(from, &claim.host, error);
        if (r < 0)
                return r;
        r = read_redirect_host(target, &claim.redirect, error);
        if (r < 0)
                return r;
        if (claim.redirect[0] == '*')
                return error_set(error, -EINVAL, "a redirect must lead to one name, not to a wildcard");
        if (str_equals(claim.host, claim.redirect) ||
            (claim.host[0] == '*' && str_equals(claim.host + 1, claim.redirect + strcspn(claim.redirect, "."))))
                return error_set(error, -EINVAL, "%s would redirect to itself", claim.redirect);
        return add_claim(to, &claim, error);
}

void unit_networking_drop_redirects(UnitNetworking *networking) {
        size_t kept = 0;

        for (size_t i = 0; i < networking->n_published; i++)
                if (networking->published[i].redirect)
                        published_deinit(&networking->published[i]);
                else
                        networking->published[kept++] = networking->published[i];
        networking->n_published = kept;
}

static bool is_entrance_port(uint16_t port) {
        return port == 80 || port == 443;
}

int unit_networking_check(const UnitNetworking *networking, Error *error) {
        if (networking->n_roles > 0 && networking->n_networks == 0)
                return error_set(error, -EINVAL,
                                 "Role=%s: a role is a name in the unit's networks, so the unit needs Network=",
                                 networking->roles[0].name);
        for (size_t i = 0; networking->n_networks == 0 && i < networking->n_published; i++) {
                const UnitPublished *one = &networking->published[i];

                if (one->host[0] == ':' && strtoul(one->host + 1, NULL, 10) == one->port)
                        return error_set(error, -EINVAL,
                                         "Publish=%s %u: the unit listens on its machine, where the entrance needs "
                                         "that port, too. Give one of them another port",
                                         one->host, one->port);
                if ((one->options & PUBLISH_PASSTHROUGH) &&
                    (is_entrance_port(one->port) || is_entrance_port(one->http_port ?: PUBLISH_HTTP_PORT)))
                        return error_set(error, -EINVAL,
                                         "Publish=%s %u: the unit listens on its machine, where the entrance has the "
                                         "ports 80 and 443. Name two others, such as 8443 with passthrough=8080",
                                         one->host, one->port);
        }
        return 0;
}

bool unit_networking_passes_through(const UnitNetworking *networking) {
        for (size_t i = 0; i < networking->n_published; i++)
                if (networking->published[i].options & PUBLISH_PASSTHROUGH)
                        return true;
        return false;
}

const char *unit_networking_new_form(const UnitNetworking *networking) {
        if (unit_networking_passes_through(networking))
                return "passthrough in Publish=";
        if (networking->n_roles > 0)
                return "Role=";
        for (size_t i = 0; i < networking->n_published; i++) {
                const UnitPublished *one = &networking->published[i];

                if (one->redirect)
                        return "Redirect=";
                if (one->options != 0 || one->host[0] == '*' || one->host[0] == ':')
                        return "a wildcard, a TCP port or an option in Publish=";
        }
        return NULL;
}
