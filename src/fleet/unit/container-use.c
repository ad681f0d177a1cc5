/* Sums up the docker calls of a unit file. */
#include "fleet/unit/container-use.h"

#include <errno.h>

#include "fleet/unit/docker-call.h"
#include "units/file/specifier.h"
#include "units/file/word.h"

#define IMAGE_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-/:@[]"

typedef struct Reading {
        const char *name;
        ContainerUse *use;
} Reading;

void container_use_deinit(ContainerUse *use) {
        free(use->pulled);
        string_list_deinit(&use->names);
        *use = (ContainerUse){0};
}

/* Replaces the specifiers that follow from the unit's name. With any other one, the text stays as it is. */
static char *expand(const char *text, const char *name) {
        const SpecifierFacts facts = {.unit = name};
        const SpecifierSource source = specifier_source(&facts);
        _cleanup_buffer_ Buffer expanded = BUFFER_INIT;

        if (specifier_expand(slice_from(text), &source, &expanded, NULL) < 0)
                return strdup(text);
        return buffer_steal_string(&expanded, NULL);
}

bool unit_depends_on(const UnitFile *file, const char *name, const char *other) {
        static const char *const keys[] = {"Requires", "Requisite", "BindsTo", "PartOf"};

        for (size_t i = 0; i < ARRAY_SIZE(keys); i++)
                for (const UnitOption *option = NULL; (option = unitfile_next(file, "Unit", keys[i], option));) {
                        _cleanup_free_ char *value = expand(option->value, name);
                        _cleanup_string_list_ StringList names = {0};

                        if (value && word_split(slice_from(value), WORD_ESCAPES_KEEP, &names, NULL) >= 0 &&
                            string_list_contains(&names, other))
                                return true;
                }
        return false;
}

static int read_call(void *userdata, const UnitOption *option, const StringList *words, const DockerCall *call) {
        const Reading *reading = userdata;
        ContainerUse *use = reading->use;
        bool is_pull = str_equals(call->verb, "pull");

        if (!docker_call_is_executed(words, call))
                return 0;
        use->any = true;
        use->attaches |= call->attached && !call->foreign && str_equals(option->name, "ExecStart");
        use->pulls |= is_pull;
        use->ignores_pull |= is_pull && (memchr(option->value, '-', strspn(option->value, "-@:+!")) ||
                                         string_list_contains(words, "||"));
        if (is_pull && call->image && !use->pulled && str_equals(option->name, "ExecStartPre")) {
                use->pulled = expand(call->image, reading->name);
                return use->pulled ? 0 : -ENOMEM;
        }
        if (!call->name || call->foreign || use->names.length == CONTAINER_NAMES_MAX)
                return 0;
        return string_list_take(&use->names, expand(call->name, reading->name));
}

int container_use_read(const char *text, const char *name, ContainerUse *use) {
        _cleanup_unitfile_ UnitFile file = {0};
        int r;

        if (!strstr(text, "docker") && !strstr(text, "containers") && !strstr(text, "podman"))
                return 0;
        r = unitfile_parse(&file, slice_from(text), NULL, NULL);
        if (r < 0)
                return r == -ENOMEM ? r : 0;
        use->requires_engine = unit_depends_on(&file, name, "docker.service") ||
                               unit_depends_on(&file, name, "faering-containers.service");
        return docker_calls_find(&file, read_call, &(Reading){name, use});
}

typedef struct ImageSearch {
        const char *name;
        ContainerImageFound each;
        void *userdata;
} ImageSearch;

static int read_image(void *userdata, const UnitOption *line, const StringList *words, const DockerCall *call) {
        const ImageSearch *search = userdata;
        _cleanup_free_ char *image = NULL;
        const char *platform = "";
        DockerOption option;

        (void)line;
        if (call->foreign || !docker_call_is_executed(words, call))
                return 0;
        if (slice_find_word(slice_from("build buildx commit import load tag"), ' ', slice_from(call->verb)) >= 0)
                return -ECANCELED;
        if (!call->image)
                return 0;
        for (size_t at = call->arguments; at < words->length;) {
                if (words->items[at][0] == '$') /* this may be the image, and call->image its command */
                        return 0;
                if (!docker_call_next_option(words, call, &at, &option))
                        break;
                if (slice_equals(option.name, slice_from("--platform")))
                        platform = option.value;
                if (option.value && (strstr(option.value, "$(") || strchr(option.value, '`')))
                        return 0; /* the words of the inner command would pass for options and the image */
        }
        image = expand(call->image, search->name);
        if (!image)
                return -ENOMEM;
        image[strcspn(image, ";&|)")] = '\0'; /* a shell's operator needs no blank before it */
        if (!*image || image[strspn(image, IMAGE_CHARACTERS)] || platform[strspn(platform, IMAGE_CHARACTERS)])
                return 0;
        return search->each(search->userdata, image, platform);
}

int container_images_find(const char *text, const char *name, ContainerImageFound each, void *userdata) {
        _cleanup_unitfile_ UnitFile file = {0};
        int r = unitfile_parse(&file, slice_from(text), NULL, NULL);

        if (r < 0)
                return r == -ENOMEM ? r : 0;
        r = docker_calls_find(&file, read_image, &(ImageSearch){name, each, userdata});
        return r == -ECANCELED ? 0 : r;
}
