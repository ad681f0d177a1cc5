#pragma once
/* A request whose answer is JSON. Its caller waits for it, while the loop goes on with all else that is under way. */
#include <jansson.h>

#include "net/http-client.h"

/* Owns its parts. */
typedef struct JsonAnswer {
        unsigned status;
        char *body;   /* NUL-terminated */
        json_t *json; /* NULL: the body is not JSON */
} JsonAnswer;

void json_answer_deinit(JsonAnswer *answer);
#define _cleanup_json_answer_ _cleanup_(json_answer_deinit)

/* Returns 0 with any status, or a negative errno with `error` if nobody has answered. */
int json_call(uv_loop_t *loop, HttpClient *http, const HttpCallSpec *spec, JsonAnswer *ret, Error *error);
