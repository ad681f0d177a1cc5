/*
 * Only the reader knows which variables a project uses, and a value may lead it to further files. So it runs again until it
 * has looked up no new one. The files are kept meanwhile, and only the first run waits for them.
 */
#include "app/deploy/loading.h"

#include <errno.h>

#include "os/caller-files.h"
#include "os/caller.h"

void loading_deinit(Loading *loading) {
        string_list_deinit(&loading->environment);
}

static void fetch_variable(const ComposeRequest *request, Slice name) {
        const Loading *loading = container_of((ComposeRequest *)(uintptr_t)request, Loading, request);
        _cleanup_free_ char *text = slice_dup(name);

        for (char *const *entry = loading->given; text && entry && *entry; entry++)
                if (str_starts_with(*entry, text) && (*entry)[name.length] == '=')
                        return;
        if (text)
                (void)caller_variable(text);
        else
                caller_lose_variable("that the project uses");
}

static void look_into(Slice folder, const char *const *names) {
        for (; *names; names++) {
                _cleanup_free_ char *path = str_printf("%.*s/%s", (int)folder.length, folder.data, *names);

                if (path)
                        caller_look_ahead(path);
        }
}

/* The reader tries many names that are mostly missing, and each would cost a round trip. */
static void look_ahead(const ComposeRequest *request) {
        static const char *const files[] = {"compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml",
                                            NULL};
        static const char *const others[] = {".env",
                                             "compose.override.yml",
                                             "compose.override.yaml",
                                             "docker-compose.override.yml",
                                             "docker-compose.override.yaml",
                                             NULL};
        Slice folder = slice_from(str_equals(request->directory, "/") ? "" : request->directory);

        if (request->files.length > 0)
                return;
        look_into(folder, others);
        look_into(folder, files);
        while (folder.length > 0) {
                folder.length = (size_t)((const char *)memrchr(folder.data, '/', folder.length) - folder.data);
                look_into(folder, files);
        }
}

static int merge_variables(Loading *loading) {
        string_list_deinit(&loading->environment);
        if (string_list_add_all(&loading->environment, &caller_get()->environment) < 0)
                return -ENOMEM;
        for (char *const *entry = loading->given; entry && *entry; entry++)
                if (string_list_add(&loading->environment, *entry) < 0)
                        return -ENOMEM;
        loading->request.environment = loading->environment.items;
        return 0;
}

int loading_run(Loading *loading, ComposeReader *reader, const ComposeRequest *request, const ComposeDisk *disk,
                ComposeProject *ret, Error *error) {
        const Caller *caller = caller_get();

        loading->request = *request;
        if (!caller)
                return reader(request, disk, ret, error);
        loading->given = request->environment;
        loading->request.note_lookup = fetch_variable;
        look_ahead(request);
        for (;;) {
                const size_t known = caller->environment.length;
                const int r = merge_variables(loading) ?: reader(&loading->request, disk, ret, error);
                const int lost = caller_check_variables(error);

                if (caller->environment.length == known && lost == 0)
                        return r;
                compose_project_deinit(ret);
                *ret = (ComposeProject){0};
                if (lost < 0)
                        return lost;
        }
}
