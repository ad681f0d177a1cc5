/*
 * The reader and the draft are pure, so their inputs are few: the request, the files that they have read, and what lay at
 * the paths that they have looked at. A replay answers from those, and takes any other path for missing.
 */
#include "app/draft/recording.h"

#include <ctype.h>
#include <errno.h>

#include "app/draft/shipped.h"
#include "base/encode.h"
#include "base/json.h"

/* ---- noting ---- */

/* Takes `value`. */
static int note(json_t *recording, const char *section, Slice key, json_t *value) {
        json_auto_t *taken = value;

        if (!json_object_get(recording, section) && json_object_set_new(recording, section, json_object()) < 0)
                return -ENOMEM;
        return json_object_setn_nocheck(json_object_get(recording, section), key.data, key.length, taken) < 0 ? -ENOMEM
                                                                                                              : 0;
}

int recording_note_file(json_t *recording, const char *path, int result, Slice content) {
        _cleanup_buffer_ Buffer data = BUFFER_INIT;

        if (result == -ENOENT)
                return 0;
        if (result < 0)
                return note(recording, "files", slice_from(path), json_integer(-result));
        if (encode_base64(&data, BASE64_STANDARD, content.data, content.length) < 0)
                return -ENOMEM;
        return note(recording, "files", slice_from(path), json_string(buffer_string(&data)));
}

/* A folder that grows must not make another recording, so its size is only noted as that of an empty, a small or a large one. */
int recording_note_look(json_t *recording, const char *path, const AppSource *source) {
        const bool is_large = source->bytes > APP_BUNDLE_BYTES || source->entries > APP_BUNDLE_ENTRIES;

        if (source->kind == APP_SOURCE_MISSING)
                return 0;
        return note(recording, "paths", slice_from(path),
                    json_pack("{s:i, s:b, s:b}", "kind", (int)source->kind, "large", is_large, "filled",
                              source->entries > 0));
}

int recording_note_supplied(json_t *recording, Slice name, const char *value) {
        return note(recording, "supplied", name, json_string(value));
}

int recording_note_build(json_t *recording, const char *service, const char *digest) {
        return note(recording, "builds", slice_from(service), json_string(digest));
}

const char *recording_build(const json_t *recording, const char *service) {
        return json_text(json_object_get(recording, "builds"), service);
}

static bool is_name_letter(char letter) {
        return letter == '_' || isalnum((unsigned char)letter);
}

static bool has_word(Slice text, Slice word) {
        const char *end = text.data + text.length;

        for (const char *at = text.data; (at = memmem(at, (size_t)(end - at), word.data, word.length)); at++)
                if ((at == text.data || !is_name_letter(at[-1])) &&
                    (at + word.length == end || !is_name_letter(at[word.length])))
                        return true;
        return false;
}

/* Files from Windows may be UTF-16, whose names have a zero byte beside each letter. */
static int join_texts(const json_t *recording, Buffer *texts) {
        const json_t *file;
        const char *path;

        json_object_foreach (json_object_get(recording, "files"), path, file) {
                _cleanup_buffer_ Buffer content = BUFFER_INIT;

                if (decode_base64(&content, BASE64_STANDARD, json_as_slice(file)) < 0)
                        return -ENOMEM;
                for (size_t i = 0; i < buffer_length(&content); i++)
                        if (buffer_text(&content).data[i])
                                (void)buffer_append_byte(texts, buffer_text(&content).data[i]);
                (void)buffer_append_byte(texts, '\n');
        }
        return buffer_failed(texts);
}

static int note_environment(json_t *recording, char *const *environment) {
        _cleanup_buffer_ Buffer texts = BUFFER_INIT;

        if (join_texts(recording, &texts) < 0)
                return -ENOMEM;
        for (char *const *entry = environment; entry && *entry; entry++) {
                const Slice name = {*entry, strcspn(*entry, "=")};
                const bool steers = str_starts_with(*entry, "COMPOSE_") || str_starts_with(*entry, "HOME=");

                if (name.length == 0 || !name.data[name.length] || !utf8_is_valid(slice_from(*entry)))
                        continue;
                if ((steers || has_word(buffer_text(&texts), name)) &&
                    note(recording, "shell", name, json_string(*entry + name.length + 1)) < 0)
                        return -ENOMEM;
        }
        return 0;
}

int recording_note_request(json_t *recording, const ComposeRequest *request, const char *home) {
        json_t *members = json_pack("{s:o, s:s*, s:o*, s:o, s:o, s:o, s:O*}", "directory",
                                    json_string_nocheck(request->directory), "name", request->name, "home",
                                    home ? json_string_nocheck(home) : NULL, "composeFiles",
                                    json_from_list(&request->files), "envFiles", json_from_list(&request->env_files),
                                    "profiles", json_from_list(&request->profiles), "stored", request->stored);

        if (json_object_update_new(recording, members) < 0)
                return -ENOMEM;
        return note_environment(recording, request->environment);
}

/* ---- changing ---- */

static void forget_edition(json_t *section, const Edition *edition) {
        const char *path;
        json_t *value;
        void *next;

        json_object_foreach_safe(section, next, path, value) {
                if (shipped_path_inside(edition, path))
                        (void)json_object_del(section, path);
        }
}

/* Only a replay would show which of its files are read, so all are noted. */
int recording_set_edition(json_t *recording, const Edition *edition) {
        forget_edition(json_object_get(recording, "files"), edition);
        forget_edition(json_object_get(recording, "paths"), edition);
        edition_foreach (edition, entry) {
                _cleanup_free_ char *path =
                        str_printf("/" COMPOSE_SHIPPED "%s%s%s", edition->name, *entry->path ? "/" : "", entry->path);
                const AppSource source = shipped_look(edition, entry->path);
                const int result = entry->kind == EDITION_FOLDER ? -EISDIR : 0;

                if (!path || recording_note_file(recording, path, result, buffer_text(&entry->content)) < 0 ||
                    recording_note_look(recording, path, &source) < 0)
                        return -ENOMEM;
        }
        return 0;
}

/* As in a replay, a stored variable that has changed counts more than the shell did. */
int recording_set_stored(json_t *recording, json_t *stored) {
        const json_t *value;
        const char *name;

        json_object_foreach (stored, name, value)
                if (!json_equal(value, json_object_get(recording_stored(recording), name)))
                        (void)json_object_del(json_object_get(recording, "shell"), name);
        (void)json_object_del(recording, "stored");
        return stored && json_object_set(recording, "stored", stored) < 0 ? -ENOMEM : 0;
}

/* ---- replaying ---- */

void replay_deinit(Replay *replay) {
        app_draft_deinit(&replay->draft);
        compose_project_deinit(&replay->project);
}

json_t *recording_stored(const json_t *recording) {
        return json_object_get(recording, "stored");
}

static int read_file(void *recording, const char *path, Buffer *content) {
        const json_t *file = json_object_get(json_object_get(recording, "files"), path);

        if (json_is_string(file))
                return decode_base64(content, BASE64_STANDARD, json_as_slice(file));
        return json_integer_value(file) > 0 && json_integer_value(file) <= INT16_MAX ? -(int)json_integer_value(file)
                                                                                     : -ENOENT;
}

static int look(void *recording, const char *path, AppSource *ret, Error *error) {
        const json_t *found = json_object_get(json_object_get(recording, "paths"), path);

        (void)error;
        *ret = (AppSource){.kind = (AppSourceKind)json_int_up_to(found, "kind", APP_SOURCE_SPECIAL),
                           .bytes = json_flag(found, "large") ? APP_BUNDLE_BYTES + 1 : 0,
                           .entries = json_flag(found, "filled")};
        return 0;
}

static const char *supply(void *recording, Slice name) {
        return json_string_value(json_object_getn(json_object_get(recording, "supplied"), name.data, name.length));
}

static int list_environment(const json_t *recording, const json_t *stored, StringList *entries) {
        const json_t *value;
        const char *name;

        json_object_foreach (json_object_get(recording, "shell"), name, value) {
                const json_t *now = json_object_get(stored, name);

                if (now && !json_equal(now, json_object_get(recording_stored(recording), name)))
                        continue;
                if (string_list_take(entries, str_printf("%s=%s", name, json_as_text(value))) < 0)
                        return -ENOMEM;
        }
        return 0;
}

static int load(const json_t *recording, json_t *stored, const ComposeDisk *disk, ComposeProject *project,
                Error *error) {
        _cleanup_string_list_ StringList files = {0}, env_files = {0}, profiles = {0}, environment = {0};
        ComposeRequest request = {.directory = json_text(recording, "directory"),
                                  .name = json_string_value(json_object_get(recording, "name")),
                                  .stored = stored,
                                  .supply = supply,
                                  .userdata = disk->userdata};

        if (*request.directory != '/')
                return error_set(error, -EINVAL, "the record of its Compose files is damaged");
        if (list_read(json_object_get(recording, "composeFiles"), &files) < 0 ||
            list_read(json_object_get(recording, "envFiles"), &env_files) < 0 ||
            list_read(json_object_get(recording, "profiles"), &profiles) < 0 ||
            list_environment(recording, stored, &environment) < 0)
                return -ENOMEM;
        request.files = files;
        request.env_files = env_files;
        request.profiles = profiles;
        request.environment = environment.items;
        return compose_load(&request, disk, project, error);
}

/* Where the services run does not matter here, so the draft gets the rules of placement that refuse the least. */
int recording_replay(const json_t *recording, json_t *stored, Replay *replay, Error *error) {
        const ComposeDisk disk = {.read = read_file, .userdata = (void *)(uintptr_t)recording};
        _cleanup_string_list_ StringList services = {0};
        const AppInput input = {.project = &replay->project,
                                .disk = &disk,
                                .look = look,
                                .home = json_string_value(json_object_get(recording, "home")),
                                .known.old_placement = &services};
        const int r = load(recording, stored, &disk, &replay->project, error);
        const json_t *model;
        const char *name;

        if (r < 0)
                return r;
        json_object_foreach (json_object_get(replay->project.model, "services"), name, model)
                if (string_list_add(&services, name) < 0)
                        return -ENOMEM;
        return app_draft(&input, &replay->draft, error);
}
