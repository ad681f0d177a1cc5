#pragma once
/* What updating asks of systemd, by systemctl. */
#include "host/update/rules/system.h"

int units_read_daemons(const char *const *units, size_t count, Daemon *ret, Error *error);

/* Whether this boot's cloud-config has been applied. */
bool units_cloud_config_is_done(void);

/* Starts a service as its first client would, if one of its sockets listens. It does not wait. */
int units_start_if_listening(const char *unit, Error *error);

/* Appends Environment= of update-engine.service and locksmithd.service, where a cloud-config puts its settings. */
int units_read_environment(StringList *variables, Error *error);

/* Slots of SystemOps. */
int units_stop_fleet(System *system, bool kill, Error *error);
int units_start_fleet(System *system, Error *error);
int units_reboot(System *system, Error *error);
