/* Chooses the addresses of a machine's units, and reads and writes addresses.json. */
#include "fleet/network/ledger.h"

#include <errno.h>

#include "base/array.h"
#include "base/json-write.h"
#include "base/json.h"
#include "fleet/copy/fields.h"
#include "fleet/registry/address-plan.h"

enum { ENTRIES_MAX = 16384 }; /* keeps a damaged file from taking long */

void ledger_deinit(Ledger *ledger) {
        for (size_t i = 0; i < ledger->length; i++)
                free(ledger->entries[i].unit);
        free(ledger->entries);
        *ledger = (Ledger){0};
}

static size_t position_of(const Ledger *ledger, const char *unit) {
        size_t i = 0;

        while (i < ledger->length && !str_equals(ledger->entries[i].unit, unit))
                i++;
        return i;
}

static bool has_address(const Ledger *ledger, uint32_t address) {
        for (size_t i = 0; i < ledger->length; i++)
                if (ledger->entries[i].address == address)
                        return true;
        return false;
}

static LedgerEntry take_out(Ledger *ledger, size_t at) {
        const LedgerEntry entry = ledger->entries[at];

        memmove(&ledger->entries[at], &ledger->entries[at + 1], (--ledger->length - at) * sizeof(entry));
        return entry;
}

static int append(Ledger *ledger, uint32_t address, const char *unit) {
        if (array_reserve(&ledger->entries, &ledger->capacity, ledger->length + 1) < 0)
                return -ENOMEM;
        ledger->entries[ledger->length] = (LedgerEntry){address, strdup(unit)};
        if (!ledger->entries[ledger->length].unit)
                return -ENOMEM;
        ledger->length++;
        return 0;
}

int ledger_read(Ledger *ledger, Slice text, Error *error) {
        json_auto_t *json = json_loadb(text.data ?: "", text.length, 0, NULL);
        const json_t *list = json_object_get(json, "addresses"), *item;
        _cleanup_(ledger_deinit) Ledger read = {0};
        size_t i;

        if (json_amount(json, "format") > NETWORK_FORMAT)
                return error_set(error, -ENOTSUP, "it has format %llu, which is of a later release",
                                 (unsigned long long)json_amount(json, "format"));
        if (!json_is_array(list) || json_array_size(list) > ENTRIES_MAX)
                return error_set(error, -EBADMSG, "it is damaged");
        json_array_foreach (list, i, item) {
                const uint32_t address = address_from_text(json_text(item, "address"));

                if (!address || has_address(&read, address) || ledger_find(&read, json_text(item, "unit")))
                        return error_set(error, -EBADMSG, "its entry %zu is damaged", i + 1);
                if (append(&read, address, json_text(item, "unit")) < 0)
                        return -ENOMEM;
        }
        *ledger = read;
        read = (Ledger){0};
        return 0;
}

int ledger_write(const Ledger *ledger, Buffer *to) {
        JsonWriter json = json_writer(to);

        json_begin_object(&json);
        json_field_u64(&json, "format", NETWORK_FORMAT);
        json_field_array(&json, "addresses");
        for (size_t i = 0; i < ledger->length; i++) {
                json_begin_object(&json);
                json_field_string(&json, "address", address_text(ledger->entries[i].address, 0).text);
                json_field_string(&json, "unit", ledger->entries[i].unit);
                json_end_object(&json);
        }
        json_end_array(&json);
        json_end_object(&json);
        return buffer_failed(to);
}

uint32_t ledger_find(const Ledger *ledger, const char *unit) {
        const size_t at = position_of(ledger, unit);

        return at < ledger->length ? ledger->entries[at].address : 0;
}

static bool lies_in_blocks(const LedgerChoice *choice, uint32_t address) {
        for (size_t i = 0; i < choice->n_blocks; i++)
                if (address - choice->blocks[i] - BLOCK_FIRST_UNIT < BLOCK_UNITS)
                        return true;
        return false;
}

static uint32_t find_fresh(const Ledger *ledger, const LedgerChoice *choice) {
        for (size_t i = 0; i < choice->n_blocks; i++) {
                bool known[BLOCK_SIZE_OF_MACHINE] = {false};

                for (size_t k = 0; k < ledger->length; k++)
                        if (ledger->entries[k].address - choice->blocks[i] < BLOCK_SIZE_OF_MACHINE)
                                known[ledger->entries[k].address - choice->blocks[i]] = true;
                for (uint32_t last = BLOCK_FIRST_UNIT; last <= BLOCK_LAST_UNIT; last++)
                        if (!known[last] && !choice->is_in_use(choice->userdata, choice->blocks[i] + last, NULL))
                                return choice->blocks[i] + last;
        }
        return 0;
}

static uint32_t reclaim(Ledger *ledger, const LedgerChoice *choice) {
        for (size_t i = 0; i < ledger->length; i++) {
                const LedgerEntry entry = ledger->entries[i];

                if (choice->is_in_use(choice->userdata, entry.address, entry.unit))
                        continue;
                free(take_out(ledger, i).unit);
                return entry.address;
        }
        return 0;
}

int ledger_take(Ledger *ledger, const char *unit, const LedgerChoice *choice, uint32_t *ret_address) {
        uint32_t address = ledger_find(ledger, unit);

        if (choice->n_blocks == 0)
                return -ENOSPC;
        if (lies_in_blocks(choice, address)) {
                *ret_address = address;
                return 0;
        }
        for (size_t i = ledger->length; i > 0; i--) /* of an earlier range */
                if (!lies_in_blocks(choice, ledger->entries[i - 1].address))
                        free(take_out(ledger, i - 1).unit);
        address = find_fresh(ledger, choice) ?: reclaim(ledger, choice);
        if (!address)
                return -ENOSPC;
        *ret_address = address;
        return append(ledger, address, unit) ?: 1;
}

void ledger_give_up(Ledger *ledger, const char *unit) {
        const size_t at = position_of(ledger, unit);
        LedgerEntry entry;

        if (at == ledger->length)
                return;
        entry = take_out(ledger, at);
        ledger->entries[ledger->length++] = entry;
}
