#include <errno.h>
#include <unistd.h>

#include "client/docker/client.h"

#define ENDPOINT_DOCKER "unix:///run/docker.sock"

enum { PORT_PLAIN = 2375, PORT_TLS = 2376 };

/* A tunnel to another machine's engine runs in this process (client/docker/tunnel.c). While the loop stands still, it cannot pass
 * on that the far side has closed, so connections are not kept over a pause. */
enum { REUSE_SEC = 2 };

/* docker's own places: $DOCKER_CERT_PATH, or ~/.docker. A file that is not there leaves the choice to tls_files_open(). */
static int take_docker_files(TlsFiles *tls) {
        const char *path = getenv("DOCKER_CERT_PATH"), *home = getenv("HOME");
        const struct {
                char **target;
                const char *name;
        } files[] = {{&tls->ca_file, "ca.pem"}, {&tls->cert_file, "cert.pem"}, {&tls->key_file, "key.pem"}};

        for (size_t i = 0; i < ARRAY_SIZE(files); i++) {
                _cleanup_free_ char *file = path && *path ? str_printf("%s/%s", path, files[i].name)
                                                          : str_printf("%s/.docker/%s", home ?: "", files[i].name);

                if (!file)
                        return -ENOMEM;
                if (!*files[i].target && access(file, R_OK) == 0) {
                        *files[i].target = file;
                        file = NULL;
                }
        }
        return 0;
}

/* "tcp://HOST:PORT" and "HOST:PORT" say nothing of TLS; its own port does. */
static int parse_tcp(const DockerClient *client, const char *address, Url *ret, Error *error) {
        _cleanup_free_ char *url = str_printf("http://%s", address);
        int r = url ? url_parse(url, client->uses_tls ? PORT_TLS : PORT_PLAIN, ret, error) : -ENOMEM;

        if (r >= 0 && (client->uses_tls || ret->port == PORT_TLS))
                ret->scheme = URL_HTTPS;
        return r;
}

static int parse_endpoint(DockerClient *client, Error *error) {
        const char *text = client->endpoint_text;

        if (!text || !*text)
                text = access("/run/faering/containers.sock", F_OK) == 0 ? DOCKER_ENDPOINT_DEFAULT : ENDPOINT_DOCKER;
        if (str_starts_with(text, "tcp://"))
                return parse_tcp(client, text + strlen("tcp://"), &client->endpoint, error);
        if (!str_starts_with(text, "unix:") && !strstr(text, "://"))
                return parse_tcp(client, text, &client->endpoint, error);
        return url_parse(text, PORT_PLAIN, &client->endpoint, error);
}

int docker_connect(DockerClient *client, Error *error) {
        int r = parse_endpoint(client, error);

        if (r >= 0 && client->endpoint.scheme == URL_HTTPS) {
                r = take_docker_files(&client->tls);
                if (r >= 0)
                        r = tls_files_open(&client->tls, error);
        }
        if (r < 0)
                return r;
        client->http = http_client_new(
                &client->loop, &(HttpClientConfig){.tls = client->tls.context, .reuse_time = REUSE_SEC * USEC_PER_SEC});
        return client->http ? 0 : -ENOMEM;
}
