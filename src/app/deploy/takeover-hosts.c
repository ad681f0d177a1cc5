/* Records the host names of the containers that Compose has made, for the instances that get their data. */
#include "app/deploy/takeover-hosts.h"

#include "app/deploy/takeover-sites.h"
#include "base/json.h"
#include "fleet/unit/host-name.h"

static int take_name(App *app, const Service *service, unsigned number, InstanceHost host) {
        json_auto_t *body = json_pack("{s:s}", "name", host.text);
        _cleanup_json_answer_ JsonAnswer answer = {0};

        if (!body)
                return app_out_of_memory(app);
        if (app_request(app, "PUT", body, &answer, "/faering/v1/host-names/%s",
                        app_unit_name(app->name, service->name, number, "service").text) != 0)
                return UI_FAILED;
        if (answer.status == 404)
                ui_complain(app->ui,
                            "warning: %s gets another host name than %s, because the cluster has an older release. If "
                            "it files its data under that name, give it \"hostname: %s\"",
                            service->name, host.text, host.text);
        return 0;
}

int takeover_host_names(App *app, const Version *version, const json_t *site) {
        const json_t *container;
        size_t i;

        json_array_foreach (json_object_get(site, "containers"), i, container) {
                const Service *service = version_service(version, docker_label(container, FORMER_LABEL "service"));
                const unsigned number =
                        (unsigned)strtoul(docker_label(container, FORMER_LABEL "container-number"), NULL, 10);
                const InstanceHost host = instance_host_of_container("", json_text(container, "Id"));

                if (!former_owns(site, container) || !service || service->volumes.length == 0 || number == 0 ||
                    !*host.text || str_equals(docker_label(container, FORMER_LABEL "oneoff"), "True") ||
                    application_instance(&app->state, service->name, number)->exists)
                        continue;
                if (take_name(app, service, number, host) != 0)
                        return UI_FAILED;
        }
        return 0;
}
