#pragma once
/* The flags of faering-boot, which are coreos-cloudinit's and a few more. */
#include "host/boot/config/plan.h"
#include "host/boot/sources/datasource.h"

typedef struct BootSettings {
        DatasourceList sources;
        char *root, *workspace, *ssh_key_name, *oem, *convert;
        NetworkFormat network;
        char *find_facts, *find_url; /* for tests: see find_datasource() */
        bool find, identity;
        bool metadata_service, cmdline, guestinfo, cloudsigma;
        bool every_boot; /* under the name of coreos-cloudinit */
        bool validate, strict, ignore_failure, version, help;
} BootSettings;

void boot_settings_deinit(BootSettings *settings);
#define _cleanup_boot_settings_ _cleanup_(boot_settings_deinit)

/* -EINVAL with `error`. Text for --help is appended. */
int boot_settings_parse(BootSettings *settings, const char *program, int argc, char **argv, Buffer *help, Error *error);
