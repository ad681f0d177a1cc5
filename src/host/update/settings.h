#pragma once
/*
 * Settings of updating, the same for each of its services and for `faering host`. Later sources win: update.conf,
 * /etc/faering/update.env, Environment= of update-engine.service and locksmithd.service, the own environment, flags.
 */
#include "base/buffer.h"
#include "host/update/rules/turn.h"

/* Strings are owned, and NULL where nothing is set. */
typedef struct UpdateSettings {
        char *server, *channel, *ca_file, *proxy;
        char *strategy, *window_start, *window_length, *group;
        char *endpoint, *etcd_ca_file, *etcd_cert_file, *etcd_key_file, *etcd_username, *etcd_password;
        char *fleet, *listen;
        Usec interval, poll, install_timeout, drain_timeout, stop_timeout, stable_time, check_timeout, retry_time;
        bool help, version;
        StringList arguments;
} UpdateSettings;

/* Both fill zeroed settings, which need update_settings_deinit() also after an error. The first looks only at flags and
 * the own environment. */
int update_settings_parse(UpdateSettings *settings, int argc, char **argv, Error *error);
int update_settings_load(UpdateSettings *settings, int argc, char **argv, Error *error);
void update_settings_deinit(UpdateSettings *settings);

int update_settings_format_help(Buffer *text);

/* The policy borrows from the settings. After an error it is one that never reboots. */
int update_settings_policy(const UpdateSettings *settings, TurnPolicy *policy, Error *error);

/* Why there is no server to update from; NULL: there is one. */
const char *update_settings_why_no_server(const UpdateSettings *settings);
