#pragma once
/* For tests: a project in one text. It begins with /project/compose.yaml, and a line "== PATH" begins another file. */
#include <errno.h>

#include "app/compose/compose.h"

/* The files of shipped projects have their absolute paths there. */
static inline int read_bundle(void *userdata, const char *path, Buffer *content) {
        Slice rest = *(const Slice *)userdata, name = slice_from("compose.yaml");

        if (str_starts_with(path, "/project/"))
                path += strlen("/project/");
        else if (!str_starts_with(path, "/" COMPOSE_SHIPPED))
                return -ENOENT;
        for (;;) {
                const char *end = rest.data + rest.length, *next = memmem(rest.data, rest.length, "\n== ", 4);

                if (slice_equals(name, slice_from(path)))
                        return buffer_append(content, rest.data, (size_t)((next ?: end) - rest.data));
                if (!next)
                        return -ENOENT;
                rest = (Slice){next + 4, (size_t)(end - next - 4)};
                (void)slice_split(&rest, '\n', &name);
                if (!rest.data)
                        return -ENOENT;
        }
}

static inline int load_bundle_over(Slice bundle, json_t *stored, ComposeProject *ret, Error *error) {
        static char home[] = "HOME=/home/user", variable[] = "SET=set", latin[] = "LATIN=\xe9";
        char *const environment[] = {home, variable, latin, NULL};

        return compose_load(&(ComposeRequest){.directory = "/project", .environment = environment, .stored = stored},
                            &(ComposeDisk){read_bundle, &bundle}, ret, error);
}

static inline int load_bundle(Slice bundle, ComposeProject *ret, Error *error) {
        return load_bundle_over(bundle, NULL, ret, error);
}
