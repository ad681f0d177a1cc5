#pragma once
/* Compares what the services of a draft need with what their machines can do. */
#include "app/deploy/app.h"
#include "app/draft/draft.h"

/* Warns of machines from which containers reach nothing outside. Call it before anything is built, which may fail for that. */
void app_warn_of_missing_ipv4(App *app);

/* Prints a warning for each shortfall. Call it after app_forecast(). A machine that does not answer is skipped. */
void app_warn_of_unfit_machines(App *app, const AppDraft *draft);
