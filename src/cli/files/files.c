/* The verbs of `faering files`, and those that let a worker have secrets. */
#include "cli/files/files.h"

#include <errno.h>

#include "base/json.h"
#include "cli/listing.h"
#include "client/fleet/gather.h"
#include "os/user-file.h"

/* PATH goes under its last part, and TARGET=PATH under TARGET. */
static int gather_argument(FilesGathered *gathered, const char *argument, Error *error) {
        const char *equals = user_file_look(argument, NULL) < 0 ? strchr(argument, '=') : NULL;
        _cleanup_free_ char *path = equals ? strndup(argument, (size_t)(equals - argument)) : strdup(argument);
        const char *last;

        if (!path)
                return error_set_errno(error, -ENOMEM, "cannot add %s", argument);
        if (equals)
                return files_gather(gathered, equals + 1, path, error);
        while (str_ends_with(path, "/"))
                path[strlen(path) - 1] = '\0';
        last = strrchr(path, '/') ? strrchr(path, '/') + 1 : path;
        if (!*last || str_equals(last, ".") || str_equals(last, ".."))
                return error_set(error, -EINVAL, "%s needs a name in the bundle: write NAME=%s", argument, argument);
        return files_gather(gathered, argument, last, error);
}

static int verb_add(void *group, VerbCall *call) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        json_auto_t *bundle = json_pack("{si,s[]}", "format", 1, "files");
        FilesGathered gathered = {.files = json_object_get(bundle, "files")};
        Error error = ERROR_NONE;
        int code;

        if (!verb_read(call, NULL))
                return call->exit_code;
        if (!bundle)
                return CLI_FAILED;
        for (size_t i = 1; i < call->arguments.length; i++)
                if (gather_argument(&gathered, call->arguments.items[i], &error) < 0)
                        return fleet_fail(group, "%s", error.text);
        code = files_request(group, &(FilesRequest){"POST", "files", call->arguments.items[0], bundle}, &answer);
        if (code == 0)
                printf("%s@%s\n", call->arguments.items[0], json_text(answer.json, "version"));
        return code;
}

static void write_bundle(const Cell *cell) {
        (void)buffer_printf(cell->text, "%s@%s", json_text(cell->row, "name"), json_text(cell->row, "version"));
}

static int verb_list(void *group, VerbCall *call) {
        static const Column columns[] = {
                {"BUNDLE", .write = write_bundle},
                {"BYTES", .key = "bytes", .empty = "0"},
                {"USERS", .key = "users", .write = cell_write_commas, .empty = "-"},
                {0},
        };

        return files_list(group, "files", columns, call);
}

static int verb_remove(void *group, VerbCall *call) {
        int code = 0;

        if (!verb_read(call, NULL))
                return call->exit_code;
        for (size_t i = 0; code == 0 && i < call->arguments.length; i++) {
                code = files_request(group, &(FilesRequest){"DELETE", "files", call->arguments.items[i], NULL}, NULL);
                if (code == 0)
                        printf("Removed %s\n", call->arguments.items[i]);
        }
        return code;
}

static int verb_replace_key(void *userdata, VerbCall *call) {
        FleetGroup *group = userdata;
        int code;

        if (!verb_read(call, NULL))
                return call->exit_code;
        group->client.request_timeout = 0; /* it takes as long as there are bundles */
        code = files_request(group, &(FilesRequest){.method = "POST", .resource = "files-key"}, NULL);
        if (code == 0)
                printf("All bundles and log-ins are sealed with a new key. Their versions are the same.\n");
        return code;
}

const Verb files_verbs[] = {
        {"add", "NAME [TARGET=]PATH…", "seal files as a bundle, and print NAME@VERSION for a unit's Files=", verb_add,
         "add web nginx.conf tls", 0},
        {"list", "", "list the bundles, with the units that use them", verb_list, "list", 0},
        {"remove", "NAME@VERSION…", "delete bundles that no unit uses", verb_remove, "remove web@5be1c07d92a4f368", 0},
        {"replace-key", "", "seal everything again with a new key", verb_replace_key, "replace-key", 0},
        {0},
};

int files_group_main(const char *program, int argc, char **argv) {
        return fleet_group_main_of(files_verbs, "Keeps secrets and other files for units, encrypted in the store.",
                                   program, argc, argv);
}

/* ---- workers ---- */

static int set_permission(FleetGroup *group, bool allowed, VerbCall *call) {
        int code = 0;

        if (!verb_read(call, NULL))
                return call->exit_code;
        for (size_t i = 0; code == 0 && i < call->arguments.length; i++) {
                const FilesRequest request = {allowed ? "PUT" : "DELETE", "secrets", call->arguments.items[i], NULL};

                code = files_request(group, &request, NULL);
                if (code == 0)
                        printf(allowed ? "%s gets the log-ins for registries, and the files of the units that are "
                                         "placed on it.\n"
                                       : "%s gets no more secrets. If you distrust it, change those that it has had.\n",
                               call->arguments.items[i]);
        }
        return code;
}

int files_verb_allow_secrets(void *group, VerbCall *call) {
        return set_permission(group, true, call);
}

int files_verb_disallow_secrets(void *group, VerbCall *call) {
        return set_permission(group, false, call);
}
