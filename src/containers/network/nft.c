/*
 * libnftables waits for the kernel with select(), and so aborts the program if its socket's descriptor is above 1023.
 * An engine with a few hundred published ports has that many open. Each command therefore runs in a short-lived thread
 * with an empty table of descriptors.
 */
#include "containers/network/nft.h"

#include <arpa/inet.h>
#include <errno.h>
#include <libmnl/libmnl.h>
#include <limits.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <nftables/libnftables.h>
#include <pthread.h>
#include <signal.h>
#include <unistd.h>

#include "containers/network/rules.h"

enum { DUMP_MAX = 32768 };

typedef struct Job {
        const char *commands;
        json_t **listing; /* NULL: none is wanted */
        Error *error;
        int result;
} Job;

static int run_commands(const Job *job, struct nft_ctx *context) {
        Slice rest, said;

        if (job->listing)
                nft_ctx_output_set_flags(context, NFT_CTX_OUTPUT_JSON | NFT_CTX_OUTPUT_HANDLE | NFT_CTX_OUTPUT_TERSE);
        (void)nft_ctx_buffer_error(context);
        (void)nft_ctx_buffer_output(context);
        if (nft_run_cmd_from_buffer(context, job->commands) == 0) {
                if (job->listing)
                        *job->listing = json_loads(nft_ctx_get_output_buffer(context) ?: "", 0, NULL);
                return 0;
        }
        rest = slice_from(nft_ctx_get_error_buffer(context) ?: "");
        (void)slice_split(&rest, '\n', &said);
        return error_set(job->error, -EIO,
                         "the kernel rejected the rules of the containers' network (is nf_tables there, with nat and "
                         "fib?): %.*s",
                         (int)said.length, said.data);
}

static void *run_job(void *userdata) {
        Job *job = userdata;
        struct nft_ctx *context;

        /* Before Linux 5.9 this fails, and the thread goes on with the program's table. */
        (void)close_range(STDERR_FILENO + 1, UINT_MAX, CLOSE_RANGE_UNSHARE);
        context = nft_ctx_new(NFT_CTX_DEFAULT);
        if (!context) {
                job->result = error_set(job->error, -ENOMEM, "no memory for the firewall rules");
                return NULL;
        }
        job->result = run_commands(job, context);
        nft_ctx_free(context);
        return NULL;
}

static int run(Job *job) {
        sigset_t all, before;
        pthread_t thread;
        int r;

        /* libuv's signal handler writes to a descriptor that the thread does not have. */
        (void)sigfillset(&all);
        (void)pthread_sigmask(SIG_SETMASK, &all, &before);
        r = pthread_create(&thread, NULL, run_job, job);
        (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
        if (r != 0)
                return error_set_errno(job->error, -r, "cannot start a thread for the firewall rules");
        (void)pthread_join(thread, NULL);
        return job->result;
}

int nft_apply(const char *commands, Error *error) {
        return run(&(Job){.commands = commands, .error = error});
}

int nft_rewrite_table(const char *table, bool ipv6, const char *commands, Error *error) {
        _cleanup_buffer_ Buffer anew = BUFFER_INIT;

        if (nft_apply(commands, NULL) >= 0)
                return 0;
        if (rules_format_removal(table, ipv6, &anew) < 0 || buffer_append_string(&anew, commands) < 0 ||
            !buffer_string(&anew))
                return -ENOMEM;
        return nft_apply(buffer_string(&anew), error);
}

json_t *nft_list(const char *command) {
        json_auto_t *root = NULL;

        return run(&(Job){.commands = command, .listing = &root}) < 0 ? NULL
                                                                      : json_incref(json_object_get(root, "nftables"));
}

/* ---- tables ---- */

typedef struct Chain {
        const char *table;
        bool filters;
} Chain;

static int on_hook_attribute(const struct nlattr *attribute, void *userdata) {
        Chain *chain = userdata;

        if (mnl_attr_get_type(attribute) == NFTA_HOOK_HOOKNUM)
                chain->filters = ntohl(mnl_attr_get_u32(attribute)) == NF_INET_LOCAL_IN ||
                                 ntohl(mnl_attr_get_u32(attribute)) == NF_INET_FORWARD;
        return MNL_CB_OK;
}

static int on_chain_attribute(const struct nlattr *attribute, void *userdata) {
        Chain *chain = userdata;

        if (mnl_attr_get_type(attribute) == NFTA_CHAIN_TABLE)
                chain->table = mnl_attr_get_str(attribute);
        return mnl_attr_get_type(attribute) == NFTA_CHAIN_HOOK
                       ? mnl_attr_parse_nested(attribute, on_hook_attribute, chain)
                       : MNL_CB_OK;
}

/* The chains of a table come one after the other. */
static int on_chain(const struct nlmsghdr *header, void *userdata) {
        static const char *const families[NFPROTO_NUMPROTO] = {
                [NFPROTO_INET] = "inet", [NFPROTO_IPV4] = "ip", [NFPROTO_IPV6] = "ip6"};
        const unsigned family = ((const struct nfgenmsg *)mnl_nlmsg_get_payload(header))->nfgen_family;
        _cleanup_free_ char *name = NULL;
        StringList *tables = userdata;
        Chain chain = {0};

        (void)mnl_attr_parse(header, sizeof(struct nfgenmsg), on_chain_attribute, &chain);
        if (!chain.table || !chain.filters || family >= NFPROTO_NUMPROTO || !families[family])
                return MNL_CB_OK;
        name = str_printf("%s %s", families[family], chain.table);
        if (name && tables->length > 0 && str_equals(tables->items[tables->length - 1], name))
                return MNL_CB_OK;
        return string_list_take(tables, take_ptr(name)) < 0 ? MNL_CB_ERROR : MNL_CB_OK;
}

/* Lists all objects of one type. `family` may be NFPROTO_UNSPEC. */
static int dump(uint16_t type, uint8_t family, mnl_cb_t read, void *userdata) {
        const struct {
                struct nlmsghdr header;
                struct nfgenmsg all;
        } request = {.header = {.nlmsg_len = sizeof(request),
                                .nlmsg_type = NFNL_SUBSYS_NFTABLES << 8 | type,
                                .nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP},
                     .all.nfgen_family = family};
        _cleanup_close_ int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_NETFILTER);
        _Alignas(struct nlmsghdr) char bytes[DUMP_MAX];
        int r = MNL_CB_OK;

        if (fd < 0 || send(fd, &request, sizeof(request), 0) < 0)
                return -errno;
        while (r > MNL_CB_STOP) {
                const ssize_t n = recv(fd, bytes, sizeof(bytes), 0);

                r = n < 0 ? MNL_CB_ERROR : mnl_cb_run(bytes, (size_t)n, 0, 0, read, userdata);
        }
        return r < 0 ? -errno : 0;
}

/* The kernel is asked directly. With 270 networks libnftables needs 0.3 s for "list chains", and 10 s for "list tables". */
int nft_list_filtering_tables(StringList *tables) {
        return dump(NFT_MSG_GETCHAIN, NFPROTO_UNSPEC, on_chain, tables);
}

typedef struct RuleCount {
        const char *table;
        int count;
} RuleCount;

static int on_rule(const struct nlmsghdr *header, void *userdata) {
        const struct nlattr *attribute;
        RuleCount *rules = userdata;

        mnl_attr_for_each(attribute, header, sizeof(struct nfgenmsg)) rules->count +=
                mnl_attr_get_type(attribute) == NFTA_RULE_TABLE &&
                str_equals(mnl_attr_get_str(attribute), rules->table);
        return MNL_CB_OK;
}

int nft_count_rules(const char *table) {
        RuleCount rules = {.table = table};
        const int r = dump(NFT_MSG_GETRULE, NFPROTO_IPV4, on_rule, &rules);

        return r < 0 ? r : rules.count;
}
