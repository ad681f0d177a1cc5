/* Reads, plans and applies "x-faering: dns:"; see dns.h. */
#include "cli/deploy/dns.h"

#include <errno.h>

#include "base/json.h"
#include "cli/entrance/entrance.h"
#include "cli/files-request.h"

static int note_used(DeployVariables *variables, const json_t *setting) {
        const json_t *value;
        const char *name;

        json_object_foreach (json_object_get(setting, "variables"), name, value)
                if (list_add_once(&variables->for_dns, name) < 0)
                        return -ENOMEM;
        return 0;
}

static int read_domain(const Ui *ui, const ComposeProject *project, DeployVariables *variables, json_t *entry,
                       json_t *domains, Error *error) {
        const json_t *own = json_object_get(project->model, "x-faering");
        _cleanup_free_ char *domain = NULL, *path = NULL;
        Error why = {"out of memory"};
        json_t *setting = NULL;
        EntranceDns dns = {0};

        if (json_unpack(entry, "{ss,ss,s?s,s?s,s?s!}", "domain", &dns.domain, "provider", &dns.provider, "env_file",
                        &dns.env_file, "image", &dns.image, "resolvers", &dns.resolvers) < 0)
                return compose_refuse(
                        project, own, "dns", error,
                        "dns needs domain and provider, and may have env_file, image and resolvers, each as one text");
        if (dns.env_file && variables->stored.reach_env_file &&
            (str_equals(dns.env_file, ".env") || str_equals(dns.env_file, "./.env")))
                dns.stored = variables->stored.values;
        domain = strdup(dns.domain);
        if (dns.env_file && dns.env_file[0] != '/')
                dns.env_file = path = str_printf("%s/%s", project->directory, dns.env_file);
        if (!domain || (!dns.env_file && json_object_get(entry, "env_file")))
                return -ENOMEM;
        dns.domain = entrance_normalize_host(domain);
        if (json_object_get(domains, domain))
                return compose_refuse(project, entry, "domain", error, "dns names %s twice", domain);
        if (entrance_dns_read(ui, &dns, &setting, &why) < 0)
                return compose_refuse(project, entry, NULL, error, "%s", why.text);
        if (json_object_set_new(domains, domain, setting) < 0)
                return -ENOMEM;
        return dns.stored ? note_used(variables, setting) : 0;
}

int deploy_dns_read(const Ui *ui, const ComposeProject *project, DeployVariables *variables, json_t **ret) {
        json_t *own = json_object_get(project->model, "x-faering"), *value = json_object_get(own, "dns"), *entry;
        json_auto_t *list = json_is_array(value) ? json_incref(value) : json_pack("[O*]", value),
                    *domains = json_object();
        Error error = {"out of memory"};
        size_t i;

        if (!list || !domains)
                return ui_fail(ui, "%s", error.text);
        json_array_foreach (list, i, entry)
                if (read_domain(ui, project, variables, entry, domains, &error) < 0)
                        return ui_fail(ui, "%s", error.text);
        *ret = take_ptr(domains);
        return 0;
}

int deploy_dns_plan(FleetGroup *group, json_t *domains, bool *has_changes) {
        const char *domain;
        json_t *setting;
        void *next;

        json_object_foreach_safe(domains, next, domain, setting) {
                _cleanup_json_answer_ JsonAnswer answer = {0};
                const int code =
                        files_request(group, &(FilesRequest){"POST", "entrance-domains", domain, setting}, &answer);

                if (code != 0)
                        return code;
                if (json_flag(answer.json, "differs"))
                        printf("The whole cluster will order the certificates of %s by DNS, through %s.\n", domain,
                               json_text(setting, "provider"));
                else
                        (void)json_object_del(domains, domain);
        }
        *has_changes |= json_object_size(domains) > 0;
        return 0;
}

int deploy_dns_apply(FleetGroup *group, json_t *domains, bool yes) {
        const json_t *setting;
        const char *domain;

        json_object_foreach (domains, domain, setting)
                if (entrance_dns_set(group, domain, setting, yes) != 0)
                        return CLI_FAILED;
        return 0;
}
