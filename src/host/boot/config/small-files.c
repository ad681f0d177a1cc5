/* Sections that make one file each: hostname, manage_etc_hosts, coreos.oem, coreos.flannel, and /etc/environment. */
#include <errno.h>

#include "host/boot/config/keys.h"
#include "host/boot/config/once.h"
#include "host/boot/config/values.h"

const ConfigKey oem_keys[] = {
        {"id", .type = KEY_STRING},       {"name", .type = KEY_STRING},           {"version_id", .type = KEY_STRING},
        {"home_url", .type = KEY_STRING}, {"bug_report_url", .type = KEY_STRING}, {0},
};

#define HOSTNAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._"

enum { HOSTNAME_MAX = 64 };

static bool hostname_is_valid(Slice name) {
        if (name.length > HOSTNAME_MAX || name.data[0] == '-' || name.data[0] == '.')
                return false;
        for (size_t i = 0; i < name.length; i++)
                if (!strchr(HOSTNAME_CHARACTERS, name.data[i]) ||
                    !name.data[i])
                        return false;
        return true;
}

/* Another part of the user-data has named the machine. */
static bool is_named(const BootPlan *plan) {
        for (size_t i = 0; i < plan->length; i++)
                if (plan->steps[i].kind == STEP_HOSTNAME)
                        return true;
        return false;
}

/* The part before the first dot. */
static Slice short_name(Slice name) {
        const char *dot = name.length ? memchr(name.data, '.', name.length) : NULL;

        return dot ? (Slice){name.data, (size_t)(dot - name.data)} : name;
}

/* cloud-init gives a machine the short name, and the whole one to /etc/hosts; coreos-cloudinit takes what is written. */
static Slice name_of_config(const Planner *planner, bool prefers_whole) {
        Slice name = config_string(planner->root, "hostname"), whole = config_string(planner->root, "fqdn");

        if (name.length > 0 && whole.length > 0)
                return prefers_whole ? whole : name;
        if (name.length == 0)
                name = whole;
        return planner->cloud_init && !prefers_whole ? short_name(name) : name;
}

/* Clouds have names that are longer than a host's can be: Google's has the zone and the project in it. */
static Slice name_of_metadata(const Planner *planner) {
        const Metadata *metadata = planner->facts->metadata;
        Slice name = metadata && metadata->hostname ? slice_from(metadata->hostname) : (Slice){"", 0};

        return name.length > HOSTNAME_MAX ? short_name(name) : name;
}

int plan_hostname(Planner *planner) {
        const ConfigEntry *entry = config_peek(planner->root, "hostname") ?: config_peek(planner->root, "fqdn");
        Step step = {.kind = STEP_HOSTNAME, .line = entry ? entry->line : 0};
        bool preserves = false, prefers_whole = false;
        int r = value_bool(planner->root, "prefer_fqdn_over_hostname", &prefers_whole, planner->error);
        Slice name = name_of_config(planner, prefers_whole), other = name_of_metadata(planner);

        if (r >= 0)
                r = value_bool(planner->root, "preserve_hostname", &preserves, planner->error);
        if (r < 0 || preserves)
                return r;
        if (name.length == 0 && !is_named(planner->plan))
                name = other;
        if (name.length == 0)
                return 0;
        if (!hostname_is_valid(name))
                return error_set(planner->error, -EINVAL,
                                 "line %u: hostname \"%.*s\" cannot be a host name: letters, digits, '-' and '.', at "
                                 "most %d",
                                 step.line, (int)min_of(name.length, (size_t)128), name.data, HOSTNAME_MAX);
        if (entry && other.length > 0 && !slice_equals(name, other))
                r = planner_warn(planner, "line %u: using hostname %.*s instead of %.*s from the meta-data", entry->line,
                                 (int)name.length, name.data, (int)other.length, other.data);
        if (!entry && planner->cloud_init && !prefers_whole && short_name(name).length < name.length)
                r = planner_warn(planner, "using the whole hostname %.*s from the meta-data, where cloud-init would use its "
                                          "first part; hostname: chooses another", (int)name.length, name.data);
        if (r < 0)
                return r;
        step.text = slice_dup(name);
        step.text_length = name.length;
        return planner_add(planner, step, step.text);
}

/* ---- /etc/hosts ---- */

static const char *planned_hostname(const Planner *planner) {
        const char *name = planner->facts->hostname;

        for (size_t i = 0; i < planner->plan->length; i++)
                if (planner->plan->steps[i].kind == STEP_HOSTNAME && !once_is_done(&planner->plan->steps[i]))
                        name = planner->plan->steps[i].text;
        return name;
}

static bool is_own_line(Slice line) {
        static const char address[] = "127.0.1.1";

        return line.length > strlen(address) && memcmp(line.data, address, strlen(address)) == 0 &&
               (line.data[strlen(address)] == ' ' || line.data[strlen(address)] == '\t');
}

/* The machine's names stand behind 127.0.1.1, as Debian has it; all other lines stay. */
static int merge_hosts(Planner *planner, unsigned line) {
        static const char usual[] = "127.0.0.1 localhost\n::1 localhost ip6-localhost ip6-loopback\n"
                                    "ff02::1 ip6-allnodes\nff02::2 ip6-allrouters\n";
        const char *name = planned_hostname(planner);
        Slice whole = config_string(planner->root, "fqdn"), rest = planner->facts->hosts, one;
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        if (whole.length == 0)
                whole = config_string(planner->root, "hostname");
        if (!memchr(whole.data, '.', whole.length) && planner->facts->metadata && planner->facts->metadata->hostname &&
            slice_equals(short_name(slice_from(planner->facts->metadata->hostname)), slice_from(name)))
                whole = slice_from(planner->facts->metadata->hostname);
        if (whole.data[strspn(whole.data, HOSTNAME_CHARACTERS)])
                return error_set(planner->error, -EINVAL, "line %u: /etc/hosts cannot have the name \"%.128s\"", line, whole.data);
        (void)buffer_append_string(&text, "127.0.1.1 ");
        if (whole.length > 0 && !slice_equals(whole, slice_from(name)))
                (void)buffer_printf(&text, "%s ", whole.data);
        (void)buffer_append_string(&text, name);
        if (strchr(name, '.')) /* the short one, too */
                (void)buffer_printf(&text, " %.*s", (int)strcspn(name, "."), name);
        (void)buffer_append_byte(&text, '\n');
        if (!rest.data)
                (void)buffer_append_string(&text, usual);
        while (rest.data && slice_split(&rest, '\n', &one))
                if (!is_own_line(one) && (one.length > 0 || rest.data)) {
                        (void)buffer_append(&text, one.data, one.length);
                        (void)buffer_append_byte(&text, '\n');
                }
        return planner_add_file(planner, line, "/etc/hosts", buffer_steal_string(&text, NULL));
}

int plan_etc_hosts(Planner *planner) {
        const ConfigEntry *entry = config_peek(planner->root, "manage_etc_hosts");
        Slice value = config_string(planner->root, "manage_etc_hosts");
        bool is_localhost = slice_equals(value, slice_from("localhost")), is_bool, on = false;

        if (value.length == 0)
                return 0;
        if (is_localhost && !planner->cloud_init)
                return planner_add_file(planner, entry->line, "/etc/hosts",
                                        str_printf("127.0.0.1 %s\n", planned_hostname(planner)));
        is_bool = value_is_bool(entry->value, &on);
        if (is_localhost || slice_equals(value, slice_from("template")) || on)
                return merge_hosts(planner, entry->line);
        if (is_bool)
                return 0;
        return error_set(planner->error, -EINVAL, "line %u: manage_etc_hosts must be true, false or localhost, not \"%s\"",
                         entry->line, value.data);
}

/* As Go's %q does for printable text. */
static void append_quoted(Buffer *text, const char *key, Slice value) {
        (void)buffer_printf(text, "%s=\"", key);
        for (size_t i = 0; i < value.length; i++) {
                if (value.data[i] == '\n') {
                        (void)buffer_append_string(text, "\\n");
                        continue;
                }
                if (value.data[i] == '"' || value.data[i] == '\\')
                        (void)buffer_append_byte(text, '\\');
                (void)buffer_append_byte(text, value.data[i]);
        }
        (void)buffer_append_string(text, "\"\n");
}

int plan_oem(Planner *planner) {
        const ConfigNode *coreos = config_child(planner->root, "coreos");
        const ConfigEntry *entry = config_entry(coreos, "oem");
        const ConfigNode *oem = config_child(coreos, "oem");
        Slice id = config_string(oem, "id");
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        if (id.length == 0)
                return 0;
        (void)buffer_printf(&text, "ID=%s\nVERSION_ID=%s\n", id.data, config_string(oem, "version_id").data);
        append_quoted(&text, "NAME", config_string(oem, "name"));
        append_quoted(&text, "HOME_URL", config_string(oem, "home_url"));
        append_quoted(&text, "BUG_REPORT_URL", config_string(oem, "bug_report_url"));
        return planner_add_file(planner, entry->line, "/etc/oem-release", buffer_steal_string(&text, NULL));
}

int plan_flannel(Planner *planner) {
        const ConfigNode *coreos = config_child(planner->root, "coreos");
        const ConfigEntry *entry = config_entry(coreos, "flannel");
        _cleanup_string_list_ StringList variables = {0};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        int r;

        if (!entry)
                return 0;
        r = config_variables(flannel_keys, entry->value, &variables);
        if (r < 0 || variables.length == 0)
                return r;
        for (size_t i = 0; i < variables.length; i++)
                (void)buffer_printf(&text, "%s%s", i ? "\n" : "", variables.items[i]);
        return planner_add_file(planner, entry->line, "/run/flannel/options.env", buffer_steal_string(&text, NULL));
}

/* ---- /etc/environment ---- */

#define ENVIRONMENT_PATH "/etc/environment"

/* Of the addresses that are known, the one this line sets; ADDRESSES_COUNT: none. */
static Address address_of_line(const Addresses *addresses, Slice line) {
        for (Address one = 0; one < ADDRESSES_COUNT; one++) {
                size_t length = strlen(address_variable(one));

                if (addresses->values[one] && line.length > length && line.data[length] == '=' &&
                    memcmp(line.data, address_variable(one), length) == 0)
                        return one;
        }
        return ADDRESSES_COUNT;
}

static void merge_line(const Addresses *addresses, Slice line, unsigned *set, Buffer *text) {
        Address address = address_of_line(addresses, line);

        if (address == ADDRESSES_COUNT) {
                (void)buffer_append(text, line.data, line.length);
        } else {
                *set |= 1U << address;
                (void)buffer_printf(text, "%s=%s", address_variable(address), addresses->values[address]);
        }
        (void)buffer_append_byte(text, '\n');
}

static void merge_lines(const Addresses *addresses, Slice before, Buffer *text) {
        static const Address sorted[] = {ADDRESS_PRIVATE_IPV4, ADDRESS_PRIVATE_IPV6, ADDRESS_PUBLIC_IPV4,
                                         ADDRESS_PUBLIC_IPV6};
        unsigned set = 0;

        while (before.length > 0) {
                const char *end = memchr(before.data, '\n', before.length);
                size_t length = end ? (size_t)(end - before.data) : before.length;

                merge_line(addresses, (Slice){before.data, length}, &set, text);
                before.data += length + (end ? 1 : 0);
                before.length -= length + (end ? 1 : 0);
        }
        for (size_t i = 0; i < ARRAY_SIZE(sorted); i++)
                if (addresses->values[sorted[i]] && !(set & 1U << sorted[i]))
                        (void)buffer_printf(text, "%s=%s\n", address_variable(sorted[i]), addresses->values[sorted[i]]);
}

static bool is_written_already(const BootPlan *plan, const char *path) {
        for (size_t i = 0; i < plan->length; i++)
                if (plan->steps[i].path && str_equals(plan->steps[i].path, path))
                        return true;
        return false;
}

/* The addresses stay known to units and to later runs. Other lines keep their place; a cloud-config that writes the
 * file itself has the last word. */
int plan_environment_file(Planner *planner) {
        Addresses saved = planner->facts->addresses; /* borrows the texts */
        const Addresses *addresses = &saved;
        Slice before = planner->facts->environment_file;
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        bool any = false;

        for (Address one = 0; one < ADDRESSES_COUNT; one++) {
                if (metadata_only_infers(planner->facts->metadata, one, saved.values[one]))
                        saved.values[one] = NULL;
                any = any || addresses->values[one];
        }
        if (!any || is_written_already(planner->plan, ENVIRONMENT_PATH))
                return 0;
        if (before.data)
                merge_lines(addresses, before, &text);
        else
                merge_lines(addresses, (Slice){"", 0}, &text);
        if (buffer_failed(&text) < 0)
                return -ENOMEM;
        if (before.data && slice_equals(before, buffer_slice(&text)))
                return 0;
        return planner_add_file(planner, 0, ENVIRONMENT_PATH, buffer_steal_string(&text, NULL));
}
