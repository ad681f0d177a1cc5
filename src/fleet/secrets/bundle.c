/* Converts between the two forms of a bundle, and checks that no entry leads out of its directory. */
#include "fleet/secrets/bundle.h"

#include <errno.h>
#include <jansson.h>
#include <limits.h>

#include "base/encode.h"
#include "base/json-write.h"
#include "base/wire.h"

enum { FORMAT = 1, MODE_MAX = 07777, MODE_FILE = 0644, MODE_DIRECTORY = 0755, SHOWN_MAX = 200 };

void bundle_deinit(Bundle *bundle) {
        free(bundle->entries);
        *bundle = (Bundle){0};
}

bool bundle_word_is_valid(Slice word) {
        static const char allowed[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_.-";

        for (size_t i = 0; i < word.length; i++)
                if (!memchr(allowed, word.data[i], sizeof(allowed) - 1))
                        return false;
        return word.length > 0 && word.length <= BUNDLE_NAME_MAX;
}

/* ---- checking ---- */

static int refuse(const BundleEntry *entry, const char *why, Error *error) {
        return error_set(error, -EINVAL, "the entry \"%.*s\" %s", (int)min_of(entry->path.length, (size_t)SHOWN_MAX),
                         entry->path.data, why);
}

static bool is_name(Slice text, size_t max) {
        return text.length > 0 && text.length <= max && !memchr(text.data, '\0', text.length) && utf8_is_valid(text);
}

static int check_entry(const BundleEntry *entry, Error *error) {
        Slice rest = entry->path, part;

        if (!is_name(entry->path, BUNDLE_PATH_MAX))
                return refuse(entry, "needs a path of 1 to 2,048 bytes of UTF-8", error);
        while (slice_split(&rest, '/', &part))
                if (!is_name(part, NAME_MAX) || slice_equals(part, slice_from(".")) ||
                    slice_equals(part, slice_from("..")))
                        return refuse(entry,
                                      "needs a relative path, whose parts have 1 to 255 bytes and are not . or ..",
                                      error);
        if (entry->kind == ENTRY_LINK && !is_name(entry->data, PATH_MAX - 1))
                return refuse(entry, "needs a link target of 1 to 4,095 bytes of UTF-8", error);
        if (entry->mode > MODE_MAX || entry->uid == UINT32_MAX || entry->gid == UINT32_MAX)
                return refuse(entry, "has a mode, uid or gid that is out of range", error);
        return 0;
}

/* A slash sorts before all other bytes, so that what lies below a path follows it directly. */
static int compare_entries(const void *left, const void *right) {
        const Slice a = ((const BundleEntry *)left)->path, b = ((const BundleEntry *)right)->path;

        for (size_t i = 0; i < min_of(a.length, b.length); i++)
                if (a.data[i] != b.data[i])
                        return a.data[i] == '/' ? -1 : b.data[i] == '/' ? 1 : (uint8_t)a.data[i] - (uint8_t)b.data[i];
        return (a.length > b.length) - (a.length < b.length);
}

static int check_order(const BundleEntry *before, const BundleEntry *entry, Error *error) {
        const size_t length = before->path.length;

        if (compare_entries(before, entry) >= 0)
                return refuse(entry, "is there twice", error);
        if (before->kind != ENTRY_DIRECTORY && entry->path.length > length && entry->path.data[length] == '/' &&
            memcmp(entry->path.data, before->path.data, length) == 0)
                return refuse(entry, "lies below a file or a link", error);
        return 0;
}

static int check_bundle(Bundle *bundle, Error *error) {
        size_t names = 0;

        for (size_t i = 0; i < bundle->count; i++) {
                const BundleEntry *entry = &bundle->entries[i];
                const int r = check_entry(entry, error) ?: i > 0 ? check_order(entry - 1, entry, error) : 0;

                if (r < 0)
                        return r;
                names += entry->path.length;
                *(entry->kind == ENTRY_FILE ? &bundle->bytes : &names) += entry->data.length;
        }
        if (names > BUNDLE_NAME_BYTES_MAX)
                return error_set(error, -EFBIG, "the paths of a bundle have at most 2 MiB together");
        return bundle->bytes > BUNDLE_BYTES_MAX ? error_set(error, -EFBIG, BUNDLE_LIMITS_TEXT) : 0;
}

static int make_room(Bundle *bundle, uint64_t format, uint64_t count, Error *error) {
        bundle->count = min_of(count, (uint64_t)BUNDLE_ENTRIES_MAX);
        bundle->entries = calloc(bundle->count + 1, sizeof(*bundle->entries));
        if (!bundle->entries)
                return -ENOMEM;
        if (format != FORMAT)
                return error_set(error, -ENOTSUP, "the bundle has format %llu, and this release knows only format %d",
                                 (unsigned long long)format, FORMAT);
        return count > BUNDLE_ENTRIES_MAX ? error_set(error, -EFBIG, BUNDLE_LIMITS_TEXT) : 0;
}

/* ---- from JSON ---- */

/* `contents` has room for all files, so that it does not move. */
static int read_json_entry(json_t *object, Buffer *contents, BundleEntry *entry, Error *error) {
        const char *path, *link = NULL, *data = NULL;
        json_int_t mode = MODE_FILE, uid = 0, gid = 0;
        const size_t start = buffer_length(contents);
        int is_directory = 0;
        json_error_t fault;

        if (json_unpack_ex(object, &fault, JSON_STRICT, "{ss,s?s,s?s,s?b,s?I,s?I,s?I}", "path", &path, "link", &link,
                           "data", &data, "directory", &is_directory, "mode", &mode, "uid", &uid, "gid", &gid) < 0)
                return error_set(error, -EINVAL, "an entry of \"files\" is malformed: %s", fault.text);
        *entry = (BundleEntry){.path = slice_from(path), .data = slice_from(link ?: "")};
        if (!!link + !!data + is_directory != 1)
                return refuse(entry, "needs exactly one of \"data\", \"link\" and \"directory\"", error);
        if ((uint64_t)(mode | uid | gid) > UINT32_MAX)
                return refuse(entry, "has a mode, uid or gid that is out of range", error);
        entry->kind = link ? ENTRY_LINK : data ? ENTRY_FILE : ENTRY_DIRECTORY;
        if (link)
                return 0;
        entry->mode = is_directory && !json_object_get(object, "mode") ? MODE_DIRECTORY : (uint32_t)mode;
        entry->uid = (uint32_t)uid;
        entry->gid = (uint32_t)gid;
        if (data && decode_base64(contents, BASE64_STANDARD, slice_from(data)) < 0)
                return refuse(entry, "has \"data\" that is not base64", error);
        entry->data = (Slice){buffer_data(contents) + start, buffer_length(contents) - start};
        return 0;
}

static int write_packed(const Bundle *bundle, Buffer *to) {
        wire_put_u8(to, FORMAT);
        wire_put_u32(to, (uint32_t)bundle->count);
        for (const BundleEntry *entry = bundle->entries; entry < bundle->entries + bundle->count; entry++) {
                wire_put_u8(to, (uint8_t)entry->kind);
                wire_put_u32(to, entry->mode);
                wire_put_u32(to, entry->uid);
                wire_put_u32(to, entry->gid);
                wire_put_bytes(to, entry->path);
                wire_put_bytes(to, entry->data);
        }
        return buffer_failed(to);
}

int bundle_pack(Slice json, Buffer *to, Error *error) {
        json_error_t fault;
        json_auto_t *all = json_loadb(json.data ?: "", json.length, JSON_REJECT_DUPLICATES, &fault);
        json_t *files = json_object_get(all, "files"), *format = json_object_get(all, "format");
        _cleanup_buffer_ Buffer contents = BUFFER_INIT;
        _cleanup_bundle_ Bundle bundle = {0};
        int r;

        if (!all)
                return error_set(error, -EINVAL, "the bundle is not JSON (at byte %d)", fault.position);
        r = make_room(&bundle, json_is_integer(format) ? (uint64_t)json_integer_value(format) : FORMAT,
                      json_array_size(files), error);
        if (r < 0)
                return r;
        if (!json_is_integer(format) || !json_is_array(files) || json_object_size(all) != 2)
                return error_set(error, -EINVAL, "a bundle is an object with \"format\": 1 and the array \"files\"");
        if (!buffer_reserve(&contents, json.length))
                return -ENOMEM;
        for (size_t i = 0; i < bundle.count; i++) {
                r = read_json_entry(json_array_get(files, i), &contents, &bundle.entries[i], error);
                if (r < 0)
                        return r;
        }
        qsort(bundle.entries, bundle.count, sizeof(*bundle.entries), compare_entries);
        return check_bundle(&bundle, error) ?: write_packed(&bundle, to);
}

/* ---- from the packed form ---- */

int bundle_read(Slice packed, Bundle *bundle, Error *error) {
        WireReader wire = wire_reader(packed);
        const uint8_t format = wire_get_u8(&wire);
        const int r = make_room(bundle, format, wire_get_u32(&wire), error);

        if (r < 0)
                return r;
        for (BundleEntry *entry = bundle->entries; entry < bundle->entries + bundle->count; entry++) {
                const uint8_t kind = wire_get_u8(&wire);

                entry->kind = (EntryKind)min_of(kind, (uint8_t)ENTRY_LINK);
                entry->mode = wire_get_u32(&wire);
                entry->uid = wire_get_u32(&wire);
                entry->gid = wire_get_u32(&wire);
                entry->path = wire_get_bytes(&wire, BUNDLE_PATH_MAX);
                entry->data = wire_get_bytes(&wire, kind == ENTRY_DIRECTORY ? 0 : BUNDLE_BYTES_MAX);
                wire.failed |= kind > ENTRY_LINK;
        }
        return wire_at_end(&wire) ? check_bundle(bundle, error) : error_set(error, -EBADMSG, "the bundle is damaged");
}

static int write_json_entry(const BundleEntry *entry, JsonWriter *json) {
        _cleanup_buffer_ Buffer data = BUFFER_INIT;

        json_begin_object(json);
        json_field_slice(json, "path", entry->path);
        if (entry->kind == ENTRY_LINK) {
                json_field_slice(json, "link", entry->data);
                json_end_object(json);
                return 0;
        }
        json_field_u64(json, "mode", entry->mode);
        json_field_u64(json, "uid", entry->uid);
        json_field_u64(json, "gid", entry->gid);
        if (encode_base64(&data, BASE64_STANDARD, entry->data.data, entry->data.length) < 0)
                return -ENOMEM;
        if (entry->kind == ENTRY_FILE)
                json_field_slice(json, "data", buffer_text(&data));
        else
                json_field_bool(json, "directory", true);
        json_end_object(json);
        return 0;
}

int bundle_write_json(Slice packed, Buffer *to, Error *error) {
        _cleanup_bundle_ Bundle bundle = {0};
        JsonWriter json = json_writer(to);
        const int r = bundle_read(packed, &bundle, error);

        if (r < 0)
                return r;
        json_begin_object(&json);
        json_field_u64(&json, "format", FORMAT);
        json_field_array(&json, "files");
        for (size_t i = 0; i < bundle.count; i++)
                if (write_json_entry(&bundle.entries[i], &json) < 0)
                        return -ENOMEM;
        json_end_array(&json);
        json_end_object(&json);
        return buffer_failed(to);
}
