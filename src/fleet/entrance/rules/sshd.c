/* Follows sshd(8), sshd_config(5) and systemd.socket(5) as far as they decide about ports; see sshd.h. */
#include "fleet/entrance/rules/sshd.h"

#include <errno.h>
#include <stdio.h>
#include <strings.h>

#include "units/file/environment-file.h"
#include "units/file/exec-line.h"
#include "units/file/word.h"

#define FOLDER "/etc/ssh/"
#define OPTIONS_WITH_VALUE "CEbcfghkopu"

enum { FILES_MAX = 1024 }; /* ends an Include that leads in a circle */

/* What one sshd is told. */
typedef struct Settings {
        const SshdSystem *system;
        StringList texts;     /* of each file. Their order does not matter for ports */
        StringList ports;     /* of Port and -p */
        StringList addresses; /* of ListenAddress */
        bool ignores_port;    /* after a -p */
        bool uses_inetd;
} Settings;

static void settings_deinit(Settings *settings) {
        string_list_deinit(&settings->texts);
        string_list_deinit(&settings->ports);
        string_list_deinit(&settings->addresses);
}

static int add_port(const SshdSystem *system, const char *text, const char *unit, json_t *ports) {
        char host[sizeof(":65535")];
        uint64_t port;

        if (str_parse_u64(slice_from(text + (*text == '+')), UINT16_MAX, &port) < 0)
                port = system->find_service(text);
        if (port == 0)
                return 0;
        (void)snprintf(host, sizeof(host), ":%u", (uint16_t)port);
        return json_object_set_new(ports, host, json_string_nocheck(unit)) < 0 ? -ENOMEM : 0;
}

/* The port of HOST:PORT or [HOST]:PORT. NULL: it has none, like a bare IPv6 address. */
static const char *port_of(const char *address) {
        const char *bracket = strchr(address, ']'), *colon = strchr(bracket ?: address, ':');

        return colon && !strchr(colon + 1, ':') ? colon + 1 : NULL;
}

/* ---- sshd's settings ---- */

static int include(Settings *settings, const char *pattern) {
        _cleanup_free_ char *path = str_printf("%s%s", *pattern == '/' ? "" : FOLDER, pattern);

        if (!path)
                return -ENOMEM;
        return settings->texts.length < FILES_MAX ? settings->system->read(path, &settings->texts) : 0;
}

static int read_line(Settings *settings, Slice line) {
        _cleanup_free_ char *text = slice_dup(slice_trim(line));
        _cleanup_string_list_ StringList words = {0};
        char *gap;

        if (!text)
                return -ENOMEM;
        gap = text + strcspn(text, " \t=");
        memset(gap, ' ', strspn(gap, " \t="));
        for (char *at = strchr(gap, '#'); at; at = strchr(at + 1, '#'))
                if (at[-1] == ' ' || at[-1] == '\t') {
                        *at = '\0';
                        break;
                }
        if (word_split(slice_from(text), WORD_ESCAPES_C, &words, NULL) == -ENOMEM)
                return -ENOMEM;
        if (words.length < 2)
                return 0;
        if (strcasecmp(words.items[0], "Port") == 0 && !settings->ignores_port)
                return string_list_add(&settings->ports, words.items[1]);
        if (strcasecmp(words.items[0], "ListenAddress") == 0)
                return string_list_add(&settings->addresses, words.items[1]);
        for (size_t i = 1; strcasecmp(words.items[0], "Include") == 0 && i < words.length; i++)
                if (include(settings, words.items[i]) < 0)
                        return -ENOMEM;
        return 0;
}

static int read_arguments(Settings *settings, const StringList *arguments) {
        const char *file = FOLDER "sshd_config";

        for (size_t i = 1; i < arguments->length; i++) {
                const char *word = arguments->items[i], *option = word + strcspn(word, OPTIONS_WITH_VALUE), *value;

                if (*word != '-')
                        continue;
                settings->uses_inetd |= memchr(word, 'i', (size_t)(option - word)) != NULL;
                if (!*option)
                        continue;
                value = option[1] ? option + 1 : arguments->items[++i];
                if (!value)
                        break;
                if (*option == 'f')
                        file = value;
                settings->ignores_port |= *option == 'p';
                if (*option == 'p' && string_list_add(&settings->ports, value) < 0)
                        return -ENOMEM;
                if (*option == 'o' && read_line(settings, slice_from(value)) < 0)
                        return -ENOMEM;
        }
        return settings->system->read(file, &settings->texts);
}

static int add_ports_of_command(const SshdSystem *system, const StringList *arguments, const char *unit,
                                json_t *ports) {
        _cleanup_(settings_deinit) Settings settings = {.system = system};
        size_t with_port = 0;

        if (read_arguments(&settings, arguments) < 0)
                return -ENOMEM;
        if (settings.uses_inetd)
                return 0;
        for (size_t i = 0; i < settings.texts.length; i++) /* an Include adds to the list */
                for (Slice rest = slice_from(settings.texts.items[i]), line; slice_split(&rest, '\n', &line);)
                        if (read_line(&settings, line) < 0)
                                return -ENOMEM;

        for (size_t i = 0; i < settings.addresses.length; i++) {
                const char *port = port_of(settings.addresses.items[i]);

                with_port += port != NULL;
                if (port && add_port(system, port, unit, ports) < 0)
                        return -ENOMEM;
        }
        if (with_port > 0 && with_port == settings.addresses.length)
                return 0;
        for (size_t i = 0; i < settings.ports.length; i++)
                if (add_port(system, settings.ports.items[i], unit, ports) < 0)
                        return -ENOMEM;
        return settings.ports.length > 0 ? 0 : add_port(system, "22", unit, ports);
}

/* ---- systemd's units ---- */

/* A unit is the list of its lines NAME=VALUE, which has the form of an environment. */
static const char *property(const StringList *unit, const char *name) {
        return environment_get(unit, slice_from(name)) ?: "";
}

/* Adds what stands between `start` and `end` in each line that has both. */
static int cut_out(const StringList *unit, const char *start, const char *end, StringList *to) {
        for (size_t i = 0; i < unit->length; i++) {
                const char *found = strstr(unit->items[i], start);
                const char *from = found ? found + strlen(start) : "", *until = strstr(from, end);

                if (until && string_list_add_slice(to, (Slice){from, (size_t)(until - from)}) < 0)
                        return -ENOMEM;
        }
        return 0;
}

/* Adds the socket's service to `served` if that gets its ports from the socket, now and after a reboot. */
static int read_socket(const SshdSystem *system, const StringList *unit, StringList *served, json_t *ports) {
        const bool is_enabled = str_starts_with(property(unit, "UnitFileState"), "enabled");
        _cleanup_string_list_ StringList addresses = {0};

        if (!is_enabled && str_equals(property(unit, "ActiveState"), "inactive"))
                return 0;
        if (cut_out(unit, "Listen=", " (Stream)", &addresses) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < addresses.length; i++) {
                const char *port = port_of(addresses.items[i]);

                if (port && add_port(system, port, property(unit, "Id"), ports) < 0)
                        return -ENOMEM;
        }
        if (is_enabled && str_equals(property(unit, "ActiveState"), "active"))
                return string_list_add(served, property(unit, "Triggers"));
        return 0;
}

static int read_environment(const SshdSystem *system, const StringList *unit, StringList *environment) {
        _cleanup_string_list_ StringList files = {0}, texts = {0};

        if (word_split(slice_from(property(unit, "Environment")), WORD_ESCAPES_C, environment, NULL) == -ENOMEM ||
            cut_out(unit, "EnvironmentFiles=", " (ignore_errors=", &files) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < files.length; i++)
                if (system->read(files.items[i], &texts) < 0)
                        return -ENOMEM;
        for (size_t i = 0; i < texts.length; i++)
                if (environment_file_parse(slice_from(texts.items[i]), environment, NULL) == -ENOMEM)
                        return -ENOMEM;
        return 0;
}

/* systemctl prints a command without its quotes, so -o "Port 22" comes as three words. This joins the last two. */
static int split_command(const char *line, StringList *words) {
        Slice rest = slice_from(line), word, value;

        while (slice_split(&rest, ' ', &word)) {
                const bool is_setting = (words->length > 0 && str_equals(words->items[words->length - 1], "-o")) ||
                                        (word.length > 2 && str_starts_with(word.data, "-o"));

                if (is_setting && strcspn(word.data, "=$") >= word.length && slice_split(&rest, ' ', &value))
                        word.length += 1 + value.length;
                if (string_list_add_slice(words, word) < 0)
                        return -ENOMEM;
        }
        return 0;
}

static int read_service(const SshdSystem *system, const StringList *unit, json_t *ports) {
        _cleanup_string_list_ StringList lines = {0}, words = {0}, environment = {0}, arguments = {0};
        const char *name = property(unit, "Id");

        if (!str_equals(name, "ssh.service") && !str_equals(name, "sshd.service") &&
            !strstr(property(unit, "ExecStart"), "/sshd ; argv[]="))
                return 0;
        if (cut_out(unit, " argv[]=", " ; ", &lines) < 0 || read_environment(system, unit, &environment) < 0)
                return -ENOMEM;
        if (lines.length > 0 && split_command(lines.items[0], &words) < 0)
                return -ENOMEM;
        if (exec_command_expand(&(ExecCommand){.arguments = words}, &environment, &arguments) == -ENOMEM)
                return -ENOMEM;
        return add_ports_of_command(system, &arguments, name, ports);
}

/* Reads the units whose names end with `kind`. An empty line parts two units. */
static int read_units(const SshdSystem *system, const char *units, const char *kind, StringList *served,
                      json_t *ports) {
        for (Slice rest = slice_from(units), line; rest.data;) {
                _cleanup_string_list_ StringList unit = {0};
                const char *name, *state;
                int r = 0;

                while (slice_split(&rest, '\n', &line) && line.length > 0)
                        if (string_list_add_slice(&unit, line) < 0)
                                return -ENOMEM;
                name = property(&unit, "Id");
                state = property(&unit, "LoadState");
                if (!str_ends_with(name, kind) || str_equals(state, "not-found") || str_equals(state, "masked"))
                        continue;
                if (str_equals(kind, ".socket"))
                        r = read_socket(system, &unit, served, ports);
                else if (!string_list_contains(served, name))
                        r = read_service(system, &unit, ports);
                if (r < 0)
                        return r;
        }
        return 0;
}

int sshd_find_ports(const SshdSystem *system, const char *units, json_t *ports) {
        _cleanup_string_list_ StringList served = {0};
        json_auto_t *of_services = json_object();

        if (read_units(system, units, ".socket", &served, ports) < 0 ||
            read_units(system, units, ".service", &served, of_services) < 0)
                return -ENOMEM;
        return json_object_update_missing(ports, of_services) < 0 ? -ENOMEM : 0;
}
