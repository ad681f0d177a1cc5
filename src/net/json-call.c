/* Adds the parsing of the body to http-wait.h. */
#include "net/json-call.h"

#include "net/http-wait.h"

void json_answer_deinit(JsonAnswer *answer) {
        free(answer->body);
        json_decref(answer->json);
        *answer = (JsonAnswer){0};
}

int json_call(uv_loop_t *loop, HttpClient *http, const HttpCallSpec *spec, JsonAnswer *ret, Error *error) {
        HttpAnswer answer;
        int r;

        *ret = (JsonAnswer){0};
        r = http_client_wait(loop, http, spec, &answer, error);
        if (r >= 0)
                *ret = (JsonAnswer){
                        .status = answer.status, .body = answer.body, .json = json_loads(answer.body, 0, NULL)};
        return r;
}
