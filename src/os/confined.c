/* Holds the mark that cli/gate/service/jail.c sets. */
#include "os/confined.h"

bool process_is_confined;
