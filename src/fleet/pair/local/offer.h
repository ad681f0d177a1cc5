#pragma once
/* Whether this machine can have a mirror: its kernel, its programs and its disk. */
#include "fleet/pair/local/site.h"
#include "fleet/pair/report.h"

typedef struct PairSurvey {
        PairOffer offer;
        PairPath folder; /* whose disk has the offer's room */
        PairPath aside;  /* the first folder with files that were given up; "": there is none */
        size_t n_aside;
} PairSurvey;

/* The second is PairHost.offer. Only a daemon's main thread may call them. */
int pair_survey_find(const char *volumes_dir, PairSurvey *ret);
int pair_offer_find(const char *volumes_dir, PairOffer *ret);

/* Whether a release of Linux, as uname tells it, has all that a mirror needs. */
bool pair_kernel_is_fit(const char *release);
