/* A list of machines' IDs and names, and the search for IDs in sentences. */
#include "base/machine-names.h"

#include <errno.h>
#include <stdio.h>

#include "base/buffer.h"

#define NAME_CHARACTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"

enum { SHORT_ID_LENGTH = 8 };

void machine_names_deinit(MachineNames *names) {
        string_list_deinit(&names->ids);
        string_list_deinit(&names->names);
}

int machine_names_add(MachineNames *names, const char *id, const char *host_name) {
        const size_t length = strspn(host_name, NAME_CHARACTERS);

        if (!*id || length == 0 || length >= MACHINE_LABEL_MAX || (host_name[length] && host_name[length] != '.') ||
            string_list_contains(&names->ids, id))
                return 0;
        if (string_list_add_slice(&names->names, (Slice){host_name, length}) < 0)
                return -ENOMEM;
        if (string_list_add(&names->ids, id) >= 0)
                return 0;
        free(take_ptr(names->names.items[names->names.length - 1]));
        names->names.length--;
        return -ENOMEM;
}

const char *machine_names_find_id(const MachineNames *names, const char *name) {
        const char *found = NULL;

        for (size_t i = 0; i < names->ids.length; i++) {
                if (!str_equals(names->names.items[i], name))
                        continue;
                if (found)
                        return NULL;
                found = names->ids.items[i];
        }
        return found;
}

const char *machine_names_find(const MachineNames *names, const char *id) {
        for (size_t i = 0; i < names->ids.length; i++)
                if (str_equals(names->ids.items[i], id))
                        return machine_names_find_id(names, names->names.items[i]) ? names->names.items[i] : NULL;
        return NULL;
}

MachineLabel machine_names_label(const MachineNames *names, const char *id) {
        const char *name = machine_names_find(names, id);
        MachineLabel label;

        if (name)
                (void)snprintf(label.text, sizeof(label.text), "%s", name);
        else
                (void)snprintf(label.text, sizeof(label.text), "%.*s...", SHORT_ID_LENGTH, id);
        return label;
}

/* The name of the one machine that has `word` as its ID, or as the first eight digits of it. */
static const char *name_of_word(const MachineNames *names, Slice word) {
        const char *found = NULL;

        if (word.length < SHORT_ID_LENGTH)
                return NULL;
        for (size_t i = 0; i < names->ids.length; i++) {
                const char *id = names->ids.items[i];

                if (strncmp(id, word.data, word.length) != 0 || (id[word.length] && word.length != SHORT_ID_LENGTH))
                        continue;
                if (found)
                        return NULL;
                found = id;
        }
        return found ? machine_names_find(names, found) : NULL;
}

static bool ends_with(Slice text, const char *end) {
        const size_t length = strlen(end);

        return text.length >= length && memcmp(text.data + text.length - length, end, length) == 0;
}

/* An ID within a path or a unit's name is the user's text, and MachineID= takes no name. */
static bool may_be_renamed(Slice before, const char *after) {
        if (before.length > 0 && !strchr(" (", before.data[before.length - 1]))
                return false;
        if (*after == '@' || *after == '/' || (*after == '.' && strspn(after + 1, NAME_CHARACTERS) > 0))
                return false;
        return !ends_with(before, "MachineID= to ");
}

char *machine_names_apply(const MachineNames *names, const char *text) {
        _cleanup_buffer_ Buffer result = BUFFER_INIT;

        for (const char *at = text; *at;) {
                const Slice word = {at, strspn(at, NAME_CHARACTERS) ?: 1};
                const char *name = may_be_renamed((Slice){text, (size_t)(at - text)}, at + word.length)
                                           ? name_of_word(names, word)
                                           : NULL;
                char repeated[MACHINE_LABEL_MAX + sizeof(" (")];

                at += word.length;
                if (!name) {
                        (void)buffer_append(&result, word.data, word.length);
                        continue;
                }
                if (str_starts_with(at, "..."))
                        at += strlen("...");
                (void)snprintf(repeated, sizeof(repeated), "%s (", name);
                if (*at == ')' &&
                    ends_with((Slice){text, (size_t)(word.data - text)}, repeated)) { /* "m1 (2c1f9a40)" becomes "m1" */
                        buffer_truncate(&result, buffer_length(&result) - strlen(" ("));
                        at++;
                } else {
                        (void)buffer_append_string(&result, name);
                }
        }
        return buffer_steal_string(&result, NULL);
}
