/*
 * A request passes three levels: retry() repeats what is worth it, ask() logs in when the registry demands it, and
 * exchange_run() speaks HTTP. The log-in follows the distribution project's token specification as dockerd does.
 */
#include "containers/image/registry.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "base/encode.h"
#include "containers/image/challenge.h"
#include "containers/image/manifest.h"
#include "containers/image/registry-answer.h"

#define ACCEPT                                                                                                         \
        "Accept: " MANIFEST_TYPE_OCI ", " MANIFEST_TYPE_OCI_INDEX ", " MANIFEST_TYPE_DOCKER                            \
        ", " MANIFEST_TYPE_DOCKER_LIST

enum {
        QUICK_SECONDS = 30,      /* for the answer to a greeting, of a token service, or of a peer */
        RESOLVE_SECONDS = 60,    /* for the digest of a tag: a unit that pulls must still start in time without it */
        SLOW_SECONDS = 30 * 60,  /* for other answers: a cache may fetch a whole layer before its first byte */
        SILENCE_SECONDS = 120,   /* within a body, which is then resumed */
        ATTEMPTS = 5,
        BLOB_ATTEMPTS = 7,       /* their pauses add up to a minute, a little more than dockerd's */
        PAUSE_MAX_SECONDS = 60,  /* a registry that asks for more is not waited for */
        PROGRESS_BYTES = 512 * 1024,
        TOKEN_ANSWER_MAX = 1 << 20,
        HEADER_MAX = 4096,
        TAGS_MAX = 65536,
};

/* What a client has learnt of the log-in. Its clones begin with a copy. */
typedef struct Session {
        char moved[EXCHANGE_ORIGIN_MAX]; /* where the greeting was redirected to: the registry under another name */
        bool is_challenged;
        Challenge challenge;
        char *authorization; /* the header; NULL: none yet */
        bool has_worked;     /* the registry has accepted it */
        bool pushes;         /* a token must allow it */
} Session;

struct Registry {
        RegistryOptions options;
        StringList strings; /* those of `options` */
        char origin[EXCHANGE_ORIGIN_MAX];
        Session session;
        char *new_identity_token;
};

typedef struct Request {
        Exchange exchange;
        Registry *registry;
        const char *repository; /* "": none, as for docker login */
        const char *url;
        Error *error;
        unsigned attempts;
        bool again; /* the last failure is worth another attempt */

        Buffer *buffer; /* takes the answer; may be NULL */
        size_t buffer_max;

        /* of a blob */
        const char *digest; /* NULL: this is none */
        uint64_t size;
        void (*progress)(void *userdata, uint64_t current, uint64_t total);
        void *userdata;
        ContentWriter *writer;
        uint64_t skip; /* bytes of this answer that the writer has already */
        bool is_resumed, refuses_ranges;
        char *location; /* of an upload; NULL: none has begun */
} Request;

int image_registry_new(const RegistryOptions *options, Registry **ret, Error *error) {
        _cleanup_(image_registry_freep) Registry *registry = calloc(1, sizeof(*registry));
        RegistryOptions own = *options;
        const char **const strings[] = {&own.url, &own.space, &own.username, &own.password, &own.identity_token,
                                        &own.registry_token, &own.client.authorities, &own.client.cert_file,
                                        &own.client.key_file};
        int r;

        if (!registry)
                return error_set_errno(error, -ENOMEM, "cannot ask the registry");
        if (own.registry_token && strpbrk(own.registry_token, "\r\n"))
                return error_set(error, -EBADMSG, "the token for %s has a line end in it: log in again", own.url);
        r = exchange_origin(own.url, registry->origin, error);
        if (r < 0)
                return r;
        for (size_t i = 0; i < ARRAY_SIZE(strings); i++) {
                if (!*strings[i])
                        continue;
                if (string_list_add(&registry->strings, *strings[i]) < 0)
                        return error_set_errno(error, -ENOMEM, "cannot ask the registry");
                *strings[i] = registry->strings.items[registry->strings.length - 1];
        }
        own.client.curl = NULL;
        registry->options = own;
        *ret = take_ptr(registry);
        return 0;
}

int registry_clone(const Registry *registry, Registry **ret, Error *error) {
        _cleanup_(image_registry_freep) Registry *clone = NULL;
        int r = image_registry_new(&registry->options, &clone, error);

        if (r < 0)
                return r;
        clone->session = registry->session;
        if (clone->session.authorization && !(clone->session.authorization = strdup(clone->session.authorization)))
                return error_set_errno(error, -ENOMEM, "cannot ask the registry");
        *ret = take_ptr(clone);
        return 0;
}

Registry *image_registry_free(Registry *registry) {
        if (!registry)
                return NULL;
        exchange_client_deinit(&registry->options.client);
        string_list_deinit(&registry->strings);
        free(registry->session.authorization);
        free(registry->new_identity_token);
        free(registry);
        return NULL;
}

/* ---- one attempt ---- */

static int take_to_buffer(Exchange *exchange, Slice bytes, Error *error) {
        const Request *request = exchange->userdata;

        if (!request->buffer)
                return 0;
        if (buffer_length(request->buffer) + bytes.length > request->buffer_max)
                return error_set(error, -EMSGSIZE, "the answer is longer than %zu bytes", request->buffer_max);
        return buffer_append(request->buffer, bytes.data, bytes.length);
}

/* `url` NULL: there was no memory for it. */
static void request_init(Request *request, Registry *registry, const char *repository, const char *url, Error *error) {
        const RegistryOptions *options = &registry->options;

        *request = (Request){.exchange = {.headers = {ACCEPT},
                                          .trusted = {registry->origin, registry->session.moved},
                                          .answer_seconds = options->is_peer ? QUICK_SECONDS : SLOW_SECONDS,
                                          .pause_seconds = options->is_peer ? QUICK_SECONDS : SILENCE_SECONDS,
                                          .take = take_to_buffer,
                                          .userdata = request},
                             .registry = registry,
                             .repository = repository,
                             .url = url,
                             .error = error,
                             .attempts = options->is_peer || options->is_mirror ? 1 : ATTEMPTS};
}

static int run(Request *request) {
        int r;

        request->again = false;
        if (!request->url)
                return error_set_errno(request->error, -ENOMEM, "cannot ask the registry");
        if (request->buffer)
                buffer_clear(request->buffer);
        r = exchange_run(&request->registry->options.client, &request->exchange, request->url, request->error);
        request->again = registry_answer_is_passing(r < 0 ? 0 : request->exchange.status, request->exchange.failure,
                                                    request->digest != NULL);
        return r;
}

/* `what` finishes "refuses …". */
static int refused(const Request *request, const char *what) {
        const Exchange *exchange = &request->exchange;
        const int r = exchange->status == 401 || exchange->status == 403 ? -EACCES : -EREMOTEIO;
        RegistryReason reason;

        registry_answer_reason(exchange->status, slice_from(exchange->refusal), &reason);
        return error_set(request->error, r, "%s (%s answered %ld to %s)", reason.text, exchange->origin,
                         exchange->status, what);
}

/* ---- logging in ---- */

static bool read_challenge(Session *session, const Exchange *exchange) {
        _cleanup_buffer_ Buffer all = BUFFER_INIT_LIMIT(HEADER_MAX);
        const char *field;

        if (exchange->status != 401)
                return false;
        for (size_t i = 0; *(field = exchange_header(exchange, "WWW-Authenticate", i)); i++)
                (void)buffer_printf(&all, "%s, ", field);
        if (buffer_length(&all) == 0 || challenge_parse(buffer_slice(&all), &session->challenge) < 0)
                return false;
        session->is_challenged = true;
        return true;
}

/* Takes `header`. */
static int set_authorization(Session *session, char *header, Error *error) {
        free(session->authorization);
        session->authorization = header;
        session->has_worked = false;
        return header ? 0 : error_set_errno(error, -ENOMEM, "cannot log in");
}

/* NULL without memory. */
static char *format_basic(const RegistryOptions *options) {
        _cleanup_free_ char *pair = str_printf("%s:%s", options->username, options->password ?: "");
        _cleanup_buffer_ Buffer header = BUFFER_INIT;

        if (!pair)
                return NULL;
        (void)buffer_append_string(&header, "Authorization: Basic ");
        (void)encode_base64(&header, BASE64_STANDARD, pair, strlen(pair));
        return buffer_steal_string(&header, NULL);
}

static int token_refused(const Request *token) {
        const RegistryOptions *options = &token->registry->options;
        RegistryReason reason;

        registry_answer_reason(token->exchange.status, slice_from(token->exchange.refusal), &reason);
        if (token->exchange.status == 401 && !reason.is_given && options->username && !options->identity_token)
                return error_set(token->error, -EACCES, "unauthorized: incorrect username or password");
        if (token->exchange.status == 403 && token->repository[0] && !token->registry->session.pushes)
                return error_set(token->error, -EACCES,
                                 "pull access denied for %s, repository does not exist or may require 'docker login': %s",
                                 token->repository, reason.text);
        return refused(token, "the log-in");
}

static int fetch_token(Request *request) {
        Registry *registry = request->registry;
        const RegistryOptions *options = &registry->options;
        const Challenge *challenge = &registry->session.challenge;
        const ChallengeWish wish = {.repository = request->repository,
                                    .pushes = registry->session.pushes,
                                    .username = options->username,
                                    .identity_token = options->identity_token};
        const bool shows_password = options->username && !options->identity_token;
        _cleanup_buffer_ Buffer answer = BUFFER_INIT, url = BUFFER_INIT, form = BUFFER_INIT;
        _cleanup_free_ char *basic = shows_password ? format_basic(options) : NULL, *given = NULL;
        char origin[EXCHANGE_ORIGIN_MAX];
        Request token;
        int r = exchange_origin(challenge->realm, origin, request->error);

        if (r < 0)
                return error_prefix(request->error, -EREMOTEIO, "the registry %s names no valid place for its log-in", options->url);
        if (str_starts_with(origin, "http:") && str_starts_with(registry->origin, "https:") && !options->client.unverified)
                return error_set(request->error, -EACCES,
                                 "the registry %s wants its log-in at %s, which is not encrypted. Correct the "
                                 "registry's address for tokens, or list it in insecure-registries",
                                 options->url, challenge->realm);
        if (challenge_format_request(challenge, &wish, &url, &form) < 0 || (shows_password && !basic))
                return error_set_errno(request->error, -ENOMEM, "cannot log in");

        request_init(&token, registry, request->repository, buffer_string(&url), request->error);
        token.buffer = &answer;
        token.buffer_max = TOKEN_ANSWER_MAX;
        token.digest = request->digest;
        token.exchange.headers[0] = "Accept: application/json";
        token.exchange.authorization = basic;
        token.exchange.trusted[0] = origin;
        token.exchange.trusted[1] = NULL;
        token.exchange.answer_seconds = token.exchange.pause_seconds = QUICK_SECONDS;
        if (options->identity_token) {
                token.exchange.method = "POST";
                token.exchange.headers[1] = "Content-Type: application/x-www-form-urlencoded";
                token.exchange.text = buffer_slice(&form);
                token.exchange.size = buffer_length(&form);
        }
        r = run(&token);
        request->again = token.again;
        if (r < 0 || !exchange_succeeded(&token.exchange))
                return r < 0 ? r : token_refused(&token);

        free(take_ptr(registry->new_identity_token));
        r = registry_answer_token(buffer_slice(&answer), &given, &registry->new_identity_token, request->error);
        return r < 0 ? r : set_authorization(&registry->session, str_printf("Authorization: Bearer %s", given), request->error);
}

/* 1: there is something new to show to the registry. */
static int log_in(Request *request) {
        const RegistryOptions *options = &request->registry->options;
        Session *session = &request->registry->session;
        int r;

        if (session->challenge.basic ? session->authorization || !options->username
                                     : session->authorization && options->registry_token)
                return 0;
        if (session->challenge.basic)
                r = set_authorization(session, format_basic(options), request->error);
        else if (options->registry_token)
                r = set_authorization(session, str_printf("Authorization: Bearer %s", options->registry_token), request->error);
        else
                r = fetch_token(request);
        return r < 0 ? r : 1;
}

static int run_logged_in(Request *request) {
        Session *session = &request->registry->session;
        int r;

        request->exchange.authorization = session->authorization;
        r = run(request);
        if (r >= 0 && request->exchange.status < 400)
                session->has_worked = session->authorization != NULL;
        return r;
}

/* 0 with any status. A token that has worked is renewed also without a challenge: some registries answer 403 when it
 * has run out. */
static int ask(Request *request) {
        Session *session = &request->registry->session;
        const Exchange *exchange = &request->exchange;
        int r = session->is_challenged && !session->authorization ? log_in(request) : 0;

        if (r >= 0)
                r = run_logged_in(request);
        if (r < 0 || !exchange->is_trusted || (exchange->status != 401 && exchange->status != 403))
                return r;
        if (!read_challenge(session, exchange) && !session->has_worked)
                return 0;
        r = log_in(request);
        return r <= 0 ? r : run_logged_in(request);
}

/* ---- retries ---- */

static int pause_for(const Request *request, unsigned seconds) {
        const RegistryOptions *options = &request->registry->options;

        if (request->digest && options->retrying && request->error)
                options->retrying(options->client.userdata, seconds, request->error->text);
        for (unsigned i = 0; i < seconds * 10; i++) {
                if (options->client.cancelled && options->client.cancelled(options->client.userdata))
                        return error_set(request->error, -ECANCELED, "it was cancelled");
                (void)usleep(100000);
        }
        return 0;
}

/* The pause is as long as the registry says, or doubles each time. */
static int retry(Request *request, int (*attempt)(Request *request)) {
        for (unsigned count = 1;; count++) {
                uint64_t seconds;
                int r;

                request->again = false;
                r = attempt(request);
                if (r >= 0 || !request->again || count >= request->attempts)
                        return r;
                request->exchange.client = &request->registry->options.client; /* also if only a token was asked for */
                seconds = exchange_retry_seconds(&request->exchange) ?: UINT64_C(1) << (count - 1);
                if (seconds > PAUSE_MAX_SECONDS)
                        return r;
                r = pause_for(request, (unsigned)seconds);
                if (r < 0)
                        return r;
        }
}

/* ---- the greeting, and docker login ---- */

int registry_greet(Registry *registry, ExchangeFailure *ret_failure, Error *error) {
        _cleanup_free_ char *url = str_printf("%s/v2/", registry->options.url);
        Request request;
        int r;

        request_init(&request, registry, "", url, error);
        request.exchange.answer_seconds = request.exchange.pause_seconds = QUICK_SECONDS;
        r = retry(&request, run);
        *ret_failure = request.exchange.failure;
        if (r < 0 && r != -ECANCELED && request.exchange.status / 100 == 3)
                return 0; /* it answers, and its images may not be redirected as this page is */
        if (r < 0 || !read_challenge(&registry->session, &request.exchange))
                return r;
        memcpy(registry->session.moved, request.exchange.origin, EXCHANGE_ORIGIN_MAX);
        registry->session.challenge.scope[0] = '\0'; /* no repository was named, so this scope is an example at best */
        return 0;
}

static int check_once(Request *request) {
        RegistryReason reason;
        int r = ask(request);

        if (r < 0 || exchange_succeeded(&request->exchange))
                return r;
        registry_answer_reason(request->exchange.status, slice_from(request->exchange.refusal), &reason);
        if (request->exchange.status == 401 && !reason.is_given)
                return error_set(request->error, -EACCES, "unauthorized: incorrect username or password");
        return refused(request, "the log-in");
}

int registry_check(Registry *registry, Error *error) {
        _cleanup_free_ char *url = str_printf("%s/v2/", registry->options.url);
        Request request;

        request_init(&request, registry, "", url, error);
        request.exchange.answer_seconds = QUICK_SECONDS;
        return retry(&request, check_once);
}

const char *registry_new_identity_token(const Registry *registry) {
        return registry->new_identity_token ?: "";
}

/* ---- pulling ---- */

static char *format_url(const Registry *registry, const char *repository, const char *kind, const char *reference) {
        const char *space = registry->options.space;

        return str_printf("%s/v2/%s/%s/%s%s%s", registry->options.url, repository, kind, reference, space ? "?ns=" : "",
                          space ?: "");
}

/* The words "pull access denied" are dockerd's, and clients look for them. */
static int get_once(Request *request) {
        const Exchange *exchange = &request->exchange;
        RegistryReason reason;
        int r = ask(request);

        if (r < 0 || exchange_succeeded(exchange))
                return r;
        registry_answer_reason(exchange->status, slice_from(exchange->refusal), &reason);
        if (exchange->status == 404)
                return error_set(request->error, -ENOENT, "%s", reason.text);
        if (!exchange->is_trusted || (exchange->status != 401 && exchange->status != 403))
                return refused(request, request->digest ? "the request for a blob" : "the pull");
        return error_set(request->error, -EACCES,
                         "pull access denied for %s, repository does not exist or may require 'docker login': %s",
                         request->repository, reason.text);
}

static int get_text(Request *request, Buffer *to) {
        request->buffer = to;
        request->buffer_max = MANIFEST_SIZE_MAX;
        return retry(request, get_once);
}

int registry_resolve_tag(Registry *registry, const char *repository, const char *tag, char ret[static DIGEST_TEXT_MAX],
                         Error *error) {
        _cleanup_free_ char *url = format_url(registry, repository, "manifests", tag);
        const char *digest;
        Request request;
        int r;

        request_init(&request, registry, repository, url, error);
        request.exchange.method = "HEAD";
        request.exchange.answer_seconds = min_of(request.exchange.answer_seconds, (unsigned)RESOLVE_SECONDS);
        r = retry(&request, ask);
        if (r < 0)
                return r;
        digest = exchange_succeeded(&request.exchange) ? exchange_header(&request.exchange, "Docker-Content-Digest", 0) : "";
        (void)snprintf(ret, DIGEST_TEXT_MAX, "%s", digest_is_valid(slice_from(digest)) ? digest : "");
        return 0;
}

int registry_get_manifest(Registry *registry, const char *repository, const char *reference, Buffer *to, Error *error) {
        _cleanup_free_ char *url = format_url(registry, repository, "manifests", reference);
        Request request;

        request_init(&request, registry, repository, url, error);
        return get_text(&request, to);
}

/* A long list comes in pages, each with `Link: <…/tags/list?QUERY>; rel="next"`. */
int registry_list_tags(Registry *registry, const char *repository, StringList *ret, Error *error) {
        char page[HEADER_MAX] = "list";

        while (ret->length < TAGS_MAX) {
                _cleanup_free_ char *url = format_url(registry, repository, "tags", page);
                _cleanup_buffer_ Buffer text = BUFFER_INIT;
                Slice query = {0};
                Request request;
                int r;

                request_init(&request, registry, repository, url, error);
                r = get_text(&request, &text);
                if (r >= 0)
                        r = registry_answer_tags(buffer_slice(&text), exchange_header(&request.exchange, "Link", 0), ret, &query);
                if (r < 0 || query.length == 0)
                        return r;
                (void)snprintf(page, sizeof(page), "list%.*s", (int)query.length, query.data);
        }
        return error_set(error, -E2BIG, "%s has more than %d tags: pull them by name", repository, TAGS_MAX);
}

/* At the beginning, at the end, and every PROGRESS_BYTES. */
static void tell_progress(Exchange *exchange, uint64_t current, size_t added) {
        const Request *request = exchange->userdata;

        if (request->progress && added > 0 && (current == added || current == request->size || current % PROGRESS_BYTES < added))
                request->progress(request->userdata, current, request->size);
}

/* Not every server goes on where it was asked to: it may begin earlier, or at the start. */
static int take_to_writer(Exchange *exchange, Slice bytes, Error *error) {
        Request *request = exchange->userdata;
        uint64_t first = 0;
        size_t known;
        int r;

        if (exchange->received == 0) {
                if (exchange->status == 206 && (registry_answer_range(exchange_header(exchange, "Content-Range", 0), &first) < 0 ||
                                                first > request->writer->size))
                        return error_set(error, -ERANGE, "%s sends another part of the blob than was asked for", exchange->origin);
                request->skip = request->writer->size - first;
        }
        known = min_of((uint64_t)bytes.length, request->skip);
        request->skip -= known;
        r = content_write(request->writer, (Slice){bytes.data + known, bytes.length - known}, error);
        if (r >= 0)
                tell_progress(exchange, request->writer->size, bytes.length - known);
        return r;
}

static int get_rest(Request *request) {
        const uint64_t known = request->writer->size;
        char range[64];
        int r;

        (void)snprintf(range, sizeof(range), "Range: bytes=%llu-", (unsigned long long)known);
        request->is_resumed |= known > 0;
        request->exchange.headers[1] = known > 0 && !request->refuses_ranges ? range : NULL;
        r = get_once(request);
        request->exchange.headers[1] = NULL;
        if (r < 0 && known > 0 && !request->refuses_ranges && (r == -ERANGE || request->exchange.status == 416))
                request->again = request->refuses_ranges = true;
        if (r < 0 && request->again && request->writer->size == request->size)
                return 0; /* it broke off after the last byte */
        if (r < 0 || request->writer->size == request->size)
                return r;
        /* without a length in the head, a connection that breaks looks like the end */
        request->again = !*exchange_header(&request->exchange, "Content-Length", 0) || request->exchange.status == 206;
        if (!request->again)
                return 0; /* the digest decides */
        return error_set(request->error, -EREMOTEIO, "%s has sent only %llu of %llu bytes", request->exchange.origin,
                         (unsigned long long)request->writer->size, (unsigned long long)request->size);
}

static void request_set_blob(Request *request, const char *digest, uint64_t size,
                             void (*progress)(void *userdata, uint64_t current, uint64_t total), void *userdata) {
        request->digest = digest;
        request->size = size;
        request->progress = progress;
        request->userdata = userdata;
        request->attempts = request->registry->options.is_peer ? 1 : request->registry->options.is_mirror ? ATTEMPTS : BLOB_ATTEMPTS;
}

int registry_get_blob(Registry *registry, const char *repository, const char *digest, uint64_t size,
                      ContentWriter *writer, void (*progress)(void *userdata, uint64_t current, uint64_t total),
                      void *userdata, Error *error) {
        _cleanup_free_ char *url = format_url(registry, repository, "blobs", digest);
        Request request;
        int r;

        request_init(&request, registry, repository, url, error);
        request_set_blob(&request, digest, size, progress, userdata);
        request.writer = writer;
        request.exchange.take = take_to_writer;
        request.exchange.may_downgrade = true; /* the digest vouches for it */
        r = retry(&request, get_rest);
        return r < 0 ? r : request.is_resumed;
}

/* ---- pushing ---- */

static int send_once(Request *request) {
        int r;

        request->registry->session.pushes = true;
        r = ask(request);
        return r < 0 || exchange_succeeded(&request->exchange) ? r : refused(request, "the push");
}

/* The answer to a HEAD has no reason in it: after a refusal, the upload will get one. */
static int has_once(Request *request) {
        int r = send_once(request);

        return r >= 0 ? 1 : !request->again && request->exchange.status >= 400 ? 0 : r;
}

int registry_has_blob(Registry *registry, const char *repository, const char *digest, Error *error) {
        _cleanup_free_ char *url = format_url(registry, repository, "blobs", digest);
        Request request;

        request_init(&request, registry, repository, url, error);
        request_set_blob(&request, digest, 0, NULL, NULL);
        request.exchange.method = "HEAD";
        request.exchange.may_downgrade = true;
        return retry(&request, has_once);
}

/* Sends the bytes from `first` to before `end` to the upload's location, which each answer may move. */
static int upload_step(Request *request, const char *method, uint64_t first, uint64_t end) {
        const bool is_last = str_equals(method, "PUT");
        _cleanup_free_ char *url = is_last ? str_printf("%s%cdigest=%s", request->location,
                                                        strchr(request->location, '?') ? '&' : '?', request->digest)
                                           : strdup(request->location);
        _cleanup_free_ char *range = first > 0 ? str_printf("Content-Range: %llu-%llu", (unsigned long long)first,
                                                            (unsigned long long)end - 1)
                                               : NULL;
        char *moved;
        int r;

        request->url = url;
        request->exchange.method = method;
        request->exchange.first = first;
        request->exchange.size = end;
        request->exchange.headers[2] = range;
        r = send_once(request);
        moved = r < 0 ? NULL : exchange_location(&request->exchange);
        if (moved) {
                free(request->location);
                request->location = moved;
        }
        if (r >= 0 && !moved && str_equals(method, "POST"))
                return error_set(request->error, -EREMOTEIO, "%s names no place for an upload", request->exchange.origin);
        return r;
}

static int upload_whole(Request *request) {
        int r;

        free(request->location);
        request->location = str_printf("%s/v2/%s/blobs/uploads/", request->registry->options.url, request->repository);
        if (!request->location)
                return error_set_errno(request->error, -ENOMEM, "cannot ask the registry");
        r = upload_step(request, "POST", 0, 0);
        if (r < 0) {
                free(take_ptr(request->location));
                return r;
        }
        return upload_step(request, "PUT", 0, request->size);
}

/* The registry says how much has arrived: "Range: 0-LAST". */
static int upload_rest(Request *request) {
        const char *dash;
        uint64_t last;
        int r = upload_step(request, "GET", 0, 0);

        if (r < 0) {
                request->again &= request->exchange.status == 0; /* some answer 500 to a question that they do not know */
                return r;
        }
        dash = strchr(exchange_header(&request->exchange, "Range", 0), '-');
        if (!dash || str_parse_u64(slice_from(dash + 1), request->size, &last) < 0 || last == 0)
                return -ERANGE;
        r = last + 1 < request->size ? upload_step(request, "PATCH", last + 1, request->size) : 0;
        return r < 0 ? r : upload_step(request, "PUT", 0, 0);
}

static int upload_once(Request *request) {
        int r = request->location ? upload_rest(request) : -ERANGE;

        return r < 0 && r != -ECANCELED && !request->again ? upload_whole(request) : r; /* not every registry keeps a part */
}

int registry_put_blob(Registry *registry, const char *repository, const char *digest, int file, uint64_t size,
                      void (*progress)(void *userdata, uint64_t current, uint64_t total), void *userdata,
                      Error *error) {
        Request request;
        int r;

        request_init(&request, registry, repository, NULL, error);
        request_set_blob(&request, digest, size, progress, userdata);
        request.exchange.headers[1] = "Content-Type: application/octet-stream";
        request.exchange.file = file;
        request.exchange.sending = tell_progress;
        r = retry(&request, upload_once);
        free(request.location);
        return r;
}

int registry_put_manifest(Registry *registry, const char *repository, const char *reference, const char *type, Slice text,
                          Error *error) {
        _cleanup_free_ char *url = format_url(registry, repository, "manifests", reference),
                            *header = str_printf("Content-Type: %s", type);
        Request request;

        request_init(&request, registry, repository, header ? url : NULL, error);
        request.exchange.method = "PUT";
        request.exchange.headers[1] = header;
        request.exchange.text = text;
        request.exchange.size = text.length;
        return retry(&request, send_once);
}
