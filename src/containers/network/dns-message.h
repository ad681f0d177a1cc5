#pragma once
/*
 * Questions and answers of DNS (RFC 1035, with EDNS of RFC 6891) as far as a resolver for containers has to read and
 * write them. Pure.
 */
#include "base/buffer.h"
#include "base/error.h"
#include "base/str.h"

enum {
        DNS_NAME_MAX = 256,
        DNS_ADDRESS_TEXT = 46,
        DNS_QUERY_MAX = 4096,
        DNS_MESSAGE_MAX = 65535,

        DNS_TYPE_A = 1,
        DNS_TYPE_PTR = 12,
        DNS_TYPE_MX = 15,
        DNS_TYPE_AAAA = 28,
};

typedef enum DnsCode {
        DNS_OK = 0,
        DNS_MALFORMED = 1,       /* FORMERR */
        DNS_FAILED = 2,          /* SERVFAIL */
        DNS_NOT_IMPLEMENTED = 4, /* NOTIMP */
        DNS_REFUSED = 5,
        DNS_BAD_VERSION = 16, /* of EDNS */
} DnsCode;

typedef struct DnsQuestion {
        char name[DNS_NAME_MAX]; /* lower case, without the last dot; "": not plain text, or not of class IN */
        uint16_t type;
        size_t length; /* of the message up to the end of the question; only the header if that cannot be read */
        bool has_edns;
        size_t datagram_max; /* the longest answer that the client takes over UDP */
} DnsQuestion;

/* Reads a query. -EBADMSG: it gets no answer. Above zero: the DnsCode to refuse it with, and *ret is fit for that. */
int dns_question_parse(Slice message, DnsQuestion *ret);

/* "2.0.17.172.in-addr.arpa" is 172.17.0.2; likewise below "ip6.arpa". False: it is no such name. */
bool dns_reverse_parse(const char *name, char ret_address[static DNS_ADDRESS_TEXT]);

typedef struct DnsAnswer {
        DnsCode code;
        /* Names for a question of type PTR, and else addresses. Those that do not fit the question's type are left out.
         * NULL: none. */
        const StringList *records;
        size_t first; /* the record to begin with */
        uint32_t ttl; /* seconds */
        bool over_tcp;
} DnsAnswer;

/* Writes the answer to `query`, which dns_question_parse() has read, into an empty buffer. If the client cannot take
 * all records, it gets those that fit, and the mark "truncated". -ENOMEM. */
int dns_answer_format(Slice query, const DnsQuestion *question, const DnsAnswer *answer, Buffer *to);

typedef enum DnsReply {
        DNS_REPLY_FOREIGN, /* it does not answer this query */
        DNS_REPLY_FAILED,  /* another server may know better */
        DNS_REPLY_FINAL,
} DnsReply;

/* What a server's `reply` is worth. `question_length` is the `length` of the query's DnsQuestion. */
DnsReply dns_reply_judge(Slice query, size_t question_length, Slice reply);

/* Over TCP, each message follows its length in two bytes. */
enum { DNS_FRAME_HEAD = 2 };

int dns_frame_append(Slice message, Buffer *to);

/* Finds the first message in the bytes of a connection. False: it is not complete yet. */
bool dns_frame_find(Slice bytes, Slice *ret_message);
