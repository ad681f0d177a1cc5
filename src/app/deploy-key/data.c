/*
 * Keeps a deploy key from leaving the administrator's data behind, and from weakening its copies. What keys have added since
 * the granted version, a key may also remove. No deploy deletes a volume, so that data is kept.
 */
#include <errno.h>

#include "app/deploy-key/internal.h"
#include "app/draft/copying.h"
#include "base/text.h"
#include "fleet/unit/application-keys.h"

static bool writes_data(const Service *service) {
        return service->writes_data && service->data.keys.length > 0;
}

static bool have_common(const StringList *first, const StringList *second) {
        for (size_t i = 0; i < first->length; i++)
                if (string_list_contains(second, first->items[i]))
                        return true;
        return false;
}

/* A service must keep the data that it has now and had in the granted version. Returns whether it has refused. */
static bool check_kept(const KeyCheck *check, const Service *old, const Service *granted) {
        const Service *service = version_service(check->wanted.version, old->name);
        const Refusal refusal = {GRAVITY_DATA, old->name, .key = "volumes"};
        const bool writes = writes_data(old) && writes_data(granted);
        const bool has_run = application_replicas(check->app, old) > 0 && application_replicas(check->app, granted) > 0;
        bool has_refused = false;

        if (!writes && !have_common(&old->own_volumes, &granted->own_volumes))
                return false;
        if (!service || (application_replicas(check->app, service) == 0 && has_run)) {
                key_refuse(check, (Refusal){GRAVITY_DATA, .service = old->name}, "remove %s, which has data",
                           old->name);
                return true;
        }
        if (writes && !service->writes_data) { /* the next deploy could then remove it */
                key_refuse(check, refusal, "take all data that it writes away from %s", old->name);
                return true;
        }
        for (size_t i = 0; i < old->volumes.length; i++) {
                if (string_list_contains(&service->volumes, old->volumes.items[i]) ||
                    !string_list_contains(&granted->volumes, old->volumes.items[i]))
                        continue;
                key_refuse(check, refusal, "take the data in %s away from %s", old->volumes.items[i], old->name);
                has_refused = true;
        }
        return has_refused;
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
static void check_copies(const KeyCheck *check, const Service *service) {
        const Service *old = version_service(check->granted.version, service->name);
        const bool had_copies = old && copies_are_carried_by(check->granted.version, old);
        const AppOptions *options = &check->app->head.options;

        if (old && has_before_copy(old) && !has_before_copy(service))
                key_refuse(check, (Refusal){GRAVITY_RESTRICTION, service->name, .key = "x-faering"},
                           "weaken the copies of %s by dropping before_copy", service->name);
        for (CopyKey key = 0; service->volumes.length > 0 && key < COPY_KEY_RECOVER; key++) {
                const char *wanted = copies_value(options, check->wanted.version, service, key);
                const char *granted = had_copies ? copies_value(options, check->granted.version, old, key)
                                                 : copies_overall(options, check->granted.version, key);

                if ((!had_copies && (!*wanted || key == COPY_KEY_EVERY)) || !is_weaker(key, wanted, granted))
                        continue;
                key_refuse(
                        check,
                        (Refusal){GRAVITY_RESTRICTION, service->name, .key = "x-faering", .entry = copy_file_keys[key]},
                        "weaken the copies of %s by changing %s from %s to %s", service->name, copy_file_keys[key],
                        *granted ? granted : "the default", *wanted ? wanted : "the default");
        }
}

/*
 * For the recovery and the mirror, both directions cost something, so no change is a key's to make. New data may follow the
 * application, or do without.
 */
static void check_unchanged(const KeyCheck *check, const Service *service, CopyKey key) {
        const AppOptions *options = &check->app->head.options;
        const Service *old = version_service(check->app->current, service->name);
        const bool had_data = old && old->volumes.length > 0;
        const char *wanted = copies_value(options, check->wanted.version, service, key);
        const char *granted = had_data ? copies_value(options, check->app->current, old, key)
                                       : copies_overall(options, check->granted.version, key);

        if (service->volumes.length == 0 || (!had_data && !*wanted) ||
            copies_amount(key, wanted) == copies_amount(key, granted))
                return;
        key_refuse(check,
                   (Refusal){GRAVITY_RESTRICTION, service->name, .key = "x-faering", .entry = copy_file_keys[key]},
                   "change %s of %s from %s to %s", copy_file_keys[key], service->name,
                   *granted ? granted : APP_COPY_NEVER, *wanted ? wanted : APP_COPY_NEVER);
}

static bool is_mirrored(const KeyCheck *check, const Version *version, const char *service) {
        return version_service(version, service) &&
               *copies_of_group(&check->app->head.options, version, service, COPY_KEY_MIRROR);
}

/* 1: the administrator has made that choice of machines for a service in the group of `member`. */
static int was_chosen_for(const Version *granted, const char *member, const char *choice) {
        _cleanup_string_list_ StringList group = {0};

        if (version_group_of(granted, member, &group) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < group.length; i++) {
                _cleanup_buffer_ Buffer machines = BUFFER_INIT;

                if (uses_write_machines(version_service(granted, group.items[i]), &machines) < 0)
                        return -ENOMEM;
                if (str_equals(choice, text_of(&machines)))
                        return 1;
        }
        return 0;
}

/* 1: the service chooses no machines, or those that the administrator has chosen for each mirror that its group joins. */
static int has_granted_choice(const KeyCheck *check, const Service *service) {
        _cleanup_buffer_ Buffer wanted = BUFFER_INIT;
        _cleanup_string_list_ StringList group = {0};
        int r = 0;

        if (uses_write_machines(service, &wanted) < 0 ||
            version_group_of(check->wanted.version, service->name, &group) < 0)
                return -ENOMEM;
        if (buffer_length(&wanted) == 0)
                return 1;
        for (size_t i = 0; i < group.length; i++) {
                if (!is_mirrored(check, check->granted.version, group.items[i]))
                        continue;
                r = was_chosen_for(check->granted.version, group.items[i], text_of(&wanted));
                if (r <= 0)
                        return r;
        }
        return r;
}

static bool are_apart(const Version *version, const char *first, const char *second) {
        const Service *one = version_service(version, first), *other = version_service(version, second);

        return one && other &&
               (service_conflicts_with(one, version->name, second) ||
                service_conflicts_with(other, version->name, first));
}

/* The partner takes over only if the whole group may run there. */
static void check_takeover(const KeyCheck *check, const Service *service) {
        const Refusal refusal = {GRAVITY_RESTRICTION, service->name, .key = "x-faering"};
        int r;

        if (!is_mirrored(check, check->wanted.version, service->name))
                return;
        r = has_granted_choice(check, service);
        check->refusals->lacks_memory |= r < 0;
        if (r == 0)
                key_refuse(check, refusal, "choose machines for %s, which could keep it from its mirror's partner",
                           service->name);
        version_foreach (check->wanted.version, other)
                if (other != service && are_apart(check->wanted.version, service->name, other->name) &&
                    !are_apart(check->granted.version, service->name, other->name))
                        key_refuse(check, refusal, "keep %s apart from %s, which could be on its mirror's partner",
                                   service->name, other->name);
}

void key_check_data(const KeyCheck *check) {
        version_foreach (check->app->current, old) {
                const Service *granted = version_service(check->granted.version, old->name);

                if (granted && !check_kept(check, old, granted)) /* the paths would only say the same again */
                        check->refusals->lacks_memory |= key_check_data_paths(check, old) < 0;
        }
        version_foreach (check->wanted.version, service) {
                check_copies(check, service);
                check_unchanged(check, service, COPY_KEY_RECOVER);
                check_unchanged(check, service, COPY_KEY_MIRROR);
                check_takeover(check, service);
        }
}
