/*
 * Reads the values of Together=, Port=, MachineName=, Files=, Needs=, NeedsPath=, Once=, the keys about copies, and those of
 * network-keys.h. The API refuses a unit with an invalid one. An older release may have stored it all the same, so the
 * fault is kept, and such a unit is placed nowhere.
 */

#include "fleet/unit/application-keys.h"

#include <errno.h>
#include <strings.h>

#include "base/size.h"
#include "fleet/unit/validate.h"
#include "units/file/value.h"

#define BLANKS " \t\n\v\f\r"
#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-"
#define TEMPLATE_EXAMPLE "unit@1.service"             /* a path is invalid while it has a specifier */
#define COPY_TIME_MAX (USEC_PER_SEC * 31557600 * 100) /* 100y */

static int add_word(StringList *list, const char *word, Error *error) {
        if (list->length == UNIT_WORDS_MAX)
                return error_set(error, -EINVAL, "this key may have at most %d values", UNIT_WORDS_MAX);
        return string_list_contains(list, word) ? 0 : string_list_add(list, word);
}

static int read_group(const char *word, UnitRequirements *to, Error *error) {
        return add_word(&to->together, word, error);
}

int unit_host_name_check(const char *word, Error *error) {
        if (!*word || word[strspn(word, NAME_CHARACTERS)])
                return error_set(error, -EINVAL, "expected a host name of letters, digits and \"_.-\"");
        return 0;
}

static int read_machine_name(const char *word, UnitRequirements *to, Error *error) {
        return unit_host_name_check(word, error) ?: add_word(&to->machine_names, word, error);
}

static int read_files(const char *word, UnitRequirements *to, Error *error) {
        size_t name = strspn(word, NAME_CHARACTERS);
        size_t version = word[name] == '@' ? strspn(word + name + 1, NAME_CHARACTERS) : 0;

        if (name == 0 || name > FILES_NAME_MAX || version == 0 || version > FILES_NAME_MAX || word[name + 1 + version])
                return error_set(error, -EINVAL, "expected NAME@VERSION, each of 1 to %d letters, digits and \"_.-\"",
                                 FILES_NAME_MAX);
        return add_word(&to->files, word, error);
}

static int read_port(const char *word, UnitRequirements *to, Error *error) {
        UnitPort port, *larger;

        if (unit_port_parse(word, &port, error) < 0)
                return -EINVAL;
        if (to->n_ports == UNIT_PORTS_MAX)
                return error_set(error, -EINVAL, "this key may have at most %d values; use ranges", UNIT_PORTS_MAX);
        larger = reallocarray(to->ports, to->n_ports + 1, sizeof(*larger));
        if (!larger)
                return -ENOMEM;
        to->ports = larger;
        larger[to->n_ports++] = port;
        return 0;
}

static int read_need(const char *line, UnitRequirements *to, Error *error) {
        size_t length = strcspn(line, BLANKS);
        const char *word = line + length + strspn(line + length, BLANKS);
        NeedKind kind = !*word ? NEED_STARTED : str_equals(word, "healthy") ? NEED_HEALTHY : NEED_DONE;
        _cleanup_free_ char *name = slice_dup((Slice){line, length});
        UnitNeed *larger;
        int r;

        if (kind == NEED_DONE && !str_equals(word, "done"))
                return error_set(error, -EINVAL, "expected one unit, optionally followed by \"healthy\" or \"done\"");
        r = name ? unit_validate_name(name, error) : -ENOMEM;
        if (r < 0)
                return r;
        if (to->n_needs == UNIT_WORDS_MAX)
                return error_set(error, -EINVAL, "this key may have at most %d values", UNIT_WORDS_MAX);
        larger = reallocarray(to->needs, to->n_needs + 1, sizeof(*larger));
        if (!larger)
                return -ENOMEM;
        to->needs = larger;
        larger[to->n_needs++] = (UnitNeed){take_ptr(name), kind};
        return 0;
}

static int read_path(const char *line, UnitRequirements *to, Error *error) {
        const bool may_be_empty = str_ends_with(line, PATH_OR_EMPTY);
        _cleanup_free_ char *path = strndup(line, strlen(line) - (may_be_empty ? strlen(PATH_OR_EMPTY) : 0));

        if (!path)
                return -ENOMEM;
        if (!volume_is_path(path))
                return error_set(error, -EINVAL, "expected one absolute path, without quotes");
        volume_name_normalize(path);
        if (volume_name_check(path, error) < 0)
                return -EINVAL;
        if (may_be_empty && string_list_add(&to->empty_paths, path) < 0)
                return -ENOMEM;
        return add_word(&to->paths, path, error);
}

static int read_switch(const char *line, bool *ret, Error *error) {
        static const char *const words[] = {"true", "false", "yes", "no", "1", "0", "on", "off", "t", "f"};

        for (size_t i = 0; i < ARRAY_SIZE(words); i++)
                if (strcasecmp(line, words[i]) == 0) {
                        *ret = i % 2 == 0;
                        return 0;
                }
        return error_set(error, -EINVAL, "expected true or false");
}

static int read_once(const char *line, UnitRequirements *to, Error *error) {
        return read_switch(line, &to->once, error);
}

static int read_store(const char *line, UnitRequirements *to, Error *error) {
        return read_switch(line, &to->uses_store, error);
}

static int read_same_data(const char *line, UnitRequirements *to, Error *error) {
        return read_switch(line, &to->has_same_data, error);
}

int unit_copy_time_parse(UnitCopyTime which, const char *text, Usec *ret, Error *error) {
        static const struct {
                Usec min, max;
                const char *expected;
        } limits[] = {
                [UNIT_COPY_EVERY] = {USEC_PER_SEC, COPY_TIME_MAX, "from 1s to 100y, such as 1h or 30min"},
                [UNIT_COPY_KEEP] = {USEC_PER_SEC, COPY_TIME_MAX, "from 1s to 100y, such as 7d"},
                [UNIT_COPY_PAUSE] = {100 * USEC_PER_MSEC, 600 * USEC_PER_SEC, "from 100ms to 10min, such as 10s"},
                [UNIT_RECOVER_AFTER] = {UNIT_RECOVER_AFTER_MIN, COPY_TIME_MAX, "from 20s to 100y, such as 5min"},
        };
        size_t length = strlen(text);
        Usec time;

        /* systemd reads a bare number as seconds, but CopyKeep=7 means days or copies to whoever writes it */
        if (length > 0 && strspn(text, "0123456789.") == length)
                return error_set(error, -EINVAL, "the unit is missing: expected a time %s", limits[which].expected);
        if (strchr(text, '\n') || value_parse_span((Slice){text, length}, &time) < 0 || time < limits[which].min ||
            time > limits[which].max)
                return error_set(error, -EINVAL, "expected a time %s", limits[which].expected);
        *ret = time;
        return 0;
}

static int read_copy_every(const char *line, UnitRequirements *to, Error *error) {
        return unit_copy_time_parse(UNIT_COPY_EVERY, line, &to->copying.every, error);
}

static int read_copy_keep(const char *line, UnitRequirements *to, Error *error) {
        return unit_copy_time_parse(UNIT_COPY_KEEP, line, &to->copying.keep, error);
}

static int read_copy_pause(const char *line, UnitRequirements *to, Error *error) {
        return unit_copy_time_parse(UNIT_COPY_PAUSE, line, &to->copying.pause, error);
}

static int read_recover_after(const char *line, UnitRequirements *to, Error *error) {
        to->networking.is_guarded = true;
        return unit_copy_time_parse(UNIT_RECOVER_AFTER, line, &to->copying.recover_after, error);
}

int unit_mirror_size_parse(const char *text, uint64_t *ret, Error *error) {
        const uint64_t step = (uint64_t)1 << 20;
        uint64_t size;

        if (size_parse(slice_from(text), &size) < 0 || size < UNIT_MIRROR_MIN || size > UNIT_MIRROR_MAX)
                return error_set(error, -EINVAL, "expected a size from 512M to 4T with its unit, such as 20G");
        *ret = (size + step - 1) / step * step;
        return 0;
}

static int read_mirror(const char *line, UnitRequirements *to, Error *error) {
        return unit_mirror_size_parse(line, &to->copying.mirror, error);
}

static int read_copy_to(const char *word, UnitRequirements *to, Error *error) {
        return unit_host_name_check(word, error) ?: add_word(&to->copying.to, word, error);
}

static int read_copy_before(const char *line, UnitRequirements *to, Error *error) {
        if (to->copying.before)
                return error_set(error, -EINVAL, "a unit has only one such command; join them with &&");
        to->copying.before = strdup(line);
        return to->copying.before ? 0 : -ENOMEM;
}

static int read_network(const char *line, UnitRequirements *to, Error *error) {
        return unit_networking_add_network(&to->networking, line, false, error);
}

static int read_internal_network(const char *line, UnitRequirements *to, Error *error) {
        return unit_networking_add_network(&to->networking, line, true, error);
}

static int read_publish(const char *line, UnitRequirements *to, Error *error) {
        return unit_networking_add_published(&to->networking, line, error);
}

static int read_redirect(const char *line, UnitRequirements *to, Error *error) {
        return unit_networking_add_redirect(&to->networking, line, error);
}

static int read_role(const char *line, UnitRequirements *to, Error *error) {
        return unit_networking_add_role(&to->networking, line, error);
}

static int read_status_role(const char *word, UnitRequirements *to, Error *error) {
        return unit_networking_add_status_role(&to->networking, word, error);
}

typedef struct ApplicationKey {
        const char *name;
        int (*read)(const char *value, UnitRequirements *to, Error *error);
        bool words; /* a line may have several values */
} ApplicationKey;

static const ApplicationKey keys[] = {
        {"Together", read_group, true},
        {"Port", read_port, true},
        {"MachineName", read_machine_name, true},
        {"Files", read_files, true},
        {"Needs", read_need, false},
        {"NeedsPath", read_path, false},
        {"Once", read_once, false},
        {"Store", read_store, false},
        {"SameData", read_same_data, false},
        {"CopyEvery", read_copy_every, false},
        {"CopyKeep", read_copy_keep, false},
        {"CopyPause", read_copy_pause, false},
        {"CopyTo", read_copy_to, true},
        {"CopyBefore", read_copy_before, false},
        {"RecoverAfter", read_recover_after, false},
        {"Mirror", read_mirror, false},
        {"Network", read_network, false},
        {"InternalNetwork", read_internal_network, false},
        {"Publish", read_publish, false},
        {"Redirect", read_redirect, false},
        {"Role", read_role, false},
        {"StatusRole", read_status_role, true},
};

static const ApplicationKey *find_key(const char *name) {
        for (size_t i = 0; i < ARRAY_SIZE(keys); i++)
                if (str_equals(name, keys[i].name))
                        return &keys[i];
        return NULL;
}

bool application_key_is_known(const char *key) {
        return find_key(key);
}

int application_key_read(const char *name, const char *value, UnitRequirements *requirements) {
        const ApplicationKey *key = find_key(name);
        const char *at = value + strspn(value, BLANKS);

        do {
                _cleanup_free_ char *word = slice_dup((Slice){at, key->words ? strcspn(at, BLANKS) : strlen(at)});
                Error error = ERROR_NONE;
                int r;

                if (!word)
                        return -ENOMEM;
                r = *word ? key->read(word, requirements, &error) : error_set(&error, -EINVAL, "the value is missing");
                if (r == -ENOMEM)
                        return r;
                if (r < 0) {
                        requirements->fault =
                                requirements->fault ?: str_printf("%s=%.200s: %s", name, word, error.text);
                        return requirements->fault ? 0 : -ENOMEM;
                }
                at += strlen(word);
                at += strspn(at, BLANKS);
        } while (*at);
        return 0;
}

const char *unit_copy_key(const UnitCopying *copying) {
        if (copying->every > 0)
                return "CopyEvery=";
        if (copying->keep > 0)
                return "CopyKeep=";
        if (copying->pause > 0)
                return "CopyPause=";
        if (copying->to.length > 0)
                return "CopyTo=";
        return copying->before ? "CopyBefore=" : NULL;
}

const char *unit_network_key(const UnitRequirements *requirements) {
        if (requirements->networking.n_networks > 0)
                return requirements->networking.networks[0].internal ? "InternalNetwork=" : "Network=";
        if (requirements->networking.n_published > 0)
                return requirements->networking.published[0].redirect ? "Redirect=" : "Publish=";
        return NULL;
}

const char *unit_application_key(const UnitRequirements *requirements) {
        if (requirements->copying.recover_after > 0)
                return "RecoverAfter=";
        if (requirements->copying.mirror > 0)
                return "Mirror=";
        if (requirements->uses_store)
                return "Store=";
        if (unit_network_key(requirements))
                return unit_network_key(requirements);
        if (requirements->together.length > 0)
                return "Together=";
        if (requirements->n_ports > 0)
                return "Port=";
        if (requirements->machine_names.length > 0)
                return "MachineName=";
        if (requirements->files.length > 0)
                return "Files=";
        if (requirements->n_needs > 0)
                return "Needs=";
        if (requirements->paths.length > 0)
                return "NeedsPath=";
        if (requirements->once)
                return "Once=";
        if (requirements->has_same_data)
                return "SameData=";
        if (unit_copy_key(&requirements->copying))
                return unit_copy_key(&requirements->copying);
        if (requirements->health_check && str_starts_with(requirements->health_check, "container:"))
                return "HealthCheck=container:";
        return requirements->fault ? "an invalid key" : NULL;
}

const char *unit_new_form(const UnitRequirements *requirements) {
        if (requirements->uses_store && !unit_networking_passes_through(&requirements->networking))
                return "Store=";
        return unit_networking_new_form(&requirements->networking);
}

const char *unit_newest_key(const UnitRequirements *requirements) {
        if (requirements->copying.mirror > 0)
                return "Mirror=";
        if (requirements->has_same_data)
                return "SameData=";
        for (size_t i = 0; i < requirements->networking.n_roles; i++)
                if (requirements->networking.roles[i].is_for_status)
                        return "StatusRole=";
        return NULL;
}

bool unit_needs_new_agent(const UnitRequirements *requirements) {
        return requirements->copying.recover_after > 0 || requirements->uses_store;
}

int unit_text_requirements(Slice text, UnitRequirements *ret) {
        _cleanup_unitfile_ UnitFile file = {0};
        int r;

        if (text.length == 0 || !memmem(text.data, text.length, "X-Fleet", strlen("X-Fleet")))
                return 0;
        r = unitfile_parse(&file, text, NULL, NULL);
        if (r < 0)
                return r == -ENOMEM ? r : 0;
        return unit_requirements_read(&file, TEMPLATE_EXAMPLE, ret);
}

int unit_text_has_application_keys(Slice text) {
        _cleanup_unit_requirements_ UnitRequirements requirements = {0};
        const int r = unit_text_requirements(text, &requirements);

        return r < 0 ? r : unit_application_key(&requirements) != NULL;
}

bool machine_names_admit(const StringList *names, const char *hostname) {
        for (size_t i = 0; i < names->length; i++) {
                const char *name = names->items[i];
                size_t length = strcspn(name, ".");

                /* two domains must be the same, but either side may leave its own out */
                if (strcasecmp(name, hostname) == 0 ||
                    (length == strcspn(hostname, ".") && strncasecmp(name, hostname, length) == 0 &&
                     (!name[length] || !hostname[length])))
                        return true;
        }
        return names->length == 0;
}

const UnitPort *unit_colliding_port(const UnitRequirements *a, const UnitRequirements *b) {
        for (size_t i = 0; i < a->n_ports; i++)
                for (size_t k = 0; k < b->n_ports; k++)
                        if (unit_ports_collide(&a->ports[i], &b->ports[k]))
                                return &a->ports[i];
        return NULL;
}
