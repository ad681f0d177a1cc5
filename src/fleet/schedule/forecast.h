#pragma once
/* What would become of units if the cluster were otherwise: two pictures compared. Pure. */
#include "fleet/schedule/schedule.h"

/* A unit whose place would be another one. A global unit has a row for each machine on which it would begin or end. */
typedef struct ForecastRow {
        char *unit;
        char *from, *to; /* machine IDs; NULL: nowhere */
        char *reason;    /* why there, or why nowhere */
        Choice choice;   /* what that says */
        bool homeless;   /* it is wanted, and no machine may run it. If a drain leaves it where it is, `to` equals `from` */
} ForecastRow;

typedef struct Forecast {
        ForecastRow *rows; /* by name */
        size_t length, capacity;
        size_t homeless;
        StringList stopped, needing; /* after a drain: see outage.h */
} Forecast;

void forecast_deinit(Forecast *forecast);
#define _cleanup_forecast_ _cleanup_(forecast_deinit)

/* Lets the scheduler pass over `after`, which is changed, and tells which units are elsewhere than in `before`. Units that
 * waited before and still do are no news. -ENOMEM. */
int schedule_forecast(const Picture *before, Picture *after, Forecast *ret);

/* Gives a new volume the home that it would get if no machine had data of it. The choice counts the units that can be placed already. -ENOMEM. */
int schedule_assume_home(Picture *picture, const char *volume);

/* A copy of the picture after the scheduler's next pass, since what happens anyway is not the doing of a change. -ENOMEM. */
int schedule_settle(const Picture *picture, Picture *ret);

typedef enum MachineFate {
        FATE_LOST,
        FATE_DRAINED,
        FATE_CORDONED,
        FATE_UNCORDONED,
} MachineFate;

/* What becomes of the units if all these machines meet that fate, and each start succeeds. `settled` is from schedule_settle().
 * -ENOENT: no such machine. */
int schedule_forecast_fate(const Picture *settled, const StringList *machines, MachineFate fate, Forecast *ret);

/* The same for the loss of one machine, for those who ask that of each. It spares the copy, which is nearly all of the work:
 * `scratch` is a copy of `settled`, and is one again after a success. */
int schedule_forecast_one_loss(const Picture *settled, Picture *scratch, const char *id, Forecast *ret);
