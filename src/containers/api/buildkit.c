/* POST /grpc and /session: connections that speak gRPC from then on. */
#include "containers/api/handlers.h"

static void serve(ContainersApi *api, HttpRequest *request, const char *session) {
        _cleanup_buffer_ Buffer early = BUFFER_INIT;
        _cleanup_free_ char *key = slice_dup(http_request_header(request, "X-Docker-Expose-Session-Sharedkey"));
        Stream *stream;

        if (!slice_equals(http_request_header(request, "Upgrade"), slice_from("h2c")))
                api_fail(request, 400, "this needs the header \"Upgrade: h2c\"");
        else if (!buildkit_has_room(&api->buildkit))
                api_fail(request, 503, "too many builds are under way");
        else if (http_request_upgrade(request, 101, "Connection: Upgrade\r\nUpgrade: h2c\r\n", &stream, &early) < 0)
                api_fail(request, 500, "out of memory");
        else
                buildkit_serve(&api->buildkit, stream, buffer_slice(&early), session, key ?: "");
}

void api_grpc(ContainersApi *api, HttpRequest *request, const char *argument) {
        (void)argument;
        serve(api, request, NULL);
}

void api_session(ContainersApi *api, HttpRequest *request, const char *argument) {
        _cleanup_free_ char *session = slice_dup(http_request_header(request, "X-Docker-Expose-Session-Uuid"));

        (void)argument;
        if (session && session[0])
                serve(api, request, session);
        else
                api_fail(request, 400, "this needs the header X-Docker-Expose-Session-Uuid");
}
