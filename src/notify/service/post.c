/* Sends with libcurl, which brings the system's CAs, proxies, and passwords in URLs. */
#include "notify/service/post.h"

#include <errno.h>
#include <openssl/x509.h>
#include <pthread.h>
#include <stdatomic.h>

#include "base/json.h"
#include "base/version.h"
#include "notify/answer.h"
#include "notify/fields.h"
#include "notify/forms.h"
#include "notify/service/wake.h"
#include "os/libcurl.h"

struct Post {
        CURL *curl;
        struct curl_slist *headers;
        pthread_t thread;
        bool has_thread;
        atomic_bool is_done, is_cancelled;
        char answer[64]; /* the beginning of the body */
        size_t answer_length;
        NotifyOutcome outcome;
};

CLEANUP_DEFINE(Post, post_free)

int post_check_url(const char *url, const char **ret_form, Error *error) {
        char *host = NULL;
        CURLUcode code;
        CURLU *parts;

        if (!str_starts_with(url, "https://") && !str_starts_with(url, "http://"))
                return error_set(error, -EINVAL, "the URL must begin with https:// or http://");
        if (strlen(url) > POST_URL_MAX)
                return error_set(error, -EINVAL, "the URL is longer than %d bytes", POST_URL_MAX);
        if (strstr(url, "://")[strlen("://")] == '/') /* libcurl would take the path for the host */
                return error_set(error, -EINVAL, "the URL has no host");
        for (size_t i = 0; url[i]; i++)
                if ((uint8_t)url[i] <= ' ' || (uint8_t)url[i] > '~' || url[i] == '#')
                        return error_set(error, -EINVAL, "byte %zu of the URL must be written as %%%02X", i + 1,
                                         (uint8_t)url[i]);
        if (libcurl_load(error) < 0)
                return -ELIBACC;
        parts = libcurl.url();
        code = libcurl.url_set(parts, CURLUPART_URL, url, 0) ?: libcurl.url_get(parts, CURLUPART_HOST, &host, 0);
        libcurl.url_cleanup(parts);
        if (code != CURLUE_OK)
                return error_set(error, -EINVAL, "the URL is not valid: %s", libcurl.url_strerror(code));
        *ret_form = notify_form_guess(url, host);
        libcurl.free(host);
        return 0;
}

/* A longer body ends the transfer, since the status is all that counts. */
static size_t on_bytes(char *bytes, size_t size, size_t count, void *userdata) {
        Post *post = userdata;
        const size_t length = min_of(size * count, sizeof(post->answer) - post->answer_length);

        memcpy(post->answer + post->answer_length, bytes, length);
        post->answer_length += length;
        return length;
}

static int on_progress(void *userdata, curl_off_t to_get, curl_off_t got, curl_off_t to_send, curl_off_t sent) {
        (void)to_get;
        (void)got;
        (void)to_send;
        (void)sent;
        return ((Post *)userdata)->is_cancelled;
}

/* libcurl's detailed text names the host, which is the secret part of some URLs. */
static int explain_silence(CURL *curl, CURLcode code, Error *error) {
        long number = 0;

        switch (code) {
        case CURLE_OPERATION_TIMEDOUT:
                (void)libcurl.easy_getinfo(curl, CURLINFO_REQUEST_SIZE, &number);
                return error_set(error, -EIO, "%s within %d s",
                                 number > 0 ? "the receiver has not answered" : "no connection was made",
                                 POST_TIMEOUT_SEC);
        case CURLE_COULDNT_RESOLVE_HOST:
                return error_set(error, -EIO, "the URL's host name cannot be resolved");
        case CURLE_COULDNT_CONNECT:
                (void)libcurl.easy_getinfo(curl, CURLINFO_OS_ERRNO, &number);
                return error_set_errno(error, number > 0 ? (int)-number : -EHOSTUNREACH, "cannot connect");
        case CURLE_PEER_FAILED_VERIFICATION:
                (void)libcurl.easy_getinfo(curl, CURLINFO_SSL_VERIFYRESULT, &number);
                return error_set(error, -EIO, "the receiver's certificate is not trusted: %s",
                                 number > X509_V_ERR_UNSPECIFIED ? X509_verify_cert_error_string(number)
                                                                 : "it is for another name, or of an unknown CA");
        default:
                return error_set(error, -EIO, "%s", libcurl.easy_strerror(code));
        }
}

static void finish(Post *post, const char *failure) {
        TEXT_COPY(post->outcome.failure, failure);
        post->is_done = true;
        wake_up();
}

static void *run(void *userdata) {
        Post *post = userdata;
        const CURLcode code = libcurl.easy_perform(post->curl);
        Error error = ERROR_NONE;
        curl_off_t retry_after = 0;
        long status = 0;

        (void)libcurl.easy_getinfo(post->curl, CURLINFO_RESPONSE_CODE, &status);
        (void)libcurl.easy_getinfo(post->curl, CURLINFO_RETRY_AFTER, &retry_after);
        post->outcome.has_answer = status >= 200;
        post->outcome.retry_after = retry_after;
        if (status < 200)
                (void)explain_silence(post->curl, code, &error);
        else if (status >= 300)
                notify_answer_read_http("json", status, (Slice){post->answer, post->answer_length}, &post->outcome);
        finish(post, status >= 300 ? post->outcome.failure : error.text);
        return NULL;
}

static int set_options(Post *post, const char *url, const NotifyRequest *request) {
        CURL *curl = post->curl;

        for (size_t i = 0; i < request->headers.length; i++) {
                struct curl_slist *longer = libcurl.slist_append(post->headers, request->headers.items[i]);

                if (!longer)
                        return -ENOMEM;
                post->headers = longer;
        }
        if (libcurl.easy_setopt(curl, CURLOPT_URL, url) != CURLE_OK ||
            libcurl.easy_setopt(curl, CURLOPT_PROTOCOLS_STR, "http,https") != CURLE_OK ||
            libcurl.easy_setopt(curl, CURLOPT_USERAGENT, "faering/" FAERING_VERSION) != CURLE_OK ||
            libcurl.easy_setopt(curl, CURLOPT_COPYPOSTFIELDS, request->body) != CURLE_OK)
                return -ENOMEM;
        (void)libcurl.easy_setopt(curl, CURLOPT_HTTPHEADER, post->headers);
        (void)libcurl.easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
        (void)libcurl.easy_setopt(curl, CURLOPT_TIMEOUT, (long)POST_TIMEOUT_SEC);
        (void)libcurl.easy_setopt(curl, CURLOPT_WRITEFUNCTION, on_bytes);
        (void)libcurl.easy_setopt(curl, CURLOPT_WRITEDATA, post);
        (void)libcurl.easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, on_progress);
        (void)libcurl.easy_setopt(curl, CURLOPT_XFERINFODATA, post);
        (void)libcurl.easy_setopt(curl, CURLOPT_NOPROGRESS, 0L);
        return 0;
}

Post *post_start(const json_t *message, const char *form, const char *url, const char *why_not) {
        _cleanup_(notify_request_deinit) NotifyRequest request = {0};
        _cleanup_(post_freep) Post *post = calloc(1, sizeof(*post));

        if (!post)
                return NULL;
        TEXT_COPY(post->outcome.id, json_text(message, "id"));
        if (!url) {
                finish(post, why_not);
                return take_ptr(post);
        }
        post->curl = libcurl.easy_init();
        if (!post->curl || notify_request_make(message, &(NotifyTarget){.form = form, .url = url}, &request) < 0 || set_options(post, url, &request) < 0)
                return NULL;
        post->has_thread = pthread_create(&post->thread, NULL, run, post) == 0;
        return post->has_thread ? take_ptr(post) : NULL;
}

const NotifyOutcome *post_outcome(const Post *post) {
        return post && post->is_done ? &post->outcome : NULL;
}

Post *post_free(Post *post) {
        if (!post)
                return NULL;
        post->is_cancelled = true;
        if (post->has_thread)
                (void)pthread_join(post->thread, NULL);
        libcurl.easy_cleanup(post->curl);
        libcurl.slist_free_all(post->headers);
        free(post);
        return NULL;
}
