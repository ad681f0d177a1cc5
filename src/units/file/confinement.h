#pragma once
/*
 * Options of unit files that change what a unit may do, or whether it runs at all, and that only systemd carries out: whoever starts a
 * unit without them gives it more than it was meant to have. Pure.
 */
#include "units/file/unitfile.h"

/* Whether it is one of them, whatever its value. */
bool confinement_is_name(const char *option);

/*
 * Appends a note for each such option that is in force: "DynamicUser=yes". A value that asks for nothing (PrivateTmp=no) is none, and
 * takes an earlier one back. `own`: the section of the unit's type. What a service gives up by itself (its sandbox, systemd.exec(5)) goes
 * into `sandbox`, all else into `others`. -ENOMEM.
 */
int confinement_find(const UnitFile *file, const char *own, UnitNoteList *sandbox, UnitNoteList *others);
