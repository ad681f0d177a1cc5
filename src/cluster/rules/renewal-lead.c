/*
 * Leads a renewal. Each step begins only when all machines that take part have taken the one before, and these are always a
 * majority of the voters. So wherever it stops, that majority still trusts each other.
 */
#include "cluster/rules/renewal-lead.h"

#include <errno.h>
#include <strings.h>

#include "base/secret.h"
#include "cluster/rules/admit.h"
#include "cluster/rules/keys.h"
#include "cluster/rules/renewal-internal.h"
#include "cluster/rules/renewal.h"

#define PATIENCE (60 * USEC_PER_SEC)       /* for a machine without which a step cannot be taken */
#define SHORT_PATIENCE (15 * USEC_PER_SEC) /* for one that can catch up later */
#define TAKE_UP (2 * USEC_PER_SEC)         /* daemons look at changed files once a second, when a connection comes */
#define TURN_EVERY (5 * USEC_PER_SEC)

/* The survivor of a recovery may have missed renewals that its workers have seen. Its CA must still count as the newer one. */
enum { RECOVERY_GENERATIONS = 1000 };

typedef struct Renewal {
        System *system;
        const Self *self;
        Census census; /* `takes_part` says who follows */
        Buffer next, next_key, both;
        Keys board;    /* as it was last seen */
        Buffer behind; /* names of the machines that catch up later */
} Renewal;

static void renewal_deinit(Renewal *renewal) {
        cluster_census_deinit(&renewal->census);
        buffer_deinit(&renewal->next);
        secret_deinit(&renewal->next_key);
        buffer_deinit(&renewal->both);
        keys_deinit(&renewal->board);
        buffer_deinit(&renewal->behind);
}

int renewal_check_certificates(const Keys *unfinished, Error *error) {
        if (!str_equals(keys_value(unfinished, UNFINISHED_KEY, UNFINISHED_SECURE), "secure"))
                return 0;
        return error_set(error, -EBUSY, "\"faering cluster secure\" has not finished: run it again first");
}

int renewal_confirm(System *system, const Census *census, const Machine *without, Error *error) {
        _cleanup_buffer_ Buffer lost = BUFFER_INIT;
        _cleanup_free_ char *facts = NULL;

        roster_foreach (machine, &census->roster)
                if (machine != without && !census_of(census, machine)->takes_part && !machine->returns)
                        text_list(&lost, machine_label(machine));
        if (buffer_length(&lost) == 0)
                return buffer_failed(&lost);
        facts = str_printf("These machines do not answer, and have never run a version of Faering that fetches new "
                           "certificates by itself: %s. The cluster would refuse them from now on, and they would have "
                           "to be removed and to join again. To avoid that, start them first.",
                           text_of(&lost));
        return facts ? system_confirm(system, facts, error) : -ENOMEM;
}

/* ---- waiting ---- */

static const char *certificate_said(const Renewal *renewal, const Machine *machine) {
        const char *line = strchr(keys_value(&renewal->board, RENEWAL_KEY "/machines", machine->name), '\n');

        return line ? line + 1 : "";
}

static bool has_followed(const Renewal *renewal, const Machine *machine, const char *trusted, bool is_certified) {
        const char *certificate = is_certified ? keys_value(&renewal->board, RENEWAL_KEY "/certificates", machine->name)
                                               : certificate_said(renewal, machine);
        _cleanup_buffer_ Buffer wanted = BUFFER_INIT;

        return *certificate && renewal_describe(trusted, certificate, &wanted) >= 0 &&
               str_equals(keys_value(&renewal->board, RENEWAL_KEY "/machines", machine->name), text_of(&wanted));
}

static bool leave_behind(Renewal *renewal, const Machine *machine) {
        Presence *presence = census_of(&renewal->census, machine);

        if (!machine->returns || machine == census_find_self(&renewal->census, renewal->self))
                return false;
        presence->takes_part = false;
        presence->takes_part = !tally_has_majority(census_tally(&renewal->census, NULL));
        return !presence->takes_part;
}

static void find_missing(Renewal *renewal, const char *trusted, bool is_certified, bool is_late, Buffer *ret) {
        roster_foreach (machine, &renewal->census.roster)
                if (census_of(&renewal->census, machine)->takes_part &&
                    !has_followed(renewal, machine, trusted, is_certified) &&
                    !(is_late && leave_behind(renewal, machine)))
                        text_list(ret, machine_label(machine));
}

static int wait_for_all(Renewal *renewal, const char *trusted, bool is_certified, Error *error) {
        System *system = renewal->system;
        const Usec begin = system_now(system);
        Usec turn_taken = 0;

        for (;;) {
                _cleanup_buffer_ Buffer missing = BUFFER_INIT;
                const Usec now = system_now(system);
                int r;

                if (now - turn_taken >= TURN_EVERY && turn_take(system, renewal->self->own.name, NULL) >= 0)
                        turn_taken = now;
                keys_deinit(&renewal->board);
                r = system_get(system, STORE_HERE, RENEWAL_KEY, READ_QUORUM, &renewal->board, error);
                if (r < 0 && (!board_is_away(r) || now - begin >= PATIENCE))
                        return r;
                if (r >= 0 && !str_equals(keys_value(&renewal->board, RENEWAL_KEY, "trust"), trusted))
                        return error_set(error, -ESTALE, "another machine has begun a renewal of its own");
                if (r >= 0)
                        find_missing(renewal, trusted, is_certified, now - begin >= SHORT_PATIENCE, &missing);
                if (r >= 0 && buffer_length(&missing) == 0) {
                        system_sleep(system, TAKE_UP);
                        return buffer_failed(&missing);
                }
                if (now - begin >= PATIENCE)
                        return error_set(
                                error, -ETIMEDOUT,
                                "these machines do not take part: %s. The old CA stays trusted. \"journalctl "
                                "-u faering-renew\" there may say why. Run \"faering cluster renew\" when they "
                                "run, or remove them",
                                text_of(&missing));
                system_sleep(system, BOARD_PAUSE);
        }
}

/* ---- the steps ---- */

/* A removed voter can make any certificate with the old CA, so a recorded key counts and the signature does not. */
static int check_certificate(Renewal *renewal, const Machine *machine, Identity *ret, Error *error) {
        const Slice earlier = slice_from(certificate_said(renewal, machine));
        char key[KEY_DIGEST_MAX];

        if (identity_read(earlier, ret, NULL) < 0 || authority_key_digest(earlier, key, NULL) < 0 ||
            strcasecmp(ret->name, machine->name) != 0 || ret->role != machine->role ||
            (*machine->key ? !str_equals(key, machine->key) : !authority_trusts(buffer_slice(&renewal->both), earlier)))
                return error_set(error, -EPERM, "%s has shown the certificate of another machine", machine->name);
        return 0;
}

static int certify(Renewal *renewal, const Machine *machine, Error *error) {
        const Authority next = {buffer_slice(&renewal->next), buffer_slice(&renewal->next_key)};
        _cleanup_buffer_ Buffer certificate = BUFFER_INIT, sealed = BUFFER_INIT;
        Identity identity;
        int r = check_certificate(renewal, machine, &identity, error);

        if (r < 0)
                return r;
        r = authority_sign_again(&next, slice_from(certificate_said(renewal, machine)), &identity, &certificate, error);
        if (r < 0)
                return r;
        if (machine->role == MACHINE_VOTER) {
                r = authority_seal(buffer_slice(&certificate), next.key, &sealed, error);
                if (r < 0)
                        return r;
                r = board_put(renewal->system, RENEWAL_KEY "/keys", machine->name, text_of(&sealed), error);
                if (r < 0)
                        return r;
        }
        return board_put(renewal->system, RENEWAL_KEY "/certificates", machine->name, text_of(&certificate), error);
}

static int make_authority(Renewal *renewal, Error *error) {
        const Self *self = renewal->self;
        _cleanup_keys_ Keys unfinished = {0};
        unsigned generation = authority_generations(slice_from(self->trusted)).highest;
        int r = system_get(renewal->system, STORE_HERE, UNFINISHED_KEY, READ_QUORUM, &unfinished, error);

        if (r < 0)
                return r;
        generation += *keys_value(&unfinished, UNFINISHED_KEY, UNFINISHED_RECOVER) ? RECOVERY_GENERATIONS : 1;
        r = authority_make(self->cluster, generation, &renewal->next, &renewal->next_key, error);
        if (r < 0)
                return r;
        return buffer_printf(&renewal->both, "%s%s", text_of(&renewal->next), self->trusted);
}

/* Right after a change of the members there may be an election, in which nobody takes part. */
static int find_followers(Renewal *renewal, Error *error) {
        const Usec end = system_now(renewal->system) + SHORT_PATIENCE;

        for (;;) {
                bool is_settled;
                int r;

                cluster_census_deinit(&renewal->census);
                r = census_take(renewal->system, renewal->self, &renewal->census, error);
                is_settled = r >= 0 && tally_has_majority(census_tally(&renewal->census, NULL));
                if (system_now(renewal->system) >= end)
                        return r < 0 || is_settled ? r : error_set(error, -EBUSY, "most of the voters do not answer");
                roster_foreach (machine, &renewal->census.roster) {
                        const Presence *presence = census_of(&renewal->census, machine);

                        is_settled = is_settled && presence->answers == presence->takes_part;
                }
                if (is_settled)
                        return 0;
                system_sleep(renewal->system, USEC_PER_SEC);
        }
}

static int take_steps(Renewal *renewal, Error *error) {
        System *system = renewal->system;
        int r = board_put(system, RENEWAL_KEY, "trust", text_of(&renewal->both), error);

        if (r < 0)
                return r;
        r = system_begin_errand(system, ERRAND_RENEW, error);
        if (r < 0)
                return r;
        r = wait_for_all(renewal, text_of(&renewal->both), false, error);
        if (r < 0)
                return r;
        roster_foreach (machine, &renewal->census.roster) {
                r = census_of(&renewal->census, machine)->takes_part ? certify(renewal, machine, error) : 0;
                if (r < 0)
                        return r;
        }
        r = wait_for_all(renewal, text_of(&renewal->both), true, error);
        if (r < 0)
                return r;
        r = board_put(system, RENEWAL_KEY, "trust", text_of(&renewal->next), error);
        return r < 0 ? r : wait_for_all(renewal, text_of(&renewal->next), true, error);
}

static void tell_who_is_behind(Renewal *renewal) {
        roster_foreach (machine, &renewal->census.roster)
                if (!census_of(&renewal->census, machine)->takes_part && machine->returns)
                        text_list(&renewal->behind, machine_label(machine));
        if (buffer_length(&renewal->behind) > 0)
                system_say(renewal->system, "These machines fetch their new certificates when they are back: %s.",
                           text_of(&renewal->behind));
}

/* "secure --finish" has steps of its own left. */
static int end_unfinished(System *system, Error *error) {
        _cleanup_keys_ Keys unfinished = {0};
        int r = system_get(system, STORE_HERE, UNFINISHED_KEY, READ_QUORUM, &unfinished, error);

        if (r < 0)
                return r;
        for (size_t i = 0; i < unfinished.paths.length; i++) {
                if (str_equals(keys_name(&unfinished, i), UNFINISHED_SECURE))
                        continue;
                r = system_clear(system, STORE_HERE, unfinished.paths.items[i], error);
                if (r < 0)
                        return r;
        }
        return 0;
}

int renewal_lead(System *system, const Self *self, Error *error) {
        _cleanup_(renewal_deinit) Renewal renewal = {.system = system, .self = self};
        int r = find_followers(&renewal, error);

        if (r < 0)
                return r;
        r = make_authority(&renewal, error);
        if (r < 0)
                return r;
        r = system_clear(system, STORE_HERE, RENEWAL_KEY, error); /* what an earlier one has left */
        if (r < 0)
                return r;
        r = take_steps(&renewal, error);
        if (r == -ESTALE)
                return r;
        (void)system_clear(system, STORE_HERE, RENEWAL_KEY, NULL); /* otherwise it expires */
        system_end_errand(system, ERRAND_RENEW);
        if (r < 0)
                return r;
        r = system_clear(system, STORE_HERE, TOKENS_KEY, error); /* newcomers would not know the CA by them */
        if (r < 0)
                return r;
        tell_who_is_behind(&renewal);
        return end_unfinished(system, error);
}

/* ---- the command ---- */

static int check_renewal(System *system, const Self *self, Error *error) {
        _cleanup_census_ Census census = {0};
        _cleanup_keys_ Keys unfinished = {0};
        _cleanup_buffer_ Buffer absent = BUFFER_INIT;
        int r = census_take(system, self, &census, error);

        if (r < 0)
                return r;
        r = system_get(system, STORE_HERE, UNFINISHED_KEY, READ_QUORUM, &unfinished, error);
        if (r < 0)
                return r;
        r = renewal_check_certificates(&unfinished, error);
        if (r < 0)
                return r;
        census_list_absent(&census, NULL, true, &absent);
        if (!tally_has_majority(census_tally(&census, NULL)))
                return error_set(error, -EBUSY, "most of the voters have to answer, and these do not: %s",
                                 text_of(&absent));
        return renewal_confirm(system, &census, NULL, error);
}

static int renew_in_turn(System *system, const Self *self, Error *error) {
        int r = check_renewal(system, self, error);

        if (r < 0)
                return COMMAND_REFUSED;
        r = turn_take(system, self->own.name, error); /* the question may have taken long */
        if (r < 0)
                return COMMAND_REFUSED;
        r = system_set(system, STORE_HERE, UNFINISHED_KEY "/" UNFINISHED_RENEW, "renew", 0, error);
        return r < 0 ? r : renewal_lead(system, self, error);
}

int command_renew(System *system, Error *error) {
        const Unfinished unfinished = unfinished_read(system);
        const bool ends_recovery = str_equals(unfinished.verb, "recover") && *unfinished.step;
        _cleanup_self_ Self self = {0};
        int r;

        if (self_read_voter(system, &self, error) < 0 ||
            (!ends_recovery && unfinished_check_other(system, "renew", error) < 0) ||
            census_take_turn(system, &self, error) < 0)
                return COMMAND_REFUSED;
        r = renew_in_turn(system, &self, error);
        turn_release(system, STORE_HERE);
        return r == 0 && ends_recovery ? unfinished_end(system, error) : r;
}
