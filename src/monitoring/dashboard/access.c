/* Compares a request's fields with the only values that the dashboard's own page sends. */
#include "monitoring/dashboard/access.h"

#include <assert.h>
#include <openssl/crypto.h>
#include <stdio.h>

#define SCHEME "http://"
#define BEARER "Bearer "

void gate_init(Gate *gate, uint16_t port, GateSecret code, GateSecret token) {
        *gate = (Gate){.origin = SCHEME "127.0.0.1", .code = code, .token = token};
        if (port != 80) /* browsers leave the default port out */
                (void)snprintf(gate->origin, sizeof(gate->origin), SCHEME "127.0.0.1:%u", port);
}

static bool is_secret(Slice text, const GateSecret *secret) {
        assert(strlen(secret->text) == sizeof(secret->text) - 1);

        return text.length == strlen(secret->text) && CRYPTO_memcmp(text.data, secret->text, text.length) == 0;
}

GateAccess gate_judge(const Gate *gate, const GateRequest *request) {
        const Slice shown = request->authorization;
        const size_t skip = strlen(BEARER);

        /* A page whose own name was made to resolve to 127.0.0.1 still sends that name. */
        if (!slice_equals(request->host, slice_from(gate->origin + strlen(SCHEME))))
                return GATE_NOTHING;
        if (!request->origin.data) /* browsers send it with every POST */
                return GATE_FILES;
        if (!slice_equals(request->origin, slice_from(gate->origin)))
                return GATE_NOTHING;
        if (shown.length < skip || memcmp(shown.data, BEARER, skip) != 0)
                return GATE_LOGIN;
        return is_secret((Slice){shown.data + skip, shown.length - skip}, &gate->token) ? GATE_ALL : GATE_LOGIN;
}

bool gate_redeem(Gate *gate, Slice code, GateSecret next) {
        if (!is_secret(code, &gate->code))
                return false;
        gate->code = next;
        return true;
}
