/*
 * Reads the Exec lines of a unit as far as fleet needs it: it looks for "docker run" and its relatives, also inside
 * "sh -c", and follows their options up to the image. What comes after the image belongs to the container.
 */
#include "fleet/unit/docker-call.h"

#include <errno.h>

#include "units/file/word.h"

#define VARIABLE_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_"

enum { SCRIPTS_MAX = 16, EXPANDED_MAX = 1 << 20 };

typedef struct Search {
        DockerCallFound each;
        void *userdata;
        const UnitOption *option;
        StringList environment; /* NAME=VALUE */
} Search;

static bool is_listed(const char *list, Slice word) {
        return slice_find_word(slice_from(list), ' ', word) >= 0;
}

/* ---- one command ---- */

/* Letters may be run together, as in -itv. */
static const char *read_letters(const char *word, const char *switches, DockerOption *option) {
        option->letters = (Slice){word + 1, strspn(word + 1, switches)};
        word += 1 + option->letters.length;
        if (*word == '\0' || *word == '=')
                return NULL;
        option->name = (Slice){word, 1};
        return word[1] ? word + 1 + (word[1] == '=') : NULL;
}

bool docker_call_next_option(const StringList *words, const DockerCall *call, size_t *at, DockerOption *ret) {
        bool creates = is_listed("run create", slice_from(call->verb));
        DockerOption option = {.name = {"", 0}, .letters = {"", 0}};
        const char *word;
        bool has_value;

        /* a variable may hold more options, which only the machine knows */
        while (*at < words->length && (*words->items[*at] == '$' || *words->items[*at] == '\0'))
                ++*at;
        word = *at < words->length ? words->items[*at] : "";
        if (word[0] != '-' || str_equals(word, "--"))
                return false;
        ++*at;
        if (word[1] == '-') {
                option.name = (Slice){word, strcspn(word, "=")};
                option.value = strchr(word, '=') ? strchr(word, '=') + 1 : NULL;
                has_value = !is_listed("--all-tags --detach --disable-content-trust --help --init --interactive "
                                       "--no-healthcheck --oom-kill-disable --privileged --publish-all --quiet "
                                       "--read-only --replace --rm --sig-proxy --tty --use-api-socket",
                                       option.name) &&
                            (creates || !is_listed("--attach", option.name));
        } else {
                option.value = read_letters(word, creates ? "diPqt" : "aiq", &option);
                has_value = option.name.length > 0;
        }
        if (has_value && !option.value) {
                if (*at == words->length)
                        return false;
                option.value = words->items[(*at)++];
        }
        *ret = option;
        return true;
}

static bool is_switch(const DockerOption *option, const char *name, char letter) {
        if (memchr(option->letters.data, letter, option->letters.length))
                return true;
        return is_listed(name, option->name) && !str_equals(option->value ?: "", "false");
}

static void read_arguments(const StringList *words, DockerCall *call) {
        bool runs = str_equals(call->verb, "run"), starts = str_equals(call->verb, "start");
        size_t at = call->arguments;
        DockerOption option;
        const char *first;

        call->attached = runs;
        while (docker_call_next_option(words, call, &at, &option)) {
                if (is_listed("--name", option.name))
                        call->name = option.value;
                if (runs && is_switch(&option, "--detach", 'd'))
                        call->attached = false;
                if (starts && is_switch(&option, "--attach", 'a'))
                        call->attached = true;
        }
        at += at < words->length && str_equals(words->items[at], "--");
        first = at < words->length ? words->items[at] : NULL;
        if (starts)
                call->name = first;
        else
                call->image = first;
}

bool docker_call_read(const StringList *words, size_t at, DockerCall *ret) {
        const char *program = words->items[at];
        DockerCall call = {.program = at};
        bool is_client;

        for (const char *c = program; *c; c++) /* after its directory, a prefix of systemd or a shell's operator */
                if (strchr("/-@+!:;&|(", *c))
                        program = c + 1;
        if (!is_listed("docker podman faering", slice_from(program)))
                return false;
        is_client = !str_equals(program, "faering");
        call.foreign = str_equals(program, "podman");
        while (!call.verb && ++at < words->length) {
                const char *word = words->items[at];

                call.foreign |= str_starts_with(word, "-H") ||
                                is_listed("--host -c --context", (Slice){word, strcspn(word, "=")});
                if (is_listed("-H --host -c --context --config -l --log-level --tlscacert --tlscert --tlskey",
                              slice_from(word)))
                        at++;
                else if (is_listed("container containers docker image", slice_from(word)))
                        is_client = true;
                else if (word[0] != '-')
                        call.verb = word;
        }
        if (!call.verb || (!is_client && !is_listed("run create", slice_from(call.verb))))
                return false;
        call.arguments = at + 1;
        if (is_listed("run create start pull", slice_from(call.verb)))
                read_arguments(words, &call);
        *ret = call;
        return true;
}

bool docker_call_is_executed(const StringList *words, const DockerCall *call) {
        const char *before = call->program > 0 ? words->items[call->program - 1] : "";
        const char *slash = strrchr(before, '/');

        return !*before || strchr(";&|(", before[strlen(before) - 1]) || strchr(before, '=') ||
               slice_find_word(slice_from("do else env exec sudo then"), ' ', slice_from(slash ? slash + 1 : before)) >=
                       0;
}

/* ---- command lines ---- */

/* The last assignment counts. NULL: the unit does not set it. */
static const char *find_variable(const StringList *environment, Slice name) {
        for (size_t i = environment->length; name.length > 0 && i > 0; i--) {
                const char *pair = environment->items[i - 1];

                if (strncmp(pair, name.data, name.length) == 0 && pair[name.length] == '=')
                        return pair + name.length + 1;
        }
        return NULL;
}

static void expand_variables(const StringList *environment, const char *text, Buffer *to) {
        while (*text && buffer_failed(to) == 0) {
                bool braces = str_starts_with(text, "${");
                Slice name = {text + 1 + braces, *text == '$' ? strspn(text + 1 + braces, VARIABLE_CHARACTERS) : 0};
                const char *value = find_variable(environment, name);

                if (value && (!braces || name.data[name.length] == '}')) {
                        (void)buffer_append_string(to, value);
                        text = name.data + name.length + braces;
                } else {
                        text += str_starts_with(text, "$$"); /* systemd's escape for a shell's variable */
                        (void)buffer_append_byte(to, *text++);
                }
        }
}

/* Appends to `scripts` the words that may be command lines of a shell. */
static int read_command(Search *search, const char *line, StringList *scripts) {
        _cleanup_string_list_ StringList words = {0};
        int r = word_split(slice_from(line), WORD_ESCAPES_C, &words, NULL);

        if (r < 0)
                return r == -ENOMEM ? r : 0;
        for (size_t i = 0; i < words.length; i++) {
                DockerCall call;

                if (docker_call_read(&words, i, &call))
                        r = search->each(search->userdata, search->option, &words, &call);
                else if (i > 0 && words.items[i - 1][0] == '-' && str_ends_with(words.items[i - 1], "c") &&
                         scripts->length < SCRIPTS_MAX)
                        r = string_list_add(scripts, words.items[i]);
                if (r < 0)
                        return r;
        }
        return 0;
}

static int read_exec(Search *search) {
        _cleanup_buffer_ Buffer joined = BUFFER_INIT, line = BUFFER_INIT_LIMIT(EXPANDED_MAX);
        _cleanup_string_list_ StringList scripts = {0};

        if (unitfile_join_value(search->option->value, &joined) < 0 || !buffer_string(&joined))
                return -ENOMEM;
        expand_variables(&search->environment, buffer_string(&joined), &line);
        if (buffer_failed(&line) == -EMSGSIZE)
                return 0;
        if (string_list_take(&scripts, buffer_steal_string(&line, NULL)) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < scripts.length; i++) {
                int r = read_command(search, scripts.items[i], &scripts);

                if (r < 0)
                        return r;
        }
        return 0;
}

static int read_environment(const UnitFile *file, StringList *environment) {
        for (const UnitOption *option = NULL; (option = unitfile_next(file, "Service", "Environment", option));) {
                _cleanup_buffer_ Buffer joined = BUFFER_INIT;

                if (unitfile_join_value(option->value, &joined) < 0 || !buffer_string(&joined) ||
                    word_split(buffer_slice(&joined), WORD_ESCAPES_C, environment, NULL) == -ENOMEM)
                        return -ENOMEM;
        }
        return 0;
}

int docker_calls_find(const UnitFile *file, DockerCallFound each, void *userdata) {
        Search search = {.each = each, .userdata = userdata};
        int r = read_environment(file, &search.environment);

        for (size_t i = 0; r == 0 && i < file->n_options; i++) {
                search.option = &file->options[i];
                if (str_starts_with(search.option->name, "ExecStart") &&
                    str_equals(unitfile_section_name(file, search.option), "Service"))
                        r = read_exec(&search);
        }
        string_list_deinit(&search.environment);
        return r;
}
