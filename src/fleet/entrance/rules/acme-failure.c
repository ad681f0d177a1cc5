/*
 * dehydrated prints the server's headers and its problem document (RFC 8555, section 6.7), either as JSON or as one line a
 * member. lego prints the document's status, type and detail between "::", and begins each message with the time.
 */
#include "fleet/entrance/rules/acme-failure.h"

#include <ctype.h>
#include <time.h>

#include "base/json.h"

#define TYPE_START "urn:ietf:params:acme:error:"
#define ROOT_ADVICE                                                                                                    \
        "the certificate of the ACME server is not trusted; name its root with \"faering entrance acme URL --root "    \
        "FILE\""
#define RESOLVER_ADVICE "if the voters' resolver answers for the domain itself, name another with --resolvers"

enum {
        QUOTE_MAX = 300,
        SECRET_MIN = 4,   /* a shorter value is a number or a switch */
        SECRET_PIECE = 8, /* so many bytes of a value are hidden wherever they stand, since lego may cut or encode it */
        SLEEP_SECONDS_MAX = 60,
};

bool acme_failure_is_passing(const char *output) {
        return strstr(output, TYPE_START "badNonce");
}

/* How many bytes at the start of the text are a part of a variable's value. */
static size_t secret_at(Slice text, const json_t *variables) {
        const json_t *value;
        const char *name;
        size_t longest = 0;

        json_object_foreach ((json_t *)variables, name, value) {
                const Slice secret = json_as_slice(value);
                const size_t length = min_of(secret.length, (size_t)SECRET_PIECE);

                if (length >= SECRET_MIN && length <= text.length &&
                    memmem(secret.data, secret.length, text.data, length))
                        longest = max_of(longest, length);
        }
        return longest;
}

/* The text may come from any web server that the name leads to, and ends up on a terminal. `variables` may be NULL. */
static void quote(Slice text, const json_t *variables, Buffer *to) {
        size_t hidden_until = 0;

        text = slice_trim(text);
        for (size_t i = 0; i < min_of(text.length, (size_t)QUOTE_MAX); i++) {
                const size_t length = secret_at((Slice){text.data + i, text.length - i}, variables);

                if (length > 0 && i >= hidden_until)
                        (void)buffer_append_string(to, "***");
                hidden_until = max_of(hidden_until, i + length);
                if (i >= hidden_until)
                        (void)buffer_append_byte(to, text.data[i] >= ' ' && text.data[i] <= '~' ? text.data[i] : ' ');
        }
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
                quote(slice_from(said), NULL, to);
                (void)buffer_append_string(to, ")");
        } else if (curl && str_starts_with(curl, "curl returned with 60)")) {
                (void)buffer_append_string(to, ROOT_ADVICE);
        } else {
                (void)buffer_append_string(to,
                                           curl ? "the ACME server cannot be reached: " : "dehydrated has failed: ");
                quote(message ? (Slice){message + strlen("ERROR: "), strcspn(message, "\n") - strlen("ERROR: ")}
                              : slice_from(output),
                      NULL, to);
        }
}

/* ---- lego ---- */

/* What follows the time in lego's last message, other than its notes about requests. NULL if lego has said nothing. */
static const char *find_last_message(const char *output) {
        const char *last = NULL;

        for (const char *line = output; *line; line += strcspn(line, "\n"), line += *line == '\n') {
                const char *text =
                        isdigit((unsigned char)*line) ? strptime(line, "%Y/%m/%d %T ", &(struct tm){0}) : NULL;

                if (text && !str_starts_with(text, "[DEBUG]"))
                        last = text;
        }
        return last;
}

void acme_explain_lego_failure(const char *output, const json_t *variables, Buffer *to) {
        static const struct {
                const char *sign, *reason;
        } reasons[] = {
                {"unrecognized DNS provider", "lego does not know this provider"},
                {"information are missing", "a variable of the provider is missing"},
                {"could not find zone", "lego cannot find the domain's zone; " RESOLVER_ADVICE},
                {"error presenting token", "the DNS provider has not taken the record"},
                {"time limit exceeded", "lego has not seen its record in DNS; " RESOLVER_ADVICE},
                {TYPE_START "rateLimited", "the CA limits the number of orders"},
                {TYPE_START "caa", "a CAA record in DNS forbids this CA"},
                {TYPE_START, "the CA has refused"},
                {"x509: ", ROOT_ADVICE},
                {"get directory at", "the ACME server cannot be reached"},
                {"", "lego has failed"},
        };
        const char *message = find_last_message(output), *start;
        size_t i = 0;

        if (!message) { /* the progress of a pull comes before its failure */
                (void)buffer_append_string(to, "lego's image cannot be pulled or run: ");
                quote(slice_from(output + strlen(output) - min_of(strlen(output), (size_t)QUOTE_MAX)), variables, to);
                return;
        }
        while (!strstr(message, reasons[i].sign))
                i++;
        start = strstr(message, TYPE_START) ?: strstr(message, "\n[") ?: message;
        (void)buffer_printf(to, "%s (",
                            acme_find_long_sleep(output) > 0 ? "the CA takes no order now" : reasons[i].reason);
        quote((Slice){start, start == message && *start != '[' ? strlen(start) : 1 + strcspn(start + 1, "\n")},
              variables, to);
        (void)buffer_append_string(to, ")");
}

/* ---- waiting ---- */

/* lego 4.35 follows Retry-After by itself, however long that is. With LEGO_DEBUG_ACME_HTTP_CLIENT it says so. */
int64_t acme_find_long_sleep(const char *output) {
        static const char sign[] = "): retrying in ";

        for (const char *at = strstr(output, sign); at; at = strstr(at + 1, sign)) {
                const char *text = at + strlen(sign);
                Usec sleep;

                if (str_parse_duration((Slice){text, strcspn(text, " ")}, &sleep) >= 0 &&
                    sleep / USEC_PER_SEC > SLEEP_SECONDS_MAX)
                        return (int64_t)(sleep / USEC_PER_SEC);
        }
        return 0;
}

/* The seconds that follow `sign`, or those until the time that follows it. 0 if there is neither. */
static int64_t read_wait(const char *output, const char *sign, int64_t now) {
        /* HTTP's three forms (RFC 9110, section 5.6.7), and Let's Encrypt's present and earlier one. */
        static const char *const forms[] = {"%a, %d %b %Y %T GMT", "%a, %d-%b-%y %T GMT", "%a %b %d %T %Y", "%F %T UTC",
                                            "%FT%TZ"};
        const char *at = strcasestr(output, sign);
        uint64_t seconds;

        if (!at)
                return 0;
        at += strlen(sign) + strspn(at + strlen(sign), " \t");
        if (str_parse_u64(slice_trim((Slice){at, strcspn(at, "\n")}), INT64_MAX, &seconds) >= 0)
                return (int64_t)seconds;
        for (size_t i = 0; i < ARRAY_SIZE(forms); i++) {
                struct tm parts = {0};

                if (strptime(at, forms[i], &parts))
                        return max_of((int64_t)timegm(&parts) - now, (int64_t)0);
        }
        return 0;
}

AcmeWait acme_find_wait(const char *output, int64_t now) {
        static const char *const refusals[] = {"(Status 429)\n", "(Status 503)\n",
                                               "acme: error: 429 ::", "acme: error: 503 ::"};
        /* ACME does not say what a limit counts. These are Let's Encrypt's words for its limits by name. */
        const bool is_for_all = !strstr(output, "too many certificates") && !strstr(output, "failed authorizations");
        int64_t seconds = acme_find_long_sleep(output);

        for (size_t i = 0; i < ARRAY_SIZE(refusals); i++) {
                const char *answer = strstr(output, refusals[i]);

                if (!answer)
                        continue;
                seconds = max_of(seconds, read_wait(answer, "\nRetry-After:", now));
                seconds = max_of(seconds, read_wait(answer, "retry after ", now));
        }
        return (AcmeWait){seconds, seconds > 0 && is_for_all};
}
