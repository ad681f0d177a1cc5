/* The empty values of Docker's Config and HostConfig. */
#include "containers/runtime/spec.h"

/* Takes `value`. `names` are parted by blanks. */
static void add_missing(json_t *object, json_t *value, const char *names) {
        Slice rest = slice_from(names), name;

        while (slice_split(&rest, ' ', &name))
                if (!json_object_getn(object, name.data, name.length))
                        (void)json_object_setn(object, name.data, name.length, value);
        json_decref(value);
}

void spec_defaults_add_config(json_t *config) {
        add_missing(config, json_string(""), "Hostname Domainname User Image WorkingDir");
        add_missing(config, json_false(), "AttachStdin AttachStdout AttachStderr Tty OpenStdin StdinOnce");
        add_missing(config, json_null(), "Env Cmd Volumes Entrypoint OnBuild Labels");
}

void spec_defaults_add_host(json_t *host_config) {
        add_missing(host_config, json_string(""),
                    "ContainerIDFile VolumeDriver Cgroup PidMode UTSMode UsernsMode Isolation CgroupParent "
                    "CpusetCpus CpusetMems");
        add_missing(host_config, json_false(), "AutoRemove Privileged PublishAllPorts ReadonlyRootfs OomKillDisable");
        add_missing(host_config, json_integer(0),
                    "OomScoreAdj CpuShares Memory NanoCpus BlkioWeight CpuPeriod CpuQuota CpuRealtimePeriod "
                    "CpuRealtimeRuntime MemoryReservation MemorySwap CpuCount CpuPercent IOMaximumIOps "
                    "IOMaximumBandwidth");
        add_missing(host_config, json_null(),
                    "Binds VolumesFrom CapAdd CapDrop ExtraHosts GroupAdd Links SecurityOpt DeviceCgroupRules "
                    "DeviceRequests PidsLimit MaskedPaths ReadonlyPaths");
        add_missing(host_config, json_array(),
                    "Dns DnsOptions DnsSearch Devices Ulimits BlkioWeightDevice BlkioDeviceReadBps "
                    "BlkioDeviceWriteBps BlkioDeviceReadIOps BlkioDeviceWriteIOps");
        add_missing(host_config, json_object(), "PortBindings");
        add_missing(host_config, json_pack("[i,i]", 0, 0), "ConsoleSize");
}

void spec_defaults_drop_host(json_t *host_config) {
        json_auto_t *empty = json_object();
        const char *key;
        json_t *value;

        spec_defaults_add_host(empty);
        json_object_foreach (empty, key, value)
                if (json_equal(json_object_get(host_config, key), value))
                        (void)json_object_del(host_config, key);
}
