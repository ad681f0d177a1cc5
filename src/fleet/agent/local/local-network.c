/* Keeps the address table in fleet's state directory, and talks to the container engine about the cluster network. */
#include "fleet/agent/local/local-network.h"

#include <errno.h>
#include <unistd.h>

#include "base/json.h"
#include "fleet/agent/local/local-containers.h"
#include "fleet/disk/state-disk.h"
#include "os/file.h"
#include "os/link.h"

#define IPAM_MAX ((size_t)8 << 20)
#define ANSWER_TIME (30 * USEC_PER_SEC)

static char *ipam_path(const NetworkHost *host) {
        return str_printf("%s/addresses.json", ((const LocalNetwork *)host)->state_dir);
}

static int read_ipam(NetworkHost *host, Buffer *to, Error *error) {
        _cleanup_free_ char *path = ipam_path(host);
        const int r = path ? file_read(path, IPAM_MAX, to, error) : -ENOMEM;

        return r == -ENOENT ? 0 : min_of(r, 0);
}

/* It need not reach the disk: no container outlives a loss of power. */
static int write_ipam(NetworkHost *host, Slice text, Error *error) {
        _cleanup_free_ char *path = ipam_path(host);

        if (state_disk_check(error) < 0)
                return -EIO;
        return path ? min_of(file_replace(path, 0644, text, false, error), 0) : -ENOMEM;
}

int local_network_call(HttpClient *http, Slice document, const HttpCallOps *ops, void *userdata, HttpCall **ret_call) {
        Url engine;
        const HttpCallSpec spec = {.url = &engine,
                                   .method = document.data ? "PUT" : "GET",
                                   .target = "/faering/network",
                                   .headers = "Content-Type: application/json\r\n",
                                   .body = document,
                                   .head_timeout = ANSWER_TIME,
                                   .idle_timeout = ANSWER_TIME};
        const char *text = access(OWN_SOCKET, F_OK) < 0 && access(DOCKER_SOCKET, F_OK) == 0 ? "unix://" DOCKER_SOCKET
                                                                                            : "unix://" OWN_SOCKET;

        return url_parse(text, 0, &engine, NULL) ?: http_client_call(http, &spec, ops, userdata, ret_call);
}

json_t *local_network_answer(HttpCall *call, int r, const Error *failure, Error *error) {
        json_auto_t *answer = r < 0 ? NULL : json_loads(http_call_body(call).data ?: "", 0, NULL);

        if (r < 0)
                (void)error_set(error, r, "the container engine does not answer: %s", failure->text);
        else if (http_call_status(call) == 404)
                (void)error_set(error, -ENOTSUP,
                                "the container engine has no cluster network. It must be faering-containers of this "
                                "release; after an upgrade, restart it");
        else if (http_call_status(call) != 200 || !*json_text(answer, "key"))
                (void)error_set(error, -EIO, "%s",
                                *json_text(answer, "message") ? json_text(answer, "message")
                                                              : "the container engine's answer cannot be read");
        else
                return take_ptr(answer);
        return NULL;
}

static void on_answer(HttpCall *call, int r, const Error *failure) {
        const LocalNetwork *network = http_call_userdata(call);
        Error error = ERROR_NONE;
        json_auto_t *answer = local_network_answer(call, r, failure, &error);

        network->applied(network->userdata, answer ? json_text(answer, "key") : NULL, answer ? NULL : error.text);
}

static int apply(NetworkHost *host, Slice document, NetworkApplied applied, void *userdata) {
        static const HttpCallOps ops = {.done = on_answer};
        LocalNetwork *network = (LocalNetwork *)host;
        HttpCall *call;

        network->applied = applied;
        network->userdata = userdata;
        return local_network_call(network->http, document, &ops, network, &call);
}

static unsigned find_mtu(_unused_ NetworkHost *host, const char *address) {
        return link_find_mtu(address);
}

void local_network_init(LocalNetwork *network, const char *state_dir, HttpClient *http) {
        *network =
                (LocalNetwork){.base = {read_ipam, write_ipam, apply, find_mtu}, .state_dir = state_dir, .http = http};
}
