#include "containers/dockerfile/image-settings.h"

#include <errno.h>
#include <strings.h>

#include "base/buffer.h"
#include "base/json.h"
#include "containers/dockerfile/path.h"
#include "containers/dockerfile/words.h"

enum { PORTS_MAX = 65535 };

static int not_text(Error *error) {
        return error_set(error, -EINVAL, "it contains bytes that are not UTF-8, or memory is full");
}

static int set(json_t *object, const char *key, json_t *value, Error *error) {
        return json_object_set_new(object, key, value) < 0 ? not_text(error) : 0;
}

/* What is there under a key, or something new of that kind. */
static json_t *child(json_t *config, const char *key, json_type type) {
        json_t *there = json_object_get(config, key);

        if (there && json_typeof(there) == type)
                return there;
        if (json_object_set_new(config, key, type == JSON_ARRAY ? json_array() : json_object()) < 0)
                return NULL;
        return json_object_get(config, key);
}

/* Go's "%q" of a list is ["a" "b"], its "%v" [a b]. */
static char *note_list(const char *name, const json_t *list, bool quoted) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        json_t *item;
        size_t i;

        (void)buffer_printf(&text, "%s [", name);
        json_array_foreach (list, i, item) {
                _cleanup_free_ char *one = quoted ? json_dumps(item, JSON_ENCODE_ANY) : NULL;

                (void)buffer_printf(&text, "%s%s", i ? " " : "", (quoted ? one : json_string_value(item)) ?: "");
        }
        (void)buffer_append_byte(&text, ']');
        return buffer_steal_string(&text, NULL);
}

static char *note_words(const Instruction *instruction, const StringList *words) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        (void)buffer_append_string(&text, instruction_name(instruction->kind));
        for (size_t i = 0; i < words->length; i++)
                (void)buffer_printf(&text, " %s", words->items[i]);
        return buffer_steal_string(&text, NULL);
}

/* ---- variables ---- */

int image_settings_environment(const json_t *config, StringList *ret) {
        const json_t *list = json_object_get(config, "Env");
        json_t *item;
        size_t i;
        int r = 0;

        json_array_foreach (list, i, item) {
                r = string_list_add(ret, json_as_text(item));
                if (r < 0)
                        break;
        }
        return r;
}

static int expand_list(StringList *list, const Words *words, Error *error) {
        int r = 0;

        for (size_t i = 0; r >= 0 && i < list->length; i++) {
                char *text;

                r = words_expand(words, list->items[i], &text, error);
                if (r >= 0) {
                        free(list->items[i]);
                        list->items[i] = text;
                }
        }
        return r;
}

/* EXPOSE alone makes several words of one variable. */
static int split_list(StringList *list, const Words *words, Error *error) {
        _cleanup_string_list_ StringList result = {0};
        StringList old = *list;
        int r = 0;

        for (size_t i = 0; r >= 0 && i < list->length; i++)
                r = words_split(words, list->items[i], &result, error);
        if (r < 0)
                return r;
        *list = result;
        result = old;
        return 0;
}

int instruction_expand(Instruction *instruction, const StringList *variables, char escape, Error *error) {
        const Words words = {.escape = escape, .variables = variables};
        int r;

        if (instruction->literal)
                return 0;
        switch (instruction->kind) {
        case INSTRUCTION_EXPOSE:
                return split_list(&instruction->arguments, &words, error);
        case INSTRUCTION_ADD:
        case INSTRUCTION_COPY:
                r = expand_list(&instruction->flags, &words, error);
                for (size_t i = 0; r >= 0 && i < instruction->arguments.length; i++) {
                        char *text;

                        if (instruction_document(instruction, instruction->arguments.items[i]))
                                continue;
                        r = words_expand(&words, instruction->arguments.items[i], &text, error);
                        if (r >= 0) {
                                free(instruction->arguments.items[i]);
                                instruction->arguments.items[i] = text;
                        }
                }
                return r;
        case INSTRUCTION_RUN:
                return expand_list(&instruction->flags, &words, error);
        case INSTRUCTION_ARG:
        case INSTRUCTION_ENV:
        case INSTRUCTION_FROM:
        case INSTRUCTION_LABEL:
        case INSTRUCTION_STOPSIGNAL:
        case INSTRUCTION_USER:
        case INSTRUCTION_VOLUME:
        case INSTRUCTION_WORKDIR:
                r = expand_list(&instruction->flags, &words, error);
                return r < 0 ? r : expand_list(&instruction->arguments, &words, error);
        default:
                return 0;
        }
}

/* ---- commands ---- */

static json_t *list_of(const StringList *list, size_t from) {
        json_t *array = json_array();

        for (size_t i = from; i < list->length; i++)
                if (json_array_append_new(array, json_string(list->items[i])) < 0) {
                        json_decref(array);
                        return NULL;
                }
        return array;
}

json_t *instruction_command(const Instruction *instruction, const json_t *config) {
        const json_t *shell = json_object_get(config, "Shell");
        json_t *command;

        if (instruction->is_list || instruction->arguments.length == 0)
                return list_of(&instruction->arguments, 0);
        command = json_array_size(shell) > 0 ? json_copy((json_t *)(uintptr_t)shell)
                                             : json_pack("[s,s]", "/bin/sh", "-c");
        if (json_array_append_new(command, json_string(instruction->arguments.items[0])) < 0) {
                json_decref(command);
                return NULL;
        }
        return command;
}

static int apply_command(const Instruction *instruction, json_t *config, bool *command_set, char **ret_note,
                         Error *error) {
        bool is_entry = instruction->kind == INSTRUCTION_ENTRYPOINT;
        json_t *command = instruction_command(instruction, config);

        if (!command)
                return not_text(error);
        *ret_note = note_list(is_entry ? "ENTRYPOINT" : "CMD", command, true);
        if (is_entry && !*command_set)
                (void)json_object_del(config, "Cmd");
        else if (!is_entry && json_array_size(command) > 0)
                *command_set = true;
        return set(config, is_entry ? "Entrypoint" : "Cmd", command, error);
}

/* ---- pairs ---- */

/* "A=b" takes the place of any other A. */
static int put_variable(json_t *list, const char *pair) {
        size_t length = strcspn(pair, "=") + 1, i;
        json_t *item;

        json_array_foreach (list, i, item)
                if (strncmp(json_as_text(item), pair, length) == 0)
                        return json_array_set_new(list, i, json_string(pair));
        return json_array_append_new(list, json_string(pair));
}

static int apply_pairs(const Instruction *instruction, json_t *config, char **ret_note, Error *error) {
        bool is_label = instruction->kind == INSTRUCTION_LABEL;
        json_t *to = child(config, is_label ? "Labels" : "Env", is_label ? JSON_OBJECT : JSON_ARRAY);
        _cleanup_string_list_ StringList pairs = {0};

        for (size_t i = 0; i + 1 < instruction->arguments.length; i += 2) {
                const char *name = instruction->arguments.items[i], *value = instruction->arguments.items[i + 1];
                const char *pair;

                if (string_list_take(&pairs, str_printf("%s=%s", name, value)) < 0)
                        return not_text(error);
                pair = pairs.items[pairs.length - 1];
                if (name[0] == '\0')
                        return error_set(error, -EINVAL, "%s names can not be blank",
                                         instruction_name(instruction->kind));
                if ((is_label ? json_object_set_new(to, name, json_string(value)) : put_variable(to, pair)) < 0)
                        return not_text(error);
        }
        *ret_note = note_words(instruction, &pairs);
        return 0;
}

/* ---- ports and volumes ---- */

/* "80", "53/udp", "8000-8010/tcp"; what stands before a ':' is the host's, and for nobody here. */
static int put_ports(json_t *to, const char *text, Error *error) {
        const char *colon = strrchr(text, ':'), *ports = colon ? colon + 1 : text, *slash = strchr(ports, '/');
        Slice range = {ports, slash ? (size_t)(slash - ports) : strlen(ports)}, first;
        const char *protocol = slash && slash[1] ? slash + 1 : "tcp";
        uint64_t from, until;

        if (strcasecmp(protocol, "tcp") != 0 && strcasecmp(protocol, "udp") != 0 && strcasecmp(protocol, "sctp") != 0)
                return error_set(error, -EINVAL, "invalid proto: %.64s", protocol);
        (void)slice_split(&range, '-', &first);
        if (str_parse_u64(first, PORTS_MAX, &from) < 0 ||
            (range.data ? str_parse_u64(range, PORTS_MAX, &until) < 0 : (until = from, false)) || until < from)
                return error_set(error, -EINVAL, "invalid containerPort: %.64s", ports);
        for (; from <= until; from++) {
                char name[32];

                (void)snprintf(name, sizeof(name), "%u/%s", (unsigned)from,
                               strcasecmp(protocol, "tcp") == 0   ? "tcp"
                               : strcasecmp(protocol, "udp") == 0 ? "udp"
                                                                  : "sctp");
                if (json_object_set_new(to, name, json_object()) < 0)
                        return not_text(error);
        }
        return 0;
}

static int apply_members(const Instruction *instruction, json_t *config, char **ret_note, Error *error) {
        bool is_volume = instruction->kind == INSTRUCTION_VOLUME;
        json_t *to = child(config, is_volume ? "Volumes" : "ExposedPorts", JSON_OBJECT), *list;
        int r = 0;

        for (size_t i = 0; r >= 0 && i < instruction->arguments.length; i++)
                r = is_volume ? set(to, instruction->arguments.items[i], json_object(), error)
                              : put_ports(to, instruction->arguments.items[i], error);
        if (r < 0)
                return r;
        if (is_volume) {
                list = list_of(&instruction->arguments, 0);
                *ret_note = note_list("VOLUME", list, false);
                json_decref(list);
        } else {
                *ret_note = note_words(instruction, &instruction->arguments);
        }
        return 0;
}

/* ---- health ---- */

/* Nanoseconds, as Docker has them. */
static int read_health_flags(const Instruction *instruction, json_t *health, Error *error) {
        static const struct {
                const char *flag, *key;
        } durations[] = {{"interval", "Interval"},
                         {"timeout", "Timeout"},
                         {"start-period", "StartPeriod"},
                         {"start-interval", "StartInterval"}};
        const char *retries = instruction_flag(instruction, "retries");
        uint64_t count;
        Usec length;
        int r = 0;

        for (size_t i = 0; r >= 0 && i < ARRAY_SIZE(durations); i++) {
                const char *value = instruction_flag(instruction, durations[i].flag);

                if (!value)
                        continue;
                if (str_parse_duration(slice_from(value), &length) < 0 || (length > 0 && length < USEC_PER_MSEC))
                        return error_set(error, -EINVAL, "--%s=%.64s is not a duration of 1ms or more",
                                         durations[i].flag, value);
                r = set(health, durations[i].key, json_integer((json_int_t)length * 1000), error);
        }
        if (r >= 0 && retries) {
                if (str_parse_u64(slice_from(retries), INT32_MAX, &count) < 0)
                        return error_set(error, -EINVAL, "--retries=%.64s is not a number", retries);
                r = set(health, "Retries", json_integer((json_int_t)count), error);
        }
        return r;
}

static int apply_health(const Instruction *instruction, json_t *config, char **ret_note, Error *error) {
        bool none = strcasecmp(instruction->arguments.items[0], "NONE") == 0;
        json_t *health = json_object(), *test = list_of(&instruction->arguments, 1);
        int r = json_array_insert_new(test, 0,
                                      json_string(none                   ? "NONE"
                                                  : instruction->is_list ? "CMD"
                                                                         : "CMD-SHELL")) < 0
                        ? not_text(error)
                        : 0;

        *ret_note = note_list("HEALTHCHECK", test, true);
        if (r >= 0)
                r = set(health, "Test", json_incref(test), error);
        json_decref(test);
        if (r >= 0 && !none)
                r = read_health_flags(instruction, health, error);
        if (r < 0) {
                json_decref(health);
                return r;
        }
        return set(config, "Healthcheck", health, error);
}

/* ---- texts ---- */

static int apply_directory(const Instruction *instruction, json_t *config, char **ret_note, Error *error) {
        _cleanup_free_ char *path = path_resolve(json_text(config, "WorkingDir"), instruction->arguments.items[0]);

        if (instruction->arguments.items[0][0] == '\0')
                return error_set(error, -EINVAL, "cannot normalize nothing");
        if (!path)
                return -ENOMEM;
        *ret_note = str_printf("WORKDIR %s", path);
        return set(config, "WorkingDir", json_string(path), error);
}

static int apply_text(const Instruction *instruction, json_t *config, const char *key, char **ret_note, Error *error) {
        *ret_note = note_words(instruction, &instruction->arguments);
        return set(config, key, json_string(instruction->arguments.items[0]), error);
}

static int apply_trigger(const Instruction *instruction, json_t *config, char **ret_note, Error *error) {
        json_t *list = child(config, "OnBuild", JSON_ARRAY);

        *ret_note = note_words(instruction, &instruction->arguments);
        return json_array_append_new(list, json_string(instruction->arguments.items[0])) < 0 ? not_text(error) : 0;
}

static int apply_shell(const Instruction *instruction, json_t *config, char **ret_note, Error *error) {
        json_t *shell = list_of(&instruction->arguments, 0);

        if (!shell)
                return not_text(error);
        *ret_note = note_list("SHELL", shell, false);
        return set(config, "Shell", shell, error);
}

bool instruction_is_setting(InstructionKind kind) {
        switch (kind) {
        case INSTRUCTION_ADD:
        case INSTRUCTION_ARG:
        case INSTRUCTION_COPY:
        case INSTRUCTION_FROM:
        case INSTRUCTION_MAINTAINER:
        case INSTRUCTION_RUN:
                return false;
        default:
                return true;
        }
}

static int apply(const Instruction *instruction, json_t *config, bool *command_set, char **ret_note, Error *error) {
        switch (instruction->kind) {
        case INSTRUCTION_CMD:
        case INSTRUCTION_ENTRYPOINT:
                return apply_command(instruction, config, command_set, ret_note, error);
        case INSTRUCTION_ENV:
        case INSTRUCTION_LABEL:
                return apply_pairs(instruction, config, ret_note, error);
        case INSTRUCTION_EXPOSE:
        case INSTRUCTION_VOLUME:
                return apply_members(instruction, config, ret_note, error);
        case INSTRUCTION_HEALTHCHECK:
                return apply_health(instruction, config, ret_note, error);
        case INSTRUCTION_ONBUILD:
                return apply_trigger(instruction, config, ret_note, error);
        case INSTRUCTION_SHELL:
                return apply_shell(instruction, config, ret_note, error);
        case INSTRUCTION_STOPSIGNAL:
                return apply_text(instruction, config, "StopSignal", ret_note, error);
        case INSTRUCTION_USER:
                return apply_text(instruction, config, "User", ret_note, error);
        case INSTRUCTION_WORKDIR:
                return apply_directory(instruction, config, ret_note, error);
        default:
                return error_set(error, -EINVAL, "%s is not an image setting", instruction_name(instruction->kind));
        }
}

int instruction_apply(const Instruction *instruction, json_t *config, bool *command_set, char **ret_note,
                      Error *error) {
        _cleanup_free_ char *note = NULL;
        int r = apply(instruction, config, command_set, &note, error);

        if (r >= 0 && !note)
                r = -ENOMEM;
        if (r >= 0 && ret_note)
                *ret_note = take_ptr(note);
        return r;
}
