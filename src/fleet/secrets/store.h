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
#include "storeclient/store-link.h"

#define VAULT_FOLDER "/_faering/files"
#define VAULT_SHARED VAULT_FOLDER "/shared" /* what machines follow */
#define VAULT_KEYS VAULT_SHARED "/keys"
#define VAULT_LOGINS VAULT_SHARED "/logins"
#define VAULT_ENTRANCE VAULT_FOLDER "/entrance"

#define VAULT_KEY_FILE "files-keys"      /* in fleet's state directory */
#define VAULT_AUTHORITY_KEY "ca-key.pem" /* beside the CA's certificate */

/* Zero what is not named, and open `store`. The strings are borrowed. */
typedef struct Vault {
        StoreLink store;
        const char *state_dir;
        const char *ca_file;     /* NULL: the machine has no certificates */
        const char *prefix;      /* fleet's, with a slash at both ends; for the permissions */
        const atomic_bool *stop; /* may be NULL. When it is true, calls end with -ECANCELED */
        Keyring ring;
        uint64_t ring_index; /* of the store's record, as vault_settle_keys() found it */
} Vault;

void vault_deinit(Vault *vault);
#define _cleanup_vault_ _cleanup_(vault_deinit)

/* ---- vault.c ---- */

/* As store_link_ask(), but -ENOENT for a key that is not there, and -EEXIST for a comparison that fails. */
int vault_ask(Vault *vault, const StoreRequest *request, StoreReply *ret, Error *error);

/* Reads a key, never a directory, into ret->node. */
int vault_get(Vault *vault, const char *key, bool quorum, StoreReply *ret, Error *error);

/* Writes a key if it was last changed at `index`, or, with 0, if it does not exist. */
int vault_swap(Vault *vault, const char *key, uint64_t index, const char *value, Error *error);

/* Writes a sealed value. `index` is that of vault_swap(), or VAULT_ANY_INDEX. */
#define VAULT_ANY_INDEX UINT64_MAX
int vault_put(Vault *vault, const char *key, uint64_t index, Slice clear, Error *error);

/* How often a write is tried while others get in between. */
enum { VAULT_ROUNDS = 20 };
int vault_fail_busy(Error *error);

/* ---- vault-keys.c ---- */

/* Adds the keys that this machine's store has to those on the disk. It needs no majority, and writes nothing to the
 * store. -ENOENT: the cluster has never sealed anything. */
int vault_learn_keys(Vault *vault, Error *error);

/* Whether a file of keys or a CA's key opens the value of VAULT_KEYS. Either may be "". */
bool vault_record_opens(Slice record, const char *keys, const char *authority_key);

/* Appends the clear content of a node. */
int vault_open(Vault *vault, const StoreNode *node, Buffer *to, Error *error);

typedef enum KeysWanted {
        KEYS_EXISTING,
        KEYS_CREATED, /* the first use makes one */
        KEYS_REPLACED,
} KeysWanted;

/* Makes `ring` and the disk have the cluster's current keys, and begins to replace them if the cluster has a new CA.
 * 1: it has added a key. -ENOENT: there is none; -ENOKEY: this machine cannot open them. */
int vault_settle_keys(Vault *vault, KeysWanted wanted, Error *error);

/* After that: seals with the first key all that has another one, and then drops the others. */
int vault_finish_replacing(Vault *vault, Error *error);

/* ---- vault-bundles.c. A `reference` is NAME@VERSION; -ENOENT means that there is no such bundle ---- */

/* Finds the version that has this content. Unless it only `looks`, it makes one if there is none. */
int vault_add_bundle(Vault *vault, const char *name, Slice packed, bool looks, char version[static SEAL_ID_SIZE],
                     Error *error);

/* Appends the packed form. It needs no majority. */
int vault_read_bundle(Vault *vault, const char *reference, Buffer *to, Error *error);
int vault_remove_bundle(Vault *vault, const char *reference, Error *error);

/* Appends objects with "name", "version" and "bytes", sorted by name. "problem" says why one cannot be opened. */
int vault_list_bundles(Vault *vault, json_t *array, Error *error);

/* For vault_finish_replacing(). */
int vault_reseal_all(Vault *vault, Error *error);

/* ---- vault-logins.c ---- */

/* Appends a JSON object with the log-in for each registry's host; nothing if there are none. */
int vault_read_logins(Vault *vault, bool quorum, Buffer *to, Error *error);

/* Sets one, or with NULL removes it (-ENOENT: there is none). `to` gets all, as they are then. */
int vault_change_login(Vault *vault, const char *host, json_t *login, Buffer *to, Error *error);

/* ---- vault-entrance.c: the records of docs/formats/entrance.md ---- */

/* All records as one object, nested as their keys are. It is empty if there are none. */
int vault_read_entrance(Vault *vault, json_t **ret, Error *error);

/* Appends that as text, without the keys of the local CA and of the ACME account. */
int vault_share_entrance(Vault *vault, Buffer *to, Error *error);

/* Changes `record` in place. It is empty if there was none, and is deleted if it is left empty. May be called again. */
typedef int VaultChange(json_t *record, void *userdata, Error *error);

/* `name` may be NULL; otherwise `kind` is a folder. A record that stays the same is not written. */
int vault_change_entrance(Vault *vault, const char *kind, const char *name, VaultChange *change, void *userdata,
                          Error *error);

/* ---- vault-permissions.c ---- */

/* Notes that this machine has the keys. */
int vault_allow_voter(Vault *vault, const char *id, Error *error);

/* `worker` is its name; it may be off. -ENOENT: there is no such worker. */
int vault_allow_worker(Vault *vault, const char *worker, bool allowed, Error *error);

/* Finds the ID of the worker with that name and key digest, which the caller frees. -EACCES: it is not allowed. */
int vault_check_worker(Vault *vault, const char *name, const char *key, char **ret_id, Error *error);

/* Adds the IDs of the voters that have the keys. */
int vault_list_voters(Vault *vault, StringList *ids, Error *error);

/* Takes the permission from workers that have left, and from voters that have become workers. */
int vault_sweep_permissions(Vault *vault, Error *error);
