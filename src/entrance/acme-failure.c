/* dehydrated prints the server's problem document (RFC 8555, section 6.7), either as JSON or as one line a member. */
#include "entrance/acme-failure.h"

#include <ctype.h>
#include <jansson.h>

#include "base/json.h"

#define TYPE_START "urn:ietf:params:acme:error:"

enum { QUOTE_MAX = 300 };

bool acme_failure_is_passing(const char *output) {
        return strstr(output, TYPE_START "badNonce");
}

/* The text may come from any web server that the name leads to, and ends up on a terminal. */
static void quote(Slice text, Buffer *to) {
        text = slice_trim(text);
        for (size_t i = 0; i < min_of(text.length, (size_t)QUOTE_MAX); i++)
                (void)buffer_append_byte(to, text.data[i] >= ' ' && text.data[i] <= '~' ? text.data[i] : ' ');
}

static json_t *find_detail(const char *output) {
        const char *at = strstr(output, "\"detail\"");

        if (!at)
                return NULL;
        at += strlen("\"detail\"");
        return json_loads(at + strspn(at, "]: \t"), JSON_DECODE_ANY | JSON_DISABLE_EOF_CHECK, NULL);
}

static const char *find_address(const char *text, const StringList *addresses) {
        for (size_t i = 0; i < addresses->length; i++) {
                const char *address = addresses->items[i];

                for (const char *at = text; *address && (at = strstr(at, address)); at++)
                        if ((at == text || !isxdigit((unsigned char)at[-1])) &&
                            !isxdigit((unsigned char)at[strlen(address)]))
                                return address;
        }
        return NULL;
}

static void explain_type(const char *type, const char *own, Buffer *to) {
        if (str_starts_with(type, "connection") && own)
                (void)buffer_printf(to, "port 80 of %s is closed to the CA", own);
        else if (str_starts_with(type, "connection"))
                (void)buffer_append_string(to, "DNS points elsewhere, or port 80 is closed: the CA cannot connect");
        else if (str_starts_with(type, "dns"))
                (void)buffer_append_string(to, "DNS has no address for the name that the CA can use");
        else if (str_starts_with(type, "unauthorized") || str_starts_with(type, "incorrectResponse"))
                (void)buffer_append_string(to, "DNS points elsewhere: another web server has answered the CA");
        else if (str_starts_with(type, "caa"))
                (void)buffer_append_string(to, "a CAA record in DNS forbids this CA");
        else if (str_starts_with(type, "rateLimited"))
                (void)buffer_append_string(to, "the CA limits the number of orders");
        else
                (void)buffer_append_string(to, "the CA has refused");
}

/* dehydrated has one exit status for all failures. Its output has the CA's codes, and curl's. */
void acme_explain_failure(const char *output, const StringList *addresses, Buffer *to) {
        const char *type = strstr(output, TYPE_START), *curl = strstr(output, "curl returned with ");
        const char *message = strstr(output, "ERROR: ");
        json_auto_t *detail = find_detail(output);
        const char *said = json_as_text(detail);

        if (type) {
                explain_type(type + strlen(TYPE_START), find_address(said, addresses), to);
                (void)buffer_append_string(to, " (");
                quote(slice_from(said), to);
                (void)buffer_append_string(to, ")");
        } else if (curl && str_starts_with(curl, "curl returned with 60)")) {
                (void)buffer_append_string(to, "the certificate of the ACME server is not trusted; name its root with "
                                               "\"faering entrance acme URL --root FILE\"");
        } else {
                (void)buffer_append_string(to,
                                           curl ? "the ACME server cannot be reached: " : "dehydrated has failed: ");
                quote(message ? (Slice){message + strlen("ERROR: "), strcspn(message, "\n") - strlen("ERROR: ")}
                              : slice_from(output),
                      to);
        }
}
