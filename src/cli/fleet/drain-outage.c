/* fleet lists the units. People think in applications and services, so each application gets one sentence. */
#include "cli/fleet/drain-outage.h"

#include "app/deploy/supply.h"
#include "app/model/instance.h"
#include "base/json.h"
#include "base/text.h"
#include "client/fleet/volumes.h"

/* Appends the services of the application's units in `units`, each once. Returns their number. */
static size_t list_services(const json_t *units, const char *application, Buffer *to) {
        _cleanup_string_list_ StringList services = {0};
        const json_t *row;
        size_t i;

        json_array_foreach (units, i, row) {
                const AppName service = instance_service_of(application, json_text(row, "unit"), NULL);

                if (str_equals(json_text(row, "application"), application) &&
                    !string_list_contains(&services, service.text))
                        (void)string_list_add(&services, service.text);
        }
        string_list_sort(&services);
        for (i = 0; i < services.length; i++)
                text_list(to, services.items[i]);
        return services.length;
}

static bool has_partner(const json_t *volumes, const json_t *loss, const char *unit) {
        const json_t *volume;
        size_t i, n_mirrored = 0;

        json_array_foreach (volumes, i, volume) {
                const json_t *mirror = json_object_get(volume, "mirror");

                if (!json_has_text(json_object_get(volume, "users"), unit))
                        continue;
                if (!json_flag(mirror, "partnerHasAll") ||
                    json_has_text(json_object_get(loss, "machines"), json_text(mirror, "partner")))
                        return false;
                n_mirrored++;
        }
        return n_mirrored > 0;
}

/* Whether a partner takes over each of the application's units that the reboot stops. */
static bool is_taken_over(const json_t *volumes, const json_t *loss, const char *application) {
        const json_t *row;
        size_t i;

        json_array_foreach (json_object_get(loss, "stopped"), i, row)
                if (str_equals(json_text(row, "application"), application) &&
                    !has_partner(volumes, loss, json_text(row, "unit")))
                        return false;
        return true;
}

/* `loss` is one of those that whatif/drain returns. `volumes` may be NULL. */
static void print_outage(const json_t *loss, const json_t *volumes, bool for_reboot) {
        const json_t *stopped = json_object_get(loss, "stopped"), *needing = json_object_get(loss, "needing"), *row;
        _cleanup_string_list_ StringList applications = {0};
        size_t i;

        for (size_t k = 0; k < 2; k++)
                json_array_foreach (k == 0 ? stopped : needing, i, row)
                        if (*json_text(row, "application") &&
                            !string_list_contains(&applications, json_text(row, "application")))
                                (void)string_list_add(&applications, json_text(row, "application"));
        string_list_sort(&applications);
        for (i = 0; i < applications.length; i++) {
                _cleanup_buffer_ Buffer stopping = BUFFER_INIT, relying = BUFFER_INIT;
                const size_t n_stopping = list_services(stopped, applications.items[i], &stopping);
                const size_t n_relying = list_services(needing, applications.items[i], &relying);

                if (for_reboot && n_stopping > 0 && is_taken_over(volumes, loss, applications.items[i])) {
                        printf("Application %s will pause at the reboot, until its mirror's partner has started: %s.\n",
                               applications.items[i], text_of(&stopping));
                        continue;
                }
                printf("Application %s will be off %s.", applications.items[i],
                       for_reboot ? "during the reboot" : "until uncordon");
                if (n_stopping > 0)
                        printf(" Stopped with its data: %s.", text_of(&stopping));
                if (n_relying > 0)
                        printf(" Depending on what is stopped: %s.", text_of(&relying));
                printf("\n");
        }
        (void)fflush(stdout);
}

int drain_prepare(FleetGroup *group, const StringList *machines, bool for_reboot) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        _cleanup_buffer_ Buffer target = BUFFER_INIT;
        json_auto_t *all = NULL;
        const json_t *loss;

        for (size_t i = 0; i < machines->length; i++) {
                (void)buffer_append_string(&target, i > 0 ? "&machine=" : "/faering/v1/whatif/drain?machine=");
                (void)url_encode(&target, URL_SEGMENT, slice_from(machines->items[i]));
        }
        /* A release that answers with 404 has no applications either. */
        if (!buffer_string(&target) || fleet_request(group, "GET", buffer_string(&target), NULL, &answer) != 0)
                return CLI_FAILED;
        loss = json_array_get(json_object_get(answer.json, "losses"), 0);
        if (for_reboot) /* without an answer, no service is promised a partner */
                (void)fleet_client_get_volumes(&group->client, &all, NULL);
        print_outage(loss, json_object_get(all, "volumes"), for_reboot);
        return app_supply_moves(&group->client, fleet_ui(group), json_object_get(loss, "units"));
}
