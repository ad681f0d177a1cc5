#pragma once
/*
 * The sealed part of the store, as a voter sees it: keys, bundles, log-ins for registries, and which machines may have
 * secrets. docs/formats/sealed-files.md has the layout, and docs/decisions/sealing.md the reasons.
 *
 * Every call waits for the store, so fleet makes them in worker threads. Any number of threads, commands and machines may
 * work on one store at once, and each call may be cut short at any point.
 */
#include <stdatomic.h>

#include "fleet/secrets/seal.h"
#include "store/client/store-link.h"

#define SECRET_STORE_FOLDER "/_faering/files"
#define SECRET_STORE_SHARED SECRET_STORE_FOLDER "/shared" /* what machines follow */
#define SECRET_STORE_KEYS SECRET_STORE_SHARED "/keys"
#define SECRET_STORE_LOGINS SECRET_STORE_SHARED "/logins"
#define SECRET_STORE_ENTRANCE SECRET_STORE_FOLDER "/entrance"

#define SECRET_STORE_KEY_FILE "files-keys"      /* in fleet's state directory */
#define SECRET_STORE_AUTHORITY_KEY "ca-key.pem" /* beside the CA's certificate */

/* Zero what is not named, and open `store`. The strings are borrowed. */
typedef struct SecretStore {
        StoreLink store;
        const char *state_dir;
        const char *ca_file;     /* NULL: the machine has no certificates */
        const char *prefix;      /* fleet's, with a slash at both ends; for the permissions */
        const atomic_bool *stop; /* may be NULL. When it is true, calls end with -ECANCELED */
        Keyring ring;
        uint64_t ring_index; /* of the store's record, as secret_store_settle_keys() found it */
        bool has_timed_out;  /* a write to the store has */
} SecretStore;

void secret_store_deinit(SecretStore *secrets);
#define _cleanup_secret_store_ _cleanup_(secret_store_deinit)

/* ---- store.c ---- */

/* As store_link_ask(), but -ENOENT for a key that is not there, and -EEXIST for a comparison that fails. */
int secret_store_ask(SecretStore *secrets, const StoreRequest *request, StoreReply *ret, Error *error);

/* Reads a key, never a directory, into ret->node. */
int secret_store_get(SecretStore *secrets, const char *key, bool quorum, StoreReply *ret, Error *error);

/* Writes a key if it was last changed at `index`, or, with 0, if it does not exist. */
int secret_store_swap(SecretStore *secrets, const char *key, uint64_t index, const char *value, Error *error);

/* Writes a sealed value. `index` is that of secret_store_swap(), or SECRET_STORE_ANY_INDEX. */
#define SECRET_STORE_ANY_INDEX UINT64_MAX
int secret_store_put(SecretStore *secrets, const char *key, uint64_t index, Slice clear, Error *error);

/* How often a write is tried while others get in between. */
enum { SECRET_STORE_ROUNDS = 20 };
int secret_store_fail_busy(Error *error);

/* ---- store-keys.c ---- */

/* Adds the keys that this machine's store has to those on the disk. It needs no majority, and writes nothing to the
 * store. -ENOENT: the cluster has never sealed anything. */
int secret_store_learn_keys(SecretStore *secrets, Error *error);

/* Whether a file of keys or a CA's key opens the value of SECRET_STORE_KEYS. Either may be "". */
bool secret_store_record_opens(Slice record, const char *keys, const char *authority_key);

/* Appends the clear content of a node. */
int secret_store_open(SecretStore *secrets, const StoreNode *node, Buffer *to, Error *error);

typedef enum KeysWanted {
        KEYS_EXISTING,
        KEYS_CREATED, /* the first use makes one */
        KEYS_REPLACED,
} KeysWanted;

/* Makes `ring` and the disk have the cluster's current keys, and begins to replace them if the cluster has a new CA.
 * 1: it has added a key. -ENOENT: there is none; -ENOKEY: this machine cannot open them. */
int secret_store_settle_keys(SecretStore *secrets, KeysWanted wanted, Error *error);

/* After that: seals with the first key all that has another one, and then drops the others. */
int secret_store_finish_replacing(SecretStore *secrets, Error *error);

/* ---- store-bundles.c. A `reference` is NAME@VERSION; -ENOENT means that there is no such bundle ---- */

/* Finds the version that has this content. Unless it only `looks`, it makes one if there is none. */
int secret_store_add_bundle(SecretStore *secrets, const char *name, Slice packed, bool looks,
                            char version[static SEAL_ID_SIZE], Error *error);

/* Appends the packed form. It needs no majority. */
int secret_store_read_bundle(SecretStore *secrets, const char *reference, Buffer *to, Error *error);
int secret_store_remove_bundle(SecretStore *secrets, const char *reference, Error *error);

/* Appends objects with "name", "version" and "bytes", sorted by name. "problem" says why one cannot be opened. */
int secret_store_list_bundles(SecretStore *secrets, json_t *array, Error *error);

/* For secret_store_finish_replacing(). */
int secret_store_reseal_all(SecretStore *secrets, Error *error);

/* ---- store-logins.c ---- */

/* Appends a JSON object with the log-in for each registry's host; nothing if there are none. */
int secret_store_read_logins(SecretStore *secrets, bool quorum, Buffer *to, Error *error);

/* Sets one, or with NULL removes it (-ENOENT: there is none). `to` gets all, as they are then. */
int secret_store_change_login(SecretStore *secrets, const char *host, json_t *login, Buffer *to, Error *error);

/* ---- store-entrance.c: the records of docs/formats/entrance.md ---- */

/* All records as one object, nested as their keys are. It is empty if there are none. */
int secret_store_read_entrance(SecretStore *secrets, json_t **ret, Error *error);

/* Appends that as text, without the keys of the local CA and of the ACME account. */
int secret_store_share_entrance(SecretStore *secrets, Buffer *to, Error *error);

/* Changes `record` in place. It is empty if there was none, and is deleted if it is left empty. May be called again. */
typedef int SecretStoreChange(json_t *record, void *userdata, Error *error);

/* `name` may be NULL; otherwise `kind` is a folder. A record that stays the same is not written. */
int secret_store_change_entrance(SecretStore *secrets, const char *kind, const char *name, SecretStoreChange *change,
                                 void *userdata, Error *error);

/* ---- store-permissions.c ---- */

/* Notes that this machine has the keys. */
int secret_store_allow_voter(SecretStore *secrets, const char *id, Error *error);

/* `worker` is its name; it may be off. -ENOENT: there is no such worker. */
int secret_store_allow_worker(SecretStore *secrets, const char *worker, bool allowed, Error *error);

/* Finds the ID of the worker with that name and key digest, which the caller frees. -EACCES: it is not allowed. */
int secret_store_check_worker(SecretStore *secrets, const char *name, const char *key, char **ret_id, Error *error);

/* Adds the IDs of the voters that have the keys. */
int secret_store_list_voters(SecretStore *secrets, StringList *ids, Error *error);

/* Takes the permission from workers that have left, and from voters that have become workers. */
int secret_store_sweep_permissions(SecretStore *secrets, Error *error);
