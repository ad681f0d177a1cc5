/* Connects a receiver's ledgers with the store, the disk and the network. A ledger is saved before its message is sent. */
#include "monitoring/notify/service/receiver.h"

#include <errno.h>

#include "base/json.h"
#include "base/random.h"
#include "base/secret.h"
#include "cluster/rules/paths.h"
#include "fleet/secrets/bundle.h"
#include "fleet/secrets/store.h"
#include "monitoring/notify/message.h"
#include "monitoring/status/daemons.h"
#include "os/file.h"
#include "os/folder.h"

enum { RESULT_SEC = 60 };

/* ---- the list ---- */

/* fleet's API would need a majority. */
static int unseal_url(const char *reference, char **ret, Error *error) {
        _cleanup_secret_store_ SecretStore secrets = {.state_dir = MACHINE_FLEET_DATA, .ca_file = MACHINE_AUTHORITY};
        _cleanup_secret_ Buffer packed = BUFFER_INIT;
        _cleanup_bundle_ Bundle bundle = {0};
        int r = store_link_open(&secrets.store, "unix://" STORE_SOCKET, NULL, error)
                        ?: secret_store_read_bundle(&secrets, reference, &packed, error);

        if (r == -ENOENT)
                return error_set(error, r, "the bundle with its URL was removed; add the URL again");
        if (r < 0)
                return error_prefix(error, r, "its URL cannot be unsealed");
        r = bundle_read(buffer_slice(&packed), &bundle, error);
        if (r < 0 || bundle.count != 1)
                return error_set(error, -EBADMSG, "the bundle %s has no URL", reference);
        *ret = slice_dup(bundle.entries[0].data);
        return *ret ? 0 : error_set(error, -ENOMEM, "out of memory");
}

static json_t *new_ledger(void) {
        return json_pack("{s:i}", "format", NOTIFY_LEDGER_FORMAT);
}

static Key own_path(const Receiver *receiver) {
        return key_in(NOTIFY_DIRECTORY, json_text(receiver->record, "id"));
}

static json_t *load_own_ledger(const Receiver *receiver, const char *path) {
        json_auto_t *ledger = json_load_file(path, 0, NULL);

        if (notify_number(ledger, "format") <= NOTIFY_FORMAT)
                return json_is_object(ledger) ? take_ptr(ledger) : new_ledger();
        ui_complain(
                receiver->ui,
                "%s has format %lld, and this release reads format %d, so this voter does not report a lost majority",
                path, notify_number(ledger, "format"), NOTIFY_FORMAT);
        return NULL;
}

Receiver *receiver_free(Receiver *receiver) {
        Receiver *next = receiver->next;

        (void)post_free(receiver->cluster_post);
        (void)post_free(receiver->own_post);
        (void)post_free(receiver->test_post);
        json_decref(receiver->record);
        json_decref(receiver->own_ledger);
        secret_freep(&receiver->url);
        free(receiver);
        return next;
}

int receivers_update(Receiver **list, const Ui *ui, const json_t *records) {
        json_t *all = json_object_get(records, "receivers"), *record;
        bool has_new = false;
        const char *name;

        for (Receiver **link = list; *link;) {
                Receiver *receiver = *link;

                record = json_object_get(all, receiver->name);
                if (!str_equals(json_text(record, "id"), json_text(receiver->record, "id")) ||
                    notify_records_check(records, record, NULL) < 0) {
                        *link = receiver_free(receiver);
                        continue;
                }
                /* New options leave the attempts alone that are under way. */
                has_new |= !json_equal(record, receiver->record);
                (void)json_incref(record);
                json_decref(receiver->record);
                receiver->record = record;
                link = &receiver->next;
        }
        json_object_foreach (all, name, record) {
                Receiver *receiver = *list;

                if (notify_records_check(records, record, NULL) < 0) /* "faering status" reports it */
                        continue;
                while (receiver && !str_equals(receiver->name, name))
                        receiver = receiver->next;
                if (!receiver) {
                        receiver = malloc(sizeof(*receiver));
                        if (!receiver)
                                return -ENOMEM;
                        *receiver = (Receiver){.next = *list, .ui = ui, .record = json_incref(record)};
                        TEXT_COPY(receiver->name, name);
                        receiver->own_ledger = load_own_ledger(receiver, own_path(receiver).text);
                        *list = receiver;
                        has_new = true;
                }
                if (!receiver->url)
                        (void)unseal_url(json_text(record, "bundle"), &receiver->url, &receiver->url_error);
        }
        return has_new;
}

void receivers_sweep_files(const json_t *records) {
        _cleanup_(closedirp) DIR *directory = opendir(NOTIFY_DIRECTORY);

        if (!directory)
                return;
        for (const struct dirent *file = readdir(directory); file; file = readdir(directory))
                if (notify_records_is_orphan(records, file->d_name))
                        (void)unlinkat(dirfd(directory), file->d_name, 0);
}

/* ---- messages ---- */

/* Starts to send, unless there is no message or the slot is in use. */
static int send_message(const Receiver *receiver, const json_t *message, Post **slot) {
        const NotifyTarget target = {json_text(receiver->record, "form"), receiver->url,
                                     json_text(receiver->record, "from"), json_text(receiver->record, "to")};

        if (!message || *slot)
                return 0;
        *slot = post_start(message, &target, receiver->url_error.text);
        return *slot ? 0 : -ENOMEM;
}

static void end_post(const Receiver *receiver, const NotifyOutcome *outcome, Post **slot) {
        if (*outcome->failure)
                ui_complain(receiver->ui, "message %s has not reached %s: %s", outcome->id, receiver->name,
                            outcome->failure);
        else
                ui_complain(receiver->ui, "message %s has reached %s", outcome->id, receiver->name);
        *slot = post_free(*slot);
}

/* Returns the next state of a ledger, or NULL without memory. `before` and `outcome` may be NULL. */
static json_t *advance(const Receiver *receiver, const json_t *before, const NotifyOutcome *outcome, NotifyLook look,
                       int64_t *next) {
        json_auto_t *ledger = before ? json_deep_copy(before) : new_ledger();
        int64_t wanted;

        look.after = notify_number(receiver->record, "after");
        look.only = notify_receiver_only(receiver->record);
        random_secret(&look.random, sizeof(look.random));
        if (!ledger || (outcome && notify_ledger_settle(ledger, outcome, look.machine, look.now) < 0) ||
            notify_ledger_observe(ledger, &look, &wanted) < 0)
                return NULL;
        *next = min_of(*next, wanted);
        return take_ptr(ledger);
}

/* A disk that is full or broken must not hold the message back. */
static void save_own_ledger(const Receiver *receiver, const json_t *ledger) {
        _cleanup_free_ char *text = json_dumps(ledger, JSON_COMPACT);
        Error error = {"out of memory"};

        if (!text || file_replace(own_path(receiver).text, 0600, slice_from(text), true, &error) < 0)
                ui_complain(receiver->ui, "a restart would forget what %s was told: %s", receiver->name, error.text);
}

int receiver_serve_own(Receiver *receiver, NotifyLook look, int64_t *next) {
        const NotifyOutcome *outcome = post_outcome(receiver->own_post);
        json_t *ledger;

        if (!receiver->own_ledger || notify_is_heartbeat(receiver->record))
                return 0;
        ledger = advance(receiver, receiver->own_ledger, outcome, look, next);
        if (!ledger)
                return -ENOMEM;
        if (!json_equal(ledger, receiver->own_ledger))
                save_own_ledger(receiver, ledger);
        json_decref(receiver->own_ledger);
        receiver->own_ledger = ledger;
        if (outcome)
                end_post(receiver, outcome, &receiver->own_post);
        return send_message(receiver, notify_ledger_due(ledger, look.now), &receiver->own_post);
}

/* -EEXIST: another machine has changed it. A ledger can be too long for a comparison by value, which goes into the URL. */
static int save_ledger(const NotifyStore *store, const char *id, const json_t *ledger, Error *error) {
        _cleanup_free_ char *text = ledger ? json_dumps(ledger, JSON_COMPACT | JSON_SORT_KEYS) : NULL;
        const char *before = keys_value(&store->keys, NOTIFY_LEDGERS, id);
        const Key key = key_in(NOTIFY_LEDGERS, id);
        _cleanup_store_reply_ StoreReply reply = {0};
        _cleanup_secret_store_ SecretStore secrets = {0};
        int r;

        if (!text || str_equals(text, before))
                return text ? 0 : -ENOMEM;
        r = store_link_open(&secrets.store, "unix://" STORE_SOCKET, NULL, error)
                    ?: secret_store_get(&secrets, key.text, true, &reply, error);
        if (r < 0 && r != -ENOENT)
                return r;
        if (!str_equals(reply.node ? reply.node->value : "", before))
                return -EEXIST;
        return secret_store_swap(&secrets, key.text, reply.node ? reply.node->modified : 0, text, error);
}

/* Adds what this voter has found out about the receiver apart from messages, and saves the ledger. */
static int complete_ledger(Receiver *receiver, const NotifyStore *store, json_t *ledger, const char *machine,
                           Error *error) {
        int r;

        if (!ledger || (receiver->has_tested && notify_ledger_note_test(ledger, &receiver->tested, machine) < 0))
                return -ENOMEM;
        if (receiver->url)
                (void)json_object_del(ledger, "unusable");
        else if (json_object_set_new(ledger, "unusable", notify_clean_text(receiver->url_error.text)) < 0)
                return -ENOMEM;
        r = save_ledger(store, json_text(receiver->record, "id"), ledger, error);
        if (r < 0)
                return r;
        receiver->has_tested = false;
        return 0;
}

/* After a test has arrived, what waits is tried at once. */
static bool works_again(const Receiver *receiver) {
        return receiver->has_tested && !*receiver->tested.failure;
}

int receiver_serve_cluster(Receiver *receiver, NotifyStore *store, NotifyLook look, int64_t *next, Error *error) {
        const NotifyOutcome *outcome = post_outcome(receiver->cluster_post);
        json_auto_t *ledger =
                advance(receiver, notify_records_ledger(store->records, receiver->record), outcome, look, next);
        const json_t *message = notify_ledger_due(ledger, works_again(receiver) ? NOTIFY_NEVER : look.now);
        const int r = complete_ledger(receiver, store, ledger, look.machine, error);

        if (r < 0) /* the outcome waits for the next round */
                return r;
        if (outcome) {
                receiver->unreached = outcome->has_answer ? 0 : receiver->unreached + 1;
                end_post(receiver, outcome, &receiver->cluster_post);
        }
        return send_message(receiver, message, &receiver->cluster_post);
}

int receiver_serve_heartbeat(Receiver *receiver, NotifyStore *store, NotifyLook look, bool may_call, int64_t *next,
                             Error *error) {
        const NotifyOutcome *outcome = post_outcome(receiver->cluster_post);
        const json_t *before = notify_records_ledger(store->records, receiver->record);
        json_auto_t *ledger = before ? json_deep_copy(before) : new_ledger(), *call = json_object();
        const bool hurries = works_again(receiver) && notify_number(before, "failures") > 0;
        int64_t due;
        int r;

        if (!call || (outcome && notify_ledger_settle_beat(ledger, outcome, look.machine, receiver->beat_began) < 0))
                return -ENOMEM;
        r = complete_ledger(receiver, store, ledger, look.machine, error);
        if (r < 0)
                return r;
        if (outcome) {
                if (*outcome->failure)
                        ui_complain(receiver->ui, "the heartbeat %s has failed: %s", receiver->name, outcome->failure);
                receiver->unreached = outcome->has_answer ? 0 : receiver->unreached + 1;
                receiver->cluster_post = post_free(receiver->cluster_post);
        }
        if (!may_call || receiver->cluster_post)
                return 0;
        due = notify_ledger_next_beat(ledger, notify_number(receiver->record, "every"), look.now);
        if (due > look.now && !hurries) {
                *next = min_of(*next, due);
                return 0;
        }
        receiver->beat_began = look.now;
        return send_message(receiver, call, &receiver->cluster_post);
}

int receiver_serve_tests(Receiver *receiver, NotifyStore *store, NotifyLook look, Error *error) {
        const NotifyOutcome *outcome = post_outcome(receiver->test_post);
        json_auto_t *message = NULL;
        const char *id;
        json_t *test;

        if (outcome) {
                json_t *result = json_pack("{s:s, s:o}", "machine", look.machine, "failure",
                                           notify_clean_text(outcome->failure));
                const int r = service_put(store->system, receiver->test_key.text, result, RESULT_SEC, error);

                if (r < 0)
                        return r;
                receiver->tested = *outcome;
                receiver->has_tested = true;
                end_post(receiver, outcome, &receiver->test_post);
                return 0;
        }
        json_object_foreach (json_object_get(store->records, "tests"), id, test)
                if (!receiver->test_post && str_equals(json_text(test, "receiver"), receiver->name)) {
                        receiver->test_key = key_in(NOTIFY_TESTS, id);
                        random_secret(&look.random, sizeof(look.random));
                        message = notify_ledger_make_test(&look);
                        /* A test shows whether the URL would also be there after a restart. */
                        secret_freep(&receiver->url);
                        (void)unseal_url(json_text(receiver->record, "bundle"), &receiver->url, &receiver->url_error);
                        return message ? send_message(receiver, message, &receiver->test_post) : -ENOMEM;
                }
        return 0;
}
