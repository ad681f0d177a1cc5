#pragma once
/* The entrance and a project's own proxy both want the ports 80 and 443. The refusal of the second says how both can run. */
#include "app/deploy/app.h"

/* If the entrance has a port of that service, says with which options the version's services leave both to it. Returns whether. */
bool app_explain_web_ports(App *app, const Version *version, const Service *service);

/* Whether the entrance has replaced the service's port 80 or 443. `service` may be NULL. */
bool app_is_behind_entrance(const Service *service);

/* For a plan in which the entrance first stands before a proxy: warns of the proxy's names that nobody publishes. */
void app_warn_of_unpublished_hosts(App *app, const Version *version);

/*
 * The entrance's unit as a part of a question for the scheduler, if the version has a name that is not published yet, or
 * takes a machine from the entrance. `rows` are the scheduler's for the version alone. Otherwise *ret is NULL. The caller
 * releases it.
 */
int app_describe_entrance_unit(App *app, const Version *version, const json_t *rows, json_t **ret);

/* `places` is the answer to that question. It refuses a change after which no machine could serve the names, and warns if some
 * could not. */
int app_check_entrance_places(App *app, const Version *version, const json_t *rows, const json_t *places);
