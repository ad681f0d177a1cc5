/* Reads HAProxy's records, which haproxy-log.c asks for, and explains them. Any byte of a record may be a visitor's. */
#include "fleet/entrance/rules/log.h"

#include "base/encode.h"
#include "base/json.h"

#define WORDS "--publish or Publish="
#define OTHER_PROTOCOL ". If it speaks HTTPS or only HTTP/2 on this port, add https or h2c to " WORDS

enum {
        SHOWN_MAX = 256,     /* bytes of each text */
        STALLED_MSEC = 5000, /* a service may give up an upload that stands still for so long */
        LARGE_BYTES = 32768, /* and it may close early to refuse one of this size */
};

static const char *next_text(char **rest) {
        const char *text = strsep(rest, " ");

        return !text || str_equals(text, "-") ? "" : text;
}

/* HAProxy writes -1 for what it does not know. */
static uint64_t next_number(char **rest) {
        uint64_t number;

        return str_parse_u64(slice_from(next_text(rest)), INT64_MAX, &number) < 0 ? 0 : number;
}

static char *next_hex(char **rest) {
        _cleanup_buffer_ Buffer bytes = BUFFER_INIT;
        char *text = strsep(rest, " ");

        if (!text || decode_hex(&bytes, slice_from(text)) < 0 || !buffer_string(&bytes))
                return NULL;
        return memcpy(text, buffer_string(&bytes), buffer_length(&bytes) + 1);
}

/* In lower case, and without a port or a final dot. */
static const char *plain_host(char *host) {
        size_t length = strcspn(host, ":");

        length -= length > 0 && host[length - 1] == '.';
        host[length] = '\0';
        return str_lower(host);
}

bool entrance_record_parse(char *line, EntranceRecord *ret) {
        EntranceRecord record = {.logs_access = str_ends_with(next_text(&line), "a")};
        char *server_name, *host;
        const char *source;

        record.time = next_number(&line);
        record.ending = next_text(&line);
        record.backend = next_text(&line);
        record.server = next_text(&line);
        record.milliseconds = next_number(&line);
        record.bytes = next_number(&line);
        source = next_text(&line);
        if (record.time == 0 || strlen(record.ending) != 2 || !*source)
                return false;
        record.status = next_number(&line);
        record.rate = next_number(&line);
        record.uploaded = next_number(&line);
        record.visitor = next_text(&line);
        server_name = next_hex(&line);
        host = next_hex(&line);
        record.agent = next_hex(&line) ?: "";
        record.method = next_text(&line);
        record.path = line ?: "";
        record.visitor = *record.visitor ? record.visitor : source;
        record.host = host || server_name ? plain_host(host ?: server_name) : "";
        record.server = str_equals(record.server, "<NOSRV>") ? "" : record.server;
        *ret = record;
        return true;
}

static bool is_handed_on(const EntranceRecord *record) {
        return str_equals(record->backend, "successor") || str_equals(record->backend, "successor-grpc");
}

bool entrance_record_is_first_pass(const EntranceRecord *record) {
        return is_handed_on(record) && (record->ending[1] != 'C' || record->status != 503);
}

static const char *explain_connecting(const EntranceRecord *record) {
        if (is_handed_on(record))
                return "HAProxy cannot hand the request to its current worker";
        if (!*record->server)
                return "no instance of the service is ready";
        if (strstr(record->server, "-https"))
                return "the instance takes no connection, or does not speak HTTPS although " WORDS " says https";
        if (strstr(record->server, "-h2c"))
                return "the instance takes no connection, or does not speak HTTP/2 although " WORDS " says h2c";
        return record->ending[0] == 's' ? "the instance does not answer attempts to connect"
                                        : "the instance refuses the connection, or cannot be reached";
}

/* The letters are those of HAProxy's configuration manual, section 8.5. */
const char *entrance_record_reason(const EntranceRecord *record) {
        const char cause = record->ending[0], phase = record->ending[1];

        if (cause == 'R' || cause == 'I')
                return "HAProxy lacks memory or sockets, or has met an internal error";
        if (cause == 'K' || cause == 'D')
                return "the instance was withdrawn before it had finished";
        if ((cause == 'S' || cause == 's') && phase == 'C')
                return explain_connecting(record);
        if (!*record->method || record->status == 101) /* connections and WebSockets may end in any way */
                return NULL;
        if (cause == 'P' && str_equals(record->method, "<BADREQ>"))
                return "the request is malformed, or its headers are too large";
        if (cause == 'P' && record->status == 502)
                return "the instance's answer is not valid HTTP, or its headers are too large" OTHER_PROTOCOL;
        if (cause == 'P' && record->status == 500)
                return "the headers of the request or of its answer are too large";
        if (cause == 's')
                return "the instance has been silent for too long";
        if (cause == 'S' && phase == 'H' && record->milliseconds < STALLED_MSEC && !strstr(record->server, "-h"))
                return "the instance has closed the connection without an answer" OTHER_PROTOCOL;
        if (cause == 'S' && (phase == 'H' || record->status == 0))
                return "the connection to the instance has ended without an answer";
        if (cause == 'S' && record->status < 400) /* a service may refuse an upload, and close at once */
                return "the instance's answer has broken off";
        return cause == '-' && record->status >= 500 ? "the service itself has answered with this status" : NULL;
}

bool entrance_record_is_fault(const EntranceRecord *record) {
        const bool is_odd_upload = (record->milliseconds >= STALLED_MSEC || record->uploaded >= LARGE_BYTES) &&
                                   !str_equals(record->method, "GET");

        if (!strchr("SsP", record->ending[0]) || !entrance_record_reason(record))
                return false;
        return record->ending[1] == 'C' || (record->status >= 502 && record->status <= 504 && !is_odd_upload);
}

/* Adds the text and what follows it. Only a text in quotes keeps its blanks. */
static void put_text(Buffer *to, const char *text, const char *after) {
        size_t i = 0;

        for (; text[i] && i < SHOWN_MAX; i++) {
                const uint8_t byte = (uint8_t)text[i];

                if (byte < ' ' || byte > '~' || byte == '"' || byte == '\\' || (byte == ' ' && after[0] != '"'))
                        (void)buffer_printf(to, "\\x%02x", byte);
                else
                        (void)buffer_append_byte(to, (char)byte);
        }
        (void)buffer_printf(to, "%s%s%s", i == 0 ? "-" : "", text[i] ? "..." : "", after);
}

/* An instance that has left the route has only its address. */
static void put_instance(Buffer *to, const char *server, const json_t *route) {
        _cleanup_free_ char *address = strndup(server, strcspn(server, "-"));
        const json_t *backend;
        const char *unit = "";
        size_t i;

        json_array_foreach (json_object_get(route, "backends"), i, backend) {
                _cleanup_free_ char *own =
                        str_printf("%s:%u", json_text(backend, "address"), json_count(backend, "port"));

                if (own && address && str_equals(own, address))
                        unit = json_text(backend, "unit");
        }
        put_text(to, unit, " ");
        put_text(to, address ?: "", " ");
}

void entrance_record_format(const EntranceRecord *record, const json_t *route, const char *reason, Buffer *to) {
        put_text(to, *record->host ? record->host : json_text(route, "host"), " ");
        put_text(to, record->visitor, " ");
        put_text(to, str_equals(record->method, "<BADREQ>") ? "" : record->method, " ");
        put_text(to, str_equals(record->path, "<BADREQ>") ? "" : record->path, " ");
        (void)buffer_printf(to, record->status > 0 ? "%u " : "- ", (unsigned)record->status);
        put_instance(to, record->server, route);
        (void)buffer_printf(to, "%jums %juB \"", (uintmax_t)record->milliseconds, (uintmax_t)record->bytes);
        put_text(to, record->agent, "\"");
        (void)buffer_printf(to, "%s%s\n", reason ? " error: " : "", reason ?: "");
}
