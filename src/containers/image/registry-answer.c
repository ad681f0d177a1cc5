/* Everything here comes from strangers, and some of it ends on a terminal. */
#include "containers/image/registry-answer.h"

#include <ctype.h>
#include <errno.h>
#include <jansson.h>

#include "base/encode.h"
#include "base/json.h"

/* NULL also for an empty string: some registries send every field. */
static const char *find_text(const json_t *object, const char *key) {
        const char *text = json_string_value(json_object_get(object, key));

        return text && text[0] ? text : NULL;
}

int registry_answer_token(Slice body, char **ret_token, char **ret_refresh, Error *error) {
        json_auto_t *root = json_loadb(body.data ?: "", body.length, 0, NULL);
        const char *token = find_text(root, "access_token") ?: find_text(root, "token");
        const char *refresh = find_text(root, "refresh_token");
        _cleanup_free_ char *token_copy = NULL, *refresh_copy = NULL;

        if (!token)
                return error_set(error, -EBADMSG, "the registry's log-in gave no token");
        if (strpbrk(token, "\r\n"))
                return error_set(error, -EBADMSG, "the registry's token has a line end in it");
        token_copy = strdup(token);
        refresh_copy = refresh ? strdup(refresh) : NULL;
        if (!token_copy || (refresh && !refresh_copy))
                return error_set_errno(error, -ENOMEM, "cannot log in");
        *ret_token = take_ptr(token_copy);
        *ret_refresh = take_ptr(refresh_copy);
        return 0;
}

int registry_answer_tags(Slice body, const char *link, StringList *tags, Slice *ret_query) {
        json_auto_t *root = json_loadb(body.data ?: "", body.length, 0, NULL);
        const json_t *listed = json_object_get(root, "tags");
        const char *query = json_array_size(listed) > 0 ? strchrnul(link, '?') : "";

        for (size_t i = 0; i < json_array_size(listed); i++) {
                int r = string_list_add(tags, json_item(listed, i));

                if (r < 0)
                        return r;
        }
        *ret_query = (Slice){query, strcspn(query, "> \r\n")};
        return 0;
}

int registry_answer_range(const char *value, uint64_t *ret_first) {
        if (!str_starts_with(value, "bytes "))
                return -EINVAL;
        value += strlen("bytes ");
        return strchr(value, '-') ? str_parse_u64((Slice){value, strcspn(value, "-")}, UINT64_MAX, ret_first) : -EINVAL;
}

/* Control characters and bytes that are not UTF-8 become blanks; a run of blanks becomes one. */
static void reason_add(RegistryReason *reason, Slice text) {
        size_t length = strlen(reason->text);

        for (size_t i = 0, n; i < text.length; i += max_of(n, (size_t)1)) {
                const unsigned char first = (unsigned char)text.data[i];

                n = utf8_sequence_length(text.data + i, text.length - i);
                if (length + max_of(n, (size_t)1) >= sizeof(reason->text))
                        break;
                if (n > 0 && first > ' ' && first != 0x7f &&
                    (first != 0xc2 || (unsigned char)text.data[i + 1] >= 0xa0)) {
                        memcpy(reason->text + length, text.data + i, n);
                        length += n;
                } else if (length > 0 && reason->text[length - 1] != ' ') {
                        reason->text[length++] = ' ';
                }
        }
        reason->text[length] = '\0';
}

/* MANIFEST_UNKNOWN reads "manifest unknown". */
static void reason_add_error(RegistryReason *reason, const char *code, Slice message) {
        size_t at;

        reason_add(reason, slice_from(reason->is_given ? "; " : ""));
        at = strlen(reason->text);
        reason_add(reason, slice_from(code));
        for (; reason->text[at]; at++)
                reason->text[at] = reason->text[at] == '_' ? ' ' : (char)tolower((unsigned char)reason->text[at]);
        reason_add(reason, slice_from(message.length > 0 ? ": " : ""));
        reason_add(reason, message);
        reason->is_given = true;
}

static const char *code_of(long status) {
        switch (status) {
        case 401:
                return "unauthorized";
        case 403:
                return "denied";
        case 404:
                return "not found";
        case 429:
                return "toomanyrequests";
        default:
                return status >= 500 ? "unavailable" : "unknown";
        }
}

void registry_answer_reason(long status, Slice body, RegistryReason *ret) {
        json_auto_t *root = json_loadb(body.data ?: "", body.length, 0, NULL);
        const json_t *errors = json_object_get(root, "errors");
        const char *message = find_text(root, "details") ?: find_text(root, "error_description") ?: find_text(root, "message") ?: find_text(root, "error");

        *ret = (RegistryReason){0};
        for (size_t i = 0; i < json_array_size(errors); i++) {
                const json_t *one = json_array_get(errors, i);
                const char *detail = find_text(one, "detail"), *text = find_text(one, "message");

                reason_add_error(ret, find_text(one, "code") ?: code_of(status), slice_from(text ?: detail ?: ""));
                if (text && detail && !str_equals(text, detail)) {
                        reason_add(ret, slice_from(": "));
                        reason_add(ret, slice_from(detail));
                }
        }
        body = slice_trim(body);
        if (!ret->is_given && message)
                reason_add_error(ret, code_of(status), slice_from(message));
        else if (!root && body.length > 0 && (body.data[0] != '<' || memmem(body.data, body.length, "<Error>", 7)))
                reason_add_error(ret, code_of(status), body); /* a page of HTML says no more than its status */
        if (!ret->text[0])
                reason_add(ret, slice_from(code_of(status)));
}

bool registry_answer_is_passing(long status, ExchangeFailure failure, bool is_blob) {
        if (status > 0)
                return status == 408 || status == 429 || (status >= 500 && status != 501 && status != 505);
        return failure == EXCHANGE_BROKEN || (is_blob && failure != EXCHANGE_OTHER && failure != EXCHANGE_UNTRUSTED);
}
