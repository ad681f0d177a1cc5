/* Keeps a deploy key from leaving data behind, and from weakening its copies. */
#include "app/deploy-key/internal.h"
#include "app/draft/copying.h"
#include "fleet/unit/application-keys.h"

static const char *const file_keys[COPY_KEY_RECOVER] = {"copy_every", "copy_keep", "copy_pause", "copy_to"};

/* This goes by the current version, since a service that a key has added has data, too. */
static int check_kept(const KeyCheck *check, const Service *old, Error *error) {
        const Service *service = version_service(check->wanted.version, old->name);
        const bool writes = old->writes_data && old->data.keys.length > 0;

        if (!writes && old->own_volumes.length == 0)
                return 0;
        if (!service || (application_replicas(check->app, service) == 0 && application_replicas(check->app, old) > 0))
                return key_refuse(check, (Refusal){.service = old->name}, error, "remove %s, which has data",
                                  old->name);
        if (writes && !service->writes_data) /* the next deploy could then remove it */
                return key_refuse(check, (Refusal){.service = old->name, .key = "volumes"}, error,
                                  "take all data that it writes away from %s", old->name);
        for (size_t i = 0; i < old->volumes.length; i++)
                if (!string_list_contains(&service->volumes, old->volumes.items[i]))
                        return key_refuse(check, (Refusal){.service = old->name, .key = "volumes"}, error,
                                          "take the data in %s away from %s", old->volumes.items[i], old->name);
        return 0;
}

static Usec time_of(UnitCopyTime which, const char *text, Usec fallback) {
        Usec time;

        return *text && unit_copy_time_parse(which, text, &time, NULL) == 0 ? time : fallback;
}

static bool is_weaker(CopyKey key, const char *wanted, const char *granted) {
        switch (key) {
        case COPY_KEY_EVERY:
                return time_of(UNIT_COPY_EVERY, wanted, UINT64_MAX) > time_of(UNIT_COPY_EVERY, granted, UINT64_MAX);
        case COPY_KEY_KEEP:
                return time_of(UNIT_COPY_KEEP, wanted, UNIT_COPY_KEEP_DEFAULT) <
                       time_of(UNIT_COPY_KEEP, granted, UNIT_COPY_KEEP_DEFAULT);
        case COPY_KEY_PAUSE: /* a copy that cannot be made within the pause fails */
                return time_of(UNIT_COPY_PAUSE, wanted, UNIT_COPY_PAUSE_DEFAULT) <
                       time_of(UNIT_COPY_PAUSE, granted, UNIT_COPY_PAUSE_DEFAULT);
        default:
                return !str_equals(wanted, granted);
        }
}

static bool has_before_copy(const Service *service) {
        return strstr(service->unit, "\nCopyBefore=") != NULL;
}

/* A setting of one service holds for all that share its data. So one that had no data is held against the whole application. */
static int check_copies(const KeyCheck *check, const Service *service, Error *error) {
        const Service *old = version_service(check->granted.version, service->name);
        const bool had_copies = old && copies_are_carried_by(check->granted.version, old);
        const AppOptions *options = &check->app->head.options;

        if (old && has_before_copy(old) && !has_before_copy(service))
                return key_refuse(check, (Refusal){.service = service->name, .key = "x-faering"}, error,
                                  "weaken the copies of %s by dropping before_copy", service->name);
        for (CopyKey key = 0; service->volumes.length > 0 && key < COPY_KEY_RECOVER; key++) {
                const char *wanted = copies_value(options, check->wanted.version, service, key);
                const char *granted = had_copies ? copies_value(options, check->granted.version, old, key)
                                                 : copies_overall(options, check->granted.version, key);

                if ((!had_copies && (!*wanted || key == COPY_KEY_EVERY)) || !is_weaker(key, wanted, granted))
                        continue;
                return key_refuse(check,
                                  (Refusal){.service = service->name, .key = "x-faering", .entry = file_keys[key]},
                                  error, "weaken the copies of %s by changing %s from %s to %s", service->name,
                                  file_keys[key], *granted ? granted : "the default", *wanted ? wanted : "the default");
        }
        return 0;
}

/* Both directions cost something, so no change is a key's to make. New data may follow the application, or do without. */
static int check_recovery(const KeyCheck *check, const Service *service, Error *error) {
        const AppOptions *options = &check->app->head.options;
        const Service *old = version_service(check->app->current, service->name);
        const bool had_data = old && old->volumes.length > 0;
        const char *wanted = copies_value(options, check->wanted.version, service, COPY_KEY_RECOVER);
        const char *granted = had_data ? copies_value(options, check->app->current, old, COPY_KEY_RECOVER)
                                       : copies_overall(options, check->granted.version, COPY_KEY_RECOVER);

        if (service->volumes.length == 0 || (!had_data && !*wanted) ||
            time_of(UNIT_RECOVER_AFTER, wanted, 0) == time_of(UNIT_RECOVER_AFTER, granted, 0))
                return 0;
        return key_refuse(check, (Refusal){.service = service->name, .key = "x-faering", .entry = "recover_after"},
                          error, "change recover_after of %s from %s to %s", service->name,
                          *granted ? granted : APP_COPY_NEVER, *wanted ? wanted : APP_COPY_NEVER);
}

int key_check_data(const KeyCheck *check, Error *error) {
        version_foreach (check->app->current, old) {
                const int r = check_kept(check, old, error);

                if (r < 0)
                        return r;
        }
        version_foreach (check->wanted.version, service) {
                const int r = check_copies(check, service, error) ?: check_recovery(check, service, error);

                if (r < 0)
                        return r;
        }
        return 0;
}
