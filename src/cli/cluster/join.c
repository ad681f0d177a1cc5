/* join: makes this machine one of a cluster, by a token. */
#include <errno.h>
#include <stdio.h>

#include "cli/cluster/cluster.h"
#include "cluster/rules/self.h"

static int parse_voter(const char *text, Url *ret, Error *error) {
        bool six = strchr(text, ':') != strrchr(text, ':') && *text != '[';
        _cleanup_free_ char *url = str_printf(six ? "https://[%s]" : "https://%s", text);
        int r = strstr(text, "://") ? -EINVAL : url ? url_parse(url, JOIN_PORT, ret, error) : -ENOMEM;

        return r == -EINVAL ? error_set(error, r, "\"%s\" is not the address of a machine, such as 10.0.0.1", text) : r;
}

int cluster_join(const ClusterGroup *group, const char *voter, const Token *token, const Newcomer *newcomer,
                 bool *ret_later, Error *error) {
        _cleanup_self_ Self self = {0};
        Url url = {0};
        int r = parse_voter(voter, &url, error);

        if (r < 0)
                return r;
        r = command_join(group->system, &(Invitation){url.host, url.port, *token, *newcomer}, ret_later, error);
        if (r != 0)
                return r;
        r = self_read(group->system, &self, error);
        if (r < 0)
                return r;
        printf("%s (%s) belongs to cluster \"%s\" now%s.\n", self.own.name, self.own.address, self.cluster,
               self.own.role == MACHINE_WORKER ? ", as a worker" : "");
        return 0;
}

int cluster_verb_join(void *userdata, int argc, char **argv) {
        const ClusterGroup *group = userdata;
        _cleanup_free_ char *name = NULL, *address = NULL;
        _cleanup_string_list_ StringList arguments = {0};
        const Option options[] = {
                {"address", 0, OPTION_STRING, "ADDRESS", NULL,
                 "address at which other machines reach this one (default: the one used to reach MACHINE)", &address,
                 NULL},
                {"name", 0, OPTION_STRING, "NAME", NULL, "name of this machine (default: the host name)", &name, NULL},
                {0},
        };
        bool later;
        Token token;
        Error error = ERROR_NONE;
        int code, r;

        if (cluster_parse(group, "join", options, argc, argv, &arguments, 2, &code) < 0)
                return code;
        if (token_parse(arguments.items[1], &token, &error) < 0 || cluster_take_machine(group, &error) < 0)
                return cluster_fail(group, "join", &error);
        r = cluster_join(group, arguments.items[0], &token, &(Newcomer){name, address}, &later, &error);
        return cluster_conclude(group, "join", r, &error);
}
