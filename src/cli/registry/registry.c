/* The verbs of `faering registry`: one log-in for the container engines of all machines. */
#include "cli/registry/registry.h"
#include "cli/containers/login.h"
#include "cli/files-request.h"
#include "cli/listing.h"
#include "client/docker/docker-config.h"

/* The name by which images refer to the registry. The caller frees it. */
static char *find_host(const StringList *arguments) {
        _cleanup_free_ char *key = docker_config_key(arguments->length > 0 ? arguments->items[0] : "");

        return key && str_equals(key, DOCKER_CONFIG_HUB) ? strdup("docker.io") : take_ptr(key);
}

static int verb_login(void *userdata, VerbCall *call) {
        FleetGroup *group = userdata;
        _cleanup_free_ char *user = NULL, *password = NULL, *host = NULL;
        json_auto_t *login = NULL;
        bool from_stdin = false;
        const Option options[] = {LOGIN_OPTIONS(&user, &from_stdin), {0}};
        int code;

        if (!verb_read(call, options))
                return call->exit_code;
        code = login_complete(group->program, from_stdin, CLI_USAGE, &user, &password);
        if (code != 0)
                return code;
        host = find_host(&call->arguments);
        login = json_pack("{ss,ss}", "username", user, "password", password);
        if (!host || !login)
                return fleet_fail(group, "the name and the password must be UTF-8");
        code = files_request(group, &(FilesRequest){"PUT", "logins", host, login}, NULL);
        if (code == 0)
                printf("The cluster is logged in to %s as %s.\n", host, user);
        return code;
}

static int verb_logout(void *group, VerbCall *call) {
        int code;
        _cleanup_free_ char *host = NULL;

        if (!verb_read(call, NULL))
                return call->exit_code;
        host = find_host(&call->arguments);
        if (!host)
                return CLI_FAILED;
        code = files_request(group, &(FilesRequest){"DELETE", "logins", host, NULL}, NULL);
        if (code == 0)
                printf("The cluster is logged out of %s.\n", host);
        return code;
}

static int verb_list(void *group, VerbCall *call) {
        static const Column columns[] = {{"REGISTRY", .key = "registry"}, {"USER", .key = "username"}, {0}};

        return files_list(group, "logins", columns, call);
}

const Verb registry_verbs[] = {
        {"login", "[REGISTRY]", "check a name and a password, and give them to all machines (default: Docker Hub)",
         verb_login, "login registry.example.com --username ann", 0},
        {"logout", "[REGISTRY]", "take a log-in away from all machines", verb_logout, "logout registry.example.com", 0},
        {"list", "", "list the registries that the cluster is logged in to", verb_list, "list", 0},
        {0},
};

int registry_group_main(const char *program, int argc, char **argv) {
        return fleet_group_main_of(registry_verbs, "Logs all machines in to registries of container images.", program,
                                   argc, argv);
}
