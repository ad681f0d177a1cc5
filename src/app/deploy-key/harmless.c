/* The lists of harmless settings, with their bounds. docs/deploy-key-reference.md repeats them. */
#include "app/deploy-key/harmless.h"

#include "app/deploy-key/internal.h"
#include "base/json.h"
#include "base/size.h"

enum {
        LOG_FILE_BYTES_DEFAULT = 10 << 20, /* the engine's */
        LOG_FILES_DEFAULT = 2,
        LOG_FILES_MAX = 100,
        CPU_SHARES_DEFAULT = 1024,
        SWAP_FACTOR_DEFAULT = 2,
        BACKLOG_MAX = 65535,
};

/* /etc/timezone is not among them. Debian 13 lacks that file, and release 0.4.0 would make a directory in the machine's /etc. */
bool harmless_path(const char *path) {
        return is_listed("/etc/localtime /usr/share/zoneinfo", slice_from(path));
}

/* Without a driver, the machine's default may be the journal. A tag, label or variable could pose as another program there. */
bool harmless_logging(const char *driver, const json_t *options) {
        const json_t *value;
        const char *name;
        uint64_t files;

        if (*driver && !is_listed("json-file local none", slice_from(driver)))
                return false;
        json_object_foreach ((json_t *)options, name, value) {
                if (str_equals(name, "max-file") && str_parse_u64(json_as_slice(value), LOG_FILES_MAX, &files) < 0)
                        return false;
                if (!is_listed("compress max-file max-size mode", slice_from(name)) &&
                    !(*driver && is_listed("env labels tag", slice_from(name))))
                        return false;
        }
        return true;
}

uint64_t harmless_log_bytes(const json_t *options) {
        const char *size = json_text(options, "max-size"), *count = json_text(options, "max-file");
        uint64_t bytes = LOG_FILE_BYTES_DEFAULT, files = LOG_FILES_DEFAULT, total;

        if ((*size && size_parse(slice_from(size), &bytes) < 0) ||
            (*count && str_parse_u64(slice_from(count), UINT64_MAX, &files) < 0))
                return UINT64_MAX;
        return __builtin_mul_overflow(bytes, files, &total) ? UINT64_MAX : total;
}

/* A process has no limit for the first names by default. Core dumps go to the machine, and the others give priority. */
bool harmless_ulimit(const char *name, json_int_t soft, json_int_t hard) {
        static const struct {
                const char *names;
                json_int_t most;
        } bounds[] = {
                {"as cpu data fsize locks nproc rss stack", INT64_MAX},
                {"nofile", 1 << 20},
                {"memlock", 8 << 20},
                {"core", 0},
        };

        for (size_t i = 0; i < ARRAY_SIZE(bounds); i++)
                if (is_listed(bounds[i].names, slice_from(name)))
                        return min_of(soft, hard) >= 0 && max_of(soft, hard) <= bounds[i].most;
        return false;
}

/* Each network namespace has its own of these. */
bool harmless_sysctl(const char *name, const char *value) {
        uint64_t number;

        if (is_listed("net.core.somaxconn net.ipv4.tcp_max_syn_backlog", slice_from(name)))
                return str_parse_u64(slice_from(value), BACKLOG_MAX, &number) == 0;
        return is_listed("net.ipv4.ip_local_port_range net.ipv4.ip_unprivileged_port_start net.ipv4.tcp_fin_timeout "
                         "net.ipv4.tcp_keepalive_intvl net.ipv4.tcp_keepalive_probes net.ipv4.tcp_keepalive_time "
                         "net.ipv4.tcp_tw_reuse net.ipv6.conf.all.disable_ipv6 net.ipv6.conf.default.disable_ipv6",
                         slice_from(name));
}

bool harmless_field(const char *field, const json_t *host) {
        const json_t *value = json_object_get(host, field);
        const json_int_t number = json_integer_value(value);

        if (str_equals(field, "LogConfig")) /* its size is an amount */
                return harmless_logging(json_text(value, "Type"), json_object_get(value, "Config"));
        if (str_equals(field, "OomScoreAdj"))
                return number >= 0;
        if (str_equals(field, "CpuShares"))
                return number >= 0 && number <= CPU_SHARES_DEFAULT;
        if (str_equals(field, "MemorySwap"))
                return number > 0 && (number - 1) / SWAP_FACTOR_DEFAULT < json_int(host, "Memory");
        if (is_listed("Isolation Runtime UsernsMode", slice_from(field))) /* these words ask for what is done anyway */
                return is_listed("crun default host io.containerd.runc.v2 runc", json_as_slice(value));
        return is_listed("CpusetCpus MemorySwappiness", slice_from(field));
}
