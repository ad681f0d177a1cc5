#include "cluster/rules/renewal.h"

#include <errno.h>
#include <openssl/sha.h>
#include <stdio.h>
#include <sys/stat.h>

#include "cluster/rules/board.h"
#include "os/file.h"

enum {
        MACHINES_SECONDS = 60, /* for all machines to take a step */
        TAKE_UP_MSEC = 2000,   /* daemons look at changed files once a second, when a connection comes */
};

static void sleep_msec(long msec) {
        const struct timespec time = {msec / 1000, msec % 1000 * 1000000};

        (void)nanosleep(&time, NULL);
}

/* What a machine says of itself: a digest of whom it trusts, a line end, its certificate. */
static int describe(Slice trusted, Slice certificate, Buffer *text) {
        unsigned char digest[SHA256_DIGEST_LENGTH];

        (void)SHA256((const unsigned char *)trusted.data, trusted.length, digest);
        for (size_t i = 0; i < sizeof(digest); i++)
                (void)buffer_printf(text, "%02x", digest[i]);
        (void)buffer_append_byte(text, '\n');
        return buffer_append(text, certificate.data, certificate.length);
}

/* ---- following ---- */

static int read_own(const MachineHost *host, const char *path, Buffer *text, Error *error) {
        _cleanup_free_ char *full = str_printf("%s%s", host->root, path);

        return full ? file_read(full, FILE_SMALL_MAX, text, error) : -ENOMEM;
}

/* 1: it was another. */
static int replace(const MachineHost *host, const char *path, mode_t mode, Slice now, const char *wanted,
                   Error *error) {
        _cleanup_free_ char *full = str_printf("%s%s", host->root, path);
        int r;

        if (!*wanted || slice_equals(now, slice_from(wanted)))
                return 0;
        r = full ? file_replace(full, mode, slice_from(wanted), true, error) : -ENOMEM;
        return r < 0 ? r : 1;
}

static int take_authority_key(const MachineHost *host, Slice certificate, const char *sealed, Error *error) {
        _cleanup_buffer_ Buffer own_key = BUFFER_INIT, key = BUFFER_INIT, now = BUFFER_INIT;
        int r;

        if (!*sealed)
                return 0;
        r = read_own(host, MACHINE_KEY, &own_key, error);
        if (r >= 0)
                r = authority_unseal(certificate, buffer_slice(&own_key), slice_from(sealed), &key, error);
        if (r >= 0)
                r = read_own(host, MACHINE_AUTHORITY_KEY, &now, error);
        if (r >= 0 && buffer_string(&key))
                r = replace(host, MACHINE_AUTHORITY_KEY, 0600, buffer_slice(&now), buffer_string(&key), error);
        return r;
}

/* Trust comes first: others may show certificates of the next authority as soon as this machine has said that it trusts it. */
static int take_step(StoreLink *store, const MachineHost *host, const char *name, const StoreNode *top, Error *error) {
        const char *trust = board_value(top, "trust", ""), *wanted = board_value(top, "certificates", name);
        _cleanup_buffer_ Buffer trusted = BUFFER_INIT, certificate = BUFFER_INIT, said = BUFFER_INIT;
        int r = read_own(host, MACHINE_AUTHORITY, &trusted, error), changes = 0;

        if (r >= 0)
                r = read_own(host, MACHINE_CERTIFICATE, &certificate, error);
        if (r >= 0)
                changes = r = replace(host, MACHINE_AUTHORITY, 0644, buffer_slice(&trusted), trust, error);
        if (r >= 0 && *wanted) /* the key is sealed for that certificate, which is written after it */
                r = take_authority_key(host, slice_from(wanted), board_value(top, "keys", name), error);
        changes += r > 0;
        if (r >= 0)
                r = replace(host, MACHINE_CERTIFICATE, 0644, buffer_slice(&certificate), wanted, error);
        if (r >= 0 && changes + r > 0)
                r = machine_refresh(host, error);
        if (r >= 0)
                r = describe(*trust ? slice_from(trust) : buffer_slice(&trusted),
                             *wanted ? slice_from(wanted) : buffer_slice(&certificate), &said);
        if (r < 0 || str_equals(board_value(top, "machines", name), buffer_string(&said) ?: ""))
                return r;
        return board_put(store, RENEWAL_KEY, "machines", name, buffer_slice(&said), error);
}

int renewal_follow(StoreLink *store, const MachineHost *host, const char *name, Error *error) {
        Usec end = clock_monotonic() + BOARD_SECONDS * USEC_PER_SEC;

        while (clock_monotonic() < end) {
                _cleanup_store_node_ StoreNode *top = NULL;
                int r = board_look(store, RENEWAL_KEY, &top, error);

                /* the store may be away for a moment: its members change certificates, too */
                if (r >= 0 && !*board_value(top, "trust", ""))
                        return 0;
                if (r >= 0)
                        r = take_step(store, host, name, top, error);
                if (r < 0 && !board_is_away(r))
                        return r;
                board_pause();
        }
        return error_set(error, -ETIMEDOUT, "the machine that leads the renewal did not finish it: run it again");
}

/* ---- leading ---- */

static int list_machines(Renewal *renewal, StoreLink *store, Error *error) {
        _cleanup_store_node_ StoreNode *workers = NULL;
        json_auto_t *members = NULL;
        json_t *one;
        size_t i;
        int r = store_link_list_members(store, &members, error);

        if (r >= 0)
                r = workers_list(store, &workers, error);
        if (r < 0)
                return r;
        json_array_foreach (members, i, one) {
                if (!*json_text(one, "name"))
                        return error_set(error, -EBUSY, "a machine is just joining: try again in a moment");
                r = r < 0 ? r : string_list_add(&renewal->voters, json_text(one, "name"));
        }
        for (i = 0; r >= 0 && i < workers->node_count; i++)
                r = string_list_add(&renewal->workers, store_node_name(&workers->nodes[i]));
        return r;
}

int renewal_begin(Renewal *renewal, StoreLink *store, const char *cluster, Slice authority, Error *error) {
        int r = authority_make(cluster, &renewal->next, &renewal->next_key, error);

        if (r < 0)
                return r;
        (void)buffer_append(&renewal->both, buffer_data(&renewal->next), buffer_length(&renewal->next));
        if (buffer_append(&renewal->both, authority.data, authority.length) < 0)
                return -ENOMEM;
        (void)store_link_clear(store, RENEWAL_KEY, NULL); /* what an earlier one has left */
        r = board_put(store, RENEWAL_KEY, "trust", "", buffer_slice(&renewal->both), error);
        return r < 0 ? r : list_machines(renewal, store, error); /* from now on nobody joins */
}

/* Whether a machine trusts these, and has the certificate that was made for it (NULL: any). */
static bool has_followed(const StoreNode *top, const char *name, Slice trusted, const char *certificate) {
        const char *said = board_value(top, "machines", name), *line = strchr(said, '\n');
        _cleanup_buffer_ Buffer wanted = BUFFER_INIT;

        return line && describe(trusted, slice_from(certificate ?: line + 1), &wanted) >= 0 &&
               str_equals(said, buffer_string(&wanted) ?: "");
}

/* The names of those that have not; "" when all have. */
static void find_missing(const Renewal *renewal, const StoreNode *top, Slice trusted, bool certified, Buffer *missing) {
        const StringList *const lists[] = {&renewal->voters, &renewal->workers};

        for (size_t l = 0; l < ARRAY_SIZE(lists); l++)
                for (size_t i = 0; i < lists[l]->length; i++) {
                        const char *name = lists[l]->items[i];

                        if (!has_followed(top, name, trusted,
                                          certified ? board_value(top, "certificates", name) : NULL))
                                (void)buffer_printf(missing, "%s%s", buffer_length(missing) ? ", " : "", name);
                }
}

/* *ret_top: as it stands then, to be released. */
static int wait_for_all(const Renewal *renewal, StoreLink *store, Slice trusted, bool certified, StoreNode **ret_top,
                        Error *error) {
        Usec end = clock_monotonic() + MACHINES_SECONDS * USEC_PER_SEC;

        for (;;) {
                _cleanup_store_node_ StoreNode *top = NULL;
                _cleanup_buffer_ Buffer missing = BUFFER_INIT;
                int r = board_look(store, RENEWAL_KEY, &top, error);

                if (r >= 0)
                        find_missing(renewal, top, trusted, certified, &missing);
                if (r >= 0 && buffer_length(&missing) == 0) {
                        if (ret_top)
                                *ret_top = take_ptr(top);
                        sleep_msec(TAKE_UP_MSEC);
                        return 0;
                }
                if (clock_monotonic() >= end)
                        return r < 0 ? r
                                     : error_set(error, -ETIMEDOUT,
                                                 "these machines do not take part: %s. The old CA stays "
                                                 "trusted. \"journalctl -u faering-renew\" there may say why. Run "
                                                 "\"faering cluster "
                                                 "renew\" again when they run, or remove them",
                                                 buffer_string(&missing) ?: "");
                board_pause();
        }
}

static int certify(const Renewal *renewal, StoreLink *store, const StoreNode *top, const char *name, bool votes,
                   Error *error) {
        const Authority next = {buffer_slice(&renewal->next), buffer_slice(&renewal->next_key)};
        const char *said = board_value(top, "machines", name), *line = strchr(said, '\n');
        Slice earlier = slice_from(line ? line + 1 : "");
        _cleanup_buffer_ Buffer certificate = BUFFER_INIT, sealed = BUFFER_INIT;
        Identity identity;
        int r = identity_read(earlier, &identity, error);

        if (r >= 0 && (strcasecmp(identity.name, name) != 0 || (identity.role == MACHINE_VOTER) != votes))
                r = error_set(error, -EPERM, "%s has the certificate of another machine", name);
        if (r >= 0)
                r = authority_sign_again(&next, buffer_slice(&renewal->both), earlier, &certificate, error);
        if (r >= 0 && votes)
                r = authority_seal(buffer_slice(&certificate), next.key, &sealed, error);
        if (r >= 0 && votes)
                r = board_put(store, RENEWAL_KEY, "keys", name, buffer_slice(&sealed), error);
        return r < 0 ? r : board_put(store, RENEWAL_KEY, "certificates", name, buffer_slice(&certificate), error);
}

int renewal_lead(Renewal *renewal, StoreLink *store, Error *error) {
        _cleanup_store_node_ StoreNode *top = NULL;
        int r = wait_for_all(renewal, store, buffer_slice(&renewal->both), false, &top, error);

        for (size_t i = 0; r >= 0 && i < renewal->voters.length; i++)
                r = certify(renewal, store, top, renewal->voters.items[i], true, error);
        for (size_t i = 0; r >= 0 && i < renewal->workers.length; i++)
                r = certify(renewal, store, top, renewal->workers.items[i], false, error);
        if (r >= 0)
                r = wait_for_all(renewal, store, buffer_slice(&renewal->both), true, NULL, error);
        if (r >= 0)
                r = board_put(store, RENEWAL_KEY, "trust", "", buffer_slice(&renewal->next), error);
        if (r >= 0)
                r = wait_for_all(renewal, store, buffer_slice(&renewal->next), true, NULL, error);
        return r < 0 ? r : tokens_end(store, error); /* newcomers would not know the authority by them */
}

void renewal_end(Renewal *renewal, StoreLink *store) {
        (void)store_link_clear(store, RENEWAL_KEY, NULL);
        if (buffer_length(&renewal->next_key) > 0)
                explicit_bzero(buffer_data(&renewal->next_key), buffer_length(&renewal->next_key));
        buffer_deinit(&renewal->next);
        buffer_deinit(&renewal->next_key);
        buffer_deinit(&renewal->both);
        string_list_deinit(&renewal->voters);
        string_list_deinit(&renewal->workers);
}
