/* Redirects are followed here and not by libcurl, because each URL has its own proxy and its own right to a log-in. */
#include "containers/image/exchange.h"

#include <assert.h>
#include <ctype.h>
#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <unistd.h>

#include "base/version.h"
#include "net/blocklist.h"
#include "os/libcurl.h"

enum {
        CONNECT_SECONDS = 30, /* as dockerd; glibc waits 5 s for each name server that is down */
        KEEPALIVE_SECONDS = 30,
        REDIRECTS_MAX = 10,
};

/* The request to one URL. */
typedef struct Hop {
        Exchange *exchange;
        Error *error;
        int r;             /* what has ended it from our side */
        uint64_t position; /* in the request's body */
        Usec heard;        /* when bytes last moved; 0: it is not connected yet */
        bool fell_silent;
        bool met_blocklist;
        char text[CURL_ERROR_SIZE];
} Hop;

#define SET(option, value) (void)libcurl.easy_setopt(curl, CURLOPT_##option, value)

void exchange_client_deinit(ExchangeClient *client) {
        if (client->curl)
                libcurl.easy_cleanup(take_ptr(client->curl));
}

/* ---- URLs ---- */

/* Without the query, which can hold signatures. */
static int shown_length(const char *url) {
        return (int)min_of(strcspn(url, "?"), (size_t)300);
}

int exchange_origin(const char *url, char ret[static EXCHANGE_ORIGIN_MAX], Error *error) {
        char *scheme = NULL, *host = NULL, *port = NULL;
        int length = 0, r = libcurl_load(error);
        CURLU *parts;

        if (r < 0)
                return r;
        parts = libcurl.url();
        if (parts && !libcurl.url_set(parts, CURLUPART_URL, url, 0) &&
            !libcurl.url_get(parts, CURLUPART_SCHEME, &scheme, 0) &&
            !libcurl.url_get(parts, CURLUPART_HOST, &host, 0) &&
            !libcurl.url_get(parts, CURLUPART_PORT, &port, CURLU_DEFAULT_PORT) &&
            (str_equals(scheme, "http") || str_equals(scheme, "https")))
                length = snprintf(ret, EXCHANGE_ORIGIN_MAX, "%s://%s:%s", scheme, host, port);
        libcurl.free(scheme);
        libcurl.free(host);
        libcurl.free(port);
        libcurl.url_cleanup(parts);
        if (length <= 0 || length >= EXCHANGE_ORIGIN_MAX)
                return error_set(error, -EINVAL, "\"%.*s\" is not an http or https URL", shown_length(url), url);
        for (int i = 0; i < length; i++)
                ret[i] = (char)tolower((unsigned char)ret[i]);
        return 0;
}

const char *exchange_header(const Exchange *exchange, const char *name, size_t index) {
        struct curl_header *header;

        return libcurl.easy_header(exchange->client->curl, name, index, CURLH_HEADER, -1, &header) == CURLHE_OK
                       ? header->value
                       : "";
}

char *exchange_location(const Exchange *exchange) {
        const char *location = exchange_header(exchange, "Location", 0), *base = NULL;
        CURLU *url = libcurl.url();
        char *text = NULL, *copy = NULL;

        (void)libcurl.easy_getinfo(exchange->client->curl, CURLINFO_EFFECTIVE_URL, &base);
        if (*location && url && base && !libcurl.url_set(url, CURLUPART_URL, base, 0) &&
            !libcurl.url_set(url, CURLUPART_URL, location, 0) && !libcurl.url_get(url, CURLUPART_URL, &text, 0))
                copy = strdup(text);
        libcurl.free(text);
        libcurl.url_cleanup(url);
        return copy;
}

uint64_t exchange_retry_seconds(const Exchange *exchange) {
        curl_off_t seconds = 0;

        (void)libcurl.easy_getinfo(exchange->client->curl, CURLINFO_RETRY_AFTER, &seconds);
        return seconds > 0 ? (uint64_t)seconds : 0;
}

/* ---- what libcurl calls ---- */

static size_t on_bytes(char *bytes, size_t one, size_t length, void *userdata) {
        Hop *hop = userdata;
        Exchange *exchange = hop->exchange;

        assert(one == 1);
        (void)libcurl.easy_getinfo(exchange->client->curl, CURLINFO_RESPONSE_CODE, &exchange->status);
        if (!exchange_succeeded(exchange)) {
                const size_t known = strlen(exchange->refusal);

                (void)snprintf(exchange->refusal + known, sizeof(exchange->refusal) - known, "%.*s", (int)length,
                               bytes);
        } else if (exchange->take && length > 0) {
                hop->r = exchange->take(exchange, (Slice){bytes, length}, hop->error);
                exchange->received += length;
        }
        hop->heard = clock_monotonic();
        return hop->r < 0 ? 0 : length;
}

static size_t on_send(char *room, size_t one, size_t count, void *userdata) {
        Hop *hop = userdata;
        Exchange *exchange = hop->exchange;
        const size_t wanted = min_of((uint64_t)(one * count), exchange->size - hop->position);
        ssize_t done = (ssize_t)wanted;

        if (wanted == 0)
                return 0;
        if (exchange->text.data)
                memcpy(room, exchange->text.data + hop->position, wanted);
        else
                done = pread(exchange->file, room, wanted, (off_t)hop->position);
        if (done <= 0) {
                hop->r = error_set_errno(hop->error, done < 0 ? -errno : -EIO, "cannot read the file that is sent");
                return CURL_READFUNC_ABORT;
        }
        hop->position += (uint64_t)done;
        hop->heard = clock_monotonic();
        if (exchange->sending)
                exchange->sending(exchange, hop->position, (size_t)done);
        return (size_t)done;
}

/* libcurl begins again when a connection that it had kept turns out to be closed. */
static int on_rewind(void *userdata, curl_off_t offset, int origin) {
        Hop *hop = userdata;

        hop->position = hop->exchange->first + (uint64_t)offset;
        return origin == SEEK_SET ? CURL_SEEKFUNC_OK : CURL_SEEKFUNC_CANTSEEK;
}

static int on_connected(void *userdata, _unused_ char *peer, _unused_ char *own, _unused_ int peer_port,
                        _unused_ int own_port) {
        ((Hop *)userdata)->heard = clock_monotonic();
        return CURL_PREREQFUNC_OK;
}

/* libcurl calls this for each address that it tries, so a name cannot change its meaning after the check. */
static curl_socket_t on_socket(void *userdata, _unused_ curlsocktype purpose, struct curl_sockaddr *address) {
        Hop *hop = userdata;

        if (blocklist_blocks(hop->exchange->client->blocklist, &address->addr)) {
                hop->met_blocklist = true;
                return CURL_SOCKET_BAD;
        }
        return socket(address->family, address->socktype | SOCK_CLOEXEC, address->protocol);
}

/* About once a second, also in silence. */
static int on_tick(void *userdata, _unused_ curl_off_t total, _unused_ curl_off_t now, _unused_ curl_off_t up_total,
                   _unused_ curl_off_t up_now) {
        Hop *hop = userdata;
        const Exchange *exchange = hop->exchange;
        const ExchangeClient *client = exchange->client;
        const unsigned limit = exchange->received > 0 ? exchange->pause_seconds : exchange->answer_seconds;

        if (client->cancelled && client->cancelled(client->userdata))
                hop->r = error_set(hop->error, -ECANCELED, "it was cancelled");
        hop->fell_silent = hop->heard && clock_monotonic() - hop->heard > limit * USEC_PER_SEC;
        return hop->r < 0 || hop->fell_silent;
}

/* ---- one URL ---- */

/* Go's defaults: port 80, and the proxy looks names up also with socks5://. */
static void set_proxy(CURL *curl, const char *proxy) {
        SET(NOPROXY, "");
        if (str_starts_with(proxy, "socks5://")) {
                SET(PROXYTYPE, (long)CURLPROXY_SOCKS5_HOSTNAME);
                proxy += strlen("socks5://");
        } else if (!strstr(proxy, "://") || str_starts_with(proxy, "http://")) {
                SET(PROXYPORT, 80L);
        }
        SET(PROXY, proxy);
}

static void set_connection(const ExchangeClient *client) {
        CURL *curl = client->curl;

        if (client->authorities) {
                struct curl_blob blob = {(void *)(uintptr_t)client->authorities, strlen(client->authorities),
                                         CURL_BLOB_NOCOPY};

                SET(CAINFO_BLOB, &blob);
        }
        SET(SSLCERT, client->cert_file);
        SET(SSLKEY, client->key_file);
        SET(SSL_VERIFYPEER, client->unverified ? 0L : 1L);
        SET(SSL_VERIFYHOST, client->unverified ? 0L : 2L);
        SET(USERAGENT, "faering/" FAERING_VERSION);
        SET(NOSIGNAL, 1L);
        SET(PROTOCOLS_STR, "http,https");
        SET(CONNECTTIMEOUT, (long)(client->connect_seconds ?: CONNECT_SECONDS));
        SET(TCP_KEEPALIVE, 1L); /* tells a server that is gone from one that is slow */
        SET(TCP_KEEPIDLE, (long)KEEPALIVE_SECONDS);
        SET(TCP_KEEPINTVL, (long)KEEPALIVE_SECONDS / 3);
}

static void set_request(CURL *curl, Hop *hop) {
        const Exchange *exchange = hop->exchange;
        const char *method = exchange->method ?: "GET";

        SET(ERRORBUFFER, hop->text);
        SET(WRITEFUNCTION, on_bytes);
        SET(WRITEDATA, hop);
        SET(PREREQFUNCTION, on_connected);
        SET(PREREQDATA, hop);
        SET(NOPROGRESS, 0L);
        SET(XFERINFOFUNCTION, on_tick);
        SET(XFERINFODATA, hop);
        if (exchange->client->blocklist) {
                SET(OPENSOCKETFUNCTION, on_socket);
                SET(OPENSOCKETDATA, hop);
        }
        if (str_equals(method, "HEAD"))
                SET(NOBODY, 1L);
        if (str_equals(method, "HEAD") || str_equals(method, "GET"))
                return;
        SET(UPLOAD, 1L);
        SET(CUSTOMREQUEST, method);
        SET(INFILESIZE_LARGE, (curl_off_t)(exchange->size - exchange->first));
        SET(READFUNCTION, on_send);
        SET(READDATA, hop);
        SET(SEEKFUNCTION, on_rewind);
        SET(SEEKDATA, hop);
}

static ExchangeFailure classify(const Hop *hop, CURLcode code) {
        curl_off_t lookup = 0;
        long tunnel = 0;

        (void)libcurl.easy_getinfo(hop->exchange->client->curl, CURLINFO_NAMELOOKUP_TIME_T, &lookup);
        (void)libcurl.easy_getinfo(hop->exchange->client->curl, CURLINFO_HTTP_CONNECTCODE, &tunnel);
        if (hop->fell_silent)
                return hop->exchange->received > 0 ? EXCHANGE_BROKEN : EXCHANGE_NO_ANSWER;
        if (tunnel >= 300)
                return EXCHANGE_NO_CONNECTION;
        switch (code) {
        case CURLE_COULDNT_RESOLVE_HOST:
        case CURLE_COULDNT_RESOLVE_PROXY:
                return EXCHANGE_NO_NAME;
        case CURLE_OPERATION_TIMEDOUT:
                return hop->heard ? EXCHANGE_BROKEN : lookup > 0 ? EXCHANGE_NO_CONNECTION : EXCHANGE_NO_NAME;
        case CURLE_COULDNT_CONNECT:
        case CURLE_PROXY:
                return EXCHANGE_NO_CONNECTION;
        case CURLE_SSL_CONNECT_ERROR:
                return EXCHANGE_NO_TLS;
        case CURLE_PEER_FAILED_VERIFICATION:
                return EXCHANGE_UNTRUSTED;
        case CURLE_PARTIAL_FILE:
        case CURLE_RECV_ERROR:
        case CURLE_SEND_ERROR:
        case CURLE_GOT_NOTHING:
        case CURLE_HTTP2:
        case CURLE_HTTP2_STREAM:
                return EXCHANGE_BROKEN;
        default:
                return EXCHANGE_OTHER;
        }
}

static int fail_at_blocklist(const char *url, Error *error) {
        return error_set(error, -EPERM, "%.*s leads to an address that a deploy key may not reach", shown_length(url),
                         url);
}

/* A proxy connects for us, so this can only go by what the name means here and now. */
static bool is_origin_blocked(const Exchange *exchange) {
        const char *host = strrchr(exchange->origin, '/') + 1;
        _cleanup_free_ char *name = slice_dup(host_name(host));
        struct addrinfo *found;
        bool is_blocked = false;

        if (!name)
                return true;
        if (getaddrinfo(name, strrchr(host, ':') + 1, &(struct addrinfo){.ai_socktype = SOCK_STREAM}, &found) != 0)
                return false;
        for (const struct addrinfo *one = found; one; one = one->ai_next)
                is_blocked |= blocklist_blocks(exchange->client->blocklist, one->ai_addr);
        freeaddrinfo(found);
        return is_blocked;
}

static int fail(const Hop *hop, CURLcode code, const char *url, bool has_proxy) {
        const char *text = hop->text[0] ? hop->text : libcurl.easy_strerror(code);
        const char *way = has_proxy ? " through the proxy" : "";
        Exchange *exchange = hop->exchange;
        const int length = shown_length(url);

        if (hop->met_blocklist && code == CURLE_COULDNT_CONNECT)
                return fail_at_blocklist(url, hop->error);
        exchange->failure = classify(hop, code);
        if (hop->fell_silent)
                return error_set(hop->error, -EHOSTUNREACH, "%.*s does not answer%s: nothing came for %u seconds",
                                 length, url, way,
                                 exchange->received > 0 ? exchange->pause_seconds : exchange->answer_seconds);
        if (exchange->failure == EXCHANGE_NO_TLS)
                return error_set(hop->error, -EPROTO, "%.*s does not speak TLS: %s", length, url, text);
        if (exchange->failure == EXCHANGE_OTHER || exchange->failure == EXCHANGE_UNTRUSTED ||
            (exchange->failure == EXCHANGE_BROKEN && exchange->status > 0))
                return error_set(hop->error, -EREMOTEIO, "cannot read from %.*s%s: %s", length, url, way, text);
        return error_set(hop->error, -EHOSTUNREACH, "%.*s does not answer%s: %s", length, url, way, text);
}

static bool is_trusted(const Exchange *exchange) {
        for (size_t i = 0; i < ARRAY_SIZE(exchange->trusted); i++)
                if (exchange->trusted[i] && str_equals(exchange->trusted[i], exchange->origin))
                        return true;
        return false;
}

static void headers_free(struct curl_slist **headers) {
        libcurl.slist_free_all(*headers);
}

static bool add_header(struct curl_slist **headers, const char *line) {
        struct curl_slist *longer = line ? libcurl.slist_append(*headers, line) : *headers;

        *headers = longer ?: *headers;
        return longer || !line;
}

static int run_hop(Exchange *exchange, const char *url, Error *error) {
        const ExchangeClient *client = exchange->client;
        const char *proxy = client->proxies
                                    ? proxies_choose(client->proxies, str_starts_with(exchange->origin, "https:"),
                                                     strrchr(exchange->origin, '/') + 1)
                                    : "";
        _cleanup_(headers_free) struct curl_slist *headers = NULL;
        Hop hop = {.exchange = exchange, .error = error, .position = exchange->first};
        CURL *curl = client->curl;
        bool complete;
        CURLcode code;

        if (*proxy && client->blocklist && is_origin_blocked(exchange))
                return fail_at_blocklist(url, error);
        exchange->refusal[0] = '\0';
        exchange->is_trusted = is_trusted(exchange);
        complete = add_header(&headers, exchange->is_trusted ? exchange->authorization : NULL);
        for (size_t i = 0; i < ARRAY_SIZE(exchange->headers); i++)
                complete &= add_header(&headers, exchange->headers[i]);
        if (!complete)
                return error_set_errno(error, -ENOMEM, "cannot ask %s", exchange->origin);

        libcurl.easy_reset(curl);
        set_connection(client);
        set_proxy(curl, proxy);
        set_request(curl, &hop);
        SET(URL, url);
        SET(HTTPHEADER, headers);
        code = libcurl.easy_perform(curl);
        (void)libcurl.easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &exchange->status);
        /* closing a connection can call back, and `hop` is gone then */
        SET(NOPROGRESS, 1L);
        SET(ERRORBUFFER, NULL);
        return hop.r < 0 || code == CURLE_OK ? min_of(hop.r, 0) : fail(&hop, code, url, *proxy);
}

static bool is_redirect(long status) {
        return status == 301 || status == 302 || status == 303 || status == 307 || status == 308;
}

int exchange_run(ExchangeClient *client, Exchange *exchange, const char *url, Error *error) {
        _cleanup_free_ char *next = NULL;
        bool was_encrypted = false;
        int r = libcurl_load(error);

        assert(exchange->answer_seconds > 0 && exchange->pause_seconds > 0 && exchange->first <= exchange->size);
        exchange->client = client;
        exchange->failure = EXCHANGE_OTHER;
        exchange->status = 0;
        exchange->received = 0;
        if (r < 0)
                return r;
        if (!client->curl && !(client->curl = libcurl.easy_init()))
                return error_set_errno(error, -ENOMEM, "cannot ask %.*s", shown_length(url), url);
        for (unsigned count = 0; count <= REDIRECTS_MAX; count++) {
                r = exchange_origin(next ?: url, exchange->origin, error);
                if (r < 0)
                        return r;
                if (was_encrypted && !exchange->may_downgrade && str_starts_with(exchange->origin, "http:"))
                        return error_set(error, -EREMOTEIO, "%.*s redirects to %s, which is not encrypted",
                                         shown_length(url), url, exchange->origin);
                was_encrypted |= str_starts_with(exchange->origin, "https:");
                r = run_hop(exchange, next ?: url, error);
                if (r < 0 || !is_redirect(exchange->status))
                        return r;
                free(next);
                next = exchange_location(exchange);
                if (!next)
                        return error_set(error, -EREMOTEIO, "%s answers with a redirect that names no valid URL",
                                         exchange->origin);
        }
        return error_set(error, -EREMOTEIO, "%.*s redirects more than %d times", shown_length(url), url, REDIRECTS_MAX);
}
