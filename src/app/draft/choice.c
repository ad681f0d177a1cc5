/*
 * Compose's name alone is not enough. "deploy --name" may have given the project another one, and the application with
 * the folder's name may be that of a stranger whose folder is called "docker", too.
 */
#include "app/draft/choice.h"

#include <errno.h>

#include "base/text.h"

typedef enum Kinship { KIN_NONE, KIN_PERHAPS, KIN_SURELY } Kinship;

static Kinship judge(const FolderFacts *folder, const char *name, const Head *head) {
        const Origin *stored = &head->options.origin;
        const OriginMatch match = origin_compare(stored, folder->origin);

        if (head->is_removed)
                return KIN_NONE;
        if (stored->folder && match != ORIGIN_OTHER_PROJECT &&
            (str_equals(stored->folder, folder->origin->folder) || str_equals(stored->folder, folder->here)))
                return KIN_SURELY;
        if (!str_equals(name, folder->name))
                return stored->folder && str_equals(stored->folder, folder->here) ? KIN_PERHAPS : KIN_NONE;
        if (folder->is_named || (stored->folder && match == ORIGIN_SAME))
                return KIN_SURELY;
        return match == ORIGIN_OTHER_PROJECT ? KIN_NONE : KIN_PERHAPS;
}

int app_choose_by_folder(const FolderFacts *folder, const StringList *names, const Head *heads, bool changes,
                         const char **ret, Error *error) {
        _cleanup_buffer_ Buffer all = BUFFER_INIT;
        Kinship kinship = KIN_NONE;
        const char *best = NULL;
        size_t count = 0;

        for (size_t i = 0; i < names->length; i++) {
                const Kinship own = judge(folder, names->items[i], &heads[i]);

                if (own == KIN_NONE)
                        continue;
                count++;
                text_list(&all, names->items[i]);
                if (own > kinship || (own == kinship && str_equals(names->items[i], folder->name))) {
                        kinship = own;
                        best = names->items[i];
                }
        }
        if (!best)
                return error_set(error, -ENOENT,
                                 "this folder's project is not deployed; \"faering app list\" shows all applications");
        if (count > 1 && (changes || !str_equals(best, folder->name)))
                return error_set(error, -ENOTUNIQ, "this folder may mean several applications: %s. Name one of them",
                                 text_of(&all));
        if (changes && kinship != KIN_SURELY)
                return error_set(error, -ENOTUNIQ,
                                 "%s is not known to come from this project. If you mean that application, name it",
                                 best);
        *ret = best;
        return 0;
}
