/* Compares WireGuard's peers with the document. `wg syncconf` would not do: it takes all peers' addresses away for a moment. */
#include "containers/network/wireguard-plan.h"

#include <arpa/inet.h>
#include <errno.h>

#include "base/buffer.h"

/* WireGuard begins a handshake as soon as a peer gets a keepalive. So no first packet waits five seconds for a second attempt
 * because the other machine did not know us yet, and a restarted wireguard-go gets its sessions back. */
#define KEEPALIVE_SEC "25"

/* The columns of the dump's first line, and of the others. */
enum { OWN_PORT = 2, PEER_KEY = 0, PEER_ENDPOINT = 2, PEER_BLOCKS = 3, PEER_KEEPALIVE = 7 };

static Slice column(Slice line, unsigned number) {
        Slice part = {"", 0};

        for (unsigned i = 0; i <= number; i++)
                if (!slice_split(&line, '\t', &part))
                        return (Slice){"", 0};
        return part;
}

static int add_words(StringList *arguments, const char *one, const char *other) {
        return string_list_add(arguments, one) ?: string_list_add(arguments, other);
}

/* As wg prints it. */
static char *format_endpoint(const char *address, unsigned port) {
        char text[INET6_ADDRSTRLEN];
        struct in6_addr address6;

        if (inet_pton(AF_INET6, address, &address6) == 1)
                return str_printf("[%s]:%u", inet_ntop(AF_INET6, &address6, text, sizeof(text)), port);
        return str_printf("%s:%u", address, port);
}

/* A machine that has joined again under another ID may be listed twice with its key. It then gets the blocks of both. */
static char *format_blocks(const ClusterDocument *document, const char *key) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        for (size_t i = 0; i < document->n_peers; i++)
                for (size_t k = 0;
                     str_equals(document->peers[i].key, key) && k < json_array_size(document->peers[i].blocks); k++)
                        (void)buffer_printf(&text, "%s%s", buffer_length(&text) > 0 ? "," : "",
                                            json_string_value(json_array_get(document->peers[i].blocks, k)));
        return buffer_steal_string(&text, NULL);
}

static bool has_same_words(Slice one, Slice other) {
        Slice word;

        if (one.length != other.length)
                return false;
        while (slice_split(&one, ',', &word))
                if (slice_find_word(other, ',', word) < 0)
                        return false;
        return true;
}

/* `line`: the peer's in the dump; empty if it has none. */
static int plan_peer(const ClusterDocument *document, const ClusterPeer *peer, Slice line, StringList *arguments) {
        _cleanup_free_ char *endpoint = format_endpoint(peer->address, document->port),
                            *blocks = format_blocks(document, peer->key);
        bool has_blocks;

        if (!endpoint || !blocks)
                return -ENOMEM;
        has_blocks = has_same_words(slice_from(blocks), column(line, PEER_BLOCKS));
        if (has_blocks && slice_equals(column(line, PEER_ENDPOINT), slice_from(endpoint)))
                return 0;
        if (add_words(arguments, "peer", peer->key) < 0 || add_words(arguments, "endpoint", endpoint) < 0)
                return -ENOMEM;
        return has_blocks ? 0 : add_words(arguments, "allowed-ips", blocks);
}

static int plan_keepalive(const ClusterPeer *peer, Slice line, StringList *arguments) {
        if (slice_equals(column(line, PEER_KEEPALIVE), slice_from(KEEPALIVE_SEC)))
                return 0;
        return add_words(arguments, "peer", peer->key) ?: add_words(arguments, "persistent-keepalive", KEEPALIVE_SEC);
}

/* Machines learn of each other at the same moment, and two handshakes that cross both fail. */
static bool begins_handshake(const char *own_key, const ClusterPeer *peer) {
        return strcmp(own_key, peer->key) < 0;
}

int wireguard_plan_peers(const ClusterDocument *document, const char *own_key, Slice dump, StringList *arguments,
                         StringList *later) {
        _cleanup_free_ char *port = str_printf("%u", document->port);
        _cleanup_free_ Slice *lines = calloc(document->n_peers + 1, sizeof(*lines));
        _cleanup_map_ Map by_key = {0}; /* the element of `lines` for the first peer with that key */
        Slice own = {"", 0}, line;

        if (!port || !lines)
                return -ENOMEM;
        for (size_t i = document->n_peers; i-- > 0;)
                if (map_put(&by_key, slice_from(document->peers[i].key), &lines[i], NULL) < 0)
                        return -ENOMEM;
        (void)slice_split(&dump, '\n', &own);
        (void)map_remove(&by_key, slice_from(own_key));
        if (!slice_equals(column(own, OWN_PORT), slice_from(port)) && add_words(arguments, "listen-port", port) < 0)
                return -ENOMEM;
        while (slice_split(&dump, '\n', &line) && line.length > 0) {
                Slice *known = map_get(&by_key, column(line, PEER_KEY));

                if (known)
                        *known = line;
                else if (string_list_add(arguments, "peer") < 0 ||
                         string_list_add_slice(arguments, column(line, PEER_KEY)) < 0 ||
                         string_list_add(arguments, "remove") < 0)
                        return -ENOMEM;
        }
        for (size_t i = 0; i < document->n_peers; i++) {
                const ClusterPeer *peer = &document->peers[i];

                if (map_get(&by_key, slice_from(peer->key)) != &lines[i])
                        continue;
                if (plan_peer(document, peer, lines[i], arguments) < 0 ||
                    plan_keepalive(peer, lines[i], begins_handshake(own_key, peer) ? arguments : later) < 0)
                        return -ENOMEM;
        }
        return 0;
}
