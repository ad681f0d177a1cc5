#include "host/boot/config/foreign.h"

#include <errno.h>
#include <strings.h>

#include "base/buffer.h"
#include "base/encode.h"
#include "host/boot/config/user-data.h"

enum { BASE64_LENGTH_MIN = 16 };

static bool begins_with(Slice text, const char *what) {
        return text.data && text.length >= strlen(what) && memcmp(text.data, what, strlen(what)) == 0;
}

static Slice first_line(Slice text) {
        const char *end = text.length ? memchr(text.data, '\n', text.length) : NULL;

        return slice_trim((Slice){text.data, end ? (size_t)(end - text.data) : text.length});
}

bool foreign_is_template(Slice text, Slice *ret_rest) {
        Slice line = first_line(text);
        const char *end = text.length ? memchr(text.data, '\n', text.length) : NULL;

        if (!end || !begins_with(line, "##") || !memmem(line.data, line.length, "template:", 9) ||
            !memmem(line.data, line.length, "jinja", 5))
                return false;
        *ret_rest = (Slice){end + 1, text.length - (size_t)(end + 1 - text.data)};
        return true;
}

/* Text, every second byte of which is 0. */
static bool is_utf16(Slice text) {
        return begins_with(text, "\xff\xfe") || begins_with(text, "\xfe\xff") ||
               (text.length >= 2 && (text.data[0] == '\0') != (text.data[1] == '\0'));
}

/* Of something that would be user-data. */
static bool is_base64(Slice text) {
        _cleanup_buffer_ Buffer decoded = BUFFER_INIT;
        Slice bytes;

        if (text.length < BASE64_LENGTH_MIN || decode_base64(&decoded, BASE64_STANDARD, text) < 0)
                return false;
        bytes = (Slice){buffer_length(&decoded) ? buffer_data(&decoded) : "", buffer_length(&decoded)};
        return begins_with(bytes, "#") || gzip_is(bytes);
}

static bool has_line(Slice text, const char *beginning) {
        Slice line;

        while (text.data && slice_split(&text, '\n', &line))
                if (begins_with(line, beginning))
                        return true;
        return false;
}

typedef struct Header {
        const char *line, *advice;
} Header;

static const Header headers[] = {
        {"#cloud-config-jsonp", "write the result of the patch as a #cloud-config"},
        {"#part-handler",
         "it is Python code for cloud-init; run it as a script that starts with #!/usr/bin/env python3"},
        {"#upstart-job", "write a systemd unit under coreos.units"},
        {"Content-Type: text/cloud-config", "it has only a MIME header: start with the line #cloud-config"},
        {"```", "remove the line ``` that marks code on a web page"},
};

/* The header, but for blanks, case, or lines in front. */
static bool is_nearly_cloud_config(Slice text) {
        Slice line;

        for (int i = 0; i < 10 && text.data && slice_split(&text, '\n', &line); i++) {
                char letters[16];
                size_t length = 0;

                for (size_t at = 0; at < line.length && length < sizeof(letters) - 1; at++)
                        if (!strchr(" \t\r-_", line.data[at]))
                                letters[length++] = line.data[at];
                letters[length] = '\0';
                if (strcasecmp(letters, "#cloudconfig") == 0)
                        return true;
        }
        return false;
}

int foreign_explain(Slice text, Error *error) {
        static const char neither[] = "the user-data is neither a cloud-config nor a script";
        Slice rest;

        if (is_utf16(text))
                return error_set(error, -EINVAL,
                                 "the user-data is UTF-16, as PowerShell's > writes it: save it as UTF-8, for example "
                                 "with \"iconv -f UTF-16 -t UTF-8\"");
        if (foreign_is_template(text, &rest))
                return error_set(error, -EINVAL,
                                 "the user-data is a jinja template (its first line says so), and has {{ or {%%: "
                                 "write the values themselves, or variables such as $private_ipv4 for addresses");
        for (size_t i = 0; i < ARRAY_SIZE(headers); i++)
                if (begins_with(text, headers[i].line))
                        return error_set(error, -EINVAL, "%s: it begins with \"%s\"; %s", neither, headers[i].line,
                                         headers[i].advice);
        if (has_line(text, "variant:") && has_line(text, "version:"))
                return error_set(
                        error, -EINVAL,
                        "the user-data is a Butane config, which becomes an Ignition config; neither is applied "
                        "here: write a #cloud-config with users, write_files and coreos.units");
        if (is_base64(text))
                return error_set(error, -EINVAL, "the user-data is base64: decode it first, with \"base64 -d FILE\"");
        if (text.length > 0 && memchr(text.data, '\r', text.length) && !memchr(text.data, '\n', text.length))
                return error_set(error, -EINVAL,
                                 "%s: its lines end with a carriage return alone; save it with line feeds", neither);
        if (is_nearly_cloud_config(text))
                return error_set(error, -EINVAL,
                                 "%s: its first line must be exactly #cloud-config, without a blank, comment or empty "
                                 "line in front",
                                 neither);
        return error_set(error, -EINVAL, "%s: its first line must be #cloud-config, or begin with #!", neither);
}
