#include "net/http-wait.h"

#include <errno.h>

typedef struct Await {
        bool done;
        int r;
        HttpAnswer answer;
        Error error;
} Await;

static void on_done(HttpCall *call, int r, const Error *error) {
        Await *await = http_call_userdata(call);

        await->done = true;
        await->r = r;
        await->error = *error;
        if (r < 0)
                return;
        await->answer = (HttpAnswer){
                .status = http_call_status(call),
                .body = slice_dup(http_call_body(call)),
                .length = http_call_body(call).length,
        };
}

static const HttpCallOps call_ops = {.done = on_done};

void http_answer_deinit(HttpAnswer *answer) {
        free(answer->body);
        *answer = (HttpAnswer){0};
}

int http_client_wait(uv_loop_t *loop, HttpClient *client, const HttpCallSpec *spec, HttpAnswer *ret, Error *error) {
        Await await = {0};
        int r;

        r = http_client_call(client, spec, &call_ops, &await, NULL);
        if (r < 0)
                return error_set_errno(error, r, "cannot send the request");
        while (!await.done)
                (void)uv_run(loop, UV_RUN_ONCE);
        if (await.r < 0)
                return error_set(error, await.r, "%s", await.error.text);
        if (!await.answer.body)
                return error_set_errno(error, -ENOMEM, "cannot read the answer");
        *ret = await.answer;
        return 0;
}
