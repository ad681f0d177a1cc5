/*
 * The seam http-library.h on llhttp.
 *
 * llhttp refuses several things that etcd and our releases on http-parser accept, and that scripts do send: UTF-8 in a
 * target, lines that end with a bare LF, folded fields. No lenient flag allows the first, and the flags for the others also
 * let ambiguous framing pass. So llhttp stays strict, and this file gives it the input line by line, in the form that it
 * wants. llhttp also has no limit on a head, and it stops one byte later than http_parser_feed() promises.
 */
#include <assert.h>
#include <errno.h>
#include <llhttp.h>

#include "net/http-library.h"

/* Bytes of a head, of trailers or between two chunks, with all blanks. This is http-parser's limit. */
#define FRAMING_MAX ((size_t)80 << 10)

/* Where the next byte of input stands. */
typedef enum Place {
        PLACE_BEFORE,      /* empty lines may come before a message */
        PLACE_TARGET,      /* a request's method and target */
        PLACE_VERSION,     /* the rest of the first line; all of it in a response */
        PLACE_NAME,        /* of a field or trailer */
        PLACE_VALUE,       /* behind the colon */
        PLACE_AFTER_FIELD, /* llhttp has not got the line's end yet, because the next line may continue the value */
        PLACE_AFTER_HEAD,  /* llhttp is paused, and the head's last byte comes again */
        PLACE_CHUNK_SIZE,  /* the digits */
        PLACE_CHUNK_REST,  /* blanks and extensions behind them, which mean nothing to us */
        PLACE_DATA,        /* of a chunk, or of a body with a length */
        PLACE_AFTER_CHUNK, /* the line's end behind a chunk's data */
        PLACE_AFTER_DATA,  /* the message is complete, and its last byte comes again */
        PLACE_DATA_TO_END, /* a body that ends with the connection */
} Place;

struct HttpLibrary {
        llhttp_t parser;
        HttpParser *owner;
        Place place;
        bool after_cr;        /* the byte before was the CR of a line's end */
        bool has_target;      /* a byte of it has come */
        bool stopped;         /* this feed has something for the owner */
        size_t framing;       /* bytes that count towards FRAMING_MAX */
        const char *replaced; /* the byte of input for which llhttp is given `stand_in` */
};

/* llhttp allows this character in paths, queries and names of fields, and not in methods, schemes, hosts and versions. */
static const char stand_in[] = "^";

/* ---- what llhttp finds ---- */

static HttpLibrary *library_of(llhttp_t *parser) {
        return container_of(parser, HttpLibrary, parser);
}

static Slice original(const HttpLibrary *library, const char *at, size_t length) {
        return (Slice){at == stand_in ? library->replaced : at, length};
}

static int on_begin(llhttp_t *parser) {
        http_parser_on_begin(library_of(parser)->owner);
        return 0;
}

/* Behind SOURCE come the methods that only llhttp knows: HTTP/2's PRI, those of RTSP, and QUERY. */
static int on_method(llhttp_t *parser) {
        return llhttp_get_method(parser) > HTTP_SOURCE ? -1 : 0;
}

static int on_target(llhttp_t *parser, const char *at, size_t length) {
        HttpLibrary *library = library_of(parser);

        library->has_target = true;
        return http_parser_on_target(library->owner, original(library, at, length));
}

static int on_name(llhttp_t *parser, const char *at, size_t length) {
        HttpLibrary *library = library_of(parser);

        return http_parser_on_name(library->owner, original(library, at, length));
}

static int on_value(llhttp_t *parser, const char *at, size_t length) {
        return http_parser_on_value(library_of(parser)->owner, (Slice){at, length});
}

static int on_head(llhttp_t *parser) {
        HttpLibrary *library = library_of(parser);

        if (parser->flags & F_CONTENT_LENGTH && parser->content_length == UINT64_MAX) /* that means "not said" here */
                return -1;
        if (http_parser_on_head(library->owner) < 0)
                return -1;
        library->place = PLACE_AFTER_HEAD;
        library->stopped = true;
        return HPE_PAUSED;
}

static int on_chunk_size(llhttp_t *parser) {
        library_of(parser)->place = parser->content_length > 0 ? PLACE_DATA : PLACE_NAME;
        return 0;
}

/* No pause is needed: llhttp is never given more than one piece of body at once. */
static int on_body(llhttp_t *parser, const char *at, size_t length) {
        HttpLibrary *library = library_of(parser);

        assert(!library->stopped);
        http_parser_on_body(library->owner, (Slice){at, length});
        library->stopped = true;
        return 0;
}

/* The pause keeps llhttp from clearing the facts of this message. */
static int on_message(llhttp_t *parser) {
        HttpLibrary *library = library_of(parser);

        if (library->stopped) /* with the last piece of body, and a feed tells only one thing */
                library->place = PLACE_AFTER_DATA;
        else
                http_parser_on_message(library->owner);
        library->stopped = true;
        return HPE_PAUSED;
}

static const llhttp_settings_t settings = {
        .on_message_begin = on_begin,
        .on_method_complete = on_method,
        .on_url = on_target,
        .on_header_field = on_name,
        .on_header_value = on_value,
        .on_headers_complete = on_head,
        .on_chunk_header = on_chunk_size,
        .on_body = on_body,
        .on_message_complete = on_message,
};

/* ---- what llhttp is given ---- */

static int give(HttpLibrary *library, const char *bytes, size_t length) {
        llhttp_errno_t result = llhttp_execute(&library->parser, bytes, length);

        return result == HPE_OK || result == HPE_PAUSED ? 0 : -EBADMSG;
}

static int refuse(HttpLibrary *library, const char *reason) {
        llhttp_set_error_reason(&library->parser, reason);
        return -EBADMSG;
}

/* At an LF. Around chunks it needs its CR: proxies disagree about a bare one there, which is how requests are smuggled. */
static int end_line(HttpLibrary *library) {
        const Place place = library->place;
        const bool bare = !library->after_cr;

        library->after_cr = false;
        if (place == PLACE_VALUE) {
                library->place = PLACE_AFTER_FIELD;
                return 0;
        }
        if (place == PLACE_TARGET || place == PLACE_VERSION)
                library->place = PLACE_NAME;
        else if (bare && place != PLACE_NAME)
                return refuse(library, "a line of a chunk ends without CR");
        else if (place == PLACE_AFTER_CHUNK)
                library->place = PLACE_CHUNK_SIZE;
        return give(library, "\r\n", 2);
}

/* Whether llhttp gets the stand-in for this byte. */
static bool is_replaced(const HttpLibrary *library, unsigned char byte) {
        switch (library->place) {
        case PLACE_TARGET:
                return byte >= 0x80 || byte == '\t' || byte == '\f';
        case PLACE_VERSION: /* so that it refuses "RTSP/1.0" */
                return byte == 'R' && library->has_target;
        case PLACE_NAME: /* http-parse.c judges blanks in the names of a request */
                return byte == ' ' && library->parser.type == HTTP_REQUEST;
        default:
                return false;
        }
}

/* Where the input stands behind a byte that is not part of a line's end. */
static Place place_behind(const HttpLibrary *library, char byte) {
        switch (library->place) {
        case PLACE_TARGET:
                return byte == ' ' && library->has_target ? PLACE_VERSION : PLACE_TARGET;
        case PLACE_NAME:
                return byte == ':' ? PLACE_VALUE : PLACE_NAME;
        case PLACE_CHUNK_SIZE:
                return byte == ' ' || byte == ';' ? PLACE_CHUNK_REST : PLACE_CHUNK_SIZE;
        default:
                return library->place;
        }
}

/* Whether the byte needs a step of its own. A blank in the first line does, since it may end the target. */
static bool is_special(const HttpLibrary *library, char byte) {
        return byte == '\r' || byte == '\n' || is_replaced(library, byte) ||
               place_behind(library, byte) != library->place || (byte == ' ' && library->place == PLACE_TARGET);
}

/* Takes one special byte of a line, or all ordinary ones up to the next. */
static int step_in_line(HttpLibrary *library, Slice rest, size_t *ret_used) {
        const char first = rest.data[0];
        size_t length = 1;

        *ret_used = 1;
        if (first == '\n')
                return end_line(library);
        if (library->after_cr)
                return refuse(library, "a CR is not followed by LF");
        if (first == '\r') {
                library->after_cr = true;
                return 0;
        }
        if (is_replaced(library, first)) {
                library->replaced = rest.data;
                return give(library, stand_in, 1);
        }
        if (is_special(library, first))
                library->place = place_behind(library, first);
        else
                while (length < rest.length && !is_special(library, rest.data[length]))
                        length++;
        *ret_used = length;
        return library->place == PLACE_CHUNK_REST ? 0 : give(library, rest.data, length);
}

static int step_in_data(HttpLibrary *library, Slice rest, size_t *ret_used) {
        const uint64_t missing = library->place == PLACE_DATA ? library->parser.content_length : UINT64_MAX;

        assert(missing > 0);
        *ret_used = (size_t)min_of((uint64_t)rest.length, missing);
        if (*ret_used == missing && library->parser.flags & F_CHUNKED)
                library->place = PLACE_AFTER_CHUNK;
        return give(library, rest.data, *ret_used);
}

/* Takes something off the front of `rest`, or only moves on to another place. */
static int step(HttpLibrary *library, Slice rest, size_t *ret_used) {
        const unsigned flags = library->parser.flags;
        const char first = rest.data[0];

        *ret_used = 0;
        switch (library->place) {
        case PLACE_BEFORE:
                if (first == '\r' || first == '\n')
                        *ret_used = 1;
                else
                        library->place = library->parser.type == HTTP_REQUEST ? PLACE_TARGET : PLACE_VERSION;
                return 0;
        case PLACE_AFTER_FIELD: /* RFC 9112, 5.2: a line that begins with a blank continues the value */
                library->place = first == ' ' || first == '\t' ? PLACE_VALUE : PLACE_NAME;
                return library->place == PLACE_NAME ? give(library, "\r\n", 2) : 0;
        case PLACE_AFTER_HEAD: /* llhttp now decides whether there is a body */
                *ret_used = 1;
                library->place = flags & F_CHUNKED          ? PLACE_CHUNK_SIZE
                                 : flags & F_CONTENT_LENGTH ? PLACE_DATA
                                                            : PLACE_DATA_TO_END;
                llhttp_resume(&library->parser);
                return give(library, "", 0);
        case PLACE_AFTER_DATA:
                *ret_used = 1;
                library->place = PLACE_BEFORE;
                library->stopped = true;
                http_parser_on_message(library->owner);
                return 0;
        case PLACE_DATA:
        case PLACE_DATA_TO_END:
                return step_in_data(library, rest, ret_used);
        default:
                return step_in_line(library, rest, ret_used);
        }
}

/* ---- the seam ---- */

static void library_init(HttpLibrary *library, llhttp_type_t type, HttpParser *owner) {
        *library = (HttpLibrary){.owner = owner};
        llhttp_init(&library->parser, type, &settings);
        llhttp_set_lenient_version(&library->parser, 1); /* http-parse.c judges versions */
}

HttpLibrary *http_library_new(HttpParseKind kind, HttpParser *owner) {
        HttpLibrary *library = malloc(sizeof(*library));

        if (library)
                library_init(library, kind == HTTP_PARSE_REQUEST ? HTTP_REQUEST : HTTP_RESPONSE, owner);
        return library;
}

void http_library_reset(HttpLibrary *library) {
        library_init(library, library->parser.type, library->owner);
}

int http_library_feed(HttpLibrary *library, Slice bytes, size_t *ret_used) {
        size_t at = 0;

        library->stopped = false;
        while (at < bytes.length && !library->stopped) {
                size_t used;
                int r = step(library, (Slice){bytes.data + at, bytes.length - at}, &used);

                if (r < 0)
                        return r;
                at += used;
                library->framing = library->stopped ? 0 : library->framing + used;
                if (library->framing > FRAMING_MAX)
                        return -EMSGSIZE;
        }
        *ret_used = at - (library->place == PLACE_AFTER_HEAD || library->place == PLACE_AFTER_DATA);
        return 0;
}

void http_library_feed_end(HttpLibrary *library) {
        library->stopped = false;
        (void)llhttp_finish(&library->parser);
}

const char *http_library_problem(const HttpLibrary *library) {
        switch (llhttp_get_errno(&library->parser)) {
        case HPE_CB_METHOD_COMPLETE:
                return "Invalid method encountered";
        case HPE_CB_HEADERS_COMPLETE:
                return "Content-Length overflow";
        default:
                return llhttp_get_error_reason(&library->parser) ?: "malformed message";
        }
}

HttpFacts http_library_facts(const HttpLibrary *library) {
        const llhttp_t *parser = &library->parser;

        return (HttpFacts){
                .major = parser->http_major,
                .minor = parser->http_minor,
                .method = llhttp_method_name(parser->method),
                .status = parser->status_code,
                .keeps_alive = llhttp_should_keep_alive(parser),
                .upgrade = parser->upgrade,
                .chunked = parser->flags & F_CHUNKED,
                .content_length = parser->flags & F_CONTENT_LENGTH ? parser->content_length : UINT64_MAX,
        };
}

void http_library_skip_body(HttpLibrary *library) {
        assert(library->place == PLACE_AFTER_HEAD);
        library->parser.flags |= F_SKIPBODY;
}
