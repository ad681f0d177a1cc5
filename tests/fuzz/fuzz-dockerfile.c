/* Dockerfiles and .dockerignore files, and what becomes of their words with variables in them. */
#include <assert.h>

#include "containers/dockerfile/glob.h"
#include "containers/dockerfile/ignore.h"
#include "containers/dockerfile/image-settings.h"
#include "containers/dockerfile/mount.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

static void try_ignore(Slice text) {
        _cleanup_string_list_ StringList patterns = {0};
        Error error;

        if (ignore_parse(text, &patterns, &error) < 0)
                return;
        (void)ignore_matches(&patterns, "a/b.c");
        (void)ignore_may_have_exceptions(&patterns, "a");
        if (patterns.length > 1) {
                /* the last line serves as a path, so that both sides of a match vary */
                const char *pattern = patterns.items[0], *path = patterns.items[patterns.length - 1];

                (void)ignore_matches(&patterns, path);
                (void)ignore_may_have_exceptions(&patterns, path);
                if (glob_match(pattern, path, false) && !glob_is_pattern(pattern) && !strchr(pattern, '\\'))
                        assert(str_equals(pattern, path));
        }
}

static void try_mount(const char *text) {
        RunMount mount;
        Error error;

        if (!text || run_mount_parse(text, &mount, &error) < 0)
                return;
        assert(mount.target ? mount.target[0] : mount.variable || mount.kind == RUN_MOUNT_SSH);
        run_mount_deinit(&mount);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length) {
        static char texts[][24] = {"a=b", "A=x y", "PATH=/bin:/usr/bin"};
        static char *items[] = {texts[0], texts[1], texts[2], NULL};
        static const StringList variables = {.items = items, .length = ARRAY_SIZE(texts)};
        Slice text = {(const char *)bytes, length};
        _cleanup_dockerfile_ Dockerfile dockerfile = {0};
        bool command_set = false;
        json_t *config;
        Error error;

        try_ignore(text);
        if (dockerfile_parse(text, &dockerfile, &error) < 0)
                return 0;
        assert(dockerfile.length > 0);
        config = json_object();
        for (size_t i = 0; i < dockerfile.length; i++) {
                Instruction *one = &dockerfile.instructions[i];

                try_mount(instruction_flag(one, "mount"));
                if (instruction_expand(one, &variables, dockerfile.escape, &error) >= 0 &&
                    instruction_is_setting(one->kind))
                        (void)instruction_apply(one, config, &command_set, NULL, &error);
        }
        json_decref(config);
        return 0;
}
