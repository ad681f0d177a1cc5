/* The files of contexts, below the user's configuration folder. */
#include <errno.h>

#include "base/json.h"
#include "client/context/context-internal.h"
#include "os/file.h"
#include "os/folder.h"

#define CONTEXT_FILE "context.json"
#define CURRENT_FILE "current-context"
#define ALPHANUMERIC "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
#define READ_MAX ((size_t)16 << 20)

enum { CONTEXT_VERSION = 1 };

int context_check_name(const char *name, Error *error) {
        if (str_equals(name, CONTEXT_DEFAULT))
                return error_set(error, -EINVAL, "the context \"" CONTEXT_DEFAULT "\" always means this machine");
        if (strspn(name, ALPHANUMERIC) == 0 || name[strspn(name, ALPHANUMERIC "._-")] ||
            strlen(name) >= CONTEXT_NAME_MAX)
                return error_set(error, -EINVAL,
                                 "\"%s\" is not a name for a context: use up to %d letters, digits, dots, hyphens and "
                                 "underscores, and begin with a letter or digit",
                                 name, CONTEXT_NAME_MAX - 1);
        return 0;
}

/* ---- places ---- */

static int find_path(const char *first, const char *second, char **ret, Error *error) {
        const char *configuration = getenv("XDG_CONFIG_HOME"), *home = getenv("HOME");
        const bool has_own = configuration && *configuration == '/';

        if (!has_own && (!home || *home != '/')) {
                (void)error_set(error, -ENOENT,
                                "contexts are kept below $HOME or $XDG_CONFIG_HOME, and neither is set");
                return -ENOENT;
        }
        *ret = str_printf("%s%s/faering/%s%s", has_own ? configuration : home, has_own ? "" : "/.config", first,
                          second);
        return *ret ? 0 : -ENOMEM;
}

int context_find_folder(const char *name, char **ret, Error *error) {
        return find_path("contexts/", name, ret, error);
}

char *context_path(const Context *context, const char *file) {
        return str_printf("%s/%s", context->folder, file);
}

int context_read_file(const Context *context, const char *file, Buffer *ret, Error *error) {
        _cleanup_free_ char *path = context_path(context, file);

        return path ? file_read(path, READ_MAX, ret, error) : -ENOMEM;
}

int context_write_file(const Context *context, const char *file, Slice text, Error *error) {
        _cleanup_free_ char *path = context_path(context, file);

        return path ? file_replace(path, 0600, text, true, error) : -ENOMEM;
}

static int read_json(const Context *context, const char *file, json_t **ret, Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        int r = context_read_file(context, file, &text, error);

        if (r < 0)
                return r;
        *ret = json_loads(text_of(&text), 0, NULL);
        return *ret ? 0 : error_set(error, -EBADMSG, "%s/%s is not JSON", context->folder, file);
}

static int write_json(const Context *context, const char *file, const json_t *json, Error *error) {
        _cleanup_free_ char *text = json ? json_dumps(json, JSON_INDENT(1)) : NULL;

        return text ? context_write_file(context, file, slice_from(text), error) : -ENOMEM;
}

/* ---- reading ---- */

Context *context_free(Context *context) {
        if (!context)
                return NULL;
        (void)tls_context_free(context->tls);
        string_list_deinit(&context->alive);
        roster_deinit(&context->roster);
        free(context->folder);
        free(context);
        return NULL;
}

static int read_settings(Context *context, Error *error) {
        json_auto_t *json = NULL;
        int r = read_json(context, CONTEXT_FILE, &json, error);

        if (r < 0)
                return r;
        if (json_count(json, "version") > CONTEXT_VERSION)
                return error_set(error, -ENOTSUP,
                                 "%s/" CONTEXT_FILE " has version %u, which needs a later version of Faering",
                                 context->folder, json_count(json, "version"));
        if (!login_user_is_valid(json_text(json, "user")) ||
            login_parse(json_text(json, "login"), &context->login, NULL) < 0)
                return error_set(error, -EBADMSG, "%s/" CONTEXT_FILE " has no valid login and user", context->folder);
        TEXT_COPY(context->user, json_text(json, "user"));
        TEXT_COPY(context->machine, json_text(json, "machine"));
        return 0;
}

static int read_certificates(Context *context, Error *error) {
        _cleanup_buffer_ Buffer authority = BUFFER_INIT, certificate = BUFFER_INIT;
        int r = context_read_file(context, CLIENT_FILE_AUTHORITY, &authority, error);

        if (r < 0)
                return r;
        r = context_read_file(context, CLIENT_FILE_CERTIFICATE, &certificate, error);
        if (r < 0)
                return r;
        r = authority_read_name(buffer_slice(&authority), context->cluster, error);
        return r < 0 ? r : client_read(buffer_slice(&certificate), &context->client, error);
}

static int read_all(Context *context, Error *error) {
        json_auto_t *roster = NULL;
        int r = read_settings(context, error);

        if (r < 0)
                return r;
        r = read_certificates(context, error);
        if (r < 0)
                return r;
        r = read_json(context, CLIENT_FILE_ROSTER, &roster, error);
        return r < 0 ? r : roster_from_json(roster, &context->roster, error);
}

int context_load(const char *name, Context **ret, Error *error) {
        _cleanup_(context_freep) Context *context = calloc(1, sizeof(*context));
        int r = context ? context_check_name(name, error) : -ENOMEM;

        if (r < 0)
                return r;
        TEXT_COPY(context->name, name);
        r = context_find_folder(name, &context->folder, error);
        if (r < 0)
                return r;
        if (access(context->folder, F_OK) < 0 && errno == ENOENT)
                return error_set(
                        error, -ENOENT,
                        "there is no context \"%s\": \"faering context list\" shows all, and \"faering context "
                        "use " CONTEXT_DEFAULT "\" selects this machine",
                        name);
        r = read_all(context, error);
        if (r < 0)
                return error_prefix(error, r, "cannot read the context \"%s\"", name);
        *ret = take_ptr(context);
        return 0;
}

int context_list_names(StringList *ret, Error *error) {
        _cleanup_(closedirp) DIR *folder = NULL;
        _cleanup_free_ char *path = NULL;
        const struct dirent *entry;
        int r = context_find_folder("", &path, error);

        if (r < 0)
                return r == -ENOENT ? 0 : r;
        folder = opendir(path);
        if (!folder)
                return errno == ENOENT ? 0 : error_set_errno(error, -errno, "cannot read %s", path);
        while ((entry = readdir(folder)))
                if (context_check_name(entry->d_name, NULL) >= 0 && string_list_add(ret, entry->d_name) < 0)
                        return -ENOMEM;
        string_list_sort(ret);
        return 0;
}

/* ---- the current one ---- */

int context_read_current(char ret[static CONTEXT_NAME_MAX], Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        _cleanup_free_ char *path = NULL;
        int r = find_path(CURRENT_FILE, "", &path, error);

        *ret = '\0';
        if (r >= 0)
                r = file_read(path, CONTEXT_NAME_MAX, &text, error);
        if (r < 0) /* after su, HOME may still be that of another user */
                return r == -ENOENT || r == -EACCES || r == -ENOTDIR ? 0 : r;
        text_copy(ret, CONTEXT_NAME_MAX, text_of(&text));
        ret[strcspn(ret, "\r\n")] = '\0';
        return 0;
}

int context_write_current(const char *name, Error *error) {
        _cleanup_free_ char *folder = NULL, *path = NULL, *line = str_printf("%s\n", name ?: "");
        int r = line ? find_path("", "", &folder, error) : -ENOMEM;

        if (r < 0)
                return r;
        r = find_path(CURRENT_FILE, "", &path, error);
        if (r < 0)
                return r;
        if (!name)
                return file_remove_tree(path, error);
        r = file_make_folder(folder, 0700, error);
        return r < 0 ? r : file_replace(path, 0600, slice_from(line), true, error);
}

/* ---- writing ---- */

int context_save(const Context *context, Error *error) {
        json_auto_t *json =
                json_pack("{si,ss,ss,ss}", "version", CONTEXT_VERSION, "login", login_format(&context->login).text,
                          "user", context->user, "machine", context->machine);

        return write_json(context, CONTEXT_FILE, json, error);
}

int context_take_roster(Context *context, Roster *roster, Error *error) {
        json_auto_t *before = roster_to_json(&context->roster);
        json_auto_t *after = roster_to_json(roster);
        int r = json_equal(before, after) ? 0 : write_json(context, CLIENT_FILE_ROSTER, after, error);

        roster_deinit(&context->roster);
        context->roster = *roster;
        *roster = (Roster){0};
        return r;
}

/* The CA comes last: until it is saved, the next command sees that the context has to be renewed. */
int context_take_answer(Context *context, const json_t *answer, Error *error) {
        const Slice authority = slice_from(json_text(answer, "authority"));
        const Slice certificate = slice_from(json_text(answer, "certificate"));
        _cleanup_roster_ Roster roster = {0};
        Client client;
        int r = roster_from_json(json_object_get(answer, "roster"), &roster, error);

        if (r < 0)
                return r;
        if (roster_count_members(&roster) == 0 || client_read(certificate, &client, NULL) < 0 ||
            !authority_trusts(authority, certificate) || client.read_only != context->client.read_only ||
            (*context->client.key && !str_equals(client.key, context->client.key)))
                return error_set(error, -EBADMSG, "the voter has not sent the certificate that was asked for");
        r = context_take_roster(context, &roster, error);
        if (r < 0)
                return r;
        r = context_write_file(context, CLIENT_FILE_CERTIFICATE, certificate, error);
        if (r < 0)
                return r;
        r = context_write_file(context, CLIENT_FILE_AUTHORITY, authority, error);
        return r < 0 ? r : read_certificates(context, error);
}
