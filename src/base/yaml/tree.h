#pragma once
/*
 * The tree of a YAML text: each node knows the line and column it came from. Scalars know their type; their text stays as
 * written, because a string field takes `off` or 0644 as text.
 *
 * A ConfigTree owns all nodes and texts. Nodes may stand in several places (aliases, merges), never below themselves,
 * and the tree counts a node each time it can be reached: whoever walks it needs at most YamlRules.nodes_max steps, and a
 * depth of CONFIG_DEPTH_MAX.
 */
#include "base/error.h"
#include "base/str.h"

#define CONFIG_DEPTH_MAX 32

typedef enum ConfigKind {
        CONFIG_SCALAR,
        CONFIG_SEQUENCE,
        CONFIG_MAP,
} ConfigKind;

typedef enum ScalarType {
        SCALAR_STRING,
        SCALAR_NULL,
        SCALAR_BOOL,
        SCALAR_INT,
        SCALAR_FLOAT,
} ScalarType;

typedef struct ConfigNode ConfigNode;

typedef struct ConfigEntry {
        const char *name;      /* of a mapping: the key, after rename_key(); of a sequence: NULL */
        const char *written;   /* the same, as it stands in the text */
        unsigned line, column; /* of the key, or of the sequence's element */
        bool merged;           /* came by a merge key: gives way to a key of the mapping itself */
        bool hidden;           /* an entry of the same name behind it counts instead */
        bool used;             /* of a mapping: a reader has carried it out, or reported it */
        ConfigNode *value;
        ConfigNode *covers; /* the merged value that gave way to this one, or NULL */
} ConfigEntry;

struct ConfigNode {
        ConfigKind kind;
        ScalarType type; /* of a scalar */
        unsigned line, column;
        Slice text;      /* of a scalar, NUL-terminated; a !!binary one is decoded */
        const char *tag; /* a local tag, such as "!reset", or NULL */
        bool plain;      /* a scalar without quotes, block style or tag */
        ConfigEntry *entries;
        size_t length, capacity;
        size_t weight; /* nodes that can be reached from here, itself included */
        size_t height; /* of the tree below; 1 for a scalar */
        bool complete; /* while reading: its end has been seen */
};

#define CONFIG_ODDITIES_MAX 16

/* A character that YAML takes for text, and its author did not. */
typedef struct ConfigOddity {
        unsigned line;
        const char *text; /* static */
} ConfigOddity;

typedef struct ConfigTree {
        ConfigNode *root; /* NULL: an empty text. With YamlRules.all_documents, a sequence of the documents */
        ConfigNode **nodes;
        size_t length, capacity;
        void **memory; /* names and texts */
        size_t n_memory, memory_capacity;
        ConfigOddity oddities[CONFIG_ODDITIES_MAX]; /* the first of them */
        size_t n_oddities;
} ConfigTree;

/* Where and why a text is no YAML. */
typedef struct YamlProblem {
        const char *text;            /* static */
        size_t line;                 /* from 0; libyaml's place of the problem */
        size_t column;               /* from 0 */
        const char *cause;           /* static: a character that people do not see, or NULL */
        size_t cause_line;           /* from 1 */
        unsigned at_line, at_column; /* from 1: the place that the Error describes, also for a limit */
} YamlProblem;

/* The limits and the dialect of one kind of file. */
typedef struct YamlRules {
        size_t text_max, nodes_max, anchors_max;
        size_t keys_max;                   /* of one mapping */
        bool all_documents;                /* otherwise only the first is read, and a second one is an oddity */
        ScalarType (*type_of)(Slice text); /* of a plain scalar */
        void (*rename_key)(char *name);    /* changes a key in place; may be NULL */
} YamlRules;

/*
 * Reads the text into a zeroed tree. -EINVAL: no YAML, ret_problem (may be NULL) has the facts. -EMSGSIZE: above a
 * limit. -ENOMEM. On failure the tree stays empty.
 */
int config_tree_read(Slice text, const YamlRules *rules, ConfigTree *tree, YamlProblem *ret_problem, Error *error);
void config_tree_deinit(ConfigTree *tree);
#define _cleanup_config_tree_ _cleanup_(config_tree_deinit)

/* For trees that are merged: a new empty node, and memory that the tree frees (NULL is -ENOMEM). */
int config_tree_add_node(ConfigTree *tree, ConfigKind kind, unsigned line, ConfigNode **ret);
int config_tree_keep(ConfigTree *tree, void *memory);

/* Adds `lines` to every line number. */
void config_tree_shift(ConfigTree *tree, unsigned lines);

/* The entry that counts under `name`, or NULL; NULL also when `map` is NULL or no mapping. */
const ConfigEntry *config_peek(const ConfigNode *map, const char *name);

/* Whether the node is missing or has no value, as in "key:". */
static inline bool config_is_null(const ConfigNode *node) {
        return !node || (node->kind == CONFIG_SCALAR && node->type == SCALAR_NULL);
}

/* The type that YAML 1.1, as Go's yaml package reads it, gives a plain scalar. */
ScalarType scalar_type_of(Slice text);

/* The same for version 4 of that package, which Compose uses: yes, no, on and off are text, and 0o17 is a number. */
ScalarType scalar_type_of_v4(Slice text);

/* Value of a scalar of type SCALAR_BOOL. */
bool scalar_is_true(Slice text);

/* Value of a scalar of type SCALAR_INT: decimal, 0x, 0b, or octal with a leading 0; '_' may stand between digits.
 * -ERANGE. */
int scalar_parse_int(Slice text, int64_t *ret);
int scalar_parse_int_v4(Slice text, int64_t *ret); /* also with 0o, 0O and 0B */
int scalar_parse_float(Slice text, double *ret);
