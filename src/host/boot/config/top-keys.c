/* The keys of a cloud-config as a whole: what stands at its top, and below coreos. */
#include "host/boot/config/keys.h"

static const ConfigKey coreos_keys[] = {
        {"etcd", KEY_SECTION, .keys = etcd_keys, .deprecated = "etcd is no longer shipped in Container Linux"},
        {"etcd2", KEY_SECTION, .keys = etcd2_keys, .deprecated = "etcd2 is no longer shipped in Container Linux",
         .shipped_here = true},
        {"flannel", KEY_SECTION, .keys = flannel_keys},
        {"fleet", KEY_SECTION, .keys = fleet_keys, .deprecated = "fleet is no longer shipped in Container Linux",
         .shipped_here = true},
        {"locksmith", KEY_SECTION, .keys = locksmith_keys},
        {"oem", KEY_SECTION, .keys = oem_keys},
        {"update", KEY_SECTION, .keys = update_keys},
        {"units", KEY_SECTIONS, .keys = unit_keys},
        {0},
};

const ConfigKey cloud_config_keys[] = {
        {"ssh_authorized_keys", .type = KEY_STRINGS, .loose = true},
        {"coreos", KEY_SECTION, .keys = coreos_keys},
        {"write_files", KEY_SECTIONS, .keys = write_files_keys},
        {"hostname", .type = KEY_STRING},
        {"users", KEY_SECTIONS, .keys = user_keys, .loose = true},
        {"manage_etc_hosts", .type = KEY_STRING},
        {"faering", KEY_SECTION, .keys = faering_keys},
        {0},
};
