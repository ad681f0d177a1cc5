/* Tokens, refusals and tag lists of a registry. The first line is a header's value, the rest is the body. */
#include <assert.h>

#include "base/encode.h"
#include "containers/image/registry-answer.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length) {
        _cleanup_free_ char *link = NULL, *token = NULL, *refresh = NULL;
        _cleanup_string_list_ StringList tags = {0};
        Slice body = {(const char *)bytes, length}, header, query;
        Error error = ERROR_NONE;
        RegistryReason reason;
        uint64_t first;

        if (!slice_split(&body, '\n', &header))
                return 0;
        if (registry_answer_token(body, &token, &refresh, &error) < 0)
                assert(*error.text && !token && !refresh);
        else
                assert(*token && !strpbrk(token, "\r\n"));

        registry_answer_reason(403, body, &reason);
        assert(*reason.text && utf8_is_valid(slice_from(reason.text)) && !strpbrk(reason.text, "\r\n\033"));

        link = slice_dup(header);
        (void)registry_answer_range(link ?: "", &first);
        if (!link || registry_answer_tags(body, link, &tags, &query) < 0 || query.length == 0)
                return 0;
        assert(tags.length > 0); /* else paging would never end */
        assert(query.data[0] == '?' && !memchr(query.data, '\r', query.length));
        return 0;
}
