#pragma once
/* What "faering cluster join", fleet and the container engine agree on about a machine that only votes (docs/concepts.md). */

/* The setting in fleet's environment. */
#define VOTE_ONLY_VARIABLE "FLEET_VOTE_ONLY"

/* An empty file in fleet's state folder while fleet has that setting. The engine, which has settings of its own, goes by it. */
#define VOTE_ONLY_MARK "vote-only"
#define VOTE_ONLY_MARK_PATH "/var/lib/faering/fleet/" VOTE_ONLY_MARK
