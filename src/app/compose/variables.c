/* Variables: their replacement in text, and the files that set them. No message shows any part of a value. */
#include <ctype.h>

#include "app/compose/loader.h"
#include "base/json.h"
#include "base/text-file.h"

#define BLANKS " \t\v\f\r"
#define BEGINS_UNSET                                                                                                   \
        "begins the name of a variable that is not set, so both are left out: write \"$$\" for a dollar sign"

typedef struct Substitution {
        Loader *loader;
        const json_t *node;
        const Lookup *lookup;
        Buffer result;
} Substitution;

static void note_lookup(const Loader *l, Slice name) {
        if (l->request && l->request->note_lookup)
                l->request->note_lookup(l->request, name);
}

json_t *variables_use(const Loader *l, const char *name) {
        note_lookup(l, slice_from(name));
        return json_object_get(l->variables, name);
}

static const json_t *look_up(const Loader *l, const Lookup *lookup, Slice name) {
        note_lookup(l, name);
        for (size_t i = 0; i < ARRAY_SIZE(lookup->layers); i++) {
                const json_t *value = json_object_getn(lookup->layers[i], name.data, name.length);

                if (json_is_string(value))
                        return value;
        }
        return NULL;
}

/* `fallback` is what stands for the variable if it is not set. An empty value counts as none, since nothing is lost with it. */
static const char *find_value(const Substitution *s, Slice name, Slice fallback, bool braced) {
        const ComposeRequest *request = s->loader->request;
        const json_t *value = look_up(s->loader, s->lookup, name);
        const char *supplied = value || !request->supply ? NULL : request->supply(request->userdata, name);
        const bool is_default = !*json_as_text(value) || slice_equals(json_as_slice(value), fallback);

        if (supplied)
                return supplied;
        inputs_note(s->loader, s->node, (VariableUse){name, value, is_default, braced && !s->lookup->key.data});
        return json_string_value(value);
}

static Slice name_at(const char *at, const char *end) {
        Slice name = {at, 0};

        while (at < end &&
               (*at == '_' || isalpha((unsigned char)*at) || (name.length > 0 && isdigit((unsigned char)*at))))
                at++, name.length++;
        return name;
}

/* Compose counts braces, passing over the character behind an opening one. If they do not balance, the last one of the
 * line closes. `at` is the opening brace. */
static const char *find_closing_brace(const char *at, const char *end) {
        const char *last = NULL;

        for (size_t open = 0; at < end && *at != '\n'; at++) {
                if (*at == '}' && --open == 0)
                        return at;
                if (*at == '{' && at + 1 < end && at[1] != '\n')
                        open++, at++;
                if (*at == '}')
                        last = at;
        }
        return last;
}

/* In "PA$SWORD" the name is a part of the password. So a name is shown only if it stands in braces in a Compose file. */
static void append_variable(Substitution *s, Slice name, bool braced) {
        const char *value = find_value(s, name, slice_from(""), braced);
        const Slice key = s->lookup->key;

        if (value)
                (void)buffer_append_string(&s->result, value);
        else if (key.data)
                loader_warn(s->loader, s->node, "a \"$\" in the value of %.*s " BEGINS_UNSET, (int)key.length,
                            key.data);
        else if (!braced)
                loader_warn(s->loader, s->node, "a \"$\" here " BEGINS_UNSET);
        else
                loader_warn(s->loader, s->node, "the variable %.*s is not set, so it is empty", (int)name.length,
                            name.data);
}

static void substitute(Substitution *s, const char *at, const char *end, size_t depth);

/* Handles what follows a "$" at an opening brace, and returns the end of it. */
static const char *substitute_braced(Substitution *s, const char *at, const char *end, size_t depth) {
        const Slice name = name_at(at + 1, end);
        const char *sign = name.data + name.length, *close = find_closing_brace(at, end), *value;
        const bool colon = sign < end && *sign == ':';
        bool set;

        sign += colon;
        if (name.length == 0 || !close || (sign == close ? colon : !strchr("-+?", *sign))) {
                loader_fail(s->loader, s->node,
                            "\"${\" must begin a variable such as ${NAME} or ${NAME:-default}: "
                            "write \"$$\" for a dollar sign");
                return end;
        }
        value = find_value(s, name, *sign == '-' ? (Slice){sign + 1, (size_t)(close - sign - 1)} : slice_from(""),
                           true);
        set = value && (!colon || value[0]);
        if (sign == close)
                append_variable(s, name, true);
        else if (*sign == '?' && !set && s->lookup->key.data)
                loader_fail(s->loader, s->node,
                            "a variable in the value of %.*s needs a value, in .env or in the shell",
                            (int)s->lookup->key.length, s->lookup->key.data);
        else if (*sign == '?' && !set)
                loader_fail(s->loader, s->node, "the variable %.*s needs a value, in .env or in the shell%s%.*s",
                            (int)name.length, name.data, close > sign + 1 ? ": " : "", (int)(close - sign - 1),
                            sign + 1);
        else if (*sign == '+' ? set : !set)
                substitute(s, sign + 1, close, depth + 1);
        else
                (void)buffer_append_string(&s->result, value ?: "");
        if (*sign == '?' && !set)
                loader_advise(s->loader, MISSING_VARIABLE);
        return close + 1;
}

static void substitute(Substitution *s, const char *at, const char *end, size_t depth) {
        if (depth > COMPOSE_NESTING_MAX)
                loader_fail(s->loader, s->node, "variables are nested deeper than %d levels", COMPOSE_NESTING_MAX);
        while (at < end && s->loader->r == 0 && !buffer_failed(&s->result)) {
                const char *dollar = memchr(at, '$', (size_t)(end - at)) ?: end;
                Slice name;

                (void)buffer_append(&s->result, at, (size_t)(dollar - at));
                if (dollar == end)
                        return;
                at = dollar + 1;
                name = name_at(at, end);
                if (name.length > 0) {
                        append_variable(s, name, false);
                        at += name.length;
                } else if (at < end && *at == '{') {
                        at = substitute_braced(s, at, end, depth);
                } else {
                        (void)buffer_append_byte(&s->result, '$');
                        at += at < end && *at == '$';
                }
        }
}

json_t *variables_substitute(Loader *l, json_t *text, const Lookup *lookup) {
        Substitution s = {l, text, lookup, BUFFER_INIT_LIMIT(COMPOSE_FILE_MAX)};

        if (!strchr(json_as_text(text), '$'))
                return text;
        model_place(l, text)->substituted = true;
        model_place(l, text)->plain = false;
        substitute(&s, json_as_text(text), json_as_text(text) + json_string_length(text), 0);
        if (buffer_failed(&s.result) == -EMSGSIZE)
                loader_fail(l, text, "this value grows to more than %d MiB", COMPOSE_FILE_MAX >> 20);
        loader_check(l, buffer_failed(&s.result));
        text = model_text(l, text, buffer_text(&s.result));
        buffer_deinit(&s.result);
        return text;
}

/* ---- files ---- */

/* Appends what the escape behind a backslash means between double quotes, and returns its last character. */
static const char *unescape(const char *at, Buffer *value) {
        static const char letters[] = "abfnrtv\\", codes[] = "\a\b\f\n\r\t\v\\";
        const char *letter = strchr(letters, *at);

        if (letter) {
                (void)buffer_append_byte(value, codes[letter - letters]);
        } else if (*at == '$') {
                (void)buffer_append_string(value, "$$");
        } else if (*at == '0' && strspn(at + 1, "01234567") >= 3 && at[1] <= '3') {
                const unsigned code = (unsigned)((at[1] - '0') * 64 + (at[2] - '0') * 8 + (at[3] - '0'));

                if (code >= 0x80)
                        (void)buffer_append_byte(value, (char)(0xc0 | code >> 6));
                (void)buffer_append_byte(value, (char)(code >= 0x80 ? 0x80 | (code & 0x3f) : code));
                at += 3;
        } else {
                (void)buffer_append(value, at - 1, *at == '0' ? 1 : 2);
        }
        return at;
}

/* Reads the value at *cursor, and moves the cursor behind it. */
static json_t *read_value(Loader *l, const json_t *where, const char **cursor, const Lookup *lookup) {
        _cleanup_buffer_ Buffer value = BUFFER_INIT;
        const char *at = *cursor + strspn(*cursor, BLANKS);
        const char quote = *at;
        json_t *text;

        if (quote != '"' && quote != '\'') {
                const char *end = *cursor = strchrnul(at, '\n');

                end = memmem(at, (size_t)(end - at), " #", 2) ?: end;
                while (end > at && strchr(BLANKS, end[-1]))
                        end--;
                return variables_substitute(l, model_text(l, where, (Slice){at, (size_t)(end - at)}), lookup);
        }
        for (at++; *at != quote; at++) {
                const bool escaped = at[0] == '\\' && at[1];

                if (!*at)
                        return loader_fail(l, where, "the quote that begins this value is not closed");
                at += escaped;
                if (!escaped || *at == quote)
                        (void)buffer_append_byte(&value, *at);
                else if (quote == '"')
                        at = unescape(at, &value);
                else
                        (void)buffer_append(&value, at - 1, 2);
        }
        if (memmem(*cursor, (size_t)(at - *cursor), "\r\n", 2))
                loader_warn(l, where, "this value keeps the CR of each CRLF in it: save the file with LF");
        *cursor = at + 1;
        loader_check(l, buffer_failed(&value));
        text = model_text(l, where, buffer_text(&value));
        return quote == '"' ? variables_substitute(l, text, lookup) : text;
}

/* Reads NAME=VALUE, NAME: VALUE or NAME, and returns the end of it. */
static const char *read_statement(Loader *l, const json_t *where, const char *at, bool raw, const Lookup *lookup,
                                  json_t *into) {
        json_t *value = NULL;
        const char *end;
        Slice name;

        if (!raw && str_starts_with(at, "export") && at[6] && strchr(BLANKS, at[6]))
                at += 6 + strspn(at + 6, BLANKS);
        end = at + strcspn(at, raw ? "=\n" : "=:\n");
        name = (Slice){at, (size_t)(end - at)};
        if (!raw || *end != '=')
                name = slice_trim(name);
        for (size_t i = 0; i < name.length; i++) {
                const unsigned char c = (unsigned char)name.data[i];

                if (c == ' ' || (raw ? c == '\t' : c < 0x80 && !isalnum(c) && !strchr("_.-[]\t", c)))
                        loader_fail(l, where,
                                    "this line is not NAME=VALUE: a name has only letters, digits and \"_.-\"");
        }
        if (*end == '\n' || !*end) {
                const json_t *inherited = look_up(l, lookup, name);

                value = inherited ? model_text(l, where, json_as_slice(inherited)) : NULL;
                if (value)
                        inputs_note(l, value, (VariableUse){.name = name, .value = inherited});
        } else if (raw) {
                at = end + 1;
                end = strchrnul(at, '\n');
                value = model_text(l, where, (Slice){at, (size_t)(end - at) - (end[-1] == '\r')});
        } else {
                Lookup own = *lookup;

                own.key = name;
                end++;
                value = read_value(l, where, &end, &own);
        }
        if (value)
                model_put(l, into, json_as_text(model_text(l, where, name)), value);
        return end;
}

void variables_read(Loader *l, const json_t *path, bool optional, bool raw, const json_t *first, const json_t *second,
                    json_t *into) {
        _cleanup_buffer_ Buffer file = BUFFER_INIT;
        const json_t *start = file_load(l, path, optional, &file);
        const Lookup lookup = {.layers = {first, second, into}};
        const char *text = buffer_string(&file), *at = text, *counted = text;
        Place place = *model_place(l, start);
        Error doubt = ERROR_NONE;

        if (!start || !text) {
                loader_check(l, text ? 0 : -ENOMEM);
                return;
        }
        if (!strchr(text, '\n') && strchr(text, '\r'))
                loader_warn(
                        l, start,
                        "the lines of this file end in CR alone, so it is read as one line: save it with LF or CRLF");
        else if (text_file_find_invisible(buffer_text(&file), raw ? TEXT_RAW_VARIABLES : TEXT_VARIABLES, &doubt) !=
                 INVISIBLE_NONE)
                loader_warn(l, start, "%s: remove that unless it is meant", doubt.text);
        place.substituted = true;
        while (l->r == 0) {
                at += strspn(at, BLANKS "\n");
                for (; counted < at; counted++) {
                        place.line += *counted == '\n';
                        place.column = *counted == '\n' ? 1 : place.column + 1;
                }
                if (at == text + buffer_length(&file))
                        return;
                if (!*at)
                        loader_fail(l, model_adopt(l, json_string(""), &place), "the file has a NUL: it is not text");
                else if (*at == '#')
                        at = strchrnul(at, '\n');
                else
                        at = read_statement(l, model_adopt(l, json_string(""), &place), at, raw, &lookup, into);
        }
}
