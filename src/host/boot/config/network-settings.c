/* Reads the keys of a network configuration by tables, and has the tables that versions 1 and 2 share. */
#include "host/boot/config/network-settings.h"

#include <assert.h>
#include <errno.h>

#include "host/boot/config/network.h"
#include "host/boot/config/values.h"

const Setting bond_settings[] = {
        {"mode", "Mode", SETTING_NUMBERED,
         "balance-rr active-backup balance-xor broadcast 802.3ad balance-tlb balance-alb", 0, "bond_mode"},
        {"lacp_rate", "LACPTransmitRate", SETTING_NUMBERED, "slow fast", 0, "bond_lacp_rate"},
        {"mii_monitor_interval", "MIIMonitorSec", SETTING_MILLISECONDS, NULL, 0, "bond_miimon"},
        {"min_links", "MinLinks", SETTING_POSITIVE, NULL, INT32_MAX, "bond_min_links"},
        {"transmit_hash_policy", "TransmitHashPolicy", SETTING_NUMBERED, "layer2 layer3+4 layer2+3 encap2+3 encap3+4",
         0, "bond_xmit_hash_policy"},
        {"ad_select", "AdSelect", SETTING_NUMBERED, "stable bandwidth count", 0, "bond_ad_select"},
        {"all_members_active", "AllSlavesActive", SETTING_FLAG, NULL, 0, "all_slaves_active"},
        {"arp_interval", "ARPIntervalSec", SETTING_MILLISECONDS, NULL, 0, "bond_arp_interval"},
        {"arp_ip_targets", "ARPIPTargets", SETTING_ADDRESSES, NULL, 0, "bond_arp_ip_target"},
        {"arp_validate", "ARPValidate", SETTING_NUMBERED, "none active backup all", 0, "bond_arp_validate"},
        {"arp_all_targets", "ARPAllTargets", SETTING_NUMBERED, "any all", 0, NULL},
        {"up_delay", "UpDelaySec", SETTING_MILLISECONDS, NULL, 0, "bond_updelay"},
        {"down_delay", "DownDelaySec", SETTING_MILLISECONDS, NULL, 0, "bond_downdelay"},
        {"fail_over_mac_policy", "FailOverMACPolicy", SETTING_NUMBERED, "none active follow", 0, "bond_fail_over_mac"},
        {"gratuitous_arp", "GratuitousARP", SETTING_POSITIVE, NULL, 255, "bond_num_grat_arp"},
        {"gratuitious_arp", "GratuitousARP", SETTING_POSITIVE, NULL, 255, NULL}, /* netplan's first spelling */
        {"packets_per_member", "PacketsPerSlave", SETTING_POSITIVE, NULL, UINT16_MAX, "packets_per_slave"},
        {"primary_reselect_policy", "PrimaryReselectPolicy", SETTING_NUMBERED, "always better failure", 0,
         "bond_primary_reselect"},
        {"resend_igmp", "ResendIGMP", SETTING_POSITIVE, NULL, 255, NULL},
        {"learn_packet_interval", "LearnPacketIntervalSec", SETTING_SECONDS, NULL, 0, NULL},
        {0},
};

const Setting bridge_settings[] = {
        {"ageing_time", "AgeingTimeSec", SETTING_SECONDS, NULL, 0, "bridge_ageing"},
        {"aging_time", "AgeingTimeSec", SETTING_SECONDS, NULL, 0, NULL},
        {"priority", "Priority", SETTING_POSITIVE, NULL, UINT16_MAX, "bridge_bridgeprio"},
        {"forward_delay", "ForwardDelaySec", SETTING_SECONDS, NULL, 0, "bridge_fd"},
        {"hello_time", "HelloTimeSec", SETTING_SECONDS, NULL, 0, "bridge_hello"},
        {"max_age", "MaxAgeSec", SETTING_SECONDS, NULL, 0, "bridge_maxage"},
        {"stp", "STP", SETTING_FLAG, NULL, 0, "bridge_stp"},
        {0},
};

bool setting_is_word(Slice text) {
        for (size_t i = 0; i < text.length; i++)
                if ((unsigned char)text.data[i] <= ' ' || (unsigned char)text.data[i] > '~' ||
                    strchr("\\\"'", text.data[i]))
                        return false;
        return text.length > 0;
}

int setting_at_line(unsigned line, int r, Error *error) {
        return r == -EINVAL ? error_prefix(error, r, "line %u", line) : r;
}

int setting_node(const ConfigNode *map, const char *key, ConfigKind kind, const ConfigNode **ret, Error *error) {
        const ConfigEntry *entry = config_entry(map, key);

        assert(kind != CONFIG_SCALAR);
        *ret = NULL;
        if (!entry || config_is_null(entry->value))
                return 0;
        if (entry->value->kind != kind)
                return value_refuse(entry, kind == CONFIG_MAP ? "a mapping of keys to values" : "a list", error);
        *ret = entry->value;
        return 0;
}

int setting_check_map(const ConfigNode *node, Error *error) {
        if (node->kind == CONFIG_MAP)
                return 0;
        return error_set(error, -EINVAL, "line %u: a mapping of keys to values is expected here", node->line);
}

int setting_mac(const ConfigNode *map, const char *key, char **mac, Error *error) {
        Slice text = {"", 0};
        int r = value_text(map, key, &text, error);

        assert(!*mac);
        if (r < 0 || text.length == 0)
                return r;
        return setting_at_line(config_peek(map, key)->line, mac_parse(text, mac, error), error);
}

static int format_choice(const ConfigEntry *entry, const Setting *setting, Buffer *to, Error *error) {
        Slice rest = slice_from(setting->words), word;
        uint64_t number = UINT64_MAX;

        if (setting->type == SETTING_NUMBERED)
                (void)str_parse_u64(entry->value->text, UINT8_MAX, &number);
        for (uint64_t i = 0; slice_split(&rest, ' ', &word); i++)
                if (i == number || slice_equals(word, entry->value->text))
                        return buffer_append(to, word.data, word.length);
        return error_set(error, -EINVAL, "line %u: %s must be %sone of: %s", entry->line, entry->written,
                         setting->type == SETTING_FLAG ? "true, false or " : "", setting->words);
}

static int format_time(const ConfigEntry *entry, const char *unit, Buffer *to, Error *error) {
        const char *text = entry->value->text.data;
        size_t digits = strspn(text, "0123456789");

        if (digits > 0 && text[digits] == '.' && strspn(text + digits + 1, "0123456789") > 0)
                digits += 1 + strspn(text + digits + 1, "0123456789");
        if (digits == 0 || digits > 12 ||
            (text[digits] && slice_find_word(slice_from("ms s sec m min h"), ' ', slice_from(text + digits)) < 0))
                return value_refuse(entry, "a time, such as 100ms or 2s", error);
        return buffer_printf(to, "%s%s", text, text[digits] ? "" : unit);
}

static int format_addresses(const ConfigNode *map, const ConfigEntry *entry, SettingType type, Buffer *to,
                            Error *error) {
        _cleanup_string_list_ StringList texts = {0}, addresses = {0};
        int r = value_texts(map, entry->name, &texts, error);

        if (r < 0)
                return r;
        for (size_t i = 0; i < texts.length; i++) {
                if (type == SETTING_PREFIX && strchr(texts.items[i], '/'))
                        r = ip_add_cidr(&addresses, slice_from(texts.items[i]), false, error);
                else
                        r = ip_add(&addresses, slice_from(texts.items[i]), error);
                if (r < 0)
                        return setting_at_line(entry->line, r, error);
                (void)buffer_printf(to, "%s%s", i > 0 ? " " : "", addresses.items[i]);
        }
        return buffer_failed(to);
}

/* Appends nothing if the value leaves the setting as it is. */
static int format_value(const ConfigNode *map, const ConfigEntry *entry, const Setting *setting, Buffer *to,
                        Error *error) {
        Slice text = {"", 0};
        uint64_t number = 0;
        bool flag = false;
        int r = setting->type == SETTING_ADDRESSES ? 0 : value_text(map, entry->name, &text, error);

        if (r < 0)
                return r;
        switch (setting->type) {
        case SETTING_FLAG:
                if (value_is_bool(entry->value, &flag))
                        return buffer_append_string(to, flag ? "yes" : "no");
                return setting->words ? format_choice(entry, setting, to, error)
                                      : value_refuse(entry, "true or false", error);
        case SETTING_NUMBER:
        case SETTING_POSITIVE:
                r = value_number(map, entry->name, setting->max, &number, error);
                return r < 0 || (number == 0 && setting->type == SETTING_POSITIVE) ? r : buffer_append_u64(to, number);
        case SETTING_CHOICE:
        case SETTING_NUMBERED:
                return format_choice(entry, setting, to, error);
        case SETTING_WORD:
                return setting_is_word(text) ? buffer_append(to, text.data, text.length)
                                             : value_refuse(entry, "one word, without quotes or backslashes", error);
        case SETTING_SECONDS:
        case SETTING_MILLISECONDS:
                return format_time(entry, setting->type == SETTING_SECONDS ? "s" : "ms", to, error);
        case SETTING_ADDRESSES:
        case SETTING_PREFIX:
        default:
                return format_addresses(map, entry, setting->type, to, error);
        }
}

int settings_read(const ConfigNode *map, const Setting *table, Buffer *to, Error *error) {
        for (const Setting *setting = table; setting->key; setting++) {
                const ConfigEntry *entry = config_entry(map, setting->key);
                _cleanup_buffer_ Buffer value = BUFFER_INIT;
                int r;

                if (!entry && setting->old_key)
                        entry = config_entry(map, setting->old_key);
                if (!entry || config_is_null(entry->value))
                        continue;
                r = format_value(map, entry, setting, &value, error);
                if (r < 0)
                        return r;
                if (buffer_length(&value) > 0)
                        (void)buffer_printf(to, "%s=%.*s\n", setting->unit_key, (int)buffer_length(&value),
                                            buffer_data(&value));
        }
        return buffer_failed(to);
}
