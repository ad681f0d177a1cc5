/* The verbs that choose where certificates come from: acme, renew, add-cert and remove-cert. */
#include <errno.h>

#include "base/encode.h"
#include "base/json.h"
#include "base/secret.h"
#include "base/text.h"
#include "cli/confirm.h"
#include "cli/entrance/verbs.h"
#include "client/fleet/entrance.h"
#include "fleet/entrance/rules/host.h"
#include "fleet/entrance/rules/route.h"
#include "fleet/entrance/rules/settings.h"
#include "os/user-file.h"

enum { PEM_MAX = 28 << 10, RENEW_SECONDS = 600, POLL_USEC = 250000 }; /* two such files fit into a request */

#define REPLACE_OPTION(target)                                                                                         \
        {"replace-trusted", 0,   OPTION_SWITCH, NULL, NULL, "use it even if browsers trust only the present one",      \
         &(target),         NULL}

static int read_pem(const char *path, Buffer *to, Error *error) {
        _cleanup_secret_ Buffer raw = BUFFER_INIT;
        int r = user_file_read_repeatably(path, PEM_MAX, &raw, error);

        if (r < 0)
                return r;
        if (text_refuse_utf16(buffer_text(&raw), error) < 0)
                return error_prefix(error, -EINVAL, "%s", path);
        r = text_normalize(buffer_text(&raw), to, error);
        if (r < 0 || !utf8_is_valid(buffer_text(to)) || !strstr(text_of(to), "-----BEGIN "))
                return error_set(error, -EINVAL, "%s is not in PEM form, which is text with \"-----BEGIN\"", path);
        return 0;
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
                return fleet_fail(group, "%s", error.text);
        change = json_pack("{s{ss,ss?,ss?}}", "acme", "server", server, "email", email, "root",
                           root_file ? text_of(&root) : NULL);
        if (!change)
                return fleet_fail(group, "the arguments must be UTF-8");
        if (entrance_settings_patch(trial, change, &error) < 0) /* before the question */
                return fleet_fail(group, "%s", error.text);
        if (!is_none)
                entrance_tell_terms(server);
        if (!is_none && cli_ask("Accept these terms?", yes, &error) < 0)
                return fleet_fail(group, "%s", error.text);
        code = files_request(group, &(FilesRequest){"PATCH", "entrance", NULL, change}, NULL);
        if (code == 0)
                puts(is_none ? "No more certificates are ordered. Those that exist are used until they expire."
                             : "\"faering entrance list\" shows how the orders go.");
        return code;
}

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
                if (!*json_text(certificate, "order") && json_flag(certificate, "held"))
                        return fleet_fail(group, "%s: %s. Choose another CA, or give --replace-trusted", host,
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
        json_auto_t *body = NULL;
        bool forces = false;
        const Option options[] = {REPLACE_OPTION(forces), {0}};
        const char *host;

        if (!verb_read(call, options))
                return call->exit_code;
        host = entrance_normalize_host(call->arguments.items[0]);
        body = forces ? json_pack("{sb}", "replaceTrusted", true) : NULL;
        return files_request(group, &(FilesRequest){"POST", "entrance-orders", host, body}, NULL)
                       ?: await_order(group, host);
}

static void warn_of_passthrough(FleetGroup *group, const json_t *names) {
        json_auto_t *entrance = entrance_read(&group->client);

        for (size_t i = 0; i < json_array_size(names); i++)
                if (entrance_find_passthrough(json_object_get(entrance, "routes"), json_item(names, i)))
                        fleet_complain(group,
                                       "warning: %s has passthrough, so its visitors get the service's own certificate",
                                       json_item(names, i));
}

int entrance_verb_add_cert(void *group, VerbCall *call) {
        _cleanup_secret_ Buffer chain = BUFFER_INIT, key = BUFFER_INIT, names = BUFFER_INIT, day = BUFFER_INIT;
        _cleanup_json_answer_ JsonAnswer answer = {0};
        int code;
        Error error = ERROR_NONE;
        json_auto_t *body = NULL;
        const json_t *name;
        bool forces = false;
        const Option options[] = {REPLACE_OPTION(forces), {0}};
        size_t i;

        if (!verb_read(call, options))
                return call->exit_code;
        if (read_pem(call->arguments.items[0], &chain, &error) < 0 ||
            read_pem(call->arguments.items[call->arguments.length - 1], &key, &error) < 0)
                return fleet_fail(group, "%s", error.text);
        body = json_pack("{ss,ss,so*}", "chain", text_of(&chain), "key", text_of(&key), "replaceTrusted",
                         forces ? json_true() : NULL);
        code = files_request(group, &(FilesRequest){"POST", "entrance-certificates", NULL, body}, &answer);
        if (code != 0)
                return code;
        json_array_foreach (json_object_get(answer.json, "names"), i, name)
                text_list(&names, json_as_text(name));
        entrance_format_day(json_object_get(answer.json, "expires"), &day);
        printf("The entrance has a certificate for %s until %s. Nothing renews it.\n", text_of(&names), text_of(&day));
        cli_flush();
        if (*json_text(answer.json, "warning"))
                fleet_complain(group, "warning: %s", json_text(answer.json, "warning"));
        warn_of_passthrough(group, json_object_get(answer.json, "names"));
        return CLI_OK;
}

int entrance_verb_remove_cert(void *group, VerbCall *call) {
        if (!verb_read(call, NULL))
                return call->exit_code;
        return files_request(group,
                             &(FilesRequest){"DELETE", "entrance-certificates",
                                             entrance_normalize_host(call->arguments.items[0]), NULL},
                             NULL);
}
