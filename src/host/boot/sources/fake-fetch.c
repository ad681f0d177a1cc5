#include "host/boot/sources/fake-fetch.h"

#include <errno.h>

static const char *wanted_header(const FakeFetch *fetch, const char *url) {
        for (const FakePage *page = fetch->pages; fetch->json_header && page->url; page++)
                if (str_equals(page->url, url) && page->body[0] == '{')
                        return fetch->json_header;
        return fetch->header;
}

static int fake_get(Fetch *base, FetchKind kind, const char *url, const char *header, size_t max, Buffer *to, unsigned *ret_status,
                    Error *error) {
        FakeFetch *fetch = container_of(base, FakeFetch, base);

        fetch->gets++;
        if (kind != FETCH_GET && kind != fetch->kind) {
                *ret_status = 405;
                return 0;
        }
        if (kind == FETCH_PUT) {
                *ret_status = fetch->token_header && !str_equals(header ?: "", fetch->token_header) ? 400 : 200;
                return buffer_append_string(to, "TOKEN");
        }
        if (fetch->header && (!header || !str_equals(header, wanted_header(fetch, url)))) {
                *ret_status = 403;
                return 0;
        }
        for (FakePage *page = fetch->pages; page->url; page++) {
                if (!str_equals(page->url, url))
                        continue;
                if (page->failures != 0) {
                        page->failures -= page->failures > 0;
                        return error_set(error, -ECONNREFUSED, "nobody is there");
                }
                if (strlen(page->body) > max)
                        return error_set(error, -EMSGSIZE, "the response has more than %zu bytes", max);
                *ret_status = page->status;
                return buffer_append_string(to, page->body);
        }
        *ret_status = 404;
        return 0;
}

static int fake_pause(Fetch *base, Usec time) {
        container_of(base, FakeFetch, base)->paused += time;
        return 0;
}

void fake_fetch_init(FakeFetch *fetch, FakePage *pages) {
        static const FetchOps ops = {.get = fake_get, .pause = fake_pause};

        *fetch = (FakeFetch){.base = {&ops}, .pages = pages};
}
