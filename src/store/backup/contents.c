#include "store/backup/contents.h"

#include <errno.h>
#include <jansson.h>

#include "base/cluster-keys.h"
#include "base/json-write.h"
#include "base/json.h"
#include "base/wire.h"
#include "store/api/guard.h"
#include "store/tree/restore.h"
#include "store/tree/snapshot.h"

/* Two PEM texts and names. */
#define HEAD_MAX ((size_t)64 << 10)

/* ---- the head ---- */

void backup_head_deinit(BackupHead *head) {
        if (head->authority_key)
                explicit_bzero(head->authority_key, strlen(head->authority_key));
        if (head->files_keys)
                explicit_bzero(head->files_keys, strlen(head->files_keys));
        free(head->files_keys);
        free(head->cluster);
        free(head->machine);
        free(head->authority);
        free(head->authority_key);
        *head = (BackupHead){0};
}

int backup_head_format(const BackupHead *head, Buffer *to) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        JsonWriter json = json_writer(&text);
        int r;

        json_begin_object(&json);
        json_field_string(&json, "cluster", head->cluster ?: "");
        json_field_string(&json, "machine", head->machine ?: "");
        json_field_string(&json, "authority", head->authority ?: "");
        json_field_string(&json, "authorityKey", head->authority_key ?: "");
        json_field_bool(&json, "withoutUsers", head->without_users);
        if (head->files_keys && *head->files_keys)
                json_field_string(&json, "filesKeys", head->files_keys);
        json_end_object(&json);
        wire_put_u32(to, (uint32_t)buffer_length(&text));
        r = buffer_append(to, buffer_data(&text), buffer_length(&text));
        if (buffer_length(&text) > 0)
                explicit_bzero(buffer_data(&text), buffer_length(&text));
        return buffer_failed(&text) ?: r;
}

static char *copy_text(const json_t *json, const char *key) {
        return strdup(json_text(json, key));
}

static int parse_head(Slice text, BackupHead *ret, Error *error) {
        json_auto_t *json = json_loadb(text.data, text.length, 0, NULL);
        BackupHead head;

        if (!json_is_object(json))
                return error_set(error, -EBADMSG, "the backup's header is malformed");
        head = (BackupHead){
                .cluster = copy_text(json, "cluster"),
                .machine = copy_text(json, "machine"),
                .authority = copy_text(json, "authority"),
                .authority_key = copy_text(json, "authorityKey"),
                .files_keys = copy_text(json, "filesKeys"),
                .without_users = json_flag(json, "withoutUsers"),
        };
        *ret = head;
        return head.cluster && head.machine && head.authority && head.authority_key && head.files_keys ? 0 : -ENOMEM;
}

/* ---- reading ---- */

struct BackupReader {
        Buffer start; /* until the head is whole */
        BackupHead head;
        bool has_head;
        SnapshotReader *tree;
};

int backup_reader_new(const TreeOptions *options, BackupReader **ret) {
        _cleanup_free_ BackupReader *reader = calloc(1, sizeof(*reader));
        int r;

        if (!reader)
                return -ENOMEM;
        r = snapshot_reader_new(options, &reader->tree);
        if (r >= 0)
                *ret = take_ptr(reader);
        return r;
}

BackupReader *backup_reader_free(BackupReader *reader) {
        if (!reader)
                return NULL;
        (void)snapshot_reader_free(reader->tree);
        backup_head_deinit(&reader->head);
        buffer_deinit(&reader->start);
        free(reader);
        return NULL;
}

int backup_reader_feed(BackupReader *reader, Slice bytes, Error *error) {
        WireReader wire;
        uint32_t length;
        int r;

        if (reader->has_head)
                return snapshot_reader_feed(reader->tree, bytes, error);
        r = buffer_append(&reader->start, bytes.data, bytes.length);
        wire = wire_reader(buffer_slice(&reader->start));
        if (r < 0 || wire.rest.length < sizeof(length))
                return r;
        length = wire_get_u32(&wire);
        if (length > HEAD_MAX)
                return error_set(error, -EBADMSG, "the backup's header is malformed");
        if (wire.rest.length < length)
                return 0;
        r = parse_head(wire_get_raw(&wire, length), &reader->head, error);
        if (r < 0)
                return r;
        reader->has_head = true;
        r = snapshot_reader_feed(reader->tree, wire.rest, error);
        explicit_bzero(buffer_data(&reader->start), buffer_length(&reader->start));
        buffer_deinit(&reader->start);
        return r;
}

int backup_reader_finish(BackupReader *reader, BackupHead *ret_head, Tree *tree, WallUsec *ret_time, Error *error) {
        int r;

        if (!reader->has_head)
                return error_set(error, -EBADMSG, "the backup's header is missing");
        r = snapshot_reader_finish(reader->tree, tree, error);
        if (r < 0)
                return r;
        *ret_time = tree->history.length > 0 ? history_at(&tree->history, 0)->time : 0;
        *ret_head = reader->head;
        reader->head = (BackupHead){0};
        return 0;
}

/* ---- for a new cluster ---- */

static int apply(Tree *tree, Command command, const char *path) {
        int r;

        command.path = slice_from(path);
        r = tree_apply(tree, &command, NULL, NULL);
        /* a user may have a key where fleet would have a directory */
        return r == TREE_KEY_NOT_FOUND || r == TREE_NOT_DIRECTORY || r == TREE_NOT_FILE ? 0 : r > 0 ? -EBADMSG : r;
}

/* What fleet keeps of machines; units, what is wanted of them, and updates under way stay. */
static int drop_machines(Tree *tree, Slice prefix, WallUsec now) {
        static const char *const names[] = {"machines", "states", "state", "schedule", "cordon",
                                            "ban",      "move",   "lease", "secrets",  "relief"};
        int r = 0;

        for (size_t i = 0; r >= 0 && i < ARRAY_SIZE(names); i++) {
                _cleanup_free_ char *path = str_printf("%.*s/%s", (int)prefix.length, prefix.data, names[i]);

                r = path ? apply(tree, (Command){.kind = COMMAND_DELETE, .dir = true, .recursive = true, .time = now},
                                 path)
                         : -ENOMEM;
        }
        return r;
}

static int note_rewind(Tree *tree, const char *prefix, const char *note, WallUsec now) {
        _cleanup_free_ char *path = str_printf("%s/" FLEET_REWOUND_KEY, prefix);

        return path ? apply(tree, (Command){.kind = COMMAND_SET, .value = slice_from(note), .time = now}, path)
                    : -ENOMEM;
}

int backup_prepare(Tree *tree, WallUsec then, WallUsec now, const char *note) {
        static const char *const own[] = {CLUSTER_MACHINE_KEYS};
        const Command closed = {.kind = COMMAND_SET, .value = slice_from(guard_mode_name(GUARD_CLOSED)), .time = now};
        Guard guard;
        int r = guard_init(&guard);

        if (r >= 0 && tree->index > UINT64_MAX / 2)
                r = -EBADMSG;
        if (r >= 0)
                r = tree_rebase(tree, tree->index + BACKUP_INDEX_STEP, then, now);
        guard_refresh(&guard, tree); /* it knows all prefixes of fleet's */
        for (size_t i = 0; r >= 0 && i < guard.keys.length; i++)
                if (!str_equals(guard.keys.items[i], TREE_KEYS "/_faering"))
                        r = drop_machines(tree, slice_from(guard.keys.items[i]), now)
                                    ?: note_rewind(tree, guard.keys.items[i], note, now);
        for (size_t i = 0; r >= 0 && i < ARRAY_SIZE(own); i++) {
                _cleanup_free_ char *path = str_printf(TREE_KEYS "%s", own[i]);

                r = path ? apply(tree, (Command){.kind = COMMAND_DELETE, .dir = true, .recursive = true, .time = now},
                                 path)
                         : -ENOMEM;
        }
        guard_deinit(&guard);
        return r < 0 ? r : apply(tree, closed, GUARD_MODE_PATH);
}
