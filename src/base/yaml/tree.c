/*
 * Builds the tree from libyaml's events, with a stack of its own: the depth of a text costs no stack of ours.
 *
 * An alias is the node itself a second time. Its weight is counted again wherever it stands, so a text that doubles
 * itself by aliases ("billion laughs") runs into the limit after a few lines.
 */
#include <assert.h>
#include <errno.h>
#include <yaml.h>

#include "base/array.h"
#include "base/encode.h"
#include "base/map.h"
#include "base/yaml/tree.h"
#include "base/yaml/typography.h"

typedef struct Frame {
        ConfigNode *node;
        char *key;     /* of a mapping: the key whose value comes next; NULL: a key comes next. Owned by the tree */
        char *written; /* the same, before rename_key() */
        Map names;     /* of a mapping: key → 1 + the position of the entry that counts */
        unsigned key_line, key_column;
        bool has_key;
} Frame;

typedef struct Reader {
        const YamlRules *rules;
        ConfigTree *tree;
        Frame stack[CONFIG_DEPTH_MAX];
        size_t depth;
        Map anchors; /* name → the latest node of that name */
        size_t n_anchors;
        size_t nodes;
        Error *error;
} Reader;

void config_tree_deinit(ConfigTree *tree) {
        for (size_t i = 0; i < tree->length; i++) {
                free(tree->nodes[i]->entries);
                free(tree->nodes[i]);
        }
        for (size_t i = 0; i < tree->n_memory; i++)
                free(tree->memory[i]);
        free(tree->nodes);
        free(tree->memory);
        *tree = (ConfigTree){0};
}

const ConfigEntry *config_peek(const ConfigNode *map, const char *name) {
        if (!map || map->kind != CONFIG_MAP)
                return NULL;
        for (size_t i = 0; i < map->length; i++)
                if (!map->entries[i].hidden && str_equals(map->entries[i].name, name))
                        return &map->entries[i];
        return NULL;
}

/* The tree keeps `memory` from here on, or it is freed. */
int config_tree_keep(ConfigTree *tree, void *memory) {
        if (!memory)
                return -ENOMEM;
        if (array_reserve(&tree->memory, &tree->memory_capacity, tree->n_memory + 1) < 0) {
                free(memory);
                return -ENOMEM;
        }
        tree->memory[tree->n_memory++] = memory;
        return 0;
}

static int refuse(Reader *reader, unsigned line, const char *why) {
        return error_set(reader->error, -EINVAL, "line %u: %s", line, why);
}

static int count_nodes(Reader *reader, size_t weight, unsigned line) {
        if (size_add_overflows(reader->nodes, weight, &reader->nodes) || reader->nodes > reader->rules->nodes_max)
                return error_set(reader->error, -EMSGSIZE, "line %u: more than %zu values, aliases counted each time",
                                 line, reader->rules->nodes_max);
        return 0;
}

int config_tree_add_node(ConfigTree *tree, ConfigKind kind, unsigned line, ConfigNode **ret) {
        ConfigNode *node;

        if (array_reserve(&tree->nodes, &tree->capacity, tree->length + 1) < 0)
                return -ENOMEM;
        node = calloc(1, sizeof(*node));
        if (!node)
                return -ENOMEM;
        node->kind = kind;
        node->line = line;
        node->weight = node->height = 1;
        tree->nodes[tree->length++] = node;
        *ret = node;
        return 0;
}

void config_tree_shift(ConfigTree *tree, unsigned lines) {
        for (size_t i = 0; i < tree->length; i++) {
                tree->nodes[i]->line += lines;
                for (size_t k = 0; k < tree->nodes[i]->length; k++)
                        tree->nodes[i]->entries[k].line += lines;
        }
}

static int new_node(Reader *reader, ConfigKind kind, const yaml_event_t *event, ConfigNode **ret) {
        unsigned line = (unsigned)event->start_mark.line + 1;
        int r = count_nodes(reader, 1, line);

        if (r < 0)
                return r;
        r = config_tree_add_node(reader->tree, kind, line, ret);
        if (r >= 0)
                (*ret)->column = (unsigned)event->start_mark.column + 1;
        return r;
}

/* ---- entries ---- */

static int add_entry(Frame *frame, const ConfigEntry *entry) {
        ConfigNode *node = frame->node;
        ConfigEntry added = *entry;

        if (array_reserve(&node->entries, &node->capacity, node->length + 1) < 0)
                return -ENOMEM;
        if (entry->name) {
                const uintptr_t before = (uintptr_t)map_get(&frame->names, slice_from(entry->name));

                if (before && entry->merged && !node->entries[before - 1].merged) {
                        node->entries[before - 1].covers = entry->value;
                        return 0;
                }
                if (before) {
                        node->entries[before - 1].hidden = true;
                        added.covers = node->entries[before - 1].value;
                }
                if (map_put(&frame->names, slice_from(entry->name), (void *)(uintptr_t)(node->length + 1), NULL) < 0)
                        return -ENOMEM;
        }
        node->entries[node->length++] = added;
        node->weight += entry->value->weight;
        node->height = max_of(node->height, entry->value->height + 1);
        return 0;
}

static int merge_map(Reader *reader, Frame *frame, const ConfigNode *from) {
        const ConfigNode *into = frame->node;

        for (size_t i = 0; i < from->length; i++) {
                ConfigEntry entry = from->entries[i];
                int r;

                if (entry.hidden)
                        continue;
                if (into->length == reader->rules->keys_max)
                        return error_set(reader->error, -EMSGSIZE, "line %u: more than %zu keys in one mapping",
                                         into->line, reader->rules->keys_max);
                entry.merged = true;
                r = count_nodes(reader, entry.value->weight, into->line);
                if (r >= 0)
                        r = add_entry(frame, &entry);
                if (r < 0)
                        return r;
        }
        return 0;
}

/* "<<": a mapping, or a sequence of mappings of which the first counts most. */
static int merge(Reader *reader, Frame *into, const ConfigNode *value) {
        if (value->kind == CONFIG_MAP)
                return merge_map(reader, into, value);
        if (value->kind == CONFIG_SEQUENCE) {
                for (size_t i = value->length; i-- > 0;) {
                        int r;

                        if (value->entries[i].value->kind != CONFIG_MAP)
                                return refuse(reader, value->line,
                                              "map merge requires map or sequence of maps as the value");
                        r = merge_map(reader, into, value->entries[i].value);
                        if (r < 0)
                                return r;
                }
                return 0;
        }
        return refuse(reader, value->line, "map merge requires map or sequence of maps as the value");
}

/* `value` is whole: it goes into the collection it stands in, or is the root. */
static int place(Reader *reader, ConfigNode *value, unsigned line, unsigned column) {
        Frame *frame;
        ConfigEntry entry = {.value = value, .line = line, .column = column};

        value->complete = true;
        if (reader->depth == 0 && reader->rules->all_documents)
                return add_entry(&(Frame){.node = reader->tree->root}, &entry);
        if (reader->depth == 0) {
                reader->tree->root = value;
                return 0;
        }
        frame = &reader->stack[reader->depth - 1];
        if (frame->node->kind == CONFIG_MAP) {
                if (!frame->has_key)
                        return refuse(reader, line, "the key of a mapping must be plain text");
                entry.name = frame->key;
                entry.written = frame->written;
                entry.line = frame->key_line;
                entry.column = frame->key_column;
                frame->has_key = false;
                if (str_equals(entry.name, "<<"))
                        return merge(reader, frame, value);
        }
        if (value->height + reader->depth > CONFIG_DEPTH_MAX)
                return error_set(reader->error, -EMSGSIZE, "line %u: nested deeper than %d levels", line,
                                 CONFIG_DEPTH_MAX);
        if (frame->node->kind == CONFIG_MAP && frame->node->length == reader->rules->keys_max)
                return error_set(reader->error, -EMSGSIZE, "line %u: more than %zu keys in one mapping", line,
                                 reader->rules->keys_max);
        return add_entry(frame, &entry);
}

/* ---- events ---- */

/* Notes the anchor and the tag that stand before a node. */
static int take_properties(Reader *reader, const yaml_char_t *anchor, const yaml_char_t *tag, ConfigNode *node) {
        char *copy;

        if (tag && tag[0] == '!') {
                node->tag = copy = strdup((const char *)tag);
                if (config_tree_keep(reader->tree, copy) < 0)
                        return -ENOMEM;
        }
        if (!anchor)
                return 0;
        if (reader->n_anchors++ == reader->rules->anchors_max)
                return error_set(reader->error, -EMSGSIZE, "line %u: more than %zu anchors", node->line,
                                 reader->rules->anchors_max);
        copy = strdup((const char *)anchor);
        return config_tree_keep(reader->tree, copy) ?: map_put(&reader->anchors, slice_from(copy), node, NULL);
}

static bool wants_key(const Reader *reader) {
        const Frame *frame = reader->depth ? &reader->stack[reader->depth - 1] : NULL;

        return frame && frame->node->kind == CONFIG_MAP && !frame->has_key;
}

/* Only plain text can be mistaken: what is in quotes or in a block is meant as it stands. */
static void note_oddity(ConfigTree *tree, const yaml_event_t *event) {
        const Slice text = {(const char *)event->data.scalar.value, event->data.scalar.length};
        const char *why = event->data.scalar.style == YAML_PLAIN_SCALAR_STYLE ? typography_explain_plain(text) : NULL;

        if (why && tree->n_oddities < CONFIG_ODDITIES_MAX)
                tree->oddities[tree->n_oddities++] = (ConfigOddity){(unsigned)event->start_mark.line + 1, why};
}

static int take_key(Reader *reader, const yaml_event_t *event) {
        Frame *frame = &reader->stack[reader->depth - 1];
        char *name = slice_dup((Slice){(const char *)event->data.scalar.value, event->data.scalar.length}),
             *written = name;
        int r = config_tree_keep(reader->tree, name);

        if (r >= 0 && reader->rules->rename_key) {
                written = strdup(name);
                r = config_tree_keep(reader->tree, written);
        }

        if (r < 0)
                return r;
        if (reader->rules->rename_key)
                reader->rules->rename_key(name);
        frame->key = name;
        frame->written = written;
        frame->key_line = (unsigned)event->start_mark.line + 1;
        frame->key_column = (unsigned)event->start_mark.column + 1;
        frame->has_key = true;
        return 0;
}

static bool tag_is(const yaml_char_t *tag, const char *name) {
        return tag && str_equals((const char *)tag, name);
}

static int decode_binary(Reader *reader, ConfigNode *node) {
        _cleanup_buffer_ Buffer bytes = BUFFER_INIT;
        char *text;
        size_t length;
        int r;

        if (decode_base64(&bytes, BASE64_STANDARD, node->text) < 0)
                return refuse(reader, node->line, "!!binary value contains invalid base64 data");
        text = buffer_steal_string(&bytes, &length);
        r = config_tree_keep(reader->tree, text);
        if (r >= 0)
                node->text = (Slice){text, length};
        return r;
}

static int take_scalar(Reader *reader, const yaml_event_t *event) {
        const yaml_char_t *tag = event->data.scalar.tag;
        ConfigNode *node;
        char *text;
        int r;

        note_oddity(reader->tree, event);
        if (wants_key(reader) && memchr(event->data.scalar.value, '\0', event->data.scalar.length))
                return refuse(reader, (unsigned)event->start_mark.line + 1, "the key of a mapping must be plain text");
        if (wants_key(reader))
                return take_key(reader, event);
        r = new_node(reader, CONFIG_SCALAR, event, &node);
        if (r < 0)
                return r;
        text = slice_dup((Slice){(const char *)event->data.scalar.value, event->data.scalar.length});
        r = config_tree_keep(reader->tree, text);
        if (r < 0)
                return r;
        node->text = (Slice){text, event->data.scalar.length};
        node->type = SCALAR_STRING;
        if (tag_is(tag, YAML_INT_TAG) || tag_is(tag, YAML_FLOAT_TAG) || tag_is(tag, YAML_BOOL_TAG) ||
            tag_is(tag, YAML_NULL_TAG) || event->data.scalar.plain_implicit)
                node->type = reader->rules->type_of(node->text);
        node->plain = !tag && event->data.scalar.plain_implicit;
        if (tag_is(tag, "tag:yaml.org,2002:binary"))
                r = decode_binary(reader, node);
        if (r >= 0)
                r = take_properties(reader, event->data.scalar.anchor, tag, node);
        return r < 0 ? r : place(reader, node, node->line, node->column);
}

static int open_collection(Reader *reader, ConfigKind kind, const yaml_event_t *event) {
        const yaml_char_t *anchor =
                kind == CONFIG_MAP ? event->data.mapping_start.anchor : event->data.sequence_start.anchor;
        const yaml_char_t *tag = kind == CONFIG_MAP ? event->data.mapping_start.tag : event->data.sequence_start.tag;
        unsigned line = (unsigned)event->start_mark.line + 1;
        ConfigNode *node;
        int r;

        if (wants_key(reader))
                return refuse(reader, line, "the key of a mapping must be plain text");
        if (reader->depth == CONFIG_DEPTH_MAX)
                return error_set(reader->error, -EMSGSIZE, "line %u: nested deeper than %d levels", line,
                                 CONFIG_DEPTH_MAX);
        r = new_node(reader, kind, event, &node);
        if (r >= 0)
                r = take_properties(reader, anchor, tag, node);
        if (r >= 0)
                reader->stack[reader->depth++] = (Frame){.node = node};
        return r;
}

static int close_collection(Reader *reader) {
        ConfigNode *node = reader->stack[--reader->depth].node;

        assert(node); /* libyaml ends only what it has begun */
        map_deinit(&reader->stack[reader->depth].names);
        return place(reader, node, node->line, node->column);
}

static int take_alias(Reader *reader, const yaml_event_t *event) {
        const char *name = (const char *)event->data.alias.anchor;
        ConfigNode *node = map_get(&reader->anchors, slice_from(name));
        unsigned line = (unsigned)event->start_mark.line + 1;

        if (wants_key(reader))
                return refuse(reader, line, "the key of a mapping must be plain text");
        if (!node) /* the name may be a password that begins with "*" */
                return refuse(reader, line,
                              "unknown anchor: define it first, or put text that begins with \"*\" in quotes");
        if (!node->complete)
                return error_set(reader->error, -EINVAL, "line %u: anchor '%s' value contains itself", line, name);
        return count_nodes(reader, node->weight, line)
                       ?: place(reader, node, line, (unsigned)event->start_mark.column + 1);
}

static int take_event(Reader *reader, const yaml_event_t *event) {
        switch (event->type) {
        case YAML_SCALAR_EVENT:
                return take_scalar(reader, event);
        case YAML_SEQUENCE_START_EVENT:
                return open_collection(reader, CONFIG_SEQUENCE, event);
        case YAML_MAPPING_START_EVENT:
                return open_collection(reader, CONFIG_MAP, event);
        case YAML_SEQUENCE_END_EVENT:
        case YAML_MAPPING_END_EVENT:
                return close_collection(reader);
        case YAML_ALIAS_EVENT:
                return take_alias(reader, event);
        default:
                return 0;
        }
}

static Slice line_at(Slice text, size_t number) {
        Slice line = {"", 0};

        for (size_t i = 0; i < number && text.data; i++)
                (void)slice_split(&text, '\n', &line);
        return line;
}

/* The character that people do not see, in the line that libyaml names or the one before it; and bytes that are no text. */
static void find_cause(Slice text, YamlProblem *problem) {
        ssize_t invalid = typography_find_invalid(text);

        if (invalid >= 0) {
                problem->cause = "this character is not UTF-8: the file was saved in another encoding, such as "
                                 "Latin-1; save it as UTF-8";
                problem->cause_line = 1;
                for (ssize_t i = 0; i < invalid; i++)
                        problem->cause_line += text.data[i] == '\n';
                return;
        }
        for (size_t number = problem->line + 1; !problem->cause && number > 0 && number + 1 > problem->line; number--) {
                problem->cause = typography_explain_line(line_at(text, number));
                problem->cause_line = number;
        }
}

/* libyaml leaves the place of some problems, those of the bytes, at zero. */
static int yaml_failed(const yaml_parser_t *parser, Slice input, YamlProblem *ret_problem, Error *error) {
        YamlProblem problem;
        yaml_mark_t mark = parser->problem_mark.line ? parser->problem_mark : parser->context_mark;
        const char *text = parser->problem ?: "unknown problem parsing YAML content";

        if (parser->error == YAML_MEMORY_ERROR)
                return -ENOMEM;
        problem = (YamlProblem){.text = text, .line = mark.line, .column = mark.column};
        find_cause(input, &problem);
        problem.at_line = (unsigned)(problem.cause ? problem.cause_line : parser->problem_mark.line + 1);
        problem.at_column =
                problem.at_line == parser->problem_mark.line + 1 ? (unsigned)parser->problem_mark.column + 1 : 1;
        if (!problem.cause && parser->error == YAML_READER_ERROR)
                for (size_t i = 0; i < parser->problem_offset && i < input.length; i++) {
                        problem.at_line += input.data[i] == '\n';
                        problem.at_column = input.data[i] == '\n' ? 1 : problem.at_column + 1;
                }
        if (ret_problem)
                *ret_problem = problem;
        if (problem.cause)
                return error_set(error, -EINVAL, "line %zu: %s", problem.cause_line, problem.cause);
        return error_set(error, -EINVAL, "line %zu, column %zu: %s", parser->problem_mark.line + 1,
                         parser->problem_mark.column + 1, text);
}

/* Two files that were joined have one. A line "---" at the end has nothing in it. */
static void note_second_document(ConfigTree *tree, yaml_parser_t *parser) {
        for (int i = 0; i < 2 && tree->n_oddities < CONFIG_ODDITIES_MAX; i++) {
                yaml_event_t event;

                if (!yaml_parser_parse(parser, &event))
                        return;
                if (event.type == YAML_MAPPING_START_EVENT || event.type == YAML_SEQUENCE_START_EVENT)
                        tree->oddities[tree->n_oddities++] = (ConfigOddity){
                                (unsigned)event.start_mark.line + 1, "a second YAML document begins here, which is not "
                                                                     "carried out: remove the line \"---\""};
                yaml_event_delete(&event);
        }
}

static int read_documents(Reader *reader, yaml_parser_t *parser, Slice text, YamlProblem *ret_problem) {
        for (;;) {
                yaml_event_t event;
                yaml_event_type_t type;
                int r;

                if (!yaml_parser_parse(parser, &event))
                        return yaml_failed(parser, text, ret_problem, reader->error);
                type = event.type;
                r = take_event(reader, &event);
                if (r == -EINVAL && ret_problem)
                        *ret_problem = (YamlProblem){.line = event.start_mark.line, .column = event.start_mark.column};
                if (r < 0 && ret_problem) {
                        ret_problem->at_line = (unsigned)event.start_mark.line + 1;
                        ret_problem->at_column = (unsigned)event.start_mark.column + 1;
                }
                yaml_event_delete(&event);
                if (r < 0)
                        return r;
                if (type == YAML_DOCUMENT_END_EVENT && reader->rules->all_documents)
                        continue;
                if (type == YAML_DOCUMENT_END_EVENT)
                        note_second_document(reader->tree, parser);
                if (type == YAML_DOCUMENT_END_EVENT || type == YAML_STREAM_END_EVENT || type == YAML_NO_EVENT)
                        return 0;
        }
}

int config_tree_read(Slice text, const YamlRules *rules, ConfigTree *tree, YamlProblem *ret_problem, Error *error) {
        Reader *reader;
        yaml_parser_t parser;
        int r;

        if (text.length > rules->text_max)
                return error_set(error, -EMSGSIZE, "the text has %zu bytes, more than %zu", text.length,
                                 rules->text_max);
        reader = calloc(1, sizeof(*reader));
        if (!reader)
                return -ENOMEM;
        if (!yaml_parser_initialize(&parser)) {
                free(reader);
                return -ENOMEM;
        }
        reader->rules = rules;
        reader->tree = tree;
        reader->error = error;
        yaml_parser_set_input_string(&parser, (const unsigned char *)(text.length ? text.data : ""), text.length);
        r = rules->all_documents ? config_tree_add_node(tree, CONFIG_SEQUENCE, 1, &tree->root) : 0;
        r = r ?: read_documents(reader, &parser, text, ret_problem);
        while (reader->depth > 0)
                map_deinit(&reader->stack[--reader->depth].names);
        map_deinit(&reader->anchors);
        yaml_parser_delete(&parser);
        free(reader);
        if (r < 0)
                config_tree_deinit(tree);
        return r;
}
