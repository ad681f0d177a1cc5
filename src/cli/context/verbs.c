/* "faering context": adds, lists, selects and removes contexts. */
#include <ctype.h>
#include <errno.h>
#include <pwd.h>
#include <stdio.h>

#include "base/json.h"
#include "base/secret.h"
#include "cli/context/script.h"
#include "cli/context/verbs.h"
#include "cli/group.h"
#include "cli/listing.h"
#include "client/context/context-internal.h"
#include "os/file.h"

/* ---- add ---- */

/* "USER-COMPUTER", from whatever of the user's and the computer's names a certificate can have. */
static void name_client(char ret[static MACHINE_NAME_MAX + 1]) {
        const struct passwd *user = getpwuid(getuid());
        char host[HOST_TEXT_MAX] = "", both[2 * HOST_TEXT_MAX];
        size_t length = 0;

        (void)gethostname(host, sizeof(host) - 1);
        (void)snprintf(both, sizeof(both), "%.24s-%.*s", user ? user->pw_name : "", (int)strcspn(host, "."), host);
        for (const char *at = both; *at && length < MACHINE_NAME_MAX; at++)
                if (isalnum((unsigned char)*at) || (*at == '-' && length > 0))
                        ret[length++] = *at;
        while (length > 0 && ret[length - 1] == '-')
                length--;
        ret[length] = '\0';
        if (machine_name_check(ret, NULL) < 0)
                text_copy(ret, MACHINE_NAME_MAX + 1, "client");
}

/* Fills the folder. Only the request for a certificate leaves this computer. */
static int fetch(Context *context, Usec lifetime, Error *error) {
        _cleanup_free_ char *ttl = str_printf("--ttl=%llus", (unsigned long long)(lifetime / USEC_PER_SEC));
        const char *const words[] = {
                "cert", "create", "--sign", ttl, context->client.name, context->client.read_only ? "--read-only" : NULL,
                NULL};
        _cleanup_buffer_ Buffer request = BUFFER_INIT;
        _cleanup_secret_ Buffer key = BUFFER_INIT;
        json_auto_t *answer = NULL;
        int r = ttl ? authority_make_request(&request, &key, error) : -ENOMEM;

        if (r < 0)
                return r;
        name_client(context->client.name);
        r = login_ask(&context->login, words, buffer_slice(&request), &answer, error);
        if (r < 0)
                return r;
        if (*json_text(answer, "refusal"))
                return error_set(error, -EREMOTEIO, "at %s: %s", login_format(&context->login).text,
                                 json_text(answer, "refusal"));
        TEXT_COPY(context->machine, json_text(answer, "machine"));
        TEXT_COPY(context->user, *context->login.user ? context->login.user : json_text(answer, "user"));
        if (!login_user_is_valid(context->user))
                return error_set(error, -EINVAL, "cannot tell the user of that login: give it as USER@%s",
                                 context->login.host);
        r = context_write_file(context, CLIENT_FILE_KEY, buffer_slice(&key), error);
        if (r < 0)
                return r;
        r = context_take_answer(context, answer, error);
        return r < 0 ? r : context_save(context, error);
}

/* The folder gets its name when it is complete. */
static int create(Context *context, Usec lifetime, Error *error) {
        _cleanup_free_ char *all = NULL, *folder = NULL;
        int r = context_find_folder("", &all, error) ?: context_find_folder(context->name, &folder, error);

        if (r != 0)
                return r;
        if (access(folder, F_OK) == 0)
                return error_set(error, -EEXIST,
                                 "the context \"%s\" exists already: \"faering context remove %s\" removes it",
                                 context->name, context->name);
        r = file_make_folder(all, 0700, error) ?: context_find_folder(".new-XXXXXX", &context->folder, error);
        if (r < 0)
                return r;
        if (!mkdtemp(context->folder))
                return error_set_errno(error, -errno, "cannot make a folder in %s", all);
        r = fetch(context, lifetime, error);
        if (r >= 0 && rename(context->folder, folder) < 0)
                r = error_set_errno(error, -errno, "cannot make %s", folder);
        if (r < 0) {
                (void)file_remove_tree(context->folder, NULL);
                return r;
        }
        free(context->folder);
        context->folder = take_ptr(folder);
        return file_sync_names(context->folder, error);
}

static void list_voters(const Context *context, Buffer *names) {
        roster_foreach (machine, &context->roster)
                if (machine->role == MACHINE_VOTER)
                        text_list(names, machine_label(machine));
}

/* The first context of a computer is selected at once. On a machine of a cluster that would be a surprise. */
static int announce(const VerbCall *call, Context *context, Error *error) {
        _cleanup_buffer_ Buffer voters = BUFFER_INIT;
        char current[CONTEXT_NAME_MAX];
        int r = context_read_current(current, error);
        const bool selects = !*current && access(MACHINE_CERTIFICATE, F_OK) < 0;

        if (r >= 0 && selects)
                r = context_write_current(context->name, error);
        if (r < 0)
                return r;
        list_voters(context, &voters);
        printf("Added the context \"%s\" for cluster \"%s\" (%s), with %s access as %s.\n", context->name,
               context->cluster, text_of(&voters), context->client.read_only ? "read-only" : "full",
               context->client.name);
        if (selects)
                printf("Commands use it from now on.\n");
        else
                printf("\"faering context use %s\" selects it.\n", context->name);
        if (context_reach(context, CONTEXT_FLEET, error) < 0)
                cli_complain(call->program,
                             "add: warning: %s. This computer has to reach the ports %d and %d of the voters",
                             error->text, CLIENT_PORT, FLEET_PORT);
        return 0;
}

static int verb_add(void *group, VerbCall *call) {
        _cleanup_(context_freep) Context *context = calloc(1, sizeof(*context));
        Usec lifetime = CLIENT_LIFETIME;
        bool read_only = false;
        const Option options[] = {CLIENT_OPTIONS(read_only, lifetime), {0}};
        Error error = ERROR_NONE;

        (void)group;
        if (!verb_read(call, options))
                return call->exit_code;
        if (!context)
                return verb_fail(call, &error);
        if (context_check_name(call->arguments.items[0], &error) < 0 ||
            login_parse(call->arguments.items[1], &context->login, &error) < 0 ||
            client_check_lifetime(lifetime, &error) < 0) {
                (void)verb_fail(call, &error);
                return CLI_USAGE;
        }
        TEXT_COPY(context->name, call->arguments.items[0]);
        context->client.read_only = read_only;
        return create(context, lifetime, &error) < 0 || announce(call, context, &error) < 0 ? verb_fail(call, &error)
                                                                                            : CLI_OK;
}

/* ---- list ---- */

static json_t *describe(const char *name, const char *current) {
        _cleanup_(context_freep) Context *context = NULL;
        Error error = ERROR_NONE;
        json_t *voters;

        if (str_equals(name, CONTEXT_DEFAULT))
                return json_pack("{ss,sb}", "name", name, "current", str_equals(name, current));
        if (context_load(name, &context, &error) < 0)
                return json_pack("{ss,sb,ss}", "name", name, "current", str_equals(name, current), "error", error.text);
        voters = json_array();
        roster_foreach (machine, &context->roster)
                if (machine->role == MACHINE_VOTER)
                        (void)json_array_append_new(voters, json_pack("{ss,ss}", "name", machine_label(machine),
                                                                      "address", machine->address));
        return json_pack("{ss,sb,ss,ss,sb,ss#,ss,so}", "name", name, "current", str_equals(name, current), "cluster",
                         context->cluster, "login", login_format(&context->login).text, "readOnly",
                         context->client.read_only, "certificate", context->client.key, CLIENT_ID_LENGTH, "expires",
                         client_format_expiry(&context->client).text, "voters", voters);
}

static void write_current(const Cell *cell) {
        cell_put(cell, json_is_true(cell->value) ? "*" : "");
}

static void write_cluster(const Cell *cell) {
        if (json_object_get(cell->row, "readOnly"))
                cell_put(cell, json_as_text(cell->value));
        else
                cell_put(cell, str_equals(json_text(cell->row, "name"), CONTEXT_DEFAULT) ? "(this machine)" : "-");
}

static void write_access(const Cell *cell) {
        cell_put(cell, !cell->value ? "-" : json_is_true(cell->value) ? "read-only" : "full");
}

static void write_voters(const Cell *cell) {
        for (size_t i = 0; i < json_array_size(cell->value); i++)
                text_list(cell->text, json_text(json_array_get(cell->value, i), "name"));
        if (!json_object_get(cell->row, "readOnly"))
                cell_put(cell, "-");
}

static const Column columns[] = {
        {"CURRENT", .key = "current", .write = write_current},
        {"NAME", .key = "name"},
        {"CLUSTER", .key = "cluster", .write = write_cluster},
        {"LOGIN", .key = "login", .empty = "-"},
        {"ACCESS", .key = "readOnly", .write = write_access},
        {"VOTERS", .key = "voters", .write = write_voters},
        {0},
};

static int verb_list(void *group, VerbCall *call) {
        _cleanup_string_list_ StringList names = {0};
        bool as_json = false;
        const Option options[] = {VERB_FORM_OPTION(as_json), {0}};
        json_auto_t *contexts = json_array();
        char current[CONTEXT_NAME_MAX];
        Error error = ERROR_NONE;

        (void)group;
        if (!verb_read(call, options))
                return call->exit_code;
        if (context_selected_name(current, &error) < 0 || context_list_names(&names, &error) < 0)
                return verb_fail(call, &error);
        for (size_t i = 0; i <= names.length; i++)
                if (json_array_append_new(contexts, describe(i == 0 ? CONTEXT_DEFAULT : names.items[i - 1], current)) <
                    0)
                        return verb_fail(call, &ERROR_NONE);
        if (as_json)
                return cli_print_json_new(json_pack("{sO}", "contexts", contexts), JSON_COMPACT);
        for (size_t i = 0; i < json_array_size(contexts); i++)
                if (*json_text(json_array_get(contexts, i), "error"))
                        cli_complain(call->program, "list: %s", json_text(json_array_get(contexts, i), "error"));
        return listing_print(&(Listing){.columns = columns}, contexts);
}

/* ---- use and remove ---- */

static int verb_use(void *group, VerbCall *call) {
        _cleanup_(context_freep) Context *context = NULL;
        const char *name, *variable = getenv("FAERING_CONTEXT");
        Error error = ERROR_NONE;

        (void)group;
        if (!verb_read(call, NULL))
                return call->exit_code;
        name = call->arguments.items[0];
        if ((!str_equals(name, CONTEXT_DEFAULT) && context_load(name, &context, &error) < 0) ||
            context_write_current(name, &error) < 0)
                return verb_fail(call, &error);
        if (context)
                printf("Commands now use the context \"%s\", cluster \"%s\".\n", name, context->cluster);
        else
                printf("Commands now use this machine.\n");
        if (variable && *variable && !str_equals(variable, name))
                cli_complain(call->program, "use: warning: FAERING_CONTEXT=%s counts instead for as long as it is set",
                             variable);
        return CLI_OK;
}

/* A context that cannot be read can be removed all the same. */
static int verb_remove(void *group, VerbCall *call) {
        _cleanup_(context_freep) Context *context = NULL;
        _cleanup_free_ char *folder = NULL;
        char current[CONTEXT_NAME_MAX];
        Error error = ERROR_NONE;
        const char *name;

        (void)group;
        if (!verb_read(call, NULL))
                return call->exit_code;
        name = call->arguments.items[0];
        if (context_check_name(name, &error) < 0 || context_find_folder(name, &folder, &error) < 0 ||
            (context_load(name, &context, &error) < 0 && access(folder, F_OK) < 0) ||
            context_read_current(current, &error) < 0 ||
            (str_equals(current, name) && context_write_current(NULL, &error) < 0) ||
            file_remove_tree(folder, &error) < 0)
                return verb_fail(call, &error);
        printf("Removed the context \"%s\" and its key.%s\n", name,
               str_equals(current, name) ? " Commands now use this machine." : "");
        if (context)
                printf("If the key was ever copied, \"faering cert revoke %.*s\" in its cluster locks the copy out.\n",
                       CLIENT_ID_LENGTH, context->client.key);
        return CLI_OK;
}

/* ---- the group ---- */

const Verb context_verbs[] = {
        {"add", "NAME [USER@]HOST", "fetch a certificate from a voter over ssh, and remember its cluster", verb_add,
         "add prod root@m1", 0},
        {"list", "", "list the contexts", verb_list, "list -o json", 0},
        {"use", "NAME", "select the context of later commands; \"default\" is this machine", verb_use, "use prod", 0},
        {"remove", "NAME", "delete a context and its key from this computer", verb_remove, "remove prod", 0},
        {"script", "", "print the installer of the script that runs commands over ssh from any computer",
         script_verb_print, "script >install.sh", 0},
        {"serve", "", "run a command for that script; only the script calls this", script_verb_serve, "serve", 0},
        {"attach", "NAME", "give that command its input and output; only the script calls this", script_verb_attach,
         "attach 5f1c", 0},
        {0},
};

int context_group_main(const char *program, int argc, char **argv) {
        return verb_group_main(context_verbs,
                               "Clusters that this computer can manage. --context NAME or FAERING_CONTEXT selects one "
                               "for a single command.",
                               program, argc, argv, NULL);
}
