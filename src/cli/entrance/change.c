/* The verbs that change the entrance. fleet checks the values; the machines follow within about a second. */
#include <crypt.h>
#include <errno.h>

#include "base/encode.h"
#include "base/json.h"
#include "base/secret.h"
#include "base/text.h"
#include "cli/confirm.h"
#include "cli/containers/login.h"
#include "cli/entrance/verbs.h"
#include "entrance/host.h"
#include "entrance/settings.h"
#include "os/file.h"

enum { PEM_MAX = 28 << 10, RENEW_SECONDS = 600, POLL_USEC = 250000 }; /* two such files fit into a request */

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

/* In place, as Publish= does it. */
static const char *normalize_host(char *host) {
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

static int read_pem(const char *path, Buffer *to, Error *error) {
        _cleanup_secret_ Buffer raw = BUFFER_INIT;
        int r = file_read(path, PEM_MAX, &raw, error);

        if (r < 0)
                return r;
        if (text_refuse_utf16(buffer_text(&raw), error) < 0)
                return error_prefix(error, -EINVAL, "%s", path);
        r = text_normalize(buffer_text(&raw), to, error);
        if (r < 0 || !utf8_is_valid(buffer_text(to)) || !strstr(text_of(to), "-----BEGIN "))
                return error_set(error, -EINVAL, "%s is not in PEM form, which is text with \"-----BEGIN\"", path);
        return 0;
}

/* ---- settings ---- */

int entrance_verb_set(void *group, VerbCall *call) {
        _cleanup_string_list_ StringList proxies = {0};
        _cleanup_free_ char *machines = NULL, *protocol = NULL;
        const Option options[] = {{"machines", 0, OPTION_STRING, "KEY=VALUE|all", NULL,
                                   "run it only on machines with this metadata", &machines, NULL},
                                  {"proxies", 0, OPTION_LIST, "RANGES|none", NULL,
                                   "believe what these say about a visitor's address", &proxies, NULL},
                                  {"proxy-protocol", 0, OPTION_STRING, "on|off", NULL,
                                   "the proxies send the PROXY protocol", &protocol, NULL},
                                  {0}};
        json_t *chosen = NULL, *trusted = NULL;

        if (!verb_read(call, options))
                return call->exit_code;
        if (protocol ? !str_equals(protocol, "on") && !str_equals(protocol, "off") : !machines && proxies.length == 0)
                return fleet_refuse(group, protocol ? "--proxy-protocol must be on or off"
                                                    : "set needs --machines, --proxies or --proxy-protocol");
        if (machines)
                chosen = str_equals(machines, "all") ? json_null() : json_string(machines) ?: json_string("");
        if (proxies.length > 0)
                trusted = list_ranges(proxies.items, proxies.length) ?: json_false();
        return patch(group, json_pack("{so*,so*,so*}", "machines", chosen, "proxies", trusted, "proxyProtocol",
                                      protocol ? json_boolean(str_equals(protocol, "on")) : NULL));
}

int entrance_verb_acme(void *group, VerbCall *call) {
        _cleanup_free_ char *root_file = NULL, *email = NULL;
        _cleanup_buffer_ Buffer root = BUFFER_INIT;
        json_auto_t *change = NULL, *trial = json_object();
        bool yes = false;
        const Option options[] = {
                {"root", 0, OPTION_STRING, "FILE", NULL, "trust this CA for the server's own HTTPS", &root_file, NULL},
                {"email", 0, OPTION_STRING, "ADDRESS", NULL, "give the CA this contact", &email, NULL},
                {"yes", 'y', OPTION_SWITCH, NULL, NULL, CONFIRM_YES_HELP, &yes, NULL},
                {0}};
        int code;
        const char *server;
        bool is_none;
        Error error = ERROR_NONE;

        if (!verb_read(call, options))
                return call->exit_code;
        server = call->arguments.length > 0 ? call->arguments.items[0] : ENTRANCE_ACME_DEFAULT;
        is_none = str_equals(server, ENTRANCE_ACME_NONE);
        if (root_file && read_pem(root_file, &root, &error) < 0)
                return fail(group, &error);
        change = json_pack("{s{ss,ss?,ss?}}", "acme", "server", server, "email", email, "root",
                           root_file ? text_of(&root) : NULL);
        if (change && entrance_settings_patch(trial, change, &error) < 0) /* before the question */
                return fail(group, &error);
        if (!is_none)
                entrance_tell_terms(server);
        if (!is_none && cli_ask("Accept these terms?", yes, &error) < 0)
                return fail(group, &error);
        code = patch(group, json_incref(change));
        if (code == 0)
                puts(is_none ? "No more certificates are ordered. Those that exist are used until they expire."
                             : "\"faering entrance list\" shows how the orders go.");
        return code;
}

/* ---- certificates ---- */

static int await_order(FleetGroup *group, const char *host) {
        const Usec deadline = clock_monotonic() + RENEW_SECONDS * USEC_PER_SEC;

        for (; clock_monotonic() < deadline; (void)usleep(POLL_USEC)) {
                _cleanup_json_answer_ JsonAnswer answer = {0};
                _cleanup_buffer_ Buffer text = BUFFER_INIT;
                const int code = entrance_request_state(group, &answer);
                const json_t *certificate = entrance_certificate(answer.json, host), *machine;
                bool may_answer = false;
                size_t i;

                if (code != 0)
                        return code;
                if (str_equals(json_text(certificate, "order"), "failed"))
                        return fleet_fail(group, "the order for %s has failed: %s", host,
                                          json_text(certificate, "problem"));
                if (!*json_text(certificate, "order")) {
                        entrance_describe_certificate(certificate, &text);
                        printf("%s: %s\n", host, text_of(&text));
                        return CLI_OK;
                }
                json_array_foreach (json_object_get(answer.json, "machines"), i, machine)
                        may_answer |= slice_find_word(slice_from("serving starting"), ' ',
                                                      slice_from(json_text(machine, "state"))) >= 0;
                if (!may_answer)
                        break;
        }
        return fleet_fail(group,
                          "the order for %s is still waiting; \"faering entrance show\" says whether the entrance runs",
                          host);
}

int entrance_verb_renew(void *group, VerbCall *call) {
        const char *host;

        if (!verb_read(call, NULL))
                return call->exit_code;
        host = normalize_host(call->arguments.items[0]);
        return files_request(group, &(FilesRequest){"POST", "entrance-orders", host, NULL}, NULL)
                       ?: await_order(group, host);
}

int entrance_verb_add_cert(void *group, VerbCall *call) {
        _cleanup_secret_ Buffer chain = BUFFER_INIT, key = BUFFER_INIT, names = BUFFER_INIT, day = BUFFER_INIT;
        _cleanup_json_answer_ JsonAnswer answer = {0};
        int code;
        Error error = ERROR_NONE;
        json_auto_t *body = NULL;
        const json_t *name;
        size_t i;

        if (!verb_read(call, NULL))
                return call->exit_code;
        if (read_pem(call->arguments.items[0], &chain, &error) < 0 ||
            read_pem(call->arguments.items[call->arguments.length - 1], &key, &error) < 0)
                return fail(group, &error);
        body = json_pack("{ss,ss}", "chain", text_of(&chain), "key", text_of(&key));
        code = files_request(group, &(FilesRequest){"POST", "entrance-certificates", NULL, body}, &answer);
        if (code != 0)
                return code;
        json_array_foreach (json_object_get(answer.json, "names"), i, name)
                text_list(&names, json_as_text(name));
        entrance_format_day(json_object_get(answer.json, "expires"), &day);
        printf("The entrance has a certificate for %s until %s. Nothing renews it.\n", text_of(&names), text_of(&day));
        return CLI_OK;
}

int entrance_verb_remove_cert(void *group, VerbCall *call) {
        if (!verb_read(call, NULL))
                return call->exit_code;
        return files_request(
                group,
                &(FilesRequest){"DELETE", "entrance-certificates", normalize_host(call->arguments.items[0]), NULL},
                NULL);
}

/* ---- limits ---- */

/* A misspelt name would leave the real one open. */
static void warn_if_unpublished(FleetGroup *group, const char *host) {
        json_auto_t *entrance = entrance_read(&group->client);

        if (entrance && !entrance_certificate(entrance, host))
                fleet_complain(group, "%s is not published; the limit applies as soon as it is", host);
}

int entrance_verb_limit(void *group, VerbCall *call) {
        int code;
        const char *host;

        if (!verb_read(call, NULL))
                return call->exit_code;
        host = normalize_host(call->arguments.items[0]);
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
        host = normalize_host(call->arguments.items[0]);
        if (removes)
                return remove_user(group, host, call->arguments.items[1]);
        if (!from_stdin && !isatty(STDIN_FILENO))
                return fail(group, &(Error){"cannot ask for a password without a terminal: give --password-stdin"});
        code = login_complete(group->program, from_stdin, CLI_USAGE, &call->arguments.items[1], &password);
        if (code != 0)
                return code;
        if (from_stdin && (strchr(password, '\n') || slice_trim(slice_from(password)).length < strlen(password)))
                return fail(group, &(Error){"the password must be one line without a blank at its ends, since visitors "
                                            "type it. If the blank is meant, enter the password at a terminal"});
        hash = crypt(password, crypt_gensalt("$6$", 0, NULL, 0) ?: "*");
        if (!hash || *hash == '*')
                return fail(group, &(Error){"cannot hash the password; it may have at most 511 bytes"});
        code = patch(group, json_pack("{s{s{s{ss}}}}", "limits", host, "users", call->arguments.items[1], hash));
        if (code == 0)
                warn_if_unpublished(group, host);
        return code;
}
