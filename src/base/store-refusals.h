#pragma once
/* Words for the member "refusal" of the store's errors, where etcd's "errorCode" is too coarse. Older stores send none. */

#define STORE_REFUSAL_WORKER "worker"       /* the key is for voters, and the client is a worker */
#define STORE_REFUSAL_REVOKED "revoked"     /* the client's certificate */
#define STORE_REFUSAL_READ_ONLY "read-only" /* the client's certificate is for reading, and does not allow this */
