/*
 * Reads the Exec lines of a unit as far as a warning needs it: it looks for "docker run" and its relatives, also inside
 * "sh -c", and follows their options up to the image. What comes after the image belongs to the container.
 */
#include "fleet/unit/run-mounts.h"

#include <errno.h>
#include <strings.h>

#include "unitfile/word.h"

#define VARIABLE_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_"

enum { SCRIPTS_MAX = 16, EXPANDED_MAX = 1 << 20 };

typedef struct Search {
        RunMounts *mounts;
        const UnitOption *option;
        StringList environment; /* NAME=VALUE */
} Search;

void run_mounts_deinit(RunMounts *mounts) {
        string_list_deinit(&mounts->sources);
}

static bool is_listed(const char *list, Slice word) {
        return slice_find_word(slice_from(list), ' ', word) >= 0;
}

/* ---- what counts as data ---- */

/* Every machine has its own of these, or they hold settings that the container only reads. */
static bool is_system_path(const char *path) {
        static const char *const trees[] = {
                "/bin",
                "/boot",
                "/dev",
                "/etc/pki",
                "/etc/ssl",
                "/etc/systemd",
                "/lib",
                "/lib64",
                "/proc",
                "/run",
                "/sbin",
                "/sys",
                "/tmp",
                "/usr/bin",
                "/usr/lib",
                "/usr/lib64",
                "/usr/sbin",
                "/usr/share",
                "/usr/local/bin",
                "/var/run",
                "/var/lib/docker",
                "/var/log/journal",
                "/var/lib/faering/containers",
                "/opt/bin",
        };
        const char *ending = strrchr(strrchr(path, '/'), '.');

        for (size_t i = 0; i < ARRAY_SIZE(trees); i++)
                if (volume_contains(trees[i], path))
                        return true;
        return is_listed("/ /etc /etc/environment /etc/group /etc/hostname /etc/hosts /etc/localtime /etc/machine-id "
                         "/etc/os-release /etc/passwd /etc/timezone /usr /var/log",
                         slice_from(path)) ||
               (ending && is_listed(".cfg .cnf .conf .crt .env .ini .key .pem .sh .sock .socket .toml .xml .yaml .yml",
                                    slice_from(ending)));
}

static int add_source(Search *search, Slice source, bool read_only) {
        RunMounts *mounts = search->mounts;
        _cleanup_free_ char *name = slice_dup(source);

        if (!name)
                return -ENOMEM;
        volume_name_normalize(name);
        if (!*name || str_starts_with(name, "%t") || (volume_is_path(name) && is_system_path(name)))
                return 0;
        if (read_only && (strchr(name, '/') || *name == '.')) /* a named volume holds data even then */
                return 0;
        if (mounts->sources.length == RUN_MOUNTS_MAX || string_list_contains(&mounts->sources, name))
                return 0;
        mounts->options[mounts->sources.length] = search->option;
        return string_list_take(&mounts->sources, take_ptr(name));
}

/* SOURCE:TARGET[:OPTIONS]. Without a source the volume is anonymous, and each container gets a new one anyway. */
static int read_volume(Search *search, const char *value) {
        Slice rest = slice_from(value), source, target;

        if (!slice_split(&rest, ':', &source) || !slice_split(&rest, ':', &target) || is_listed("ro rw", target))
                return 0;
        return add_source(search, source, rest.data && slice_find_word(rest, ',', slice_from("ro")) >= 0);
}

static bool is_key(Slice key, const char *name) {
        return key.length == strlen(name) && strncasecmp(key.data, name, key.length) == 0;
}

/* KEY=VALUE,… where a field may stand in double quotes. */
static int read_mount(Search *search, const char *value) {
        Slice rest = slice_from(value), field, source = {"", 0};
        bool read_only = false;

        while (slice_split(&rest, ',', &field)) {
                Slice key;

                if (field.length >= 2 && field.data[0] == '"' && field.data[field.length - 1] == '"')
                        field = (Slice){field.data + 1, field.length - 2};
                (void)slice_split(&field, '=', &key);
                if (is_key(key, "ro") || is_key(key, "readonly"))
                        read_only = !field.data || !is_listed("0 f F false False FALSE", field);
                else if (field.data && (is_key(key, "source") || is_key(key, "src")))
                        source = field;
                else if (field.data && is_key(key, "type") && !is_key(field, "bind") && !is_key(field, "volume"))
                        return 0;
        }
        return add_source(search, source, read_only);
}

/* ---- the options of "run" ---- */

typedef enum RunOption { RUN_SWITCH, RUN_VOLUME, RUN_MOUNT, RUN_OTHER } RunOption;

/* *ret_value: what is attached to the option; NULL: its value, if it takes one, is the next word. */
static RunOption classify(const char *word, const char **ret_value) {
        const char *equals = strchr(word, '=');
        Slice name = {word, strcspn(word, "=")};

        if (word[1] != '-') { /* letters may be run together, as in -itv */
                word += 1 + strspn(word + 1, "diPqt");
                *ret_value = *word && word[1] ? word + 1 + (word[1] == '=') : NULL;
                return *word == '\0' || *word == '=' ? RUN_SWITCH : *word == 'v' ? RUN_VOLUME : RUN_OTHER;
        }
        *ret_value = equals ? equals + 1 : NULL;
        if (is_listed("--detach --disable-content-trust --help --init --interactive --no-healthcheck "
                      "--oom-kill-disable --privileged --publish-all --quiet --read-only --replace --rm --sig-proxy "
                      "--tty --use-api-socket",
                      name))
                return RUN_SWITCH;
        return is_listed("--volume", name) ? RUN_VOLUME : is_listed("--mount", name) ? RUN_MOUNT : RUN_OTHER;
}

static int read_run(Search *search, const StringList *words, size_t at) {
        for (; at < words->length; at++) {
                const char *word = words->items[at], *value;
                RunOption option;
                int r = 0;

                if (*word == '$' || *word == '\0') /* perhaps more options, which only the machine knows */
                        continue;
                if (word[0] != '-' || str_equals(word, "--"))
                        return 0;
                option = classify(word, &value);
                if (option == RUN_SWITCH)
                        continue;
                if (!value && ++at == words->length)
                        return 0;
                if (option == RUN_VOLUME)
                        r = read_volume(search, value ?: words->items[at]);
                else if (option == RUN_MOUNT)
                        r = read_mount(search, value ?: words->items[at]);
                if (r < 0)
                        return r;
        }
        return 0;
}

/* If a command such as "docker run" or "docker create" begins at words[at], returns the position of its first argument.
 * Otherwise returns 0. */
static size_t find_run(const StringList *words, size_t at) {
        const char *program = words->items[at];

        for (const char *c = program; *c; c++) /* after its directory, a prefix of systemd or a shell's operator */
                if (strchr("/-@+!:;&|(", *c))
                        program = c + 1;
        if (!is_listed("docker podman faering", slice_from(program)))
                return 0;
        while (++at < words->length) {
                Slice word = slice_from(words->items[at]);

                if (is_listed("run create", word))
                        return at + 1;
                if (is_listed("-H --host -c --context --config -l --log-level --tlscacert --tlscert --tlskey", word))
                        at++;
                else if (word.data[0] != '-' && !is_listed("container containers docker", word))
                        return 0;
        }
        return 0;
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
                size_t run = find_run(&words, i);

                if (run > 0)
                        r = read_run(search, &words, run);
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

int run_mounts_find(const UnitFile *file, RunMounts *mounts) {
        Search search = {.mounts = mounts};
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

bool unit_may_move(const UnitRequirements *requirements) {
        return !requirements->global && !requirements->machine_id && requirements->volumes.length == 0;
}

void run_mounts_describe(const char *source, Buffer *to) {
        const char *quote = strchr(source, ' ') ? "\"" : "";
        bool spelled_out = !strchr(source, '$') && (volume_is_path(source) || !strchr(source, '/'));

        (void)buffer_printf(to,
                            "the %s %s stays behind when the unit moves, and the unit then starts without its data. To "
                            "keep them together, add this line to [X-Fleet]%s: Volume=%s%s%s",
                            strchr(source, '/') ? "directory" : "volume", source,
                            spelled_out ? "" : ", with the name or absolute path written out", quote, source, quote);
}
