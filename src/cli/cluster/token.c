/* token: prints what a machine needs to join. */
#include <stdio.h>

#include "base/random.h"
#include "cli/cluster/cluster.h"
#include "cluster/rules/self.h"

#define LIFETIME_MIN (60 * USEC_PER_SEC)
#define LIFETIME_MAX (7 * 24 * 3600 * USEC_PER_SEC)

static void print_time(Usec time) {
        uint64_t minutes = time / (60 * USEC_PER_SEC);

        if (minutes % 60 != 0)
                printf("%llu minute%s", (unsigned long long)minutes, minutes == 1 ? "" : "s");
        else if (minutes == 60)
                printf("hour");
        else
                printf("%llu hours", (unsigned long long)(minutes / 60));
}

int cluster_print_token(const ClusterGroup *group, const char *verb, const TokenOffer *offer) {
        _cleanup_self_ Self self = {0};
        char text[TOKEN_TEXT_MAX];
        Error error = ERROR_NONE;
        Token token;

        if (command_token(group->system, offer, &token, &error) != 0 || self_read(group->system, &self, &error) < 0)
                return cluster_fail(group, verb, &error);
        token_format(&token, text);
        if (str_equals(verb, "init"))
                printf("Cluster \"%s\" started on %s. ", self.cluster, self.own.address);
        printf("To add a %s, run there within the next ", offer->role == MACHINE_WORKER ? "worker" : "machine");
        print_time(offer->lifetime);
        printf(":\n\n    faering cluster join %s %s\n\n", self.own.address, text);
        if (authority_is_provisional(slice_from(self.trusted)))
                printf("It ends earlier if the last machine of the cloud-configs joins before.\n");
        return CLI_OK;
}

/* Nothing but the token, for scripts that write cloud-configs. */
static int print_new(void) {
        uint8_t secret[TOKEN_PART];
        char text[TOKEN_TEXT_MAX];
        Token token;

        random_secret(secret, sizeof(secret));
        token = token_found(secret);
        token_format(&token, text);
        printf("%s\n", text);
        return CLI_OK;
}

int cluster_verb_token(void *userdata, VerbCall *call) {
        const ClusterGroup *group = userdata;
        TokenOffer offer = {.lifetime = TOKEN_LIFETIME};
        bool worker = false, founding = false;
        const Option options[] = {
                {"worker", 0, OPTION_SWITCH, NULL, NULL, "for machines that run units and are not members of the store",
                 &worker, NULL},
                {"ttl", 0, OPTION_DURATION, "TIME", NULL, "how long it can be used, from 1min to 7d (default: 1h)",
                 &offer.lifetime, NULL},
                {"rotate", 0, OPTION_SWITCH, NULL, NULL, "revoke all earlier tokens", &offer.others_end, NULL},
                {"new", 0, OPTION_SWITCH, NULL, NULL,
                 "for the cloud-configs of machines that will create a cluster; can be run on any computer", &founding,
                 NULL},
                {0},
        };

        if (!verb_read(call, options))
                return call->exit_code;
        if (offer.lifetime < LIFETIME_MIN || offer.lifetime > LIFETIME_MAX)
                return cli_refuse(group->program, "token: --ttl must be from 1min to 7d");
        if (founding && (worker || offer.others_end || offer.lifetime != TOKEN_LIFETIME))
                return cli_refuse(group->program, "token: --new cannot be combined with other options");
        if (founding)
                return print_new();
        if (cluster_forward(call, NULL))
                return call->exit_code;
        offer.role = worker ? MACHINE_WORKER : MACHINE_VOTER;
        return cluster_print_token(group, "token", &offer);
}
