/*
 * /faering/v1/hand-over (docs/formats/illness.md): fleet asks the store of an ill machine to give up the lead. The
 * answer needs neither the disk nor the cluster, since that machine may have lost both.
 */
#include <arpa/inet.h>
#include <errno.h>

#include "store/api/handlers.h"

enum { ADDRESSES_MAX = 1024 };

typedef struct Addresses {
        struct in6_addr items[ADDRESSES_MAX];
        size_t length;
} Addresses;

/* An address of IPv4 gets its mapped form, so that all spellings of one address are equal. */
static bool parse_address(const char *text, struct in6_addr *ret) {
        struct in6_addr mapped = {.s6_addr = {[10] = 0xff, [11] = 0xff}};

        if (inet_pton(AF_INET, text, &mapped.s6_addr[12]) != 1)
                return inet_pton(AF_INET6, text, ret) == 1;
        *ret = mapped;
        return true;
}

static int read_addresses(Slice query, Addresses *addresses) {
        _cleanup_buffer_ Buffer list = BUFFER_INIT;
        const int r = url_query_get(query, "to", &list);
        Slice rest = buffer_slice(&list), part;

        if (r <= 0)
                return r < 0 ? r : -EINVAL;
        while (rest.length > 0 && slice_split(&rest, ',', &part)) {
                char text[INET6_ADDRSTRLEN] = "";

                if (addresses->length == ADDRESSES_MAX || part.length >= sizeof(text))
                        return -EINVAL;
                memcpy(text, part.data, part.length);
                if (strlen(text) != part.length || !parse_address(text, &addresses->items[addresses->length]))
                        return -EINVAL;
                addresses->length++;
        }
        return 0;
}

/* Host names in peer URLs are not resolved, because that may block. */
static bool member_is_at(const StoreMember *member, const Addresses *addresses) {
        for (size_t i = 0; i < member->peer_urls.length; i++) {
                struct in6_addr address;
                Url url;

                if (url_parse(member->peer_urls.items[i], 0, &url, NULL) < 0 || !parse_address(url.host, &address))
                        continue;
                for (size_t k = 0; k < addresses->length; k++)
                        if (IN6_ARE_ADDR_EQUAL(&address, &addresses->items[k]))
                                return true;
        }
        return false;
}

static bool hand_over(Api *api, const Addresses *addresses) {
        size_t count, n_heirs = 0;
        const StoreMember *members = api->backend->members(api->userdata, &count);
        _cleanup_free_ uint64_t *heirs = calloc(count + 1, sizeof(*heirs));

        if (!heirs || !api->backend->hand_over)
                return false;
        for (size_t i = 0; i < count; i++)
                if (member_is_at(&members[i], addresses))
                        heirs[n_heirs++] = members[i].id;
        return api->backend->hand_over(api->userdata, heirs, n_heirs);
}

void hand_over_handle(Api *api, HttpRequest *request, Slice path) {
        const StoreStatus status = api_status(api);
        Addresses addresses = {.length = 0};
        int r;

        (void)path;
        if (!api_allow_method(request, "POST"))
                return;
        if (!api_is_local_root(api, request)) {
                api_respond_message(request, 401, NULL,
                                    "Only root on this member's machine may make it hand the lead over: ask at "
                                    "unix:///run/faering/store/client.sock");
                return;
        }
        r = read_addresses(http_request_query(request), &addresses);
        if (r == -ENOMEM)
                api_respond_no_memory(request);
        else if (r < 0)
                api_respond_message(request, 400, NULL, "\"to\" must be IP addresses with commas between them");
        else if (status.leader_id != status.member_id || hand_over(api, &addresses))
                api_respond(request, 204, NULL, NULL, (Slice){"", 0});
        else
                api_respond_message(request, 409, NULL, "no other voter at these addresses answers");
}
