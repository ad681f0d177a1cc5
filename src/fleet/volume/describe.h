#pragma once
/* Verdicts in words, for people. Pure. */
#include "fleet/volume/judge.h"

/* One word for tables and scripts: ready, pending, away, missing, unconfirmed, ambiguous or damaged. */
const char *volume_verdict_word(VolumeVerdictKind kind);

/* Appends what the volume waits for and what a person can do, as sentences without the last full stop. */
void volume_describe(const VolumeCase *volume, VolumeVerdictKind kind, Buffer *to);

/* Appends "m2 (1a2b3c4d)", or the start of the ID alone if the host name is not known. */
void volume_describe_machine(const VolumeCase *volume, const char *id, Buffer *to);

/* Appends the machines that cannot be asked, each with its reason. */
void volume_describe_unheard(const VolumeCase *volume, Buffer *to);
