#include "containers/image/challenge.h"

#include <errno.h>
#include <strings.h>

#include "net/url.h"

static void skip_blanks(Slice *rest) {
        while (rest->length > 0 && (rest->data[0] == ' ' || rest->data[0] == '\t' || rest->data[0] == ',')) {
                rest->data++;
                rest->length--;
        }
}

/* What stands before the next of these characters. A null byte is like any other: strchr() would find it behind each string. */
static Slice take_until(Slice *rest, const char *end) {
        Slice part = {rest->data, 0};

        while (part.length < rest->length && (!rest->data[part.length] || !strchr(end, rest->data[part.length])))
                part.length++;
        rest->data += part.length;
        rest->length -= part.length;
        return part;
}

/* name=value or name="value", with \ before what is quoted. */
static int take_parameter(Slice *rest, Slice *ret_name, char *value, size_t size) {
        size_t length = 0;

        *ret_name = slice_trim(take_until(rest, "=,"));
        if (rest->length == 0 || rest->data[0] != '=')
                return -EBADMSG;
        rest->data++;
        rest->length--;
        if (rest->length == 0 || rest->data[0] != '"') {
                Slice token = take_until(rest, ", \t");

                if (token.length >= size)
                        return -EBADMSG;
                memcpy(value, token.data, token.length);
                value[token.length] = '\0';
                return 0;
        }
        for (size_t i = 1; i < rest->length; i++) {
                if (rest->data[i] == '"') {
                        value[length] = '\0';
                        rest->data += i + 1;
                        rest->length -= i + 1;
                        return 0;
                }
                if (rest->data[i] == '\\' && i + 1 < rest->length)
                        i++;
                if (rest->data[i] == '\0' || length + 1 >= size)
                        return -EBADMSG;
                value[length++] = rest->data[i];
        }
        return -EBADMSG;
}

static bool name_is(Slice name, const char *what) {
        return name.length == strlen(what) && strncasecmp(name.data, what, name.length) == 0;
}

static int set_field(Challenge *challenge, Slice name, const char *value) {
        const struct {
                const char *name;
                char *to;
                size_t size;
        } fields[] = {{"realm", challenge->realm, sizeof(challenge->realm)},
                      {"service", challenge->service, sizeof(challenge->service)},
                      {"scope", challenge->scope, sizeof(challenge->scope)}};

        for (size_t i = 0; i < ARRAY_SIZE(fields); i++) {
                if (!name_is(name, fields[i].name))
                        continue;
                if (strlen(value) >= fields[i].size)
                        return -EBADMSG;
                memcpy(fields[i].to, value, strlen(value) + 1);
        }
        return 0;
}

/* A word with '=' behind it is a parameter of the scheme before it, one without begins the next challenge. */
int challenge_parse(Slice header, Challenge *ret) {
        bool in_bearer = false, seen_bearer = false;
        Slice rest = slice_trim(header);
        Challenge result = {0};
        char value[1024];

        for (skip_blanks(&rest); rest.length > 0; skip_blanks(&rest)) {
                Slice at = rest, name = take_until(&rest, " \t,=");

                if (rest.length > 0 && rest.data[0] == '=') {
                        rest = at;
                        if (take_parameter(&rest, &name, value, sizeof(value)) < 0 ||
                            (in_bearer && set_field(&result, name, value) < 0))
                                return -EBADMSG;
                        continue;
                }
                in_bearer = name_is(name, "Bearer") && !seen_bearer;
                seen_bearer |= in_bearer;
                result.basic |= name_is(name, "Basic");
        }
        if (!result.realm[0] && (!result.basic || seen_bearer))
                return -EBADMSG;
        result.basic = !result.realm[0];
        *ret = result;
        return 0;
}

static void add_field(Buffer *to, const char *name, Slice value) {
        if (value.length == 0)
                return;
        (void)buffer_printf(to, "%s%s=", buffer_length(to) > 0 ? "&" : "", name);
        (void)url_encode(to, URL_SEGMENT, value);
}

/* Our own scope is first, and is all that dockerd asks for. A log-in has none: some registries name one there that nobody is given. */
static int list_scopes(const Challenge *challenge, const ChallengeWish *wish, Buffer *to) {
        Slice rest = slice_from(challenge->scope), scope;
        size_t length;

        if (!wish->repository[0])
                return 0;
        (void)buffer_printf(to, "repository:%s:", wish->repository);
        length = buffer_length(to);
        (void)buffer_append_string(to, wish->pushes ? "pull,push" : "pull");
        while (!buffer_failed(to) && slice_split(&rest, ' ', &scope))
                if (scope.length > 0 && (scope.length < length || memcmp(scope.data, buffer_data(to), length) != 0))
                        (void)buffer_printf(to, " %.*s", (int)scope.length, scope.data);
        return buffer_failed(to);
}

int challenge_format_request(const Challenge *challenge, const ChallengeWish *wish, Buffer *url, Buffer *form) {
        _cleanup_buffer_ Buffer query = BUFFER_INIT, scopes = BUFFER_INIT;
        Slice rest, scope;

        if (list_scopes(challenge, wish, &scopes) < 0)
                return -ENOMEM;
        (void)buffer_append_string(url, challenge->realm);
        if (wish->identity_token) {
                (void)buffer_append_string(form, "grant_type=refresh_token&client_id=faering");
                add_field(form, "refresh_token", slice_from(wish->identity_token));
                add_field(form, "service", slice_from(challenge->service));
                add_field(form, "scope", buffer_slice(&scopes));
                return buffer_failed(url) ?: buffer_failed(form);
        }
        add_field(&query, "service", slice_from(challenge->service));
        add_field(&query, "account", slice_from(wish->username ?: ""));
        if (!wish->repository[0]) {
                add_field(&query, "client_id", slice_from("faering"));
                add_field(&query, "offline_token", slice_from("true"));
        }
        for (rest = buffer_slice(&scopes); rest.length > 0 && slice_split(&rest, ' ', &scope);)
                add_field(&query, "scope", scope);
        (void)buffer_append_byte(url, strchr(challenge->realm, '?') ? '&' : '?');
        (void)buffer_append(url, buffer_data(&query), buffer_length(&query));
        return buffer_failed(&query) ?: buffer_failed(url);
}
