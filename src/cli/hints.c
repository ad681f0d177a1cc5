/* The table of other tools' words. test_command_line.py types each word, and checks that each command exists. */
#include "cli/hints.h"

#include "base/str.h"

typedef struct Hint {
        const char *group; /* the command before the word; "": none */
        const char *words;
        const char *commands[HINTS_MAX]; /* the likeliest first */
} Hint;

static const Hint hints[] = {
        {"", "up apply stack compose redeploy", {"deploy"}},
        {"", "down", {"app remove", "app stop"}},
        {"", "exec", {"app exec", "containers exec"}},
        {"", "get", {"app ps", "store get"}},
        {"", "build", {"deploy", "containers build"}},
        {"",
         "apps application applications project projects namespace namespaces deployment deployments",
         {"app list"}},
        {"", "service services svc pod pods dyno dynos accessory details", {"app ps"}},
        {"", "ps", {"app ps", "containers ps"}},
        {"", "log logs tail", {"app logs", "fleet logs"}},
        {"", "shell bash sh", {"app exec", "fleet ssh"}},
        {"", "stats", {"app top", "containers stats"}},
        {"", "describe", {"app ps", "fleet status"}},
        {"", "replicas ps:scale", {"app scale"}},
        {"", "ps:restart", {"app restart"}},
        {"", "rollout release releases revisions", {"app versions", "app rollback"}},
        {"", "undeploy delete apps:destroy", {"app remove"}},
        {"", "secret secrets config configs configmap configmaps vars variables", {"app env", "files add"}},
        {"", "ingress proxy route routes domain domains https", {"entrance list", "deploy --publish"}},
        {"", "expose publish", {"deploy --publish"}},
        {"", "certs certificate certificates ssl tls", {"entrance list", "cert list"}},
        {"", "vip floating-ip", {"entrance address"}},
        {"", "node nodes machines list-machines server servers hosts", {"machine list"}},
        {"", "swarm bootstrap", {"setup", "cluster"}},
        {"", "install", {"setup", "host install"}},
        {"", "upgrade", {"setup", "app update"}},
        {"", "quorum cluster-info", {"cluster status"}},
        {"", "volumes pv pvc storage", {"volume list"}},
        {"", "snapshot snapshots backups", {"volume copy", "volume copies", "offsite list"}},
        {"", "alert alerts notifications", {"notify"}},
        {"", "audit", {"events"}},
        {"", "doctor", {"status"}},
        {"", "ui", {"dashboard"}},
        {"", "contexts use-context", {"context"}},
        {"", "docker container image", {"containers"}},
        {"", "etcd etcdctl", {"store"}},
        {"", "fleetctl unit units", {"fleet"}},
        {"app", "up apply create boot redeploy build", {"deploy"}},
        {"app", "down", {"app remove", "app stop"}},
        {"app", "delete destroy", {"app remove"}},
        {"app", "kill pause", {"app stop"}},
        {"app", "unpause", {"app start"}},
        {"app", "pull upgrade", {"app update"}},
        {"app", "status info inspect containers", {"app ps"}},
        {"app", "stats", {"app top"}},
        {"app", "history", {"app versions"}},
        {"app", "undo revert", {"app rollback"}},
        {"app", "ssh console attach", {"app exec"}},
        {"app", "config", {"app env", "deploy --print"}},
        {"app", "backup", {"volume copy", "offsite run"}},
        {"app", "restore", {"volume rewind", "app rollback"}},
        {"volume", "restore rollback revert", {"volume rewind", "volume recover", "offsite restore"}},
        {"volume", "backup", {"volume copy", "volume export", "offsite run"}},
        {"volume", "snapshot", {"volume copy"}},
        {"volume", "snapshots backups", {"volume copies", "offsite list"}},
        {"volume", "delete destroy prune", {"volume remove"}},
        {"volume", "create", {"volume import", "containers volume create"}},
        {"volume", "inspect describe status", {"volume list"}},
        {"volume", "migrate mv", {"volume move"}},
        {"machine", "add create", {"setup", "cluster token"}},
        {"machine", "delete destroy", {"machine remove"}},
        {"machine", "reboot", {"setup --reboot"}},
        {"machine", "inspect describe", {"machine list"}},
        {"cluster", "create", {"setup", "cluster init"}},
        {"cluster", "join-token", {"cluster token"}},
        {"cluster", "info health members", {"cluster status"}},
        {"entrance", "create", {"deploy --publish"}},
        {"entrance", "delete unpublish", {"deploy --unpublish"}},
        {"entrance", "status", {"entrance list", "entrance show"}},
        {"offsite", "init add", {"offsite set"}},
        {"offsite", "backup snapshot", {"offsite run"}},
        {"offsite", "snapshots", {"offsite list"}},
        {"offsite", "forget", {"offsite prune"}},
        {"offsite", "status", {"offsite show"}},
        {"files", "create set", {"files add"}},
        {"files", "delete", {"files remove"}},
        {"context", "create", {"context add"}},
        {"context", "switch use-context", {"context use"}},
        {"context", "delete", {"context remove"}},
        {"notify", "create", {"notify add"}},
        {"notify", "delete", {"notify remove"}},
        {"cert", "delete remove rm", {"cert revoke"}},
        {"fleet", "delete", {"fleet destroy"}},
        {"store", "put", {"store set"}},
        {"store", "del delete", {"store rm"}},
        {"store", "snapshot", {"backup", "store backup"}},
};

static const Hint *find(const char *group, Slice word) {
        for (const Hint *hint = hints; hint < hints + ARRAY_SIZE(hints); hint++)
                if (str_equals(hint->group, group) && slice_find_word(slice_from(hint->words), ' ', word) >= 0)
                        return hint;
        return NULL;
}

bool hints_find(const char *program, const char *word, Buffer *commands) {
        const char *group;
        const Hint *hint;

        if (!str_starts_with(program, "faering"))
                return false;
        group = program + strlen("faering");
        group += strspn(group, " ");
        hint = find(group, slice_from(word));
        if (!hint) /* Heroku's commands have the form TOPIC:VERB */
                hint = find(group, (Slice){word, strcspn(word, ":")});
        if (!hint)
                return false;
        for (size_t i = 0; i < HINTS_MAX && hint->commands[i]; i++)
                (void)buffer_printf(commands, "%s\"faering %s\"", i > 0 ? " or " : "", hint->commands[i]);
        return true;
}
