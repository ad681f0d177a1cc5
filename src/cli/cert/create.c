/*
 * "cert create", also known as "cluster client-cert": makes a key and a client certificate. With a context the key is
 * made here, and a voter runs the same command with --sign. --renew is how a context gets its next certificate.
 */
#include <errno.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/stat.h>

#include "base/json.h"
#include "base/secret.h"
#include "base/shell-word.h"
#include "cli/cluster/cluster.h"
#include "cli/listing.h"
#include "cluster/clients.h"
#include "os/caller-files.h"
#include "os/caller-output.h"
#include "os/caller.h"
#include "os/file.h"
#include "os/run-program.h"

enum { INPUT_MAX = 16384 };

/* ---- on a voter ---- */

/* The machines for the client's list. The copy on disk serves while the store does not answer. */
static json_t *list_machines(System *system, const Self *self) {
        _cleanup_roster_ Roster roster = {0};
        Machine *own;

        if (roster_read(system, STORE_HERE, READ_LOCAL, &roster, NULL) < 0)
                return roster_to_json(&self->roster);
        own = roster_find(&roster, self->own.name);
        if (own)
                TEXT_COPY(own->key, self->own.key);
        return roster_to_json(&roster);
}

/* `wish` NULL: `input` is an earlier certificate, to be renewed. Otherwise it is a request. */
static int sign_here(const ClusterGroup *group, const Client *wish, Slice input, json_t **ret, Error *error) {
        _cleanup_buffer_ Buffer certificate = BUFFER_INIT;
        _cleanup_self_ Self self = {0};
        Error warning = ERROR_NONE;
        int r = self_read_voter(group->system, &self, error);

        if (r < 0)
                return r;
        r = wish ? client_create(group->system, &self, wish, input, &certificate, &warning, error)
                 : client_renew(group->system, &self, input, &certificate, error);
        if (r < 0)
                return r;
        if (*warning.text)
                cli_complain(group->program, "warning: %s", warning.text);
        *ret = json_pack("{si,ss,ss,ss,ss,ss,so}", "faering", 1, "certificate", text_of(&certificate), "authority",
                         self.trusted, "machine", self.own.key, "address", self.own.address, "user",
                         getenv("SUDO_USER") ?: "root", "roster", list_machines(group->system, &self));
        return *ret ? 0 : -ENOMEM;
}

/* Standard input may be a socket, which /dev/stdin cannot open. */
static int read_input(Buffer *ret, Error *error) {
        char bytes[INPUT_MAX];
        const size_t length = fread(bytes, 1, sizeof(bytes), stdin);

        if (ferror(stdin) || length == sizeof(bytes))
                return error_set(error, -EINVAL, "standard input is unreadable, or too long for a certificate");
        return buffer_append(ret, bytes, length);
}

/* A refusal is an answer, too: the asking computer says it in its own words. */
static int answer_context(const ClusterGroup *group, const Client *wish) {
        _cleanup_buffer_ Buffer input = BUFFER_INIT;
        Error error = ERROR_NONE;
        json_t *answer = NULL;
        int r = read_input(&input, &error) ?: sign_here(group, wish, buffer_slice(&input), &answer, &error);

        if (r < 0)
                answer = json_pack("{si,sb,sb,ss}", "faering", 1, "revoked", r == -EKEYREVOKED, "busy", r == -EBUSY,
                                   "refusal", *error.text ? error.text : "out of memory");
        return cli_print_json_new(answer, JSON_COMPACT);
}

/* ---- where the key is made ---- */

static int sign_there(Context *context, const Client *wish, Slice request, json_t **ret, Error *error) {
        _cleanup_free_ char *ttl = str_printf("--ttl=%llus", (unsigned long long)(wish->lifetime / USEC_PER_SEC));
        const char *const words[] = {
                "cert", "create", "--sign", ttl, wish->name, wish->read_only ? "--read-only" : NULL, NULL};
        int r = ttl ? context_ask(context, words, request, ret, error) : -ENOMEM;

        if (r < 0 || !*json_text(*ret, "refusal"))
                return r;
        return error_set(error, -EREMOTEIO, "%s", json_text(*ret, "refusal"));
}

static int write_one(const char *folder, const char *name, mode_t mode, const char *text, Error *error) {
        _cleanup_free_ char *path = str_printf("%s/%s", folder, name);

        return path ? file_replace(path, mode, slice_from(text), false, error) : -ENOMEM;
}

static int fill_folder(const ClusterGroup *group, const char *folder, const Client *wish, json_t **ret_answer,
                       Error *error) {
        _cleanup_buffer_ Buffer request = BUFFER_INIT;
        _cleanup_secret_ Buffer key = BUFFER_INIT;
        Context *context;
        int r = context_selected(&context, error) ?: authority_make_request(&request, &key, error);

        if (r < 0)
                return r;
        r = context ? sign_there(context, wish, buffer_slice(&request), ret_answer, error)
                    : sign_here(group, wish, buffer_slice(&request), ret_answer, error);
        if (r < 0)
                return r;
        r = write_one(folder, CLIENT_FILE_AUTHORITY, 0644, json_text(*ret_answer, "authority"), error);
        if (r < 0)
                return r;
        r = write_one(folder, CLIENT_FILE_CERTIFICATE, 0644, json_text(*ret_answer, "certificate"), error);
        return r < 0 ? r : write_one(folder, CLIENT_FILE_KEY, 0600, text_of(&key), error);
}

/* The folder is new, so that nobody's files are replaced. */
static int make_folder(const ClusterGroup *group, const char *folder, const Client *wish, json_t **ret_answer,
                       Error *error) {
        int r;

        if (mkdir(folder, 0700) < 0)
                return error_set_errno(error, -errno, "cannot make the folder %s here", wish->name);
        r = fill_folder(group, folder, wish, ret_answer, error);
        if (r < 0)
                (void)file_remove_tree(folder, NULL);
        return r;
}

static int make_folder_of_caller(const ClusterGroup *group, const Client *wish, json_t **ret_answer, Error *error) {
        const char *root = caller_stage_root(error);
        const char *const tar[] = {"tar", "-cf", "-", "-C", root, "--", wish->name, NULL};
        _cleanup_free_ char *folder = root ? str_printf("%s/%s", root, wish->name) : NULL;
        _cleanup_close_ int archive = memfd_create("certificate", MFD_CLOEXEC);
        int r;

        if (!folder || archive < 0)
                return -ENOMEM;
        if (user_file_look(wish->name, NULL) != -ENOENT)
                return error_set_errno(error, -EEXIST, "cannot make the folder %s here", wish->name);
        r = make_folder(group, folder, wish, ret_answer, error);
        if (r < 0)
                return r;
        r = run_program_with(&(RunProgram){.argv = tar, .out = archive, .seconds = RUN_PROGRAM_SECONDS}, NULL, error);
        if (r < 0)
                return r;
        return lseek(archive, 0, SEEK_SET) < 0 ? -errno : caller_output_tree(wish->name, archive, error);
}

static int create(const ClusterGroup *group, const Client *wish, Error *error) {
        const char *name = wish->name;
        json_auto_t *answer = NULL;
        const int r = caller_get() ? make_folder_of_caller(group, wish, &answer, error)
                                   : make_folder(group, name, wish, &answer, error);

        if (r < 0)
                return r;
        printf("The folder %s contains a certificate and its key. Anyone who has them can %s. Use:\n\n"
               "    etcdctl --endpoints %s --ca-file %s/ca.pem --cert-file %s/cert.pem --key-file %s/key.pem "
               "cluster-health\n\n",
               name,
               wish->read_only ? "read the cluster's keys, units, logs and metrics"
                               : "run programs as root on all machines",
               shell_word(address_url(json_text(answer, "address"), CLIENT_PORT).text).text, name, name, name);
        return 0;
}

int cluster_verb_client_cert(void *userdata, VerbCall *call) {
        const ClusterGroup *group = userdata;
        Client wish = {.lifetime = CLIENT_LIFETIME};
        const bool renews = call->argc == 2 && str_equals(call->argv[1], "--renew");
        bool signs = false;
        const Option options[] = {
                CLIENT_OPTIONS(wish.read_only, wish.lifetime),
                {"sign", 0, OPTION_SWITCH, NULL, NULL, NULL, &signs, NULL}, /* what a context runs */
                {0},
        };
        const char *verb = group->verb->name;
        Error error = ERROR_NONE;

        if (renews)
                return answer_context(group, NULL);
        if (!verb_read(call, options))
                return call->exit_code;
        if (client_check_lifetime(wish.lifetime, &error) < 0) {
                (void)cluster_fail(group, verb, &error);
                return CLI_USAGE;
        }
        if (machine_name_check(call->arguments.items[0], &error) < 0)
                return cluster_fail(group, verb, &error);
        TEXT_COPY(wish.name, call->arguments.items[0]);
        return signs ? answer_context(group, &wish)
                     : cluster_conclude(group, verb, create(group, &wish, &error), &error);
}
