/* Makes the options that put the entrance before a project's own proxy, from the sealed settings of its services. */
#include "app/deploy/web-ports.h"

#include <errno.h>

#include "app/draft/diff.h"
#include "app/draft/own-proxy.h"
#include "app/draft/publish.h"
#include "base/json.h"
#include "base/own-units.h"
#include "base/shell-word.h"
#include "base/text.h"
#include "client/fleet/entrance.h"

typedef struct Advice {
        Pairs taken;        /* the hosts that have a service already */
        Buffer options;     /* each after a blank */
        Buffer without_tls; /* the same for proxies that have port 443, but serve nothing there */
        bool has_choice;    /* the two differ, and both are complete */
        bool has_example;   /* a name is made up */
        bool has_address;   /* a port is bound to one, such as 127.0.0.1 */
        bool is_incomplete; /* no option helps some service */
} Advice;

static void advice_deinit(Advice *advice) {
        pairs_deinit(&advice->taken);
        buffer_deinit(&advice->options);
        buffer_deinit(&advice->without_tls);
}

/* ---- the options ---- */

/* The bundles of a draft are not stored yet. */
static int read_bundles(App *app, const Version *version, json_t *bundles) {
        const json_t *work = app->draft && app->draft->version == version ? app->draft->work : NULL;

        version_foreach (version, service) {
                json_t *files = json_incref(json_object_get(json_object_get(work, service->name), "bundle"));

                if (!files && app_read_bundle(app, service->bundle, &files) != 0)
                        return UI_FAILED;
                if (files && json_object_set_new(bundles, service->name, files) < 0)
                        return app_out_of_memory(app);
        }
        return 0;
}

static int list_taken(const json_t *routes, const Version *version, Pairs *taken) {
        _cleanup_pairs_ Pairs names = {0};

        if (app_publish_list(version, &names) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < names.keys.length; i++) {
                _cleanup_free_ char *host = strndup(names.keys.items[i], strcspn(names.keys.items[i], "/"));

                if (!host || pairs_set(taken, host, "") < 0)
                        return -ENOMEM;
        }
        for (size_t i = 0; i < json_array_size(routes); i++)
                if (pairs_set(taken, json_text(json_array_get(routes, i), "host"), "") < 0)
                        return -ENOMEM;
        return 0;
}

static int write_option(const char *service, unsigned port, const char *host, const char *word, Buffer *to) {
        _cleanup_free_ char *argument = str_printf("%s:%u=%s%s", service, port, host, word);

        if (!argument)
                return -ENOMEM;
        /* Its other characters mean nothing to a shell. */
        return buffer_printf(to, " --publish %s", strpbrk(argument, " *") ? shell_word(argument).text : argument);
}

static int add_host(Advice *advice, const char *service, OwnProxyPorts ports, const char *host) {
        if (pairs_set(&advice->taken, host, "") < 0)
                return -ENOMEM;
        if (ports.tls > 0 && write_option(service, ports.tls, host, " passthrough", &advice->options) < 0)
                return -ENOMEM;
        if (ports.tls == 0 && write_option(service, ports.http, host, "", &advice->options) < 0)
                return -ENOMEM;
        advice->has_choice |= ports.tls > 0 && ports.http > 0;
        if (ports.http == 0)
                return write_option(service, ports.tls, host, " passthrough", &advice->without_tls);
        return write_option(service, ports.http, host, "", &advice->without_tls);
}

static int add_example(Advice *advice, const char *service, OwnProxyPorts ports) {
        char host[sizeof("site4294967295.test")] = "site.test";

        for (unsigned number = 2; pairs_has(&advice->taken, host); number++)
                (void)snprintf(host, sizeof(host), "site%u.test", number);
        advice->has_example = true;
        return add_host(advice, service, ports, host);
}

static int add_service(Advice *advice, const json_t *bundles, const char *service) {
        json_auto_t *container = app_container_of(json_object_get(bundles, service));
        const OwnProxyPorts ports = own_proxy_ports(container);
        const size_t before = advice->taken.keys.length;
        _cleanup_string_list_ StringList hosts = {0};

        if (ports.http == 0 && ports.tls == 0) {
                advice->is_incomplete = true;
                return 0;
        }
        if (own_proxy_find_hosts(bundles, service, &hosts) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < hosts.length; i++)
                if (!pairs_has(&advice->taken, hosts.items[i]) && add_host(advice, service, ports, hosts.items[i]) < 0)
                        return -ENOMEM;
        return advice->taken.keys.length > before ? 0 : add_example(advice, service, ports);
}

/*
 * Appends the sentences and lines for `version`, which is of `app` or of another application. `wanted` is the version whose
 * names are about to be published.
 */
static int write_advice(App *app, const Version *version, const Version *wanted, Buffer *to) {
        _cleanup_(advice_deinit) Advice advice = {0};
        _cleanup_buffer_ Buffer command = BUFFER_INIT;
        json_auto_t *bundles = json_object();

        if (read_bundles(app, version, bundles) != 0)
                return UI_FAILED;
        if (list_taken(app->routes, wanted, &advice.taken) < 0)
                return app_out_of_memory(app);
        version_foreach (version, service) {
                const char *port = app_port_of_entrance(service, NULL);

                if (port && add_service(&advice, bundles, service->name) < 0)
                        return app_out_of_memory(app);
                advice.has_address |= port && strchr(port, ':');
        }
        if (advice.is_incomplete) {
                (void)buffer_printf(to, "Give that service of %s other ports, and publish it with --publish.",
                                    version->name);
                return 0;
        }

        if (version == wanted) {
                (void)buffer_append_string(to, "The file deploys unchanged, behind the entrance, if you add");
        } else {
                (void)buffer_printf(to, "The file of %s deploys unchanged, behind the entrance. In its folder, run",
                                    version->name);
                (void)buffer_printf(&command, " faering deploy --name %s", shell_word(version->name).text);
        }
        (void)buffer_printf(to, ":\n %s%s\n", text_of(&command), text_of(&advice.options));
        if (advice.has_choice)
                (void)buffer_printf(to, "If that proxy has no certificates, and serves only plain HTTP:\n %s%s\n",
                                    text_of(&command), text_of(&advice.without_tls));
        if (advice.has_address)
                (void)buffer_append_string(
                        to, "The file binds its port to one address, but everybody can reach a published name.\n");
        (void)buffer_append_string(to, advice.has_example
                                               ? "The name under .test is an example: give one --publish for each name "
                                                 "that the proxy serves."
                                               : "Add a --publish for each further name that the proxy serves.");
        return 0;
}

/* ---- names that the options lack ---- */

bool app_is_behind_entrance(const Service *service) {
        return service &&
               (string_list_contains(&service->replaced, "80") || string_list_contains(&service->replaced, "443"));
}

static bool is_taken(const Pairs *taken, const char *host) {
        _cleanup_free_ char *wildcard = str_printf("*%s", strchrnul(host, '.'));

        return pairs_has(taken, host) || (wildcard && pairs_has(taken, wildcard));
}

/* The labels of other services count only for a real Traefik, and the plan has advice of its own about them. */
static void warn_of_hosts(App *app, const Version *version, const Service *proxy) {
        _cleanup_string_list_ StringList hosts = {0};
        _cleanup_buffer_ Buffer lacking = BUFFER_INIT;
        json_auto_t *bundles = json_object(), *own = NULL;
        _cleanup_pairs_ Pairs taken = {0};

        if (read_bundles(app, version, bundles) != 0)
                return;
        own = json_pack("{s:O*}", proxy->name, json_object_get(bundles, proxy->name));
        if (list_taken(app->routes, version, &taken) < 0 || own_proxy_find_hosts(own, proxy->name, &hosts) < 0)
                return;
        for (size_t i = 0; i < hosts.length; i++)
                if (!is_taken(&taken, hosts.items[i]))
                        text_list(&lacking, hosts.items[i]);
        if (buffer_length(&lacking) > 0)
                app_warn(app,
                         "the settings of %s also name %s. Visitors reach only published names, so add a --publish for "
                         "each that they need",
                         proxy->name, text_of(&lacking));
}

void app_warn_of_unpublished_hosts(App *app, const Version *version) {
        version_foreach (version, service)
                if (app->draft && app_is_behind_entrance(service) &&
                    !app_is_behind_entrance(version_service(app->state.current, service->name)))
                        warn_of_hosts(app, version, service);
}

/* ---- the proxy came first ---- */

/* 1: the version has one. -ENOMEM. */
static int has_new_name(const App *app, const Version *version) {
        _cleanup_pairs_ Pairs names = {0}, before = {0};

        if (app_publish_list(version, &names) < 0 || app_publish_list(app->state.current, &before) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < names.keys.length; i++)
                if (!pairs_has(&before, names.keys.items[i]))
                        return 1;
        return 0;
}

static const Service *find_proxy(const App *app, const Version *version) {
        version_foreach (version, service)
                if (app_port_of_entrance(service, NULL) && app_replicas(app, service) > 0)
                        return service;
        return NULL;
}

static bool leaves_names(const App *app, const Version *version) {
        version_foreach (version, service)
                if (service->publish.keys.length > 0)
                        return true;
        for (size_t i = 0; i < json_array_size(app->routes); i++)
                if (!str_equals(json_text(json_array_get(app->routes, i), "owner"), app->name))
                        return true;
        return false;
}

/* A unit that changes in its place keeps its machine, and a global one gives way to its new ports. */
static bool displaces_entrance(const App *app, const Version *version, const json_t *rows) {
        const json_t *row;
        size_t i;

        json_array_foreach (rows, i, row)
                if (str_equals(json_text(row, "unit"), ENTRANCE_UNIT) && *json_text(row, "from"))
                        return find_proxy(app, version) && leaves_names(app, version);
        return false;
}

/* The text has what decides where the real unit runs. Before the cluster has a key, no machine would take Files=. */
int app_describe_entrance_unit(App *app, const Version *version, const json_t *rows, json_t **ret) {
        json_auto_t *entrance = NULL, *options = NULL;
        _cleanup_free_ char *text = NULL;
        const int r = has_new_name(app, version);
        const char *machines;

        *ret = NULL;
        if (r < 0)
                return app_out_of_memory(app);
        if (r == 0 && !displaces_entrance(app, version, rows))
                return 0;
        entrance = entrance_read(app->fleet);
        machines = json_text(json_object_get(entrance, "settings"), "machines");
        text = str_printf("[X-Fleet]\nGlobal=true\nPort=80\nPort=443\n%s%s%s\n",
                          app->lacks_key ? "" : "Files=faering-entrance@new\n", *machines ? "MachineMetadata=" : "",
                          machines);
        if (!text)
                return app_out_of_memory(app);
        if (app_parse_unit(app, text, &options) != 0)
                return UI_FAILED;
        *ret = json_pack("{s:s, s:O}", "name", ENTRANCE_UNIT, "options", options);
        return *ret ? 0 : app_out_of_memory(app);
}

/* Whether a service of the version has port 80 or 443 on that machine, or is planned to. */
static bool holds_port(const App *app, const Version *version, const char *machine) {
        version_foreach (version, service) {
                if (!app_port_of_entrance(service, NULL))
                        continue;
                for (unsigned number = 1; number <= app_replicas(app, service); number++) {
                        const AppName unit = app_unit_name(app->name, service->name, number, "service");

                        if (str_equals(pairs_get(&app->planned, unit.text), machine) ||
                            app_instance_on(app, service->name, number, machine))
                                return true;
                }
        }
        return false;
}

/* Without `blocked`, each machine counts. */
static bool is_in_the_way(const App *app, const Version *version, const StringList *blocked) {
        if (!blocked)
                return find_proxy(app, version);
        for (size_t i = 0; i < blocked->length; i++)
                if (holds_port(app, version, blocked->items[i]))
                        return true;
        return false;
}

static int advise_on_other(App *app, const char *name, const Version *wanted, const StringList *blocked, Buffer *to) {
        _cleanup_app_ App other = {.fleet = app->fleet, .ui = app->ui, .name = name};

        if (app_read(&other, false) != 0)
                return UI_FAILED;
        if (!is_in_the_way(&other, other.state.current, blocked))
                return 0;
        (void)buffer_append_byte(to, '\n');
        return write_advice(app, other.state.current, wanted, to);
}

static int advise_on_others(App *app, const Version *version, const StringList *blocked, Buffer *to) {
        _cleanup_heads_ Heads heads = {0};

        if (app_read_heads(app, &heads) != 0)
                return UI_FAILED;
        for (size_t i = 0; i < heads.names.length; i++)
                if (!str_equals(heads.names.items[i], app->name) &&
                    advise_on_other(app, heads.names.items[i], version, blocked, to) != 0)
                        return UI_FAILED;
        return 0;
}

static int advise_on_holders(App *app, const Version *version, const StringList *blocked, Buffer *to) {
        if (advise_on_others(app, version, blocked, to) != 0)
                return UI_FAILED;
        if (!is_in_the_way(app, version, blocked))
                return 0;
        (void)buffer_append_byte(to, '\n');
        return write_advice(app, version, version, to);
}

static int refuse_displacing(App *app, const Version *version) {
        const Service *proxy = find_proxy(app, version), *old = version_service(app->state.current, proxy->name);
        _cleanup_buffer_ Buffer advice = BUFFER_INIT;

        if (!app->draft)
                (void)buffer_printf(&advice, "Deploy the files of that version instead, with a published name for %s",
                                    proxy->name);
        else if (old && old->replaced.length > 0)
                (void)buffer_printf(&advice, "Keep a published name for %s, or give it other ports", proxy->name);
        else if (write_advice(app, version, version, &advice) != 0)
                return UI_FAILED;
        return ui_fail(app->ui,
                       "%s would take the port %s from the entrance, and no machine would serve the published names. "
                       "Nothing was changed. %s",
                       proxy->name, app_port_of_entrance(proxy, NULL), text_of(&advice));
}

int app_check_entrance_places(App *app, const Version *version, const json_t *rows, const json_t *places) {
        _cleanup_buffer_ Buffer advice = BUFFER_INIT, names = BUFFER_INIT;
        _cleanup_string_list_ StringList blocked = {0};
        const char *why = "";
        bool runs = false;
        const json_t *row;
        size_t i;

        json_array_foreach (places, i, row) {
                const bool is_free = str_equals(json_text(row, "state"), "runs");

                if (!str_equals(json_text(row, "unit"), ENTRANCE_UNIT) ||
                    str_equals(json_text(row, "state"), "untrusted"))
                        continue;
                /* The scheduler places a new global unit first, but a deploy may start its own proxy before that exists. */
                if (is_free && !holds_port(app, version, json_text(row, "machine"))) {
                        runs = true;
                        continue;
                }
                why = is_free ? "a service of this application wants port 80 or 443" : json_text(row, "why");
                if (string_list_add(&blocked, json_text(row, "machine")) < 0)
                        return app_out_of_memory(app);
        }
        if (blocked.length == 0)
                return 0;
        app_name_machines(&blocked, &names);
        if (displaces_entrance(app, version, rows)) {
                if (!runs)
                        return refuse_displacing(app, version);
                app_note(app, NOTE(.kind = NOTE_INTERRUPTION, .script = SCRIPT_WARNING),
                         "no published name would be served on %s, since the entrance gives way there: %s",
                         text_of(&names), why);
                return 0;
        }
        /* The names in the settings of other applications are not for a deploy key. */
        if (!app->key && advise_on_holders(app, version, &blocked, &advice) != 0)
                return UI_FAILED;
        if (!runs && app->draft)
                return ui_fail(app->ui,
                               "no machine could serve the names of %s, since the entrance cannot run: %s. Nothing was "
                               "changed.%s",
                               app->name, why,
                               buffer_length(&advice) > 0 ? text_of(&advice) : " Give that unit other ports");
        app_warn(app, "the names of %s are not served on %s, since the entrance cannot run there: %s.%s", app->name,
                 text_of(&names), why, text_of(&advice));
        return 0;
}

/* ---- the proxy comes second ---- */

/* Without a published name there is no entrance, so the rival is the proxy of another application. */
static bool explain_rivals(App *app, const Version *version) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        if (advise_on_others(app, version, NULL, &text) != 0 || buffer_length(&text) == 0)
                return false;
        (void)buffer_printf(&text, "\nThen deploy %s again, which prints its own options.", app->name);
        ui_complain(app->ui, "several proxies can share the ports 80 and 443 through the entrance.%s", text_of(&text));
        return true;
}

bool app_explain_web_ports(App *app, const Version *version, const Service *service) {
        const char *port = app_port_of_entrance(service, NULL);
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        if (!port)
                return false;
        if (json_array_size(app->routes) == 0)
                return !app->key && explain_rivals(app, version);
        if (write_advice(app, version, version, &text) == 0)
                ui_complain(app->ui, "%s wants the port %s, and the entrance has 80 and 443 on its machines. %s",
                            service->name, port, text_of(&text));
        return true;
}
