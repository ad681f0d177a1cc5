#pragma once
/* The store's voters, as this machine's own store knows them. A machine without a running store is not a voter. */
#include "host/update/rules/system.h"
#include "net/tls.h"

/* Asks each of the other voters whether it is healthy. */
int members_count_voters(TlsContext *tls, Voters *ret, Error *error);

/* Notes the other voters. Changes nothing if the store does not tell them. */
void members_survey(Baseline *baseline);
