#pragma once
/* Tries an address and a token without joining, so that a mistake shows before the disk is erased. */
#include "host/installer/answers.h"

/* Gives the cluster's name. With `error`, -EACCES: the token is another cluster's, or has ended. -EHOSTUNREACH: the
 * cluster cannot be asked now. */
int invitation_try(const ClusterAnswer *cluster, char ret_name[static MACHINE_NAME_MAX + 1], Error *error);
