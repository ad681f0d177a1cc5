#pragma once
/* What the files of TLS share: tls-context.c has the files of certificates, tls-filter.c a stream's filter, tls-text.c what
 * is said of failures, tls-self-signed.c makes certificates. */
#include <openssl/ssl.h>

#include "net/tls.h"

enum {
        TLS_SESSIONS_MAX = 32,     /* of servers, that a client may take up again */
        TLS_SESSION_SECONDS = 600, /* so soon a peer shows its certificate again */
        TLS_PENDING_MAX = 1 << 20, /* plain bytes that may wait for the handshake */
        TLS_ANSWERED_MAX =
                1 << 16, /* bytes that a peer may make us send, by asking for new keys, while we have nothing to say */
        TLS_PIECE = 16384,      /* of one record */
        TLS_PEER_NAME_MAX = 65, /* of a CN, by X.509, and NUL */
};

CLEANUP_DEFINE(X509, X509_free)
CLEANUP_DEFINE(SSL_CTX, SSL_CTX_free)
CLEANUP_DEFINE(EVP_PKEY, EVP_PKEY_free)

/* What a file was when it was read. */
typedef struct TlsStamp {
        int64_t seconds, nanoseconds, size;
        uint64_t inode;
} TlsStamp;

enum { TLS_FILE_CERT, TLS_FILE_KEY, TLS_FILE_CA, TLS_FILE_CRL, TLS_FILES };

/* A server's session, to be taken up again. */
typedef struct TlsSession {
        char host[256];
        uint16_t port;
        SSL_SESSION *session; /* NULL: none */
} TlsSession;

struct TlsContext {
        unsigned references;
        TlsSettings settings; /* `files` and the names are owned */
        char *files[TLS_FILES];
        char *allowed_cn, *allowed_host, *ciphers;
        TlsStamp stamps[TLS_FILES];
        Usec looked;
        StringList revoked; /* keys of clients, from the file beside the CA's */
        TlsStamp revoked_stamp;
        bool has_system_authorities; /* tls_context_prepare_client() has read them into `ssl` */
        unsigned reloads;       /* how often changed files were taken up */
        unsigned trust_changed; /* the last of these reloads with other authorities or revocations */
        StringList warnings; /* what was said of these files */
        SSL_CTX *ssl;
        TlsContext *outgoing; /* makes the filters of clients; NULL: this one does */
        TlsSession sessions[TLS_SESSIONS_MAX];
        size_t next_session;
};

typedef struct TlsFilter {
        StreamFilter filter;
        TlsContext *context;
        SSL *ssl;
        Slice input;    /* borrowed while it is read */
        Buffer *wire;   /* borrowed while it is written */
        Buffer pending; /* plain, until the handshake is through */
        char host[256]; /* of clients: the server's */
        uint16_t port;
        size_t answered; /* to what the peer asked of TLS itself, since our own last output */
        unsigned reloads; /* of the context when the peer was verified */
        bool is_server;
        bool started; /* a byte has come in */
        bool broken, ended;
        char peer[TLS_PEER_NAME_MAX], peer_key[TLS_KEY_DIGEST_MAX];
        Error problem;
} TlsFilter;

static inline TlsContext *tls_context_ref(TlsContext *context) {
        context->references++;
        return context;
}

/* Takes up files that have changed, if it is time to look. */
void tls_context_look(TlsContext *context, Usec now);

/* After that, before it connects. Reads the system's CAs if it trusts them, which takes 60 ms and which most servers never need. */
bool tls_context_prepare_client(TlsContext *context);

/* A file that is not there has a stamp of zeros: its coming is a change. */
TlsStamp tls_stamp(const char *path);

/* Says something bad of the files once, until they change. */
void tls_context_warn(TlsContext *context, const char *text);

/* Whether a certificate is signed with SHA-1, as those of etcd 2's years are. */
bool tls_is_signed_with_sha1(const X509 *certificate);

/* OpenSSL's callbacks, installed in each SSL_CTX. */
int tls_filter_on_verify(int good, X509_STORE_CTX *store);
int tls_filter_on_session(SSL *ssl, SSL_SESSION *session);
int tls_filter_on_alpn(SSL *ssl, const unsigned char **ret, unsigned char *ret_length, const unsigned char *offered,
                       unsigned length, void *userdata);

/* tls-clients.c */

/* Whether it is a read-only client's, and its mark is the only critical extension that OpenSSL does not know. */
bool tls_understands_extensions(X509 *certificate);

/* Reads context->revoked again if its file has changed. */
void tls_context_look_at_revoked(TlsContext *context);

/* tls-text.c */

/* "CN=a, O=b" of a name; "(no name)". */
void tls_text_name(const X509_NAME *name, char *text, size_t size);

/* "web.example.com, 10.0.0.1" of subjectAltName; "" when there are none. */
void tls_text_hosts(X509 *certificate, char *text, size_t size);

/* "2026-11-25 23:00:00 UTC". */
void tls_text_time(const ASN1_TIME *time, char *text, size_t size);

/* Why the peer's certificate was not accepted, from OpenSSL's verdict at `store`. */
void tls_text_verdict(TlsFilter *filter, X509_STORE_CTX *store, Error *error);

/* What OpenSSL's queue of errors says of a failure; the queue is empty after. Returns a negative errno. */
int tls_text_failure(TlsFilter *filter, Error *error);

/* The newest entry of OpenSSL's queue of errors as text, for a failure with a file. The queue is empty after. */
const char *tls_text_reason(void);
