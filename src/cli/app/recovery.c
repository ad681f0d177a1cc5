/* What a plan checks and says about recovery by itself. app/draft/guard.c has the rules that need no cluster. */
#include "app/draft/diff.h"
#include "app/draft/guard.h"
#include "base/duration.h"
#include "base/json.h"
#include "base/text.h"
#include "cli/app/change.h"
#include "cli/volume/volume.h"
#include "fleet/unit/volume-name.h"

static const char *time_of(const App *app, const Version *version, const Service *service) {
        return copies_value(&app->state.head.options, version, service, COPY_KEY_RECOVER);
}

/* The option outlasts a rollback, and also holds for the services of other profiles. No draft has checked those. */
int app_check_fences(App *app, const AppPlan *plan) {
        json_auto_t *work = json_object();
        Error error = {.text = "out of memory"};

        version_foreach (plan->version, service) {
                json_auto_t *files = json_incref(json_object_get(plan->bundles, service->name));

                if (!*time_of(app, plan->version, service))
                        continue;
                if (!files && app_read_bundle(app, service->bundle, &files) != 0)
                        return CLI_FAILED;
                if (json_object_set_new(work, service->name,
                                        json_pack("{s:o*}", "container", app_container_of(files))) < 0)
                        return app_out_of_memory(app);
        }
        return ui_check(app->ui,
                        app_check_guarded(&(GuardCheck){&app->state.head.options, plan->version, work, NULL}, &error),
                        &error);
}

/* A service may give up a mirror that it has had, and the volume then stays in it for the other unit. */
static int check_same_mirror(App *app, const AppPlan *plan, const Service *service, const json_t *volume,
                             json_t *other) {
        const bool wants = *copies_value(&app->state.head.options, plan->version, service, COPY_KEY_MIRROR);
        const Service *old = version_service(app->state.current, service->name);
        const char *name = json_text(volume, "name"), *unit = json_text(other, "name");

        if (wants == fleet_unit_has_key(other, "Mirror") ||
            (fleet_volume_is_mirrored(volume) && old && string_list_contains(&old->volumes, name)))
                return 0;
        return ui_fail(app->ui,
                       "%s shares the volume %s with %s, and only %s asks for a mirror. Nothing was changed: give each "
                       "its own volume, or deploy with \"--mirror %s\"",
                       service->name, name, unit, wants ? service->name : unit, wants ? "never" : "SIZE");
}

/* All units that use a volume must be behind the fence, or none. */
static int check_users(App *app, const AppPlan *plan, const Service *service, const json_t *volume) {
        const json_t *users = json_object_get(volume, "users");
        const bool is_guarded = *time_of(app, plan->version, service);

        for (size_t i = 0; i < json_array_size(users); i++) {
                const char *unit = json_item(users, i);
                json_auto_t *other = NULL;
                Error error = ERROR_NONE;

                if (app_unit(app, unit)->exists)
                        continue;
                if (ui_check(app->ui, fleet_client_get_of(app->fleet, "/fleet/v1/units", unit, &other, &error),
                             &error) != 0)
                        return CLI_FAILED;
                if (other && is_guarded != fleet_unit_has_key(other, "RecoverAfter"))
                        return ui_fail(
                                app->ui,
                                "%s shares the volume %s with %s, and only %s would recover by itself. The other "
                                "could go on answering from the old data. Nothing was changed: give each its own "
                                "volume, or deploy with \"--recover-after %s\"",
                                service->name, json_text(volume, "name"), unit, is_guarded ? service->name : unit,
                                is_guarded ? "never" : "TIME");
                if (other && check_same_mirror(app, plan, service, volume, other) != 0)
                        return CLI_FAILED;
        }
        return 0;
}

static int check_volume(App *app, const AppPlan *plan, const Service *service, const char *name) {
        const json_t *copy = json_object_get(fleet_find_volume(plan->volumes, name), "copy"), *volume;
        const Service *old = version_service(app->state.current, service->name);
        const bool is_guarded = *time_of(app, plan->version, service);
        size_t i;

        if (is_guarded &&
            (pairs_has(&app->paths.shares, name) || json_object_get(json_object_get(copy, "leftOut"), name)))
                return ui_fail(app->ui,
                               "%s cannot recover by itself: %s does not lie on the machine's own disk. Use a plain "
                               "volume, or deploy with \"--recover-after never\"",
                               service->name, name);
        /* Of two applications that share a volume, one has to be the first to end its recovery. */
        if (!is_guarded && old && string_list_contains(&old->volumes, name))
                return 0;
        json_array_foreach (json_object_get(plan->volumes, "volumes"), i, volume)
                if ((volume_contains(name, json_text(volume, "name")) ||
                     volume_contains(json_text(volume, "name"), name)) &&
                    check_users(app, plan, service, volume) != 0)
                        return CLI_FAILED;
        return 0;
}

int app_check_guarded_data(App *app, const AppPlan *plan) {
        version_foreach (plan->version, service)
                for (size_t i = 0; i < service->volumes.length; i++)
                        if (check_volume(app, plan, service, service->volumes.items[i]) != 0)
                                return CLI_FAILED;
        return 0;
}

/* The bytes that the guarded services have now. 0: they have no data yet, or its size is not known. */
static uint64_t measure(const App *app, const AppPlan *plan) {
        json_auto_t *known = json_object();
        uint64_t bytes = 0;
        json_t *volume;
        size_t i;

        json_array_foreach (json_object_get(plan->volumes, "volumes"), i, volume) {
                const char *user = json_item(json_object_get(volume, "users"), 0);

                if (!app_unit(app, user)->exists || !json_flag(volume, "present") ||
                    !*time_of(app, plan->version,
                              version_service(plan->version, instance_service_of(app->name, user, NULL).text)))
                        continue;
                volume_add_sizes(app_group(app), volume, known);
                bytes += json_amount(json_object_get(volume, "size"), "bytes");
        }
        return bytes;
}

static bool was_guarded(const App *app, const Service *service) {
        return *copies_value(&app->state.head.before, app->state.current,
                             version_service(app->state.current, service->name), COPY_KEY_RECOVER);
}

/* The whole price is an alarm when recovery begins for a service. Later, only the loss of writes is. */
static Note rate_price(const App *app, const Version *version) {
        version_foreach (version, service)
                if (*time_of(app, version, service) && !was_guarded(app, service))
                        return NOTE(.kind = NOTE_RISK);
        return NOTE(.kind = NOTE_ADVICE, .is_known = true);
}

void app_describe_recovery(const App *app, const AppPlan *plan) {
        const Note price = rate_price(app, plan->version);
        _cleanup_buffer_ Buffer names = BUFFER_INIT;
        _cleanup_string_list_ StringList told = {0};
        bool keeps_ready = false; /* a group without a mirror recovers from a copy */
        uint64_t bytes;

        version_foreach (plan->version, service) {
                const char *time = time_of(app, plan->version, service);
                const char *every =
                        copies_of_group(&app->state.head.options, plan->version, service->name, COPY_KEY_EVERY);
                _cleanup_string_list_ StringList group = {0};

                if (!*time && service->volumes.length > 0 && was_guarded(app, service))
                        app_note(app, NOTE(.kind = NOTE_LOSS), "The data of %s no longer recovers by itself.",
                                 service->name);
                if (!*time || string_list_contains(&told, service->name))
                        continue;
                if (told.length == 0)
                        app_note(app, price, "The data recovers by itself. That is experimental, and has a price:");
                (void)version_group_of(plan->version, service->name, &group);
                (void)string_list_add_all(&told, &group);
                if (*copies_of_group(&app->state.head.options, plan->version, service->name, COPY_KEY_MIRROR))
                        continue;
                keeps_ready = true;
                app_note(app, NOTE(.kind = NOTE_RISK),
                         "  If the machine of %s is away for %s, up to %s of confirmed writes are discarded.",
                         service->name, duration_spell(copies_amount(COPY_KEY_RECOVER, time)).text,
                         duration_spell(copies_amount(COPY_KEY_EVERY, every)).text);
        }
        if (told.length == 0)
                return;
        for (size_t i = 0; i < told.length; i++)
                text_list(&names, told.items[i]);
        app_note(app, price,
                 "  While their machine cannot reach most voters, the traffic of these services is blocked: %s.",
                 text_of(&names));
        if (!keeps_ready)
                return;
        bytes = measure(app, plan);
        app_note(app, price, "  The machine with the copies needs room for one more full copy%s%s.",
                 bytes > 0 ? ": now " : "", bytes > 0 ? copies_size(bytes).text : "");
}
