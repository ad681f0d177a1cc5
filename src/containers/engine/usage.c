#include "containers/engine/usage.h"

#include <stdio.h>
#include <sys/sysinfo.h>
#include <unistd.h>

#include "containers/engine/engine.h"
#include "os/file.h"

#define TOP "/sys/fs/cgroup"

/* A file of the container's group; `controller` counts with version 1 only. */
static int read_text(const Container *container, const char *controller, const char *name, Buffer *to) {
        _cleanup_free_ char *group = container_group(container), *path = NULL;

        if (group)
                path = container->engine->host.cgroup_unified ? str_printf(TOP "%s/%s", group, name)
                                                              : str_printf(TOP "/%s%s/%s", controller, group, name);
        return path ? file_read(path, FILE_SMALL_MAX, to, NULL) : -ENOMEM;
}

static uint64_t read_number(const Container *container, const char *controller, const char *name) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        uint64_t number = 0;

        if (read_text(container, controller, name, &text) >= 0)
                (void)str_parse_u64(slice_trim(buffer_slice(&text)), UINT64_MAX, &number); /* "max" stays 0 */
        return number;
}

/* The number behind a word that begins a line. */
static uint64_t find_number(const Buffer *text, const char *word) {
        Slice rest = buffer_slice(text), line, name;
        uint64_t number = 0;

        while (rest.length > 0 && slice_split(&rest, '\n', &line))
                if (slice_split(&line, ' ', &name) && slice_equals(name, slice_from(word)) && line.data)
                        (void)str_parse_u64(slice_trim(line), UINT64_MAX, &number);
        return number;
}

/* ---- processors ---- */

static uint64_t machine_time(void) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        Slice rest, line, word;
        uint64_t sum = 0, ticks;

        if (file_read("/proc/stat", FILE_SMALL_MAX, &text, NULL) < 0)
                return 0;
        rest = buffer_slice(&text);
        (void)slice_split(&rest, '\n', &line);
        for (size_t i = 0; line.data && i < 10 && slice_split(&line, ' ', &word);)
                if (str_parse_u64(word, UINT64_MAX, &ticks) >= 0 && i++ < 8) /* guests' time is in the first ones */
                        sum += ticks;
        return sum * (1000000000U / (uint64_t)max_of(sysconf(_SC_CLK_TCK), 1L));
}

static void read_cpu(const Container *container, Usage *usage) {
        const uint64_t tick = 1000000000U / (uint64_t)max_of(sysconf(_SC_CLK_TCK), 1L);
        _cleanup_buffer_ Buffer stat = BUFFER_INIT, times = BUFFER_INIT;

        (void)read_text(container, "cpu", "cpu.stat", &stat);
        usage->cpu_system = machine_time();
        usage->periods = find_number(&stat, "nr_periods");
        usage->throttled_periods = find_number(&stat, "nr_throttled");
        if (usage->unified) {
                usage->cpu = find_number(&stat, "usage_usec") * 1000;
                usage->cpu_user = find_number(&stat, "user_usec") * 1000;
                usage->cpu_kernel = find_number(&stat, "system_usec") * 1000;
                usage->throttled = find_number(&stat, "throttled_usec") * 1000;
                return;
        }
        (void)read_text(container, "cpuacct", "cpuacct.stat", &times);
        usage->cpu = read_number(container, "cpuacct", "cpuacct.usage");
        usage->cpu_user = find_number(&times, "user") * tick;
        usage->cpu_kernel = find_number(&times, "system") * tick;
        usage->throttled = find_number(&stat, "throttled_time");
}

/* ---- memory, processes, disks ---- */

/* For a kernel that does not count memory by group. Pages that processes share count once for each. See proc_pid_statm(5). */
static uint64_t add_up_resident(const Container *container) {
        _cleanup_cgroup_ Cgroup group = {0};
        _cleanup_pid_list_ PidList pids = {0};
        uint64_t sum = 0;

        if (container_group_open(container, &group) < 0 || cgroup_list_pids(&group, &pids) < 0)
                return 0;
        for (size_t i = 0; i < pids.length; i++) {
                _cleanup_free_ char *path = str_printf("/proc/%d/statm", (int)pids.items[i]);
                _cleanup_buffer_ Buffer text = BUFFER_INIT;
                unsigned long long pages;

                if (path && file_read(path, FILE_SMALL_MAX, &text, NULL) >= 0 &&
                    sscanf(buffer_string(&text) ?: "", "%*u %llu", &pages) == 1)
                        sum += pages;
        }
        return sum * (uint64_t)sysconf(_SC_PAGESIZE);
}

static void read_memory(const Container *container, Usage *usage) {
        _cleanup_buffer_ Buffer details = BUFFER_INIT;
        struct sysinfo machine;
        uint64_t all;

        (void)sysinfo(&machine);
        all = (uint64_t)machine.totalram * machine.mem_unit;
        if (!(container->engine->host.cgroup_abilities & CGROUP_CAN_MEMORY)) {
                usage->memory = add_up_resident(container);
                usage->memory_limit = all;
                return;
        }
        usage->memory = read_number(container, "memory", usage->unified ? "memory.current" : "memory.usage_in_bytes");
        usage->memory_most =
                read_number(container, "memory", usage->unified ? "memory.peak" : "memory.max_usage_in_bytes");
        usage->memory_limit = read_number(container, "memory", usage->unified ? "memory.max" : "memory.limit_in_bytes");
        if (usage->memory_limit == 0 || usage->memory_limit > all)
                usage->memory_limit = all;
        if (read_text(container, "memory", "memory.stat", &details) >= 0)
                usage->memory_details = buffer_steal_string(&details, NULL);
}

/* "8:0 rbytes=1 wbytes=2 …", or of version 1 "8:0 Read 1". */
static void read_disks(const Container *container, Usage *usage) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        Slice rest, line;

        (void)read_text(container, "blkio", usage->unified ? "io.stat" : "blkio.throttle.io_service_bytes", &text);
        rest = buffer_slice(&text);
        while (rest.length > 0 && slice_split(&rest, '\n', &line)) {
                _cleanup_free_ char *copy = slice_dup(line);
                unsigned long long read_ = 0, written = 0;
                const char *found;

                if (!copy)
                        return;
                if ((found = strstr(copy, "rbytes=")) || (found = strstr(copy, " Read ")))
                        (void)sscanf(found + (usage->unified ? 7 : 6), "%llu", &read_);
                if ((found = strstr(copy, "wbytes=")) || (found = strstr(copy, " Write ")))
                        (void)sscanf(found + 7, "%llu", &written);
                usage->read += read_;
                usage->written += written;
        }
}

/* ---- network ---- */

/* "  eth0: 1171 14 0 0 0 0 0 0 656 7 0 0 …" */
static void read_network(const Container *container, Usage *usage) {
        _cleanup_free_ char *path = str_printf("/proc/%d/net/dev", (int)container->pid);
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        Slice rest, line;

        if (!path || container->spec.network == NETWORK_HOST || file_read(path, FILE_SMALL_MAX, &text, NULL) < 0)
                return;
        rest = buffer_slice(&text);
        while (rest.length > 0 && slice_split(&rest, '\n', &line)) {
                UsageNetwork network = {0}, *more;
                _cleanup_free_ char *copy = slice_dup(line);
                unsigned long long n[8];

                if (!copy ||
                    sscanf(copy, " %15[^:]: %llu %llu %llu %llu %*u %*u %*u %*u %llu %llu %llu %llu", network.name,
                           &n[0], &n[1], &n[2], &n[3], &n[4], &n[5], &n[6], &n[7]) != 9 ||
                    str_equals(network.name, "lo"))
                        continue;
                for (size_t i = 0; i < 4; i++) {
                        network.received[i] = n[i];
                        network.sent[i] = n[4 + i];
                }
                more = reallocarray(usage->networks, usage->n_networks + 1, sizeof(*more));
                if (!more)
                        return;
                usage->networks = more;
                more[usage->n_networks++] = network;
        }
}

void container_usage_read(const Container *container, Usage *ret) {
        *ret = (Usage){.at = clock_wall(), .unified = container->engine->host.cgroup_unified};
        if (!container_is_running(container))
                return;
        read_cpu(container, ret);
        read_memory(container, ret);
        ret->pids = read_number(container, "pids", "pids.current");
        ret->pids_limit = read_number(container, "pids", "pids.max");
        read_disks(container, ret);
        read_network(container, ret);
}

void usage_deinit(Usage *usage) {
        free(usage->memory_details);
        free(usage->networks);
        *usage = (Usage){0};
}
