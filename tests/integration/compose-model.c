/* Prints what src/app/compose makes of the project in the working directory, for comparing it with Docker Compose: the model,
 * the requests to the engine or the reason why there are none, and the warnings. Takes -f, -p, --env-file and --profile. */
#include <limits.h>
#include <stdio.h>

#include "app/compose/test-requests.h"
#include "os/file.h"

static int read_file(void *userdata, const char *path, Buffer *content) {
        (void)userdata;
        return file_read(path, content->limit, content, NULL);
}

int main(int argc, char **argv) {
        const ComposeDisk disk = {read_file, NULL};
        _cleanup_string_list_ StringList files = {0}, env_files = {0}, profiles = {0};
        _cleanup_compose_project_ ComposeProject project = {0};
        char directory[PATH_MAX];
        const char *name = NULL;
        Error error = ERROR_NONE;
        json_t *result;
        int r;

        for (int i = 1; i + 1 < argc; i += 2)
                if (str_equals(argv[i], "-p"))
                        name = argv[i + 1];
                else if (string_list_add(str_equals(argv[i], "-f")          ? &files
                                         : str_equals(argv[i], "--profile") ? &profiles
                                                                            : &env_files,
                                         argv[i + 1]) < 0)
                        return 2;
        if (!getcwd(directory, sizeof(directory)))
                return 2;
        if (compose_load(&(ComposeRequest){directory, name, files, env_files, profiles, .environment = environ}, &disk,
                         &project, &error) < 0) {
                (void)fprintf(stderr, "%s\n", error.text);
                return 1;
        }
        result = json_pack("{sO}", "model", project.model);
        if (make_requests(&project, &disk, result, &error) < 0)
                (void)json_object_set_new(result, "refused", json_string_nocheck(error.text));
        (void)json_object_set_new(result, "warnings", json_array());
        for (size_t i = 0; i < project.warnings.length; i++)
                (void)json_array_append_new(json_object_get(result, "warnings"),
                                            json_string(project.warnings.items[i]));
        r = json_dumpf(result, stdout, JSON_INDENT(2));
        json_decref(result);
        return r < 0 ? 2 : 0;
}
