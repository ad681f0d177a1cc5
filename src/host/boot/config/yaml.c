/* The rules by which a cloud-config's YAML is read, and the marks on the keys that were used. */
#include "host/boot/config/node.h"

static void replace_dashes(char *name) {
        while ((name = strchr(name, '-')))
                *name = '_';
}

int config_tree_parse(Slice text, ConfigTree *tree, YamlProblem *ret_problem, Error *error) {
        static const YamlRules rules = {.text_max = CONFIG_TEXT_MAX,
                                        .nodes_max = CONFIG_NODES_MAX,
                                        .anchors_max = 256,
                                        .keys_max = CONFIG_KEYS_MAX,
                                        .type_of = scalar_type_of,
                                        .rename_key = replace_dashes};

        return config_tree_read(text, &rules, tree, ret_problem, error);
}

/* The mark is the one thing that readers change in a tree. */
void config_use(const ConfigEntry *entry) {
        if (entry)
                ((ConfigEntry *)(uintptr_t)entry)->used = true;
}

void config_use_all(const ConfigNode *node) {
        for (size_t i = 0; node && i < node->length; i++) {
                config_use(&node->entries[i]);
                config_use_all(node->entries[i].value);
        }
}

const ConfigEntry *config_entry(const ConfigNode *map, const char *name) {
        const ConfigEntry *entry = config_peek(map, name);

        config_use(entry);
        return entry;
}

const ConfigNode *config_child(const ConfigNode *map, const char *name) {
        const ConfigEntry *entry = config_entry(map, name);

        return entry ? entry->value : NULL;
}
