#pragma once
/* The three ways in which rsync is run: as the sender, as the receiver, and within one machine. */
#include "data/copier/clones.h"
#include "data/copier/job.h"

/* The argument with which this program is rsync's remote shell. */
#define RSYNC_SHELL_ARGUMENT "--pipe"

typedef struct RsyncPass {
        const char *folder;
        const char *only; /* the one entry of it that a pass over the whole tree takes; NULL: all */
        Slice files; /* paths with NULs that are sent whatever their times; data NULL: the whole tree, with deletions */
        bool from_basis;  /* unchanged files become links to the holder's last copy. Only regular files are sent then */
        bool whole_files; /* no differences are computed */
        Usec deadline;    /* 0: none */
        uint64_t total;   /* bytes that are expected, for the progress */
        Clones *clones;   /* that the symbolic links in `folder` stand for, and whose disks are watched; may be NULL */
} RsyncPass;

enum { RSYNC_VANISHED = 1, RSYNC_PARTIAL };

/* Sends to the holder, which gets `request` (data/copier/intake.h). RSYNC_VANISHED: files were deleted meanwhile.
 * RSYNC_PARTIAL: some could not be sent. Both come with `error`. -ETIMEDOUT: the deadline has passed. */
int rsync_send(const Job *job, json_t *holder, json_t *request, const RsyncPass *pass, Error *error);

/* What the remote shell does with the arguments that rsync gives it: it adds the options to the request. */
int rsync_note_options(json_t *request, int argc, char **argv, Error *error);

/* The other end of that, on standard input and output. `basis` may be NULL. rsync inherits `lock`. `watch` is that of child.h. */
int rsync_receive(const json_t *request, const char *folder, const char *basis, int lock,
                  int (*watch)(void *userdata, Error *error), void *userdata, Error *error);

/* Copies a file or a directory to a new name, with or without fleet's own attributes. */
int rsync_locally(const char *from, const char *to, bool with_marks, Error *error);

/* Makes `to` equal to `from`, but trusts a file of the same size and time. The rest is as for rsync_receive(). */
int rsync_mirror(const char *from, const char *to, int lock, int (*watch)(void *userdata, Error *error), void *userdata,
                 Error *error);

/* The bytes that the last progress line in a piece of rsync's output names; 0: there is none. Pure. */
uint64_t rsync_read_progress(Slice text);

/* Whether the receiver may pass on a sender's word of one-letter options. Pure. */
bool rsync_options_are_harmless(const char *word);
