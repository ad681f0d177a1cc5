/* The routes that need more than 64 KiB. See docs/formats/api-limits.md. */
#include "fleet/api/body-limits.h"

#include "fleet/api/handlers.h"

#define MIB ((uint64_t)1 << 20)

/*
 * A unit file has up to 1 MiB and 16,384 options. In JSON an option is four values and repeats its section, and Go's
 * clients write each of <, > and & as six bytes. A roll also names up to 10,000 machines.
 */
#define UNIT_BYTES (8 * MIB)
enum { UNIT_VALUES = 80000, PLAN_VALUES = 200000, PATCH_VALUES = 10000, VERIFY_VALUES = 1000 };

static const struct {
        HttpMethod method;
        bool anywhere; /* also on the address that serves logs to other machines */
        const char *prefix;
        uint64_t bytes;
        size_t json_values;
} routes[] = {
        {HTTP_METHOD_PUT, false, "/fleet/v1/units", UNIT_BYTES, UNIT_VALUES},
        {HTTP_METHOD_PUT, false, "/v1-alpha/units", UNIT_BYTES, UNIT_VALUES},
        {HTTP_METHOD_PATCH, false, "/fleet/v1/machines", MIB, PATCH_VALUES},
        {HTTP_METHOD_PATCH, false, "/v1-alpha/machines", MIB, PATCH_VALUES},
        {HTTP_METHOD_PUT, false, "/faering/v1/rolls", UNIT_BYTES, UNIT_VALUES},
        {HTTP_METHOD_PUT, false, "/faering/v1/trials", UNIT_BYTES, UNIT_VALUES},
        {HTTP_METHOD_PUT, false, "/faering/v1/applications/", MIB, UNIT_VALUES},
        {HTTP_METHOD_PUT, false, "/faering/v1/application-versions/", 3 * MIB, PLAN_VALUES},
        {HTTP_METHOD_POST, false, "/faering/v1/files/", 10 * MIB, UNIT_VALUES},
        {HTTP_METHOD_POST, false, "/faering/v1/plan", UNIT_BYTES, PLAN_VALUES},
        {HTTP_METHOD_POST, true, "/faering/v1/copy-archive", MIB, UNIT_VALUES},
        {HTTP_METHOD_POST, true, "/faering/v1/copy-intake", MIB, UNIT_VALUES},
        {HTTP_METHOD_POST, true, "/faering/v1/verify", UNIT_BYTES, VERIFY_VALUES},
};

HttpBodyLimit fleet_body_limit(void *userdata, const HttpRequest *request) {
        const Slice path = http_request_path(request);

        (void)userdata;
        for (size_t i = 0; i < ARRAY_SIZE(routes); i++) {
                const size_t length = strlen(routes[i].prefix);

                if (routes[i].method != http_request_method(request) || path.length < length ||
                    memcmp(path.data, routes[i].prefix, length) != 0)
                        continue;
                if (routes[i].anywhere || !http_request_listener_data(request))
                        return (HttpBodyLimit){routes[i].bytes, routes[i].json_values, fleet_fail};
        }
        return (HttpBodyLimit){.bytes = HTTP_BODY_SMALL, .refuse = fleet_fail};
}
