#pragma once
/*
 * The seam between a daemon's decisions about copies and the work on files. fleet/agent/local/local-copier.c starts the program
 * faering-copy for each job; tests/sim-fleet has one in memory.
 *
 * A job is a JSON object. "do" says what kind it is, and "volumes" has the generation of each volume.
 *
 *   send    to one of "holders" (id, name, url, named, hasCopy, unfit): the volumes, or the stored "copy". With "transfer" they
 *           become the holder's volumes of that "generation", which is whole only after a "final" job; "asked" is
 *           the version of the transfer's record, and "sources" may say which volume of the stored copy each one gets.
 *           Otherwise they become a copy: "hooks" run first, and "units" are paused for "pauseMsec" at most.
 *           With "into", a transfer fills a new folder in that "pair", or if it "leaves" that, one beside it.
 *           Without holders it fails, and "whyNoHolder" is its problem.
 *   aside   keeps this machine's data of the volumes as the copy "id". "sizes" is what must fit in afterwards.
 *           With "keeps", the data also stays where it is. Without that, it passes over mirrored volumes.
 *   drop    deletes named volumes whose mark is below "generation".
 *   sweep   deletes what the "transfer" of that "generation" has brought. Of what it has set aside, the volumes in "back"
 *           return to their place if they had that generation. It also takes "into".
 *   delete  deletes the stored "copies".
 *   ready   keeps the volumes of the stored "copy" as trees that a "send" to this machine takes by a rename.
 *   images  gets those of the "images" (name, use, tag, platform) that are missing, and tells each such "image".
 *   standby deletes the ready trees of all volumes but the "kept", and makes a prune spare the "images".
 *
 * It tells of its progress ("doing", "bytes", "total"), of a pause ("paused"), and at last of its result: "copy" and
 * "holder", or "problem", which may be "temporary". The problem of a "send" has "unreadable" instead if the job has
 * failed at its source, and its own reading of the files has then met a damaged disk. With "copy", these are the files
 * of that copy. A transfer writes nothing to the sender's disks that it cannot do without.
 */
#include "base/error.h"
#include "fleet/copy/manifest.h"

typedef struct Copier Copier;
typedef struct CopierJob CopierJob;

typedef struct CopierEvents {
        /* `news` is borrowed. */
        void (*told)(void *userdata, json_t *news);
        /* The last call. Nothing of the job runs any more. */
        void (*ended)(void *userdata, bool succeeded);
} CopierEvents;

struct Copier {
        /* `job` is borrowed. No event comes from within. */
        int (*start)(Copier *copier, json_t *job, const CopierEvents *events, void *userdata, CopierJob **ret,
                     Error *error);

        /* `ended` follows, never from within. With `unheard` it does not. */
        void (*cancel)(CopierJob *job, bool unheard);

        /* The manifests of this machine's copies by ID, borrowed until the next call. Cheap unless they have changed, which
         * *ret_changed tells. NULL: they cannot be listed. */
        json_t *(*list)(Copier *copier, bool *ret_changed);

        /* Whether the last job "standby" has kept anything, also before the daemon's start. Cheap. */
        bool (*stands_by)(Copier *copier);

        WallUsec (*wall)(Copier *copier);
};
