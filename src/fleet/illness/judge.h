#pragma once
/* The one function that says whether a machine is ill. docs/decisions/illness.md has the reasons for its limits. Pure. */
#include "fleet/illness/signs.h"

/* For so long after its last illness, a machine gets only the work that no other can take. */
#define ILLNESS_RECOVERY (USEC_PER_SEC * 5 * 60)

/* Leaves `is_storeless` and `only_reports` unset. `before` is the last verdict's `ill`. */
Illness illness_judge(const Signs *signs, IllnessSet before, Usec now);

/* The illness of one disk, as illness_judge() counts it; ILLNESS_KINDS: it has none. */
IllnessKind illness_of_disk(const DiskSigns *disk, Usec now);

/* Whether the disk has an illness that also keeps its files from being read. */
bool illness_hides_files(const DiskSigns *disk, Usec now);

/* Whether the disk with fleet's state directory hangs, or shows first signs of that. */
bool illness_blocks_shelf(const Signs *signs, Usec now);

/* Whether the disk with the store's data is ill, or shows first signs of that. */
bool illness_threatens_store(const Signs *signs, Usec now);
