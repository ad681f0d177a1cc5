/*
 * Examines a restored archive of images without loading it. An engine would skip the layers that it has, and so prove
 * nothing. Each blob is named after its digest, and the snapshot after the tags that the applications needed.
 */
#include <fcntl.h>
#include <openssl/evp.h>

#include "app/model/names.h"
#include "base/encode.h"
#include "base/json.h"
#include "base/text.h"
#include "data/offsite/offsite.h"
#include "os/libarchive.h"

#define BLOBS "blobs/sha256/"

enum { BLOCK_SIZE = 65536, MANIFEST_MAX = 16 << 20 };

/* Appends the digest of the present entry to `hex`, and its content to `text` unless that is NULL. */
static int read_entry(const Restic *restic, struct archive *archive, Buffer *hex, Buffer *text, Error *error) {
        unsigned char digest[EVP_MAX_MD_SIZE];
        EVP_MD_CTX *hash = EVP_MD_CTX_new();
        bool works = hash && EVP_DigestInit(hash, EVP_sha256()) == 1;
        int status = ARCHIVE_OK;
        const void *block;
        la_int64_t offset;
        unsigned length;
        size_t size;

        while (works && (status = libarchive.read_data_block(archive, &block, &size, &offset)) == ARCHIVE_OK)
                works = EVP_DigestUpdate(hash, block, size) == 1 && (!text || buffer_append(text, block, size) == 0);
        works = works && EVP_DigestFinal(hash, digest, &length) == 1;
        EVP_MD_CTX_free(hash);
        if (!works)
                return -ENOMEM;
        if (status != ARCHIVE_EOF)
                return error_set(error, OFFSITE_DAMAGED, "the archive cannot be read: %s",
                                 libarchive.error_string(archive) ?: "");
        restic->tick(restic->userdata);
        return restic->must_stop() ? -ECANCELED : encode_hex(hex, digest, length);
}

static int read_archive(const Restic *restic, struct archive *archive, int fd, StringList *blobs, Buffer *manifest,
                        Error *error) {
        struct archive_entry *entry;
        int status = libarchive.read_support_format_tar(archive) ?: libarchive.read_open_fd(archive, fd, BLOCK_SIZE);

        while (status == ARCHIVE_OK && (status = libarchive.read_next_header(archive, &entry)) == ARCHIVE_OK) {
                const char *name = libarchive.entry_pathname(entry) ?: "";
                _cleanup_buffer_ Buffer hex = BUFFER_INIT;
                const int r =
                        read_entry(restic, archive, &hex, str_equals(name, "manifest.json") ? manifest : NULL, error);

                if (r < 0)
                        return r;
                if (!str_starts_with(name, BLOBS))
                        continue;
                if (!str_equals(name + strlen(BLOBS), text_of(&hex)))
                        return error_set(error, OFFSITE_DAMAGED, "%s has the digest %s", name, text_of(&hex));
                if (string_list_add(blobs, name) < 0)
                        return -ENOMEM;
        }
        if (status != ARCHIVE_EOF)
                return error_set(error, OFFSITE_DAMAGED, "the archive cannot be read: %s",
                                 libarchive.error_string(archive) ?: "");
        return 0;
}

static int check_manifest(const json_t *manifest, const StringList *blobs, const char *wanted, Error *error) {
        _cleanup_string_list_ StringList tags = {0};
        char digest[APP_DIGEST_TEXT];
        const json_t *image, *item;
        size_t i, k;

        json_array_foreach (manifest, i, image) {
                bool is_whole = string_list_contains(blobs, json_text(image, "Config"));

                json_array_foreach (json_object_get(image, "Layers"), k, item)
                        is_whole &= string_list_contains(blobs, json_as_text(item));
                if (!is_whole)
                        return error_set(error, OFFSITE_DAMAGED, "the archive lacks a part of %s",
                                         json_item(json_object_get(image, "RepoTags"), 0));
                json_array_foreach (json_object_get(image, "RepoTags"), k, item)
                        if (string_list_add(&tags, json_as_text(item)) < 0)
                                return -ENOMEM;
        }
        if (offsite_digest_images(&tags, digest) < 0)
                return -ENOMEM;
        if (!str_equals(digest, wanted))
                return error_set(error, OFFSITE_DAMAGED, "the archive has other images than the backup needs");
        return 0;
}

int offsite_examine_images(const Restic *restic, const char *path, const char *digest, Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT_LIMIT(MANIFEST_MAX);
        _cleanup_close_ int fd = open(path, O_RDONLY | O_CLOEXEC);
        _cleanup_string_list_ StringList blobs = {0};
        json_auto_t *manifest = NULL;
        struct archive *archive;
        int r;

        if (fd < 0)
                return errno == ENOENT ? error_set(error, OFFSITE_DAMAGED, "it lacks " OFFSITE_IMAGES_FILE)
                                       : error_set_errno(error, -errno, "cannot read %s", path);
        r = libarchive_load(error);
        if (r < 0)
                return r;
        archive = libarchive.read_new();
        if (!archive)
                return -ENOMEM;
        r = read_archive(restic, archive, fd, &blobs, &text, error);
        (void)libarchive.read_free(archive);
        if (r < 0)
                return r;
        manifest = json_loads(text_of(&text), 0, NULL);
        return check_manifest(manifest, &blobs, digest, error);
}
