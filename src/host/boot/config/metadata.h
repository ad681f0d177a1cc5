#pragma once
/*
 * What a datasource knows of its machine besides the user-data, and the documents that say it. A document that is not
 * what it should be is -EINVAL with `error`; what it leaves out is not known. Pure.
 */
#include "host/boot/config/network.h"
#include "host/boot/config/user-data.h"

#define METADATA_DOCUMENT_MAX ((size_t)1024 * 1024)
#define METADATA_KEYS_MAX ((size_t)1000)

typedef struct Metadata {
        char *hostname; /* NULL: not known */
        char *instance_id; /* NULL: not known */
        StringList keys;       /* of the default user */
        StringList owned_keys; /* "USER:KEY": each opens only that user's account */
        Addresses addresses;
        Addresses inferred; /* from a drive or a network configuration: these count only where nothing else gives one */
        NetworkFormat wanted_format; /* of -convert-netconf, set beforehand: chooses where a source has several */
        Buffer network; /* the network's configuration, as it came: see -convert-netconf */
        bool has_network;
        NetworkFormat network_format; /* that it says it has; NETWORK_NONE: only the administrator knows */
        Buffer vendor_data; /* the cloud's own user-data, in any form of a user-data; empty: it has none */
        char *admin_user;   /* the name that the cloud gives the default user; NULL: none */
        StringList warnings; /* what the meta-data asks for and is not carried out, a sentence each */
        char *content_path; /* OpenStack: where `network` is to be fetched from; NULL: nowhere */
        char *seed;         /* NoCloud's "seedfrom": where the other files are; NULL: beside the meta-data */
        bool is_nocloud;    /* set beforehand: its YAML has no "network" as Hetzner's and VMware's have */
        bool disabled;      /* NoCloud's "dsmode: disabled" */
} Metadata;

void metadata_deinit(Metadata *metadata);
#define _cleanup_metadata_ _cleanup_(metadata_deinit)

/* Adds a sentence to the warnings. -ENOMEM. */
int metadata_warn(Metadata *metadata, const char *format, ...) _printf_(2, 3);

/* For a part that the machine can do without: turns its failure `r` into the warning "CONSEQUENCE: WHY". 0 or -ENOMEM. */
int metadata_tolerate(Metadata *metadata, int r, const char *consequence, const Error *why);
#define WITHOUT_ADDRESSES "the machine's addresses are not known"
#define WITHOUT_VENDOR_DATA "the vendor-data is not applied"

/* OpenStack's vendor_data.json and vendor_data2.json; each may be empty. What is wrong with them is a warning. -ENOMEM. */
int metadata_parse_vendor_data(Slice first, Slice second, Metadata *metadata);

/* Makes `text` the network configuration, unless it is empty, and infers addresses from it. -ENOMEM. */
int metadata_offer_network(Metadata *metadata, Slice text, NetworkFormat format);

/* Debian's /etc/network/interfaces as a network configuration of version 1; the caller frees *ret. -EINVAL, -ENOMEM. */
int interfaces_convert(Slice text, char **ret, Error *error);

/* Warns of an address that the cloud offers in `field` and that is not configured; an empty one is none. -ENOMEM. */
int metadata_warn_of_address(Metadata *metadata, const char *field, Slice address);

static inline Address address_of_kind(bool is_public, bool ipv6) {
        if (ipv6)
                return is_public ? ADDRESS_PUBLIC_IPV6 : ADDRESS_PRIVATE_IPV6;
        return is_public ? ADDRESS_PUBLIC_IPV4 : ADDRESS_PRIVATE_IPV4;
}

/* Whether `value` is the inferred address. It is not saved in /etc/environment, where it would count as the administrator's,
 * also on a copy of the disk. Takes NULL for both pointers. */
bool metadata_only_infers(const Metadata *metadata, Address address, const char *value);

/* A config drive's ec2/latest/meta-data.json. */
int metadata_parse_drive_addresses(Slice text, Metadata *metadata, Error *error);

/* A Boolean attribute of Google's: 1, 0, or -EINVAL when it is neither, or is not set. */
int google_parse_switch(Slice text);

/* An attribute with keys. `barred` is why none of them counts, or NULL. Each key that is left out is a warning. */
int metadata_parse_google_keys(Slice lines, time_t now, const char *barred, Metadata *metadata, Error *error);

/* Oracle's list of network cards. */
int metadata_parse_oracle_cards(Slice text, Metadata *metadata, Error *error);

/* Appends the health report that answers the wire server's goal state with "Ready". */
int azure_format_ready(Slice goal_state, Buffer *to, Error *error);

/* OpenStack's meta_data.json, of a config drive or of the service. */
int metadata_parse_openstack(Slice text, Metadata *metadata, Error *error);
int metadata_parse_digitalocean(Slice text, Metadata *metadata, Error *error);
int metadata_parse_packet(Slice text, Metadata *metadata, Error *error);

/* Documents of one cloud each; the second half appends the user-data that is in them to `user_data` (may be NULL). */
int metadata_parse_vultr(Slice text, Metadata *metadata, Buffer *user_data, Error *error);
int metadata_parse_upcloud(Slice text, Metadata *metadata, Buffer *user_data, Error *error);
int metadata_parse_oracle(Slice text, Metadata *metadata, Buffer *user_data, Error *error);
int metadata_parse_scaleway(Slice text, Metadata *metadata, Buffer *user_data, Error *error);
int metadata_parse_akamai(Slice text, Metadata *metadata, Buffer *user_data, Error *error);
int metadata_parse_azure(Slice text, Metadata *metadata, Buffer *user_data, Error *error);

/* The YAML of NoCloud, Hetzner, and of cloud-init on VMware. */
int metadata_parse_yaml(Slice text, Metadata *metadata, Error *error);
int metadata_parse_private_networks(Slice text, Metadata *metadata, Error *error);

/* NoCloud's part of a kernel's command line, or of a machine's serial number. *ret_seed, which the caller frees, is where the
 * user-data lies, if that is said. 1: there is such a part; 0: none; -ENOMEM. */
int nocloud_parse_arguments(Slice line, char **ret_seed, Metadata *metadata);

/* -EINVAL: NoCloud's files cannot be read from such a place. */
int nocloud_check_seed(const char *seed, Error *error);

/* Azure's SharedConfig.xml. */
int metadata_parse_waagent(Slice text, Metadata *metadata, Error *error);

#define CLOUDSIGMA_CONTEXT_MAX ((size_t)4 * 1024 * 1024)

/* Appends the address of the network card with that hardware address; nothing when it has none. */
typedef int (*AddressOfCard)(Slice mac, Buffer *to);

/* CloudSigma's server context; the second appends the user-data that is in it. */
int metadata_parse_cloudsigma(Slice context, AddressOfCard find, Metadata *metadata, Error *error);
int cloudsigma_user_data(Slice context, Buffer *to, Error *error);

/* Sets an address. One that is none is -EINVAL. */
int metadata_set_address(Metadata *metadata, Address address, Slice value, Error *error);

/* The same, but one that is none is as if it were not there. -ENOMEM. */
int metadata_take_address(Metadata *metadata, Address address, Slice value);

/* A host name; a blank and what is behind it do not count. One with a NUL is as if it were not there. */
int metadata_set_hostname(Metadata *metadata, Slice value);

/* The instance's ID in its cloud; an empty one, and one with control characters, is as if it were not there. */
int metadata_set_instance(Metadata *metadata, Slice value);

/* -EMSGSIZE: too many. */
int metadata_add_key(Metadata *metadata, Slice key, Error *error);

/* The same for a text with one key a line. A key that is there already is not added again. */
int metadata_add_key_lines(Metadata *metadata, Slice lines, Error *error);

/* The value of cloud-config-url (or cloud_config_url) on a kernel's command line, the last one that has one; data NULL:
 * there is none. */
Slice cmdline_find_url(Slice cmdline);

/* ---- VMware ---- */

/* Reads a value of "guestinfo."; absent is "". */
typedef int (*GuestInfo)(void *userdata, const char *key, Buffer *to, Error *error);

/* The properties of an OVF environment document, as "key=value"; names keep their "guestinfo.". */
int ovf_parse_properties(Slice text, StringList *properties, Error *error);

/* The value of a property as it is named, without "guestinfo."; "" when it has none. Borrowed. */
const char *ovf_find(const StringList *properties, const char *name);

/* A GuestInfo over such a list. */
int ovf_read(void *properties, const char *key, Buffer *to, Error *error);

/* Host name, addresses by role, and for the network "key=value" lines. */
int metadata_read_vmware(GuestInfo read, void *userdata, Metadata *metadata, Error *error);
