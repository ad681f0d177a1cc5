#include "containers/dockerfile/dockerfile.h"

#include <errno.h>
#include <jansson.h>
#include <strings.h>

#include "base/array.h"
#include "base/buffer.h"
#include "base/json-count.h"
#include "containers/dockerfile/instruction-check.h"
#include "containers/dockerfile/words.h"

/* How the text behind an instruction's name is read. */
typedef enum Form {
        FORM_TEXT,
        FORM_WORDS,        /* parted by blanks */
        FORM_QUOTED_WORDS, /* quotes hold words together, and stay */
        FORM_PAIRS,        /* NAME=VALUE …, or NAME VALUE */
        FORM_LIST_OR_TEXT, /* a list in JSON, or a line for a shell */
        FORM_LIST_OR_WORDS,
        FORM_HEALTH,
} Form;

static const struct {
        const char *name;
        Form form;
        bool documents; /* it may have here-documents */
} kinds[] = {
        [INSTRUCTION_ADD] = {"ADD", FORM_LIST_OR_WORDS, true},
        [INSTRUCTION_ARG] = {"ARG", FORM_QUOTED_WORDS, false},
        [INSTRUCTION_CMD] = {"CMD", FORM_LIST_OR_TEXT, false},
        [INSTRUCTION_COPY] = {"COPY", FORM_LIST_OR_WORDS, true},
        [INSTRUCTION_ENTRYPOINT] = {"ENTRYPOINT", FORM_LIST_OR_TEXT, false},
        [INSTRUCTION_ENV] = {"ENV", FORM_PAIRS, false},
        [INSTRUCTION_EXPOSE] = {"EXPOSE", FORM_WORDS, false},
        [INSTRUCTION_FROM] = {"FROM", FORM_WORDS, false},
        [INSTRUCTION_HEALTHCHECK] = {"HEALTHCHECK", FORM_HEALTH, false},
        [INSTRUCTION_LABEL] = {"LABEL", FORM_PAIRS, false},
        [INSTRUCTION_MAINTAINER] = {"MAINTAINER", FORM_TEXT, false},
        [INSTRUCTION_ONBUILD] = {"ONBUILD", FORM_TEXT, true},
        [INSTRUCTION_RUN] = {"RUN", FORM_LIST_OR_TEXT, true},
        [INSTRUCTION_SHELL] = {"SHELL", FORM_LIST_OR_TEXT, false},
        [INSTRUCTION_STOPSIGNAL] = {"STOPSIGNAL", FORM_TEXT, false},
        [INSTRUCTION_USER] = {"USER", FORM_TEXT, false},
        [INSTRUCTION_VOLUME] = {"VOLUME", FORM_LIST_OR_WORDS, false},
        [INSTRUCTION_WORKDIR] = {"WORKDIR", FORM_TEXT, false},
};

typedef struct Source {
        Slice rest;
        unsigned line; /* of what was read last */
        char escape;
        bool directives_over;
        StringList directives; /* that were there */
} Source;

const char *instruction_name(InstructionKind kind) {
        return kinds[kind].name;
}

void instruction_deinit(Instruction *instruction) {
        free(instruction->original);
        string_list_deinit(&instruction->flags);
        string_list_deinit(&instruction->arguments);
        for (size_t i = 0; i < instruction->n_documents; i++) {
                free(instruction->documents[i].name);
                free(instruction->documents[i].text);
        }
        free(instruction->documents);
}

int instruction_copy(const Instruction *instruction, Instruction *ret) {
        *ret = (Instruction){.kind = instruction->kind,
                             .line = instruction->line,
                             .original = strdup(instruction->original),
                             .is_list = instruction->is_list,
                             .literal = instruction->literal,
                             .documents = calloc(instruction->n_documents + 1, sizeof(HereDocument))};
        if (!ret->original || !ret->documents || string_list_add_all(&ret->flags, &instruction->flags) < 0 ||
            string_list_add_all(&ret->arguments, &instruction->arguments) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < instruction->n_documents; i++) {
                const HereDocument *from = &instruction->documents[i];
                HereDocument *to = &ret->documents[ret->n_documents++];

                *to = (HereDocument){.name = strdup(from->name), .text = strdup(from->text), .expands = from->expands};
                if (!to->name || !to->text)
                        return -ENOMEM;
        }
        return 0;
}

void dockerfile_deinit(Dockerfile *dockerfile) {
        for (size_t i = 0; i < dockerfile->length; i++)
                instruction_deinit(&dockerfile->instructions[i]);
        free(dockerfile->instructions);
        string_list_deinit(&dockerfile->warnings);
        *dockerfile = (Dockerfile){0};
}

/* ---- bytes ---- */

static bool is_blank(char c) {
        return c == ' ' || (c >= '\t' && c <= '\r');
}

static Slice skip_blanks(Slice text) {
        while (text.length > 0 && is_blank(text.data[0])) {
                text.data++;
                text.length--;
        }
        return text;
}

static Slice trim(Slice text) {
        text = skip_blanks(text);
        while (text.length > 0 && is_blank(text.data[text.length - 1]))
                text.length--;
        return text;
}

/* A word up to the next blank; the rest begins with what follows the blanks. */
static Slice next_word(Slice *rest) {
        Slice word = *rest;

        for (word.length = 0; word.length < rest->length && !is_blank(word.data[word.length]);)
                word.length++;
        *rest = skip_blanks((Slice){rest->data + word.length, rest->length - word.length});
        return word;
}

/* ---- lines ---- */

/* Without its end. False: there is none left. */
static bool next_line(Source *source, Slice *ret) {
        const char *end;

        if (source->rest.length == 0)
                return false;
        end = memchr(source->rest.data, '\n', source->rest.length);
        *ret = (Slice){source->rest.data, end ? (size_t)(end - source->rest.data) : source->rest.length};
        source->rest.data += ret->length + (end != NULL);
        source->rest.length -= ret->length + (end != NULL);
        while (ret->length > 0 && ret->data[ret->length - 1] == '\r')
                ret->length--;
        source->line++;
        return true;
}

/* "# escape=`", "# syntax=docker/dockerfile:1": only at the very beginning, and each once. */
static int read_directive(Source *source, Slice line, Error *error) {
        Slice rest = skip_blanks((Slice){line.data + 1, line.length - 1}), value;
        _cleanup_free_ char *name = NULL;
        size_t length = 0;

        while (length < rest.length && rest.data[length] != '=' && !is_blank(rest.data[length]))
                length++;
        name = slice_dup((Slice){rest.data, length});
        value = skip_blanks((Slice){rest.data + length, rest.length - length});
        if (!name)
                return -ENOMEM;
        for (char *c = name; *c; c++)
                *c = (char)(*c >= 'A' && *c <= 'Z' ? *c + 'a' - 'A' : *c);
        if (value.length < 2 || value.data[0] != '=' ||
            !(str_equals(name, "escape") || str_equals(name, "syntax") || str_equals(name, "check"))) {
                source->directives_over = true;
                return 0;
        }
        if (string_list_contains(&source->directives, name))
                return error_set(error, -EINVAL, "only one %s parser directive can be used", name);
        value = trim((Slice){value.data + 1, value.length - 1});
        if (str_equals(name, "escape")) {
                if (value.length != 1 || (value.data[0] != '\\' && value.data[0] != '`'))
                        return error_set(error, -EINVAL, "invalid ESCAPE '%.*s'. Must be ` or \\",
                                         (int)min_of(value.length, (size_t)64), value.data);
                source->escape = value.data[0];
        }
        return string_list_add(&source->directives, name);
}

static Slice skip_byte_order_mark(Slice text) {
        return text.length >= 3 && memcmp(text.data, "\xef\xbb\xbf", 3) == 0 ? (Slice){text.data + 3, text.length - 3}
                                                                             : text;
}

/* BuildKit also looks behind a line "#!", and takes "//" for "#". */
Slice dockerfile_find_syntax(Slice text) {
        Source source = {.rest = skip_byte_order_mark(text)};
        Slice line, name;

        while (next_line(&source, &line) && line.length > 2) {
                const size_t mark = line.data[0] == '#' ? 1 : memcmp(line.data, "//", 2) == 0 ? 2 : 0;
                Slice value = {line.data + mark, line.length - mark};

                if (source.line == 1 && memcmp(line.data, "#!", 2) == 0)
                        continue;
                if (mark == 0 || !slice_split(&value, '=', &name) || !value.data)
                        break;
                name = trim(name);
                value = trim(value);
                if (name.length == 6 && strncasecmp(name.data, "syntax", 6) == 0)
                        return next_word(&value);
                if (!(name.length == 6 && strncasecmp(name.data, "escape", 6) == 0) &&
                    !(name.length == 5 && strncasecmp(name.data, "check", 5) == 0))
                        break;
        }
        return (Slice){"", 0};
}

/* Cuts the mark off a line that goes on. One that is escaped itself is none. */
static bool goes_on(const Source *source, Slice *line) {
        size_t length = line->length;

        while (length > 0 && (line->data[length - 1] == ' ' || line->data[length - 1] == '\t'))
                length--;
        if (length == 0 || line->data[length - 1] != source->escape ||
            (length > 1 && line->data[length - 2] == source->escape))
                return false;
        line->length = length - 1;
        return true;
}

static bool is_comment(Slice line) {
        line = skip_blanks(line);
        return line.length > 0 && line.data[0] == '#';
}

/* One instruction's lines joined; an empty one at the end. */
static int read_joined(Source *source, Buffer *to, unsigned *ret_line, bool *ret_gaps, Error *error) {
        Slice line;
        bool more;
        int r;

        buffer_clear(to);
        *ret_gaps = false;
        while (buffer_length(to) == 0 && next_line(source, &line)) {
                line = skip_blanks(line);
                if (is_comment(line)) {
                        r = source->directives_over ? 0 : read_directive(source, line, error);
                        if (r < 0)
                                return r;
                        continue;
                }
                source->directives_over = true;
                *ret_line = source->line;
                more = goes_on(source, &line);
                (void)buffer_append(to, line.data, line.length);
                while (more && next_line(source, &line)) {
                        if (is_comment(line))
                                continue;
                        if (skip_blanks(line).length == 0) {
                                *ret_gaps = true;
                                continue;
                        }
                        more = goes_on(source, &line);
                        (void)buffer_append(to, line.data, line.length);
                }
        }
        return buffer_failed(to);
}

/* ---- arguments ---- */

/* "--from=base --chown=1:1 a b": takes the flags off the front. Quotes in them are taken away. */
static int read_flags(char escape, Slice *rest, StringList *flags) {
        int r = 0;

        while (r >= 0 && rest->length > 2 && rest->data[0] == '-' && rest->data[1] == '-') {
                _cleanup_buffer_ Buffer flag = BUFFER_INIT;
                char quote = '\0';
                size_t i = 2;

                for (; i < rest->length && (quote || !is_blank(rest->data[i])); i++) {
                        char c = rest->data[i];

                        if (c == escape && i + 1 < rest->length)
                                (void)buffer_append_byte(&flag, rest->data[++i]);
                        else if (quote ? c == quote : (c == '"' || c == '\''))
                                quote = quote ? '\0' : c;
                        else
                                (void)buffer_append_byte(&flag, c);
                }
                *rest = skip_blanks((Slice){rest->data + i, rest->length - i});
                if (buffer_length(&flag) == 0)
                        break; /* "--" ends them */
                r = string_list_take(flags, buffer_steal_string(&flag, NULL));
        }
        return r;
}

/* Words as they stand, quotes and escapes included. */
static int read_quoted_words(char escape, Slice rest, StringList *words) {
        int r = 0;

        for (rest = skip_blanks(rest); r >= 0 && rest.length > 0; rest = skip_blanks(rest)) {
                char quote = '\0';
                size_t i = 0;

                for (; i < rest.length && (quote || !is_blank(rest.data[i])); i++) {
                        char c = rest.data[i];

                        if (c == escape && quote != '\'' && i + 1 < rest.length)
                                i++;
                        else if (quote ? c == quote : (c == '"' || c == '\''))
                                quote = quote ? '\0' : c;
                }
                r = string_list_add_slice(words, (Slice){rest.data, i});
                rest = (Slice){rest.data + i, rest.length - i};
        }
        return r;
}

/* 1: it is a list of strings in JSON. 0: something else. */
static int read_list(Slice rest, StringList *items, Error *error) {
        json_t *list, *item;
        size_t i;
        int r = 1;

        rest = trim(rest);
        if (rest.length == 0 || rest.data[0] != '[')
                return 0;
        if (json_count_values(rest) > DOCKERFILE_LIST_MAX)
                return error_set(error, -EINVAL, "a JSON array may have at most %d values", DOCKERFILE_LIST_MAX);
        list = json_loadb(rest.data, rest.length, 0, NULL);
        if (!json_is_array(list)) {
                json_decref(list);
                return 0;
        }
        json_array_foreach (list, i, item) {
                if (!json_is_string(item))
                        r = error_set(error, -EINVAL,
                                      "when using JSON array syntax, arrays must be comprised of strings only");
                else if (string_list_add(items, json_string_value(item)) < 0)
                        r = -ENOMEM;
                if (r < 0)
                        break;
        }
        json_decref(list);
        return r;
}

static int read_words(Slice rest, StringList *words) {
        int r = 0;

        for (rest = trim(rest); r >= 0 && rest.length > 0;)
                r = string_list_add_slice(words, next_word(&rest));
        return r;
}

static int read_pairs(const Source *source, Instruction *instruction, Slice rest, Error *error) {
        _cleanup_string_list_ StringList words = {0};
        int r = read_quoted_words(source->escape, rest, &words);

        if (r < 0 || words.length == 0)
                return r;
        if (!strchr(words.items[0], '=')) {
                Slice name = next_word(&rest);

                if (rest.length == 0)
                        return error_set(error, -EINVAL, "%s must have two arguments",
                                         instruction_name(instruction->kind));
                r = string_list_add_slice(&instruction->arguments, name);
                return r < 0 ? r : string_list_add_slice(&instruction->arguments, rest);
        }
        for (size_t i = 0; r >= 0 && i < words.length; i++) {
                const char *equals = strchr(words.items[i], '=');

                if (!equals)
                        return error_set(error, -EINVAL,
                                         "Syntax error - can't find = in \"%.200s\". Must be of the form: name=value",
                                         words.items[i]);
                r = string_list_add_slice(&instruction->arguments,
                                          (Slice){words.items[i], (size_t)(equals - words.items[i])});
                if (r >= 0)
                        r = string_list_add(&instruction->arguments, equals + 1);
        }
        return r;
}

static int read_arguments(const Source *source, Instruction *instruction, Form form, Slice rest, Error *error) {
        StringList *arguments = &instruction->arguments;
        int r = 0;

        if (form == FORM_HEALTH && rest.length > 0) {
                r = string_list_add_slice(arguments, next_word(&rest));
                form = FORM_LIST_OR_TEXT;
        }
        if (r >= 0 && (form == FORM_LIST_OR_TEXT || form == FORM_LIST_OR_WORDS)) {
                r = read_list(rest, arguments, error);
                instruction->is_list = r > 0;
                if (r != 0)
                        return r;
        }
        if (r < 0 || rest.length == 0)
                return r;
        switch (form) {
        case FORM_WORDS:
        case FORM_LIST_OR_WORDS:
                return read_words(rest, arguments);
        case FORM_QUOTED_WORDS:
                return read_quoted_words(source->escape, rest, arguments);
        case FORM_PAIRS:
                return read_pairs(source, instruction, rest, error);
        default:
                return string_list_add_slice(arguments, rest);
        }
}

/* ---- here-documents ---- */

/* "<<EOF", "<<-'EOF'", "3<<EOF". 1: it is one; *ret_word: its name with the quotes. */
static int find_mark(const char *word, bool *ret_tabs, const char **ret_word) {
        while (*word >= '0' && *word <= '9')
                word++;
        if (word[0] != '<' || word[1] != '<')
                return 0;
        word += 2;
        *ret_tabs = *word == '-';
        word += *word == '-';
        while (is_blank(*word))
                word++;
        *ret_word = word;
        return *word != '\0' && !strchr(word, '<');
}

static int mark_name(const char *word, char **ret) {
        const Words words = {.escape = '\\', .keep_unset = true};

        return words_expand(&words, word, ret, NULL);
}

static void drop_tabs(Buffer *text, Slice line) {
        while (line.length > 0 && line.data[0] == '\t')
                line = (Slice){line.data + 1, line.length - 1};
        (void)buffer_append(text, line.data, line.length);
}

static int read_document(Source *source, const char *word, bool tabs, HereDocument *document, Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        Slice line;

        if (mark_name(word, &document->name) < 0)
                return error_set(error, -EINVAL, "the here-document %.64s has an unreadable name", word);
        document->expands = !strpbrk(word, "'\"");
        while (next_line(source, &line)) {
                size_t skipped = 0;

                while (tabs && skipped < line.length && line.data[skipped] == '\t')
                        skipped++;
                if (slice_equals((Slice){line.data + skipped, line.length - skipped}, slice_from(document->name))) {
                        document->text = buffer_length(&text) > 0 ? buffer_steal_string(&text, NULL) : strdup("");
                        return document->text ? 0 : -ENOMEM;
                }
                if (tabs)
                        drop_tabs(&text, line);
                else
                        (void)buffer_append(&text, line.data, line.length);
                (void)buffer_append_byte(&text, '\n');
        }
        return error_set(error, -EINVAL, "unterminated heredoc");
}

static int read_documents(Source *source, Instruction *instruction, Error *error) {
        const Words lexer = {.escape = '\\', .keep_quotes = true, .keep_escapes = true, .keep_unset = true};
        _cleanup_string_list_ StringList words = {0};
        int r;

        if (!strstr(instruction->original, "<<") || words_split(&lexer, instruction->original, &words, NULL) < 0)
                return 0; /* the shell will say what is wrong with it */
        instruction->documents = calloc(DOCKERFILE_DOCUMENTS_MAX, sizeof(*instruction->documents));
        if (!instruction->documents)
                return -ENOMEM;
        for (size_t i = 0; i < words.length; i++) {
                const char *word;
                bool tabs;

                if (!find_mark(words.items[i], &tabs, &word))
                        continue;
                if (instruction->n_documents >= DOCKERFILE_DOCUMENTS_MAX)
                        return error_set(error, -EINVAL, "more than %d here-documents", DOCKERFILE_DOCUMENTS_MAX);
                r = read_document(source, word, tabs, &instruction->documents[instruction->n_documents++], error);
                if (r < 0)
                        return r;
        }
        return 0;
}

const HereDocument *instruction_document(const Instruction *instruction, const char *argument) {
        _cleanup_free_ char *name = NULL;
        const char *word;
        bool tabs;

        if (!find_mark(argument, &tabs, &word) || mark_name(word, &name) < 0)
                return NULL;
        for (size_t i = 0; i < instruction->n_documents; i++)
                if (str_equals(instruction->documents[i].name, name))
                        return &instruction->documents[i];
        return NULL;
}

/* ---- instructions ---- */

static int find_kind(Slice name, InstructionKind *ret) {
        for (size_t i = 0; i < ARRAY_SIZE(kinds); i++)
                if (strlen(kinds[i].name) == name.length && strncasecmp(kinds[i].name, name.data, name.length) == 0) {
                        *ret = (InstructionKind)i;
                        return 0;
                }
        return -ENOENT;
}

/* ONBUILD keeps its instruction as text, with its documents behind it. */
static int keep_trigger(Instruction *instruction) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        char **argument = instruction->arguments.items;

        if (instruction->arguments.length == 0 || instruction->n_documents == 0)
                return 0;
        (void)buffer_append_string(&text, argument[0]);
        for (size_t i = 0; i < instruction->n_documents; i++)
                (void)buffer_printf(&text, "\n%s%s", instruction->documents[i].text, instruction->documents[i].name);
        free(argument[0]);
        argument[0] = buffer_steal_string(&text, NULL);
        return argument[0] ? 0 : -ENOMEM;
}

static int read_instruction(Source *source, const char *text, unsigned line, Instruction *ret, Error *error) {
        Slice rest = trim(slice_from(text)), name;
        int r;

        ret->line = line;
        ret->original = slice_dup(rest);
        if (!ret->original)
                return -ENOMEM;
        name = next_word(&rest);
        if (find_kind(name, &ret->kind) < 0)
                return error_set(error, -EINVAL, "unknown instruction: %.*s", (int)min_of(name.length, (size_t)64),
                                 name.data);
        r = ret->kind == INSTRUCTION_ONBUILD ? 0 : read_flags(source->escape, &rest, &ret->flags);
        if (r >= 0)
                r = read_arguments(source, ret, kinds[ret->kind].form, rest, error);
        if (r >= 0 && kinds[ret->kind].documents && !ret->is_list)
                r = read_documents(source, ret, error);
        if (r >= 0 && ret->kind == INSTRUCTION_ONBUILD)
                r = keep_trigger(ret);
        return r < 0 ? r : instruction_check(ret, instruction_name(ret->kind), error);
}

static int add_instruction(Source *source, Dockerfile *dockerfile, const char *text, unsigned line, Error *error) {
        int r = array_reserve(&dockerfile->instructions, &dockerfile->capacity, dockerfile->length + 1);

        if (r < 0)
                return r;
        if (dockerfile->length >= DOCKERFILE_INSTRUCTIONS_MAX)
                return error_set(error, -EINVAL, "more than %d instructions", DOCKERFILE_INSTRUCTIONS_MAX);
        dockerfile->instructions[dockerfile->length] = (Instruction){0};
        return read_instruction(source, text, line, &dockerfile->instructions[dockerfile->length++], error);
}

static int parse(Source *source, Dockerfile *dockerfile, unsigned *ret_line, Error *error) {
        _cleanup_buffer_ Buffer joined = BUFFER_INIT;
        unsigned line = 0;
        bool gaps;
        int r;

        while ((r = read_joined(source, &joined, &line, &gaps, error)) >= 0 && buffer_length(&joined) > 0) {
                r = buffer_string(&joined) ? add_instruction(source, dockerfile, buffer_string(&joined), line, error)
                                           : -ENOMEM;
                if (r >= 0 && gaps)
                        r = string_list_take(&dockerfile->warnings, str_printf("Empty continuation line found in: %s",
                                                                               buffer_string(&joined)));
                if (r < 0) {
                        source->line = line;
                        break;
                }
        }
        if (r < 0) {
                *ret_line = source->line;
                return error_prefix(error, r, "dockerfile parse error on line %u", source->line);
        }
        return dockerfile->length > 0
                       ? 0
                       : error_set(error, -EINVAL, "failed to parse Dockerfile: file with no instructions");
}

int dockerfile_parse(Slice text, Dockerfile *ret, Error *error) {
        return dockerfile_parse_or_locate(text, ret, &(unsigned){0}, error);
}

int dockerfile_parse_or_locate(Slice text, Dockerfile *ret, unsigned *ret_line, Error *error) {
        _cleanup_dockerfile_ Dockerfile dockerfile = {0};
        Source source = {.rest = skip_byte_order_mark(text), .escape = '\\'};
        int r;

        if (text.length > DOCKERFILE_SIZE_MAX)
                return error_set(error, -EINVAL, "the Dockerfile has more than %d MiB", DOCKERFILE_SIZE_MAX >> 20);
        if (text.length >= 2 && (memcmp(text.data, "\xff\xfe", 2) == 0 || memcmp(text.data, "\xfe\xff", 2) == 0))
                return error_set(error, -EINVAL, "the Dockerfile is in UTF-16: save it as UTF-8");
        if (text.length > 0 && memchr(text.data, '\0', text.length))
                return error_set(error, -EINVAL, "the Dockerfile is not text: it contains a zero byte");
        r = parse(&source, &dockerfile, ret_line, error);
        string_list_deinit(&source.directives);
        if (r < 0)
                return r;
        dockerfile.escape = source.escape;
        *ret = dockerfile;
        dockerfile = (Dockerfile){0};
        return 0;
}

int dockerfile_insert_label(Dockerfile *dockerfile, size_t at, const char *name, const char *value) {
        Instruction label = {.kind = INSTRUCTION_LABEL, .literal = true};

        label.original = str_printf("LABEL %s=%s", name, value);
        if (!label.original || string_list_add(&label.arguments, name) < 0 ||
            string_list_add(&label.arguments, value) < 0 ||
            array_reserve(&dockerfile->instructions, &dockerfile->capacity, dockerfile->length + 1) < 0) {
                instruction_deinit(&label);
                return -ENOMEM;
        }
        memmove(&dockerfile->instructions[at + 1], &dockerfile->instructions[at],
                (dockerfile->length - at) * sizeof(Instruction));
        dockerfile->instructions[at] = label;
        dockerfile->length++;
        return 0;
}
