#pragma once
/* The stage of a command that runs as root. Only that process and its children see it, and the kernel removes it when they end. */
#include "os/caller-files.h"

/* It is an empty folder for all other processes. */
#define CALLER_STAGE "/run/faering/sent"

extern const CallerStage caller_private_stage;
