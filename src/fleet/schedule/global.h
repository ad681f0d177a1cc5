#pragma once
/* What a global unit is to one machine. The picture only knows where it runs, and not whether it is missed elsewhere. */
#include "fleet/schedule/picture.h"

typedef enum GlobalPlace {
        GLOBAL_UNWANTED, /* the unit is inactive, the machine is away, or the unit's own keys leave it out */
        GLOBAL_RUNS,
        GLOBAL_UNTRUSTED, /* the machine would do, but may not have the unit's sealed files */
        GLOBAL_BLOCKED,   /* it is to run there, but gives way to another unit */
} GlobalPlace;

/* For the last two, the reason is appended to `why`. */
GlobalPlace schedule_global_place(const PictureUnit *unit, const PictureMachine *machine, Buffer *why);
