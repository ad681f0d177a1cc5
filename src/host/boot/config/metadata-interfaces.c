/*
 * Rewrites Debian's /etc/network/interfaces as version 1 of cloud-init's network configuration, as cloud-init does.
 * Options that are not known here keep their names, so that the reader of version 1 reports them. The reader behind
 * -convert-netconf debian would drop them, as coreos-cloudinit did.
 */
#include <errno.h>

#include "host/boot/config/metadata-json.h"

#define BLANKS " \t\r"

typedef struct Converter {
        json_t *config;          /* the list of devices */
        json_t *device, *subnet; /* of the open stanza, borrowed; before the first, the document */
        bool loopback;           /* the stanza only carries the name servers of the machine */
} Converter;

static json_t *find_device(const Converter *converter, const char *name) {
        json_t *device;
        size_t i;

        json_array_foreach (converter->config, i, device)
                if (str_equals(member(device, "name").data, name))
                        return device;
        device = json_pack("{s:s, s:s, s:[]}", "type", "physical", "name", name, "subnets");
        return json_array_append_new(converter->config, device) < 0 ? NULL : device;
}

/* "iface NAME FAMILY METHOD"; an alias such as eth0:1 is a further address of eth0. */
static int begin_stanza(Converter *converter, char *rest) {
        char *name = strtok_r(NULL, BLANKS, &rest);
        const char *family = strtok_r(NULL, BLANKS, &rest), *method = strtok_r(NULL, BLANKS, &rest);
        bool ipv6 = method && str_equals(family, "inet6");

        if (!method || json_array_size(converter->config) == NETWORK_INTERFACES_MAX)
                return -EINVAL;
        converter->loopback = str_equals(method, "loopback");
        if (converter->loopback) {
                converter->device = converter->subnet = json_pack("{s:s}", "type", "nameserver");
                return json_array_append_new(converter->config, converter->device) < 0 ? -ENOMEM : 0;
        }
        if (ipv6 && str_equals(method, "dhcp"))
                method = "dhcp6";
        else if (ipv6 && str_equals(method, "auto"))
                method = "ipv6_slaac";
        name[strcspn(name, ":")] = '\0';
        converter->device = find_device(converter, name);
        converter->subnet = json_pack("{s:s}", "type", method);
        return json_array_append_new(json_object_get(converter->device, "subnets"), converter->subnet) < 0 ? -EINVAL
                                                                                                           : 0;
}

static json_t *split_words(char *rest) {
        json_t *words = json_array();

        for (const char *word; (word = strtok_r(NULL, BLANKS, &rest));)
                (void)json_array_append_new(words, json_string(word));
        return words;
}

static int take_line(Converter *converter, char *line) {
        char *rest = NULL;
        const char *name = strtok_r(line, BLANKS, &rest);
        json_auto_t *words = NULL;
        json_t *value, *into = converter->subnet;

        if (!name || *name == '#' || str_equals(name, "auto") || str_starts_with(name, "allow-"))
                return 0;
        if (str_equals(name, "iface"))
                return begin_stanza(converter, rest);
        words = split_words(rest);
        value = json_array_size(words) == 1 ? json_array_get(words, 0) : words;
        if (str_equals(name, "dns-nameservers") || str_equals(name, "dns_nameservers")) {
                name = converter->loopback ? "address" : "dns_nameservers";
                value = words;
        } else if (str_equals(name, "dns-search") || str_equals(name, "dns_search")) {
                name = converter->loopback ? "search" : "dns_search";
                value = words;
        } else if (str_equals(name, "hwaddress")) { /* "ether" may stand before the address */
                name = "mac_address";
                value = json_array_get(words, json_array_size(words) - 1);
                into = converter->device;
        } else if (str_equals(name, "mtu")) {
                into = converter->device;
        }
        return json_object_set(into, name, value) < 0 ? -EINVAL : 0;
}

int interfaces_convert(Slice text, char **ret, Error *error) {
        json_auto_t *top = json_pack("{s:i, s:[]}", "version", 1, "config");
        Converter converter = {.config = json_object_get(top, "config"), .device = top, .subnet = top};
        Slice line;

        if (!top)
                return -ENOMEM;
        for (size_t number = 1; text.data && slice_split(&text, '\n', &line); number++) {
                _cleanup_free_ char *copy = slice_dup(line);
                int r = copy ? take_line(&converter, copy) : -ENOMEM;

                if (r < 0)
                        return error_set(error, r, "line %zu is neither \"iface NAME FAMILY METHOD\" nor an option",
                                         number);
        }
        *ret = json_dumps(top, 0);
        return *ret ? 0 : -ENOMEM;
}
