#pragma once
/* Whether an instruction has the arguments and flags that it can have. Pure. */
#include "containers/dockerfile/dockerfile.h"

/* -EINVAL with Docker's text. */
int instruction_check(const Instruction *instruction, const char *name, Error *error);
