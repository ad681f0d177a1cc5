#pragma once
/* The words in which a unit's state says what its start is busy with. The agent writes them, and others act on them. */

/* How every progress begins that is not the unit's own doing. */
#define PROGRESS_WAITING "waiting for "
#define PROGRESS_NETWORK PROGRESS_WAITING "the cluster network" /* a part of each start, and no trouble */
#define PROGRESS_PULLING "pulling image "
