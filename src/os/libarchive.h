#pragma once
/* libarchive for commands, few of which need it (see library.h). archive_NAME() is called as libarchive.NAME(), after
 * libarchive_load(). */
#include <archive.h>
#include <archive_entry.h>

#include "os/library.h"

/* clang-format off */
#define LIBARCHIVE_FUNCTIONS(X) \
        X(entry_clear) X(entry_copy_sourcepath) X(entry_filetype) X(entry_free) X(entry_hardlink) X(entry_new) \
        X(entry_pathname) X(entry_perm) X(entry_set_filetype) X(entry_set_gid) X(entry_set_hardlink) \
        X(entry_set_pathname) X(entry_set_perm) X(entry_set_size) X(entry_set_uid) X(entry_size) X(entry_sourcepath) \
        X(entry_sparse_count) X(error_string) X(filter_bytes) X(read_data_block) X(read_data_into_fd) \
        X(read_disk_descend) X(read_disk_entry_from_file) X(read_disk_new) X(read_disk_open) \
        X(read_disk_set_standard_lookup) X(read_disk_set_symlink_hybrid) X(read_free) X(read_new) \
        X(read_next_header) X(read_next_header2) X(read_open) X(read_open_fd) X(read_support_format_tar) \
        X(write_data) X(write_data_block) X(write_disk_new) X(write_disk_set_options) X(write_finish_entry) \
        X(write_free) X(write_header) X(write_new) X(write_open) X(write_open_fd) X(write_set_format_gnutar) \
        X(write_set_format_pax_restricted)
/* clang-format on */
#define LIBARCHIVE_MEMBER(name) __typeof__(archive_##name) *name;

extern struct LibArchive {
        LIBARCHIVE_FUNCTIONS(LIBARCHIVE_MEMBER)
} libarchive;

/* Returns as library_load() does. */
int libarchive_load(Error *error);
