#pragma once
/*
 * YAML as a cloud-config means it: one document, the types of YAML 1.1, and keys with '_' for '-'. Readers mark the keys
 * that they have used, so that the others can be reported (unused.h).
 */
#include "base/yaml/tree.h"

#define CONFIG_TEXT_MAX ((size_t)2 * 1024 * 1024)
#define CONFIG_NODES_MAX ((size_t)200000)
#define CONFIG_KEYS_MAX ((size_t)512) /* of one mapping */

/* config_tree_read() with these rules. */
int config_tree_parse(Slice text, ConfigTree *tree, YamlProblem *ret_problem, Error *error);

/* As config_peek(), and the entry is marked as used: the caller carries it out, or reports it. The keys below it are not marked. */
const ConfigEntry *config_entry(const ConfigNode *map, const char *name);
const ConfigNode *config_child(const ConfigNode *map, const char *name);

/* Marks one entry as used, or all keys at every depth of a node. Both take NULL. */
void config_use(const ConfigEntry *entry);
void config_use_all(const ConfigNode *node);
