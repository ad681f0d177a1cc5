/* An edition is only in memory. app/compose/shipped.c gives its files their paths. */
#include "app/draft/shipped.h"

#include <errno.h>

#include "base/json.h"
#include "base/path.h"

#define PREFIX "/" COMPOSE_SHIPPED
#define FILE_OPTION "--file="

const char *shipped_path_inside(const Edition *edition, const char *path) {
        if (!str_starts_with(path, PREFIX) || !path_is_within(path + strlen(PREFIX), edition->name))
                return NULL;
        path += strlen(PREFIX) + strlen(edition->name);
        return path + (*path == '/');
}

int shipped_read(const Edition *edition, const char *inside, Buffer *content) {
        const EditionEntry *entry = edition_find(edition, inside);

        if (!entry)
                return -ENOENT;
        if (entry->kind == EDITION_FOLDER)
                return -EISDIR;
        return buffer_append(content, buffer_text(&entry->content).data, buffer_length(&entry->content));
}

AppSource shipped_look(const Edition *edition, const char *inside) {
        const EditionEntry *top = edition_find(edition, inside);
        AppSource source = {.kind = APP_SOURCE_MISSING};

        if (!top)
                return source;
        source.kind = top->kind == EDITION_FOLDER ? APP_SOURCE_FOLDER : APP_SOURCE_FILE;
        edition_foreach (edition, entry) {
                if (!edition_entry_below(entry, inside))
                        continue;
                source.entries += entry != top;
                source.bytes += buffer_length(&entry->content);
        }
        return source;
}

/* ---- builds ---- */

const char *app_build_context(const json_t *wanted) {
        const json_t *arguments = json_object_get(wanted, "arguments");

        return json_item(arguments, json_array_size(arguments) - 1);
}

const char *shipped_context(const Edition *edition, const json_t *wanted) {
        return shipped_path_inside(edition, app_build_context(wanted));
}

static bool reaches_outside(const Edition *edition, const char *argument) {
        if (str_starts_with(argument, FILE_OPTION))
                return !shipped_path_inside(edition, argument + strlen(FILE_OPTION));
        return str_starts_with(argument, "--secret=") || str_starts_with(argument, "--tag=") ||
               str_equals(argument, "--pull=true") || str_equals(argument, "--no-cache=true");
}

static bool has_text(Slice text, Slice part) {
        return memmem(text.data, text.length, part.data, part.length);
}

/* An image has several spellings, so only the last word of its repository is looked for. In case of doubt, it is used. */
static bool may_use_image(const Edition *edition, const json_t *arguments, const char *image) {
        const Slice word = {path_base_name(image), strcspn(path_base_name(image), ":@")};

        if (word.length == 0)
                return false;
        for (size_t i = 0; i + 1 < json_array_size(arguments); i++)
                if (has_text(slice_from(json_item(arguments, i)), word))
                        return true;
        edition_foreach (edition, entry) {
                Slice rest = buffer_text(&entry->content), line;

                while (strcasestr(entry->path, "dockerfile") && rest.length > 0 && slice_split(&rest, '\n', &line))
                        if (has_text(line, word) &&
                            (has_text(line, slice_from("FROM ")) || has_text(line, slice_from("from=")) ||
                             has_text(line, slice_from("ARG "))))
                                return true;
        }
        return false;
}

static bool may_use_other_build(const Edition *edition, const json_t *arguments, json_t *work) {
        const json_t *other;
        const char *name;

        json_object_foreach (work, name, other) {
                const json_t *model = json_object_get(other, "model"), *build = json_object_get(model, "build");
                const json_t *tags = json_object_get(build, "tags");

                if (build && may_use_image(edition, arguments, json_text(model, "image")))
                        return true;
                for (size_t i = 0; i < json_array_size(tags); i++)
                        if (may_use_image(edition, arguments, json_item(tags, i)))
                                return true;
        }
        return false;
}

bool shipped_build_is_closed(const Edition *edition, const json_t *wanted, json_t *work) {
        const json_t *arguments = json_object_get(wanted, "arguments");

        if (!shipped_context(edition, wanted) || *json_text(wanted, "name") || json_object_get(wanted, "text"))
                return false;
        for (size_t i = 0; i < json_array_size(arguments); i++)
                if (reaches_outside(edition, json_item(arguments, i)))
                        return false;
        return !may_use_other_build(edition, arguments, work);
}

/* The order of the options is that of the Compose file, and means nothing. */
int shipped_digest_build(const Edition *edition, const json_t *wanted, char ret[static APP_DIGEST_TEXT]) {
        _cleanup_string_list_ StringList arguments = {0};
        json_auto_t *all = NULL;

        if (list_read(json_object_get(wanted, "arguments"), &arguments) < 0)
                return -ENOMEM;
        string_list_sort(&arguments);
        all = json_pack("[o, o, s]", edition_write(edition), json_from_list(&arguments), json_text(wanted, "platform"));
        return all ? app_digest_json(all, ret) : -ENOMEM;
}
