#pragma once
/*
 * Where user-data and meta-data come from: one table row for each kind. Each blocks, and reaches the network only
 * through the Fetch that it is given.
 */
#include "host/boot/config/metadata.h"
#include "host/boot/config/node.h"
#include "host/boot/sources/fetch.h"

typedef struct Datasource Datasource;

typedef struct DatasourceKind {
        const char *name; /* as coreos-cloudinit logs it: "cloud-drive" */
        bool waits;       /* what is not there yet may come */

        /* 0: it is there. < 0 with `error`: not, or not yet. */
        int (*look)(const Datasource *source, Fetch *fetch, Error *error);
        /* Appends the user-data; nothing when there is none. */
        int (*user_data)(const Datasource *source, Fetch *fetch, Buffer *to, Error *error);
        /* NULL: it has none. */
        int (*metadata)(const Datasource *source, Fetch *fetch, Metadata *metadata, Error *error);
        /* Tells the cloud that the machine has booted, unless the cloud's own agent is enabled below `root`. 1: told; 0: left
         * to the agent. NULL: the cloud does not wait for that. */
        int (*report_ready)(const Datasource *source, Fetch *fetch, const char *root, Error *error);
        const struct Ec2Family *ec2; /* of services that are as EC2's: how they differ */
} DatasourceKind;

struct Datasource {
        const DatasourceKind *kind;
        char *location; /* a path, or an URL; owned */
        char *address;  /* another URL of the same service, which is asked instead; the source keeps its name. Owned, or NULL */
};

extern const DatasourceKind datasource_file;
extern const DatasourceKind datasource_config_drive;
extern const DatasourceKind datasource_waagent;
extern const DatasourceKind datasource_url;
extern const DatasourceKind datasource_cmdline; /* location: of the command line; "/proc/cmdline" */
extern const DatasourceKind datasource_ec2;
extern const DatasourceKind datasource_alibaba;
extern const DatasourceKind datasource_exoscale;
extern const DatasourceKind datasource_azure;
extern const DatasourceKind datasource_hetzner;
extern const DatasourceKind datasource_vultr;
extern const DatasourceKind datasource_upcloud;
extern const DatasourceKind datasource_oracle;
extern const DatasourceKind datasource_scaleway;
extern const DatasourceKind datasource_akamai;
extern const DatasourceKind datasource_nocloud; /* location: an URL or a path that user-data and meta-data are behind */
extern const DatasourceKind datasource_digitalocean;
extern const DatasourceKind datasource_gce;
extern const DatasourceKind datasource_packet;
extern const DatasourceKind datasource_openstack;
extern const DatasourceKind datasource_guestinfo; /* location: "" */
extern const DatasourceKind datasource_ovf;
extern const DatasourceKind datasource_cloudsigma; /* location: the serial port */

#define DATASOURCES_MAX 16
#define WAAGENT_CUSTOM_DATA "/var/lib/waagent/CustomData"

typedef struct DatasourceList {
        Datasource items[DATASOURCES_MAX];
        size_t length;
} DatasourceList;

void datasource_list_deinit(DatasourceList *list);

/* -EINVAL: too many. -ENOMEM. */
int datasource_list_add(DatasourceList *list, const DatasourceKind *kind, const char *location);

#define DATASOURCE_WAIT_SECONDS 300

/*
 * Looks at all of them side by side, again and again with pauses that grow from 100 ms to 30 s, until one is there: the
 * first. -ENOENT with `error`, which says of each why not: all are away for good; -ETIMEDOUT: after `wait`.
 */
int datasource_choose(const DatasourceList *list, Usec wait, const Datasource **ret, Error *error);
