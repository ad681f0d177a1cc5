/*
 * Each sign counts in two steps. It first makes the machine suspect, which only keeps work from fleeing to it. It is an
 * illness once it has lasted or come back for longer than any healthy machine needs, however busy that is.
 */
#include "fleet/illness/judge.h"

#include <errno.h>
#include <stdio.h>

#include "base/text.h"

#define SEC USEC_PER_SEC

#define BROKEN_AFTER SEC      /* so a second probe has confirmed it */
#define FULL_AFTER (15 * SEC) /* a build that fills the disk fails, and cleans up */
#define HANG_SUSPECTED (5 * SEC)
#define HANGS_AFTER (15 * SEC)
#define HANGS_UNCOUNTED (30 * SEC) /* without the kernel's figures, a busy disk looks the same */

#define ENGINE_SILENT_AFTER (30 * SEC) /* it may be restarting */
#define ENGINE_FAILING_AFTER (10 * SEC)

#define SILENCE_SUSPECTED (3 * SEC)
#define SILENT_AFTER (15 * SEC)
#define RENEWAL_TAKES (8 * SEC)              /* at most, from when it is sent */
enum { LOSSY_SUSPECTED = 2, LOSSY_ILL = 8 }; /* of SIGN_ROUNDS */

#define STALL_REMEMBERED (30 * SEC)
enum { STALLED_PARTS = 4 }; /* the stalls take at least this part of the time from the first to the last */

#define FLAPS_WITHIN (SEC * 5 * 60)
#define FLAPPING_LASTS (60 * SEC)

/* When a cause ends that several machines share, the first to notice must not get the work of the others. */
#define STAYS_SUSPECTED (30 * SEC)

typedef enum Degree {
        DEGREE_NONE,
        DEGREE_SUSPECTED,
        DEGREE_ILL,
} Degree;

typedef struct Finding {
        IllnessKind kind;
        Degree degree;
} Finding;

static Degree degree_of(uint64_t amount, uint64_t suspected, uint64_t ill) {
        if (amount >= ill)
                return DEGREE_ILL;
        return amount >= suspected ? DEGREE_SUSPECTED : DEGREE_NONE;
}

/* ---- disks ---- */

static Finding judge_disk(const DiskSigns *disk, Usec now) {
        const Usec lasted = disk->sample.probed - disk->fault_since;
        const Usec still = disk->still_since > 0 ? now - disk->still_since : 0;
        const Degree hang =
                degree_of(still, HANG_SUSPECTED, disk->sample.counts_writes ? HANGS_AFTER : HANGS_UNCOUNTED);

        if (hang == DEGREE_ILL)
                return (Finding){ILLNESS_DISK_HANGS, DEGREE_ILL};
        switch (disk->fault) {
        case DISK_FAULT_UNREADABLE:
        case DISK_FAULT_UNWRITABLE:
                return (Finding){ILLNESS_DISK_FAILED, degree_of(lasted, 0, BROKEN_AFTER)};
        case DISK_FAULT_READ_ONLY:
                return (Finding){ILLNESS_DISK_READ_ONLY, degree_of(lasted, 0, BROKEN_AFTER)};
        case DISK_FAULT_FULL:
                return (Finding){ILLNESS_DISK_FULL, degree_of(lasted, 0, FULL_AFTER)};
        default:
                return (Finding){ILLNESS_DISK_HANGS, hang};
        }
}

IllnessKind illness_of_disk(const DiskSigns *disk, Usec now) {
        const Finding finding = judge_disk(disk, now);

        return finding.degree == DEGREE_ILL ? finding.kind : ILLNESS_KINDS;
}

bool illness_hides_files(const DiskSigns *disk, Usec now) {
        const IllnessKind kind = illness_of_disk(disk, now);

        return kind == ILLNESS_DISK_HANGS || (kind == ILLNESS_DISK_FAILED && disk->fault == DISK_FAULT_UNREADABLE);
}

bool illness_threatens_store(const Signs *signs, Usec now) {
        for (size_t i = 0; i < signs->n_disks; i++)
                if (signs->disks[i].sample.uses & DISK_STORE && judge_disk(&signs->disks[i], now).degree != DEGREE_NONE)
                        return true;
        return false;
}

bool illness_blocks_shelf(const Signs *signs, Usec now) {
        for (const DiskSigns *disk = signs->disks; disk < signs->disks + signs->n_disks; disk++)
                if (disk->sample.has_shelf && disk->still_since > 0 && now >= disk->still_since + HANG_SUSPECTED)
                        return true;
        return false;
}

static const char *describe_disk(const DiskSigns *disk, IllnessKind kind) {
        if (kind == ILLNESS_DISK_HANGS)
                return "";
        if (kind == ILLNESS_DISK_FULL)
                return strerror(ENOSPC);
        return strerror(disk->fault == DISK_FAULT_UNREADABLE ? disk->sample.read_error : disk->sample.write_error);
}

/* ---- the rest of the machine ---- */

static Finding judge_engine(const Signs *signs, Usec now) {
        const Usec lasted = min_of(now - signs->engine_since, signs->needs_engine ? USEC_INFINITY : ENGINE_SUSPECTED);

        if (signs->engine == ENGINE_UNREACHED)
                return (Finding){ILLNESS_ENGINE_SILENT, degree_of(lasted, ENGINE_SUSPECTED, ENGINE_SILENT_AFTER)};
        if (signs->engine == ENGINE_CANNOT_START)
                return (Finding){ILLNESS_ENGINE_FAILING,
                                 degree_of(signs->needs_engine ? lasted : 0, 0, ENGINE_FAILING_AFTER)};
        return (Finding){ILLNESS_ENGINE_SILENT, DEGREE_NONE};
}

/* A machine that is cut off altogether is gone, and not ill. So the store must have answered in the midst of the silence. */
static Degree judge_silence(const Signs *signs) {
        const Degree degree = degree_of(signs->silent_until - signs->silent_since, SILENCE_SUSPECTED, SILENT_AFTER);

        if (signs->confirmed == 0 || signs->confirmed + RENEWAL_TAKES > signs->silent_until)
                return min_of(degree, (Degree)DEGREE_SUSPECTED);
        return degree;
}

static Degree judge_loss(const Signs *signs, IllnessSet before) {
        const unsigned rounds = (unsigned)__builtin_popcount(signs->lossy_rounds);

        return degree_of(rounds, LOSSY_SUSPECTED,
                         before & ILLNESS_BIT(ILLNESS_PACKET_LOSS) ? LOSSY_SUSPECTED : LOSSY_ILL);
}

/* A stall is remembered until the next one of such a series would have come. */
static Degree judge_stalls(const Signs *signs, Usec now) {
        const Stall *last = &signs->stalls[0], *first = &signs->stalls[SIGN_STALLS - 1];
        Usec stalled = 0;

        if (last->end == 0 ||
            now >= last->end + max_of(STALL_REMEMBERED, (STALLED_PARTS + 1) * min_of(last->length, STALL_REMEMBERED)))
                return DEGREE_NONE;
        for (size_t i = 0; i < SIGN_STALLS; i++)
                stalled += min_of(signs->stalls[i].length, STALL_REMEMBERED); /* one long pause is no series */
        if (first->end == 0 ||
            stalled * STALLED_PARTS < last->end - first->end + min_of(first->length, STALL_REMEMBERED))
                return DEGREE_SUSPECTED;
        return DEGREE_ILL;
}

static Degree judge_flaps(const Signs *signs, Usec now) {
        if (signs->returned == 0 || now >= signs->returned + FLAPPING_LASTS)
                return DEGREE_NONE;
        return signs->losses[SIGN_LOSSES - 1] <= FLAPS_WITHIN ? DEGREE_ILL : DEGREE_NONE;
}

/* ---- the verdict ---- */

/* Returns whether it is an illness, and the worst so far. */
static bool add(Illness *illness, Finding finding) {
        const IllnessSet bit = ILLNESS_BIT(finding.kind);
        const bool is_worst = !(illness->ill & (2 * bit - 1));

        if (finding.degree == DEGREE_SUSPECTED)
                illness->suspected |= bit;
        if (finding.degree != DEGREE_ILL)
                return false;
        illness->ill |= bit;
        return is_worst;
}

Illness illness_judge(const Signs *signs, IllnessSet before, Usec now) {
        Illness illness = {0};

        for (const DiskSigns *disk = signs->disks; disk < signs->disks + signs->n_disks; disk++) {
                const Finding finding = judge_disk(disk, now);

                if (finding.degree == DEGREE_ILL)
                        illness.disks |= disk->sample.uses;
                if (!add(&illness, finding))
                        continue;
                TEXT_COPY(illness.path, disk->sample.path);
                TEXT_COPY(illness.detail, describe_disk(disk, finding.kind));
        }
        if (*signs->vanished) {
                illness.disks |= DISK_VOLUMES;
                if (add(&illness, (Finding){ILLNESS_DISK_FAILED, DEGREE_ILL})) {
                        illness.path[0] = '\0';
                        (void)snprintf(illness.detail, sizeof(illness.detail),
                                       "the files of volume %.200s have vanished", signs->vanished);
                }
        }
        if (add(&illness, judge_engine(signs, now)))
                TEXT_COPY(illness.detail, signs->engine_problem.text);
        (void)add(&illness, (Finding){ILLNESS_TUNNEL, judge_silence(signs)});
        (void)add(&illness, (Finding){ILLNESS_PACKET_LOSS, judge_loss(signs, before)});
        (void)add(&illness, (Finding){ILLNESS_STALLING, judge_stalls(signs, now)});
        (void)add(&illness, (Finding){ILLNESS_FLAPPING, judge_flaps(signs, now)});
        for (IllnessKind kind = 0; kind < ILLNESS_KINDS; kind++)
                if (signs->last_had[kind] > 0 && now < signs->last_had[kind] + STAYS_SUSPECTED)
                        illness.suspected |= ILLNESS_BIT(kind);
        illness.suspected &= ~illness.ill;
        illness.is_recovering = !illness.ill && signs->last_ill > 0 && now < signs->last_ill + ILLNESS_RECOVERY;
        return illness;
}
