/* Collects the names of other applications in each network, and compares a version's with them. */
#include "app/deploy/namesakes.h"

#include <errno.h>

#include "base/json.h"
#include "base/text.h"
#include "base/unit-clients.h"

/* A version has the aliases only of services in the cluster network. */
static int list_names(const Service *service, const char *network, StringList *names) {
        const ServiceNetwork *place = service_membership(service, network);

        if (!place && !string_list_contains(&service->bridges, network))
                return 0;
        for (size_t i = 0; place && i < place->names.length; i++)
                if (list_add_once(names, place->names.items[i]) < 0)
                        return -ENOMEM;
        return place && place->names.length == 0 ? 0 : list_add_once(names, service->name);
}

static int list_networks(const Service *service, StringList *networks) {
        for (size_t i = 0; i < service->n_cluster; i++)
                if (list_add_once(networks, service->cluster[i].network) < 0)
                        return -ENOMEM;
        for (size_t i = 0; i < service->bridges.length; i++)
                if (list_add_once(networks, service->bridges.items[i]) < 0)
                        return -ENOMEM;
        return 0;
}

/* The container_name under which "docker ps" lists the service. It is empty if the list has APP.SERVICE.N. */
static Slice listed_name(const Service *service) {
        static const char key[] = "\nEnvironment=" UNIT_CLIENT_NAME_VARIABLE "=";
        const char *line = strstr(service->unit, key);

        if (!line || !strstr(service->unit, "\nEnvironment=" UNIT_CLIENT_NAME_FIRST_VARIABLE "="))
                return slice_from("");
        line += strlen(key);
        return (Slice){line, strcspn(line, "\n")};
}

int namesakes_note(App *app, const Service *service, const char *owner) {
        _cleanup_string_list_ StringList networks = {0};
        const Slice listed = listed_name(service);

        if (listed.length > 0 &&
            json_object_setn_new(app->foreign_names, listed.data, listed.length, json_string(owner)) < 0)
                return -ENOMEM;
        if (list_networks(service, &networks) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < networks.length; i++) {
                _cleanup_string_list_ StringList names = {0};

                if (list_names(service, networks.items[i], &names) < 0)
                        return -ENOMEM;
                for (size_t k = 0; k < names.length; k++) {
                        _cleanup_free_ char *key = str_printf("%s %s", networks.items[i], str_lower(names.items[k]));

                        if (!key || json_object_set_new(app->foreign_names, key, json_string(owner)) < 0)
                                return -ENOMEM;
                }
        }
        return 0;
}

/* `names` are those of the version in all its networks, since a service is often in a private and a shared one. */
static void warn_of_names_in(const App *app, const char *network, const StringList *names) {
        _cleanup_string_list_ StringList owners = {0};
        _cleanup_buffer_ Buffer shared = BUFFER_INIT, others = BUFFER_INIT;

        for (size_t i = 0; i < names->length; i++) {
                _cleanup_free_ char *name = strdup(names->items[i]);
                _cleanup_free_ char *key = name ? str_printf("%s %s", network, str_lower(name)) : NULL;
                const char *owner = key ? json_text(app->foreign_names, key) : "";

                if (!*owner)
                        continue;
                text_list(&shared, names->items[i]);
                if (!string_list_contains(&owners, owner) && string_list_add(&owners, owner) == 0)
                        text_list(&others, owner);
        }
        if (owners.length > 0)
                ui_complain(app->ui,
                            "warning: %s shares names with %s in the network %s: %s. The services of each application "
                            "reach their own under them, but a third one may reach either. Give it an alias that only "
                            "one of them has",
                            app->name, text_of(&others), network, text_of(&shared));
}

static void warn_of_listed_name(const App *app, const Service *service) {
        _cleanup_free_ char *name = slice_dup(listed_name(service));
        const char *owner = name ? json_text(app->foreign_names, name) : "";

        if (*owner)
                ui_complain(app->ui,
                            "warning: the application %s has the container_name %s, too. On a machine that runs both, "
                            "\"docker ps\" and programs that read docker.sock see two containers of that name. Give %s "
                            "another container_name",
                            owner, name, service->name);
}

void namesakes_warn(const App *app, const Version *version) {
        _cleanup_string_list_ StringList networks = {0}, names = {0};

        version_foreach (version, service) {
                _cleanup_string_list_ StringList own = {0};

                warn_of_listed_name(app, service);
                (void)list_networks(service, &own);
                (void)list_networks(service, &networks);
                for (size_t i = 0; i < own.length; i++)
                        (void)list_names(service, own.items[i], &names);
        }
        for (size_t i = 0; i < networks.length; i++)
                warn_of_names_in(app, networks.items[i], &names);
}
