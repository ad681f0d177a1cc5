/* What strangers can send to the join port, what a newcomer is answered, and a token: whatever is taken can be written again. */
#include <assert.h>
#include <errno.h>

#include "cluster/rules/hello.h"
#include "cluster/rules/join.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void read_token(Slice text) {
        _cleanup_free_ char *string = slice_dup(text);
        char again[TOKEN_TEXT_MAX];
        Token token;

        assert(string);
        if (token_parse(string, &token, NULL) < 0)
                return;
        token_format(&token, again);
        assert(strcasecmp(again, string) == 0);
}

static void read_request(Slice text) {
        _cleanup_join_request_ JoinRequest request = {0}, second = {0};
        _cleanup_buffer_ Buffer again = BUFFER_INIT;

        if (join_request_parse(text, &request, NULL) < 0)
                return;
        assert(machine_name_check(request.name, NULL) == 0);
        assert(join_request_format(&request, &again) == 0);
        if (buffer_length(&again) > JOIN_BODY_MAX) /* escapes take room */
                return;
        assert(join_request_parse(buffer_slice(&again), &second, NULL) == 0);
        assert(strcmp(request.address, second.address) == 0);
}

static void read_roster(Slice text) {
        json_auto_t *json = json_loadb(text.data ?: "", text.length, 0, NULL);
        json_auto_t *again = NULL;
        _cleanup_roster_ Roster roster = {0}, second = {0};

        if (roster_from_json(json, &roster, NULL) < 0)
                return;
        again = roster_to_json(&roster);
        assert(roster_from_json(again, &second, NULL) == 0 && second.count == roster.count);
}

static void read_hello(Slice text) {
        _cleanup_opened_ Opened opened = {0};

        if (hello_open(text, "hello", &opened) >= 0)
                assert(*opened.key && *opened.address);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        static const Identity identity = {.name = "m1", .address = "10.0.0.1"};
        const Slice text = {(const char *)data, size};
        _cleanup_buffer_ Buffer made = BUFFER_INIT;
        _cleanup_join_answer_ JoinAnswer answer = {0};
        const Authority none = {{"", 0}, {"", 0}};
        Identity read;

        read_token(text);
        read_request(text);
        read_roster(text);
        read_hello(text);
        if (join_answer_parse(text, &answer, NULL) >= 0)
                assert(answer.id != 0 && !strchr(answer.members, '\n'));
        assert(authority_sign(&none, text, &identity, 0, &made, NULL) == -EINVAL);
        if (identity_read(text, &read, NULL) >= 0)
                assert(machine_name_check(read.name, NULL) == 0);
        return 0;
}
