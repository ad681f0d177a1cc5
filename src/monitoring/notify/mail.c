/* The headers and the encodings of an e-mail. libcurl speaks SMTP, and doubles the dots that begin a line. */
#include "monitoring/notify/mail.h"

#include "base/encode.h"
#include "base/json.h"
#include "base/time-text.h"
#include "monitoring/notify/fields.h"

#define LETTERS_AND_DIGITS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

enum {
        ADDRESS_MAX = 254,
        LINE_COLUMNS = 76, /* RFC 2045 and 2047 */
        WORD_BYTES = 39,   /* an encoded word of so many bytes fits into a line with the header's name */
};

bool notify_mail_addresses_are_valid(const char *text, size_t most) {
        Slice rest = slice_from(text), address;

        for (size_t count = 1; slice_split(&rest, ',', &address); count++) {
                const size_t local = strspn(address.data, LETTERS_AND_DIGITS ".!#$%&'*+-/=?^_`{|}~");
                const size_t domain =
                        address.data[local] == '@' ? strspn(address.data + local + 1, LETTERS_AND_DIGITS ".-") : 0;

                if (count > most || local == 0 || domain == 0 || local + 1 + domain != address.length ||
                    address.length > ADDRESS_MAX)
                        return false;
        }
        return true;
}

void notify_mail_tidy_addresses(char *text) {
        static const char separators[] = ",; \t";
        const char *from = text + strspn(text, separators);

        while (*from) {
                const size_t length = strcspn(from, separators);

                memmove(text, from, length);
                text += length;
                from += length + strspn(from + length, separators);
                if (*from)
                        *text++ = ',';
        }
        *text = '\0';
}

/* Installers write the domains "localdomain" and "local" where they know none. */
static bool is_full_name(const char *name) {
        return strchr(name, '.') && !name[strspn(name, LETTERS_AND_DIGITS ".-")] && name[0] != '.' &&
               !strstr(name, "..") && !str_ends_with(name, ".") && !str_ends_with(name, ".localdomain") &&
               !str_ends_with(name, ".local");
}

/* The first full name that begins with the label. DNS is not asked, since a message may be about its failure. */
static bool write_long_form(Slice label, Slice hosts, Buffer *to) {
        Slice line;

        while (slice_split(&hosts, '\n', &line)) {
                _cleanup_free_ char *text = slice_dup(line);
                char *all = text, *rest = strsep(&all, "#");

                (void)strsep(&rest, " \t"); /* the address */
                while (rest) {
                        const char *name = strsep(&rest, " \t\r");

                        if (!slice_equals((Slice){name, strcspn(name, ".")}, label) || !is_full_name(name))
                                continue;
                        (void)buffer_append_string(to, name);
                        return true;
                }
        }
        return false;
}

void notify_mail_write_own_name(const char *host_name, Slice hosts, const char *from, Buffer *to) {
        const Slice label = {host_name, strcspn(host_name, ".")};
        const bool is_usable = label.length > 0 && strspn(host_name, LETTERS_AND_DIGITS "-") == label.length;

        if (is_full_name(host_name))
                (void)buffer_append_string(to, host_name);
        else if (!write_long_form(label, hosts, to))
                (void)buffer_printf(to, "%.*s.%s", is_usable ? (int)label.length : (int)strlen("faering"),
                                    is_usable ? host_name : "faering", strchr(from, '@') + 1);
}

void notify_mail_write_url(const char *url, const char *own_name, Buffer *to) {
        const char *host = strstr(url, "://") + strlen("://"), *path = host + strcspn(host, "/?");
        const char *query = strchrnul(path, '?');

        if (query - path > 1)
                (void)buffer_append_string(to, url);
        else
                (void)buffer_printf(to, "%.*s/%s%s", (int)(path - url), url, own_name, query);
}

/* A title that looks encoded must be encoded, too. Each encoded word has whole characters (RFC 2047, section 5). */
static void write_subject(const char *title, Buffer *to) {
        bool is_plain = strlen("Subject: ") + strlen(title) <= LINE_COLUMNS && !strstr(title, "=?");

        for (const char *at = title; *at; at++)
                is_plain &= (uint8_t)*at >= ' ' && (uint8_t)*at <= '~';
        (void)buffer_append_string(to, "Subject:");
        if (is_plain) {
                (void)buffer_printf(to, " %s\r\n", title);
                return;
        }
        while (*title) {
                size_t length = strnlen(title, WORD_BYTES);

                while (((uint8_t)title[length] & 0xc0) == 0x80)
                        length--;
                (void)buffer_append_string(to, " =?UTF-8?B?");
                (void)encode_base64(to, BASE64_STANDARD, title, length);
                (void)buffer_append_string(to, "?=\r\n");
                title += length;
        }
}

static void write_quoted_printable(const char *text, Buffer *to) {
        for (size_t column = 0; *text; text++) {
                const uint8_t byte = (uint8_t)*text;
                const bool ends_line = text[1] == '\n' || text[1] == '\0';
                const bool is_literal = byte == ' ' ? !ends_line : byte > ' ' && byte <= '~' && byte != '=';

                if (byte == '\n' || column + strlen("=XX=") > LINE_COLUMNS) {
                        (void)buffer_append_string(to, byte == '\n' ? "\r\n" : "=\r\n");
                        column = 0;
                }
                if (byte == '\n')
                        continue;
                (void)buffer_printf(to, is_literal ? "%c" : "=%02X", byte);
                column += is_literal ? 1 : strlen("=XX");
        }
        (void)buffer_append_string(to, "\r\n");
}

char *notify_mail_make(const json_t *message, const NotifyTarget *target, const char *title, const char *text) {
        const char *id = json_text(message, "id"), *separator = "To: ";
        _cleanup_buffer_ Buffer mail = BUFFER_INIT;
        Slice rest = slice_from(target->to), address;

        (void)buffer_printf(&mail, "Date: %s\r\nFrom: Faering <%s>\r\n",
                            time_text_utc(notify_number(message, "time"), "%a, %d %b %Y %T +0000").text, target->from);
        for (; slice_split(&rest, ',', &address); separator = ",\r\n ")
                (void)buffer_printf(&mail, "%s%.*s", separator, (int)address.length, address.data);
        /* A message that is sent again keeps its ID, by which mail programs drop the second one. */
        (void)buffer_printf(&mail, "\r\nMessage-ID: <faering.%.*s%s>\r\n", (int)strspn(id, LETTERS_AND_DIGITS), id,
                            strchr(target->from, '@'));
        write_subject(title, &mail);
        (void)buffer_append_string(&mail, "Auto-Submitted: auto-generated\r\nMIME-Version: 1.0\r\n"
                                          "Content-Type: text/plain; charset=utf-8\r\n"
                                          "Content-Transfer-Encoding: quoted-printable\r\n\r\n");
        write_quoted_printable(text, &mail);
        return buffer_steal_string(&mail, NULL);
}
