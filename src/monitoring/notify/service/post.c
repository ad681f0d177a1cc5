/* Sends with libcurl, which brings the system's CAs, proxies, and passwords in URLs. */
#include "monitoring/notify/service/post.h"

#include <errno.h>
#include <limits.h>
#include <openssl/x509.h>
#include <pthread.h>
#include <stdatomic.h>

#include "base/json.h"
#include "base/secret.h"
#include "base/text.h"
#include "base/version.h"
#include "monitoring/notify/answer.h"
#include "monitoring/notify/fields.h"
#include "monitoring/notify/mail.h"
#include "monitoring/notify/service/wake.h"
#include "os/file.h"
#include "os/libcurl.h"

enum { HOSTS_BYTES_MAX = 1 << 20 };

struct Post {
        CURL *curl;
        char form[16];
        NotifyRequest request;
        Slice unsent;            /* of an e-mail */
        struct curl_slist *list; /* HTTP's headers, or SMTP's recipients */
        pthread_t thread;
        bool has_thread;
        atomic_bool is_done, is_cancelled;
        char answer[1024]; /* the beginning of the body */
        size_t answer_length;
        NotifyOutcome outcome;
};

CLEANUP_DEFINE(Post, post_free)

int post_check_url(const char *url, const char **ret_form, Error *error) {
        char *host = NULL;
        CURLUcode code;
        CURLU *parts;

        if (!str_starts_with(url, "https://") && !str_starts_with(url, "http://") && !notify_is_mail_url(url))
                return error_set(error, -EINVAL, "the URL must begin with https://, http://, smtps:// or smtp://");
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

static void append_escaped(const char *text, Buffer *to) {
        for (; *text; text++)
                (void)buffer_printf(to, "%%%02X", (uint8_t)*text);
}

char *post_add_login(const char *url, const char *user, const char *password) {
        const char *host = strstr(url, "://") + strlen("://");
        _cleanup_secret_ Buffer whole = BUFFER_INIT;

        (void)buffer_append(&whole, url, (size_t)(host - url));
        append_escaped(user, &whole);
        (void)buffer_append_byte(&whole, ':');
        append_escaped(password, &whole);
        (void)buffer_printf(&whole, "@%s", host);
        return buffer_steal_string(&whole, NULL);
}

static size_t on_room(char *bytes, size_t size, size_t count, void *userdata) {
        Post *post = userdata;
        const size_t length = min_of(size * count, post->unsent.length);

        memcpy(bytes, post->unsent.data, length);
        post->unsent = (Slice){post->unsent.data + length, post->unsent.length - length};
        return length;
}

/* A longer body ends the transfer, since refusals are short. */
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
        curl_off_t connected = 0;
        long number = 0;

        switch (code) {
        case CURLE_OPERATION_TIMEDOUT:
                (void)libcurl.easy_getinfo(curl, CURLINFO_CONNECT_TIME_T, &connected);
                return error_set(error, -EIO, "%s within %d s",
                                 connected > 0 ? "the receiver has not answered" : "no connection was made",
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
        case CURLE_USE_SSL_FAILED:
                return error_set(error, -EIO,
                                 "the mail server does not offer STARTTLS, and nothing is sent without TLS");
        case CURLE_SSL_CONNECT_ERROR:
                return error_set(error, -EIO, "the TLS handshake fails: check the URL's scheme and port");
        case CURLE_LOGIN_DENIED:
                return error_set(error, -EIO, "the mail server offers no way to log in with a password");
        default:
                return error_set(error, -EIO, "%s", libcurl.easy_strerror(code));
        }
}

static void finish(Post *post) {
        post->is_done = true;
        wake_up();
}

/* These two return whether the server has answered. */
static bool read_http_answer(Post *post, long status) {
        curl_off_t retry_after = 0;

        if (status < 200)
                return false;
        (void)libcurl.easy_getinfo(post->curl, CURLINFO_RETRY_AFTER, &retry_after);
        post->outcome.retry_after = retry_after;
        notify_answer_read_http(post->form, status, (Slice){post->answer, post->answer_length}, &post->outcome);
        return true;
}

static bool read_smtp_answer(Post *post, CURLcode code, long reply) {
        NotifyMailStep step = post->unsent.length == 0 ? NOTIFY_MAIL_CONTENT : NOTIFY_MAIL_ENVELOPE;

        if (code == CURLE_OK) {
                post->outcome.has_answer = true;
                return true;
        }
        if (reply < 400 || code == CURLE_USE_SSL_FAILED)
                return false;
        if (code == CURLE_LOGIN_DENIED)
                step = NOTIFY_MAIL_LOGIN;
        notify_answer_read_smtp(step, reply, &post->outcome);
        return true;
}

static void *run(void *userdata) {
        Post *post = userdata;
        const CURLcode code = libcurl.easy_perform(post->curl);
        Error error = ERROR_NONE;
        long status = 0;

        (void)libcurl.easy_getinfo(post->curl, CURLINFO_RESPONSE_CODE, &status);
        if (!(post->unsent.data ? read_smtp_answer(post, code, status) : read_http_answer(post, status))) {
                (void)explain_silence(post->curl, code, &error);
                TEXT_COPY(post->outcome.failure, error.text);
        }
        finish(post);
        return NULL;
}

static int add_to_list(Post *post, const char *text) {
        struct curl_slist *longer = text ? libcurl.slist_append(post->list, text) : NULL;

        if (!longer)
                return -ENOMEM;
        post->list = longer;
        return 0;
}

static int set_http_options(Post *post) {
        for (size_t i = 0; i < post->request.headers.length; i++)
                if (add_to_list(post, post->request.headers.items[i]) < 0)
                        return -ENOMEM;
        if (libcurl.easy_setopt(post->curl, CURLOPT_PROTOCOLS_STR, "http,https") != CURLE_OK ||
            libcurl.easy_setopt(post->curl, CURLOPT_USERAGENT, "faering/" FAERING_VERSION) != CURLE_OK)
                return -ENOMEM;
        if (post->request.body)
                (void)libcurl.easy_setopt(post->curl, CURLOPT_POSTFIELDS, post->request.body);
        (void)libcurl.easy_setopt(post->curl, CURLOPT_HTTPHEADER, post->list);
        return 0;
}

/* By itself, libcurl greets with the first label of the host name. */
static int set_greeting(Post *post, const NotifyTarget *target) {
        _cleanup_buffer_ Buffer hosts = BUFFER_INIT, name = BUFFER_INIT;
        _cleanup_secret_ Buffer url = BUFFER_INIT;
        char host_name[HOST_NAME_MAX + 1] = "";

        (void)gethostname(host_name, sizeof(host_name));
        (void)file_read("/etc/hosts", HOSTS_BYTES_MAX, &hosts, NULL);
        notify_mail_write_own_name(host_name, buffer_text(&hosts), target->from, &name);
        notify_mail_write_url(post->request.url, text_of(&name), &url);
        if (!buffer_string(&url) || libcurl.easy_setopt(post->curl, CURLOPT_URL, buffer_string(&url)) != CURLE_OK)
                return -ENOMEM;
        return 0;
}

static int set_smtp_options(Post *post, const NotifyTarget *target) {
        Slice rest = slice_from(target->to), address;

        while (slice_split(&rest, ',', &address)) {
                _cleanup_free_ char *recipient = slice_dup(address);

                if (add_to_list(post, recipient) < 0)
                        return -ENOMEM;
        }
        if (libcurl.easy_setopt(post->curl, CURLOPT_PROTOCOLS_STR, "smtp,smtps") != CURLE_OK ||
            libcurl.easy_setopt(post->curl, CURLOPT_USE_SSL, (long)CURLUSESSL_ALL) != CURLE_OK ||
            libcurl.easy_setopt(post->curl, CURLOPT_MAIL_FROM, target->from) != CURLE_OK)
                return -ENOMEM;
        post->unsent = slice_from(post->request.body);
        (void)libcurl.easy_setopt(post->curl, CURLOPT_MAIL_RCPT, post->list);
        (void)libcurl.easy_setopt(post->curl, CURLOPT_UPLOAD, 1L);
        (void)libcurl.easy_setopt(post->curl, CURLOPT_READFUNCTION, on_room);
        (void)libcurl.easy_setopt(post->curl, CURLOPT_READDATA, post);
        return set_greeting(post, target);
}

static int set_options(Post *post, const NotifyTarget *target) {
        CURL *curl = post->curl;

        if (libcurl.easy_setopt(curl, CURLOPT_URL, post->request.url) != CURLE_OK)
                return -ENOMEM;
        (void)libcurl.easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
        (void)libcurl.easy_setopt(curl, CURLOPT_TIMEOUT, (long)POST_TIMEOUT_SEC);
        (void)libcurl.easy_setopt(curl, CURLOPT_WRITEFUNCTION, on_bytes);
        (void)libcurl.easy_setopt(curl, CURLOPT_WRITEDATA, post);
        (void)libcurl.easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, on_progress);
        (void)libcurl.easy_setopt(curl, CURLOPT_XFERINFODATA, post);
        (void)libcurl.easy_setopt(curl, CURLOPT_NOPROGRESS, 0L);
        /* Otherwise post_free() would wait for the answer to SMTP's QUIT, in the service's own thread. */
        (void)libcurl.easy_setopt(curl, CURLOPT_FORBID_REUSE, 1L);
        return str_equals(target->form, "email") ? set_smtp_options(post, target) : set_http_options(post);
}

Post *post_start(const json_t *message, const NotifyTarget *target, const char *why_not) {
        _cleanup_(post_freep) Post *post = calloc(1, sizeof(*post));

        if (!post)
                return NULL;
        TEXT_COPY(post->outcome.id, json_text(message, "id"));
        TEXT_COPY(post->form, target->form);
        if (!target->url) {
                TEXT_COPY(post->outcome.failure, why_not);
                finish(post);
                return take_ptr(post);
        }
        post->curl = libcurl.easy_init();
        if (!post->curl || notify_request_make(message, target, &post->request) < 0 || set_options(post, target) < 0)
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
        libcurl.slist_free_all(post->list);
        notify_request_deinit(&post->request);
        free(post);
        return NULL;
}
