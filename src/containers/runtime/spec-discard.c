/* Limits that the kernel's control groups cannot apply are taken out of a request, with dockerd's warning for each. */
#include "base/json.h"
#include "containers/runtime/spec.h"

#define NOT_MOUNTED " or the cgroup is not mounted. "

static const struct {
        const char *key;
        unsigned needs;      /* CgroupAbility; 0: it is never applied */
        const char *warning; /* follows "Your kernel does not support "; NULL: another row has said it */
} rows[] = {
        {"Memory", CGROUP_CAN_MEMORY,
         "memory limit capabilities" NOT_MOUNTED "Limitation discarded. " ADVICE_MEMORY_CGROUP},
        {"MemorySwap", CGROUP_CAN_MEMORY, NULL},
        {"MemorySwappiness", CGROUP_CAN_SWAPPINESS,
         "memory swappiness capabilities" NOT_MOUNTED "Memory swappiness discarded."},
        {"MemoryReservation", CGROUP_CAN_MEMORY,
         "memory soft limit capabilities" NOT_MOUNTED "Limitation discarded. " ADVICE_MEMORY_CGROUP},
        {"KernelMemory", 0, "kernel memory limit capabilities" NOT_MOUNTED "Limitation discarded."},
        {"KernelMemoryTCP", 0, "kernel memory TCP limit capabilities" NOT_MOUNTED "Limitation discarded."},
        {"OomKillDisable", CGROUP_CAN_SPARE_OOM, "OomKillDisable. OomKillDisable discarded."},
        {"PidsLimit", CGROUP_CAN_PIDS, "PIDs limit capabilities" NOT_MOUNTED "PIDs limit discarded."},
        {"CpuShares", CGROUP_CAN_CPU, "CPU shares" NOT_MOUNTED "Shares discarded."},
        {"CpuPeriod", CGROUP_CAN_CPU, "CPU CFS scheduler. CPU period discarded."},
        {"CpuQuota", CGROUP_CAN_CPU, "CPU CFS scheduler. CPU quota discarded."},
        {"CpuPercent", 0, "CPU percent. Percent discarded."},
        {"CpusetCpus", CGROUP_CAN_CPUSET, "cpuset" NOT_MOUNTED "Cpuset discarded."},
        {"CpusetMems", CGROUP_CAN_CPUSET, "cpuset" NOT_MOUNTED "Cpuset of memory nodes discarded."},
        {"BlkioWeight", CGROUP_CAN_IO_WEIGHT, "Block I/O weight" NOT_MOUNTED "Weight discarded."},
        {"BlkioWeightDevice", CGROUP_CAN_IO_WEIGHT, "Block I/O weight_device" NOT_MOUNTED "Weight-device discarded."},
        {"BlkioDeviceReadBps", CGROUP_CAN_IO_RATE,
         "BPS Block I/O read limit" NOT_MOUNTED "Block I/O BPS read limit discarded."},
        {"BlkioDeviceWriteBps", CGROUP_CAN_IO_RATE,
         "BPS Block I/O write limit" NOT_MOUNTED "Block I/O BPS write limit discarded."},
        {"BlkioDeviceReadIOps", CGROUP_CAN_IO_RATE,
         "IOPS Block read limit" NOT_MOUNTED "Block I/O IOPS read limit discarded."},
        {"BlkioDeviceWriteIOps", CGROUP_CAN_IO_RATE,
         "IOPS Block write limit" NOT_MOUNTED "Block I/O IOPS write limit discarded."},
};

/* Clients send every member. Only of the swappiness is 0 a wish. */
static bool is_asked_for(const char *key, const json_t *value) {
        if (json_is_integer(value))
                return json_integer_value(value) >= (str_equals(key, "MemorySwappiness") ? 0 : 1);
        return json_is_true(value) || json_string_length(value) > 0 || json_array_size(value) > 0;
}

static void warn(StringList *warnings, const char *text) {
        (void)string_list_take(warnings, str_printf("Your kernel does not support %s", text));
}

void spec_discard_limits(json_t *host_config, unsigned abilities, StringList *warnings) {
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                if (abilities & rows[i].needs || !is_asked_for(rows[i].key, json_object_get(host_config, rows[i].key)))
                        continue;
                (void)json_object_del(host_config, rows[i].key);
                if (rows[i].warning)
                        warn(warnings, rows[i].warning);
        }
        if (abilities & CGROUP_CAN_SWAP || json_int(host_config, "Memory") <= 0 ||
            json_int(host_config, "MemorySwap") == -1)
                return;
        (void)json_object_set_new(host_config, "MemorySwap", json_integer(-1));
        warn(warnings, "swap limit capabilities" NOT_MOUNTED "Memory limited without swap.");
}
