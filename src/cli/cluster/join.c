/* join: makes this machine one of a cluster, by a token. */
#include <stdio.h>

#include "base/secret.h"
#include "base/text-file.h"
#include "cli/cluster/network.h"
#include "cluster/assemble/assemble.h"
#include "cluster/rules/paths.h"

enum { TOKEN_INPUT_MAX = 4096 };

/* "-" stands for standard input, because all users of a machine can read its command lines. */
static int read_token(const char *argument, Token *ret, Error *error) {
        _cleanup_secret_text_ char *text = NULL;
        char input[TOKEN_INPUT_MAX];
        Error doubt = ERROR_NONE;
        Slice bytes;
        int r;

        if (!str_equals(argument, "-"))
                return token_parse(argument, ret, error);
        bytes = (Slice){input, fread(input, 1, sizeof(input), stdin)};
        r = text_file_read_password(slice_trim(bytes), &text, &doubt, error);
        explicit_bzero(input, sizeof(input));
        if (r < 0)
                return error_prefix(error, r, "cannot take the token on standard input");
        return token_parse(text, ret, error);
}

int cluster_verb_join(void *userdata, VerbCall *call) {
        const ClusterGroup *group = userdata;
        const Ui ui = cli_ui(group->program);
        _cleanup_free_ char *name = NULL, *address = NULL;
        bool only_votes = false;
        const Option options[] = {
                {"address", 0, OPTION_STRING, "ADDRESS", NULL,
                 "address at which other machines reach this one (default: the one used to reach MACHINE)", &address,
                 NULL},
                {"name", 0, OPTION_STRING, "NAME", NULL, "name of this machine (default: the host name)", &name, NULL},
                {"vote-only", 0, OPTION_SWITCH, NULL, NULL, "join as a member that gets no units, copies or images",
                 &only_votes, NULL},
                {0},
        };
        JoinRetry retry;
        Token token;
        Error error = ERROR_NONE;
        int r;

        if (!verb_read(call, options))
                return call->exit_code;
        if (read_token(call->arguments.items[1], &token, &error) < 0 || cluster_take_machine(group, &error) < 0)
                return cluster_fail(group, "join", &error);
        r = join_voter(group->system, &ui, call->arguments.items[0], &token, &(Newcomer){name, address, only_votes},
                       &retry, &error);
        if (r == 0)
                network_fit_machine(group);
        return cluster_conclude(group, "join", r, &error);
}

int cluster_verb_assemble(void *userdata, VerbCall *call) {
        const ClusterGroup *group = userdata;
        _cleanup_free_ char *machines = NULL, *token = NULL;
        const Ui ui = cli_ui(group->program);
        const Option options[] = {
                {"machines", 0, OPTION_STRING, "ADDRESSES", "FAERING_CLUSTER_MACHINES",
                 "addresses of the machines that create the cluster, or of some members", &machines, NULL},
                {"token", 0, OPTION_STRING, "TOKEN", "FAERING_CLUSTER_TOKEN",
                 "of \"token --new\" to create a cluster, of \"token\" to join one", &token, NULL},
                {0},
        };
        Error error = ERROR_NONE;
        bool is_new;
        int r;

        if (!verb_read(call, options))
                return call->exit_code;
        is_new = !system_has(group->system, MACHINE_CERTIFICATE); /* the verb runs at each boot */
        r = assemble_machine(group->system, &ui, machines, token, &error);
        if (r == 0 && is_new)
                network_fit_machine(group);
        return cluster_conclude(group, "assemble", r, &error);
}
