/* Memory grows by eight bytes a file, and by the paths of those that have changed. */
#include "data/copier/scan.h"

#include <errno.h>
#include <fts.h>

#include "base/siphash.h"

void scan_deinit(Scan *scan) {
        index_deinit(&scan->settled);
        buffer_deinit(&scan->changed);
        json_decref(scan->sizes);
        json_decref(scan->counts);
        free(scan->latest);
        *scan = (Scan){0};
}

static uint64_t digest_of(const char *path, const struct stat *file) {
        const uint64_t facts[] = {siphash24(path, strlen(path), (SipKey){0}), file->st_ino, (uint64_t)file->st_size,
                                  (uint64_t)file->st_ctim.tv_sec, (uint64_t)file->st_ctim.tv_nsec};

        return siphash24(facts, sizeof(facts), (SipKey){0});
}

static int check_mappings(const ScanSpec *spec, const Root *root, const char *below, const struct stat *file,
                          Error *error) {
        if (!spec->still || !spec->busy || !index_has(&spec->busy->mapped, file->st_ino))
                return 0;
        for (size_t i = 0; i < spec->busy->n_mappings; i++) {
                const Mapping *mapping = &spec->busy->mappings[i];

                if (mapping_is_of(mapping, file) && !(spec->pause && pause_covers(spec->pause, mapping->pid)))
                        return error_set(error, -EBUSY,
                                         "process %d can write to %s%s, and is neither a unit nor a container of that "
                                         "volume",
                                         (int)mapping->pid, root->name, below);
        }
        return 0;
}

static int take_entry(const ScanSpec *spec, const Root *root, const FTSENT *entry, Scan *scan, Error *error) {
        const struct stat *file = entry->fts_statp;
        const char *path = entry->fts_path + strlen(spec->folder) + 1, *below = path + strlen(root->key);
        const WallUsec changed = ctime_of(file);
        const uint64_t digest = digest_of(path, file);
        const uint64_t bytes =
                (uint64_t)file->st_blocks * 512 / (spec->shared ? 1 : max_of(file->st_nlink, (nlink_t)1));

        scan->entries++;
        scan->fingerprint += digest;
        scan->has_links |= !S_ISDIR(file->st_mode) && file->st_nlink > 1;
        if (changed > scan->latest_at) {
                free(scan->latest);
                scan->latest = str_printf("%s%s", root->name, below);
                scan->latest_at = changed;
        }
        if (!S_ISREG(file->st_mode))
                return 0;
        scan->files++;
        scan->bytes += bytes;
        if (spec->busy && busy_is_settled(spec->busy, file) && index_add(&scan->settled, digest) < 0)
                return job_out_of_memory(error);
        if (spec->known && !index_has(spec->known, digest)) {
                scan->changed_bytes += bytes;
                if (buffer_append(&scan->changed, path, strlen(path) + 1) < 0)
                        return job_out_of_memory(error);
        }
        return check_mappings(spec, root, below, file, error);
}

static int visit_entry(const ScanSpec *spec, const Root *root, const FTSENT *entry, Scan *scan, Error *error) {
        const size_t listed = buffer_length(&scan->changed);
        ScanEntry seen = {.root = root,
                          .path = entry->fts_path,
                          .name = entry->fts_path + strlen(spec->folder) + 1,
                          .status = entry->fts_statp,
                          .is_left = entry->fts_info == FTS_DP};
        const int r = seen.is_left ? 0 : take_entry(spec, root, entry, scan, error);

        if (r < 0 || !spec->visit)
                return r;
        seen.is_top = entry->fts_level == FTS_ROOTLEVEL || entry->fts_parent->fts_statp->st_dev != seen.status->st_dev;
        seen.has_changed = buffer_length(&scan->changed) > listed;
        return spec->visit(spec->userdata, &seen, error);
}

/* What vanishes or is replaced meanwhile is for the next pass. */
static int scan_root(const ScanSpec *spec, const Root *root, Scan *scan, Error *error) {
        _cleanup_free_ char *top = str_printf("%s/%s", spec->folder, root->key);
        FTS *tree = top ? fts_open((char *const[]){top, NULL}, FTS_PHYSICAL | FTS_NOCHDIR, NULL) : NULL;
        const FTSENT *entry;
        int r = 0;

        if (!tree)
                return job_out_of_memory(error);
        while (r == 0 && (entry = fts_read(tree))) {
                const bool failed =
                        entry->fts_info == FTS_NS || entry->fts_info == FTS_DNR || entry->fts_info == FTS_ERR;

                if (!failed)
                        r = visit_entry(spec, root, entry, scan, error);
                else if (entry->fts_errno != ENOENT && entry->fts_errno != ENOTDIR && entry->fts_errno != ELOOP)
                        r = error_set_errno(error, -entry->fts_errno, "cannot read %s%.300s", root->name,
                                            entry->fts_path + strlen(top));
        }
        if (r == 0 && errno != 0)
                r = error_set_errno(error, -errno, "cannot read all of volume %s", root->name);
        (void)fts_close(tree);
        return r;
}

int scan_run(const ScanSpec *spec, Scan *scan, Error *error) {
        scan->sizes = json_object();
        scan->counts = json_object();
        for (size_t i = 0; i < spec->roots->length; i++) {
                const Root *root = &spec->roots->items[i];
                const uint64_t before = scan->bytes, files = scan->files;
                int r = scan_root(spec, root, scan, error);

                if (r < 0)
                        return r;
                if (json_object_set_new(scan->sizes, root->name, json_integer((json_int_t)(scan->bytes - before))) <
                            0 ||
                    json_object_set_new(scan->counts, root->name, json_integer((json_int_t)(scan->files - files))) < 0)
                        return job_out_of_memory(error);
        }
        index_sort(&scan->settled);
        return 0;
}
