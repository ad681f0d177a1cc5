#include "containers/image/registry.h"

#include <errno.h>
#include <strings.h>
#include <unistd.h>

#include "containers/image/challenge.h"
#include "containers/image/libcurl.h"
#include "containers/image/manifest.h"
#include "containers/image/registry-answer.h"

#define ACCEPT                                                                                                         \
        "Accept: " MANIFEST_TYPE_OCI ", " MANIFEST_TYPE_OCI_INDEX ", " MANIFEST_TYPE_DOCKER                            \
        ", " MANIFEST_TYPE_DOCKER_LIST

enum {
        CONNECT_TIMEOUT_SEC = 5,
        SILENCE_SEC = 30, /* less than a byte a second for so long: given up */
        REDIRECTS_MAX = 5,
        PROGRESS_BYTES = 512 * 1024,
        TOKEN_ANSWER_MAX = 1 << 20,
        HEADER_MAX = 4096,
        TAGS_MAX = 65536,
        PAUSE_FIRST_SEC = 1, /* before the second attempt; doubled for each further one */
        PAUSE_MAX_SEC = 60,  /* a registry that asks for more is not waited for */
};

struct Registry {
        RegistryOptions options;
        char *url, *space, *username, *password, *identity_token, *authorities, *cert_file, *key_file;
        CURL *curl;
        char *token; /* "Authorization: Bearer …"; NULL: none yet */
        char *new_identity_token;
        bool pushes; /* a token must allow it */
};

/* One transfer. */
typedef struct Transfer {
        Registry *registry;
        int (*take)(struct Transfer *transfer, Slice bytes, Error *error);
        Buffer *buffer;
        size_t buffer_max;
        ContentWriter *writer;
        uint64_t size;
        void (*progress)(void *userdata, uint64_t current, uint64_t total);
        void *userdata;
        Error *error;
        int r; /* what ended it from our side */
        uint64_t taken, skip; /* bytes that have come, over all attempts; those of this answer that are known already */
        bool again;           /* it broke off on the way: worth another attempt */
        bool can_resume;
        const char *post; /* body of a log-in; NULL: GET */

        /* of what is sent */
        const char *method, *type; /* NULL: none of this */
        Slice text;                /* a body, or */
        int file;                  /* a file's first `size` bytes, when there is no text */
        uint64_t first;            /* where in the file it begins */
        bool is_foreign;           /* it goes to another host than the registry */
        uint64_t sent;
        char *location; /* that the answer names */

        char challenge[HEADER_MAX]; /* all of them, parted by commas */
        char curl_text[CURL_ERROR_SIZE];
} Transfer;

static int copy_string(const char *from, char **to) {
        *to = from ? strdup(from) : NULL;
        return from && !*to ? -ENOMEM : 0;
}

static int set_token(Registry *registry, const char *token, Error *error) {
        if (strpbrk(token, "\r\n"))
                return error_set(error, -EBADMSG, "the token for %s has a line end in it: log in again", registry->url);
        free(registry->token);
        registry->token = str_printf("Authorization: Bearer %s", token);
        return registry->token ? 0 : error_set_errno(error, -ENOMEM, "cannot log in");
}

int registry_new(const RegistryOptions *options, Registry **ret, Error *error) {
        _cleanup_(registry_freep) Registry *registry = calloc(1, sizeof(*registry));
        int r = libcurl_load(error);

        if (r < 0)
                return r;
        if (!registry || copy_string(options->url, &registry->url) < 0 ||
            copy_string(options->space, &registry->space) < 0 ||
            copy_string(options->username, &registry->username) < 0 ||
            copy_string(options->password, &registry->password) < 0 ||
            copy_string(options->identity_token, &registry->identity_token) < 0 ||
            copy_string(options->authorities, &registry->authorities) < 0 ||
            copy_string(options->cert_file, &registry->cert_file) < 0 ||
            copy_string(options->key_file, &registry->key_file) < 0 || !(registry->curl = libcurl.easy_init()))
                return error_set_errno(error, -ENOMEM, "cannot ask the registry");
        registry->options = *options;
        if (options->registry_token) {
                r = set_token(registry, options->registry_token, error);
                if (r < 0)
                        return r;
        }
        *ret = take_ptr(registry);
        return 0;
}

int registry_clone(const Registry *registry, Registry **ret, Error *error) {
        RegistryOptions options = registry->options;

        options.url = registry->url;
        options.space = registry->space;
        options.username = registry->username;
        options.password = registry->password;
        options.identity_token = registry->identity_token;
        options.registry_token = registry->token ? registry->token + strlen("Authorization: Bearer ") : NULL;
        options.authorities = registry->authorities;
        options.cert_file = registry->cert_file;
        options.key_file = registry->key_file;
        return registry_new(&options, ret, error);
}

Registry *registry_free(Registry *registry) {
        if (!registry)
                return NULL;
        if (registry->curl)
                libcurl.easy_cleanup(registry->curl);
        free(registry->url);
        free(registry->space);
        free(registry->username);
        free(registry->password);
        free(registry->identity_token);
        free(registry->authorities);
        free(registry->cert_file);
        free(registry->key_file);
        free(registry->new_identity_token);
        free(registry->token);
        free(registry);
        return NULL;
}

/* ---- one transfer ---- */

static size_t on_bytes(char *bytes, size_t one, size_t length, void *userdata) {
        Transfer *transfer = userdata;
        long status = 0;

        Slice part = {bytes, length};

        (void)one;
        (void)libcurl.easy_getinfo(transfer->registry->curl, CURLINFO_RESPONSE_CODE, &status);
        if (status != 200 && status != 206 && !transfer->method)
                return length; /* of errors the status says enough */
        if (status == 200 && transfer->skip > 0) { /* it begins anew: not all registries can go on in the middle */
                size_t known = min_of((uint64_t)length, transfer->skip);

                transfer->skip -= known;
                part = (Slice){bytes + known, length - known};
        }
        transfer->r = part.length > 0 ? transfer->take(transfer, part, transfer->error) : 0;
        transfer->taken += transfer->r < 0 ? 0 : part.length;
        return transfer->r < 0 ? 0 : length;
}

static size_t on_header(char *bytes, size_t one, size_t length, void *userdata) {
        static const char name[] = "www-authenticate:", place[] = "location:";
        Transfer *transfer = userdata;

        (void)one;
        if (length > sizeof(name) && strncasecmp(bytes, name, sizeof(name) - 1) == 0) {
                size_t before = strlen(transfer->challenge);
                Slice value = slice_trim((Slice){bytes + sizeof(name) - 1, length - (sizeof(name) - 1)});

                if (before + value.length + 3 < HEADER_MAX)
                        (void)snprintf(transfer->challenge + before, HEADER_MAX - before, "%s%.*s", before ? ", " : "",
                                       (int)value.length, value.data);
        } else if (length > sizeof(place) && strncasecmp(bytes, place, sizeof(place) - 1) == 0) {
                free(transfer->location);
                transfer->location =
                        slice_dup(slice_trim((Slice){bytes + sizeof(place) - 1, length - (sizeof(place) - 1)}));
        }
        return length;
}

/* At the beginning, at the end, and every PROGRESS_BYTES. */
static void tell_progress(const Transfer *transfer, uint64_t current, size_t added) {
        if (transfer->progress && added > 0 &&
            (current == added || current == transfer->size || current % PROGRESS_BYTES < added))
                transfer->progress(transfer->userdata, current, transfer->size);
}

static size_t on_send(char *room, size_t one, size_t length, void *userdata) {
        Transfer *transfer = userdata;
        size_t n = min_of((uint64_t)(one * length), transfer->size - transfer->sent);
        ssize_t done = (ssize_t)n;

        if (transfer->text.data)
                memcpy(room, transfer->text.data + transfer->sent, n);
        else
                done = pread(transfer->file, room, n, (off_t)transfer->sent);
        if (done < 0)
                return CURL_READFUNC_ABORT;
        transfer->sent += (uint64_t)done;
        tell_progress(transfer, transfer->sent, (size_t)done);
        return (size_t)done;
}

/* A log-in may ask for the body a second time. */
static int on_rewind(void *userdata, curl_off_t offset, int origin) {
        ((Transfer *)userdata)->sent = ((Transfer *)userdata)->first + (uint64_t)offset;
        return origin == SEEK_SET ? CURL_SEEKFUNC_OK : CURL_SEEKFUNC_CANTSEEK;
}

static void set_body(Transfer *transfer, CURL *curl) {
        transfer->sent = transfer->first;
        if (str_equals(transfer->method, "GET"))
                return;
        if (str_equals(transfer->method, "HEAD")) {
                (void)libcurl.easy_setopt(curl, CURLOPT_NOBODY, 1L);
                return;
        }
        (void)libcurl.easy_setopt(curl, CURLOPT_UPLOAD, 1L);
        (void)libcurl.easy_setopt(curl, CURLOPT_CUSTOMREQUEST, transfer->method);
        (void)libcurl.easy_setopt(curl, CURLOPT_INFILESIZE_LARGE, (curl_off_t)(transfer->size - transfer->first));
        (void)libcurl.easy_setopt(curl, CURLOPT_READFUNCTION, on_send);
        (void)libcurl.easy_setopt(curl, CURLOPT_READDATA, transfer);
        (void)libcurl.easy_setopt(curl, CURLOPT_SEEKFUNCTION, on_rewind);
        (void)libcurl.easy_setopt(curl, CURLOPT_SEEKDATA, transfer);
}

static int on_tick(void *userdata, curl_off_t total, curl_off_t now, curl_off_t up_total, curl_off_t up_now) {
        Transfer *transfer = userdata;
        const RegistryOptions *options = &transfer->registry->options;

        (void)total;
        (void)now;
        (void)up_total;
        (void)up_now;
        return options->cancelled && options->cancelled(options->userdata);
}

static int curl_failed(Transfer *transfer, CURLcode code, const char *url) {
        const char *text = transfer->curl_text[0] ? transfer->curl_text : libcurl.easy_strerror(code);

        if (transfer->r < 0)
                return transfer->r;
        if (code == CURLE_ABORTED_BY_CALLBACK)
                return error_set(transfer->error, -ECANCELED, "it was cancelled");
        /* it answered and broke off; one that is not there at all is given up at once */
        transfer->again = code == CURLE_PARTIAL_FILE || code == CURLE_RECV_ERROR || code == CURLE_SEND_ERROR ||
                          code == CURLE_GOT_NOTHING || (code == CURLE_OPERATION_TIMEDOUT && transfer->taken > 0);
        if (code == CURLE_SSL_CONNECT_ERROR)
                return error_set(transfer->error, -EPROTO, "%s does not speak TLS: %s", url, text);
        if (code == CURLE_COULDNT_RESOLVE_HOST || code == CURLE_COULDNT_CONNECT || code == CURLE_OPERATION_TIMEDOUT ||
            code == CURLE_GOT_NOTHING || code == CURLE_RECV_ERROR || code == CURLE_SEND_ERROR)
                return error_set(transfer->error, -EHOSTUNREACH, "%s does not answer: %s", url, text);
        return error_set(transfer->error, -EREMOTEIO, "cannot read from %s: %s", url, text);
}

static void set_tls(const Registry *registry) {
        CURL *curl = registry->curl;

        if (registry->authorities) {
                struct curl_blob blob = {registry->authorities, strlen(registry->authorities), CURL_BLOB_NOCOPY};

                (void)libcurl.easy_setopt(curl, CURLOPT_CAINFO_BLOB, &blob);
        }
        if (registry->cert_file) {
                (void)libcurl.easy_setopt(curl, CURLOPT_SSLCERT, registry->cert_file);
                (void)libcurl.easy_setopt(curl, CURLOPT_SSLKEY, registry->key_file);
        }
        if (registry->options.unverified) {
                (void)libcurl.easy_setopt(curl, CURLOPT_SSL_VERIFYPEER, 0L);
                (void)libcurl.easy_setopt(curl, CURLOPT_SSL_VERIFYHOST, 0L);
        }
}

/* 0 with the HTTP status, whatever it is. */
static int perform(Transfer *transfer, const char *url, const char *accept, const char *authorization,
                   long *ret_status) {
        Registry *registry = transfer->registry;
        struct curl_slist *headers = NULL;
        CURL *curl = registry->curl;
        char range[64];
        CURLcode code;

        libcurl.easy_reset(curl);
        transfer->challenge[0] = '\0';
        transfer->again = false;
        transfer->taken = transfer->method ? 0 : transfer->taken;
        transfer->skip = transfer->taken;
        if (transfer->can_resume && transfer->taken > 0) {
                (void)snprintf(range, sizeof(range), "%llu-", (unsigned long long)transfer->taken);
                (void)libcurl.easy_setopt(curl, CURLOPT_RANGE, range);
        }
        if (transfer->post)
                (void)libcurl.easy_setopt(curl, CURLOPT_POSTFIELDS, transfer->post);
        if (transfer->method)
                set_body(transfer, curl);
        set_tls(registry);
        headers = libcurl.slist_append(headers, accept);
        if (transfer->type)
                headers = libcurl.slist_append(headers, transfer->type);
        if (transfer->first > 0) {
                (void)snprintf(range, sizeof(range), "Content-Range: %llu-%llu", (unsigned long long)transfer->first,
                               (unsigned long long)transfer->size - 1);
                headers = libcurl.slist_append(headers, range);
        }
        if (authorization)
                headers = libcurl.slist_append(headers, authorization);
        if (registry->options.direct && str_starts_with(url, registry->url))
                (void)libcurl.easy_setopt(curl, CURLOPT_PROXY, "");
        (void)libcurl.easy_setopt(curl, CURLOPT_URL, url);
        (void)libcurl.easy_setopt(curl, CURLOPT_HTTPHEADER, headers);
        (void)libcurl.easy_setopt(curl, CURLOPT_USERAGENT, "faering/" FAERING_VERSION);
        (void)libcurl.easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
        (void)libcurl.easy_setopt(curl, CURLOPT_FOLLOWLOCATION, 1L);
        (void)libcurl.easy_setopt(curl, CURLOPT_MAXREDIRS, (long)REDIRECTS_MAX);
        (void)libcurl.easy_setopt(curl, CURLOPT_PROTOCOLS_STR, "http,https");
        (void)libcurl.easy_setopt(curl, CURLOPT_REDIR_PROTOCOLS_STR,
                                  str_starts_with(url, "https:") ? "https" : "http,https");
        (void)libcurl.easy_setopt(curl, CURLOPT_CONNECTTIMEOUT,
                                  (long)(registry->options.connect_seconds ?: CONNECT_TIMEOUT_SEC));
        (void)libcurl.easy_setopt(curl, CURLOPT_LOW_SPEED_LIMIT, 1L);
        (void)libcurl.easy_setopt(curl, CURLOPT_LOW_SPEED_TIME, (long)SILENCE_SEC);
        (void)libcurl.easy_setopt(curl, CURLOPT_ERRORBUFFER, transfer->curl_text);
        (void)libcurl.easy_setopt(curl, CURLOPT_WRITEFUNCTION, on_bytes);
        (void)libcurl.easy_setopt(curl, CURLOPT_WRITEDATA, transfer);
        (void)libcurl.easy_setopt(curl, CURLOPT_HEADERFUNCTION, on_header);
        (void)libcurl.easy_setopt(curl, CURLOPT_HEADERDATA, transfer);
        (void)libcurl.easy_setopt(curl, CURLOPT_NOPROGRESS, 0L);
        (void)libcurl.easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, on_tick);
        (void)libcurl.easy_setopt(curl, CURLOPT_XFERINFODATA, transfer);
        if (registry->username && !registry->token && !authorization && !transfer->post && !transfer->is_foreign) {
                (void)libcurl.easy_setopt(curl, CURLOPT_USERNAME, registry->username);
                (void)libcurl.easy_setopt(curl, CURLOPT_PASSWORD, registry->password ?: "");
        }
        code = libcurl.easy_perform(curl);
        libcurl.slist_free_all(headers);
        if (code != CURLE_OK)
                return curl_failed(transfer, code, url);
        (void)libcurl.easy_getinfo(curl, CURLINFO_RESPONSE_CODE, ret_status);
        return 0;
}

static int take_to_buffer(Transfer *transfer, Slice bytes, Error *error) {
        if (buffer_length(transfer->buffer) + bytes.length > transfer->buffer_max)
                return error_set(error, -EMSGSIZE, "the answer is longer than %zu bytes", transfer->buffer_max);
        return buffer_append(transfer->buffer, bytes.data, bytes.length);
}

static int take_to_writer(Transfer *transfer, Slice bytes, Error *error) {
        int r = content_write(transfer->writer, bytes, error);

        if (r >= 0)
                tell_progress(transfer, transfer->writer->size, bytes.length);
        return r;
}

/* ---- logging in ---- */

static int append_query(Buffer *url, CURL *curl, const char *name, const char *value) {
        char *encoded = *value ? libcurl.easy_escape(curl, value, 0) : NULL;

        if (encoded)
                (void)buffer_printf(url, "%c%s=%s", strpbrk(buffer_string(url) ?: "", "?=") ? '&' : '?', name, encoded);
        libcurl.free(encoded);
        return buffer_failed(url);
}

static int read_token(Registry *registry, Buffer *answer, Error *error) {
        _cleanup_free_ char *token = NULL;
        int r;

        free(take_ptr(registry->new_identity_token));
        r = registry_answer_token(buffer_slice(answer), &token, &registry->new_identity_token, error);
        return r < 0 ? r : set_token(registry, token, error);
}

/* A token for the scopes that the registry names; for pulling from this repository when it names none. */
static int format_log_in(Registry *registry, const Challenge *challenge, const char *repository, Buffer *url, Buffer *post) {
        _cleanup_free_ char *usual = repository[0] ? str_printf("repository:%s:pull%s", repository, registry->pushes ? ",push" : "")
                                                   : strdup("");
        Buffer *to = registry->identity_token ? post : url;
        Slice rest = slice_from(challenge->scope[0] ? challenge->scope : usual ?: ""), scope;

        (void)buffer_append_string(url, challenge->realm);
        if (registry->identity_token) {
                (void)buffer_append_string(post, "grant_type=refresh_token&client_id=faering");
                (void)append_query(post, registry->curl, "refresh_token", registry->identity_token);
        }
        (void)append_query(to, registry->curl, "service", challenge->service);
        if (!repository[0] && !registry->identity_token) {
                (void)append_query(to, registry->curl, "client_id", "faering");
                (void)append_query(to, registry->curl, "offline_token", "true");
        }
        while (rest.length > 0 && slice_split(&rest, ' ', &scope)) {
                _cleanup_free_ char *one = slice_dup(scope);

                if (one)
                        (void)append_query(to, registry->curl, "scope", one);
        }
        return usual && !buffer_failed(url) && !buffer_failed(post) ? 0 : -ENOMEM;
}

static int log_in(Registry *registry, const char *header, const char *repository, Error *error) {
        _cleanup_buffer_ Buffer answer = BUFFER_INIT, url = BUFFER_INIT, post = BUFFER_INIT;
        Transfer transfer = {.registry = registry,
                             .take = take_to_buffer,
                             .buffer = &answer,
                             .buffer_max = TOKEN_ANSWER_MAX,
                             .error = error};
        Challenge challenge;
        long status = 0;
        int r;

        if (challenge_parse(slice_from(header), &challenge) < 0 || challenge.basic)
                return error_set(error, -EACCES, "the registry %s asks for a log-in: use docker login, or name another",
                                 registry->url);
        if (!str_starts_with(challenge.realm, "https://") && !str_starts_with(registry->url, "http://"))
                return error_set(error, -EACCES, "the registry %s wants its log-in at %s, which is not encrypted",
                                 registry->url, challenge.realm);
        if (format_log_in(registry, &challenge, repository, &url, &post) < 0 || !buffer_string(&url))
                return error_set_errno(error, -ENOMEM, "cannot log in");
        free(take_ptr(registry->token));
        transfer.post = registry->identity_token ? buffer_string(&post) : NULL;
        r = perform(&transfer, buffer_string(&url), "Accept: application/json", NULL, &status);
        free(transfer.location);
        if (r < 0)
                return r;
        if (status != 200)
                return error_set(error, -EACCES, "the registry's log-in at %s refused with %ld", challenge.realm,
                                 status);
        return read_token(registry, &answer, error);
}

/* ---- requests ---- */

static int status_error(const Registry *registry, long status, const char *what, Error *error) {
        if (status == 404)
                return error_set(error, -ENOENT, "%s has no %s", registry->url, what);
        if (status == 401 || status == 403)
                return error_set(error, -EACCES,
                                 "pull access denied for %s, repository does not exist or may require 'docker login'",
                                 what);
        if (status == 429)
                return error_set(error, -EREMOTEIO, "%s reports too many requests: try again later", registry->url);
        return error_set(error, -EREMOTEIO, "%s answered %ld when asked for %s", registry->url, status, what);
}

static bool is_busy(long status) {
        return status == 429 || status == 500 || status == 502 || status == 503 || status == 504;
}

/* Until it is worth another attempt: as long as the registry says, or a little longer each time. False: too long, or
 * cancelled. */
static bool pause_before(const Transfer *transfer, unsigned attempt) {
        const RegistryOptions *options = &transfer->registry->options;
        curl_off_t seconds = 0;

        (void)libcurl.easy_getinfo(transfer->registry->curl, CURLINFO_RETRY_AFTER, &seconds);
        if (seconds <= 0)
                seconds = PAUSE_FIRST_SEC << min_of(attempt, 5U);
        for (curl_off_t i = 0; seconds <= PAUSE_MAX_SEC && i < seconds * 10; i++) {
                if (options->cancelled && options->cancelled(options->userdata))
                        return false;
                (void)usleep(100000);
        }
        return seconds <= PAUSE_MAX_SEC;
}

/* With a log-in, if it asks for one. */
static int perform_logged_in(Transfer *transfer, const char *url, const char *repository, long *ret_status) {
        Registry *registry = transfer->registry;
        int r = perform(transfer, url, ACCEPT, registry->token, ret_status);

        if (r < 0 || *ret_status != 401 || !transfer->challenge[0])
                return r;
        r = log_in(registry, transfer->challenge, repository, transfer->error);
        return r < 0 ? r : perform(transfer, url, ACCEPT, registry->token, ret_status);
}

static int request(Transfer *transfer, const char *kind, const char *repository, const char *reference) {
        Registry *registry = transfer->registry;
        _cleanup_free_ char *url = str_printf("%s/v2/%s/%s/%s%s%s", registry->url, repository, kind, reference,
                                              registry->space ? "?ns=" : "", registry->space ?: "");
        _cleanup_free_ char *what = str_printf("%s%s%s", repository, strchr(reference, ':') ? "@" : ":", reference);

        if (!url || !what)
                return error_set_errno(transfer->error, -ENOMEM, "cannot ask the registry");
        for (unsigned attempt = 0;; attempt++) {
                long status = 0;
                int r = perform_logged_in(transfer, url, repository, &status);

                free(take_ptr(transfer->location)); /* of redirects, which libcurl has followed */
                if (r >= 0 && (status == 200 || status == 206))
                        return 0;
                if (r >= 0)
                        r = status_error(registry, status, what, transfer->error);
                if ((!transfer->again && !is_busy(status)) || attempt + 1 >= registry->options.attempts ||
                    !pause_before(transfer, attempt))
                        return r;
        }
}

int registry_get_manifest(Registry *registry, const char *repository, const char *reference, Buffer *to, Error *error) {
        Transfer transfer = {.registry = registry,
                             .take = take_to_buffer,
                             .buffer = to,
                             .buffer_max = MANIFEST_SIZE_MAX,
                             .error = error};

        return request(&transfer, "manifests", repository, reference);
}

/* Of the last answer; "": it had none. */
static const char *find_header(const Registry *registry, const char *name) {
        struct curl_header *header;

        return libcurl.easy_header(registry->curl, name, 0, CURLH_HEADER, -1, &header) == CURLHE_OK ? header->value
                                                                                                    : "";
}

/* A long list comes in pages, each with `Link: <…/tags/list?QUERY>; rel="next"`. */
int registry_list_tags(Registry *registry, const char *repository, StringList *ret, Error *error) {
        char page[HEADER_MAX] = "list";

        while (ret->length < TAGS_MAX) {
                _cleanup_buffer_ Buffer text = BUFFER_INIT;
                Transfer transfer = {.registry = registry,
                                     .take = take_to_buffer,
                                     .buffer = &text,
                                     .buffer_max = MANIFEST_SIZE_MAX,
                                     .error = error};
                int r = request(&transfer, "tags", repository, page);
                Slice query = {0};

                if (r >= 0)
                        r = registry_answer_tags(buffer_slice(&text), find_header(registry, "Link"), ret, &query);
                if (r < 0 || query.length == 0)
                        return r;
                (void)snprintf(page, sizeof(page), "list%.*s", (int)query.length, query.data);
        }
        return error_set(error, -E2BIG, "%s has more than %d tags: pull them by name", repository, TAGS_MAX);
}

int registry_get_blob(Registry *registry, const char *repository, const char *digest, uint64_t size,
                      ContentWriter *writer, void (*progress)(void *userdata, uint64_t current, uint64_t total),
                      void *userdata, Error *error) {
        Transfer transfer = {.registry = registry,
                             .take = take_to_writer,
                             .writer = writer,
                             .can_resume = true,
                             .size = size,
                             .progress = progress,
                             .userdata = userdata,
                             .error = error};

        return request(&transfer, "blobs", repository, digest);
}

/* ---- what is sent ---- */

int registry_check(Registry *registry, Error *error) {
        _cleanup_free_ char *url = str_printf("%s/v2/", registry->url);
        _cleanup_buffer_ Buffer answer = BUFFER_INIT;
        Transfer transfer = {.registry = registry,
                             .take = take_to_buffer,
                             .buffer = &answer,
                             .buffer_max = TOKEN_ANSWER_MAX,
                             .error = error};
        long status = 0;
        int r = url ? perform_logged_in(&transfer, url, "", &status) : -ENOMEM;

        free(transfer.location);
        if (r >= 0 && (status == 401 || status == 403))
                return error_set(error, -EACCES, "login attempt to %s failed with status: %ld", url, status);
        return r < 0 || status == 200 ? r : error_set(error, -EREMOTEIO, "%s answered %ld", url, status);
}

const char *registry_new_identity_token(const Registry *registry) {
        return registry->new_identity_token ?: "";
}

/* Where the registry wants the bytes: a URL of its own or of another host, to which `digest` is added unless it is NULL. NULL without memory. */
static char *upload_url(const Registry *registry, const char *location, const char *digest) {
        _cleanup_free_ char *base = str_printf("%s/", registry->url), *query = str_printf("digest=%s", digest ?: "");
        CURLU *url = libcurl.url();
        char *text = NULL, *copy = NULL;

        if (url && base && query && libcurl.url_set(url, CURLUPART_URL, base, 0) == CURLUE_OK &&
            libcurl.url_set(url, CURLUPART_URL, location, 0) == CURLUE_OK &&
            (!digest || libcurl.url_set(url, CURLUPART_QUERY, query, CURLU_APPENDQUERY) == CURLUE_OK) &&
            libcurl.url_get(url, CURLUPART_URL, &text, 0) == CURLUE_OK)
                copy = strdup(text);
        libcurl.free(text);
        libcurl.url_cleanup(url);
        return copy;
}

/* A token is for the registry, and not for another host that it sends us to. */
static bool is_own_url(const Registry *registry, const char *url) {
        size_t length = strlen(registry->url);

        return strncmp(url, registry->url, length) == 0 && (url[length] == '/' || url[length] == '\0');
}

static int send_once(Transfer *transfer, const char *url, const char *repository, long *ret_status) {
        transfer->is_foreign = !is_own_url(transfer->registry, url);
        return transfer->is_foreign ? perform(transfer, url, ACCEPT, NULL, ret_status)
                                    : perform_logged_in(transfer, url, repository, ret_status);
}

/* One request, again when the registry is busy or breaks off. */
static int send_request(Transfer *transfer, const char *url, const char *repository, const char *what, long *ret_status) {
        const Registry *registry = transfer->registry;

        for (unsigned attempt = 0;; attempt++) {
                int r = send_once(transfer, url, repository, ret_status);

                if (r >= 0 && !is_busy(*ret_status))
                        return 0;
                if (r >= 0)
                        r = status_error(registry, *ret_status, what, transfer->error);
                if ((!transfer->again && !is_busy(*ret_status)) || attempt + 1 >= registry->options.attempts ||
                    !pause_before(transfer, attempt))
                        return r;
        }
}

static int refused(const Registry *registry, long status, const char *what, Buffer *answer, Error *error) {
        if (status == 401 || status == 403)
                return error_set(error, -EACCES, "denied: requested access to the resource is denied");
        return error_set(error, -EREMOTEIO, "%s answered %ld to %s: %.200s", registry->url, status, what,
                         buffer_string(answer) ?: "");
}

static Transfer sending(Registry *registry, const char *method, Buffer *answer, Error *error) {
        registry->pushes = true;
        return (Transfer){.registry = registry,
                          .method = method,
                          .file = -1,
                          .take = take_to_buffer,
                          .buffer = answer,
                          .buffer_max = TOKEN_ANSWER_MAX,
                          .error = error};
}

int registry_has_blob(Registry *registry, const char *repository, const char *digest, Error *error) {
        _cleanup_free_ char *url = str_printf("%s/v2/%s/blobs/%s", registry->url, repository, digest);
        _cleanup_buffer_ Buffer answer = BUFFER_INIT;
        Transfer transfer = sending(registry, "HEAD", &answer, error);
        long status = 0;
        int r = url ? send_request(&transfer, url, repository, digest, &status) : -ENOMEM;

        free(transfer.location);
        if (r < 0 || status == 200 || status == 404)
                return r < 0 ? r : status == 200;
        return refused(registry, status, "the question for a blob", &answer, error);
}

/* One request to transfer->location, which each answer may move. */
static int upload_step(Transfer *transfer, const char *method, const char *repository, const char *digest) {
        const Registry *registry = transfer->registry;
        _cleanup_free_ char *url = transfer->location ? upload_url(registry, transfer->location, digest) : NULL;
        long status = 0;
        int r;

        if (!url)
                return error_set(transfer->error, -EREMOTEIO, "%s names no place for an upload", registry->url);
        transfer->method = method;
        buffer_clear(transfer->buffer);
        r = send_once(transfer, url, repository, &status);
        if (r < 0 || status == 204 || status == (digest ? 201 : 202))
                return r;
        transfer->again = is_busy(status);
        return refused(registry, status, "an upload", transfer->buffer, transfer->error);
}

static int upload_whole(Transfer *transfer, const char *repository, const char *digest, uint64_t size) {
        int r;

        free(transfer->location);
        transfer->location = str_printf("/v2/%s/blobs/uploads/", repository);
        transfer->first = transfer->size = 0;
        r = upload_step(transfer, "POST", repository, NULL);
        transfer->size = size;
        return r < 0 ? r : upload_step(transfer, "PUT", repository, digest);
}

/* The registry says how much has arrived: "Range: 0-LAST". */
static int upload_rest(Transfer *transfer, const char *repository, const char *digest, uint64_t size) {
        const char *dash;
        uint64_t last;
        int r;

        transfer->first = transfer->size = 0;
        r = upload_step(transfer, "GET", repository, NULL);
        if (r < 0)
                return r;
        dash = strchr(find_header(transfer->registry, "Range"), '-');
        if (!dash || str_parse_u64(slice_from(dash + 1), size, &last) < 0 || last == 0)
                return -ERANGE;
        transfer->first = last + 1;
        transfer->size = size;
        r = transfer->first < size ? upload_step(transfer, "PATCH", repository, NULL) : 0;
        transfer->first = transfer->size = 0;
        return r < 0 ? r : upload_step(transfer, "PUT", repository, digest);
}

int registry_put_blob(Registry *registry, const char *repository, const char *digest, int file, uint64_t size,
                      void (*progress)(void *userdata, uint64_t current, uint64_t total), void *userdata,
                      Error *error) {
        _cleanup_buffer_ Buffer answer = BUFFER_INIT;
        Transfer transfer = sending(registry, "PUT", &answer, error);
        int r;

        transfer.type = "Content-Type: application/octet-stream";
        transfer.file = file;
        transfer.progress = progress;
        transfer.userdata = userdata;
        r = upload_whole(&transfer, repository, digest, size);
        for (unsigned attempt = 0;
             r < 0 && transfer.again && attempt + 1 < registry->options.attempts && pause_before(&transfer, attempt);
             attempt++) {
                r = upload_rest(&transfer, repository, digest, size);
                if (r < 0 && !transfer.again) /* not every registry keeps a part */
                        r = upload_whole(&transfer, repository, digest, size);
        }
        free(transfer.location);
        return r;
}

int registry_put_manifest(Registry *registry, const char *repository, const char *reference, const char *type, Slice text,
                          Error *error) {
        _cleanup_free_ char *url = str_printf("%s/v2/%s/manifests/%s", registry->url, repository, reference),
                            *header = str_printf("Content-Type: %s", type);
        _cleanup_buffer_ Buffer answer = BUFFER_INIT;
        Transfer transfer = sending(registry, "PUT", &answer, error);
        long status = 0;
        int r;

        transfer.type = header;
        transfer.text = text;
        transfer.size = text.length;
        r = url && header ? send_request(&transfer, url, repository, reference, &status) : -ENOMEM;
        free(transfer.location);
        return r < 0 || status == 201 ? r : refused(registry, status, "a manifest", &answer, error);
}
