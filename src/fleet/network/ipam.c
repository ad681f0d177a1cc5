/* Chooses the addresses of a machine's units, and reads and writes addresses.json. */
#include "fleet/network/ipam.h"

#include <errno.h>

#include "base/array.h"
#include "base/json-write.h"
#include "base/json.h"
#include "fleet/registry/address-plan.h"

enum { ENTRIES_MAX = 16384 }; /* keeps a damaged file from taking long */

void ipam_deinit(Ipam *ipam) {
        for (size_t i = 0; i < ipam->length; i++)
                free(ipam->entries[i].unit);
        free(ipam->entries);
        *ipam = (Ipam){0};
}

static size_t position_of(const Ipam *ipam, const char *unit) {
        size_t i = 0;

        while (i < ipam->length && !str_equals(ipam->entries[i].unit, unit))
                i++;
        return i;
}

static bool has_address(const Ipam *ipam, uint32_t address) {
        for (size_t i = 0; i < ipam->length; i++)
                if (ipam->entries[i].address == address)
                        return true;
        return false;
}

static IpamEntry take_out(Ipam *ipam, size_t at) {
        const IpamEntry entry = ipam->entries[at];

        memmove(&ipam->entries[at], &ipam->entries[at + 1], (--ipam->length - at) * sizeof(entry));
        return entry;
}

static int append(Ipam *ipam, uint32_t address, const char *unit) {
        if (array_reserve(&ipam->entries, &ipam->capacity, ipam->length + 1) < 0)
                return -ENOMEM;
        ipam->entries[ipam->length] = (IpamEntry){address, strdup(unit)};
        if (!ipam->entries[ipam->length].unit)
                return -ENOMEM;
        ipam->length++;
        return 0;
}

int ipam_read(Ipam *ipam, Slice text, Error *error) {
        json_auto_t *json = json_loadb(text.data ?: "", text.length, 0, NULL);
        const json_t *list = json_object_get(json, "addresses"), *item;
        _cleanup_(ipam_deinit) Ipam read = {0};
        size_t i;

        if (json_amount(json, "format") > NETWORK_FORMAT)
                return error_set(error, -ENOTSUP, "it has format %llu, which is of a later release",
                                 (unsigned long long)json_amount(json, "format"));
        if (!json_is_array(list) || json_array_size(list) > ENTRIES_MAX)
                return error_set(error, -EBADMSG, "it is damaged");
        json_array_foreach (list, i, item) {
                const uint32_t address = address_from_text(json_text(item, "address"));

                if (!address || has_address(&read, address) || ipam_find(&read, json_text(item, "unit")))
                        return error_set(error, -EBADMSG, "its entry %zu is damaged", i + 1);
                if (append(&read, address, json_text(item, "unit")) < 0)
                        return -ENOMEM;
        }
        *ipam = read;
        read = (Ipam){0};
        return 0;
}

int ipam_write(const Ipam *ipam, Buffer *to) {
        JsonWriter json = json_writer(to);

        json_begin_object(&json);
        json_field_u64(&json, "format", NETWORK_FORMAT);
        json_field_array(&json, "addresses");
        for (size_t i = 0; i < ipam->length; i++) {
                json_begin_object(&json);
                json_field_string(&json, "address", address_text(ipam->entries[i].address, 0).text);
                json_field_string(&json, "unit", ipam->entries[i].unit);
                json_end_object(&json);
        }
        json_end_array(&json);
        json_end_object(&json);
        return buffer_failed(to);
}

uint32_t ipam_find(const Ipam *ipam, const char *unit) {
        const size_t at = position_of(ipam, unit);

        return at < ipam->length ? ipam->entries[at].address : 0;
}

static bool lies_in_blocks(const IpamChoice *choice, uint32_t address) {
        for (size_t i = 0; i < choice->n_blocks; i++)
                if (address - choice->blocks[i] - BLOCK_FIRST_UNIT < BLOCK_UNITS)
                        return true;
        return false;
}

static uint32_t find_fresh(const Ipam *ipam, const IpamChoice *choice) {
        for (size_t i = 0; i < choice->n_blocks; i++) {
                bool known[BLOCK_SIZE_OF_MACHINE] = {false};

                for (size_t k = 0; k < ipam->length; k++)
                        if (ipam->entries[k].address - choice->blocks[i] < BLOCK_SIZE_OF_MACHINE)
                                known[ipam->entries[k].address - choice->blocks[i]] = true;
                for (uint32_t last = BLOCK_FIRST_UNIT; last <= BLOCK_LAST_UNIT; last++)
                        if (!known[last] && !choice->is_in_use(choice->userdata, choice->blocks[i] + last, NULL))
                                return choice->blocks[i] + last;
        }
        return 0;
}

static uint32_t reclaim(Ipam *ipam, const IpamChoice *choice) {
        for (size_t i = 0; i < ipam->length; i++) {
                const IpamEntry entry = ipam->entries[i];

                if (choice->is_in_use(choice->userdata, entry.address, entry.unit))
                        continue;
                free(take_out(ipam, i).unit);
                return entry.address;
        }
        return 0;
}

int ipam_take(Ipam *ipam, const char *unit, const IpamChoice *choice, uint32_t *ret_address) {
        uint32_t address = ipam_find(ipam, unit);

        if (choice->n_blocks == 0)
                return -ENOSPC;
        if (lies_in_blocks(choice, address)) {
                *ret_address = address;
                return 0;
        }
        for (size_t i = ipam->length; i > 0; i--) /* of an earlier range */
                if (!lies_in_blocks(choice, ipam->entries[i - 1].address))
                        free(take_out(ipam, i - 1).unit);
        address = find_fresh(ipam, choice) ?: reclaim(ipam, choice);
        if (!address)
                return -ENOSPC;
        *ret_address = address;
        return append(ipam, address, unit) ?: 1;
}

void ipam_give_up(Ipam *ipam, const char *unit) {
        const size_t at = position_of(ipam, unit);
        IpamEntry entry;

        if (at == ipam->length)
                return;
        entry = take_out(ipam, at);
        ipam->entries[ipam->length++] = entry;
}
