/* Merges cloud-configs, and reads the rules for that. */
#include "host/boot/config/merge.h"

#include <errno.h>
#include <strings.h>

#include "base/array.h"
#include "base/buffer.h"

enum { RULE_TEXT_MAX = 1024 };

/* ---- rules ---- */

static bool is_word(Slice word, const char *expected) {
        return word.length == strlen(expected) && strncasecmp(word.data, expected, word.length) == 0;
}

static bool take_dict_option(Slice option, MergeRule *rule) {
        if (is_word(option, "replace"))
                rule->replace = true;
        else if (is_word(option, "allow_delete"))
                rule->delete = true;
        else if (is_word(option, "recurse_array") || is_word(option, "recurse_list"))
                rule->join_lists = true;
        else if (is_word(option, "recurse_str"))
                rule->join_texts = true;
        else
                return is_word(option, "no_replace") || is_word(option, "recurse_dict");
        return true;
}

static bool take_list_option(Slice option, MergeRule *rule) {
        static const char *const names[] = {[LIST_REPLACE] = "replace",
                                            [LIST_KEEP] = "no_replace",
                                            [LIST_APPEND] = "append",
                                            [LIST_PREPEND] = "prepend"};

        for (size_t i = 0; i < ARRAY_SIZE(names); i++)
                if (is_word(option, names[i])) {
                        rule->lists = (ListMerge)i;
                        return true;
                }
        /* The options for the elements of a list count only where these replace each other. */
        return rule->lists != LIST_REPLACE && option.length > 8 && strncasecmp(option.data, "recurse_", 8) == 0;
}

static bool take_option(Slice name, Slice option, MergeRule *rule) {
        if (is_word(name, "dict"))
                return option.length == 0 || take_dict_option(option, rule);
        if (is_word(name, "list"))
                return option.length == 0 || take_list_option(option, rule);
        rule->append_texts = rule->append_texts || is_word(option, "append");
        return is_word(name, "str") && (option.length == 0 || is_word(option, "append"));
}

/* "list(append)+dict(no_replace,recurse_list)+str()". Without a rule for lists, the earlier list stays. */
static bool parse_rule(Slice text, MergeRule *rule) {
        Slice merger, name, option;

        while (slice_split(&text, '+', &merger)) {
                merger = slice_trim(merger);
                if (merger.length == 0)
                        continue;
                if (merger.data[--merger.length] != ')' || !slice_split(&merger, '(', &name) || !merger.data)
                        return false;
                if (is_word(name, "list"))
                        rule->lists = LIST_REPLACE;
                while (slice_split(&merger, ',', &option))
                        if (!take_option(name, slice_trim(option), rule))
                                return false;
        }
        return true;
}

/* {name: list, settings: [append]} and [list, append] both become "list(append,)+". */
static void append_merger(const ConfigNode *merger, Buffer *to) {
        const ConfigNode *name = config_child(merger, "name"), *options = config_child(merger, "settings");
        size_t first = 0;

        if (merger->kind == CONFIG_SEQUENCE && merger->length > 0) {
                name = merger->entries[first++].value;
                options = merger;
        }
        (void)buffer_printf(to, "%s(", name && name->kind == CONFIG_SCALAR ? name->text.data : "?");
        for (size_t i = first; options && i < options->length; i++)
                (void)buffer_printf(to, "%s,", options->entries[i].value->text.data ?: "?");
        (void)buffer_printf(to, "%s)+", options && options->kind == CONFIG_SCALAR ? options->text.data : "");
}

int merge_rule_read(const ConfigNode *root, const char *header, MergeRule *ret, Error *error) {
        const ConfigNode *rule = config_child(root, "merge_how") ?: config_child(root, "merge_type");
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        if (config_is_null(rule) && !*header)
                return 0;
        if (config_is_null(rule))
                (void)buffer_append_string(&text, header);
        else if (rule->kind == CONFIG_SCALAR)
                (void)buffer_append_string(&text, rule->text.data);
        for (size_t i = 0; rule && i < rule->length && buffer_length(&text) < RULE_TEXT_MAX; i++)
                append_merger(rule->entries[i].value, &text);
        if (!buffer_string(&text))
                return -ENOMEM;
        *ret = (MergeRule){.lists = LIST_KEEP};
        if (!parse_rule(slice_from(buffer_string(&text)), ret))
                return error_set(
                        error, -EINVAL,
                        "the merge rule \"%.200s\" is not supported, so the part is added to the others; write "
                        "one such as \"list(append)+dict(no_replace,recurse_list)+str()\"",
                        buffer_string(&text));
        return 1;
}

/* ---- merging ---- */

static int add_entries(ConfigNode *to, const ConfigEntry *entries, size_t length) {
        if (array_reserve(&to->entries, &to->capacity, to->length + length) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < length; i++)
                if (!entries[i].hidden)
                        to->entries[to->length++] = entries[i];
        return 0;
}

static int merge_lists(const ConfigNode *earlier, const ConfigNode *later, ListMerge how, ConfigNode *list) {
        const ConfigNode *first = how == LIST_PREPEND ? later : earlier, *second = first == later ? earlier : later;

        if (add_entries(list, first->entries, first->length) < 0)
                return -ENOMEM;
        if (how == LIST_APPEND || how == LIST_PREPEND)
                return add_entries(list, second->entries, second->length);
        for (size_t i = 0; how == LIST_REPLACE && i < min_of(list->length, later->length); i++)
                list->entries[i] = later->entries[i];
        return 0;
}

static int append_text(ConfigTree *owner, const ConfigNode *earlier, const ConfigNode *later, ConfigNode *text) {
        char *joined = str_printf("%s%s", earlier->text.data, later->text.data);

        if (config_tree_keep(owner, joined) < 0)
                return -ENOMEM;
        text->text = slice_from(joined);
        return 0;
}

static bool is_text(const ConfigNode *node) {
        return node->kind == CONFIG_SCALAR && node->type == SCALAR_STRING;
}

/* Both mappings have the key. `entry` is the earlier one, and becomes what counts. */
static int merge_entry(ConfigTree *owner, ConfigEntry *entry, const ConfigEntry *other, MergeRule rule) {
        ConfigNode *earlier = entry->value, *later = other->value;
        bool lists = rule.join_lists && earlier->kind == CONFIG_SEQUENCE && later->kind == CONFIG_SEQUENCE;
        bool texts = rule.join_texts && is_text(earlier) && is_text(later);

        if (rule.delete && config_is_null(later)) {
                entry->hidden = true;
                return 0;
        }
        if (!rule.replace && earlier->kind == CONFIG_MAP && later->kind == CONFIG_MAP)
                return config_merge(owner, earlier, later, rule, &entry->value);
        if (!rule.replace && (lists || (texts && rule.append_texts))) {
                if (config_tree_add_node(owner, earlier->kind, earlier->line, &entry->value) < 0)
                        return -ENOMEM;
                return lists ? merge_lists(earlier, later, rule.lists, entry->value)
                             : append_text(owner, earlier, later, entry->value);
        }
        if (rule.replace || texts || (rule.later_counts && !config_is_null(later)))
                *entry = *other;
        return 0;
}

int config_merge(ConfigTree *owner, ConfigNode *earlier, ConfigNode *later, MergeRule rule, ConfigNode **ret) {
        ConfigNode *map;

        *ret = earlier ?: later;
        if (!earlier || !later)
                return 0;
        if (config_tree_add_node(owner, CONFIG_MAP, earlier->line, &map) < 0 ||
            add_entries(map, earlier->entries, earlier->length) < 0)
                return -ENOMEM;
        *ret = map;
        for (size_t i = 0; i < later->length; i++) {
                const ConfigEntry *other = &later->entries[i], *same = config_peek(map, other->name);
                int r;

                if (other->hidden)
                        continue;
                r = same ? merge_entry(owner, &map->entries[same - map->entries], other, rule)
                         : add_entries(map, other, 1);
                if (r < 0)
                        return r;
        }
        return 0;
}
