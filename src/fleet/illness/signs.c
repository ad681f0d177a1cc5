/* Turns the samples of single ticks into faults that last. */
#include "fleet/illness/signs.h"

#include <errno.h>

/* A disk is full with less room than the first of each pair, and stays so until it has the second. Small ones need less. */
#define FULL_BYTES ((uint64_t)8 << 20)
#define ROOM_BYTES ((uint64_t)64 << 20)
enum { FULL_PARTS = 100, ROOM_PARTS = 20, FULL_FILES = 8, ROOM_FILES = 64 };

#define STALL_MIN USEC_PER_SEC

/* ---- disks ---- */

/* Errors such as ENOMEM and EACCES say nothing about the disk. */
static bool is_damage(int error) {
        return error == EIO || error == EUCLEAN || error == EBADMSG || error == ENXIO || error == ENODEV ||
               error == EREMOTEIO || error == ESHUTDOWN;
}

bool signs_show_full(const DiskSample *sample, bool was_full) {
        const uint64_t bytes = was_full ? min_of(ROOM_BYTES, sample->size / ROOM_PARTS)
                                        : min_of(FULL_BYTES, sample->size / FULL_PARTS);
        const uint64_t files = min_of((uint64_t)(was_full ? ROOM_FILES : FULL_FILES), sample->files / ROOM_PARTS);

        return sample->write_error == ENOSPC || sample->free < bytes || sample->free_files < files;
}

static DiskFault find_fault(const DiskSample *sample, DiskFault before) {
        if (sample->probed == 0)
                return DISK_FAULT_NONE;
        if (is_damage(sample->read_error))
                return DISK_FAULT_UNREADABLE;
        if (is_damage(sample->write_error))
                return DISK_FAULT_UNWRITABLE;
        if (sample->write_error == EROFS)
                return DISK_FAULT_READ_ONLY;
        return signs_show_full(sample, before == DISK_FAULT_FULL) ? DISK_FAULT_FULL : DISK_FAULT_NONE;
}

static DiskSigns follow_disk(const DiskSigns *before, const DiskSample *sample, Usec now) {
        DiskSigns next = {.sample = *sample, .fault = find_fault(sample, before->fault)};
        const bool goes_on = min_of(next.fault, (DiskFault)DISK_FAULT_READ_ONLY) ==
                             min_of(before->fault, (DiskFault)DISK_FAULT_READ_ONLY);
        const bool is_as_before = before->sample.is_pending && sample->probed == before->sample.probed &&
                                  sample->writes == before->sample.writes;

        next.fault_since = goes_on ? before->fault_since : sample->probed;
        if (sample->is_pending)
                next.still_since = is_as_before ? before->still_since : now;
        return next;
}

const DiskSigns *signs_find_disk(const Signs *signs, uint64_t device) {
        for (size_t i = 0; i < signs->n_disks; i++)
                if (signs->disks[i].sample.device == device)
                        return &signs->disks[i];
        return NULL;
}

void signs_note_disks(Signs *signs, const DiskSamples *samples, Usec now) {
        static const DiskSigns unknown;
        DiskSigns next[PROBE_DISKS_MAX];

        for (size_t i = 0; i < samples->length; i++) {
                const DiskSigns *before = signs_find_disk(signs, samples->items[i].device);

                next[i] = follow_disk(before ? before : &unknown, &samples->items[i], now);
        }
        memcpy(signs->disks, next, samples->length * sizeof(*next));
        signs->n_disks = samples->length;
}

/* ---- the rest ---- */

void signs_note_engine(Signs *signs, EngineAnswer answer, const Error *problem, Usec now) {
        if (answer == ENGINE_NO_NEWS)
                return;
        if (answer != signs->engine)
                signs->engine_since = now;
        if (!signs->needs_engine && answer != ENGINE_WORKS && now >= signs->engine_since + ENGINE_SUSPECTED)
                signs->last_had[ILLNESS_ENGINE_SILENT] = now; /* no verdict will say so */
        signs->engine = answer;
        signs->engine_problem = *problem;
}

void signs_note_echo(Signs *signs, const EchoRound *round, Usec renewed) {
        bool is_silent = round->peers >= PROBE_PEERS_MIN, is_lossy = is_silent;

        for (size_t i = 0; i < round->peers; i++) {
                is_silent &= round->answered[i] == 0;
                is_lossy &= round->answered[i] < round->sent;
        }
        signs->lossy_rounds = (signs->lossy_rounds << 1 | (is_lossy && !is_silent)) & ((1U << SIGN_ROUNDS) - 1);
        if (!is_silent) {
                signs->silent_since = signs->silent_until = signs->confirmed = 0;
                return;
        }
        if (signs->silent_since == 0)
                signs->silent_since = round->sent_at;
        signs->silent_until = round->sent_at;
        if (signs->confirmed == 0 && renewed > signs->silent_since)
                signs->confirmed = renewed;
}

void signs_note_stall(Signs *signs, Usec length, Usec now) {
        if (length < STALL_MIN)
                return;
        memmove(signs->stalls + 1, signs->stalls, (SIGN_STALLS - 1) * sizeof(*signs->stalls));
        signs->stalls[0] = (Stall){.end = now, .length = length};
}

void signs_note_verdict(Signs *signs, IllnessSet ill, Usec now) {
        for (IllnessKind kind = 0; kind < ILLNESS_KINDS; kind++)
                if (ill & ILLNESS_BIT(kind))
                        signs->last_ill = signs->last_had[kind] = now;
}
