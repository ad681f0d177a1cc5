/* The runtime prints "exec format error" only after the start has succeeded, so the reason is derived from the image. */
#include "containers/image/foreign.h"

#include <unistd.h>

#include "containers/image/manifest.h"

/* By the names that QEMU's packages register with binfmt_misc. */
static bool has_emulator(const char *architecture) {
        static const struct {
                const char *architecture, *name;
        } rows[] = {{"amd64", "x86_64"},
                    {"arm64", "aarch64"},
                    {"386", "i386"},
                    {"loong64", "loongarch64"},
                    {"mips64le", "mips64el"}};
        _cleanup_free_ char *path = NULL;
        const char *name = architecture;

        for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
                if (str_equals(architecture, rows[i].architecture))
                        name = rows[i].name;
        path = str_printf("/proc/sys/fs/binfmt_misc/qemu-%s", name);
        return path && access(path, F_OK) == 0;
}

const ImageConfig *foreign_image_find(ImageStore *store, const char *id) {
        Image *image;

        if (!id || image_store_find(store, id, &image, NULL) < 0 || !platform_is_foreign(&image->config))
                return NULL;
        return &image->config;
}

char *foreign_image_explain(ImageStore *store, const char *id) {
        const ImageConfig *image = foreign_image_find(store, id);

        if (!image || has_emulator(image->architecture))
                return NULL;
        return str_printf(
                "The image is for %s and this machine is %s, so its programs fail with \"exec format error\". Use an "
                "image or a machine that fits, or install an emulator (Debian: qemu-user-static)",
                platform_name_of(image), manifest_architecture());
}
