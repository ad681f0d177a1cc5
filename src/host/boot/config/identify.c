#include "host/boot/config/identify.h"

#include <strings.h>

typedef enum Field {
        VENDOR,
        PRODUCT,
        SERIAL,
        UUID,
        ASSET_TAG,
} Field;

typedef struct Rule {
        Cloud cloud;
        Field field;
        const char *value;
        bool is_beginning; /* more may follow */
} Rule;

/* What each provider documents, or has in the machines it sells. */
static const Rule rules[] = {
        {CLOUD_AKAMAI, VENDOR, "Akamai", false},
        {CLOUD_AKAMAI, VENDOR, "Linode", false},
        {CLOUD_ALIBABA, PRODUCT, "Alibaba Cloud ECS", false},
        {CLOUD_AZURE, ASSET_TAG, "7783-7084-3265-9085-8269-3286-77", false},
        {CLOUD_CLOUDSIGMA, PRODUCT, "CloudSigma", false},
        {CLOUD_DIGITALOCEAN, VENDOR, "DigitalOcean", false},
        {CLOUD_EXOSCALE, PRODUCT, "Exoscale", true},
        {CLOUD_GOOGLE, PRODUCT, "Google Compute Engine", false},
        {CLOUD_GOOGLE, SERIAL, "GoogleCloud-", true},
        {CLOUD_HETZNER, VENDOR, "Hetzner", false},
        {CLOUD_ORACLE, ASSET_TAG, "OracleCloud.com", false},
        {CLOUD_SCALEWAY, VENDOR, "Scaleway", false},
        {CLOUD_UPCLOUD, VENDOR, "UpCloud", false},
        {CLOUD_VULTR, VENDOR, "Vultr", false},
        {CLOUD_OPENSTACK, PRODUCT, "OpenStack Nova", false},
        {CLOUD_OPENSTACK, PRODUCT, "OpenStack Compute", false},
        {CLOUD_OPENSTACK, ASSET_TAG, "OpenStack Nova", false},
        {CLOUD_OPENSTACK, ASSET_TAG, "OpenStack Compute", false},
        {CLOUD_OPENSTACK, ASSET_TAG, "OpenTelekomCloud", false},
        {CLOUD_OPENSTACK, ASSET_TAG, "SAP CCloud VM", false},
        {CLOUD_OPENSTACK, ASSET_TAG, "HUAWEICLOUD", false},
        {CLOUD_EC2, VENDOR, "Amazon EC2", false},
        {CLOUD_EC2, UUID, "ec2", true},
        {CLOUD_VMWARE, VENDOR, "VMware", true},
};

static const char *const names[] = {
        [CLOUD_NONE] = "no cloud",         [CLOUD_DRIVE] = "a drive with user-data",
        [CLOUD_NOCLOUD] = "NoCloud",       [CLOUD_AKAMAI] = "Akamai",
        [CLOUD_ALIBABA] = "Alibaba Cloud", [CLOUD_AZURE] = "Azure",
        [CLOUD_CLOUDSIGMA] = "CloudSigma", [CLOUD_DIGITALOCEAN] = "DigitalOcean",
        [CLOUD_EC2] = "Amazon EC2",        [CLOUD_EXOSCALE] = "Exoscale",
        [CLOUD_GOOGLE] = "Google Cloud",   [CLOUD_HETZNER] = "Hetzner",
        [CLOUD_OPENSTACK] = "OpenStack",   [CLOUD_ORACLE] = "Oracle Cloud",
        [CLOUD_SCALEWAY] = "Scaleway",     [CLOUD_UPCLOUD] = "UpCloud",
        [CLOUD_VMWARE] = "VMware",         [CLOUD_VULTR] = "Vultr",
};

static bool matches(const Rule *rule, Slice value) {
        size_t length = strlen(rule->value);

        return (rule->is_beginning ? value.length >= length : value.length == length) &&
               strncasecmp(value.data, rule->value, length) == 0;
}

/* One random UUID in 4,096 begins with "ec2". The machines of EC2 that have no other sign run on Xen. */
static bool is_chance(const Rule *rule, const MachineFacts *facts) {
        return rule->field == UUID && !slice_equals(facts->vendor, slice_from("Xen"));
}

static Cloud by_firmware(const MachineFacts *facts, Buffer *why) {
        static const char *const fields[] = {"vendor", "product", "serial number", "UUID", "asset tag"};
        const Slice values[] = {facts->vendor, facts->product, facts->serial, facts->uuid, facts->asset_tag};

        for (size_t i = 0; i < ARRAY_SIZE(rules); i++)
                if (matches(&rules[i], values[rules[i].field]) && !is_chance(&rules[i], facts)) {
                        (void)buffer_printf(why, "%s: the firmware has the %s \"%s\"", names[rules[i].cloud],
                                            fields[rules[i].field], rules[i].value);
                        return rules[i].cloud;
                }
        (void)buffer_printf(
                why,
                "no cloud: the firmware has the vendor \"%.*s\" and the product \"%.*s\", the kernel command line "
                "has no ds=nocloud, and no drive has the label cidata or config-2",
                (int)min_of(facts->vendor.length, (size_t)64), facts->vendor.data,
                (int)min_of(facts->product.length, (size_t)64), facts->product.data);
        return CLOUD_NONE;
}

/* "ds=nocloud" as a word, or with ";" behind it; GRUB may have put it in quotes. */
static bool has_nocloud(Slice line) {
        static const char word[] = "ds=nocloud";
        const char *at = line.length ? memmem(line.data, line.length, word, strlen(word)) : NULL;

        return at && (at == line.data || strchr(" \"", at[-1]));
}

Cloud identify_cloud(const MachineFacts *facts, Buffer *why) {
        static const char *const labels[] = {"cidata", "CIDATA", "config-2", "CONFIG-2"};

        if (facts->container) {
                (void)buffer_append_string(why, "no cloud: this is a container, whose firmware is its host's");
                return CLOUD_NONE;
        }
        if (has_nocloud(facts->cmdline) || has_nocloud(facts->serial)) {
                (void)buffer_printf(why, "NoCloud: the %s has ds=nocloud",
                                    has_nocloud(facts->cmdline) ? "kernel's command line" : "firmware's serial number");
                return CLOUD_NOCLOUD;
        }
        for (size_t i = 0; i < ARRAY_SIZE(labels); i++)
                if (string_list_contains(&facts->labels, labels[i])) {
                        (void)buffer_printf(why, "%s: one has the label %s", names[CLOUD_DRIVE], labels[i]);
                        return CLOUD_DRIVE;
                }
        return by_firmware(facts, why);
}
