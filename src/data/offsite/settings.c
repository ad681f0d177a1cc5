/* Checks what the user says about the repository, and keeps its secrets out of messages. */
#include "data/offsite/settings.h"

#include <errno.h>

#include "base/buffer.h"
#include "base/json.h"
#include "client/docker/env-file.h"

#define NAME_CHARACTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_"
#define REPOSITORY "RESTIC_REPOSITORY"
#define PASSWORD "RESTIC_PASSWORD"
#define URL_REFUSED "parse \"http" /* how Go begins to quote a URL that it cannot read */

enum { SECRET_MIN = 8 };

static int add_variable(json_t *variables, const char *line, Error *error) {
        const int length = (int)strcspn(line, "=");
        const char *value = line + length + (line[length] == '=');

        if (strspn(line, NAME_CHARACTERS) != (size_t)length || !line[length])
                return error_set(error, -EINVAL, "each line must be NAME=VALUE, with a name of letters, digits and _");
        /* A shell would drop the quotes, and the same file would then give another password. */
        if ((*value == '"' || *value == '\'') && value[1] && value[strlen(value) - 1] == *value)
                return error_set(error, -EINVAL, "%.*s is in quotes, but values are taken as they stand: remove them",
                                 length, line);
        if (slice_find_word(slice_from(REPOSITORY "_FILE " PASSWORD "_FILE " PASSWORD "_COMMAND"), ' ',
                            (Slice){line, (size_t)length}) >= 0)
                return error_set(error, -EINVAL, "%.*s would not work on other machines: give the value itself as %s",
                                 length, line, str_starts_with(line, PASSWORD) ? PASSWORD : REPOSITORY);
        return json_object_setn_new(variables, line, (size_t)length, json_string(value)) < 0 ? -ENOMEM : 0;
}

int offsite_variables_parse(Slice file, StringList *warnings, json_t **ret, Error *error) {
        _cleanup_string_list_ StringList lines = {0};
        json_auto_t *variables = json_object();
        const char *path;
        int r = env_file_parse(file, ENV_FILE_STRICT, &lines, warnings, error);

        if (r < 0)
                return r;
        for (size_t i = 0; i < lines.length; i++) {
                r = add_variable(variables, lines.items[i], error);
                if (r < 0)
                        return r;
        }
        if (!*json_text(variables, REPOSITORY) || !*json_text(variables, PASSWORD))
                return error_set(error, -EINVAL, "it lacks a line such as %s",
                                 *json_text(variables, REPOSITORY) ? PASSWORD "=…"
                                                                   : REPOSITORY "=s3:s3.example.com/bucket");
        path = offsite_local_path(variables);
        if (path && path[0] != '/')
                return error_set(error, -EINVAL,
                                 REPOSITORY " must be an absolute path, or begin with a backend such as s3: or sftp:");
        *ret = take_ptr(variables);
        return 0;
}

int offsite_settings_parse(Slice text, json_t **ret, Error *error) {
        json_auto_t *settings = json_loadb(text.data, text.length, 0, NULL);

        if (json_count(settings, "format") > OFFSITE_FORMAT)
                return error_set(error, -ENOTSUP,
                                 "the off-site settings have format %u, and this release reads format %d",
                                 json_count(settings, "format"), OFFSITE_FORMAT);
        if (json_count(settings, "format") == 0 || !*json_text(settings, "id") || !*json_text(settings, "cluster") ||
            json_count(settings, "every") == 0 || json_count(settings, "keep") == 0 ||
            !*json_text(json_object_get(settings, "variables"), REPOSITORY))
                return error_set(error, -EBADMSG,
                                 "the off-site settings cannot be read; run \"faering offsite set\" again");
        *ret = take_ptr(settings);
        return 0;
}

const char *offsite_local_path(const json_t *variables) {
        const char *repository = json_text(variables, REPOSITORY);

        if (str_starts_with(repository, "local:"))
                return repository + strlen("local:");
        return repository[strcspn(repository, ":/")] == ':' ? NULL : repository;
}

/* "secret" of "rest:https://user:secret@host/". */
static Slice password_in(const char *repository) {
        const char *start = strstr(repository, "://"), *end = strrchr(repository, '@');
        const char *colon = start && end > start ? memchr(start + 1, ':', (size_t)(end - start - 1)) : NULL;

        return colon ? (Slice){colon + 1, (size_t)(end - colon - 1)} : (Slice){"", 0};
}

/*
 * How long the longest secret is with which the text begins. A short one counts only as the password of a URL: elsewhere it
 * is part of some word, and the stars would give it away. A text that was cut may end within a secret.
 */
static size_t secret_at(const json_t *variables, const char *text, bool after_colon, bool is_cut) {
        size_t longest = 0;
        const json_t *value;
        const char *name;

        json_object_foreach ((json_t *)variables, name, value) {
                Slice secret = slice_from(json_as_text(value));

                if (str_equals(name, REPOSITORY) || strcasestr(name, "PROXY"))
                        secret = password_in(secret.data);
                else if (!strstr(name, "PASS") && !strstr(name, "SECRET") && !strstr(name, "KEY") &&
                         !strstr(name, "TOKEN") && !strstr(name, "SAS"))
                        continue;
                if (is_cut && strlen(text) <= secret.length && strncmp(text, secret.data, strlen(text)) == 0)
                        return strlen(text);
                if (strncmp(text, secret.data, secret.length) == 0 &&
                    (secret.length >= SECRET_MIN || (after_colon && text[secret.length] == '@')))
                        longest = max_of(longest, secret.length);
        }
        return longest;
}

char *offsite_redact(const json_t *variables, const char *text) {
        _cleanup_buffer_ Buffer result = BUFFER_INIT;
        const bool is_cut = strlen(text) == ERROR_TEXT_MAX - 1;

        for (const char *start = text; *text;) {
                const size_t length = secret_at(variables, text, text > start && text[-1] == ':', is_cut);

                if (str_starts_with(text, URL_REFUSED)) { /* the rest has pieces of the password, in other spellings */
                        (void)buffer_append_string(&result, "the URL is not valid. Check its port, and write signs in "
                                                            "its password as %XX, such as %2F for \"/\"");
                        break;
                }
                (void)(length > 0 ? buffer_append_string(&result, "***") : buffer_append_byte(&result, *text));
                text += length ?: 1;
        }
        return buffer_steal_string(&result, NULL);
}
