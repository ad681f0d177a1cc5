/* apt: where packages come from. */
#include <errno.h>
#include <strings.h>

#include "host/boot/config/content.h"
#include "host/boot/config/keys.h"
#include "host/boot/config/planner.h"
#include "host/boot/config/shell.h"
#include "host/boot/config/values.h"

#define SOURCES "/etc/apt/sources.list.d"
#define KEYRINGS "/etc/apt/keyrings"
#define TRUSTED "/etc/apt/trusted.gpg.d"
#define KEY_SERVER "keyserver.ubuntu.com" /* cloud-init's default */

/* The URL under "primary" or "security" for all architectures; NULL: none. */
static const char *named_mirror(const Planner *planner, const char *key) {
        const ConfigEntry *entry = config_peek(config_child(planner->root, "apt"), key);
        const ConfigNode *list = entry ? entry->value : NULL;

        for (size_t i = 0; list && list->kind == CONFIG_SEQUENCE && i < list->length; i++) {
                _cleanup_string_list_ StringList arches = {0};
                Slice uri = config_string(list->entries[i].value, "uri");

                if (uri.length > 0 && config_strings(list->entries[i].value, "arches", &arches) >= 0 &&
                    (arches.length == 0 || string_list_contains(&arches, "default")))
                        return uri.data;
        }
        return NULL;
}

/* The length of "$NAME" or "${NAME}" at the beginning of the text; 0: neither stands there. */
static size_t variable_length(const char *text, const char *name) {
        size_t length = strlen(name);

        if (str_starts_with(text, name))
                return length;
        return str_starts_with(text, "${") && str_starts_with(text + 2, name + 1) && text[length + 1] == '}'
                       ? length + 2
                       : 0;
}

static int replace_names(Planner *planner, unsigned line, Slice text, const char *keyring, Buffer *to) {
        const char *mirror = named_mirror(planner, "primary") ?: planner->facts->mirror;
        const struct {
                const char *name, *value, *why_missing;
        } names[] = {
                {"$RELEASE", planner->facts->codename, "/etc/os-release has no VERSION_CODENAME"},
                {"$MIRROR", mirror, "apt has no source on this machine"},
                {"$PRIMARY", mirror, "apt has no source on this machine"},
                {"$SECURITY", named_mirror(planner, "security"), "there is no uri under security:"},
                {"$KEY_FILE", keyring, "the source has neither key: nor keyid:"},
        };

        for (size_t at = 0; at < text.length;) {
                size_t i = 0;

                while (i < ARRAY_SIZE(names) && variable_length(text.data + at, names[i].name) == 0)
                        i++;
                if (i == ARRAY_SIZE(names)) {
                        (void)buffer_append_byte(to, text.data[at++]);
                        continue;
                }
                if (!names[i].value)
                        return error_set(planner->error, -EINVAL,
                                         "line %u: %s is not known, as %s; write its value instead", line,
                                         names[i].name, names[i].why_missing);
                (void)buffer_append_string(to, names[i].value);
                at += variable_length(text.data + at, names[i].name);
        }
        return buffer_append_byte(to, '\n');
}

/* Adds "signed-by" to each line "deb [OPTIONS] URL …" without one, so that the key is trusted for this source only. */
static int add_signed(Slice lines, const char *keyring, Buffer *to) {
        Slice line;

        while (lines.length > 0 && slice_split(&lines, '\n', &line)) {
                _cleanup_free_ char *text = slice_dup(slice_trim(line));
                const char *rest;
                int kind;

                if (!text)
                        return -ENOMEM;
                kind = (int)strcspn(text, " \t");
                rest = text + kind + strspn(text + kind, " \t");
                if (!keyring || !str_starts_with(text, "deb") || strstr(text, "signed-by="))
                        (void)buffer_printf(to, "%s\n", text);
                else if (*rest == '[')
                        (void)buffer_printf(to, "%.*s [signed-by=%s %s\n", kind, text, keyring, rest + 1);
                else
                        (void)buffer_printf(to, "%.*s [signed-by=%s] %s\n", kind, text, keyring, rest);
        }
        return buffer_failed(to);
}

static bool is_field(Slice line, const char *name) {
        return line.length >= strlen(name) && strncasecmp(line.data, name, strlen(name)) == 0;
}

/* The other form of sources has paragraphs of fields ("deb822"), and a file name that ends with .sources. */
static bool has_field(Slice text, const char *name) {
        Slice line;

        while (text.length > 0 && slice_split(&text, '\n', &line))
                if (is_field(line, name))
                        return true;
        return false;
}

static int add_signed_fields(Slice text, const char *keyring, Buffer *to) {
        bool adds = keyring && !has_field(text, "Signed-By:");
        Slice line;

        while (text.length > 0 && slice_split(&text, '\n', &line)) {
                if (adds && is_field(line, "Types:"))
                        (void)buffer_printf(to, "Signed-By: %s\n", keyring);
                (void)buffer_printf(to, "%.*s\n", (int)line.length, line.data);
        }
        return buffer_failed(to);
}

typedef struct Source {
        unsigned line;
        Slice text, key, key_id, key_server, filename;
        bool appends; /* to what the file has */
} Source;

/* A key that is named by its ID needs the network and gpg, so it is fetched just before the packages. */
static int plan_key(Planner *planner, const Source *source, const char *keyring) {
        const Slice words[] = {source->key_id, source->key_server, slice_from(keyring)};
        _cleanup_buffer_ Buffer commands = BUFFER_INIT;
        _cleanup_free_ char *what = NULL;

        if (source->key.length > 0)
                return planner_add_file(planner, source->line, keyring, str_printf("%s\n", source->key.data));
        (void)shell_add_call("add_key", words, ARRAY_SIZE(words), &commands);
        what = str_printf("fetch the key %s from %s", source->key_id.data, source->key_server.data);
        return what ? planner_add_late_text(planner, LATE_SOURCES, source->line, what,
                                            buffer_steal_string(&commands, NULL))
                    : -ENOMEM;
}

/* A file that the source names itself may be another's, too, so it keeps its lines unless append is false. */
static int read_source(Planner *planner, const ConfigEntry *entry, Source *source) {
        const ConfigNode *map = entry->value;
        Error *error = planner->error;

        *source = (Source){.line = entry->line,
                           .text = {"", 0},
                           .key_server = slice_from(KEY_SERVER),
                           .filename = slice_from(entry->written ?: "cloud_config_sources.list"),
                           .appends = !entry->name || config_peek(map, "filename")};
        if (map->kind != CONFIG_MAP)
                return error_set(error, -EINVAL, "line %u: a source of apt needs keys and values, as {source: deb …}",
                                 entry->line);
        if (value_text(map, "source", &source->text, error) < 0 || value_text(map, "key", &source->key, error) < 0 ||
            value_text(map, "keyid", &source->key_id, error) < 0 ||
            value_text(map, "keyserver", &source->key_server, error) < 0 ||
            value_text(map, "filename", &source->filename, error) < 0 ||
            value_bool(map, "append", &source->appends, error) < 0)
                return -EINVAL;
        source->text = slice_trim(source->text);
        if (source->text.length > 0 && !has_field(source->text, "Types:") && !has_field(source->text, "deb") &&
            source->text.data[0] != '#')
                return error_set(error, -EINVAL, "line %u: %.*s is %s; write a line \"deb URL DIST COMPONENT\"",
                                 entry->line, (int)min_of(source->text.length, (size_t)100), source->text.data,
                                 memchr(source->text.data, ' ', source->text.length) ? "not a source" : "for Ubuntu");
        return 0;
}

/* The file's path without its ending. The caller frees. */
static char *source_stem(Slice filename) {
        static const char *const endings[] = {".list", ".sources"};
        _cleanup_free_ char *path = str_printf("%s%s", filename.data[0] == '/' ? "" : SOURCES "/", filename.data);

        for (size_t i = 0; path && i < ARRAY_SIZE(endings); i++)
                if (str_ends_with(path, endings[i]))
                        path[strlen(path) - strlen(endings[i])] = '\0';
        return path ? path_clean(slice_from(path)) : NULL;
}

/* Sources that share a file have a key each. A key without a source is meant for sources that are written elsewhere. */
static char *keyring_of(const ConfigEntry *entry, const Source *source, const char *stem, size_t number) {
        const char *folder = source->text.length > 0 ? KEYRINGS : TRUSTED, *name = strrchr(stem, '/') + 1;

        if (entry->name && !config_peek(entry->value, "filename"))
                return str_printf("%s/%s.asc", folder, name);
        return str_printf("%s/%s-%zu.asc", folder, name, number);
}

static int plan_source_file(Planner *planner, const Source *source, const char *stem, const char *keyring, Slice text) {
        bool fields = has_field(text, "Types:");
        _cleanup_buffer_ Buffer whole = BUFFER_INIT;
        Step step = {.kind = source->appends ? STEP_APPEND : STEP_FILE,
                     .line = source->line,
                     .mode = source->appends ? PLAN_MODE_KEEP : 0644,
                     .unless_there = true,
                     .path = str_printf("%s.%s", stem, fields ? "sources" : "list")};
        int r;

        if (fields && source->appends)
                (void)buffer_append_byte(&whole, '\n');
        r = (fields ? add_signed_fields : add_signed)(text, keyring, &whole);
        step.text = buffer_steal_string(&whole, &step.text_length);
        return planner_add(planner, step, r >= 0 && step.path && step.text);
}

static int plan_source(Planner *planner, const ConfigEntry *entry, size_t number) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        _cleanup_free_ char *stem = NULL, *keyring = NULL;
        Source source;
        int r = read_source(planner, entry, &source);

        if (r < 0)
                return r;
        stem = source_stem(source.filename);
        r = stem ? planner_check_name(planner, entry->line, "source", slice_from(strrchr(stem, '/') + 1)) : -ENOMEM;
        if (r < 0)
                return r;
        if (source.key.length > 0 || source.key_id.length > 0) {
                keyring = keyring_of(entry, &source, stem, number);
                if (!keyring)
                        return -ENOMEM;
        }
        r = replace_names(planner, entry->line, source.text, keyring, &text);
        if (r < 0)
                return r;
        r = keyring ? plan_key(planner, &source, keyring) : 0;
        if (r < 0 || source.text.length == 0)
                return r;
        return plan_source_file(planner, &source, stem, keyring, buffer_slice(&text));
}

/* The mapping that has a setting: apt, or the top for its older name there. */
typedef struct Setting {
        const ConfigNode *map;
        const char *name;
} Setting;

static Setting find_setting(const Planner *planner, const char *name, const char *old_name) {
        const ConfigNode *apt = config_child(planner->root, "apt");

        return config_peek(apt, name) ? (Setting){apt, name} : (Setting){planner->root, old_name};
}

/* A mapping of names, or a list. */
static int plan_sources(Planner *planner) {
        const Setting setting = find_setting(planner, "sources", "apt_sources");
        const ConfigEntry *entry = config_entry(setting.map, setting.name);

        if (!entry || config_is_null(entry->value))
                return 0;
        if (entry->value->kind == CONFIG_SCALAR)
                return value_refuse(entry, "names with a source below each", planner->error);
        for (size_t i = 0; i < entry->value->length; i++) {
                const ConfigEntry *one = &entry->value->entries[i];
                int r = one->hidden ? 0 : plan_source(planner, one, i + 1);

                config_use(one);
                r = planner_tolerate_item(planner, r, one->value, NULL);
                if (r < 0)
                        return r;
        }
        return 0;
}

/* Answers to the questions that packages ask when they are installed. */
static int plan_debconf(Planner *planner) {
        const ConfigEntry *entry = config_entry(config_child(planner->root, "apt"), "debconf_selections");
        _cleanup_buffer_ Buffer commands = BUFFER_INIT;

        if (!entry || config_is_null(entry->value))
                return 0;
        if (entry->value->kind != CONFIG_MAP)
                return value_refuse(entry, "names with a text of answers each", planner->error);
        for (size_t i = 0; i < entry->value->length; i++) {
                Slice answers = config_string(entry->value, entry->value->entries[i].name);

                if (answers.length > 0)
                        (void)shell_add_call("set_debconf", &answers, 1, &commands);
        }
        return planner_add_late_text(planner, LATE_SOURCES, entry->line, "set the answers of debconf",
                                     buffer_steal_string(&commands, NULL));
}

static int plan_conf(Planner *planner) {
        static const char *const proxies[][3] = {{"proxy", "apt_proxy", "http"},
                                                 {"http_proxy", "apt_http_proxy", "http"},
                                                 {"https_proxy", "apt_https_proxy", "https"},
                                                 {"ftp_proxy", "apt_ftp_proxy", "ftp"}};
        const ConfigEntry *apt = config_entry(planner->root, "apt");
        Slice conf = config_string(apt ? apt->value : NULL, "conf");
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        for (size_t i = 0; i < ARRAY_SIZE(proxies); i++) {
                const Setting setting = find_setting(planner, proxies[i][0], proxies[i][1]);
                Slice proxy = config_string(setting.map, setting.name);

                if (strpbrk(proxy.data, "\"\n"))
                        return error_set(planner->error, -EINVAL, "line %u: %s of apt is not a URL",
                                         config_peek(setting.map, setting.name)->line, setting.name);
                if (proxy.length > 0)
                        (void)buffer_printf(&text, "Acquire::%s::Proxy \"%s\";\n", proxies[i][2], proxy.data);
        }
        if (conf.length > 0)
                (void)buffer_printf(&text, "%s\n", conf.data);
        return buffer_length(&text) == 0
                       ? buffer_failed(&text)
                       : planner_add_file(planner, apt ? apt->line : 0, "/etc/apt/apt.conf.d/90faering-boot",
                                          buffer_steal_string(&text, NULL));
}

/* Only a list that is written here has the mirrors in it. Without one they are reported, as is a list that may not be written. */
static int plan_list(Planner *planner) {
        const Setting setting = find_setting(planner, "sources_list", "apt_custom_sources_list");
        const Setting preserve = find_setting(planner, "preserve_sources_list", "apt_preserve_sources_list");
        const ConfigEntry *entry = config_peek(setting.map, setting.name);
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        bool preserved = false;
        Slice list;
        int r = value_bool(preserve.map, preserve.name, &preserved, planner->error);

        if (r < 0 || preserved)
                return r;
        list = config_string(setting.map, setting.name);
        if (list.length == 0)
                return 0;
        config_use(config_peek(setting.map, "primary"));
        config_use(config_peek(setting.map, "security"));
        r = replace_names(planner, entry->line, list, NULL, &text);
        if (r < 0)
                return r;
        return planner_add_file(planner, entry->line,
                                has_field(list, "Types:") ? SOURCES "/debian.sources" : "/etc/apt/sources.list",
                                buffer_steal_string(&text, NULL));
}

int plan_apt(Planner *planner) {
        static int (*const parts[])(Planner *) = {plan_conf, plan_list, plan_sources, plan_debconf};
        const ConfigEntry *entry = config_entry(planner->root, "apt");

        if (entry && !config_is_null(entry->value) && entry->value->kind != CONFIG_MAP)
                return value_refuse(entry, "keys and values, as {sources: …}", planner->error);
        for (size_t i = 0; i < ARRAY_SIZE(parts); i++) {
                int r = planner_tolerate(planner, parts[i](planner), NULL);

                if (r < 0)
                        return r;
        }
        return 0;
}

Slice apt_first_mirror(Slice sources) {
        Slice line, word;

        while (sources.length > 0 && slice_split(&sources, '\n', &line)) {
                line = slice_trim(line);
                if (!slice_split(&line, ' ', &word) ||
                    (!slice_equals(word, slice_from("deb")) && !slice_equals(word, slice_from("URIs:"))))
                        continue;
                while (line.length > 0 && slice_split(&line, ' ', &word))
                        if (memmem(word.data, word.length, ":/", 2))
                                return word;
        }
        return (Slice){"", 0};
}
