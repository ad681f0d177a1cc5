/* The verbs that change the entrance. fleet checks the values; the machines follow within about a second. */
#include <crypt.h>
#include <errno.h>

#include "base/encode.h"
#include "base/json.h"
#include "base/secret.h"
#include "base/text.h"
#include "cli/containers/login.h"
#include "cli/entrance/entrance.h"
#include "cli/entrance/verbs.h"
#include "fleet/entrance/rules/host.h"
#include "fleet/entrance/rules/route.h"
#include "fleet/entrance/rules/settings.h"

static int fail(const FleetGroup *group, const Error *error) {
        return fleet_fail(group, "%s", error->text);
}

/* Takes `change`, which is NULL if jansson has refused a text. */
static int patch(FleetGroup *group, json_t *change) {
        json_auto_t *body = change;

        if (!body)
                return fail(group, &(Error){"the arguments must be UTF-8"});
        return files_request(group, &(FilesRequest){"PATCH", "entrance", NULL, body}, NULL);
}

const char *entrance_normalize_host(char *host) {
        if (str_ends_with(host, "."))
                host[strlen(host) - 1] = '\0';
        return str_lower(host);
}

/* Each word may hold several, between commas. "none" alone gives an empty array. */
static json_t *list_ranges(char *const *words, size_t count) {
        json_auto_t *ranges = json_array();

        for (size_t i = 0; i < count && !(count == 1 && str_equals(words[0], "none")); i++) {
                Slice rest = slice_from(words[i]), range;

                while (slice_split(&rest, ',', &range))
                        if (json_array_append_new(ranges,
                                                  json_stringn(slice_trim(range).data, slice_trim(range).length)) < 0)
                                return NULL;
        }
        return json_incref(ranges);
}

/* ---- settings ---- */

static bool is_switch(const char *value) {
        return !value || str_equals(value, "on") || str_equals(value, "off");
}

int entrance_verb_set(void *group, VerbCall *call) {
        _cleanup_string_list_ StringList proxies = {0};
        _cleanup_free_ char *machines = NULL, *protocol = NULL, *access_log = NULL;
        const Option options[] = {{"machines", 0, OPTION_STRING, "KEY=VALUE|all", NULL,
                                   "run it only on machines with this metadata", &machines, NULL},
                                  {"proxies", 0, OPTION_LIST, "RANGES|none", NULL,
                                   "trust these load balancers to report a visitor's address", &proxies, NULL},
                                  {"proxy-protocol", 0, OPTION_STRING, "on|off", NULL,
                                   "the proxies send the PROXY protocol", &protocol, NULL},
                                  {"access-log", 0, OPTION_STRING, "on|off", NULL,
                                   "log every request, and not only errors", &access_log, NULL},
                                  {0}};
        json_t *chosen = NULL, *trusted = NULL, *logs = NULL;

        if (!verb_read(call, options))
                return call->exit_code;
        if (!is_switch(protocol) || !is_switch(access_log))
                return fleet_refuse(group, "--%s must be on or off",
                                    is_switch(protocol) ? "access-log" : "proxy-protocol");
        if (!protocol && !access_log && !machines && proxies.length == 0)
                return fleet_refuse(group, "set needs --machines, --proxies, --proxy-protocol or --access-log");
        if (machines)
                chosen = str_equals(machines, "all") ? json_null() : json_string(machines) ?: json_string("");
        if (proxies.length > 0)
                trusted = list_ranges(proxies.items, proxies.length) ?: json_false();
        if (access_log)
                logs = str_equals(access_log, "on") ? json_true() : json_null();
        return patch(group, json_pack("{so*,so*,so*,so*}", "machines", chosen, "proxies", trusted, "accessLog", logs,
                                      "proxyProtocol", protocol ? json_boolean(str_equals(protocol, "on")) : NULL));
}

/* ---- redirects ---- */

static int remove_redirect(FleetGroup *group, const json_t *entrance, const char *host) {
        if (!json_object_get(json_object_get(json_object_get(entrance, "settings"), "redirects"), host))
                return fleet_fail(group, "this command has not redirected %s; see \"faering entrance list\"", host);
        return patch(group, json_pack("{s{sn}}", "redirects", host));
}

int entrance_verb_redirect(void *group, VerbCall *call) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        const json_t *route, *next;
        const char *host, *target;
        int code;

        if (!verb_read(call, NULL))
                return call->exit_code;
        host = entrance_normalize_host(call->arguments.items[0]);
        target = entrance_normalize_host(call->arguments.items[1]);
        code = entrance_request_state(group, &answer);
        if (code != 0)
                return code;
        if (str_equals(target, "none"))
                return remove_redirect(group, answer.json, host);
        route = json_find(json_object_get(answer.json, "routes"), "host", host);
        if (*json_text(route, "owner"))
                return fleet_fail(group, "%s is published by %s. Take it back there first", host,
                                  json_text(route, "owner"));
        next = entrance_find_route(json_object_get(answer.json, "routes"), target);
        if (next ? json_object_get(next, "redirect") != NULL : entrance_host_matches(host, target))
                return fleet_fail(group, "%s cannot lead to %s, which is redirected itself", host, target);
        code = patch(group, json_pack("{s{ss}}", "redirects", host, target));
        if (code != 0)
                return code;
        if (json_array_size(json_object_get(answer.json, "routes")) == 0)
                fleet_complain(
                        group,
                        "nothing is published, so the entrance does not run; the redirect applies as soon as it does");
        else if (!next)
                fleet_complain(group, "%s is not published here, so another server must answer for it", target);
        return entrance_ask_terms(group, &(StringList){.items = call->arguments.items, .length = 1}, false);
}

/* ---- limits ---- */

int entrance_check_unlimited(FleetGroup *group, const char *host) {
        json_auto_t *entrance = entrance_read(&group->client);
        const json_t *limit = json_object_get(json_object_get(json_object_get(entrance, "settings"), "limits"), host);
        _cleanup_buffer_ Buffer commands = BUFFER_INIT;

        if (!limit)
                return 0;
        entrance_advise_opening(host, limit, &commands);
        return fleet_fail(group,
                          "%s has a limit or a password, which the entrance cannot apply with passthrough. Nothing was "
                          "changed: leave that word out, or open the name to all with %s",
                          host, text_of(&commands));
}

/* A name below a wildcard may have a limit, since that is set before the name is published itself. */
static int check_limitable(FleetGroup *group, const char *host) {
        json_auto_t *entrance = entrance_read(&group->client);

        if (!json_flag(json_find(json_object_get(entrance, "routes"), "host", host), "passthrough"))
                return 0;
        return fleet_fail(group,
                          "%s has passthrough, so the entrance sees none of its requests. Let its service check the "
                          "visitors, or publish it without that word",
                          host);
}

/* A misspelt name would leave the real one open. */
static void warn_if_unpublished(FleetGroup *group, const char *host) {
        json_auto_t *entrance = entrance_read(&group->client);
        const json_t *routes = json_object_get(entrance, "routes");

        if (entrance_find_passthrough(routes, host))
                fleet_complain(group,
                               "the wildcard above %s has passthrough, so the entrance refuses that name until "
                               "it is published itself",
                               host);
        if (entrance && !entrance_find_route(routes, host))
                fleet_complain(group, "%s is not published; the limit applies as soon as it is", host);
        if (entrance_host_is_wildcard(host))
                fleet_complain(group, "the limit of %s does not hold for a name below it that is published itself",
                               host);
}

int entrance_verb_limit(void *group, VerbCall *call) {
        int code;
        const char *host;

        if (!verb_read(call, NULL))
                return call->exit_code;
        host = entrance_normalize_host(call->arguments.items[0]);
        if (!str_equals(call->arguments.items[1], "none") && check_limitable(group, host) != 0)
                return CLI_FAILED;
        code = patch(group, json_pack("{s{s{so}}}", "limits", host, "ranges",
                                      list_ranges(call->arguments.items + 1, call->arguments.length - 1)));
        if (code == 0 && !str_equals(call->arguments.items[1], "none"))
                warn_if_unpublished(group, host);
        return code;
}

static int remove_user(FleetGroup *group, const char *host, const char *user) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        int code = entrance_request_state(group, &answer);
        const json_t *limits = json_object_get(json_object_get(answer.json, "settings"), "limits");
        const json_t *users = json_object_get(json_object_get(limits, host), "users");

        if (code != 0)
                return code;
        if (!json_object_get(users, user))
                return fleet_fail(group, "%s has no user %s; see \"faering entrance show\"", host, user);
        code = patch(group, json_pack("{s{s{s{sn}}}}", "limits", host, "users", user));
        if (code == 0 && json_object_size(users) == 1)
                printf("That was the last user, so %s no longer asks for a password.\n", host);
        return code;
}

int entrance_verb_password(void *userdata, VerbCall *call) {
        FleetGroup *group = userdata;
        _cleanup_secret_text_ char *password = NULL;
        bool from_stdin = false, removes = false;
        const Option options[] = {{"password-stdin", 0, OPTION_SWITCH, NULL, NULL,
                                   "read the password from standard input", &from_stdin, NULL},
                                  {"remove", 0, OPTION_SWITCH, NULL, NULL, "remove the user", &removes, NULL},
                                  {0}};
        int code;
        const char *host, *hash;

        if (!verb_read(call, options))
                return call->exit_code;
        host = entrance_normalize_host(call->arguments.items[0]);
        if (removes)
                return remove_user(group, host, call->arguments.items[1]);
        if (check_limitable(group, host) != 0)
                return CLI_FAILED;
        if (!from_stdin && !isatty(STDIN_FILENO))
                return fail(group, &(Error){"cannot ask for a password without a terminal: give --password-stdin"});
        if (from_stdin && login_read_password(group->program, LOGIN_ANY_BYTES, &password) != 0)
                return CLI_FAILED;
        code = login_complete(group->program, from_stdin, CLI_USAGE, &call->arguments.items[1], &password);
        if (code != 0)
                return code;
        if (from_stdin && slice_trim(slice_from(password)).length < strlen(password))
                fleet_complain(group,
                               "warning: the password begins or ends with a blank, which visitors must type, too");
        hash = crypt(password, crypt_gensalt("$6$", 0, NULL, 0) ?: "*");
        if (!hash || *hash == '*')
                return fail(group, &(Error){"cannot hash the password; it may have at most 511 bytes"});
        code = patch(group, json_pack("{s{s{s{ss}}}}", "limits", host, "users", call->arguments.items[1], hash));
        if (code == 0)
                warn_if_unpublished(group, host);
        return code;
}
