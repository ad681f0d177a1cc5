/* Groups published ports by the container's port, in a time that grows linearly with their number. */
#include "containers/api/ports.h"

#include <stdio.h>

#include "containers/runtime/spec.h"

enum { KEY_TEXT = sizeof("65535/tcp") };

static void add_binding(json_t *list, const char *address, unsigned port) {
        (void)json_array_append_new(list,
                                    json_pack("{s:s, s:o}", "HostIp", address, "HostPort", json_sprintf("%u", port)));
}

json_t *api_ports_describe(const NetworkPort *ports, size_t n_ports, const StringList *exposed) {
        json_t *all = json_object();
        char key[KEY_TEXT];

        for (size_t i = 0; i < n_ports; i++) {
                (void)snprintf(key, sizeof(key), "%u/%.3s", ports[i].container, ports[i].protocol);
                if (!json_object_get(all, key))
                        (void)json_object_set_new(all, key, json_array());
                add_binding(json_object_get(all, key), ports[i].address, ports[i].host);
                if (ports[i].both)
                        add_binding(json_object_get(all, key), "::", ports[i].host);
        }
        for (size_t i = 0; i < exposed->length; i++) {
                char protocol[4] = "";
                uint16_t port = 0;

                (void)spec_port_parse(exposed->items[i], &port, protocol, NULL); /* an image may expose SCTP */
                (void)snprintf(key, sizeof(key), "%u/%s", port, protocol);
                if (!json_object_get(all, key))
                        (void)json_object_set_new(all, exposed->items[i], json_null());
        }
        return all;
}
