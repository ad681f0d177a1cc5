#pragma once
/*
 * A layer's archive becomes a directory for overlayfs. Archives come from strangers: they are unpacked by a thread whose root is that
 * directory, so that neither "..", nor an absolute path, nor a symbolic link leads out of it.
 *
 * Whiteouts (OCI image-spec, layer.md) become overlayfs's: ".wh.NAME" a character device 0:0 called NAME, ".wh..wh..opq" the
 * attribute trusted.overlay.opaque of its directory.
 */
#include "base/error.h"
#include "containers/image/digest.h"
#include "os/disk-reserve.h"

#define LAYER_ENTRIES_MAX 16000000
#define LAYER_BYTES_MAX (UINT64_C(1) << 40)

typedef struct LayerResult {
        char diff_id[DIGEST_TEXT_MAX]; /* digest of the archive without compression */
        uint64_t size;                 /* bytes of its files */
} LayerResult;

typedef enum LayerWhiteouts {
        LAYER_WHITEOUTS_TRANSLATE,
        LAYER_WHITEOUTS_NONE, /* an archive that is no layer: such names are files like others */
} LayerWhiteouts;

/* Names in archives are converted by tables that the C library reads from files at the first use. Call this before any thread goes to
 * a root that is a stranger's: they must be the machine's own. */
void layer_load_tables(void);

/* Unpacks `archive` (a regular file at its beginning; tar, also compressed) into the empty directory. Blocks. If it is
 * not compressed, `diff_id` stays empty: it is the file's own digest, which the caller has anyway.
 * -EBADMSG: no such archive; with the entry's name in `error`. What was unpacked stays: the caller removes it. */
int layer_unpack(int archive, const char *directory, LayerWhiteouts whiteouts, LayerResult *ret, Error *error);

/* The same, but it ends with -ENOSPC before a file that would cut into the disk's margin. */
int layer_unpack_within(int archive, const char *directory, LayerWhiteouts whiteouts, DiskMargin margin,
                        LayerResult *ret, Error *error);
