#include "fleet/settings.h"

#include <errno.h>
#include <fcntl.h>
#include <ifaddrs.h>
#include <limits.h>
#include <net/if.h>
#include <stdio.h>
#include <unistd.h>

#include "base/duration.h"
#include "base/encode.h"
#include "base/help.h"
#include "base/random.h"
#include "base/version.h"
#include "base/vote-only.h"
#include "fleet/unit/resources.h"
#include "net/address.h"
#include "net/own-address.h"
#include "os/file.h"
#include "store/client/http-storeclient.h"

#define CONFIG_DEFAULT "/etc/fleet/fleet.conf"

enum { OPTIONS_COUNT = 48, CONFIG_LINE_MAX = 4096, AGENT_TTL_SEC_MIN = 2, LOGS_PORT_DEFAULT = 49154, CLOCK_DRIFT_MAX = 50 };

const TlsFlagNames fleet_store_tls_names = {"etcd_certfile", "etcd_keyfile", "etcd_cafile"};

static const Option *fleet_options(FleetSettings *s) {
        static Option options[OPTIONS_COUNT];
        const Option table[] = {
                {"config", 0, OPTION_STRING, "FILE", NULL, "configuration file with one key=value per line (default: "
                                                           "" CONFIG_DEFAULT ", if it exists)",
                 &s->config, NULL},
                {"state-dir", 0, OPTION_STRING, "DIR", "FLEET_STATE_DIR", "directory for persistent state (default: "
                                                                          "/var/lib/faering/fleet)",
                 &s->state_dir, NULL},
                {"run-dir", 0, OPTION_STRING, "DIR", "FLEET_RUN_DIR",
                 "runtime state that survives a restart of the daemon but not a reboot (default: /run/faering/fleet, "
                 "or run under another --state-dir)",
                 &s->run_dir, NULL},
                {"volumes-dir", 0, OPTION_STRING, "DIR", "FLEET_VOLUMES_DIR",
                 "where the container engine keeps named volumes (default: that of faering-containers, or else "
                 "/var/lib/docker/volumes)",
                 &s->volumes_dir, NULL},
                {"listen", 0, OPTION_STRING, "URL", "FLEET_LISTEN", "address of the API (default: "
                                                                    "unix:///run/faering/fleet.sock)",
                 &s->listen, NULL},
                {"serve-logs", 0, OPTION_STRING, "URL", "FLEET_SERVE_LOGS",
                 "address where other machines read this one's logs and states: https://ADDRESS:PORT, "
                 "http://ADDRESS:PORT or none (default: https on all addresses with --ca-file, otherwise "
                 "none)", &s->serve_logs, NULL},
                {"supervisor", 0, OPTION_STRING, "NAME", "FLEET_SUPERVISOR",
                 "what runs the units: systemd, embedded, or fake for tests (default: systemd if it is running, "
                 "otherwise embedded)", &s->supervisor, NULL},
                {"etcd_servers", 0, OPTION_STRING, "URLS", "FLEET_ETCD_SERVERS",
                 "addresses of the store (default: " STORECLIENT_LOCAL ")", &s->etcd_servers, NULL},
                {"etcd_key_prefix", 0, OPTION_STRING, "KEY", "FLEET_ETCD_KEY_PREFIX", "directory of fleet's keys in "
                                                                                      "the store (default: "
                                                                                      "/_coreos.com/fleet/)",
                 &s->etcd_key_prefix, NULL},
                {"etcd_username", 0, OPTION_STRING, "NAME", "FLEET_ETCD_USERNAME", "user name, if the store requires "
                                                                                   "one", &s->etcd_username,
                 NULL},
                {"etcd_password", 0, OPTION_STRING, "TEXT", "FLEET_ETCD_PASSWORD", "password of that user; set it in "
                                                                                   "the configuration file, as "
                                                                                   "command lines are visible to "
                                                                                   "everyone",
                 &s->etcd_password, NULL},
                {"etcd_cafile", 0, OPTION_STRING, "FILE", "FLEET_ETCD_CAFILE",
                 "CA certificates for a store at https:// (default: the system's)", &s->store_tls.ca_file, NULL},
                {"etcd_certfile", 0, OPTION_STRING, "FILE", "FLEET_ETCD_CERTFILE", "client certificate for the "
                                                                                   "store", &s->store_tls.cert_file, NULL},
                {"etcd_keyfile", 0, OPTION_STRING, "FILE", "FLEET_ETCD_KEYFILE", "private key of the "
                                                                                 "certificate", &s->store_tls.key_file, NULL},
                {"cert-file", 0, OPTION_STRING, "FILE", "FLEET_CERT_FILE",
                 "certificate for https:// addresses of --listen and --serve-logs, and for connections to other "
                 "machines", &s->api_tls.cert_file, NULL},
                {"key-file", 0, OPTION_STRING, "FILE", "FLEET_KEY_FILE", "private key of the "
                                                                         "certificate", &s->api_tls.key_file, NULL},
                {"ca-file", 0, OPTION_STRING, "FILE", "FLEET_CA_FILE",
                 "CA certificates; clients must present a certificate signed by one of "
                 "them", &s->api_tls.ca_file, NULL},
                {"public_ip", 0, OPTION_STRING, "ADDRESS", "FLEET_PUBLIC_IP", "address of this machine (default: the "
                                                                              "first one found)",
                 &s->public_ip, NULL},
                {"metadata", 0, OPTION_STRING, "K=V,…", "FLEET_METADATA", "metadata of this machine, for "
                                                                          "MachineMetadata=", &s->metadata, NULL},
                {"agent_ttl", 0, OPTION_DURATION, "TIME", "FLEET_AGENT_TTL",
                 "time without contact after which a machine counts as gone; overrides failover", &s->agent_ttl, NULL},
                {"failover", 0, OPTION_STRING, "quick|TIME", "FLEET_FAILOVER",
                 "the cluster's timing: quick moves units within 10 s, and a time is the default of agent_ttl (default: 30s)",
                 &s->failover, NULL},
                {"illness", 0, OPTION_STRING, "move|report", "FLEET_ILLNESS",
                 "whether work leaves this machine while it is ill, or that is only reported (default: move)", &s->illness, NULL},
                {"reserve", 0, OPTION_STRING, "MEMORY[,CPUS]", "FLEET_RESERVE",
                 "resources to keep back from units: memory and CPUs, such as 512M,0.5 (default: "
                 "none)", &s->reserve, NULL},
                {"partition_margin", 0, OPTION_DURATION, "TIME", "FLEET_PARTITION_MARGIN",
                 "time that units with OnPartition=stop get to stop (default: a quarter of "
                 "agent_ttl, or 7.5s with quick failover)", &s->partition_margin, NULL},
                {"clock_drift", 0, OPTION_U64, "N", "FLEET_CLOCK_DRIFT",
                 "maximum difference in speed between machines' clocks, in thousandths (default: "
                 "10)", &s->clock_drift, NULL},
                {"disable_engine", 0, OPTION_SWITCH, NULL, "FLEET_DISABLE_ENGINE", "do not take part in scheduling "
                                                                                   "units", &s->disable_engine, NULL},
                {"vote_only", 0, OPTION_SWITCH, NULL, VOTE_ONLY_VARIABLE,
                 "give this machine no units, no copies of volumes and no images", &s->machine.only_votes, NULL},
                {"verbosity", 0, OPTION_U64, "N", "FLEET_VERBOSITY", "log more if above 0", &s->verbosity, NULL},
                {"machine-id", 0, OPTION_STRING, "ID", "FLEET_MACHINE_ID", "ID of this machine (default: the one in "
                                                                           "/etc/machine-id)", &s->machine_id, NULL},
                {"engine_reconcile_interval", 0, OPTION_STRING, "TIME", "FLEET_ENGINE_RECONCILE_INTERVAL", NULL, &s->ignored[0], NULL},
                {"etcd_request_timeout", 0, OPTION_STRING, "TIME", "FLEET_ETCD_REQUEST_TIMEOUT", NULL, &s->ignored[1], NULL},
                {"token_limit", 0, OPTION_STRING, "N", "FLEET_TOKEN_LIMIT", NULL, &s->ignored[2], NULL},
                {"units_directory", 0, OPTION_STRING, "DIR", "FLEET_UNITS_DIRECTORY",
                 "directory of the unit files for systemd (default: /run/fleet/units)", &s->units_directory, NULL},
                {"systemd_user", 0, OPTION_SWITCH, NULL, "FLEET_SYSTEMD_USER", "run units with the user's systemd "
                                                                               "instance",
                 &s->systemd_user, NULL},
                {"enable_grpc", 0, OPTION_STRING, "BOOL", "FLEET_ENABLE_GRPC", NULL, &s->ignored[3], NULL},
                {"disable_watches", 0, OPTION_STRING, "BOOL", "FLEET_DISABLE_WATCHES", NULL, &s->ignored[4], NULL},
                {"verify_units", 0, OPTION_STRING, "BOOL", "FLEET_VERIFY_UNITS", NULL, &s->ignored[5], NULL},
                {"authorized_keys_file", 0, OPTION_STRING, "FILE", "FLEET_AUTHORIZED_KEYS_FILE", NULL, &s->ignored[6], NULL},
                {"version", 0, OPTION_SWITCH, NULL, NULL, "print the version", &s->version, NULL},
                {"help", 0, OPTION_SWITCH, NULL, NULL, "print this help", &s->help, NULL},
                {0},
        };

        _Static_assert(ARRAY_SIZE(table) <= OPTIONS_COUNT, "room for all options");
        memcpy(options, table, sizeof(table));
        return options;
}

int fleet_settings_format_help(Buffer *buffer) {
        FleetSettings unused = {0};

        help_begin(buffer,
                   "Runs the units placed on this machine, and takes part in scheduling the cluster's units. "
                   "Each option can also be set in the configuration file or as an environment variable FLEET_…",
                   "faering-fleet [OPTIONS]");
        return options_format_help(fleet_options(&unused), "--", buffer);
}

void fleet_settings_deinit(FleetSettings *s) {
        char *strings[] = {s->config, s->state_dir, s->run_dir, s->listen, s->serve_logs, s->supervisor, s->etcd_servers, s->etcd_key_prefix, s->public_ip,
                           s->metadata, s->machine_id, s->units_directory, s->etcd_username, s->etcd_password, s->reserve, s->volumes_dir,
                           s->failover, s->illness};

        for (size_t i = 0; i < ARRAY_SIZE(strings); i++)
                free(strings[i]);
        for (size_t i = 0; i < ARRAY_SIZE(s->ignored); i++)
                free(s->ignored[i]);
        tls_flags_deinit(&s->store_tls);
        tls_flags_deinit(&s->api_tls);
        free(s->servers);
        machine_record_deinit(&s->machine);
        *s = (FleetSettings){0};
}

void fleet_settings_tell_ignored(const FleetSettings *settings, void (*tell)(const char *text)) {
        static const char *const texts[FLEET_SETTINGS_IGNORED] = {
                "engine_reconcile_interval is ignored: the engine acts on changes instead of polling",
                "etcd_request_timeout is ignored: the time limit for store requests is derived from agent_ttl",
                "token_limit is ignored: API pages always have 100 entries",
                "enable_grpc is ignored: machines communicate only through the store",
                "disable_watches is ignored: watches are required",
                "verify_units is ignored: signed units are not supported",
                "authorized_keys_file is ignored: signed units are not supported",
        };

        for (size_t i = 0; i < ARRAY_SIZE(texts); i++)
                if (settings->ignored[i])
                        tell(texts[i]);
        if (settings->agent_ttl != USEC_INFINITY && settings->failover && str_equals(settings->failover, FAILOVER_QUICK))
                tell("failover=quick is ignored, because agent_ttl is set");
}

/* ---- the configuration file ---- */

/*
 * Cuts a comment off the text behind the "=": it begins with # or ; after a blank or a closing quote, outside of quotes.
 * Quotes count only in a value that begins with one, or in a list; elsewhere they may be part of a password.
 */
static Slice cut_comment(Slice text, char quote) {
        Slice value = slice_trim(text);
        bool has_quotes = value.length > 0 && (value.data[0] == quote || value.data[0] == '['), quoted = false;
        bool ends_quoted = value.length > 0 && value.data[value.length - 1] == quote;

        for (size_t i = 0; i < text.length; i++) {
                const char *at = text.data + i;

                quoted ^= has_quotes && *at == quote;
                if (i > 0 && !quoted && (*at == '#' || *at == ';') &&
                    (at[-1] == ' ' || at[-1] == '\t' || (has_quotes && at[-1] == quote && !ends_quoted)))
                        return slice_trim((Slice){text.data, i});
        }
        return value;
}

static int config_line(FleetSettings *settings, Slice line, Error *error) {
        _cleanup_free_ char *key = NULL, *text = NULL;
        Slice name, value = slice_trim(line);
        char quote = '"';

        if (value.length == 0 || strchr("#;[", value.data[0]))
                return 0;
        if (line.length > CONFIG_LINE_MAX - 2)
                return error_set(error, -EINVAL, "a line is longer than %d bytes", CONFIG_LINE_MAX - 2);
        if (!slice_split(&value, '=', &name) || !value.data)
                return error_set(error, -EINVAL, "expected key=value");
        key = slice_dup(slice_trim(name));
        if (!key)
                return -ENOMEM;
        /* fleet knew only double quotes, so single ones may be part of a password that is in use. */
        if (slice_trim(value).length > 0 && slice_trim(value).data[0] == '\'' && !str_ends_with(key, "password"))
                quote = '\'';
        value = cut_comment(value, quote);
        if (value.length > 0 && value.data[0] == quote) {
                if (value.length < 2 || value.data[value.length - 1] != quote)
                        return error_set(error, -EINVAL, "the value begins with a quote, but does not end with one");
                value = (Slice){value.data + 1, value.length - 2};
        }
        text = slice_dup(value);
        return text ? options_set(fleet_options(settings), key, text, error) : -ENOMEM;
}

static int read_config(FleetSettings *settings, const char *path, bool must, Error *error) {
        _cleanup_buffer_ Buffer file = BUFFER_INIT, text = BUFFER_INIT;
        Slice rest, line;
        int r = file_read(path, FILE_SMALL_MAX, &file, error);

        if (r < 0)
                return r == -ENOENT && !must ? 0 : r;
        r = text_normalize(buffer_slice(&file), &text, error);
        if (r < 0)
                return error_prefix(error, r, "%s", path);
        rest = buffer_slice(&text);
        for (unsigned number = 1; rest.data && slice_split(&rest, '\n', &line); number++) {
                r = config_line(settings, line, error);
                if (r < 0)
                        return error_prefix(error, r, "%s:%u", path, number);
        }
        return 0;
}

/* ---- who this machine is ---- */

static int read_machine_id(char **ret_id, Error *error) {
        char text[64] = "";
        FILE *file = fopen("/etc/machine-id", "re");

        if (file) {
                if (!fgets(text, sizeof(text), file))
                        text[0] = '\0';
                (void)fclose(file);
        }
        text[strcspn(text, " \t\r\n")] = '\0';
        if (!*text)
                return error_set(error, -ENOENT, "/etc/machine-id is missing or empty: create it with "
                                                 "systemd-machine-id-setup");
        *ret_id = strdup(text);
        return *ret_id ? 0 : -ENOMEM;
}

/* The first address of an interface that is up and not the loopback; one of IPv6 if only that leads to other machines. */
static int find_address(char **ret_address) {
        char text[64] = "127.0.0.1:0";
        Url any = {.host = "::"};
        struct ifaddrs *all;

        if (getifaddrs(&all) >= 0) {
                for (struct ifaddrs *one = all; one; one = one->ifa_next) {
                        if (!one->ifa_addr || one->ifa_addr->sa_family != AF_INET || one->ifa_flags & IFF_LOOPBACK || !(one->ifa_flags & IFF_UP))
                                continue;
                        address_format((struct sockaddr_storage *)(void *)one->ifa_addr, text, sizeof(text));
                        break;
                }
                freeifaddrs(all);
        }
        text[strcspn(text, ":")] = '\0';
        own_address_fill(&any);
        *ret_address = strdup(str_equals(text, "127.0.0.1") || own_address_is_shared(text) || strchr(any.host, ':') ? any.host : text);
        return *ret_address ? 0 : -ENOMEM;
}

static int parse_metadata(const char *text, MachineRecord *machine, Error *error) {
        Slice rest = slice_from(text), part;

        while (*text && slice_split(&rest, ',', &part)) {
                const char *equals;
                MetadataPair *pairs;

                part = slice_trim(part);
                if (part.length == 0)
                        continue;
                equals = memchr(part.data, '=', part.length);
                if (!equals)
                        return error_set(error, -EINVAL, "metadata \"%.*s\" is not key=value", (int)part.length, part.data);
                pairs = reallocarray(machine->metadata, machine->n_metadata + 1, sizeof(*pairs));
                if (!pairs)
                        return -ENOMEM;
                machine->metadata = pairs;
                pairs[machine->n_metadata++] = (MetadataPair){
                        slice_dup((Slice){part.data, (size_t)(equals - part.data)}),
                        slice_dup((Slice){equals + 1, part.length - (size_t)(equals + 1 - part.data)})};
                if (!pairs[machine->n_metadata - 1].key || !pairs[machine->n_metadata - 1].value)
                        return -ENOMEM;
        }
        return 0;
}

/* A mark of this state directory, made at the first start. */
static int read_instance(const char *state_dir, char **ret_instance, Error *error) {
        _cleanup_free_ char *path = str_printf("%s/instance", state_dir);
        _cleanup_buffer_ Buffer made = BUFFER_INIT;
        char text[64] = "";
        uint8_t secret[16];
        FILE *file;

        if (!path)
                return -ENOMEM;
        file = fopen(path, "re");
        if (file) {
                if (!fgets(text, sizeof(text), file))
                        text[0] = '\0';
                (void)fclose(file);
        }
        if (!*text) {
                random_secret(secret, sizeof(secret));
                if (encode_hex(&made, secret, sizeof(secret)) < 0 || !buffer_string(&made))
                        return -ENOMEM;
                (void)snprintf(text, sizeof(text), "%s", buffer_string(&made));
                file = fopen(path, "we");
                if (!file || fputs(text, file) < 0 || fclose(file) != 0)
                        return error_set_errno(error, -errno, "cannot write %s", path);
        }
        *ret_instance = strdup(text);
        return *ret_instance ? 0 : -ENOMEM;
}

/* What this machine has for units: all that is not reserved. */
static int settle_capacity(FleetSettings *s, Error *error) {
        uint64_t memory = (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE);
        uint64_t cpu = (uint64_t)sysconf(_SC_NPROCESSORS_ONLN) * 1000;
        size_t comma = strcspn(s->reserve, ",");
        _cleanup_free_ char *first = slice_dup((Slice){s->reserve, comma});
        UnitResources reserved = {0};
        uint64_t reserved_cpu = 0;

        if (!first)
                return -ENOMEM;
        if ((*first && unit_parse_memory(first, &reserved) < 0) ||
            (s->reserve[comma] && unit_parse_cpu(s->reserve + comma + 1, &reserved_cpu) < 0))
                return error_set(error, -EINVAL, "invalid reserve \"%s\": expected memory and optionally CPUs, such "
                                                 "as 512M or 10%%,0.5", s->reserve);
        reserved.memory = unit_resources_memory(&reserved, memory);
        if (reserved.memory >= memory || reserved_cpu >= cpu)
                return error_set(error, -EINVAL, "invalid reserve \"%s\": this machine has only %llu bytes and %llu "
                                                 "CPUs", s->reserve,
                                 (unsigned long long)memory, (unsigned long long)(cpu / 1000));
        s->machine.memory = memory - reserved.memory;
        s->machine.cpu = cpu - reserved_cpu;
        return 0;
}

static int keep_vote_only_mark(const FleetSettings *s, Error *error) {
        _cleanup_free_ char *path = str_printf("%s/" VOTE_ONLY_MARK, s->state_dir);

        if (!path)
                return -ENOMEM;
        if (!s->machine.only_votes)
                return file_remove_tree(path, error);
        return access(path, F_OK) == 0 ? 0 : file_replace(path, 0644, slice_from(""), true, error);
}

static int settle_machine(FleetSettings *s, Error *error) {
        MachineRecord *machine = &s->machine;
        char name[HOST_NAME_MAX + 1] = "";
        int r;

        (void)gethostname(name, sizeof(name) - 1); /* people can do without */
        machine->hostname = strdup(name);
        machine->version = str_printf(FAERING_VERSION "+%s", version_commit); /* builds between two releases differ, too */
        machine->applications = APPLICATIONS_NEWEST;
        if (*s->machine_id)
                machine->id = strdup(s->machine_id);
        else if ((r = read_machine_id(&machine->id, error)) < 0)
                return r;
        if (*s->public_ip)
                machine->address = strdup(s->public_ip);
        else if ((r = find_address(&machine->address)) < 0)
                return r;
        r = machine->hostname && machine->version && machine->id && machine->address ? 0 : -ENOMEM;
        if (r >= 0)
                r = parse_metadata(s->metadata, machine, error);
        if (r >= 0)
                r = settle_capacity(s, error);
        if (r >= 0)
                r = file_make_folder(s->state_dir, 0755, error);
        if (r >= 0)
                r = read_instance(s->state_dir, &machine->instance, error);
        return r < 0 ? r : keep_vote_only_mark(s, error);
}

static int check_https(const FleetSettings *s, const char *option, const char *text, Error *error) {
        const TlsFlags *tls = &s->api_tls;
        const char *missing = !flag_is_given(tls->cert_file) ? "--cert-file"
                              : !flag_is_given(tls->key_file) ? "--key-file"
                              : !flag_is_given(tls->ca_file)  ? "--ca-file"
                                                              : NULL;

        if (!missing)
                return 0;
        return error_set(error, -EINVAL,
                         "%s \"%s\" requires --cert-file, --key-file and --ca-file, and %s is missing: clients are "
                         "identified by certificates",
                         option, text, missing);
}

/* Who can ask has this machine run programs as root: on a socket the file's rights say who can, over TCP certificates do. */
static int check_access(const FleetSettings *s, Error *error) {
        int r = 0;

        if (s->listen_url.scheme == URL_HTTP)
                return error_set(error, -EINVAL,
                                 "--listen \"%s\" is not allowed: the API can start programs as root, so over TCP it "
                                 "requires TLS. Use https://… with --cert-file, --key-file and --ca-file, or keep "
                                 "unix:///run/faering/fleet.sock",
                                 s->listen);
        if (!flag_is_given(s->etcd_username) != !flag_is_given(s->etcd_password))
                return error_set(error, -EINVAL, "etcd_username and etcd_password must be set together: %s is missing",
                                 flag_is_given(s->etcd_username) ? "etcd_password" : "etcd_username");
        if (flag_is_given(s->etcd_username) && strchr(s->etcd_username, ':'))
                return error_set(error, -EINVAL, "invalid etcd_username \"%s\": it must not contain a "
                                                 "colon", s->etcd_username);
        r = tls_flags_check(&s->store_tls, &fleet_store_tls_names, error);
        if (r >= 0 && s->listen_url.scheme == URL_HTTPS)
                r = check_https(s, "--listen", s->listen, error);
        if (r >= 0 && *s->serve_logs && s->logs_url.scheme == URL_HTTPS)
                r = check_https(s, "--serve-logs", s->serve_logs, error);
        return r;
}

/* Who shows a certificate of our authority may read: with one there is no reason to hide logs from the other machines. */
static int default_logs(FleetSettings *s) {
        if (str_equals(s->serve_logs, "none"))
                s->serve_logs[0] = '\0';
        else if (!*s->serve_logs && flag_is_given(s->api_tls.cert_file) && flag_is_given(s->api_tls.key_file) && flag_is_given(s->api_tls.ca_file)) {
                free(s->serve_logs);
                s->logs_by_default = true;
                s->serve_logs = strdup(strchr(s->machine.address, ':') ? "https://[::]" : "https://0.0.0.0");
        }
        return s->serve_logs ? 0 : -ENOMEM;
}

/* The address that other machines are told: of "all addresses" it is the machine's own. */
static int settle_logs(FleetSettings *s, Error *error) {
        char text[URL_TEXT_MAX];
        Url told;
        int r;

        r = default_logs(s);
        if (r < 0 || !*s->serve_logs)
                return r;
        r = url_parse(s->serve_logs, LOGS_PORT_DEFAULT, &s->logs_url, error);
        if (r < 0)
                return error_prefix(error, r, "--serve-logs");
        if (s->logs_url.scheme == URL_UNIX || s->logs_url.port == 0)
                return error_set(error, -EINVAL,
                                 "invalid --serve-logs \"%s\": expected https://ADDRESS:PORT or http://ADDRESS:PORT",
                                 s->serve_logs);
        told = s->logs_url;
        if (str_equals(told.host, "0.0.0.0") || str_equals(told.host, "::"))
                (void)snprintf(told.host, sizeof(told.host), "%s", s->machine.address);
        url_format(&told, text);
        s->machine.logs = strdup(text);
        return s->machine.logs ? 0 : -ENOMEM;
}

/* A stop that had to begin before the next renewal is due would come in every idle hour. */
static int settle_ttl(FleetSettings *s, Usec ttl, const char *name, Error *error) {
        if (ttl < AGENT_TTL_SEC_MIN * USEC_PER_SEC)
                return error_set(error, -EINVAL, "%s must be at least %d seconds", name, AGENT_TTL_SEC_MIN);
        s->timing = timing_of_ttl(ttl, s->partition_margin, (unsigned)s->clock_drift);
        if (s->timing.partition.margin > ttl * 2 / 5)
                return error_set(error, -EINVAL,
                                 "partition_margin must be at most two fifths of agent_ttl (%llu s), or units would "
                                 "stop between two renewals of the registration; raise agent_ttl",
                                 (unsigned long long)(ttl / USEC_PER_SEC));
        if (ttl == AGENT_TTL_DEFAULT)
                return 0;
        s->machine.failover = ttl % USEC_PER_SEC == 0 ? str_printf("%llus", (unsigned long long)(ttl / USEC_PER_SEC))
                                                      : str_printf("%llums", (unsigned long long)(ttl / USEC_PER_MSEC));
        return s->machine.failover ? 0 : -ENOMEM;
}

/* The machine's record tells the result, for the engine and for machines that join. */
static int settle_timing(FleetSettings *s, Error *error) {
        const bool quick = s->failover && str_equals(s->failover, FAILOVER_QUICK);
        Usec ttl = AGENT_TTL_DEFAULT;

        if (s->clock_drift > CLOCK_DRIFT_MAX)
                return error_set(error, -EINVAL, "clock_drift is %llu; the maximum is %d "
                                                 "thousandths", (unsigned long long)s->clock_drift,
                                 CLOCK_DRIFT_MAX);
        if (!quick && s->failover && *s->failover && duration_parse(slice_from(s->failover), &ttl) < 0)
                return error_set(error, -EINVAL, "failover is \"%s\"; it must be quick, or a time such as 30s", s->failover);
        if (s->agent_ttl != USEC_INFINITY)
                return settle_ttl(s, s->agent_ttl, "agent_ttl", error);
        if (!quick)
                return settle_ttl(s, ttl, "failover", error);
        s->timing = timing_of_quick(s->partition_margin, (unsigned)s->clock_drift);
        s->machine.failover = strdup(FAILOVER_QUICK);
        return s->machine.failover ? 0 : -ENOMEM;
}

/* fleet.conf has the servers as a list, too: ["http://a:4001","http://b:4001"]. */
static void strip_list(char *text) {
        char *end = text;

        if (*text != '[')
                return;
        for (const char *at = text; *at; at++)
                if (!strchr("[]\" ", *at))
                        *end++ = *at;
        *end = '\0';
}

/* Daemons beside one another have state folders of their own, and so do not meet in /run. */
static int settle_folders(FleetSettings *s) {
        _cleanup_free_ char *below = s->state_dir ? str_printf("%s/run", s->state_dir) : NULL;
        int r;

        if ((s->state_dir && !below) || option_default(&s->volumes_dir, "") < 0)
                return -ENOMEM;
        r = option_default(&s->run_dir, below ? below : "/run/faering/fleet");
        return r < 0 ? r : option_default(&s->state_dir, "/var/lib/faering/fleet");
}

static int settle(FleetSettings *s, Error *error) {
        int r = settle_timing(s, error);

        if (r < 0)
                return r;
        random_secret(&s->life, sizeof(s->life));
        r = settle_folders(s);
        if (r >= 0)
                r = option_default(&s->listen, "unix:///run/faering/fleet.sock");
        if (r >= 0)
                r = option_default(&s->serve_logs, "");
        if (r >= 0)
                r = option_default(&s->supervisor, "");
        if (r >= 0)
                r = option_default(&s->etcd_servers, STORECLIENT_LOCAL);
        if (r >= 0)
                r = option_default(&s->etcd_key_prefix, "/_coreos.com/fleet/");
        if (r >= 0)
                r = option_default(&s->public_ip, "");
        if (r >= 0)
                r = option_default(&s->metadata, "");
        if (r >= 0)
                r = option_default(&s->machine_id, "");
        if (r >= 0)
                r = option_default(&s->reserve, "");
        if (r >= 0)
                r = option_default(&s->illness, "");
        if (r >= 0 && *s->illness && !str_equals(s->illness, "move") && !str_equals(s->illness, "report"))
                r = error_set(error, -EINVAL, "illness is \"%s\"; it must be move or report", s->illness);
        if (r >= 0) {
                strip_list(s->etcd_servers);
                r = url_parse_list(s->etcd_servers, 2379, &s->servers, &s->server_count, error);
        }
        if (r >= 0)
                r = url_parse(s->listen, 49153, &s->listen_url, error);
        if (r >= 0)
                r = settle_machine(s, error);
        if (r >= 0)
                r = settle_logs(s, error);
        return r < 0 ? r : check_access(s, error);
}

/* The file first, then the environment and the command line over it. */
int fleet_settings_parse(int argc, char *const *argv, FleetSettings *ret_settings, Error *error) {
        _cleanup_(fleet_settings_deinit) FleetSettings probe = {0}, settings = {
                .agent_ttl = USEC_INFINITY, .partition_margin = USEC_INFINITY, .clock_drift = 10};
        _cleanup_string_list_ StringList ignored = {0}, arguments = {0};
        int r;

        r = options_parse(fleet_options(&probe), OPTIONS_GO, argc, argv, &ignored, error);
        if (r >= 0 && !probe.help && !probe.version)
                r = read_config(&settings, probe.config ?: CONFIG_DEFAULT, probe.config != NULL, error);
        if (r >= 0)
                r = options_parse(fleet_options(&settings), OPTIONS_GO, argc, argv, &arguments, error);
        if (r < 0)
                return r;
        if (arguments.length > 0)
                return error_set(error, -EINVAL, "unexpected argument \"%s\"; see --help", arguments.items[0]);
        if (!settings.help && !settings.version) {
                r = settle(&settings, error);
                if (r < 0)
                        return r;
        }
        *ret_settings = settings;
        settings = (FleetSettings){0};
        return 0;
}
