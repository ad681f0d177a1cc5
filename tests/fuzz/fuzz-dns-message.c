/* A query to the containers' name server, and a reply to it: each answer fits the client, and answers that query. */
#include <assert.h>

#include "containers/network/dns-message.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length) {
        static const char asked[] = "\x12\x34\x01\x00\0\x01\0\0\0\0\0\0\2db\0\0\x01\0\x01";
        _cleanup_string_list_ StringList records = {0};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        Slice query = {(const char *)bytes, length}, framed;
        char address[DNS_ADDRESS_TEXT];
        DnsQuestion question;
        int r = dns_question_parse(query, &question);

        (void)dns_reply_judge((Slice){asked, sizeof(asked) - 1}, sizeof(asked) - 1, query);
        assert(!dns_frame_find(query, &framed) || framed.length + DNS_FRAME_HEAD <= length);
        if (r < 0)
                return 0;
        assert(strlen(question.name) < DNS_NAME_MAX && question.length <= length);
        (void)dns_reverse_parse(question.name, address);
        for (int i = 0; i < 40; i++)
                (void)string_list_add(&records, i % 2 ? question.name : "10.0.0.1");
        assert(dns_answer_format(query, &question, &(DnsAnswer){.code = (DnsCode)r, .records = &records}, &text) >= 0);
        assert(buffer_length(&text) >= question.length && buffer_length(&text) <= question.datagram_max);
        assert(r != DNS_OK || dns_reply_judge(query, question.length, buffer_slice(&text)) == DNS_REPLY_FINAL);
        return 0;
}
