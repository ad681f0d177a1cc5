#pragma once
/*
 * Merges the mappings of two cloud-configs into one, by cloud-init's rules for merge_how. The mappings stay as they are: the
 * result is made of new nodes, which `owner` gets, and of theirs, so both must live as long as it. Pure.
 */
#include "host/boot/config/node.h"

typedef enum ListMerge {
        LIST_REPLACE, /* element by element */
        LIST_KEEP,
        LIST_APPEND,
        LIST_PREPEND,
} ListMerge;

typedef struct MergeRule {
        bool replace;      /* a key of the later mapping replaces that of the earlier */
        bool delete;       /* a key without a value removes it */
        bool join_lists;   /* two lists under one key are merged by `lists` */
        bool join_texts;   /* two texts under one key are merged by `append_texts` */
        bool later_counts; /* of two values that are not merged; cloud-init has no such rule */
        bool append_texts;
        ListMerge lists;
} MergeRule;

/* Parts that name no rule add up. */
#define MERGE_ADD_UP ((MergeRule){.join_lists = true, .lists = LIST_APPEND, .later_counts = true})

/* The earlier mapping counts, and the later one fills its gaps: the user-data, then the vendor-data. */
#define MERGE_FILL_GAPS ((MergeRule){0})

/*
 * Reads the rule of a part from its merge_how or merge_type, and from its `header`. 1: it names one; 0: it does not;
 * -EINVAL with `error`.
 */
int merge_rule_read(const ConfigNode *root, const char *header, MergeRule *ret, Error *error);

/* Either mapping may be NULL. -ENOMEM. */
int config_merge(ConfigTree *owner, ConfigNode *earlier, ConfigNode *later, MergeRule rule, ConfigNode **ret);
