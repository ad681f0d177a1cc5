#pragma once
/*
 * Which cloud a machine is in, by what its firmware and its kernel say: nothing is asked over the network for it. A machine that
 * nobody knows is in none.
 */
#include "base/buffer.h"
#include "base/str.h"

/* As /sys/class/dmi/id, /proc/cmdline and /dev/disk/by-label have it; "" is not known. Borrowed. */
typedef struct MachineFacts {
        Slice vendor, product, serial, uuid, asset_tag;
        Slice cmdline;
        StringList labels; /* of file systems, in the form of udev: a blank is \x20 */
        bool container;    /* firmware and command line are the host's */
} MachineFacts;

typedef enum Cloud {
        CLOUD_NONE,
        CLOUD_DRIVE,   /* a drive has it, which a unit of its own mounts and applies */
        CLOUD_NOCLOUD, /* the command line or the serial number says where */
        CLOUD_AKAMAI,
        CLOUD_ALIBABA,
        CLOUD_AZURE,
        CLOUD_CLOUDSIGMA,
        CLOUD_DIGITALOCEAN,
        CLOUD_EC2,
        CLOUD_EXOSCALE,
        CLOUD_GOOGLE,
        CLOUD_HETZNER,
        CLOUD_OPENSTACK,
        CLOUD_ORACLE,
        CLOUD_SCALEWAY,
        CLOUD_UPCLOUD,
        CLOUD_VMWARE,
        CLOUD_VULTR,
} Cloud;

/* Appends one line for people that says what was looked at, and what it means. */
Cloud identify_cloud(const MachineFacts *facts, Buffer *why);
