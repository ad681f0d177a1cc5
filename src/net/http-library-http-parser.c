/* The seam http-library.h on http-parser, which has no maintainer. It is only for systems without llhttp: Debian 12. */
#include <errno.h>
#include <http_parser.h>

#include "net/http-library.h"

struct HttpLibrary {
        http_parser parser; /* its data: the owner */
};

static int on_begin(http_parser *parser) {
        http_parser_on_begin(parser->data);
        return 0;
}

static int on_target(http_parser *parser, const char *at, size_t length) {
        return http_parser_on_target(parser->data, (Slice){at, length});
}

static int on_name(http_parser *parser, const char *at, size_t length) {
        return http_parser_on_name(parser->data, (Slice){at, length});
}

static int on_value(http_parser *parser, const char *at, size_t length) {
        return http_parser_on_value(parser->data, (Slice){at, length});
}

static int on_head(http_parser *parser) {
        if (http_parser_on_head(parser->data) < 0)
                return -1;
        http_parser_pause(parser, 1);
        return 0;
}

static int on_body(http_parser *parser, const char *at, size_t length) {
        http_parser_on_body(parser->data, (Slice){at, length});
        http_parser_pause(parser, 1);
        return 0;
}

static int on_message(http_parser *parser) {
        http_parser_on_message(parser->data);
        http_parser_pause(parser, 1);
        return 0;
}

static const http_parser_settings settings = {
        .on_message_begin = on_begin,
        .on_url = on_target,
        .on_header_field = on_name,
        .on_header_value = on_value,
        .on_headers_complete = on_head,
        .on_body = on_body,
        .on_message_complete = on_message,
};

HttpLibrary *http_library_new(HttpParseKind kind, HttpParser *owner) {
        HttpLibrary *library = calloc(1, sizeof(*library));

        if (!library)
                return NULL;
        http_parser_init(&library->parser, kind == HTTP_PARSE_REQUEST ? HTTP_REQUEST : HTTP_RESPONSE);
        library->parser.data = owner;
        return library;
}

void http_library_reset(HttpLibrary *library) {
        http_parser_init(&library->parser, library->parser.type);
}

int http_library_feed(HttpLibrary *library, Slice bytes, size_t *ret_used) {
        enum http_errno problem;
        size_t used;

        http_parser_pause(&library->parser, 0);
        used = http_parser_execute(&library->parser, &settings, bytes.data, bytes.length);
        problem = HTTP_PARSER_ERRNO(&library->parser);
        if (problem == HPE_HEADER_OVERFLOW)
                return -EMSGSIZE;
        if (problem != HPE_OK && problem != HPE_PAUSED)
                return -EBADMSG;
        *ret_used = used;
        return 0;
}

void http_library_feed_end(HttpLibrary *library) {
        http_parser_pause(&library->parser, 0);
        (void)http_parser_execute(&library->parser, &settings, NULL, 0);
}

const char *http_library_problem(const HttpLibrary *library) {
        return http_errno_description(HTTP_PARSER_ERRNO(&library->parser));
}

HttpFacts http_library_facts(const HttpLibrary *library) {
        const http_parser *parser = &library->parser;

        return (HttpFacts){
                .major = parser->http_major,
                .minor = parser->http_minor,
                .method = http_method_str(parser->method),
                .status = parser->status_code,
                .keeps_alive = http_should_keep_alive(parser),
                .upgrade = parser->upgrade,
                .chunked = parser->flags & F_CHUNKED,
                .content_length = parser->content_length,
        };
}

void http_library_skip_body(HttpLibrary *library) {
        library->parser.flags |= F_SKIPBODY;
}
