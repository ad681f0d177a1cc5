#include "host/boot/sources/find.h"

#include <errno.h>
#include <net/if.h>

#include "os/file.h"
#include "os/folder.h"
#include "os/run-program.h"

#define DMI "/sys/class/dmi/id"
#define LABELS "/dev/disk/by-label"
#define SERVICE METADATA_SERVICE
#define LINK_LOCAL "fe80::a9fe:a9fe"

enum { FIELD_MAX = 4096 };

/* ---- what is known of the machine ---- */

typedef struct Texts {
        Buffer vendor, product, serial, uuid, asset_tag, cmdline;
} Texts;

static void texts_deinit(Texts *texts) {
        buffer_deinit(&texts->vendor);
        buffer_deinit(&texts->product);
        buffer_deinit(&texts->serial);
        buffer_deinit(&texts->uuid);
        buffer_deinit(&texts->asset_tag);
        buffer_deinit(&texts->cmdline);
}

/* What cannot be read is not known: not every machine has a firmware that says so, and a part of it only root may read. */
static Slice read_field(const char *folder, const char *name, Buffer *to) {
        _cleanup_free_ char *path = str_printf("%s/%s", folder, name);

        if (!path || file_read(path, FIELD_MAX, to, NULL) < 0 || buffer_length(to) == 0)
                return (Slice){"", 0};
        return slice_trim(buffer_slice(to));
}

/* systemd and faering-init say it of themselves, Docker and Podman by a file. */
static bool is_container(void) {
        static const char *const signs[] = {"/run/systemd/container", "/run/faering/init.sock", "/.dockerenv",
                                            "/run/.containerenv"};

        for (size_t i = 0; i < ARRAY_SIZE(signs); i++)
                if (access(signs[i], F_OK) == 0)
                        return true;
        return false;
}

static int read_facts(const char *folder, Texts *texts, MachineFacts *facts) {
        const char *dmi = folder ?: DMI;
        _cleanup_free_ char *labels = folder ? str_printf("%s/labels", folder) : strdup(LABELS),
                            *container = folder ? str_printf("%s/container", folder) : NULL;

        if (!labels || (folder && !container))
                return -ENOMEM;
        *facts = (MachineFacts){.vendor = read_field(dmi, "sys_vendor", &texts->vendor),
                                .product = read_field(dmi, "product_name", &texts->product),
                                .serial = read_field(dmi, "product_serial", &texts->serial),
                                .uuid = read_field(dmi, "product_uuid", &texts->uuid),
                                .asset_tag = read_field(dmi, "chassis_asset_tag", &texts->asset_tag),
                                .cmdline = read_field(folder ?: "/proc", "cmdline", &texts->cmdline),
                                .container = folder ? access(container, F_OK) == 0 : is_container()};
        return folder_list(labels, "", &facts->labels, NULL) == -ENOMEM ? -ENOMEM : 0;
}

/* ---- what follows ---- */

typedef struct Service {
        const DatasourceKind *kind;
        const char *location;
        bool is_network;
        const char *ipv6; /* the address of the same service for machines without IPv4; NULL: none */
} Service;

static const Service services[] = {
        [CLOUD_AKAMAI] = {&datasource_akamai, SERVICE, true, "fd00:a9fe:a9fe::1"},
        [CLOUD_ALIBABA] = {&datasource_alibaba, "http://100.100.100.200/", true, NULL},
        [CLOUD_AZURE] = {&datasource_azure, SERVICE, true, NULL},
        [CLOUD_CLOUDSIGMA] = {&datasource_cloudsigma, "/dev/ttyS1", false, NULL},
        [CLOUD_DIGITALOCEAN] = {&datasource_digitalocean, SERVICE, true, NULL},
        [CLOUD_EC2] = {&datasource_ec2, SERVICE, true, "fd00:ec2::254"},
        [CLOUD_EXOSCALE] = {&datasource_exoscale, SERVICE, true, NULL},
        [CLOUD_GOOGLE] = {&datasource_gce, "http://metadata.google.internal/", true, NULL},
        [CLOUD_HETZNER] = {&datasource_hetzner, SERVICE, true, LINK_LOCAL},
        [CLOUD_OPENSTACK] = {&datasource_openstack, SERVICE, true, LINK_LOCAL},
        [CLOUD_ORACLE] = {&datasource_oracle, SERVICE, true, "fd00:c1::a9fe:a9fe"},
        [CLOUD_SCALEWAY] = {&datasource_scaleway, "http://169.254.42.42/", true, "fd00:42::42"},
        [CLOUD_UPCLOUD] = {&datasource_upcloud, SERVICE, true, NULL},
        [CLOUD_VMWARE] = {&datasource_guestinfo, "", false, NULL},
        [CLOUD_VULTR] = {&datasource_vultr, SERVICE, true, NULL},
};

/* The index of the first network card; 0: none. Bridges and the like are left out, where a container could answer. */
static unsigned first_card(void) {
        struct if_nameindex *links = if_nameindex();
        unsigned first = 0;

        for (const struct if_nameindex *link = links; link && link->if_index > 0; link++) {
                _cleanup_free_ char *device = str_printf("/sys/class/net/%s/device", link->if_name);

                if (device && access(device, F_OK) == 0 && (first == 0 || link->if_index < first))
                        first = link->if_index;
        }
        if (links)
                if_freenameindex(links);
        return first;
}

/* Both addresses are asked side by side. The source has the same name for both, or its user-data would be applied twice. */
static int add_service(const Service *service, const char *url, DatasourceList *list) {
        bool link_local = service->ipv6 && str_equals(service->ipv6, LINK_LOCAL);
        unsigned card = link_local ? first_card() : 0;
        int r = datasource_list_add(list, service->kind, url && service->is_network ? url : service->location);
        Datasource *second;

        if (r < 0 || url || !service->ipv6 || (link_local && card == 0))
                return r;
        r = datasource_list_add(list, service->kind, service->location);
        if (r < 0)
                return r;
        second = &list->items[list->length - 1];
        second->address = link_local ? str_printf("http://[%s%%25%u]/", service->ipv6, card)
                                     : str_printf("http://[%s]/", service->ipv6);
        return second->address ? 0 : -ENOMEM;
}

static int add_nocloud(const MachineFacts *facts, DatasourceList *list, Metadata *known, Buffer *why, Error *error) {
        _cleanup_free_ char *seed = NULL;
        int r = nocloud_parse_arguments(facts->serial, &seed, known);

        if (r >= 0)
                r = nocloud_parse_arguments(facts->cmdline, &seed, known);
        if (r < 0)
                return r;
        if (!seed)
                return buffer_append_string(
                        why, " without s=URL, so the user-data is expected on a drive with the label cidata");
        if (nocloud_check_seed(seed, error) < 0)
                return error_prefix(error, -EINVAL, "ds=nocloud;s=%s", seed);
        return datasource_list_add(list, &datasource_nocloud, seed);
}

int find_datasource(const char *folder, const char *url, DatasourceList *list, Metadata *known, Buffer *why,
                    Error *error) {
        _cleanup_(texts_deinit) Texts texts = {0};
        MachineFacts facts = {0};
        int r = read_facts(folder, &texts, &facts);
        Cloud cloud = CLOUD_NONE;

        if (r >= 0)
                cloud = identify_cloud(&facts, why);
        if (r >= 0 && cloud == CLOUD_NOCLOUD)
                r = add_nocloud(&facts, list, known, why, error);
        else if (r >= 0 && cloud == CLOUD_VMWARE && !run_program_is_there("vmware-rpctool"))
                r = buffer_append_string(why, "; its guest information needs open-vm-tools, which is not installed");
        else if (r >= 0 && cloud != CLOUD_NONE && cloud != CLOUD_DRIVE)
                r = add_service(&services[cloud], url, list);
        string_list_deinit(&facts.labels);
        return r >= 0 && cloud == CLOUD_DRIVE ? FIND_DRIVE : r;
}

char *find_machine_uuid(const char *folder) {
        _cleanup_(texts_deinit) Texts texts = {0};
        MachineFacts facts = {0};
        int r = read_facts(folder, &texts, &facts);
        char *uuid = r >= 0 ? slice_dup(facts.container ? (Slice){"", 0} : facts.uuid) : NULL;

        string_list_deinit(&facts.labels);
        return uuid;
}
