/* Compares a request's fields with the only values that the dashboard's own page sends. */
#include "monitoring/dashboard/access.h"

#include <assert.h>
#include <openssl/crypto.h>
#include <stdio.h>

#define SCHEME "http://"
#define BEARER "Bearer "

void dashboard_access_init(DashboardAccess *access, uint16_t port, AccessSecret code, AccessSecret token) {
        *access = (DashboardAccess){.origin = SCHEME "127.0.0.1", .code = code, .token = token};
        if (port != 80) /* browsers leave the default port out */
                (void)snprintf(access->origin, sizeof(access->origin), SCHEME "127.0.0.1:%u", port);
}

static bool is_secret(Slice text, const AccessSecret *secret) {
        assert(strlen(secret->text) == sizeof(secret->text) - 1);

        return text.length == strlen(secret->text) && CRYPTO_memcmp(text.data, secret->text, text.length) == 0;
}

AccessLevel dashboard_access_judge(const DashboardAccess *access, const AccessRequest *request) {
        const Slice shown = request->authorization;
        const size_t skip = strlen(BEARER);

        /* A page whose own name was made to resolve to 127.0.0.1 still sends that name. */
        if (!slice_equals(request->host, slice_from(access->origin + strlen(SCHEME))))
                return ACCESS_NOTHING;
        if (!request->origin.data) /* browsers send it with every POST */
                return ACCESS_FILES;
        if (!slice_equals(request->origin, slice_from(access->origin)))
                return ACCESS_NOTHING;
        if (shown.length < skip || memcmp(shown.data, BEARER, skip) != 0)
                return ACCESS_LOGIN;
        return is_secret((Slice){shown.data + skip, shown.length - skip}, &access->token) ? ACCESS_ALL : ACCESS_LOGIN;
}

bool dashboard_access_redeem(DashboardAccess *access, Slice code, AccessSecret next) {
        if (!is_secret(code, &access->code))
                return false;
        access->code = next;
        return true;
}
