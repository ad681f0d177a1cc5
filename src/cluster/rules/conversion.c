#include "cluster/rules/conversion.h"

#include <errno.h>
#include <stdio.h>

#include "base/random.h"
#include "cluster/rules/board.h"

#define BOARD "/_faering/conversion"

enum { MACHINES_SECONDS = 90 }; /* for one step of all, and for the restart of one */

static int put(StoreLink *store, const char *folder, const char *name, Slice value, Error *error) {
        Usec end = clock_monotonic() + MACHINES_SECONDS * USEC_PER_SEC;
        int r;

        while ((r = board_put(store, BOARD, folder, name, value, error)) < 0 && board_is_away(r) &&
               clock_monotonic() < end)
                board_pause();
        return r;
}

/* Until each of these has a value in the folder. *ret_top: as it stands then, to be released. */
static int wait_for(StoreLink *store, const char *folder, const StringList *names, StoreNode **ret_top, Error *error) {
        Usec end = clock_monotonic() + MACHINES_SECONDS * USEC_PER_SEC;

        for (;;) {
                _cleanup_store_node_ StoreNode *top = NULL;
                const char *missing = NULL;
                int r = board_look(store, BOARD, &top, error);

                for (size_t i = 0; r >= 0 && i < names->length; i++)
                        if (!*board_value(top, folder, names->items[i]))
                                missing = names->items[i];
                if (r >= 0 && !missing) {
                        *ret_top = take_ptr(top);
                        return 0;
                }
                if (r < 0 && !board_is_away(r))
                        return r;
                if (clock_monotonic() >= end)
                        return r < 0 ? r
                                     : error_set(error, -ETIMEDOUT,
                                                 "%s does not take part: do fleet and faering-store.service run there? "
                                                 "The cluster is unchanged; run this again",
                                                 missing);
                board_pause();
        }
}

int conversion_address(const json_t *member, char ret[static MACHINE_ADDRESS_MAX], Error *error) {
        const char *text = json_string_value(json_array_get(json_object_get(member, "peerURLs"), 0)) ?: "";
        Url url = {0};

        (void)url_parse(text, 0, &url, NULL);
        if (machine_address_check(url.host, ret, NULL) >= 0)
                return 0;
        return error_set(error, -EOPNOTSUPP,
                         "member %s is found at %s: give it the address of its network first (\"faering store member "
                         "update\")",
                         json_text(member, "name"), text);
}

/* ---- leading ---- */

/* What a machine asks for: its name, a line end, and a request for a certificate. */
static int certify(StoreLink *store, const Authority *authority, const char *address, const char *asked, Error *error) {
        _cleanup_buffer_ Buffer certificate = BUFFER_INIT, sealed = BUFFER_INIT;
        Identity identity = {.role = MACHINE_VOTER};
        const char *line = strchrnul(asked, '\n');
        int r;

        (void)snprintf(identity.name, sizeof(identity.name), "%.*s", (int)(line - asked), asked);
        (void)snprintf(identity.address, sizeof(identity.address), "%s", address);
        r = authority_sign(authority, slice_from(line), &identity, 0, &certificate, error);
        if (r >= 0)
                r = authority_seal(buffer_slice(&certificate), authority->key, &sealed, error);
        if (r >= 0)
                r = put(store, "keys", address, buffer_slice(&sealed), error);
        return r < 0 ? r : put(store, "certificates", address, buffer_slice(&certificate), error);
}

static int lead(StoreLink *store, const Authority *authority, const StringList *addresses,
                void (*told)(const char *address), Error *error) {
        _cleanup_store_node_ StoreNode *asked = NULL;
        int r = wait_for(store, "requests", addresses, &asked, error);

        for (size_t i = 0; r >= 0 && i < addresses->length; i++)
                r = certify(store, authority, addresses->items[i], board_value(asked, "requests", addresses->items[i]),
                            error);
        if (r >= 0)
                r = put(store, "authority", "", authority->certificate, error);
        for (size_t i = 0; r >= 0 && i < addresses->length; i++) {
                const StringList one = {.items = &addresses->items[i], .length = 1};
                _cleanup_store_node_ StoreNode *top = NULL;
                const char *why;

                r = put(store, "turn", "", slice_from(addresses->items[i]), error);
                if (r >= 0)
                        r = wait_for(store, "done", &one, &top, error);
                if (r < 0)
                        return r;
                why = board_value(top, "done", addresses->items[i]);
                if (!str_equals(why, "yes"))
                        return error_set(error, -EREMOTEIO, "%s: %s", addresses->items[i], why);
                told(addresses->items[i]);
        }
        return r;
}

int conversion_lead(StoreLink *store, const StringList *addresses, void (*told)(const char *address), Error *error) {
        _cleanup_buffer_ Buffer certificate = BUFFER_INIT, key = BUFFER_INIT;
        Authority authority;
        uint32_t number;
        char name[9];
        int r;

        random_secret(&number, sizeof(number));
        (void)snprintf(name, sizeof(name), "%08x", number);
        r = authority_make(name, &certificate, &key, error);
        if (r >= 0) {
                authority = (Authority){buffer_slice(&certificate), buffer_slice(&key)};
                r = lead(store, &authority, addresses, told, error);
        }
        if (buffer_length(&key) > 0)
                explicit_bzero(buffer_data(&key), buffer_length(&key));
        (void)store_link_clear(store, BOARD, NULL);
        return r;
}

/* ---- following ---- */

static int take_certificate(const MachineHost *host, const StoreNode *top, const char *address, Slice key,
                            Error *error) {
        const char *certificate = board_value(top, "certificates", address);
        _cleanup_buffer_ Buffer authority_key = BUFFER_INIT;
        char cluster[MACHINE_NAME_MAX + 1];
        MachineSetup setup;
        int r = authority_unseal(slice_from(certificate), key, slice_from(board_value(top, "keys", address)),
                                 &authority_key, error);

        if (r >= 0)
                r = authority_read_name(slice_from(board_value(top, "authority", "")), cluster, error);
        if (r < 0)
                return r;
        setup = (MachineSetup){
                .authority = {slice_from(board_value(top, "authority", "")), buffer_slice(&authority_key)},
                .certificate = slice_from(certificate),
                .key = key,
                .cluster = cluster,
        };
        r = machine_add_certificates(host, &setup, error);
        explicit_bzero(buffer_data(&authority_key), buffer_length(&authority_key));
        return r;
}

int conversion_follow(StoreLink *store, const MachineHost *host, const Identity *identity, Error *error) {
        _cleanup_buffer_ Buffer request = BUFFER_INIT, key = BUFFER_INIT, asked = BUFFER_INIT;
        Usec end = clock_monotonic() + BOARD_SECONDS * USEC_PER_SEC;
        int r = authority_make_request(&request, &key, error);

        if (r < 0 || buffer_printf(&asked, "%s\n%s", identity->name, buffer_string(&request) ?: "") < 0)
                return r < 0 ? r : -ENOMEM;
        r = put(store, "requests", identity->address, buffer_slice(&asked), error);
        while (r >= 0 && clock_monotonic() < end) {
                _cleanup_store_node_ StoreNode *top = NULL;

                r = board_look(store, BOARD, &top, error);
                if (r >= 0 && str_equals(board_value(top, "turn", ""), identity->address)) {
                        r = take_certificate(host, top, identity->address, buffer_slice(&key), error);
                        return put(store, "done", identity->address, slice_from(r < 0 ? error->text : "yes"), NULL);
                }
                r = r < 0 && !board_is_away(r) ? r : 0;
                board_pause();
        }
        return r < 0 ? r : error_set(error, -ETIMEDOUT, "the machine that leads the conversion has stopped responding");
}

/* ---- finishing ---- */

/* Its URLs for other members, by TLS. */
static int list_tls_urls(const json_t *member, StringList *urls) {
        json_t *one;
        size_t i;

        json_array_foreach (json_object_get(member, "peerURLs"), i, one) {
                char url_text[URL_TEXT_MAX];
                Url url;
                int r;

                if (url_parse(json_string_value(one) ?: "", 0, &url, NULL) < 0)
                        continue;
                url.scheme = URL_HTTPS;
                url_format(&url, url_text);
                r = string_list_add(urls, url_text);
                if (r < 0)
                        return r;
        }
        return 0;
}

/* The members still have a majority when they have to reach this one by TLS. */
static int switch_member(StoreLink *store, const json_t *member, Error *error) {
        _cleanup_string_list_ StringList urls = {0};
        Usec end = clock_monotonic() + MACHINES_SECONDS * USEC_PER_SEC;
        int r = list_tls_urls(member, &urls);

        if (r < 0)
                return r;
        r = store_link_update_member(store, store_member_id(member), &urls, error);
        while (r >= 0 && !store_link_has_majority(store)) {
                if (clock_monotonic() >= end)
                        return error_set(error, -ETIMEDOUT, "the members do not reach %s by TLS",
                                         json_text(member, "name"));
                board_pause();
        }
        return r;
}

int conversion_finish(StoreLink *store, Error *error) {
        json_auto_t *members = NULL;
        json_t *member;
        size_t i;
        int r = store_link_list_members(store, &members, error);

        json_array_foreach (members, i, member)
                r = r < 0 ? r : switch_member(store, member, error);
        return r < 0 ? r : store_link_set_guard(store, "tls", error);
}
