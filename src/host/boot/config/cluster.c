/* faering: the machines that found a cluster together, or to which this one is added. */
#include <errno.h>

#include "cluster/invitation/address.h"
#include "cluster/invitation/token.h"
#include "host/boot/config/keys.h"
#include "host/boot/config/planner.h"

#define SETTINGS "/run/faering/assemble.env"
#define UNIT "faering-assemble.service"

const ConfigKey faering_keys[] = {
        {"machines", .type = KEY_STRINGS},
        {"token", .type = KEY_STRING},
        {0},
};

/* Its settings would be mixed with those that the cluster gets. */
static int refuse_other_store(Planner *planner) {
        static const char *const names[] = {"etcd.service", "etcd2.service", "faering-store.service"};
        const ConfigNode *coreos = config_child(planner->root, "coreos"), *units = config_child(coreos, "units");
        const ConfigEntry *etcd = config_entry(coreos, "etcd2") ?: config_entry(coreos, "etcd");

        if (etcd)
                return error_set(planner->error, -EINVAL,
                                 "line %u: the keys faering and coreos.%s both set up the store: keep one of them",
                                 etcd->line, etcd->name);
        for (size_t i = 0; units && units->kind == CONFIG_SEQUENCE && i < units->length; i++) {
                const ConfigNode *unit = units->entries[i].value;

                for (size_t k = 0; k < ARRAY_SIZE(names); k++)
                        if (slice_equals(config_string(unit, "name"), slice_from(names[k])) &&
                            config_string(unit, "command").length > 0)
                                return error_set(planner->error, -EINVAL,
                                                 "line %u: %s is started by the key faering: remove its command",
                                                 unit->line, names[k]);
        }
        return 0;
}

/* Each by itself, so that an error is told with its line. */
static int list_machines(Planner *planner, const ConfigNode *section, Buffer *text) {
        const ConfigNode *machines = config_child(section, "machines");
        _cleanup_string_list_ StringList list = {0};

        for (size_t i = 0; machines && machines->kind == CONFIG_SEQUENCE && i < machines->length; i++) {
                const ConfigEntry *entry = &machines->entries[i];
                const char *address = entry->value->kind == CONFIG_SCALAR ? entry->value->text.data : "";
                int r = machine_list_parse(*address ? address : "\"\"", &list, planner->error);

                if (r < 0)
                        return r == -ENOMEM ? r : error_prefix(planner->error, r, "line %u", entry->line);
        }
        for (size_t i = 0; i < list.length; i++)
                (void)buffer_printf(text, "%s%s", i ? "," : "", list.items[i]);
        return buffer_failed(text);
}

int plan_cluster(Planner *planner) {
        const ConfigEntry *entry = config_entry(planner->root, "faering");
        const ConfigEntry *token = entry ? config_entry(entry->value, "token") : NULL;
        _cleanup_buffer_ Buffer machines = BUFFER_INIT;
        Step step = {.kind = STEP_FILE, .mode = 0600, .secret = true};
        Token parsed;
        int r;

        if (!entry)
                return 0;
        r = refuse_other_store(planner);
        if (r >= 0)
                r = list_machines(planner, entry->value, &machines);
        if (r < 0)
                return r;
        if (buffer_length(&machines) == 0 || !token)
                return error_set(planner->error, -EINVAL,
                                 "line %u: faering needs machines, a list of addresses, and token, which \"faering "
                                 "cluster token --new\" prints",
                                 entry->line);
        r = token_parse(config_string(entry->value, "token").data, &parsed, planner->error);
        if (r < 0)
                return r == -ENOMEM ? r : error_prefix(planner->error, r, "line %u", token->line);
        step.line = entry->line;
        step.path = strdup(SETTINGS);
        step.text = str_printf("FAERING_CLUSTER_MACHINES=%s\nFAERING_CLUSTER_TOKEN=%s\n", buffer_string(&machines),
                               config_string(entry->value, "token").data);
        step.text_length = step.text ? strlen(step.text) : 0;
        r = planner_add(planner, step, step.path && step.text);
        return r < 0 ? r : planner_add_command(planner, entry->line, UNIT, "restart", true);
}
