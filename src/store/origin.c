#include "store/origin.h"

#include <errno.h>

#include "base/app-keys.h"
#include "os/neighbor.h"
#include "os/socket-owner.h"

/* On the machine itself only root may, and not that of a container which shares the network. */
static GuardOrigin judge_local(const struct sockaddr_storage *own, const struct sockaddr_storage *peer) {
        static SocketOwnerCache cache; /* requests are judged on the loop's thread only */
        SocketOwner owner;

        if (socket_owner_find(&cache, own, peer, &owner) < 0)
                return GUARD_STRANGER;
        return owner.uid == 0 && owner.place == SOCKET_PLACE_MACHINE ? GUARD_TRUSTED : GUARD_STRANGER;
}

static GuardOrigin find_origin(const HttpRequest *request) {
        struct sockaddr_storage own, peer;
        Neighbor neighbor;
        int r = http_request_addresses(request, &own, &peer);

        if (r == -EAFNOSUPPORT)
                return GUARD_TRUSTED; /* a unix socket: its file says who may */
        if (http_request_peer_is_verified(request))
                return GUARD_TRUSTED;
        if (r < 0 || neighbor_find(&peer, &neighbor) < 0)
                return GUARD_UNKNOWN;
        if (neighbor == NEIGHBOR_CONTAINER)
                return GUARD_STRANGER;
        return neighbor == NEIGHBOR_SELF ? judge_local(&own, &peer) : GUARD_MACHINE;
}

GuardOrigin origin_of_request(HttpRequest *request) {
        unsigned *note = http_request_connection_note(request); /* one more than the origin */

        if (*note == 0)
                *note = (unsigned)find_origin(request) + 1;
        return (GuardOrigin)(*note - 1);
}

/* A search for the owner of each connection would itself make the turn long. So root at a port without TLS waits, too,
 * until its connection has once asked for a guarded key, or has sent a huge body. */
bool origin_may_wait(HttpRequest *request) {
        struct sockaddr_storage own, peer;

        if (http_request_client(request) == CLIENT_READ_ONLY || http_request_header(request, GUARD_ORIGIN_FIELD).data ||
            http_request_header(request, APP_KEYS_FIELD).data)
                return true;
        if (*http_request_connection_note(request) != 0 || http_request_peer_is_verified(request) ||
            http_request_body(request).length > HTTP_BODY_HUGE)
                return origin_of_request(request) != GUARD_TRUSTED;
        return http_request_addresses(request, &own, &peer) != -EAFNOSUPPORT;
}
