/* The rules for the owner and mode of each entry; see owners.h. app/runner/rights.h has those for the files in a volume. */
#include "app/draft/owners.h"

#include <errno.h>
#include <sys/stat.h>

#include "app/model/names.h"
#include "base/json.h"

Owner owner_read(const json_t *pair) {
        const json_t *uid = json_array_get(pair, 0), *gid = json_array_get(pair, 1);

        if (!json_is_integer(uid) || !json_is_integer(gid))
                return OWNER_UNKNOWN;
        return (Owner){json_integer_value(uid), json_integer_value(gid)};
}

json_t *owner_write(Owner owner) {
        return json_pack("[I, I]", (json_int_t)owner.uid, (json_int_t)owner.gid);
}

static Owner owner_of(const json_t *entry) {
        return (Owner){json_int(entry, "uid"), json_int(entry, "gid")};
}

static json_int_t open_mode(const json_t *entry) {
        return json_flag(entry, "directory") || (json_int(entry, "mode") & S_IXUSR) ? 0755 : 0644;
}

/* What every user may read belongs to root, unless the container writes to it. So its owner never restarts a service. */
static bool is_public(const json_t *entry, const json_t *file) {
        return !json_flag(file, "keepsOwner") && (json_int(entry, "mode") & open_mode(entry)) == open_mode(entry);
}

/* One entry whose owner matters. */
typedef struct Subject {
        const json_t *entry, *file;
        const json_t *running; /* NULL: it is new */
        const json_t *folder;  /* the settled entry above it; NULL: it is the top of its mount */
        bool is_data;
} Subject;

/* A file that was public had no owner of its own. In a volume, app/runner/seed.c has the last word. */
static Owner find_missing_owner(const OwnersCase *found, const Subject *subject) {
        const bool has_user = found->user.uid >= 0;
        const Owner folder = owner_of(subject->folder), running = owner_of(subject->running);

        if (subject->running && !(running.uid == 0 && is_public(subject->running, subject->file)))
                return has_user && !subject->is_data && running.uid == found->given.uid ? found->user : running;
        if (subject->folder && (subject->is_data || folder.uid != 0))
                return folder;
        return has_user ? found->user : folder;
}

/* What the service's user was given stays with it. The checkout's own user would take its secrets away. */
static Owner find_checkout_owner(const OwnersCase *found, const Subject *subject) {
        const Owner running = owner_of(subject->running);
        const bool yields = found->source == OWNERS_YIELDING;
        Owner owner = owner_of(subject->entry);

        if (!subject->running || !(yields || (running.uid > 0 && running.uid == found->given.uid)))
                return owner;
        if (owner.uid == found->checkout.uid)
                owner.uid = running.uid;
        if (owner.gid == found->checkout.gid && (yields || running.gid == found->given.gid))
                owner.gid = running.gid;
        return owner;
}

static json_t *settle_rights(const OwnersCase *found, const Subject *subject, OwnersOutcome *outcome) {
        const Owner owner =
                found->source == OWNERS_NONE ? find_missing_owner(found, subject) : find_checkout_owner(found, subject);
        const json_int_t own = json_int(subject->entry, "mode"), running = json_int(subject->running, "mode");
        const json_int_t mode =
                found->source != OWNERS_OWN && subject->running && app_modes_are_alike(own, running) ? running : own;
        const bool is_of_user = owner.uid > 0 && owner.uid == found->given.uid;

        outcome->has_owners = true;
        outcome->has_yielded |= found->source == OWNERS_YIELDING && !is_of_user &&
                                (owner.uid != json_int(subject->entry, "uid") || (own & ~mode));
        return json_pack("{s:I, s:I, s:I}", "mode", mode, "uid", (json_int_t)owner.uid, "gid", (json_int_t)owner.gid);
}

/* A secret's own settings count above all. */
static int settle_entry(const OwnersCase *found, const Subject *subject, json_t *entry, OwnersOutcome *outcome) {
        static const char *const keys[] = {"mode", "uid", "gid"};
        int r = 0;

        if (json_object_get(entry, "link"))
                return 0;
        if (is_public(entry, subject->file))
                r = json_object_update_new(entry,
                                           json_pack("{s:I, s:i, s:i}", "mode", open_mode(entry), "uid", 0, "gid", 0));
        else if (!json_object_get(subject->file, "text"))
                r = json_object_update_new(entry, settle_rights(found, subject, outcome));
        for (size_t i = 0; r == 0 && !subject->folder && i < ARRAY_SIZE(keys); i++)
                if (json_object_get(subject->file, keys[i]))
                        r = json_object_set(entry, keys[i], json_object_get(subject->file, keys[i]));
        return r < 0 ? -ENOMEM : 0;
}

/* Path → entry, without the links, which have no owners. NULL without memory. */
static json_t *index_entries(const json_t *entries) {
        json_auto_t *index = json_object();
        json_t *entry;
        size_t i;

        json_array_foreach (entries, i, entry)
                if (!json_object_get(entry, "link") && json_object_set(index, json_text(entry, "path"), entry) < 0)
                        return NULL;
        return take_ptr(index);
}

int owners_settle(const OwnersCase *found, OwnersOutcome *ret) {
        json_auto_t *running = index_entries(found->running), *settled = json_object(), *entries = json_array();
        OwnersOutcome outcome = {0};
        Subject subject = {0};
        size_t i, next = 0;
        json_t *source;

        if (!running || !settled || !entries)
                return -ENOMEM;
        json_array_foreach (found->entries, i, source) {
                const char *path = json_text(source, "path"), *slash = strrchr(path, '/');
                json_t *entry = json_copy(source);

                if (str_equals(path, json_text(json_array_get(found->files, next), "path")))
                        subject = (Subject){.file = json_array_get(found->files, next++),
                                            .is_data = json_find(found->seeds, "from", path)};
                else
                        subject.folder = json_object_getn(settled, path, slash ? (size_t)(slash - path) : 0);
                subject.entry = source;
                subject.running = json_object_get(running, path);
                if (json_array_append_new(entries, entry) < 0 || json_object_set(settled, path, entry) < 0 ||
                    settle_entry(found, &subject, entry, &outcome) < 0)
                        return -ENOMEM;
        }
        outcome.entries = take_ptr(entries);
        *ret = outcome;
        return 0;
}

/* Releases before 0.5.0 made no notes, and named an upload by its content alone. */
const char *owners_find_upload(const json_t *running, const json_t *upload, OwnersSource source) {
        const char *to = json_text(upload, "to"), *chosen = json_text(upload, "chosen");
        const char *name = json_text(json_find(json_object_get(running, "seeds"), "to", to), "incoming");
        const json_t *note = json_object_get(json_object_get(running, "uploads"), to);

        if (!*name)
                return NULL;
        if (!note)
                return str_equals(name, json_text(upload, "byContent")) ? name : NULL;
        if (source == OWNERS_OWN)
                return str_equals(name, json_text(upload, "byRights")) ? name : NULL;
        if (source == OWNERS_YIELDING && *chosen && !str_equals(chosen, json_text(note, "chosen")))
                return NULL;
        return str_equals(json_text(note, "byModes"), json_text(upload, "byModes")) ? name : NULL;
}
