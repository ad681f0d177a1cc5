/*
 * libnftables waits for the kernel with select(), and so aborts the program if its socket's descriptor is above 1023.
 * An engine with a few hundred published ports has that many open. Each command therefore runs in a short-lived thread
 * with an empty table of descriptors.
 */
#include "containers/network/nft.h"

#include <errno.h>
#include <limits.h>
#include <nftables/libnftables.h>
#include <pthread.h>
#include <signal.h>
#include <unistd.h>

#include "base/str.h"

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

json_t *nft_list(const char *command) {
        json_auto_t *root = NULL;

        return run(&(Job){.commands = command, .listing = &root}) < 0 ? NULL
                                                                      : json_incref(json_object_get(root, "nftables"));
}
