#pragma once
/*
 * The seam between http-parse.c and the library that knows HTTP's grammar. The build links one of two sides:
 * http-library-llhttp.c where llhttp is installed, else http-library-http-parser.c. test-http-parse.c holds both to the same
 * behaviour.
 */
#include "net/http-parse.h"

typedef struct HttpLibrary HttpLibrary;

/* What the library knows of the current message. Complete from HTTP_PARSE_HEAD on. */
typedef struct HttpFacts {
        unsigned major, minor; /* the version */
        const char *method;    /* of a request; static */
        unsigned status;       /* of a response */
        bool keeps_alive, upgrade, chunked;
        uint64_t content_length; /* UINT64_MAX: not said */
} HttpFacts;

/* ---- of the library's side ---- */

/* NULL without memory. Release it with free(). */
HttpLibrary *http_library_new(HttpParseKind kind, HttpParser *owner);
void http_library_reset(HttpLibrary *library);

/* Parses `bytes`, which are not empty, up to the first http_parser_on_head(), _on_body() or _on_message(). *ret_used is as
 * http_parser_feed() describes it. -EBADMSG; -EMSGSIZE: 80 KiB have come without a byte of body. */
int http_library_feed(HttpLibrary *library, Slice bytes, size_t *ret_used);

/* The stream has ended. Calls http_parser_on_message() if that completes a message. */
void http_library_feed_end(HttpLibrary *library);

/* After -EBADMSG; static. */
const char *http_library_problem(const HttpLibrary *library);

HttpFacts http_library_facts(const HttpLibrary *library);
void http_library_skip_body(HttpLibrary *library);

/* ---- of http-parse.c: called within a feed. A result below zero must end the feed with an error. ---- */

void http_parser_on_begin(HttpParser *parser);
/* These three may come in several pieces. A field without a value still has one empty piece of value. */
int http_parser_on_target(HttpParser *parser, Slice piece);
int http_parser_on_name(HttpParser *parser, Slice piece);
int http_parser_on_value(HttpParser *parser, Slice piece);
int http_parser_on_head(HttpParser *parser);
void http_parser_on_body(HttpParser *parser, Slice piece);
void http_parser_on_message(HttpParser *parser);
