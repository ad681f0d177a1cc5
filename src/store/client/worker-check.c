#include "store/client/worker-check.h"

typedef struct Asked {
        const WorkerCheck *check;
        HttpRequest *request;
        StoreCall *call;
} Asked;

static void on_gone(HttpRequest *request) {
        Asked *asked = http_request_data(request);

        asked->call = store_call_cancel(asked->call);
        free(asked);
}

static void judge_client(const Asked *asked, const StoreReply *reply) {
        if (reply->code == STORE_KEY_NOT_FOUND)
                asked->check->pass(asked->check->userdata, asked->request);
        else if (reply->r == 0)
                asked->check->refuse(asked->request, 403, CLIENT_REVOKED_TEXT);
        else
                asked->check->refuse(asked->request, 503,
                                     "cannot find out from the store whether this certificate was revoked");
}

static void on_replied(void *userdata, const StoreReply *reply) {
        const Asked asked = *(const Asked *)userdata;

        free(userdata);
        http_request_set_gone(asked.request, NULL, false);
        http_request_set_data(asked.request, NULL);
        if (http_request_client_key(asked.request))
                judge_client(&asked, reply);
        else if (reply->r == 0 && reply->node &&
                 worker_is_listed(http_request_worker(asked.request), slice_from(reply->node->value ?: "")))
                asked.check->pass(asked.check->userdata, asked.request);
        else if (reply->r == 0 || reply->code == STORE_KEY_NOT_FOUND)
                asked.check->refuse(asked.request, 403, "this machine does not belong to the cluster any more");
        else
                asked.check->refuse(asked.request, 503,
                                    "cannot find out from the store whether this machine belongs to the cluster");
}

void worker_check_handle(const WorkerCheck *check, HttpRequest *request) {
        Slice name = http_request_worker(request).name;
        const char *client = http_request_method(request) == HTTP_METHOD_GET ? NULL : http_request_client_key(request);
        _cleanup_free_ char *key = NULL;
        Asked *asked;

        if (!name.data && !client) {
                check->pass(check->userdata, request);
                return;
        }
        key = client ? str_printf(CLIENTS_REVOKED_KEY "/%s", client)
                     : str_printf(WORKERS_KEY "/%.*s", (int)name.length, name.data);
        asked = key ? malloc(sizeof(*asked)) : NULL;
        if (asked)
                *asked = (Asked){.check = check, .request = request};
        if (!asked || storeclient_send(check->client, &(StoreRequest){.verb = STORE_GET, .key = key}, on_replied, asked,
                                       &asked->call) < 0) {
                free(asked);
                check->refuse(request, 503, "out of memory");
                return;
        }
        http_request_set_data(request, asked);
        http_request_set_gone(request, on_gone, true);
}
