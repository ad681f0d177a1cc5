/* ssh-keygen judges each key by itself, because it passes over the damaged lines of a file in silence. */
#include "host/installer/keys.h"

#include <errno.h>

#include "base/text-file.h"
#include "host/boot/config/logins.h"
#include "host/boot/sources/fetch.h"
#include "host/installer/key-block.h"
#include "host/installer/printable.h"
#include "os/run-program.h"
#include "os/user-file.h"

#define PUTTY_PRIVATE "PuTTY-User-Key-File"

enum { FINGERPRINT_WIDTH = 77 };

static int add_key(Slice line, StringList *keys) {
        char *key = slice_dup(line);

        if (!key)
                return -ENOMEM;
        for (char *tab = key; (tab = strchr(tab, '\t'));)
                *tab = ' ';
        return string_list_take(keys, printable(key));
}

static const char *find(Slice text, const char *part) {
        return text.data ? memmem(text.data, text.length, part, strlen(part)) : NULL;
}

/* `rest` begins after the block's first line, whose number is *number. Both move to the block's end. */
static int add_block(Slice *rest, size_t *number, StringList *keys, Error *error) {
        _cleanup_buffer_ Buffer key = BUFFER_INIT;
        const char *end = find(*rest, KEY_BLOCK_END);
        Slice line;
        int r;

        if (!end)
                return error_set(error, -EINVAL,
                                 "the key lacks its last line, \"" KEY_BLOCK_END
                                 "\". Give the whole file, or the single line that PuTTYgen shows for authorized_keys");
        r = key_block_convert((Slice){rest->data, (size_t)(end - rest->data)}, &key, error);
        if (r < 0)
                return error_prefix(error, r, "line %zu", *number);
        while (rest->data && rest->data <= end && slice_split(rest, '\n', &line))
                ++*number;
        return add_key(buffer_text(&key), keys);
}

static int refuse_line(Slice line, size_t number, Error *error) {
        if (find(line, PUTTY_PRIVATE))
                return error_set(error, -EINVAL,
                                 "that is a private key of PuTTY (.ppk); load it in PuTTYgen, and give the file that "
                                 "\"Save public key\" writes");
        if (line.data[0] == '-' && find(line, "PRIVATE KEY"))
                return error_set(error, -EINVAL, "that is a private key; give the public one, from the .pub file");
        if (find(line, "BEGIN PUBLIC KEY") || find(line, "BEGIN RSA PUBLIC KEY"))
                return error_set(error, -EINVAL,
                                 "that key is in PEM format; convert it with \"ssh-keygen -i -m %s -f FILE\"",
                                 find(line, "RSA") ? "PEM" : "PKCS8");
        return error_set(error, -EINVAL, "line %zu is not a public key such as \"ssh-ed25519 AAAA...\"", number);
}

int public_keys_split(Slice file, StringList *keys, Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        Slice rest, line;
        int r = text_file_decode(file, &text, error);

        if (r < 0)
                return r;
        rest = buffer_text(&text);
        for (size_t number = 1; slice_split(&rest, '\n', &line); number++) {
                line = slice_trim(line);
                if (line.length == 0 || line.data[0] == '#')
                        continue;
                if (keys->length == PUBLIC_KEYS_MAX)
                        return error_set(error, -EINVAL, "there are more than %d keys; use --config", PUBLIC_KEYS_MAX);
                if (slice_equals(line, slice_from(KEY_BLOCK_BEGIN)))
                        r = add_block(&rest, &number, keys, error);
                else if (ssh_key_starts(line))
                        r = add_key(line, keys);
                else
                        r = refuse_line(line, number, error);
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
        if (*answer == '-' || str_starts_with(answer, PUTTY_PRIVATE) || ssh_key_starts(slice_from(answer)))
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
