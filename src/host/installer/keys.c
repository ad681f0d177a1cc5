/* ssh-keygen judges each key by itself, because it passes over the damaged lines of a file in silence. */
#include "host/installer/keys.h"

#include <errno.h>

#include "base/encode.h"
#include "base/utf16.h"
#include "host/boot/config/logins.h"
#include "host/boot/sources/fetch.h"
#include "host/installer/printable.h"
#include "os/run-program.h"
#include "os/user-file.h"

enum { FINGERPRINT_WIDTH = 77 };

static int add_key(Slice line, StringList *keys) {
        char *key = slice_dup(line);

        if (!key)
                return -ENOMEM;
        for (char *tab = key; (tab = strchr(tab, '\t'));)
                *tab = ' ';
        return string_list_take(keys, printable(key));
}

int public_keys_split(Slice file, StringList *keys, Error *error) {
        _cleanup_buffer_ Buffer decoded = BUFFER_INIT, text = BUFFER_INIT;
        Slice rest, line;
        int r = utf16_decode_file(file, &decoded, error);

        if (r < 0)
                return r;
        r = text_normalize(buffer_text(&decoded), &text, error);
        if (r < 0)
                return r;
        rest = buffer_text(&text);
        for (size_t number = 1; slice_split(&rest, '\n', &line); number++) {
                line = slice_trim(line);
                if (line.length == 0 || line.data[0] == '#')
                        continue;
                if (line.data[0] == '-' && memmem(line.data, line.length, "PRIVATE KEY", strlen("PRIVATE KEY")))
                        return error_set(error, -EINVAL,
                                         "that is a private key; give the public one, from the .pub file");
                if (!ssh_key_starts(line))
                        return error_set(error, -EINVAL, "line %zu is not a public key such as \"ssh-ed25519 AAAA...\"",
                                         number);
                if (keys->length == PUBLIC_KEYS_MAX)
                        return error_set(error, -EINVAL, "there are more than %d keys; use --config", PUBLIC_KEYS_MAX);
                r = add_key(line, keys);
                if (r < 0)
                        return r;
        }
        return keys->length > 0 ? 0 : error_set(error, -EINVAL, "there is no key in it");
}

bool public_keys_are_remote(const char *answer) {
        return str_starts_with(answer, "gh:") || str_starts_with(answer, "http://") ||
               str_starts_with(answer, "https://");
}

static int download(const char *answer, Buffer *to, Error *error) {
        _cleanup_curl_fetch_ CurlFetch *fetch = NULL;
        _cleanup_free_ char *url = str_starts_with(answer, "gh:")
                                           ? str_printf("https://github.com/%s.keys", answer + strlen("gh:"))
                                           : strdup(answer);
        int r;

        if (!url)
                return -ENOMEM;
        r = curl_fetch_new(&fetch, error);
        if (r < 0)
                return r;
        return fetch_once(curl_fetch_base(fetch), url, NULL, FILE_SMALL_MAX, to, error);
}

static int read_answer(const char *answer, Buffer *to, Error *error) {
        if (public_keys_are_remote(answer))
                return download(answer, to, error);
        if (*answer == '/' || access(answer, F_OK) == 0)
                return user_file_read(answer, FILE_SMALL_MAX, to, error);
        if (*answer == '-' || ssh_key_starts(slice_from(answer)))
                return buffer_append_string(to, answer);
        return error_set(error, -EINVAL, "type gh:NAME, a URL with http:// or https://, a file, or a public key");
}

int public_key_describe(Slice key, Buffer *to, Error *error) {
        static const char *const argv[] = {"ssh-keygen", "-l", "-f", "-", NULL};

        return run_program_output(argv, key, FILE_SMALL_MAX, to, error);
}

static int add_fingerprint(const char *key, size_t number, Buffer *fingerprints, Error *error) {
        _cleanup_buffer_ Buffer output = BUFFER_INIT;
        _cleanup_free_ char *line = NULL;
        int r = public_key_describe(slice_from(key), &output, error);

        if (r == -EIO)
                return error_set(error, -EINVAL, "key %zu is damaged, or of a type that sshd does not accept", number);
        if (r < 0)
                return r;
        line = slice_dup(slice_trim(buffer_text(&output)));
        return line ? buffer_printf(fingerprints, "  %s\n", printable_cut(printable(line), FINGERPRINT_WIDTH))
                    : -ENOMEM;
}

int public_keys_load(const char *answer, StringList *keys, Buffer *fingerprints, Error *error) {
        _cleanup_buffer_ Buffer file = BUFFER_INIT;
        int r = read_answer(answer, &file, error);

        if (r < 0)
                return r;
        r = public_keys_split(buffer_text(&file), keys, error);
        for (size_t i = 0; i < keys->length && r >= 0; i++)
                r = add_fingerprint(keys->items[i], i + 1, fingerprints, error);
        return r;
}
