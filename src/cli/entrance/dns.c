/* "faering entrance dns", and what a deploy shares with it. */
#include <errno.h>

#include "base/json.h"
#include "base/secret.h"
#include "cli/confirm.h"
#include "cli/entrance/verbs.h"
#include "client/docker/env-file.h"
#include "fleet/entrance/rules/domain.h"
#include "os/user-file.h"

enum { ENV_FILE_MAX = 28 << 10 }; /* so that it fits into a request */

static int read_variables(const Ui *ui, const char *path, json_t *variables, Error *error) {
        _cleanup_string_list_ StringList lines = {0}, warnings = {0};
        _cleanup_secret_ Buffer text = BUFFER_INIT;
        int r = user_file_read(path, ENV_FILE_MAX, &text, error);

        if (r < 0)
                return r;
        r = env_file_parse(buffer_text(&text), ENV_FILE_STRICT, &lines, &warnings, error);
        if (r < 0)
                return error_prefix(error, r, "%s", path);
        for (size_t i = 0; i < warnings.length; i++)
                ui_complain(ui, "warning: %s: %s", path, warnings.items[i]);
        for (size_t i = 0; i < lines.length; i++) {
                const char *line = lines.items[i], *sign = strchr(line, '=');

                if (!sign || json_object_setn_new(variables, line, (size_t)(sign - line), json_string(sign + 1)) < 0)
                        return error_set(error, -EINVAL, "%s: each line must be NAME=VALUE", path);
        }
        return 0;
}

/* A name such as spring.profile is meant for a service. No provider has one, and the entrance would refuse it. */
static int take_stored(json_t *stored, json_t *variables) {
        const char *name;
        json_t *value;

        json_object_foreach (stored, name, value) {
                if (name[strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_")])
                        continue;
                if (json_object_set(variables, name, value) < 0)
                        return -ENOMEM;
        }
        return 0;
}

int entrance_dns_read(const Ui *ui, const EntranceDns *dns, json_t **ret, Error *error) {
        json_auto_t *setting = json_pack("{ss,ss*,s{}}", "provider", dns->provider, "image", dns->image, "variables");
        json_auto_t *resolvers = json_array();
        Slice rest = slice_from(dns->resolvers ?: ""), one;
        int r;

        while (dns->resolvers && slice_split(&rest, ',', &one))
                (void)json_array_append_new(resolvers,
                                            json_stringn_nocheck(slice_trim(one).data, slice_trim(one).length));
        if (!setting || (dns->resolvers && json_object_set(setting, "resolvers", resolvers) < 0))
                return error_set(error, -EINVAL, "the arguments must be UTF-8");
        r = dns->env_file ? read_variables(ui, dns->env_file, json_object_get(setting, "variables"), error) : 0;
        if (r == -ENOENT && dns->stored)
                r = take_stored(dns->stored, json_object_get(setting, "variables"));
        if (r < 0)
                return r;
        if (dns->stored && json_object_update_existing(json_object_get(setting, "variables"), dns->stored) < 0)
                return -ENOMEM;
        r = entrance_domain_check(dns->domain, setting, error);
        if (r < 0)
                return r;
        *ret = take_ptr(setting);
        return 0;
}

int entrance_dns_set(FleetGroup *group, const char *domain, const json_t *setting, bool yes) {
        _cleanup_string_list_ StringList hosts = {0};
        json_auto_t *entrance = NULL;
        const char *server;
        int code;

        if (string_list_add(&hosts, domain) < 0)
                return fleet_fail(group, "out of memory");
        /* The domain comes first, so that no order by HTTP fails in between. */
        code = files_request(group, &(FilesRequest){"PUT", "entrance-domains", domain, setting}, NULL)
                       ?: entrance_ask_terms(group, &hosts, yes);
        if (code != 0)
                return code;
        entrance = entrance_read(&group->client);
        server = json_text(json_object_get(json_object_get(entrance, "settings"), "acme"), "server");
        if (entrance && (!*server || str_equals(server, ENTRANCE_ACME_NONE)))
                fleet_complain(group, "warning: nothing is ordered for %s until \"faering entrance acme\" chooses a CA",
                               domain);
        return 0;
}

int entrance_verb_dns(void *group, VerbCall *call) {
        _cleanup_free_ char *env_file = NULL, *image = NULL, *resolvers = NULL;
        json_auto_t *setting = NULL;
        bool yes = false;
        const Option options[] = {{"env-file", 0, OPTION_STRING, "FILE", NULL,
                                   "the provider's variables, as lego names them", &env_file, NULL},
                                  {"image", 0, OPTION_STRING, "IMAGE", NULL,
                                   "an image of lego 4 (default: " ENTRANCE_LEGO_IMAGE ")", &image, NULL},
                                  {"resolvers", 0, OPTION_STRING, "ADDRESS,…", NULL,
                                   "DNS servers for lego to ask (default: those of the machine)", &resolvers, NULL},
                                  {"yes", 'y', OPTION_SWITCH, NULL, NULL, CONFIRM_YES_HELP, &yes, NULL},
                                  {0}};
        Error error = ERROR_NONE;
        const char *domain, *provider;
        int code;

        if (!verb_read(call, options))
                return call->exit_code;
        domain = entrance_normalize_host(call->arguments.items[0]);
        provider = call->arguments.items[1];
        if (str_equals(provider, "none") && (env_file || image || resolvers))
                return fleet_refuse(group,
                                    "\"none\" removes the domain, and takes no --env-file, --image or --resolvers");
        if (str_equals(provider, "none")) {
                code = files_request(group, &(FilesRequest){"DELETE", "entrance-domains", domain, NULL}, NULL);
                if (code == 0)
                        printf("The variables of %s are deleted. Its certificates stay in use until others replace "
                               "them.\n",
                               domain);
                return code;
        }
        if (entrance_dns_read(fleet_ui(group), &(EntranceDns){domain, provider, env_file, image, resolvers, NULL},
                              &setting, &error) < 0)
                return fleet_fail(group, "%s", error.text);
        code = entrance_dns_set(group, domain, setting, yes);
        if (code == 0)
                printf("The published names of %s are ordered by DNS. \"faering entrance list\" shows how that goes.\n",
                       domain);
        return code;
}
