#pragma once
/* What a command on volumes says before its question. A terminal gets the downtime and the loss last, as in a deploy. */
#include "app/report/notes.h"
#include "cli/fleet-group.h"

/* Zeroed is empty. A line begins with "\n", unless it is the plan's first. */
typedef struct VolumePlan {
        Buffer facts, downtime, loss;
} VolumePlan;

void volume_plan_deinit(VolumePlan *plan);
#define _cleanup_volume_plan_ _cleanup_(volume_plan_deinit)

/* The buffers for such lines. A script gets them among the facts. */
Buffer *volume_plan_downtime(VolumePlan *plan);
Buffer *volume_plan_loss(VolumePlan *plan);

/* Shows the plan, and asks. 0 or the exit code. */
int volume_plan_ask(FleetGroup *group, VolumePlan *plan, const char *question, bool yes);

/* On a terminal, adds the services of the applications whose names occur in `text` to group->services. The units of one that
 * cannot be read keep their names. */
void volume_learn_services(FleetGroup *group, const char *text);

/* Empty notes in the terminal's style. NULL: no person reads the output. */
Notes *plan_notes_new(void);
