#pragma once
/*
 * The seam for what a machine can find out about its own health. The real one is fleet/agent/local/local-probes.c, and
 * tests/sim-fleet/bodies.c has the fake. The agent calls each slot once in a PROBE_TICK. No call waits: each starts what
 * is due, and returns what is known so far.
 */
#include "base/clock.h"
#include "base/error.h"
#include "fleet/illness/illness.h"

#define PROBE_TICK USEC_PER_SEC

enum { PROBE_DISKS_MAX = 16, PROBE_PEERS_MAX = 3 };
enum { PROBE_PEERS_MIN = 2 }; /* with one, nobody can tell which end is at fault */

/* The latest probe of one file system that has ended, and the one that is under way. */
typedef struct DiskSample {
        uint64_t device;
        char path[ILLNESS_TEXT_SIZE];
        unsigned uses;  /* DiskUse */
        bool has_shelf; /* fleet's state directory lies on it, without which no data can be sent */

        Usec probed;                 /* when the probe began that the next fields are from; 0: none has ended */
        int read_error, write_error; /* errnos, or 0 */
        uint64_t free, size;         /* bytes, for a program without privileges */
        uint64_t free_files, files;  /* `files` is 0 if the file system has no such limit */

        bool is_pending;
        bool counts_writes; /* the kernel has figures of its device */
        uint64_t writes;    /* that the device has finished; only while a probe is pending */
} DiskSample;

typedef struct DiskSamples {
        DiskSample items[PROBE_DISKS_MAX];
        size_t length;
} DiskSamples;

/* The volumes whose home this machine is. The disks of the vital ones are written to even while they are idle. */
typedef struct ProbedVolumes {
        StringList all, vital; /* the first is sorted; both may have a name several times */
} ProbedVolumes;

typedef enum EngineAnswer {
        ENGINE_NO_NEWS,
        ENGINE_WORKS,
        ENGINE_CANNOT_START,
        ENGINE_UNREACHED, /* the question has failed, or is still open */
} EngineAnswer;

/* The addresses of some other machines in the tunnel, in host byte order. */
typedef struct EchoPeers {
        uint32_t addresses[PROBE_PEERS_MAX];
        size_t length;
} EchoPeers;

/* What has come of the echo requests of one tick. Without peers it says nothing. */
typedef struct EchoRound {
        Usec sent_at;
        size_t peers;
        unsigned sent; /* to each */
        unsigned answered[PROBE_PEERS_MAX];
} EchoRound;

typedef struct Probes Probes;

struct Probes {
        /* Lists the file systems that Faering writes to, and those of the volumes. One that is faulty stays listed. */
        void (*disks)(Probes *probes, const ProbedVolumes *volumes, Usec now, DiskSamples *ret);

        /* The device of the sample for the disk that the volume lies on, or would lie on. 0: it is not known. */
        uint64_t (*find_disk)(Probes *probes, const char *volume);

        /* `problem` gets the engine's words for ENGINE_CANNOT_START. It is called only while the engine matters. */
        EngineAnswer (*engine)(Probes *probes, Usec now, Error *problem);

        /* Sends requests to the peers, and returns an earlier round whose answers have had time to come. */
        EchoRound (*echo)(Probes *probes, const EchoPeers *peers, Usec now);

        /* For how long the machine has certainly stood still since the last call. Work of the daemon does not count. */
        Usec (*stall)(Probes *probes);

        /* Whether fleet uses another machine's store, and only because this one's disk is ill. `has_ill_store` asks for that. */
        bool (*is_storeless)(Probes *probes, bool has_ill_store);

        /* While `hangs`, the daemon's own writes to its state directory fail instead of waiting. */
        void (*spare_shelf)(Probes *probes, bool hangs);
};
