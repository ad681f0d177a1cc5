#include "net/http-parse.h"

#include <assert.h>
#include <errno.h>
#include <strings.h>

#include "base/array.h"
#include "net/http-library.h"

struct HttpParser {
        HttpLibrary *library;
        HttpParseKind kind;
        HttpHead head;
        size_t head_limit;
        bool in_value;      /* the last bytes of the head were a value's */
        bool head_complete; /* fields from here on are trailers */
        bool in_message;
        HttpParseEvent event; /* what stopped the library's parser */
        Slice piece;
        int failure; /* of a callback */
        const char *fault; /* with failure -EBADMSG; NULL: the library says it */
};

static int parser_fail(HttpParser *parser, int r) {
        parser->failure = r;
        return -1;
}

/* Appends bytes of the head and returns where they went through ret_at. */
static int parser_head_append(HttpParser *parser, const char *at, size_t length, uint32_t *ret_at) {
        size_t used = buffer_length(&parser->head.bytes);

        if (length > parser->head_limit - used)
                return parser_fail(parser, -EMSGSIZE);
        if (buffer_append(&parser->head.bytes, at, length) < 0)
                return parser_fail(parser, -ENOMEM);
        *ret_at = (uint32_t)used;
        return 0;
}

void http_parser_on_begin(HttpParser *parser) {
        parser->in_message = true;
}

int http_parser_on_target(HttpParser *parser, Slice piece) {
        uint32_t unused;

        if (parser_head_append(parser, piece.data, piece.length, &unused) < 0)
                return -1;
        parser->head.target_length += (uint32_t)piece.length;
        return 0;
}

static int parser_add_field(HttpParser *parser) {
        HttpHead *head = &parser->head;

        if (head->length == HTTP_HEADERS_MAX)
                return parser_fail(parser, -EMSGSIZE);
        if (array_reserve(&head->fields, &head->capacity, head->length + 1) < 0)
                return parser_fail(parser, -ENOMEM);
        head->fields[head->length++] = (HttpField){0};
        return 0;
}

int http_parser_on_name(HttpParser *parser, Slice piece) {
        HttpField *field;
        uint32_t position;

        if (parser->head_complete)
                return 0; /* trailers are dropped: the head's bytes must not move any more */
        if (parser->in_value || parser->head.length == 0) {
                if (parser_add_field(parser) < 0)
                        return -1;
                parser->in_value = false;
        }
        if (parser_head_append(parser, piece.data, piece.length, &position) < 0)
                return -1;
        field = &parser->head.fields[parser->head.length - 1];
        if (field->name_length == 0)
                field->name_at = position;
        field->name_length += (uint32_t)piece.length;
        return 0;
}

int http_parser_on_value(HttpParser *parser, Slice piece) {
        HttpField *field;
        uint32_t position;

        if (parser->head_complete)
                return 0;
        if (parser->head.length == 0)
                return parser_fail(parser, -EBADMSG);
        if (parser_head_append(parser, piece.data, piece.length, &position) < 0)
                return -1;
        field = &parser->head.fields[parser->head.length - 1];
        if (field->value_length == 0)
                field->value_at = position;
        field->value_length += (uint32_t)piece.length;
        parser->in_value = true;
        return 0;
}

static bool is_field(const HttpHead *head, const HttpField *field, const char *name) {
        return field->name_length == strlen(name) && strncasecmp(buffer_data(&head->bytes) + field->name_at, name, field->name_length) == 0;
}

/* What the library lets pass and a proxy may read otherwise, which is how requests are smuggled: RFC 9112, 3.2, 5.1 and 6.1. */
static const char *find_request_fault(const HttpParser *parser) {
        const HttpHead *head = &parser->head;
        const HttpFacts facts = http_library_facts(parser->library);
        size_t hosts = 0;

        if (facts.major != 1)
                return "only HTTP/1 is served here";
        for (size_t i = 0; i < head->length; i++) {
                const HttpField *field = &head->fields[i];
                char last = field->name_length ? buffer_data(&head->bytes)[field->name_at + field->name_length - 1] : ' ';

                if (last == ' ' || last == '\t')
                        return "a field's name ends with a blank";
                if (is_field(head, field, "Host") && ++hosts > 1)
                        return "there is more than one Host field";
                if (facts.minor == 0 && is_field(head, field, "Transfer-Encoding"))
                        return "HTTP/1.0 has no Transfer-Encoding";
        }
        return NULL;
}

int http_parser_on_head(HttpParser *parser) {
        parser->fault = parser->kind == HTTP_PARSE_REQUEST ? find_request_fault(parser) : NULL;
        if (parser->fault)
                return parser_fail(parser, -EBADMSG);
        parser->head_complete = true;
        parser->event = HTTP_PARSE_HEAD;
        return 0;
}

void http_parser_on_body(HttpParser *parser, Slice piece) {
        parser->piece = piece;
        parser->event = HTTP_PARSE_BODY;
}

void http_parser_on_message(HttpParser *parser) {
        parser->event = HTTP_PARSE_MESSAGE;
        parser->in_message = false;
}

HttpParser *http_parser_new(HttpParseKind kind, size_t head_limit) {
        HttpParser *parser = calloc(1, sizeof(*parser));

        if (!parser)
                return NULL;
        parser->library = http_library_new(kind, parser);
        if (!parser->library)
                return http_parser_free(parser);
        parser->kind = kind;
        parser->head_limit = head_limit;
        return parser;
}

HttpParser *http_parser_free(HttpParser *parser) {
        if (!parser)
                return NULL;
        http_head_deinit(&parser->head);
        free(parser->library);
        free(parser);
        return NULL;
}

void http_parser_reset(HttpParser *parser) {
        http_head_clear(&parser->head);
        parser->in_value = parser->head_complete = parser->in_message = false;
        parser->failure = 0;
        http_library_reset(parser->library);
}

int http_parser_feed(HttpParser *parser, const char *bytes, size_t length, size_t *ret_used, HttpParseEvent *ret_event) {
        size_t used = 0;
        int r;

        parser->event = HTTP_PARSE_MORE;
        r = length ? http_library_feed(parser->library, (Slice){bytes, length}, &used) : 0;
        if (parser->failure)
                return parser->failure;
        if (r < 0)
                return r;
        assert(parser->event != HTTP_PARSE_MORE || used == length);
        *ret_used = used;
        *ret_event = parser->event;
        return 0;
}

int http_parser_feed_end(HttpParser *parser, HttpParseEvent *ret_event) {
        parser->event = HTTP_PARSE_MORE;
        http_library_feed_end(parser->library);
        if (parser->event != HTTP_PARSE_MESSAGE && parser->in_message)
                return -EBADMSG;
        *ret_event = parser->event;
        return 0;
}

const char *http_parser_problem(const HttpParser *parser) {
        return parser->fault ?: http_library_problem(parser->library);
}

Slice http_parser_piece(const HttpParser *parser) {
        return parser->piece;
}

const HttpHead *http_parser_head(const HttpParser *parser) {
        return &parser->head;
}

HttpMethod http_parser_method(const HttpParser *parser) {
        static const struct {
                const char *text;
                HttpMethod method;
        } known[] = {{"GET", HTTP_METHOD_GET},       {"PUT", HTTP_METHOD_PUT},   {"POST", HTTP_METHOD_POST},
                     {"DELETE", HTTP_METHOD_DELETE}, {"HEAD", HTTP_METHOD_HEAD}, {"PATCH", HTTP_METHOD_PATCH},
                     {"OPTIONS", HTTP_METHOD_OPTIONS}};
        const char *text = http_parser_method_text(parser);

        for (size_t i = 0; i < ARRAY_SIZE(known); i++)
                if (str_equals(text, known[i].text))
                        return known[i].method;
        return HTTP_METHOD_OTHER;
}

const char *http_parser_method_text(const HttpParser *parser) {
        return http_library_facts(parser->library).method;
}

Slice http_parser_target(const HttpParser *parser) {
        return (Slice){buffer_data(&parser->head.bytes), parser->head.target_length};
}

unsigned http_parser_status(const HttpParser *parser) {
        return http_library_facts(parser->library).status;
}

bool http_parser_is_http10(const HttpParser *parser) {
        const HttpFacts facts = http_library_facts(parser->library);

        return facts.major < 1 || (facts.major == 1 && facts.minor == 0);
}

bool http_parser_keeps_alive(const HttpParser *parser) {
        return http_library_facts(parser->library).keeps_alive;
}

bool http_parser_wants_upgrade(const HttpParser *parser) {
        return http_library_facts(parser->library).upgrade;
}

bool http_parser_has_body(const HttpParser *parser) {
        const HttpFacts facts = http_library_facts(parser->library);

        return facts.chunked || (facts.content_length > 0 && facts.content_length != UINT64_MAX);
}

uint64_t http_parser_content_length(const HttpParser *parser) {
        return http_library_facts(parser->library).content_length;
}

void http_parser_skip_body(HttpParser *parser) {
        http_library_skip_body(parser->library);
}

void http_parser_trim(HttpParser *parser) {
        http_head_deinit(&parser->head);
}
