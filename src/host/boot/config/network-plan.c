/* The network's configuration in the meta-data becomes units of systemd-networkd. */
#include <errno.h>

#include "host/boot/config/network-devices.h"
#include "host/boot/config/network-settings.h"
#include "host/boot/config/values.h"

static int plan_unit(Planner *planner, const Interface *interface, const char *suffix, Buffer *text) {
        _cleanup_free_ char *path =
                str_printf("/run/systemd/network/%02x-%s.%s", interface->depth, interface_sort_key(interface), suffix);

        if (buffer_failed(text) < 0 || !path)
                return -ENOMEM;
        planner->reload = planner->network = true;
        return buffer_length(text) ? planner_add_file(planner, 0, path, buffer_steal_string(text, NULL)) : 0;
}

static int plan_interface(Planner *planner, const Network *network, const Interface *interface) {
        _cleanup_buffer_ Buffer netdev = BUFFER_INIT, text = BUFFER_INIT;
        int r;

        (void)network_format_netdev(interface, &netdev);
        (void)network_format_network(network, interface, &text);
        r = plan_unit(planner, interface, "netdev", &netdev);
        return r < 0 ? r : plan_unit(planner, interface, "network", &text);
}

/* The first of each kind names the module's options, as modprobe takes them only once. */
static int plan_module(Planner *planner, const Network *network, InterfaceKind kind, const char *module) {
        for (size_t i = 0; i < network->length; i++) {
                Step step = {.kind = STEP_MODULE};
                int r = 0;

                if (network->items[i].kind != kind)
                        continue;
                step.unit = strdup(module);
                for (size_t j = 0; j < network->items[i].options.length && r >= 0; j++)
                        r = string_list_add(&step.options, network->items[i].options.items[j]);
                return planner_add(planner, step, step.unit && r >= 0);
        }
        return 0;
}

static int plan_coreos_format(Planner *planner, int (*parse)(Slice, Network *, Error *), Slice text) {
        _cleanup_network_ Network network = {0};
        int r = parse(text, &network, planner->error);

        if (r < 0)
                return r == -ENOMEM ? r : error_prefix(planner->error, r, "the network configuration in the meta-data");
        r = plan_module(planner, &network, INTERFACE_VLAN, "8021q")
                    ?: plan_module(planner, &network, INTERFACE_BOND, "bonding");
        for (size_t i = 0; i < network.length && r >= 0; i++)
                r = plan_interface(planner, &network, &network.items[i]);
        return r;
}

/* The keys may stand under "network", or at the top. */
static int read_cloud_init(Devices *devices, const ConfigNode *root) {
        const ConfigNode *config = config_child(root, "network") ?: root;
        const ConfigEntry *list = config_peek(config, "config");
        uint64_t version = 0;

        if (config_is_null(config) || (config->kind == CONFIG_MAP && config->length == 0))
                return 0;
        if (list && list->value->kind == CONFIG_SCALAR && str_equals(list->value->text.data, "disabled")) {
                config_use(list);
                (void)config_entry(config, "version");
                return 0;
        }
        if (value_number(config, "version", 2, &version, NULL) < 0 || version == 0)
                return error_set(devices->error, -EINVAL, "line %u: version must be 1 or 2", config->line);
        return version == 1 ? devices_read_version_1(devices, config) : devices_read_version_2(devices, config);
}

static int plan_devices(Planner *planner, int (*read)(Devices *, const ConfigNode *), Slice text) {
        _cleanup_config_tree_ ConfigTree tree = {0};
        _cleanup_(devices_deinit) Devices devices = {.planner = planner, .error = planner->error};
        const BootPlan *plan = planner->plan;
        size_t reported = plan->warnings.length + plan->problems.length;
        int r = config_tree_parse(text, &tree, NULL, planner->error);

        /* A file that is too large must not take the user-data with it. */
        if (r < 0)
                return r == -ENOMEM ? r
                                    : error_prefix(planner->error, -EINVAL, "the network configuration is not YAML");
        if (config_is_null(tree.root))
                return 0;
        r = setting_check_map(tree.root, planner->error) ?: read(&devices, tree.root);
        if (r < 0 && planner->facts->strict)
                return r;
        if (r < 0)
                return devices_tolerate(&devices, r, NULL, "all of it");
        r = planner_report_unused(planner, tree.root, NETWORK_DOCUMENT);
        if (r < 0)
                return r;
        r = devices_settle(&devices, plan->warnings.length + plan->problems.length > reported);
        return r < 0 ? r : devices_plan(&devices);
}

static int plan_format(Planner *planner, NetworkFormat format, Slice text) {
        switch (format) {
        case NETWORK_DEBIAN:
                return plan_coreos_format(planner, network_parse_debian, text);
        case NETWORK_PACKET:
                return plan_coreos_format(planner, network_parse_packet, text);
        case NETWORK_VMWARE:
                return plan_coreos_format(planner, network_parse_vmware, text);
        case NETWORK_OPENSTACK:
                return plan_devices(planner, devices_read_openstack, text);
        case NETWORK_CLOUD_INIT:
                return plan_devices(planner, read_cloud_init, text);
        case NETWORK_NONE:
        case NETWORK_UNKNOWN:
        default:
                return -EINVAL;
        }
}

int plan_network(Planner *planner) {
        const Metadata *metadata = planner->facts->metadata;
        NetworkFormat format = planner->facts->network;

        /* What was not asked for is only done where it is sure to be right. */
        if (format == NETWORK_NONE && metadata && metadata->has_network && planner->facts->rule == RULE_BY_CONTENT)
                format = metadata->network_format;
        if (format != NETWORK_NONE && planner->facts->network == NETWORK_NONE && !planner->facts->networkd &&
            !planner->has_network) {
                planner->has_network = true;
                return planner_warn(planner,
                                    "the network configuration of the meta-data is not applied, as systemd-networkd "
                                    "does not run here; -convert-netconf applies it anyway");
        }
        if (format == NETWORK_NONE || planner->has_network)
                return 0;
        planner->has_network = true;
        if (!metadata || !metadata->has_network)
                return planner_warn(planner, "cannot convert the network configuration: the meta-data has none");
        return plan_format(planner, format,
                           buffer_length(&metadata->network) ? buffer_slice(&metadata->network) : slice_from(""));
}
