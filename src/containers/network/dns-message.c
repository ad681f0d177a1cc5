/* Reads queries of containers, writes the engine's own answers, and judges the replies of other servers. */
#include "containers/network/dns-message.h"

#include <arpa/inet.h>
#include <assert.h>
#include <ctype.h>
#include <errno.h>

enum {
        HEADER = 12,
        AT_FLAGS = 2,
        AT_QUESTIONS = 4,
        AT_ANSWERS = 6,
        AT_AUTHORITIES = 8,
        AT_ADDITIONS = 10,

        FLAG_ANSWER = 0x8000,
        FLAGS_KIND = 0x7800,
        FLAG_TRUNCATED = 0x0200,
        FLAG_RECURSION_DESIRED = 0x0100,
        FLAG_RECURSION_AVAILABLE = 0x0080,
        FLAGS_CODE = 0x000f,

        CLASS_IN = 1,
        TYPE_OPT = 41,
        LABEL_MAX = 63,
        POINTER = 0xc0,
        POINTER_TO_QUESTION = 0xc00c,
        RECORD_FIELDS = 10, /* type, class, TTL and the length of the data */
        OPT_SIZE = 1 + RECORD_FIELDS,
        DATAGRAM_PLAIN = 512,
        DATAGRAM_MAX = 65507, /* what IPv4 carries */
};

static unsigned get16(Slice message, size_t at) {
        assert(at + 2 <= message.length);
        return (unsigned)(uint8_t)message.data[at] << 8 | (uint8_t)message.data[at + 1];
}

static void put16(Buffer *to, unsigned value) {
        (void)buffer_append_byte(to, (char)(value >> 8 & 0xff));
        (void)buffer_append_byte(to, (char)(value & 0xff));
}

static void set16(Buffer *message, size_t at, unsigned value) {
        assert(at + 2 <= buffer_length(message));
        buffer_data(message)[at] = (char)(value >> 8 & 0xff);
        buffer_data(message)[at + 1] = (char)(value & 0xff);
}

/* ---- queries ---- */

/* Dots and control characters within a label have no place in a name of ours. */
static bool is_plain(char c) {
        return c > ' ' && c < 0x7f && c != '.' && c != '\\';
}

static bool read_name(Slice message, size_t *at, char name[static DNS_NAME_MAX]) {
        size_t length = 0;
        bool plain = true;

        for (;;) {
                size_t label;

                if (*at >= message.length)
                        return false;
                label = (uint8_t)message.data[(*at)++];
                if (label == 0)
                        break;
                if (label > LABEL_MAX || *at + label > message.length || length + label + 1 >= DNS_NAME_MAX)
                        return false; /* a question has no pointers */
                if (length > 0)
                        name[length++] = '.';
                for (size_t i = 0; i < label; i++) {
                        plain = plain && is_plain(message.data[*at + i]);
                        name[length++] = (char)tolower((uint8_t)message.data[*at + i]);
                }
                *at += label;
        }
        name[plain ? length : 0] = '\0';
        return true;
}

/* Where a record's name ends, which may be beyond the message. */
static size_t skip_name(Slice message, size_t at) {
        while (at < message.length && message.data[at] != 0) {
                if ((uint8_t)message.data[at] >= POINTER)
                        return at + 2;
                at += 1 + (uint8_t)message.data[at];
        }
        return at + 1;
}

/* Looks for the OPT record, whose class is the client's size of datagrams, and whose TTL holds the version. */
static DnsCode read_edns(Slice message, DnsQuestion *question) {
        const size_t records =
                get16(message, AT_ANSWERS) + get16(message, AT_AUTHORITIES) + get16(message, AT_ADDITIONS);
        size_t at = question->length;

        for (size_t i = 0; i < records; i++) {
                at = skip_name(message, at);
                if (at + RECORD_FIELDS > message.length || at + RECORD_FIELDS + get16(message, at + 8) > message.length)
                        return DNS_MALFORMED;
                if (get16(message, at) == TYPE_OPT) {
                        question->has_edns = true;
                        question->datagram_max = max_of(get16(message, at + 2), (unsigned)DATAGRAM_PLAIN);
                        return message.data[at + 5] == 0 ? DNS_OK : DNS_BAD_VERSION;
                }
                at += RECORD_FIELDS + get16(message, at + 8);
        }
        return DNS_OK;
}

int dns_question_parse(Slice message, DnsQuestion *ret) {
        size_t at = HEADER;

        if (message.length < HEADER || get16(message, AT_FLAGS) & FLAG_ANSWER)
                return -EBADMSG;
        *ret = (DnsQuestion){.length = HEADER, .datagram_max = DATAGRAM_PLAIN};
        if (get16(message, AT_FLAGS) & FLAGS_KIND)
                return DNS_NOT_IMPLEMENTED;
        if (message.length > DNS_QUERY_MAX || get16(message, AT_QUESTIONS) != 1 ||
            !read_name(message, &at, ret->name) || at + 4 > message.length)
                return DNS_MALFORMED;
        if (get16(message, at + 2) != CLASS_IN)
                ret->name[0] = '\0';
        ret->type = (uint16_t)get16(message, at);
        ret->length = at + 4;
        return (int)read_edns(message, ret);
}

/* 32 hexadecimal digits, the last one first, each with a dot behind it. */
static bool parse_reverse6(const char *name, char ret_address[static DNS_ADDRESS_TEXT]) {
        static const char digits[] = "0123456789abcdef";
        uint8_t address[16] = {0};

        for (size_t i = 0; i < 2 * sizeof(address); i++, name += 2) {
                const char *digit = name[0] ? strchr(digits, name[0]) : NULL;

                if (!digit || name[1] != '.')
                        return false;
                address[15 - i / 2] |= (uint8_t)((digit - digits) << (i % 2 * 4));
        }
        return str_equals(name, "ip6.arpa") && inet_ntop(AF_INET6, address, ret_address, DNS_ADDRESS_TEXT);
}

bool dns_reverse_parse(const char *name, char ret_address[static DNS_ADDRESS_TEXT]) {
        Slice rest = slice_from(name), part;
        uint8_t address[4];

        if (!str_ends_with(name, ".in-addr.arpa"))
                return parse_reverse6(name, ret_address);
        for (size_t i = sizeof(address); i > 0; i--) {
                uint64_t number;

                if (!slice_split(&rest, '.', &part) || str_parse_u64(part, UINT8_MAX, &number) < 0)
                        return false;
                address[i - 1] = (uint8_t)number;
        }
        return slice_equals(rest, slice_from("in-addr.arpa")) &&
               inet_ntop(AF_INET, address, ret_address, DNS_ADDRESS_TEXT);
}

/* ---- answers ---- */

/* The length of the encoded name. 0: DNS cannot carry it. */
static size_t encode_name(const char *name, char data[static DNS_NAME_MAX]) {
        Slice rest = slice_from(name), label;
        size_t length = 0;

        if (rest.length + 2 >= DNS_NAME_MAX)
                return 0;
        while (slice_split(&rest, '.', &label)) {
                if (label.length == 0 || label.length > LABEL_MAX)
                        return 0;
                data[length] = (char)label.length;
                memcpy(data + length + 1, label.data, label.length);
                length += 1 + label.length;
        }
        data[length] = '\0';
        return length + 1;
}

/* The length of the data. 0: `text` is nothing for a record of this type. */
static size_t encode_data(unsigned type, const char *text, char data[static DNS_NAME_MAX]) {
        if (type == DNS_TYPE_A && inet_pton(AF_INET, text, data) == 1)
                return sizeof(struct in_addr);
        if (type == DNS_TYPE_AAAA && inet_pton(AF_INET6, text, data) == 1)
                return sizeof(struct in6_addr);
        return type == DNS_TYPE_PTR ? encode_name(text, data) : 0;
}

static void put_fields(Buffer *to, unsigned type, unsigned class, uint32_t ttl, size_t data_length) {
        put16(to, type);
        put16(to, class);
        put16(to, ttl >> 16);
        put16(to, ttl & 0xffff);
        put16(to, (unsigned)data_length);
}

int dns_answer_format(Slice query, const DnsQuestion *question, const DnsAnswer *answer, Buffer *to) {
        const size_t most = answer->over_tcp ? DNS_MESSAGE_MAX : min_of(question->datagram_max, (size_t)DATAGRAM_MAX);
        const size_t room = question->has_edns ? most - OPT_SIZE : most;
        const size_t n_records = answer->records ? answer->records->length : 0;
        unsigned flags = FLAG_ANSWER | FLAG_RECURSION_AVAILABLE | (answer->code & FLAGS_CODE) |
                         (get16(query, AT_FLAGS) & (FLAGS_KIND | FLAG_RECURSION_DESIRED));
        unsigned written = 0;

        assert(buffer_length(to) == 0 && question->length <= query.length);
        (void)buffer_append(to, query.data, question->length);
        for (size_t i = 0; i < n_records; i++) {
                char data[DNS_NAME_MAX];
                size_t length =
                        encode_data(question->type, answer->records->items[(answer->first + i) % n_records], data);

                if (length == 0)
                        continue;
                if (buffer_length(to) + 2 + RECORD_FIELDS + length > room) {
                        flags |= FLAG_TRUNCATED;
                        break;
                }
                put16(to, POINTER_TO_QUESTION);
                put_fields(to, question->type, CLASS_IN, answer->ttl, length);
                (void)buffer_append(to, data, length);
                written++;
        }
        if (question->has_edns) {
                (void)buffer_append_byte(to, '\0');
                put_fields(to, TYPE_OPT, DNS_QUERY_MAX, (uint32_t)answer->code >> 4 << 24, 0);
        }
        if (buffer_failed(to))
                return buffer_failed(to);
        set16(to, AT_FLAGS, flags);
        set16(to, AT_QUESTIONS, question->length > HEADER);
        set16(to, AT_ANSWERS, written);
        set16(to, AT_AUTHORITIES, 0);
        set16(to, AT_ADDITIONS, question->has_edns);
        return 0;
}

/* ---- replies of other servers ---- */

static bool repeats_question(Slice query, size_t length, Slice reply) {
        if (reply.length < length || get16(reply, AT_QUESTIONS) != 1)
                return false;
        for (size_t i = HEADER; i < length - 4; i++)
                if (tolower((uint8_t)query.data[i]) != tolower((uint8_t)reply.data[i]))
                        return false;
        return memcmp(query.data + length - 4, reply.data + length - 4, 4) == 0;
}

DnsReply dns_reply_judge(Slice query, size_t question_length, Slice reply) {
        unsigned flags, code;
        bool is_bare;

        assert(question_length > HEADER + 4 && question_length <= query.length);
        if (reply.length < HEADER || get16(reply, 0) != get16(query, 0))
                return DNS_REPLY_FOREIGN;
        flags = get16(reply, AT_FLAGS);
        code = flags & FLAGS_CODE;
        /* Some servers send only the header with an error, for example those that do not know EDNS. */
        is_bare = get16(reply, AT_QUESTIONS) == 0 && (code != DNS_OK || flags & FLAG_TRUNCATED);
        if (!(flags & FLAG_ANSWER) || (!is_bare && !repeats_question(query, question_length, reply)))
                return DNS_REPLY_FOREIGN;
        return code == DNS_FAILED || code == DNS_REFUSED ? DNS_REPLY_FAILED : DNS_REPLY_FINAL;
}

/* ---- TCP ---- */

int dns_frame_append(Slice message, Buffer *to) {
        assert(message.length <= DNS_MESSAGE_MAX);
        put16(to, (unsigned)message.length);
        (void)buffer_append(to, message.data, message.length);
        return buffer_failed(to);
}

bool dns_frame_find(Slice bytes, Slice *ret_message) {
        if (bytes.length < DNS_FRAME_HEAD || bytes.length - DNS_FRAME_HEAD < get16(bytes, 0))
                return false;
        *ret_message = (Slice){bytes.data + DNS_FRAME_HEAD, get16(bytes, 0)};
        return true;
}
