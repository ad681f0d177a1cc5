#pragma once
/*
 * One HTTP request with its redirects, through libcurl. Blocks: only for the threads of jobs. It knows proxies, TLS and
 * time limits, and nothing of log-ins or retries.
 */
#include "base/buffer.h"
#include "base/error.h"
#include "containers/image/host-rules.h"

#define EXCHANGE_ORIGIN_MAX 320
#define EXCHANGE_REFUSAL_MAX 4096

/* What the requests of one thread share. Strings are borrowed; zeroed is ready. */
typedef struct ExchangeClient {
        const Proxies *proxies;            /* NULL: none */
        const StringList *blocklist;       /* what it must not connect to (net/blocklist.h); NULL: nothing */
        const char *authorities;           /* certificates in PEM; NULL: the system's */
        const char *cert_file, *key_file;  /* shown to the server; NULL: none */
        bool unverified;                   /* whoever answers is believed */
        unsigned connect_seconds;          /* for the lookup of the name, TCP and TLS together; 0: 30 */
        bool (*cancelled)(void *userdata); /* may be NULL; true ends the request with -ECANCELED */
        void *userdata;
        void *curl; /* holds the connections */
} ExchangeClient;

void exchange_client_deinit(ExchangeClient *client);

typedef enum ExchangeFailure {
        EXCHANGE_OTHER, /* also none */
        EXCHANGE_NO_NAME,
        EXCHANGE_NO_CONNECTION,
        EXCHANGE_NO_TLS,
        EXCHANGE_UNTRUSTED, /* the server's certificate */
        EXCHANGE_NO_ANSWER,
        EXCHANGE_BROKEN, /* it ended, or fell silent within the answer */
} ExchangeFailure;

typedef struct Exchange Exchange;

struct Exchange {
        const char *method;     /* NULL: GET */
        const char *headers[3]; /* "Name: value"; any may be NULL */
        /* A header that only these origins get, in the form of exchange_origin(). Any may be NULL. */
        const char *authorization, *trusted[2];
        bool may_downgrade;      /* a redirect may lead from https to http */
        unsigned answer_seconds; /* longest wait for the first byte of the answer's body, or for room to send */
        unsigned pause_seconds;  /* longest wait for each further byte */

        /* The body, unless the method is GET or HEAD: bytes `first` to before `size` of `text`, or of `file` without one. */
        Slice text;
        int file;
        uint64_t first, size;

        /* Both may be NULL. `take` gets the body of an answer 2xx; below zero it ends the request with that result. */
        int (*take)(Exchange *exchange, Slice bytes, Error *error);
        void (*sending)(Exchange *exchange, uint64_t position, size_t added);
        void *userdata;

        /* Set by exchange_run(). */
        ExchangeClient *client;
        long status;
        ExchangeFailure failure;
        char origin[EXCHANGE_ORIGIN_MAX];   /* of the last URL */
        bool is_trusted;                    /* that origin is one of `trusted` */
        uint64_t received;                  /* bytes that `take` has got */
        char refusal[EXCHANGE_REFUSAL_MAX]; /* the beginning of the body of any other answer */
};

/* 0 with any status. -EHOSTUNREACH: no answer; -EPROTO: no TLS; -EPERM: the blocklist; -ECANCELED; -EREMOTEIO.
 * `failure` says more. */
int exchange_run(ExchangeClient *client, Exchange *exchange, const char *url, Error *error);

static inline bool exchange_succeeded(const Exchange *exchange) {
        return exchange->status >= 200 && exchange->status < 300;
}

/* The three below tell of the last answer, until the client's next request. */

/* One of the fields of that name; "": there are no more. */
const char *exchange_header(const Exchange *exchange, const char *name, size_t index);

/* Its Location as a whole URL, which the caller frees. NULL: it has none. */
char *exchange_location(const Exchange *exchange);

/* Its Retry-After; 0: it has none. */
uint64_t exchange_retry_seconds(const Exchange *exchange);

/* "https://host:443", in lower case and always with the port. -EINVAL: not an http or https URL. */
int exchange_origin(const char *url, char ret[static EXCHANGE_ORIGIN_MAX], Error *error);
