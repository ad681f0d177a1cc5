/* A machine's decisions that are no part of the protocol: its volumes, the size, and what it reports. */
#include "base/text.h"
#include "fleet/pair/rules.h"

/* Each change of a report is a write to the store, so its figures have coarse steps. */
enum { PERCENT_STEP = 5, USAGE_STEPS = 100 };

/* DRBD takes the smaller of the two files, and refuses during a resynchronisation. */
static bool can_resize(const PairCase *pair) {
        const PairDevice *device = &pair->device;

        return device->mounted > 0 && device->drbd.link == PAIR_LINK_CONNECTED && pair->peer_report &&
               min_of(device->file_size, pair->peer_report->file_size) > device->size;
}

PairJob pair_decide_upkeep(const PairCase *pair) {
        const PairRecord *record = pair->record;
        const PairDevice *device = &pair->device;

        if (pair->is_leaving || device->is_aborting || device->drbd.is_frozen || record->state > PAIR_PAIRED)
                return PAIR_JOB_NONE;
        if (device->drbd.role == PAIR_ROLE_PRIMARY && device->mounted != record->generation)
                return PAIR_JOB_NONE;
        if (device->since == 0 && !device->has_arrivals)
                return PAIR_JOB_NONE;
        if (device->progress.switched <= record->switched)
                return PAIR_JOB_ARRANGE;
        if (device->drbd.disk != PAIR_DISK_NONE && device->file_size < record->size)
                return PAIR_JOB_ENLARGE;
        if (can_resize(pair))
                return PAIR_JOB_RESIZE;
        if (device->mounted > 0 && device->filled < device->size)
                return PAIR_JOB_FILL;
        if (record->swept == record->switched && device->progress.swept <= record->swept)
                return PAIR_JOB_SWEEP;
        return PAIR_JOB_NONE;
}

/* The home's view of the connection may be seconds old, and from before this attachment, so it also needs `is_in_step`. */
static PairStanding describe_standing(const PairDevice *device) {
        const DrbdState *drbd = &device->drbd;
        PairStanding standing = {.since = device->since};

        if (drbd->disk == PAIR_DISK_NONE)
                return standing;
        TEXT_COPY(standing.attachment, device->attachment);
        standing.is_in_step = drbd->link == PAIR_LINK_CONNECTED && drbd->disk == PAIR_DISK_UP_TO_DATE &&
                              drbd->peer_role == PAIR_ROLE_PRIMARY;
        standing.is_ahead = drbd->peer_disk == PAIR_DISK_INCONSISTENT || drbd->peer_disk == PAIR_DISK_OUTDATED;
        return standing;
}

/* A figure that swings around a step is not written again and again. */
static uint64_t describe_usage(const PairCase *pair) {
        const uint64_t used = pair->device.used, told = pair->own_report ? pair->own_report->used : 0;

        if (used == 0 || told == 0) /* it is not known */
                return max_of(used, told);
        return max_of(used, told) - min_of(used, told) < pair->device.filled / USAGE_STEPS ? told : used;
}

PairReport pair_describe(const PairCase *pair) {
        const PairDevice *device = &pair->device;
        PairReport report = {.standing = describe_standing(device),
                             .file_size = device->file_size,
                             .has_files = device->has_files || device->has_arrivals,
                             .is_whole = device->drbd.disk > PAIR_DISK_INCONSISTENT,
                             .is_connected = drbd_state_is_connected(&device->drbd),
                             .percent = device->drbd.percent / PERCENT_STEP * PERCENT_STEP};

        if (device->mounted != pair->record->generation)
                return report;
        report.size = device->filled;
        report.used = describe_usage(pair);
        report.swept = max_of(device->progress.swept, (uint64_t)1) - 1;
        return report;
}
