#pragma once
/* Which keys of the model Faering's engine carries out. Each function refuses or reports the others through the Loader. */
#include "app/compose/loader.h"

void support_check_service(Loader *l, const json_t *service);
/* `host` is the HostConfig that was made from the service. */
void support_check_limits(Loader *l, const json_t *service, const json_t *host);
void support_check_network(Loader *l, const json_t *network);
void support_check_volume(Loader *l, const json_t *volume);

/* Such as "CAP_CHOWN" or "ALL", however it was written. */
const char *support_name_capability(Loader *l, const json_t *written);

/* False: it has been reported, and must be left out of the request. */
bool support_has_log_driver(Loader *l, const json_t *driver);
bool support_has_log_option(Loader *l, const char *driver, const char *key, const json_t *value);
bool support_has_network_option(Loader *l, const char *key, const json_t *value);
