#include "cli/containers/template.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>

#include "base/str.h"

enum {
        DEPTH_MAX = 32,      /* of blocks and brackets */
        VARIABLES_MAX = 32,  /* at one time */
        ARGUMENTS_MAX = 64,  /* of a function */
        STEPS_MAX = 1000000, /* actions carried out, with repetitions */
        TEXT_MAX = 64 << 20, /* that is made */
        WORD_MAX = 128,
};

typedef struct Variable {
        Slice name; /* without "$" */
        json_t *value;
} Variable;

typedef struct Template {
        Slice rest; /* of the template */
        Slice action;
        Slice expression; /* rest of the action */
        json_t *whole;
        Variable variables[VARIABLES_MAX];
        size_t n_variables;
        unsigned depth, steps;
        bool through_nil; /* a path went on from a member that is absent or null */
        Buffer *to;
        Error *error;
} Template;

/* What ended a block. */
typedef enum Ending {
        ENDING_TEXT,
        ENDING_END,
        ENDING_ELSE, /* what follows the word is in `expression` */
} Ending;

static int refuse(const Template *template, const char *why) {
        return error_set(template->error, -EINVAL, "--format: {{%.*s}}: %s", (int)template->action.length, template->action.data, why);
}

/* ---- values ---- */

json_t *template_sort_members(const json_t *object) {
        _cleanup_string_list_ StringList keys = {0};
        json_t *sorted = json_is_object(object) ? json_object() : NULL, *item;
        const char *key;

        json_object_foreach ((json_t *)(uintptr_t)object, key, item)
                (void)string_list_add(&keys, key);
        string_list_sort(&keys);
        for (size_t i = 0; i < keys.length; i++)
                (void)json_object_set(sorted, keys.items[i], json_object_get(object, keys.items[i]));
        return sorted;
}

/* The small structs that people print whole, known by their members. */
static bool show_struct(const json_t *object, Buffer *to) {
        static const char *const structs[][2] = {
                {"HostIp", "HostPort"}, {"Name", "MaximumRetryCount"}, {"Type", "Config"}};

        for (size_t i = 0; json_object_size(object) == 2 && i < ARRAY_SIZE(structs); i++) {
                const json_t *first = json_object_get(object, structs[i][0]),
                             *second = json_object_get(object, structs[i][1]);

                if (!first || !second)
                        continue;
                (void)buffer_append_byte(to, '{');
                template_show(first, to);
                (void)buffer_append_byte(to, ' ');
                template_show(second, to);
                (void)buffer_append_byte(to, '}');
                return true;
        }
        return false;
}

void template_show(const json_t *value, Buffer *to) {
        const char *key, *separator = "";
        json_t *item;
        size_t i;

        if (show_struct(value, to))
                return;
        if (!value) {
                (void)buffer_append_string(to, "<no value>");
        } else if (json_is_string(value)) {
                (void)buffer_append(to, json_string_value(value), json_string_length(value));
        } else if (json_is_null(value)) {
                (void)buffer_append_string(to, "<nil>");
        } else if (json_is_array(value)) {
                (void)buffer_append_byte(to, '[');
                json_array_foreach ((json_t *)(uintptr_t)value, i, item) {
                        (void)buffer_append_string(to, separator);
                        template_show(item, to);
                        separator = " ";
                }
                (void)buffer_append_byte(to, ']');
        } else if (json_is_object(value)) {
                json_auto_t *sorted = template_sort_members(value);

                (void)buffer_append_string(to, "map[");
                json_object_foreach (sorted, key, item) {
                        (void)buffer_printf(to, "%s%s:", separator, key);
                        template_show(item, to);
                        separator = " ";
                }
                (void)buffer_append_byte(to, ']');
        } else {
                _cleanup_free_ char *text = json_dumps(value, JSON_ENCODE_ANY | JSON_COMPACT);

                (void)buffer_append_string(to, text ?: "");
        }
}

static size_t count(const json_t *value) {
        return json_is_string(value) ? json_string_length(value) : json_is_array(value) ? json_array_size(value) : json_object_size(value);
}

static bool is_true(const json_t *value) {
        return json_is_true(value) || json_number_value(value) != 0 || count(value) > 0;
}

static json_t *text_value(const Buffer *text) {
        return json_stringn(buffer_data(text) ?: "", buffer_length(text));
}

/* ---- functions ---- */

typedef json_t *Function(json_t *const *arguments, size_t n);

static json_t *call_json(json_t *const *arguments, size_t n) {
        _cleanup_free_ char *text = n > 0 && arguments[0] ? json_dumps(arguments[0], JSON_ENCODE_ANY | JSON_COMPACT) : NULL;

        return json_string(text ?: "null");
}

/* In a map of strings, a missing key gives "". */
static bool holds_strings(json_t *object) {
        const json_t *first = json_object_iter_value(json_object_iter(object));

        return json_is_object(object) && (!first || json_is_string(first));
}

static json_t *call_index(json_t *const *arguments, size_t n) {
        json_t *value = n > 0 ? arguments[0] : NULL;

        if (n == 2 && holds_strings(value) && !json_object_get(value, json_string_value(arguments[1]) ?: ""))
                return json_string("");
        for (size_t i = 1; i < n; i++)
                value = json_is_array(value) && json_integer_value(arguments[i]) >= 0
                                ? json_array_get(value, (size_t)json_integer_value(arguments[i]))
                                : json_object_get(value, json_string_value(arguments[i]) ?: "");
        return json_incref(value);
}

static json_t *call_len(json_t *const *arguments, size_t n) {
        return json_integer(n > 0 ? (json_int_t)count(arguments[0]) : 0);
}

static json_t *call_join(json_t *const *arguments, size_t n) {
        const char *separator = n > 1 ? json_string_value(arguments[1]) ?: "" : "";
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        for (size_t i = 0; n > 0 && i < json_array_size(arguments[0]); i++) {
                (void)buffer_append_string(&text, i > 0 ? separator : "");
                template_show(json_array_get(arguments[0], i), &text);
        }
        return text_value(&text);
}

static json_t *call_split(json_t *const *arguments, size_t n) {
        const char *text = n > 0 ? json_string_value(arguments[0]) ?: "" : "",
                   *separator = n > 1 ? json_string_value(arguments[1]) ?: "" : "", *end;
        json_t *parts = json_array();

        while (*separator && (end = strstr(text, separator))) {
                (void)json_array_append_new(parts, json_stringn(text, (size_t)(end - text)));
                text = end + strlen(separator);
        }
        (void)json_array_append_new(parts, json_string(text));
        return parts;
}

static json_t *change_case(json_t *const *arguments, size_t n, int (*change)(int c)) {
        const char *from = n > 0 ? json_string_value(arguments[0]) ?: "" : "";
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        for (; *from; from++)
                (void)buffer_append_byte(&text, (unsigned char)*from < 128 ? (char)change((unsigned char)*from) : *from);
        return text_value(&text);
}

static json_t *call_upper(json_t *const *arguments, size_t n) {
        return change_case(arguments, n, toupper);
}

static json_t *call_lower(json_t *const *arguments, size_t n) {
        return change_case(arguments, n, tolower);
}

static json_t *call_title(json_t *const *arguments, size_t n) {
        _cleanup_free_ char *text = strdup(n > 0 ? json_string_value(arguments[0]) ?: "" : "");

        for (char *at = text; at && *at; at++)
                if (at == text || isspace((uint8_t)at[-1]) || (ispunct((uint8_t)at[-1]) && at[-1] != '_'))
                        *at = (char)toupper((uint8_t)*at);
        return json_string(text);
}

static json_t *call_truncate(json_t *const *arguments, size_t n) {
        const char *text = n == 2 ? json_string_value(arguments[0]) : NULL;

        return text ? json_stringn(text, template_prefix_length(text, (size_t)json_integer_value(arguments[1]))) : NULL;
}

static json_t *call_slice(json_t *const *arguments, size_t n) {
        const json_t *value = n > 0 ? arguments[0] : NULL;
        const size_t from = n > 1 ? (size_t)json_integer_value(arguments[1]) : 0,
                     end = n > 2 ? (size_t)json_integer_value(arguments[2]) : count(value);
        json_t *part;

        if (from > end || end > count(value))
                return NULL;
        if (json_is_string(value))
                return json_stringn(json_string_value(value) + from, end - from);
        part = json_array();
        for (size_t i = from; i < end; i++)
                (void)json_array_append(part, json_array_get(value, i));
        return part;
}

static json_t *call_print(json_t *const *arguments, size_t n) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        for (size_t i = 0; i < n; i++)
                template_show(arguments[i], &text);
        return text_value(&text);
}

static json_t *call_println(json_t *const *arguments, size_t n) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        for (size_t i = 0; i < n; i++) {
                (void)buffer_append_string(&text, i > 0 ? " " : "");
                template_show(arguments[i], &text);
        }
        (void)buffer_append_byte(&text, '\n');
        return text_value(&text);
}

static json_t *call_eq(json_t *const *arguments, size_t n) {
        for (size_t i = 1; i < n; i++)
                if (json_equal(arguments[0], arguments[i]))
                        return json_true();
        return json_false();
}

static json_t *call_ne(json_t *const *arguments, size_t n) {
        return json_boolean(n == 2 && !json_equal(arguments[0], arguments[1]));
}

static int compare(json_t *const *arguments, size_t n) {
        if (n != 2)
                return 0;
        if (json_is_string(arguments[0]) && json_is_string(arguments[1]))
                return strcmp(json_string_value(arguments[0]), json_string_value(arguments[1]));
        return (json_number_value(arguments[0]) > json_number_value(arguments[1])) -
               (json_number_value(arguments[0]) < json_number_value(arguments[1]));
}

static json_t *call_lt(json_t *const *arguments, size_t n) {
        return json_boolean(compare(arguments, n) < 0);
}

static json_t *call_le(json_t *const *arguments, size_t n) {
        return json_boolean(compare(arguments, n) <= 0);
}

static json_t *call_gt(json_t *const *arguments, size_t n) {
        return json_boolean(compare(arguments, n) > 0);
}

static json_t *call_ge(json_t *const *arguments, size_t n) {
        return json_boolean(compare(arguments, n) >= 0);
}

static json_t *call_not(json_t *const *arguments, size_t n) {
        return json_boolean(n == 0 || !is_true(arguments[0]));
}

static json_t *call_and(json_t *const *arguments, size_t n) {
        size_t i = 0;

        while (i + 1 < n && is_true(arguments[i]))
                i++;
        return n > 0 ? json_incref(arguments[i]) : NULL;
}

static json_t *call_or(json_t *const *arguments, size_t n) {
        size_t i = 0;

        while (i + 1 < n && !is_true(arguments[i]))
                i++;
        return n > 0 ? json_incref(arguments[i]) : NULL;
}

static const struct {
        const char *name;
        Function *call;
} functions[] = {
        {"json", call_json},       {"index", call_index},
        {"len", call_len},         {"join", call_join},
        {"split", call_split},     {"upper", call_upper},
        {"lower", call_lower},     {"print", call_print},
        {"println", call_println}, {"eq", call_eq},
        {"ne", call_ne},           {"not", call_not},
        {"and", call_and},         {"or", call_or},
        {"lt", call_lt},           {"le", call_le},
        {"gt", call_gt},           {"ge", call_ge},
        {"title", call_title},     {"truncate", call_truncate},
        {"slice", call_slice},     {"printf", template_printf},
};

/* ---- expressions ---- */

static void skip_blanks(Slice *text) {
        while (text->length > 0 && isspace((unsigned char)text->data[0]))
                *text = (Slice){text->data + 1, text->length - 1};
}

static bool starts(const Slice *text, char c) {
        return text->length > 0 && text->data[0] == c;
}

static void advance(Slice *text, size_t length) {
        *text = (Slice){text->data + length, text->length - length};
}

static Slice take_word(Slice *text) {
        Slice word = {text->data, 0};

        while (word.length < text->length && (isalnum((unsigned char)word.data[word.length]) || word.data[word.length] == '_'))
                word.length++;
        advance(text, word.length);
        return word;
}

/* Takes `value`; ".A.B" of it, as far as the expression goes on so. */
static int walk(Template *template, json_t *value, json_t **ret) {
        static const char *const go_names[][2] = {{"ID", "Id"},
                                                  {"APIVersion", "ApiVersion"},
                                                  {"HostIP", "HostIp"},
                                                  {"NanoCPUs", "NanoCpus"},
                                                  {"CPUShares", "CpuShares"},
                                                  {"DNS", "Dns"}};

        while (starts(&template->expression, '.')) {
                char name[WORD_MAX];
                json_t *member;
                Slice word;

                advance(&template->expression, 1);
                word = take_word(&template->expression);
                if (word.length == 0 || word.length >= sizeof(name)) {
                        json_decref(value);
                        return refuse(template, "this is not a path");
                }
                memcpy(name, word.data, word.length);
                name[word.length] = '\0';
                member = json_incref(json_object_get(value, name));
                for (size_t i = 0; !member && i < ARRAY_SIZE(go_names); i++)
                        if (str_equals(name, go_names[i][0]))
                                member = json_incref(json_object_get(value, go_names[i][1]));
                template->through_nil = !value || json_is_null(value);
                json_decref(value);
                value = member;
        }
        *ret = value;
        return 0;
}

static int evaluate(Template *template, json_t *dot, json_t **ret);

static int take_text(Template *template, json_t **ret) {
        const char quote = template->expression.data[0];
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        advance(&template->expression, 1);
        while (template->expression.length > 0 && !starts(&template->expression, quote)) {
                if (quote == '"' && starts(&template->expression, '\\') && template->expression.length > 1) {
                        const char c = template->expression.data[1];

                        (void)buffer_append_byte(&text, c == 'n' ? '\n' : c == 't' ? '\t' : c);
                        advance(&template->expression, 2);
                        continue;
                }
                (void)buffer_append_byte(&text, template->expression.data[0]);
                advance(&template->expression, 1);
        }
        if (template->expression.length == 0)
                return refuse(template, "unterminated string");
        advance(&template->expression, 1);
        *ret = text_value(&text);
        return 0;
}

static int take_variable(Template *template, json_t **ret) {
        Slice name;

        advance(&template->expression, 1);
        name = take_word(&template->expression);
        if (name.length == 0)
                return walk(template, json_incref(template->whole), ret);
        for (size_t i = template->n_variables; i > 0; i--)
                if (slice_equals(template->variables[i - 1].name, name))
                        return walk(template, json_incref(template->variables[i - 1].value), ret);
        return refuse(template, "undefined variable");
}

static int take_brackets(Template *template, json_t *dot, json_t **ret) {
        json_t *value = NULL;
        int r;

        if (template->depth >= DEPTH_MAX)
                return refuse(template, "this is nested too deeply");
        advance(&template->expression, 1);
        template->depth++;
        r = evaluate(template, dot, &value);
        template->depth--;
        skip_blanks(&template->expression);
        if (r >= 0 && !starts(&template->expression, ')'))
                r = refuse(template, "a bracket is not closed");
        if (r < 0) {
                json_decref(value);
                return r;
        }
        advance(&template->expression, 1);
        return walk(template, value, ret);
}

/* One value. 1: there is none here. */
static int take_operand(Template *template, json_t *dot, json_t **ret) {
        static const struct {
                const char *name;
                json_t *(*make)(void);
        } words[] = {{"true", json_true}, {"false", json_false}, {"nil", json_null}};
        Slice *text = &template->expression, before, word;
        uint64_t number;

        *ret = NULL;
        skip_blanks(text);
        before = *text;
        if (text->length == 0 || starts(text, '|') || starts(text, ')'))
                return 1;
        if (starts(text, '"') || starts(text, '`'))
                return take_text(template, ret);
        if (starts(text, '$'))
                return take_variable(template, ret);
        if (starts(text, '('))
                return take_brackets(template, dot, ret);
        if (starts(text, '.') && (text->length == 1 || !(isalnum((unsigned char)text->data[1]) || text->data[1] == '_' || text->data[1] == '.'))) {
                advance(text, 1);
                *ret = json_incref(dot);
                return 0;
        }
        if (starts(text, '.'))
                return walk(template, json_incref(dot), ret);
        word = take_word(text);
        if (word.length > 0 && str_parse_u64(word, INT64_MAX, &number) >= 0) {
                *ret = json_integer((json_int_t)number);
                return 0;
        }
        for (size_t i = 0; i < ARRAY_SIZE(words); i++)
                if (slice_equals(word, slice_from(words[i].name))) {
                        *ret = words[i].make();
                        return 0;
                }
        *text = before;
        return refuse(template, "this is not a value");
}

static Function *take_function(Template *template) {
        Slice rest = template->expression, word;

        skip_blanks(&rest);
        word = take_word(&rest);
        for (size_t i = 0; i < ARRAY_SIZE(functions); i++)
                if (slice_equals(word, slice_from(functions[i].name))) {
                        template->expression = rest;
                        return functions[i].call;
                }
        return NULL;
}

/* Where docker has functions of a row, as .Label "NAME", the row has an object: its member.
 * In a table's header it has a title, and the name's last part is shown. */
static json_t *call_method(json_t *const *arguments, size_t n) {
        const char *name = json_string_value(arguments[1]) ?: "", *dot = strrchr(name, '.');

        return json_is_object(arguments[0]) ? call_index(arguments, n) : json_string(dot ? dot + 1 : name);
}

/* "FUNCTION VALUE…", "VALUE". `piped` (taken; NULL: none) is the last argument. */
static int take_command(Template *template, json_t *dot, json_t *piped, bool is_piped, json_t **ret) {
        Function *function = take_function(template);
        json_t *arguments[ARGUMENTS_MAX + 1] = {0};
        size_t n = 0;
        int r = 0;

        while (r == 0 && n < ARGUMENTS_MAX) {
                r = take_operand(template, dot, &arguments[n]);
                n += r == 0;
        }
        if (r == 0)
                r = refuse(template, "there are too many values");
        if (is_piped)
                arguments[n++] = piped;
        if (r > 0 && !function && n == 1) {
                *ret = arguments[0];
                return 0;
        }
        if (r > 0 && !function &&
            (n != 2 || is_piped ||
             !(json_is_object(arguments[0]) || str_equals(json_string_value(arguments[0]) ?: "", "LABEL"))))
                r = refuse(template, n == 0 ? "there is no value" : "unknown function");
        if (r > 0)
                *ret = (function ?: call_method)(arguments, n);
        for (size_t i = 0; i < n; i++)
                json_decref(arguments[i]);
        return min_of(r, 0);
}

static int evaluate(Template *template, json_t *dot, json_t **ret) {
        json_t *value = NULL;
        bool piped = false;

        for (;;) {
                json_t *next = NULL;
                int r = take_command(template, dot, value, piped, &next);

                if (r < 0)
                        return r;
                value = next;
                piped = true;
                skip_blanks(&template->expression);
                if (!starts(&template->expression, '|')) {
                        *ret = value;
                        return 0;
                }
                advance(&template->expression, 1);
        }
}

/* The whole rest of the action. */
static int evaluate_all(Template *template, json_t *dot, json_t **ret) {
        int r = evaluate(template, dot, ret);

        if (r >= 0 && template->expression.length > 0) {
                json_decref(*ret);
                *ret = NULL;
                r = refuse(template, "unexpected text after the value");
        }
        return r;
}

/* ---- variables ---- */

/* "$k, $v :=" and "$v :=". The number of names; 0: the action has none. */
static size_t take_names(Template *template, Slice names[static 2]) {
        Slice rest = template->expression;
        size_t n = 0;

        for (; n < 2; n++) {
                skip_blanks(&rest);
                if (!starts(&rest, '$'))
                        return 0;
                advance(&rest, 1);
                names[n] = take_word(&rest);
                skip_blanks(&rest);
                if (rest.length >= 2 && rest.data[0] == ':' && rest.data[1] == '=') {
                        advance(&rest, 2);
                        template->expression = rest;
                        return n + 1;
                }
                if (!starts(&rest, ','))
                        return 0;
                advance(&rest, 1);
        }
        return 0;
}

static int set_variable(Template *template, Slice name, json_t *value) {
        if (template->n_variables >= VARIABLES_MAX)
                return refuse(template, "there are too many variables");
        template->variables[template->n_variables++] = (Variable){name, json_incref(value)};
        return 0;
}

static void drop_variables(Template *template, size_t left) {
        while (template->n_variables > left)
                json_decref(template->variables[--template->n_variables].value);
}

/* ---- blocks ---- */

static int run(Template *template, json_t *dot, bool active, Ending *ret);

/* Up to the block's end; an "else" is carried out when `otherwise`. */
static int finish(Template *template, json_t *dot, Ending ending, bool otherwise);

static int run_item(Template *template, const Slice *names, size_t n, json_t *key, json_t *item, Ending *ret) {
        const size_t before = template->n_variables;
        int r = n > 0 ? set_variable(template, names[n - 1], item) : 0;

        if (r >= 0 && n > 1)
                r = set_variable(template, names[0], key);
        if (r >= 0)
                r = run(template, item, true, ret);
        drop_variables(template, before);
        return r;
}

static int run_range(Template *template, json_t *dot, json_t *list, const Slice *names, size_t n) {
        json_auto_t *sorted = template_sort_members(list);
        const Slice body = template->rest;
        Ending ending = ENDING_TEXT;
        const char *name;
        json_t *item;
        size_t i;
        int r = 0;

        json_array_foreach (list, i, item) {
                json_auto_t *key = json_integer((json_int_t)i);

                template->rest = body;
                r = run_item(template, names, n, key, item, &ending);
                if (r < 0)
                        return r;
        }
        json_object_foreach (sorted, name, item) {
                json_auto_t *key = json_string(name);

                template->rest = body;
                r = run_item(template, names, n, key, item, &ending);
                if (r < 0)
                        return r;
        }
        if (count(list) == 0 || json_is_string(list))
                r = run(template, dot, false, &ending);
        return r < 0 ? r : finish(template, dot, ending, count(list) == 0);
}

/* {{if X}}, {{with X}}, {{range X}} up to their {{end}}. */
static int run_block(Template *template, json_t *dot, Slice word, bool active) {
        json_auto_t *value = NULL;
        const size_t before = template->n_variables;
        Ending ending;
        Slice names[2];
        size_t n;
        int r;

        if (template->depth >= DEPTH_MAX)
                return refuse(template, "this is nested too deeply");
        template->depth++;
        n = take_names(template, names);
        r = active ? evaluate_all(template, dot, &value) : 0;
        if (r >= 0 && active && slice_equals(word, slice_from("range"))) {
                r = run_range(template, dot, value, names, n);
        } else if (r >= 0) {
                if (n == 1)
                        r = set_variable(template, names[0], value);
                if (r >= 0)
                        r = run(template, slice_equals(word, slice_from("with")) ? value : dot, active && is_true(value), &ending);
                if (r >= 0)
                        r = finish(template, dot, ending, active && !is_true(value));
        }
        drop_variables(template, before);
        template->depth--;
        return r;
}

static int finish(Template *template, json_t *dot, Ending ending, bool otherwise) {
        Slice word;
        int r;

        if (ending == ENDING_TEXT)
                return error_set(template->error, -EINVAL, "--format: a block has no {{end}}");
        if (ending == ENDING_END)
                return 0;
        skip_blanks(&template->expression);
        word = take_word(&template->expression);
        if (word.length > 0) /* {{else if X}}: its {{end}} is ours */
                return run_block(template, dot, word, otherwise);
        r = run(template, dot, otherwise, &ending);
        if (r >= 0 && ending != ENDING_END)
                r = error_set(template->error, -EINVAL, "--format: a block has no {{end}}");
        return r;
}

/* ---- text ---- */

/* The text up to the next action, which goes to `action`. False: there is none. */
static int next_action(Template *template, bool active, bool *ret_found) {
        Slice text = template->rest;
        const char *open = memmem(text.data, text.length, "{{", 2), *close;
        size_t before = open ? (size_t)(open - text.data) : text.length;

        *ret_found = open != NULL;
        template->rest = (Slice){text.data + before, text.length - before};
        if (open && text.length - before > 3 && open[2] == '-' && isspace((unsigned char)open[3]))
                while (before > 0 && isspace((unsigned char)text.data[before - 1]))
                        before--;
        if (active)
                (void)buffer_append(template->to, text.data, before);
        if (!open)
                return 0;
        close = memmem(open, template->rest.length, "}}", 2);
        if (!close)
                return error_set(template->error, -EINVAL, "--format: \"%.*s\" is not closed by }}",
                                 (int)min_of(template->rest.length, (size_t)WORD_MAX), open);
        template->action = (Slice){open + 2, (size_t)(close - open - 2)};
        advance(&template->rest, template->action.length + 4);
        if (template->action.length > 1 && template->action.data[0] == '-' && isspace((unsigned char)template->action.data[1]))
                advance(&template->action, 1);
        if (template->action.length > 1 && close[-1] == '-' && isspace((unsigned char)close[-2])) {
                template->action.length--;
                skip_blanks(&template->rest);
        }
        template->action = template->expression = slice_trim(template->action);
        return 0;
}

static int run_value(Template *template, json_t *dot) {
        json_auto_t *value = NULL;
        Slice names[2];
        size_t n = take_names(template, names);
        int r = evaluate_all(template, dot, &value);

        if (r < 0)
                return r;
        if (n == 1)
                return set_variable(template, names[0], value);
        if (!value && template->through_nil)
                return refuse(template, "the path leads through a member that does not exist");
        template_show(value, template->to);
        return 0;
}

/* Up to the end of the text, or of the block. What is not `active` is only passed over. */
static int run(Template *template, json_t *dot, bool active, Ending *ret) {
        *ret = ENDING_TEXT;
        for (;;) {
                Slice before, word;
                bool found;
                int r = next_action(template, active, &found);

                if (r < 0 || !found)
                        return r;
                if (++template->steps > STEPS_MAX || buffer_length(template->to) > TEXT_MAX)
                        return error_set(template->error, -E2BIG, "--format: the output is too large");
                before = template->expression;
                word = take_word(&template->expression);
                if (slice_equals(word, slice_from("end")) || slice_equals(word, slice_from("else"))) {
                        *ret = word.length == strlen("end") ? ENDING_END : ENDING_ELSE;
                        return 0;
                }
                if (slice_equals(word, slice_from("if")) || slice_equals(word, slice_from("range")) ||
                    slice_equals(word, slice_from("with"))) {
                        r = run_block(template, dot, word, active);
                } else if (active) {
                        template->expression = before;
                        r = run_value(template, dot);
                }
                if (r < 0)
                        return r;
        }
}

int template_format(const char *format, json_t *value, Buffer *to, Error *error) {
        Template template = {.rest = slice_from(format), .whole = value, .to = to, .error = error};
        Ending ending;
        int r = run(&template, value, true, &ending);

        drop_variables(&template, 0);
        if (r >= 0 && ending != ENDING_TEXT)
                r = error_set(error, -EINVAL, "--format: there is an {{end}} or {{else}} without a block");
        return r < 0 ? r : buffer_failed(to);
}
