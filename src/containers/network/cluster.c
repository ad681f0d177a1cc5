/* Leads tunnel, rules, flows and the saved document from one state of the cluster network to the next. */
#include "containers/network/cluster.h"

#include <errno.h>
#include <stdio.h>

#include "base/array.h"
#include "containers/network/cluster-rules.h"
#include "containers/network/conntrack.h"
#include "containers/network/network-mend.h"
#include "containers/network/nft.h"
#include "containers/network/route-sizes.h"
#include "os/file.h"

enum { RESTART_MSEC = 100, RETRY_MSEC = 5000 };

struct ClusterNetwork {
        ClusterSettings settings;
        WireGuardSettings tunnel_settings;
        char *path, *key_file;
        ClusterDocument *document; /* NULL: none is in force */
        bool is_saved;
        ClusterRules rules; /* as the kernel has them; zeroed if that is not known */
        ContainerNetwork *routed;
        WireGuard *tunnel;
        uv_timer_t timer; /* until the next repair */
        Error trouble;    /* with tunnel or rules, until they are repaired */
};

const ClusterDocument *cluster_network_document(const ClusterNetwork *cluster) {
        return cluster ? cluster->document : NULL;
}

ContainerNetwork *cluster_network_routed(const ClusterNetwork *cluster) {
        return cluster ? cluster->routed : NULL;
}

const WireGuard *cluster_network_tunnel(const ClusterNetwork *cluster) {
        return cluster_network_document(cluster) ? cluster->tunnel : NULL;
}

/* ---- rules ---- */

static int apply_change(const ClusterRules *before, const ClusterRules *rules, Error *error) {
        _cleanup_buffer_ Buffer commands = BUFFER_INIT;

        if (cluster_rules_format_change(before, rules, &commands) < 0 || !buffer_string(&commands))
                return -ENOMEM;
        if (!before->chains)
                return nft_rewrite_table(RULES_CLUSTER_TABLE, false, buffer_string(&commands), error);
        return buffer_length(&commands) > 0 ? nft_apply(buffer_string(&commands), error) : 0;
}

static int write_rules(ClusterNetwork *cluster, const ClusterDocument *document, Error *error) {
        _cleanup_cluster_rules_ ClusterRules rules = {0};
        int r = cluster_rules_make(document, &rules);

        if (r < 0)
                return r;
        /* A change fails if somebody else has touched the table. */
        if (!cluster->rules.chains || apply_change(&cluster->rules, &rules, NULL) < 0)
                r = apply_change(&(ClusterRules){0}, &rules, error);
        if (r < 0)
                return r;
        cluster_rules_deinit(&cluster->rules);
        cluster->rules = rules;
        rules = (ClusterRules){0};
        return 0;
}

static void remove_rules(ClusterNetwork *cluster) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        cluster_rules_deinit(&cluster->rules);
        if (rules_format_removal(RULES_CLUSTER_TABLE, false, &text) >= 0 && buffer_string(&text))
                (void)nft_apply(buffer_string(&text), NULL);
}

/* New rules hold only for new flows. Without its flow, a sender gets a reset, or is led to another instance. */
static void forget_flows(const ClusterDocument *before, const ClusterDocument *document) {
        _cleanup_free_ uint32_t *gone = calloc(before->n_members + 1, sizeof(*gone));
        size_t n = 0;

        for (size_t i = 0; gone && i < before->n_members; i++)
                if (!document || !cluster_document_keeps(document, &before->members[i]))
                        gone[n++] = before->members[i].address;
        conntrack_forget_addresses(gone, n);
}

/* A client that waits for an answer sends nothing, so it would not notice that its flow is gone. `offer` may be NULL. */
static void reset_former_holders(const ClusterSettings *settings, uint32_t name, const ClusterOffer *old,
                                 const ClusterOffer *offer) {
        for (size_t i = 0; old->is_role && i < old->tasks.length; i++)
                if (!offer || !cluster_addresses_have(&offer->tasks, old->tasks.items[i]))
                        conntrack_forget_offered(name, old->tasks.items[i], settings->reset, settings->userdata);
}

/* A UDP flow has no end. For as long as its sender keeps sending, it would stay with an instance that is stopped or unhealthy. */
static void forget_withdrawn(const ClusterNetwork *cluster, const ClusterDocument *document) {
        const ClusterDocument *before = cluster->document;
        _cleanup_free_ uint32_t *withdrawn = NULL;
        size_t n = 0, capacity = 0;

        for (size_t i = 0; i < before->n_services; i++) {
                const ClusterService *earlier = &before->services[i];
                const ClusterService *service = cluster_document_service(document, earlier->network, earlier->name);

                for (const ClusterOffer *old = earlier->offers; old < earlier->offers + earlier->n_offers; old++) {
                        const ClusterOffer *offer = service ? cluster_service_offer(service, old->application) : NULL;

                        reset_former_holders(&cluster->settings, earlier->address, old, offer);
                        for (size_t k = 0; k < old->instances.length; k++)
                                if ((!offer || !cluster_addresses_have(&offer->instances, old->instances.items[k])) &&
                                    array_reserve(&withdrawn, &capacity, n + 1) == 0)
                                        withdrawn[n++] = old->instances.items[k];
                }
        }
        conntrack_forget_udp_to(withdrawn, n);
}

/* ---- repairs ---- */

static void on_timer(uv_timer_t *timer);

/* Makes rules and tunnel agree with the document that is in force. Each trouble is noted once, and tried again. */
static void repair(ClusterNetwork *cluster) {
        Error error = ERROR_NONE;
        int r = write_rules(cluster, cluster->document, &error)
                        ?: wireguard_apply(cluster->tunnel, cluster->document, &error);

        (void)uv_timer_stop(&cluster->timer);
        if (r >= 0) {
                cluster->trouble = ERROR_NONE;
                return;
        }
        if (!error.text[0])
                (void)error_set_errno(&error, r, "cannot set up the cluster network");
        if (!str_equals(error.text, cluster->trouble.text))
                cluster->settings.note(error.text);
        cluster->trouble = error;
        (void)uv_timer_start(&cluster->timer, on_timer, RETRY_MSEC, 0);
}

static void on_timer(uv_timer_t *timer) {
        repair(timer->data);
}

static void on_tunnel_lost(void *userdata) {
        ClusterNetwork *cluster = userdata;

        cluster->settings.note("wireguard-go has ended: starting it again");
        (void)uv_timer_start(&cluster->timer, on_timer, RESTART_MSEC, 0);
}

static void on_rules_lost(void *userdata) {
        ClusterNetwork *cluster = userdata;

        cluster_rules_deinit(&cluster->rules);
        repair(cluster);
}

/* The timer runs while a repair is due anyway. */
void cluster_network_mend(ClusterNetwork *cluster, Mending *mending) {
        const ClusterDocument *document = cluster_network_document(cluster);
        char room[ADDRESS_TEXT];
        const char *fault;

        if (!document || uv_is_active((uv_handle_t *)&cluster->timer))
                return;
        fault = wireguard_find_fault(cluster->tunnel, document);
        /* The kernel tells nobody of changes to WireGuard's key, port and peers. */
        if (fault || (mending->is_thorough && wireguard_apply(cluster->tunnel, document, NULL) < 0))
                repair(cluster);
        if (cluster->trouble.text[0])
                return;
        if (fault)
                mending_add(mending, 0, NULL, "%s", fault);
        network_mend_setting(wireguard_link(cluster->tunnel), "forwarding", mending);
        for (size_t i = 0; i < document->n_peers; i++) {
                const char *address = cluster_address_format(document->peers[i].own, room);

                if (!network_is_diverted(address, wireguard_link(cluster->tunnel)))
                        continue;
                if (wireguard_check_range(document, NULL) >= 0)
                        network_report_diverted(mending, address, wireguard_link(cluster->tunnel));
                return;
        }
}

int cluster_network_check(ClusterNetwork *cluster, Error *error) {
        if (!wireguard_is_routed(cluster->tunnel, cluster->document))
                repair(cluster);
        return cluster->trouble.text[0] ? error_set(error, -EIO, "%s", cluster->trouble.text)
                                        : wireguard_check_range(cluster->document, error);
}

/* ---- a new document ---- */

static bool has_same(const ClusterDocument *one, const ClusterDocument *other, const char *key) {
        return one && json_equal(json_object_get(one->json, key), json_object_get(other->json, key));
}

static bool has_same_tunnel(const ClusterDocument *one, const ClusterDocument *other) {
        return has_same(one, other, "range") && has_same(one, other, "peers") && one->own == other->own &&
               one->port == other->port && one->mtu == other->mtu;
}

static int make_routed(ClusterNetwork *cluster, const ClusterDocument *document, ContainerNetwork **ret, Error *error) {
        char room[ADDRESS_TEXT];
        _cleanup_free_ char *address =
                str_printf("%s/%u", cluster_address_format(document->own, room), document->prefix);

        return address ? container_network_new_routed(cluster->settings.first, address, on_rules_lost, cluster, ret,
                                                      error)
                       : -ENOMEM;
}

/* Takes `document`, and `routed` if the range is new. Nothing fails from here on. */
static void adopt(ClusterNetwork *cluster, ClusterDocument *document, ContainerNetwork *routed) {
        char room[ADDRESS_TEXT];

        cluster->settings.make_room(cluster->settings.userdata, document, routed != NULL);
        if (routed) {
                container_network_free(cluster->routed, false);
                cluster->routed = routed;
        }
        container_network_set_gateway(cluster->routed, cluster_address_format(document->own, room));
        container_network_set_mirrors(cluster->routed, cluster_document_has_mirrors(document));
        route_sizes_set_tunnel(cluster->routed, document->mtu);
        if (cluster->document) {
                forget_withdrawn(cluster, document); /* first, since it finds the connections by their flows */
                forget_flows(cluster->document, document);
        }
        cluster_document_free(cluster->document);
        cluster->document = document;
}

/* The rules come first, because they guard what the tunnel lets in. */
static int set_up(ClusterNetwork *cluster, const ClusterDocument *document, Error *error) {
        int r = write_rules(cluster, document, error);

        if (r < 0 || (has_same_tunnel(cluster->document, document) && !uv_is_active((uv_handle_t *)&cluster->timer)))
                return r;
        r = wireguard_apply(cluster->tunnel, document, error);
        if (r < 0)
                return r;
        (void)uv_timer_stop(&cluster->timer);
        cluster->trouble = ERROR_NONE;
        return 0;
}

static void undo(ClusterNetwork *cluster) {
        if (cluster->document) {
                repair(cluster);
                return;
        }
        wireguard_remove(cluster->tunnel);
        remove_rules(cluster);
}

int cluster_network_put(ClusterNetwork *cluster, Slice text, Error *error) {
        _cleanup_(cluster_document_freep) ClusterDocument *document = NULL;
        const bool had_mirrors = cluster_document_has_mirrors(cluster->document);
        ContainerNetwork *routed = NULL;
        int r = cluster_document_parse(text, &document, error);

        if (r < 0)
                return r;
        if (cluster->is_saved && !cluster->trouble.text[0] && json_equal(cluster->document->json, document->json))
                return 0;
        /* A route that appears later is only reported: services must still be able to move. */
        if (!has_same(cluster->document, document, "range"))
                r = wireguard_check_range(document, error) ?: make_routed(cluster, document, &routed, error);
        if (r < 0)
                return r;
        r = set_up(cluster, document, error);
        if (r < 0) {
                container_network_free(routed, false);
                undo(cluster);
                return r;
        }
        adopt(cluster, take_ptr(document), routed);
        if (routed || had_mirrors != cluster_document_has_mirrors(cluster->document))
                container_network_update_firewall(cluster->settings.first);
        r = file_replace(cluster->path, 0600, text, true, error);
        cluster->is_saved = r >= 0;
        return r < 0 ? error_prefix(error, -EIO, "the cluster network's document is in force, but is not saved") : 0;
}

int cluster_network_clear(ClusterNetwork *cluster, Error *error) {
        if (unlink(cluster->path) < 0 && errno != ENOENT)
                return error_set_errno(error, -errno, "cannot remove %s", cluster->path);
        cluster->settings.make_room(cluster->settings.userdata, NULL, true);
        cluster->routed = container_network_free(cluster->routed, true);
        container_network_update_firewall(cluster->settings.first);
        if (cluster->document)
                forget_flows(cluster->document, NULL);
        cluster->document = cluster_document_free(cluster->document);
        cluster->is_saved = false;
        cluster->trouble = ERROR_NONE;
        (void)uv_timer_stop(&cluster->timer);
        undo(cluster);
        return 0;
}

/* ---- beginning and end ---- */

/* The document counts also if the tunnel cannot be made at present, because containers that run need their rules and names. */
static int load(ClusterNetwork *cluster, Error *error) {
        _cleanup_(cluster_document_freep) ClusterDocument *document = NULL;
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        ContainerNetwork *routed = NULL;
        int r;

        if (access(cluster->path, F_OK) < 0)
                return 0;
        r = file_read(cluster->path, CLUSTER_DOCUMENT_MAX, &text, error);
        if (r < 0)
                return r;
        r = cluster_document_parse(buffer_slice(&text), &document, error);
        if (r < 0)
                return r;
        /* After a boot the machine may be in another network, which our route would cut off. */
        r = wireguard_is_routed(cluster->tunnel, document) ? 0 : wireguard_check_range(document, error);
        if (r < 0)
                return r;
        r = make_routed(cluster, document, &routed, error);
        if (r < 0)
                return r;
        adopt(cluster, take_ptr(document), routed);
        cluster->is_saved = true;
        repair(cluster);
        return 0;
}

static int find_group(void *userdata, const int **ret_fds, size_t *ret_n, Error *error) {
        const ClusterNetwork *cluster = userdata;

        return cluster->settings.find_group(cluster->settings.userdata, ret_fds, ret_n, error);
}

int cluster_network_new(const ClusterSettings *settings, ClusterNetwork **ret, Error *error) {
        ClusterNetwork *cluster = calloc(1, sizeof(*cluster));
        Error trouble = ERROR_NONE;
        int r;

        if (!cluster)
                return -ENOMEM;
        cluster->settings = *settings;
        cluster->path = str_printf("%s/cluster-network.json", settings->state_dir);
        cluster->key_file = str_printf("%s/cluster-network.key", settings->state_dir);
        cluster->tunnel_settings = (WireGuardSettings){.loop = settings->loop,
                                                       .key_file = cluster->key_file,
                                                       .find_group = find_group,
                                                       .lost = on_tunnel_lost,
                                                       .userdata = cluster};
        (void)uv_timer_init(settings->loop, &cluster->timer);
        cluster->timer.data = cluster;
        r = cluster->path && cluster->key_file ? wireguard_new(&cluster->tunnel_settings, &cluster->tunnel, error)
                                               : -ENOMEM;
        if (r < 0) {
                cluster_network_free(cluster);
                return r;
        }
        r = load(cluster, &trouble);
        if (r < 0) {
                (void)error_prefix(&trouble, r, "%s is not applied", cluster->path);
                settings->note(trouble.text);
        }
        *ret = cluster;
        return 0;
}

static void on_closed(uv_handle_t *handle) {
        free(handle->data);
}

ClusterNetwork *cluster_network_free(ClusterNetwork *cluster) {
        if (!cluster)
                return NULL;
        wireguard_free(cluster->tunnel);
        container_network_free(cluster->routed, false);
        cluster_rules_deinit(&cluster->rules);
        cluster_document_free(cluster->document);
        free(cluster->path);
        free(cluster->key_file);
        uv_close((uv_handle_t *)&cluster->timer, on_closed);
        return NULL;
}
