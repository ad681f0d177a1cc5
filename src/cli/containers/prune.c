/* docker container prune, image prune, system df and system prune: disk space, and how to get it back. */
#include <unistd.h>

#include "base/human.h"
#include "base/json.h"
#include "cli/containers/containers.h"
#include "cli/containers/show.h"

/* ---- prune ---- */

typedef struct Kind {
        const char *path, *deleted, *what;
} Kind;

static const Kind containers = {"/containers/prune", "ContainersDeleted", "Deleted Containers"},
                  networks = {"/networks/prune", "NetworksDeleted", "Deleted Networks"},
                  volumes = {"/volumes/prune", "VolumesDeleted", "Deleted Volumes"},
                  images = {"/images/prune", "ImagesDeleted", "Deleted Images"};

bool containers_confirm(const char *warning) {
        int answer, rest;

        printf("WARNING! This will remove %s.\nAre you sure you want to continue? [y/N] ", warning);
        (void)fflush(stdout);
        answer = getchar();
        for (rest = answer; rest != '\n' && rest != EOF; rest = getchar())
                ;
        return answer == 'y' || answer == 'Y';
}

static void print_deleted(const json_t *list, const char *what) {
        const char *key;
        json_t *item, *name;
        size_t i;

        if (json_array_size(list) == 0)
                return;
        printf("%s:\n", what);
        json_array_foreach ((json_t *)(uintptr_t)list, i, item) {
                if (json_is_string(item))
                        printf("%s\n", json_string_value(item));
                json_object_foreach (item, key, name)
                        printf("%s: %s\n", str_equals(key, "Untagged") ? "untagged" : "deleted", json_as_text(name));
        }
        printf("\n");
}

/* `extra`: a filter of this kind alone, "dangling=false"; NULL: none. */
static int prune(ContainersGroup *group, const Kind *kind, const StringList *filters, const char *extra,
                 uint64_t *freed) {
        _cleanup_string_list_ StringList all = {0};
        _cleanup_buffer_ Buffer target = BUFFER_INIT;
        _cleanup_json_answer_ JsonAnswer answer = {0};
        Error error = ERROR_NONE;
        int r = 0, code;

        for (size_t i = 0; r >= 0 && i < filters->length; i++)
                r = string_list_add(&all, filters->items[i]);
        if (r >= 0 && extra)
                r = string_list_add(&all, extra);
        (void)buffer_printf(&target, "%s%s", kind->path, strchr(kind->path, '?') ? "" : "?");
        if (r >= 0)
                r = containers_add_filters(&all, &target, &error);
        if (r < 0 || !buffer_string(&target)) {
                cli_complain(group->program, "%s", error.text[0] ? error.text : "out of memory");
                return CONTAINERS_BAD_ARGUMENTS;
        }
        code = docker_request(group->docker, "POST", buffer_string(&target), NULL, &answer);
        print_deleted(json_object_get(answer.json, kind->deleted), kind->what);
        if (*json_text(answer.json, "Warning"))
                (void)fprintf(stderr, "WARNING: %s\n", json_text(answer.json, "Warning"));
        *freed += (uint64_t)json_int(answer.json, "SpaceReclaimed");
        return code;
}

static int print_freed(int code, uint64_t freed) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        human_size(freed, &text);
        if (code == CLI_OK)
                printf("Total reclaimed space: %s\n", buffer_string(&text) ?: "");
        return code;
}

int containers_prune_networks(ContainersGroup *group, const StringList *filters) {
        uint64_t freed = 0;

        return prune(group, &networks, filters, NULL, &freed);
}

int containers_prune_volumes(ContainersGroup *group, const StringList *filters, bool all) {
        uint64_t freed = 0;
        int code = prune(group, &volumes, filters, all ? "all=true" : NULL, &freed);

        return print_freed(code, freed);
}

static int prune_build_cache(ContainersGroup *group, const StringList *filters, bool all, uint64_t *freed) {
        const Kind caches = {all ? "/build/prune?all=1" : "/build/prune", "CachesDeleted",
                             "Deleted build cache objects"};

        return prune(group, &caches, filters, NULL, freed);
}

int containers_verb_prune(void *userdata, VerbCall *call) {
        ContainersGroup *group = userdata;
        const bool of_images = str_equals(group->kind ?: "", "image"), of_all = str_equals(group->kind ?: "", "system");
        _cleanup_string_list_ StringList filters = {0};
        bool all = false, force = false, with_volumes = false;
        const Option options[] = {
                {"all", 'a', OPTION_SWITCH, NULL, NULL, "also images that have a name and no container", &all, NULL},
                {"force", 'f', OPTION_SWITCH, NULL, NULL, "do not ask", &force, NULL},
                {"volumes", 0, OPTION_SWITCH, NULL, NULL, "of system prune: also anonymous volumes", &with_volumes,
                 NULL},
                {"filter", 0, OPTION_LIST, "NAME=VALUE", NULL, "only those with a label, or made before until=TIME",
                 &filters, NULL},
                {0},
        };
        uint64_t freed = 0;
        int code;

        if (!verb_read(call, options))
                return call->exit_code;
        if (str_equals(group->kind ?: "", "builder")) {
                if (!force && !containers_confirm(all ? "all build cache" : "all dangling build cache"))
                        return CLI_OK;
                code = prune_build_cache(group, &filters, all, &freed);
                return print_freed(code, freed);
        }
        if (!force &&
            !containers_confirm(of_images ? (all ? "all images without at least one container associated to them"
                                                 : "all dangling images")
                                : of_all  ? "all stopped containers, unused networks, images and build cache"
                                          : "all stopped containers"))
                return CLI_OK;
        code = of_images ? CLI_OK : prune(group, &containers, &filters, NULL, &freed);
        if (code == CLI_OK && of_all)
                code = prune(group, &networks, &filters, NULL, &freed);
        if (code == CLI_OK && of_all && with_volumes)
                code = prune(group, &volumes, &filters, NULL, &freed);
        if (code == CLI_OK && (of_images || of_all))
                code = prune(group, &images, &filters, all ? "dangling=false" : NULL, &freed);
        if (code == CLI_OK && of_all)
                code = prune_build_cache(group, &filters, all, &freed);
        return print_freed(code, freed);
}

/* ---- df ---- */

typedef struct Use {
        size_t total, active;
        uint64_t size, reclaimable;
} Use;

static void add_use(Use *use, bool active, json_int_t size) {
        use->total++;
        use->active += active;
        use->size += (uint64_t)max_of(size, (json_int_t)0);
        use->reclaimable += active ? 0 : (uint64_t)max_of(size, (json_int_t)0);
}

static void add_row(json_t *rows, const char *type, const Use *use) {
        _cleanup_buffer_ Buffer size = BUFFER_INIT, free_text = BUFFER_INIT;
        _cleanup_free_ char *total = str_printf("%zu", use->total), *active = str_printf("%zu", use->active);

        human_size(use->size, &size);
        human_size(use->reclaimable, &free_text);
        if (use->size > 0)
                (void)buffer_printf(&free_text, " (%d%%)", (int)(use->reclaimable * 100 / use->size));
        (void)json_array_append_new(rows,
                                    json_pack("{s:s, s:s, s:s, s:s, s:s}", "Type", type, "TotalCount", total ?: "",
                                              "Active", active ?: "", "Size", buffer_string(&size) ?: "", "Reclaimable",
                                              buffer_string(&free_text) ?: ""));
}

int containers_verb_df(void *userdata, VerbCall *call) {
        static const Column columns[] = {
                {"TYPE", .key = "Type"}, {"TOTAL", .key = "TotalCount"},        {"ACTIVE", .key = "Active"},
                {"SIZE", .key = "Size"}, {"RECLAIMABLE", .key = "Reclaimable"}, {0}};
        ContainersGroup *group = userdata;
        _cleanup_json_answer_ JsonAnswer answer = {0};
        _cleanup_free_ char *format = NULL;
        const Option options[] = {
                {"format", 0, OPTION_STRING, "TEMPLATE", NULL, "output format, such as {{.Size}}, or json", &format,
                 NULL},
                {0},
        };
        Use uses[4] = {0};
        json_t *rows, *one;
        size_t i;
        int code;

        if (!verb_read(call, options))
                return call->exit_code;
        code = docker_request(group->docker, "GET", "/system/df", NULL, &answer);
        if (code != CLI_OK)
                return code;
        json_array_foreach (json_object_get(answer.json, "Images"), i, one)
                add_use(&uses[0], json_int(one, "Containers") > 0, json_int(one, "Size"));
        json_array_foreach (json_object_get(answer.json, "Containers"), i, one)
                add_use(&uses[1], str_equals(json_text(one, "State"), "running"), json_int(one, "SizeRw"));
        json_array_foreach (json_object_get(answer.json, "Volumes"), i, one)
                add_use(&uses[2], json_int(json_object_get(one, "UsageData"), "RefCount") > 0,
                        json_int(json_object_get(one, "UsageData"), "Size"));
        json_array_foreach (json_object_get(answer.json, "BuildCache"), i, one)
                add_use(&uses[3], json_flag(one, "InUse"), json_int(one, "Size"));
        rows = json_array();
        add_row(rows, "Images", &uses[0]);
        add_row(rows, "Containers", &uses[1]);
        add_row(rows, "Local Volumes", &uses[2]);
        add_row(rows, "Build Cache", &uses[3]);
        code = containers_show(group, columns, rows, format, true);
        json_decref(rows);
        return code;
}
