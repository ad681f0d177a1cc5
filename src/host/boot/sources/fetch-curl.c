#include <errno.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "base/version.h"
#include "host/boot/sources/fetch.h"
#include "os/libcurl.h"

enum { POLL_MSEC = 1000 };
#define LOW_PORT 600L /* above those of well-known services */
#define LOW_PORTS 300L

struct CurlFetch {
        Fetch base;
        CURLM *multi; /* NULL before the first request: a config drive needs no libcurl */
        CURL *easy;
        int stop; /* an eventfd, which curl_fetch_stop() makes readable */
};

/* Waits that long for it. */
static bool is_stopped(const CurlFetch *fetch, int msec) {
        return poll(&(struct pollfd){.fd = fetch->stop, .events = POLLIN}, 1, msec) > 0;
}

typedef struct Answer {
        Buffer *to;
        size_t max, before;
        bool too_long;
} Answer;

static size_t on_bytes(char *bytes, size_t size, size_t count, void *userdata) {
        Answer *answer = userdata;
        size_t length;

        if (size_mul_overflows(size, count, &length) ||
            buffer_length(answer->to) - answer->before + length > answer->max) {
                answer->too_long = true;
                return 0;
        }
        return buffer_append(answer->to, bytes, length) < 0 ? 0 : count;
}

/* A proxy would answer with the metadata of its own machine. */
static bool is_metadata_service(const char *url) {
        static const char *const services[] = {
                "http://169.254.",           "http://100.100.100.200/",        "http://metadata.google.internal/",
                AZURE_WIRE_SERVER,           "http://[fe80::a9fe:a9fe%",       "http://[fd00:ec2::254]/",
                "http://[fd00:42::42]/",     "http://[fd00:a9fe:a9fe::1]/",    "http://[fd00:c1::a9fe:a9fe]/"};

        for (size_t i = 0; i < ARRAY_SIZE(services); i++)
                if (str_starts_with(url, services[i]))
                        return true;
        return false;
}

static int set_options(CURL *easy, const char *url, struct curl_slist *headers, Answer *answer, char *text) {
        bool bad = libcurl.easy_setopt(easy, CURLOPT_URL, url) != CURLE_OK ||
                   libcurl.easy_setopt(easy, CURLOPT_PROTOCOLS_STR, "http,https") != CURLE_OK ||
                   libcurl.easy_setopt(easy, CURLOPT_REDIR_PROTOCOLS_STR, str_starts_with(url, "https:") ? "https" : "http,https") != CURLE_OK ||
                   libcurl.easy_setopt(easy, CURLOPT_USERAGENT, "faering/" FAERING_VERSION) != CURLE_OK;

        (void)libcurl.easy_setopt(easy, CURLOPT_HTTPHEADER, headers);
        (void)libcurl.easy_setopt(easy, CURLOPT_PROXY, is_metadata_service(url) ? "" : NULL);
        (void)libcurl.easy_setopt(easy, CURLOPT_NOSIGNAL, 1L);
        (void)libcurl.easy_setopt(easy, CURLOPT_FOLLOWLOCATION, 1L);
        (void)libcurl.easy_setopt(easy, CURLOPT_MAXREDIRS, (long)FETCH_REDIRECTS_MAX);
        (void)libcurl.easy_setopt(easy, CURLOPT_TIMEOUT, (long)FETCH_SECONDS);
        (void)libcurl.easy_setopt(easy, CURLOPT_ERRORBUFFER, text);
        (void)libcurl.easy_setopt(easy, CURLOPT_WRITEFUNCTION, on_bytes);
        (void)libcurl.easy_setopt(easy, CURLOPT_WRITEDATA, answer);
        return bad ? -ENOMEM : 0;
}

static int code_to_errno(CURLcode code) {
        switch (code) {
        case CURLE_URL_MALFORMAT:
        case CURLE_UNSUPPORTED_PROTOCOL:
                return -EINVAL;
        case CURLE_OPERATION_TIMEDOUT:
                return -ETIMEDOUT;
        case CURLE_COULDNT_CONNECT:
                return -ECONNREFUSED;
        case CURLE_COULDNT_RESOLVE_HOST:
        case CURLE_COULDNT_RESOLVE_PROXY:
                return -EHOSTUNREACH;
        case CURLE_OUT_OF_MEMORY:
                return -ENOMEM;
        default:
                return -EIO;
        }
}

/* Until the transfer is over, or curl_fetch_stop(). */
static int perform(CurlFetch *fetch, CURLcode *ret_code) {
        struct curl_waitfd stop = {.fd = fetch->stop, .events = CURL_WAIT_POLLIN};
        int running = 1, left;
        const CURLMsg *message;

        while (running > 0) {
                if (is_stopped(fetch, 0))
                        return -ECANCELED;
                if (libcurl.multi_perform(fetch->multi, &running) != CURLM_OK)
                        return -EIO;
                if (running > 0 && libcurl.multi_poll(fetch->multi, &stop, 1, POLL_MSEC, NULL) != CURLM_OK)
                        return -EIO;
        }
        message = libcurl.multi_info_read(fetch->multi, &left);
        *ret_code = message && message->msg == CURLMSG_DONE ? message->data.result : CURLE_FAILED_INIT;
        return 0;
}

static int transfer(CurlFetch *fetch, Answer *answer, const char *curl_text, unsigned *ret_status, Error *error) {
        CURLcode code = CURLE_OK;
        long status = 0;
        int r;

        if (libcurl.multi_add_handle(fetch->multi, fetch->easy) != CURLM_OK)
                return -ENOMEM;
        r = perform(fetch, &code);
        (void)libcurl.easy_getinfo(fetch->easy, CURLINFO_RESPONSE_CODE, &status);
        (void)libcurl.multi_remove_handle(fetch->multi, fetch->easy);
        if (r < 0)
                return error_set(error, r, r == -ECANCELED ? "stopped" : "the transfer failed");
        if (answer->too_long)
                return error_set(error, -EMSGSIZE, "the response has more than %zu bytes", answer->max);
        if (code != CURLE_OK)
                return error_set(error, code_to_errno(code), "%s", *curl_text ? curl_text : libcurl.easy_strerror(code));
        *ret_status = (unsigned)status;
        return 0;
}

/* NULL: none, or no memory. */
static struct curl_slist *make_headers(const char *text) {
        Slice rest = slice_from(text ?: ""), line;
        struct curl_slist *headers = NULL;

        while (text && rest.data && slice_split(&rest, '\n', &line) && line.length > 0) {
                _cleanup_free_ char *one = slice_dup(line);
                struct curl_slist *more = one ? libcurl.slist_append(headers, one) : NULL;

                if (!more) {
                        libcurl.slist_free_all(headers);
                        return NULL;
                }
                headers = more;
        }
        return headers;
}

static void set_kind(CURL *easy, FetchKind kind, const char *header) {
        const char *body = header ? strstr(header, "\n\n") : NULL;

        if (kind == FETCH_POST)
                (void)libcurl.easy_setopt(easy, CURLOPT_POSTFIELDS, body ? body + 2 : "");
        if (kind == FETCH_PUT) {
                (void)libcurl.easy_setopt(easy, CURLOPT_UPLOAD, 1L);
                (void)libcurl.easy_setopt(easy, CURLOPT_INFILESIZE, 0L);
        }
        if (kind != FETCH_GET_AS_ROOT)
                return;
        (void)libcurl.easy_setopt(easy, CURLOPT_LOCALPORT, LOW_PORT);
        (void)libcurl.easy_setopt(easy, CURLOPT_LOCALPORTRANGE, LOW_PORTS);
}

static int curl_get(Fetch *base, FetchKind kind, const char *url, const char *header, size_t max, Buffer *to,
                    unsigned *ret_status, Error *error) {
        CurlFetch *fetch = container_of(base, CurlFetch, base);
        struct curl_slist *headers;
        Answer answer = {.to = to, .max = max, .before = buffer_length(to)};
        char curl_text[CURL_ERROR_SIZE] = "";
        int r = libcurl_load(error);

        if (r < 0)
                return r;
        fetch->multi = fetch->multi ?: libcurl.multi_init();
        fetch->easy = fetch->easy ?: libcurl.easy_init();
        if (!fetch->multi || !fetch->easy)
                return -ENOMEM;
        headers = make_headers(header);
        if (header && !headers)
                return -ENOMEM;
        libcurl.easy_reset(fetch->easy);
        r = set_options(fetch->easy, url, headers, &answer, curl_text);
        set_kind(fetch->easy, kind, header);
        if (r >= 0)
                r = transfer(fetch, &answer, curl_text, ret_status, error);
        libcurl.easy_reset(fetch->easy);
        libcurl.slist_free_all(headers);
        return r;
}

static int curl_pause(Fetch *base, Usec time) {
        const Usec end = clock_monotonic() + time;

        for (Usec now = end - time; now < end; now = clock_monotonic())
                if (is_stopped(container_of(base, CurlFetch, base), (int)min_of((end - now) / USEC_PER_MSEC + 1, (Usec)60000)))
                        return -ECANCELED;
        return 0;
}

int curl_fetch_new(CurlFetch **ret, Error *error) {
        static const FetchOps ops = {.get = curl_get, .pause = curl_pause};
        _cleanup_free_ CurlFetch *fetch = malloc(sizeof(*fetch));

        if (!fetch)
                return -ENOMEM;
        *fetch = (CurlFetch){.base.ops = &ops, .stop = eventfd(0, EFD_CLOEXEC)};
        if (fetch->stop < 0)
                return error_set_errno(error, -errno, "cannot prepare for downloads");
        *ret = take_ptr(fetch);
        return 0;
}

CurlFetch *curl_fetch_free(CurlFetch *fetch) {
        if (!fetch)
                return NULL;
        if (fetch->easy)
                libcurl.easy_cleanup(fetch->easy);
        if (fetch->multi)
                (void)libcurl.multi_cleanup(fetch->multi);
        (void)close(fetch->stop);
        free(fetch);
        return NULL;
}

Fetch *curl_fetch_base(CurlFetch *fetch) {
        return &fetch->base;
}

void curl_fetch_stop(CurlFetch *fetch) {
        (void)eventfd_write(fetch->stop, 1);
}
