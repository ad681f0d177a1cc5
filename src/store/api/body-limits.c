/* Only values of keys, users and roles need more than a small body. See docs/formats/api-limits.md. */
#include "store/api/body-limits.h"

#include "store/api/auth-json.h"
#include "store/api/keys-request.h"

/* A role has six lists of up to 1,024 keys. */
enum { AUTH_VALUES_MAX = 16384 };

static bool is_under(Slice path, const char *prefix) {
        const size_t length = strlen(prefix);

        return path.length >= length && memcmp(path.data, prefix, length) == 0 &&
               (path.length == length || path.data[length] == '/');
}

/* Paths are compared as they were sent. No client encodes the letters of these prefixes. */
static HttpBodyLimit find_route(const HttpRequest *request, const BodyRefusals *refusals) {
        const HttpMethod method = http_request_method(request);
        const Slice path = http_request_path(request);

        if ((method == HTTP_METHOD_PUT || method == HTTP_METHOD_POST) && is_under(path, KEYS_PREFIX))
                return (HttpBodyLimit){.bytes = KEYS_FORM_MAX, .refuse = refusals->form};
        if (method == HTTP_METHOD_PUT && (is_under(path, "/v2/auth/users") || is_under(path, "/v2/auth/roles")))
                return (HttpBodyLimit){
                        .bytes = AUTH_JSON_MAX, .json_values = AUTH_VALUES_MAX, .refuse = refusals->other};
        return (HttpBodyLimit){.bytes = HTTP_BODY_SMALL, .refuse = refusals->other};
}

HttpBodyLimit body_limits_find(const HttpRequest *request, uint64_t most, const BodyRefusals *refusals) {
        HttpBodyLimit limit = find_route(request, refusals);

        if (most < limit.bytes) {
                limit.bytes = most;
                limit.refuse = refusals->other;
        }
        return limit;
}
