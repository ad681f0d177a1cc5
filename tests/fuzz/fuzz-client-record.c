/* The record of a client in the store: whatever is taken has a possible name and lifetime. */
#include <assert.h>

#include "cluster/clients.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        Client client;

        if (client_parse_record((Slice){(const char *)data, size}, slice_from(""), 0, &client, NULL) < 0)
                return 0;
        assert(machine_name_check(client.name, NULL) == 0);
        assert(client.state == CLIENT_STATE_REPLACED && client.lifetime <= CLIENT_LIFETIME_MAX);
        assert(strlen(client_format_expiry(&client).text) <= strlen("2000-01-01T00:00:00Z"));
        return 0;
}
