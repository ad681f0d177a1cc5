/* Finds the connection on which a client answers our calls. */
#include "containers/buildkit/internal.h"

const BuildkitClient *buildkit_find_client(const Buildkit *buildkit, const char *session) {
        list_foreach (&buildkit->clients, node) {
                const BuildkitClient *client = container_of(node, BuildkitClient, link);

                if (client->session && str_equals(client->session, session))
                        return client;
        }
        return NULL;
}

GrpcConnection *buildkit_find_session(const Buildkit *buildkit, const char *session) {
        const BuildkitClient *client = buildkit_find_client(buildkit, session);

        return client ? client->connection : NULL;
}
