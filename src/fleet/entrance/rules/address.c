/* Checks an address and its script, and keeps the list in the record "addresses". */
#include "fleet/entrance/rules/address.h"

#include <errno.h>

#include "base/json.h"

static bool is_reachable(int family, const uint8_t *bytes) {
        if (family == AF_INET6)
                return (bytes[0] & 0xe0) == 0x20 || (bytes[0] & 0xfe) == 0xfc; /* global, or unique local */
        return bytes[0] != 0 && bytes[0] != 127 && bytes[0] < 224 && (bytes[0] != 169 || bytes[1] != 254);
}

int entrance_address_parse(const char *text, char ret[static INET6_ADDRSTRLEN], Error *error) {
        const int family = strchr(text, ':') ? AF_INET6 : AF_INET;
        uint8_t bytes[sizeof(struct in6_addr)];

        if (inet_pton(family, text, bytes) != 1)
                return error_set(
                        error, -EINVAL,
                        "expected an IP address without a prefix length, such as 192.168.1.50 or 2001:db8::50");
        if (!is_reachable(family, bytes))
                return error_set(error, -EINVAL, "%s is a loopback, link-local, multicast or reserved address", text);
        (void)inet_ntop(family, bytes, ret, INET6_ADDRSTRLEN);
        return 0;
}

bool entrance_address_read(const json_t *item, EntranceAddress *ret) {
        *ret = (EntranceAddress){.router = json_count(item, "router"),
                                 .id = json_int(item, "id"),
                                 .claim = json_string_value(json_object_get(item, "claim")),
                                 .is_trial = json_flag(item, "trial")};
        return ret->router > ADDRESS_PROBE_ROUTER && ret->router <= ADDRESS_PROBE_ROUTER + ADDRESSES_MAX &&
               entrance_address_parse(json_text(item, "address"), ret->text, NULL) == 0;
}

/* 0: all are taken. */
static unsigned find_free_router(const json_t *list) {
        for (unsigned router = ADDRESS_PROBE_ROUTER + 1; router <= ADDRESS_PROBE_ROUTER + ADDRESSES_MAX; router++) {
                bool is_taken = false;

                for (size_t i = 0; i < json_array_size(list); i++)
                        is_taken |= json_count(json_array_get(list, i), "router") == router;
                if (!is_taken)
                        return router;
        }
        return 0;
}

int entrance_address_put(json_t *record, const EntranceAddress *address, Error *error) {
        json_t *before = json_find(json_object_get(record, "list"), "address", address->text);
        const unsigned router =
                before ? json_count(before, "router") : find_free_router(json_object_get(record, "list"));
        const bool is_in_use = before && !json_flag(before, "trial");
        json_auto_t *item = NULL;

        if (router == 0)
                return error_set(error, -EINVAL, "the entrance has at most %d addresses: remove one first",
                                 ADDRESSES_MAX);
        if (address->claim && (!str_starts_with(address->claim, "#!") || strlen(address->claim) > ADDRESS_SCRIPT_MAX))
                return error_set(error, -EINVAL,
                                 "the script must begin with a line such as #!/bin/sh, and have at most 16 KiB");
        if (is_in_use && !address->claim && json_object_get(before, "claim"))
                return error_set(error, -EINVAL, "%s has a script: give --claim again, or remove the address first",
                                 address->text);
        if (is_in_use && address->is_trial)
                return error_set(error, -EINVAL, "the entrance has %s already", address->text);
        item = json_pack("{ss,si,sI,ss*,sb}", "address", address->text, "router", (int)router, "id", address->id,
                         "claim", address->claim, "trial", address->is_trial);
        if (before)
                return json_object_clear(before) < 0 || json_object_update(before, item) < 0 ? -ENOMEM : 0;
        if (!json_object_get(record, "list") && json_object_set_new(record, "list", json_array()) < 0)
                return -ENOMEM;
        return json_array_append(json_object_get(record, "list"), item) < 0 ? -ENOMEM : 0;
}

int entrance_address_remove(json_t *record, const char *text, Error *error) {
        json_t *list = json_object_get(record, "list");

        for (size_t i = 0; i < json_array_size(list); i++)
                if (str_equals(json_text(json_array_get(list, i), "address"), text))
                        return json_array_size(list) == 1 ? json_object_clear(record) : json_array_remove(list, i);
        return error_set(error, -ENOENT, "the entrance has no address %s; see \"faering entrance address list\"", text);
}
