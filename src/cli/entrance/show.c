/* list, show, local-ca */
#include "base/json.h"
#include "base/text.h"
#include "cli/entrance/verbs.h"
#include "cli/listing.h"
#include "fleet/entrance/rules/host.h"

int entrance_request_state(FleetGroup *group, JsonAnswer *ret) {
        return files_request(group, &(FilesRequest){.method = "GET", .resource = "entrance"}, ret);
}

/* Appends the texts of an array, or the names of an object's members. */
static const char *join(const json_t *items, Buffer *to) {
        const json_t *item;
        const char *name;
        size_t i;

        json_array_foreach (items, i, item)
                text_list(to, json_as_text(item));
        json_object_foreach ((json_t *)items, name, item)
                text_list(to, name);
        return text_of(to);
}

static void write_route(const Cell *cell) {
        const char *path = json_text(cell->row, "path");

        (void)buffer_printf(cell->text, "%s%s", json_text(cell->row, "host"), str_equals(path, "/") ? "" : path);
}

/* A redirect of the settings has none. */
static void write_owner(const Cell *cell) {
        cell_put(cell, *json_as_text(cell->value) ? json_as_text(cell->value) : "-");
}

static void write_count(const Cell *cell) {
        if (json_object_get(cell->row, "redirect"))
                (void)buffer_printf(cell->text, "to %s", json_text(cell->row, "redirect"));
        else
                (void)buffer_append_u64(cell->text, json_array_size(cell->value));
}

static void write_limits(const Cell *cell) {
        const json_t *limit = json_object_get(cell->userdata, json_as_text(cell->value));

        if (!limit)
                cell_put(cell, "-");
        if (json_object_get(limit, "ranges"))
                text_list(cell->text, "addresses");
        if (json_object_get(limit, "users"))
                text_list(cell->text, "password");
}

static void write_certificate(const Cell *cell) {
        if (entrance_host_port(json_text(cell->row, "host")) > 0)
                cell_put(cell, "-");
        else if (json_flag(cell->row, "passthrough"))
                cell_put(cell, "passthrough");
        else
                entrance_describe_certificate(cell->value, cell->text);
}

int entrance_verb_list(void *group, VerbCall *call) {
        static const Column columns[] = {
                {"NAME", .write = write_route},
                {"OWNER", .key = "owner", .write = write_owner},
                {"INSTANCES", .key = "backends", .write = write_count},
                {"LIMITS", .key = "host", .write = write_limits},
                {"CERTIFICATE", .key = "certificate", .write = write_certificate},
                {0},
        };
        _cleanup_json_answer_ JsonAnswer answer = {0};
        bool as_json = false, no_legend = false;
        const Option options[] = {VERB_LEGEND_OPTION(no_legend), VERB_FORM_OPTION(as_json), {0}};
        int code;
        json_t *routes, *item;
        const char *host;
        size_t i;

        if (!verb_read(call, options))
                return call->exit_code;
        code = entrance_request_state(group, &answer);
        if (code != 0)
                return code;
        routes = json_object_get(answer.json, "routes");
        json_array_foreach (routes, i, item)
                (void)json_object_set(item, "certificate", entrance_certificate(answer.json, json_text(item, "host")));
        if (as_json)
                return cli_print_json(routes, JSON_COMPACT);
        (void)listing_print(&(Listing){.columns = columns,
                                       .no_legend = no_legend,
                                       .userdata = json_object_get(json_object_get(answer.json, "settings"), "limits")},
                            routes);
        cli_flush();
        if (*json_text(answer.json, "problem"))
                fleet_complain(group, "the entrance does not work: %s", json_text(answer.json, "problem"));
        json_object_foreach (json_object_get(answer.json, "certificates"), host, item)
                if (*json_text(item, "problem"))
                        fleet_complain(group, "%s: %s", host, json_text(item, "problem"));
        return CLI_OK;
}

static void print_redirects(const json_t *entrance) {
        const json_t *target;
        const char *host;

        json_object_foreach (json_object_get(json_object_get(entrance, "settings"), "redirects"), host, target) {
                const char *owner = json_text(json_find(json_object_get(entrance, "routes"), "host", host), "owner");

                printf("Redirect:         %s to %s%s%s\n", host, json_as_text(target),
                       *owner ? ", not in force while it is published by " : "", owner);
        }
}

static void print_settings(const json_t *settings) {
        _cleanup_buffer_ Buffer proxies = BUFFER_INIT;
        const char *server = json_text(json_object_get(settings, "acme"), "server"), *host;
        const json_t *limit;

        printf("ACME server:      %s\n", *server ? server : "not chosen");
        printf("Machines:         %s\n", *json_text(settings, "machines") ? json_text(settings, "machines") : "all");
        printf("Trusted proxies:  %s%s\n",
               json_object_get(settings, "proxies") ? join(json_object_get(settings, "proxies"), &proxies) : "none",
               json_flag(settings, "proxyProtocol") ? ", with the PROXY protocol" : "");
        if (json_flag(settings, "accessLog"))
                printf("Access log:       on\n");
        json_object_foreach (json_object_get(settings, "limits"), host, limit) {
                _cleanup_buffer_ Buffer ranges = BUFFER_INIT, users = BUFFER_INIT;

                if (json_object_get(limit, "ranges"))
                        printf("Addresses:        %s: %s\n", host, join(json_object_get(limit, "ranges"), &ranges));
                if (json_object_get(limit, "users"))
                        printf("Users:            %s: %s\n", host, join(json_object_get(limit, "users"), &users));
        }
}

static void write_state(const Cell *cell) {
        const char *why = json_text(cell->row, "why");
        const json_t *port;
        size_t i;

        (void)buffer_printf(cell->text, "%s%s%s", json_text(cell->row, "state"), *why ? ": " : "", why);
        json_array_foreach (json_object_get(cell->row, "takenPorts"), i, port)
                (void)buffer_printf(cell->text, "; port %lld is taken or reserved",
                                    (long long)json_integer_value(port));
}

static void print_machines(const json_t *machines) {
        static const Column columns[] = {
                {"MACHINE", .key = "name"},
                {"ADDRESS", .key = "address"},
                {"ENTRANCE", .write = write_state},
                {0},
        };

        putchar('\n');
        (void)listing_print(&(Listing){.columns = columns}, machines);
}

int entrance_verb_show(void *group, VerbCall *call) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        bool as_json = false;
        const Option options[] = {VERB_FORM_OPTION(as_json), {0}};
        int code;
        const json_t *own, *domain;
        const char *name;

        if (!verb_read(call, options))
                return call->exit_code;
        code = entrance_request_state(group, &answer);
        if (code != 0)
                return code;
        if (as_json)
                return cli_print_json(answer.json, JSON_COMPACT);
        print_settings(json_object_get(answer.json, "settings"));
        print_redirects(answer.json);
        json_object_foreach (json_object_get(answer.json, "domains"), name, domain)
                printf("Ordered by DNS:   %s, through %s\n", name, json_text(domain, "provider"));
        json_object_foreach (json_object_get(answer.json, "own"), name, own) {
                _cleanup_buffer_ Buffer names = BUFFER_INIT, day = BUFFER_INIT;

                entrance_format_day(json_object_get(own, "expires"), &day);
                printf("Own certificate:  %s (%s, until %s)\n", join(json_object_get(own, "names"), &names),
                       json_text(own, "issuer"), text_of(&day));
        }
        if (*json_text(answer.json, "problem"))
                printf("\nThe entrance does not work: %s.\n", json_text(answer.json, "problem"));
        else if (json_array_size(json_object_get(answer.json, "machines")) > 0)
                print_machines(json_object_get(answer.json, "machines"));
        else
                printf("\nNo machine runs the entrance%s.\n",
                       json_array_size(json_object_get(answer.json, "routes")) > 0 ? ""
                                                                                   : ", since nothing is published");
        return CLI_OK;
}

int entrance_verb_local_ca(void *group, VerbCall *call) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        int code;

        if (!verb_read(call, NULL))
                return call->exit_code;
        code = entrance_request_state(group, &answer);
        if (code != 0)
                return code;
        if (!*json_text(answer.json, "localCA"))
                return fleet_fail(group, "there is no local CA yet: it is made when the first name is published");
        (void)fputs(json_text(answer.json, "localCA"), stdout);
        return CLI_OK;
}
