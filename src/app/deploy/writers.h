#pragma once
/* Holds an application against all of the cluster for second writers. app/model/sharing.h has the rules. */
#include "app/deploy/app.h"

/* A sentence for each piece of data with several writers, as it is now and after the change. */
typedef struct WriterRemarks {
        StringList before, after;
} WriterRemarks;

/*
 * Fails if the version, with the options that the head has now, would add a harmful writer. With `remarks`, it also warns
 * of one that exists, and adds the plan's lines on sharing.
 */
int app_check_writers(App *app, const Version *version, WriterRemarks *remarks);

/* The same just before a switch. No other application passes this check until app_unlock_writers(). */
int app_claim_writers(App *app, const Version *version);

/* Fails if a one-off container of the service would start a database on files that another server has open.
 * Sets *is_server if it would start one on files that others can use, and leaves it alone otherwise. */
int app_check_one_off_server(App *app, const Version *version, const Service *service, bool *is_server);

/*
 * Lists the harmful sharing among services that are not stopped, as rows with "subject", "text" and "next". -ENOKEY: some is
 * left out, because it is of older versions whose sealed files this client may not read; `ret` is set then, too.
 */
int app_list_harmful_writers(FleetClient *fleet, json_t **ret, Error *error);
