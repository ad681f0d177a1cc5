/* The question of the first use: whether certificates may be ordered from Let's Encrypt, under its terms. */

#include "cli/confirm.h"
#include "cli/entrance/entrance.h"
#include "cli/files-request.h"
#include "fleet/entrance/rules/host.h"

static bool has_public_host(const StringList *hosts) {
        for (size_t i = 0; i < hosts->length; i++) {
                char host[ENTRANCE_HOST_MAX + 1];

                (void)snprintf(host, sizeof(host), "%.*s", (int)strcspn(hosts->items[i], "/"), hosts->items[i]);
                if (entrance_host_is_public(str_lower(host)))
                        return true;
        }
        return false;
}

void entrance_tell_terms(const char *server) {
        cli_flush();
        if (strstr(server, ".letsencrypt.org/"))
                (void)fputs("Certificates are ordered from Let's Encrypt, which publishes each name in a public log.\n"
                            "That means accepting its Subscriber Agreement: https://letsencrypt.org/repository/\n",
                            stderr);
        else
                (void)fprintf(stderr,
                              "Certificates are ordered from %s.\n"
                              "That means accepting the terms that this URL names as \"termsOfService\".\n",
                              server);
}

int entrance_ask_terms(FleetGroup *group, const StringList *hosts, bool yes) {
        json_auto_t *entrance = has_public_host(hosts) ? entrance_read(&group->client) : NULL, *change = NULL;
        bool accepts;

        if (!entrance || json_object_get(json_object_get(entrance, "settings"), "acme"))
                return 0;
        entrance_tell_terms(ENTRANCE_ACME_DEFAULT);
        accepts = cli_ask("Accept these terms?", yes, NULL) >= 0;
        if (!accepts)
                (void)fputs(
                        "The local CA signs instead, so browsers will warn. To change that: faering entrance acme\n",
                        stderr);
        if (!accepts && !isatty(STDIN_FILENO)) /* nobody has declined, so the next deploy asks again */
                return 0;
        change = json_pack("{s{ss}}", "acme", "server", accepts ? ENTRANCE_ACME_DEFAULT : ENTRANCE_ACME_NONE);
        return change ? files_request(group, &(FilesRequest){"PATCH", "entrance", NULL, change}, NULL) : CLI_FAILED;
}
