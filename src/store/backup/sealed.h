#pragma once
/*
 * A stream of bytes that only the holder of a passphrase can read, or change without being found out: docs/formats/backup.md. It is written and
 * read in pieces of any size, in bounded memory. Nothing is passed on that was not verified, but only sealed_reader_finish() says that
 * the stream is whole.
 */
#include "base/buffer.h"
#include "base/error.h"

/* scrypt's N is 2 to the power of this. 17 takes 128 MiB and some tenths of a second. */
#define SEALED_COST 17
#define SEALED_COST_MAX 20

/* Takes the next bytes, which are borrowed. < 0 with `error` ends the work. */
typedef int (*SealedTake)(void *userdata, Slice bytes, Error *error);

typedef struct SealedWriter SealedWriter;

/* `take` gets what is to be stored; it is called by the functions below. */
int sealed_writer_new(Slice passphrase, unsigned cost, SealedTake take, void *userdata, SealedWriter **ret,
                      Error *error);
SealedWriter *sealed_writer_free(SealedWriter *writer); /* NULL is allowed; returns NULL */
CLEANUP_DEFINE(SealedWriter, sealed_writer_free)

int sealed_writer_add(SealedWriter *writer, Slice bytes, Error *error);

/* Without this the stream is not whole. */
int sealed_writer_finish(SealedWriter *writer, Error *error);

typedef struct SealedReader SealedReader;

/* `take` gets what was sealed. `passphrase` is borrowed until sealed_reader_free(). */
int sealed_reader_new(Slice passphrase, SealedTake take, void *userdata, SealedReader **ret);
SealedReader *sealed_reader_free(SealedReader *reader); /* NULL is allowed; returns NULL */
CLEANUP_DEFINE(SealedReader, sealed_reader_free)

/* Before the first bytes: another passphrase, which is tried if the first is wrong. It is borrowed in the same way. */
void sealed_reader_also_try(SealedReader *reader, Slice passphrase);

/* Bytes as they were stored. With `error`: -EINVAL: these are no such stream; -ENOTSUP: of a later version; -EACCES: the passphrase is
 * another; -EBADMSG: damaged; and what `take` returns. The reader is then of no more use. */
int sealed_reader_feed(SealedReader *reader, Slice bytes, Error *error);

/* After the last byte. -EBADMSG with `error`: there should be more. */
int sealed_reader_finish(SealedReader *reader, Error *error);
