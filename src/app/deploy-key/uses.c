/*
 * Lists what a service takes from outside of itself. It reads the request that creates the container, and not the Compose
 * file, so it sees what the engine will do. A field of that request counts as a way to root unless this file knows better.
 */
#include <assert.h>
#include <errno.h>
#include <stdio.h>

#include "app/deploy-key/harmless.h"
#include "app/deploy-key/listing.h"
#include "base/app-keys.h"
#include "base/app-labels.h"
#include "base/array.h"
#include "base/json.h"
#include "base/text.h"
#include "base/unit-clients.h"

/* These concern only the container itself, or a function of their own reads them. */
#define OWN_FIELDS                                                                                                     \
        "AttachStderr AttachStdout Cmd Domainname Entrypoint Env ExposedPorts Healthcheck HostConfig Hostname Image "  \
        "Labels NetworkDisabled NetworkingConfig OpenStdin StopSignal StopTimeout Tty User WorkingDir"
#define OWN_HOST_FIELDS                                                                                                \
        "Binds CapAdd CapDrop CpuPeriod CpuQuota DnsOptions DnsSearch ExtraHosts GroupAdd Init IpcMode Memory "        \
        "MemoryReservation Mounts NanoCpus NetworkMode PidMode PidsLimit PortBindings SecurityOpt "                    \
        "ShmSize Sysctls Tmpfs Ulimits VolumesFrom"

#define DEFAULT_CAPABILITIES                                                                                           \
        "CAP_AUDIT_WRITE CAP_CHOWN CAP_DAC_OVERRIDE CAP_FOWNER CAP_FSETID CAP_KILL CAP_MKNOD CAP_NET_BIND_SERVICE "    \
        "CAP_NET_RAW CAP_SETFCAP CAP_SETGID CAP_SETPCAP CAP_SETUID CAP_SYS_CHROOT"

enum { CPU_PERIOD_DEFAULT = 100000, MILLI = 1000, NANO_PER_MILLI = 1000000 };

static const struct {
        const char *field, *key; /* a field that ends with * stands for all that begin so */
        UseFlags flags;
} host_fields[] = {
        {"Annotations", "annotations", USE_ROOT},
        {"Blkio*", "blkio_config", USE_GRANTED | USE_KEPT | USE_COPIABLE},
        {"CgroupParent", "cgroup_parent", USE_ROOT},
        {"CgroupnsMode", "cgroup", USE_ROOT},
        {"CpuShares", "cpu_shares", USE_GRANTED | USE_KEPT | USE_COPIABLE},
        {"CpusetCpus", "cpuset", USE_GRANTED | USE_KEPT | USE_COPIABLE},
        {"DeviceCgroupRules", "device_cgroup_rules", USE_ROOT},
        {"Devices", "devices", USE_ROOT},
        {"Dns", "dns", USE_GRANTED | USE_COPIABLE},
        {"Isolation", "isolation", USE_GRANTED | USE_COPIABLE},
        {"Links", "external_links", USE_GRANTED},
        {"LogConfig", "logging", USE_GRANTED | USE_COPIABLE},
        {"MaskedPaths", "security_opt", USE_ROOT},
        {"MemorySwap", "memswap_limit", USE_GRANTED | USE_KEPT | USE_COPIABLE},
        {"MemorySwappiness", "mem_swappiness", USE_GRANTED | USE_COPIABLE},
        {"OomKillDisable", "oom_kill_disable", USE_GRANTED},
        {"OomScoreAdj", "oom_score_adj", USE_GRANTED},
        {"Privileged", "privileged", USE_ROOT},
        {"ReadonlyPaths", "security_opt", USE_ROOT},
        {"ReadonlyRootfs", "read_only", USE_KEPT},
        {"Runtime", "runtime", USE_GRANTED | USE_COPIABLE},
        {"UTSMode", "uts", USE_ROOT},
        {"UsernsMode", "userns_mode", USE_GRANTED | USE_COPIABLE}, /* the engine has no user namespaces */
};

void uses_deinit(Uses *uses) {
        for (Use *use = uses->items; use && use < uses->items + uses->length; use++) {
                free(use->identity);
                free(use->phrase);
                free(use->entry);
                free(use->network);
                free(use->published);
        }
        free(uses->items);
        map_deinit(&uses->identities);
}

void uses_add(const UseListing *listing, UseFinding finding, const char *format, ...) {
        _cleanup_free_ char *detail = json_dumps(finding.detail, JSON_COMPACT | JSON_SORT_KEYS | JSON_ENCODE_ANY);
        _cleanup_buffer_ Buffer phrase = BUFFER_INIT;
        Uses *uses = listing->uses;
        va_list arguments;
        Use *use;

        va_start(arguments, format);
        (void)buffer_vprintf(&phrase, format, arguments);
        va_end(arguments);
        if (!buffer_string(&phrase) || (finding.detail && !detail) ||
            array_reserve(&uses->items, &uses->capacity, uses->length + 1) < 0) {
                uses->lacks_memory = true;
                return;
        }
        use = &uses->items[uses->length++];
        *use = (Use){.flags = finding.flags,
                     .identity = str_printf("%zu %s %s", buffer_length(&phrase), text_of(&phrase), detail ?: ""),
                     .phrase = strdup(text_of(&phrase)),
                     .key = finding.key,
                     .entry = strdup(finding.entry ?: ""),
                     .network = finding.network ? strdup(finding.network) : NULL,
                     .published = finding.published ? strdup(finding.published) : NULL};
        uses->lacks_memory |= !use->identity || !use->phrase || !use->entry || (finding.network && !use->network) ||
                              (finding.published && !use->published) ||
                              map_put(&uses->identities, slice_from(use->identity), use->identity, NULL) < 0;
}

/* ---- plain fields ---- */

static void add_field(const UseListing *listing, const char *field, const json_t *value) {
        UseFinding finding = {.flags = USE_ROOT, .detail = value};
        const json_t *item;
        size_t i;

        if (json_is_false(value) || (str_equals(field, "CgroupnsMode") && str_equals(json_as_text(value), "private")))
                return;
        for (i = 0; i < ARRAY_SIZE(host_fields); i++) {
                const size_t length = strcspn(host_fields[i].field, "*");

                if (strncmp(field, host_fields[i].field, length + !host_fields[i].field[length]) == 0)
                        finding = (UseFinding){host_fields[i].flags, host_fields[i].key, .detail = value};
        }
        if (str_equals(field, "OomScoreAdj") && json_integer_value(value) > 0)
                finding.flags |= USE_KEPT;
        if (value == json_object_get(listing->host, field) && harmless_field(field, listing->host))
                finding.flags &= ~(UseFlags)USE_GRANTED;
        if (!str_equals(field, "Devices")) {
                uses_add(listing, finding, "this setting of \"%s\"", finding.key ?: field);
                return;
        }
        json_array_foreach (value, i, item)
                uses_add(listing, (UseFinding){USE_ROOT, "devices", json_text(item, "PathOnHost"), .detail = item},
                         "the device %s", json_text(item, "PathOnHost"));
}

void uses_add_fields(const UseListing *listing, const json_t *object, const char *own) {
        const json_t *value;
        const char *field;

        json_object_foreach ((json_t *)object, field, value)
                if (!is_listed(own, slice_from(field)))
                        add_field(listing, field, value);
}

/* A limit can give more than the default, or less. */
static void add_kernel_settings(const UseListing *listing) {
        const json_t *value;
        const char *name;
        size_t i;

        json_array_foreach (json_object_get(listing->host, "Ulimits"), i, value) {
                const json_int_t soft = json_int(value, "Soft"), hard = json_int(value, "Hard");
                UseFinding finding = {USE_COPIABLE, "ulimits", json_text(value, "Name"), .detail = value};

                if (!harmless_ulimit(finding.entry, soft, hard))
                        finding.flags |= USE_GRANTED;
                if (hard >= 0)
                        finding.flags |= USE_KEPT;
                uses_add(listing, finding, "this setting of \"ulimits\" for %s", finding.entry);
        }
        json_object_foreach (json_object_get(listing->host, "Sysctls"), name, value)
                if (!harmless_sysctl(name, json_as_text(value)))
                        uses_add(listing, (UseFinding){USE_GRANTED, "sysctls", name, .detail = value},
                                 "this setting of \"sysctls\" for %s", name);
}

/* A deploy sets these itself, over what the file says. On a volume, the file could name another application. */
static bool is_set_by_deploy(const UseListing *listing, const char *label, const char *value) {
        if (str_equals(label, APPLICATION_LABEL))
                return str_equals(value, listing->version->name);
        return is_listed("com.docker.compose.project com.docker.compose.service com.docker.compose.oneoff "
                         "com.docker.compose.volume " APP_KEYS_LABEL,
                         slice_from(label));
}

/* Our programs act on some labels, and so do proxies that read docker.sock. */
bool uses_is_reserved_label(const char *name) {
        static const char *const reserved[] = {"faering.", "com.docker.", "traefik.", "caddy"};

        for (size_t i = 0; i < ARRAY_SIZE(reserved); i++)
                if (strncasecmp(name, reserved[i], strlen(reserved[i])) == 0)
                        return true;
        return false;
}

void uses_add_labels(const UseListing *listing, const json_t *labels, const char *key) {
        const json_t *value;
        const char *name;

        json_object_foreach ((json_t *)labels, name, value)
                if (uses_is_reserved_label(name) && !is_set_by_deploy(listing, name, json_as_text(value)))
                        uses_add(listing, (UseFinding){USE_GRANTED, key, name, .detail = value}, "this label %s", name);
}

static void add_privileges(const UseListing *listing) {
        const json_t *added = json_object_get(listing->host, "CapAdd"),
                     *dropped = json_object_get(listing->host, "CapDrop");
        const json_t *options = json_object_get(listing->host, "SecurityOpt");
        const json_t *exceptions = json_has_text(added, "ALL") ? dropped : NULL;
        Slice rest = slice_from(DEFAULT_CAPABILITIES), word;
        bool gains_none = false;

        for (size_t i = 0; i < json_array_size(added); i++)
                if (!is_listed(DEFAULT_CAPABILITIES, slice_from(json_item(added, i))))
                        uses_add(listing, (UseFinding){USE_ROOT, .key = "cap_add", .detail = exceptions},
                                 "the capability %s", json_item(added, i));
        while (slice_split(&rest, ' ', &word)) {
                char name[sizeof("CAP_NET_BIND_SERVICE")];

                (void)snprintf(name, sizeof(name), "%.*s", (int)word.length, word.data);
                if ((json_has_text(dropped, name) || json_has_text(dropped, "ALL")) && !json_has_text(added, name))
                        uses_add(listing, (UseFinding){USE_KEPT, .key = "cap_drop"}, "the drop of %s", name);
        }
        for (size_t i = 0; i < json_array_size(options); i++) {
                const char *text = json_item(options, i);
                const UseFinding finding = {USE_ROOT | USE_KEPT, "security_opt", text,
                                            .detail = json_array_get(options, i)};

                if (str_starts_with(text, "no-new-privileges"))
                        gains_none = !str_ends_with(text, "false");
                else if (!str_starts_with(text, "label")) /* the engine does not use SELinux */
                        uses_add(listing, finding, "this profile for %.*s", (int)strcspn(text, "=:"), text);
        }
        if (gains_none)
                uses_add(listing, (UseFinding){USE_KEPT, .key = "security_opt"}, "no-new-privileges");
}

/* Whoever shares a container's namespace or its mounts gets what that one has. */
void uses_add_sharing(const UseListing *listing, const char *key, const char *container) {
        uses_add(listing,
                 (UseFinding){is_named_after(listing->version->name, container, '.') ? USE_GRANTED : USE_ROOT,
                              .key = key},
                 "\"%s\" of the container %s", key, container);
}

static void add_namespace(const UseListing *listing, const char *field, const char *key) {
        const char *mode = json_text(listing->host, field);

        if (str_starts_with(mode, "container:"))
                uses_add_sharing(listing, key, mode + strlen("container:"));
        else if (*mode && !is_listed("none private shareable", slice_from(mode)))
                uses_add(listing, (UseFinding){USE_ROOT, .key = key}, "\"%s: %s\"", key, mode);
}

/* ---- the unit ---- */

static void add_container_name(const UseListing *listing, const char *name) {
        uses_add(listing, (UseFinding){USE_GRANTED, .key = "container_name"}, "the container name %s", name);
}

/* A unit of 0.3.0 does not have its container_name, but that is among the service's names. */
static void add_old_container_names(const UseListing *listing) {
        const Service *service = listing->service;
        const json_t *endpoint;
        const char *name;

        for (size_t i = 0; i < service->n_cluster; i++)
                for (size_t k = 0; k < service->cluster[i].names.length; k++)
                        add_container_name(listing, service->cluster[i].names.items[k]);
        json_object_foreach (json_object_get(json_object_get(listing->body, "NetworkingConfig"), "EndpointsConfig"),
                             name, endpoint)
                for (size_t k = 0; k < json_array_size(json_object_get(endpoint, "Aliases")); k++)
                        add_container_name(listing, json_item(json_object_get(endpoint, "Aliases"), k));
}

int uses_write_machines(const Service *service, Buffer *to) {
        _cleanup_string_list_ StringList machines = {0};
        Slice rest = slice_from(service->unit), line, key;

        while (slice_split(&rest, '\n', &line))
                if (str_starts_with(line.data, "Machine") && slice_split(&line, '=', &key) &&
                    string_list_add_slice(&machines, line) < 0)
                        return -ENOMEM;
        string_list_sort(&machines);
        for (size_t i = 0; i < machines.length; i++)
                text_list(to, machines.items[i]);
        return buffer_failed(to) ? -ENOMEM : 0;
}

static void add_unit(const UseListing *listing) {
        static const char name_key[] = "Environment=" UNIT_CLIENT_NAME_VARIABLE "=";
        _cleanup_buffer_ Buffer choice = BUFFER_INIT;
        Slice rest = slice_from(listing->service->unit), part;

        while (slice_split(&rest, '\n', &part)) {
                _cleanup_free_ char *line = slice_dup(part);

                if (!line)
                        listing->uses->lacks_memory = true;
                else if (str_starts_with(line, name_key))
                        add_container_name(listing, line + strlen(name_key));
                else if (str_starts_with(line, "CPU="))
                        listing->uses->amounts[AMOUNT_RESERVED_CPU] = (uint64_t)(strtod(line + 4, NULL) * MILLI + 0.5);
        }
        if (uses_write_machines(listing->service, &choice) < 0)
                listing->uses->lacks_memory = true;
        if (buffer_length(&choice) > 0)
                uses_add(listing, (UseFinding){USE_KEPT, .key = "x-faering", .entry = "machines"},
                         "the choice of machines (%s)", text_of(&choice));
        if (listing->service->is_global)
                uses_add(listing, (UseFinding){USE_GRANTED, .key = "deploy", .entry = "mode"},
                         "a place on each machine");
        if (listing->is_granted && listing->service->has_old_unit)
                add_old_container_names(listing);
}

static uint64_t limit_of(uint64_t value) {
        return value > 0 ? value : AMOUNT_UNLIMITED;
}

static void read_amounts(const json_t *body, uint64_t amounts[static AMOUNTS]) {
        const json_t *host = json_object_get(body, "HostConfig");
        const uint64_t quota = (uint64_t)json_int_up_to(host, "CpuQuota", INT64_MAX / MILLI);
        const uint64_t period = json_amount(host, "CpuPeriod") ?: CPU_PERIOD_DEFAULT;

        amounts[AMOUNT_MEMORY] = limit_of(json_amount(host, "Memory"));
        amounts[AMOUNT_CPU] =
                limit_of(quota > 0 ? quota * MILLI / period
                                   : (json_amount(host, "NanoCpus") + NANO_PER_MILLI / 2) / NANO_PER_MILLI);
        amounts[AMOUNT_PIDS] = limit_of(json_amount(host, "PidsLimit"));
        amounts[AMOUNT_RESERVED_MEMORY] = json_amount(host, "MemoryReservation");
        amounts[AMOUNT_LOG] = harmless_log_bytes(json_object_get(json_object_get(host, "LogConfig"), "Config"));
        amounts[AMOUNT_STOP] = json_int(body, "StopTimeout") < 0 ? AMOUNT_UNLIMITED : json_amount(body, "StopTimeout");
}

const Service *uses_find_service(const Version *version, const char *container) {
        const char *name, *end;

        if (!is_named_after(version->name, container, '.'))
                return NULL;
        name = container + strlen(version->name) + 1;
        end = strrchr(name, '.');
        return end ? map_get(&version->by_name, (Slice){name, (size_t)(end - name)}) : NULL;
}

UseListing uses_listing_of(KeyVersion version, const Service *service) {
        UseListing listing = {.version = version.version, .service = service, .containers = version.containers};

        listing.container = json_object_get(version.containers, service->name);
        listing.body = json_object_get(listing.container, "create");
        listing.host = json_object_get(listing.body, "HostConfig");
        assert(listing.host);
        return listing;
}

int uses_list(KeyVersion version, const Service *service, bool is_granted, Uses *uses) {
        UseListing listing = uses_listing_of(version, service);

        listing.is_granted = is_granted;
        listing.uses = uses;
        uses_add_mounts(&listing);
        uses_add_fields(&listing, listing.body, OWN_FIELDS);
        uses_add_fields(&listing, listing.host, OWN_HOST_FIELDS);
        uses_add_labels(&listing, json_object_get(listing.body, "Labels"), "labels");
        add_kernel_settings(&listing);
        add_privileges(&listing);
        add_namespace(&listing, "IpcMode", "ipc");
        add_namespace(&listing, "PidMode", "pid");
        uses_add_networks(&listing);
        uses_add_ports(&listing);
        add_unit(&listing);
        read_amounts(listing.body, uses->amounts);
        return uses->lacks_memory ? -ENOMEM : 0;
}
