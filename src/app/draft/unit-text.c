/* Writes the unit files of a service. All instances get the same text, so that scaling replaces none of them. */
#include <errno.h>

#include "app/draft/internal.h"
#include "app/model/writes.h"
#include "base/json.h"
#include "base/text.h"
#include "base/unit-clients.h"

#define SINCE "Since="

/* The service whose units are being written. */
typedef struct Writing {
        const AppDraft *draft;
        const char *app;
        Service *service;
        const json_t *settings; /* "unit" of its work */
        Pairs needs;            /* service → need_kind_name(), for all that its start waits for */
        StringList required;    /* those of them that are not optional */
        const json_t *paths;    /* the values of its NeedsPath= */
        bool is_old;            /* it leaves out what 0.3.0 did not write */
        const Version *earlier; /* whose Conflicts= it keeps if it can; may be NULL */
} Writing;

static void writing_deinit(Writing *writing) {
        pairs_deinit(&writing->needs);
        string_list_deinit(&writing->required);
}

static const json_t *settings_of(const AppDraft *draft, const Service *service) {
        return json_object_get(json_object_get(draft->work, service->name), "unit");
}

static void write_lines(Buffer *to, const char *before, const json_t *list) {
        for (size_t i = 0; i < json_array_size(list); i++)
                (void)buffer_printf(to, "%s%s\n", before, json_item(list, i));
}

static void write_each(Buffer *to, const char *key, const StringList *list) {
        for (size_t i = 0; i < list->length; i++)
                (void)buffer_printf(to, "%s=%s\n", key, list->items[i]);
}

/* Begins [X-Fleet] with the keys that choose the machine. A service and its timer get the same. */
static void write_placement(Buffer *to, const Writing *writing) {
        const Service *service = writing->service;
        const char *app = writing->app;
        const AppName template = app_unit_name(app, service->name, 0, "");

        (void)buffer_append_string(to, "\n[X-Fleet]\n");
        if (service->is_global) {
                (void)buffer_append_string(to, "Global=true\n");
                return;
        }
        write_lines(to, "NeedsPath=", writing->paths);
        app_write_conflicts(writing->draft->version, service, writing->earlier, to);
        if (!service->is_spread) {
                (void)buffer_printf(to, "Together=application:%s", app);
                for (size_t i = 0; i < service->bridges.length; i++) {
                        (void)buffer_append_string(to, " network:");
                        app_encode_name(service->bridges.items[i], to);
                }
                (void)buffer_append_byte(to, '\n');
                return;
        }
        write_each(to, "Together", &service->together);
        if (service_shares_machine(service))
                return;
        if (service->kind == SERVICE_SCHEDULED)
                (void)buffer_printf(to, "Together=timer:%s.%%i\n", app_container_name(app, service->name, 0).text);
        (void)buffer_printf(to, "Avoids=%.*s*.service\n", (int)strlen(template.text) - 1, template.text);
}

/* The names of `roles` stand only in Role=. Otherwise 0.3.0 would lead them to all instances. */
static void write_networks(Buffer *to, const Service *service, const json_t *roles) {
        for (size_t i = 0; i < service->n_cluster; i++) {
                const ServiceNetwork *network = &service->cluster[i];

                (void)buffer_printf(to, "%sNetwork=", network->is_internal ? "Internal" : "");
                app_encode_name(network->network, to);
                for (size_t k = 0; k < network->names.length; k++)
                        if (!json_object_get(roles, network->names.items[k]))
                                (void)buffer_printf(to, " %s", network->names.items[k]);
                (void)buffer_append_byte(to, '\n');
        }
        for (size_t i = 0; i < service->publish.keys.length; i++) {
                const char *name = service->publish.keys.items[i],
                           *options = pairs_get(&service->publish_options, name);

                (void)buffer_printf(to, "Publish=%s %s%s%s\n", name, service->publish.values.items[i],
                                    *options ? " " : "", options);
        }
        for (size_t i = 0; i < service->redirects.keys.length; i++)
                (void)buffer_printf(to, "Redirect=%s %s\n", service->redirects.keys.items[i],
                                    service->redirects.values.items[i]);
}

/*
 * A job that has finished does not run after a boot or a move, so those who wait for it also wait for what it needs. `jobs`
 * has those that were visited, and says whether that was by a way on which nothing is optional.
 */
// NOLINTNEXTLINE(misc-no-recursion): dependencies have no cycles
static int collect_needs(Writing *writing, const Service *service, bool is_required, Pairs *jobs) {
        const json_t *optional = json_object_get(settings_of(writing->draft, service), "optional");

        for (size_t i = 0; i < service->n_needs; i++) {
                const Dependency *need = &service->needs[i];
                const bool
                        requires
                = is_required && !(optional ? json_has_text(optional, need->service) : need->is_optional);
                const bool is_waited_for = need->kind != NEED_DONE || service == writing->service;

                if (is_waited_for && !str_equals(pairs_get(&writing->needs, need->service), "healthy") &&
                    pairs_set(&writing->needs, need->service, need_kind_name(need->kind)) < 0)
                        return -ENOMEM;
                if (requires && list_add_once(&writing->required, need->service) < 0)
                        return -ENOMEM;
                if (need->kind != NEED_DONE ||
                    (pairs_has(jobs, need->service) && (!requires || *pairs_get(jobs, need->service))))
                        continue;
                if (pairs_set(jobs, need->service, requires ? "required" : "") < 0 ||
                    collect_needs(writing, version_service(writing->draft->version, need->service), requires, jobs) < 0)
                        return -ENOMEM;
        }
        return 0;
}

static void write_needs(Buffer *to, const Writing *writing) {
        for (size_t i = 0; i < writing->needs.keys.length; i++) {
                const char *kind = writing->needs.values.items[i];
                const bool is_plain = str_equals(kind, "started");

                (void)buffer_printf(to, "Needs=%s%s%s\n",
                                    app_unit_name(writing->app, writing->needs.keys.items[i], 0, "service").text,
                                    is_plain ? "" : " ", is_plain ? "" : kind);
        }
}

static void write_optional(Buffer *to, const Writing *writing) {
        for (size_t i = 0; !writing->service->has_old_unit && i < writing->needs.keys.length; i++)
                if (!string_list_contains(&writing->required, writing->needs.keys.items[i]))
                        (void)buffer_printf(
                                to, "Optional=%s\n",
                                app_unit_name(writing->app, writing->needs.keys.items[i], 0, "service").text);
}

/* fleet/network/document.c acts on it. */
static void write_endpoint(Buffer *to, const Writing *writing) {
        const json_t *model = json_object_get(json_object_get(writing->draft->work, writing->service->name), "model");

        if (!writing->service->has_old_unit && writing->service->n_cluster > 0)
                (void)buffer_printf(to, APP_ENDPOINT "%s\n", app_wants_own_addresses(model) ? "dnsrr" : "vip");
}

/* The line changes a unit whenever that of the other service changes, so that both are replaced. */
static int write_follows(Buffer *to, const Service *other) {
        char digest[APP_DIGEST_TEXT];

        if (app_digest(slice_from(other->unit), digest) < 0)
                return -ENOMEM;
        return buffer_printf(to, "Follows=%s %.12s\n", other->name, digest);
}

static int write_timer(const Writing *writing) {
        Service *service = writing->service;
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        (void)buffer_printf(&text, "[Unit]\nDescription=Schedule of %s of %s\n\n[Timer]\n", service->name,
                            writing->app);
        write_lines(&text, "OnCalendar=", json_object_get(writing->settings, "calendars"));
        (void)buffer_append_string(&text, "AccuracySec=1s\n");
        write_placement(&text, writing);
        write_needs(&text, writing);
        /* A timer fails when its service is unloaded, so it is replaced with that. */
        (void)buffer_printf(&text, "\n[X-Faering]\nApplication=%s\n", writing->app);
        if (write_follows(&text, service) < 0)
                return -ENOMEM;
        write_optional(&text, writing);
        return buffer_string(&text) ? keep_text(&service->room, buffer_string(&text), &service->timer) : -ENOMEM;
}

static int write_service(Buffer *to, const Writing *writing) {
        const json_t *settings = writing->settings, *follows = json_object_get(settings, "follows");
        const Service *service = writing->service;
        const AppName container = app_container_name(writing->app, service->name, 0);

        (void)buffer_printf(to, "[Unit]\nDescription=%s of %s\nAfter=faering-containers.service docker.service",
                            service->name, writing->app);
        for (size_t i = 0; i < writing->needs.keys.length; i++) /* for the order of a shutdown */
                (void)buffer_printf(to, " %s",
                                    app_unit_name(writing->app, writing->needs.keys.items[i], 1, "service").text);
        (void)buffer_append_byte(to, '\n');
        write_lines(to, "", json_object_get(settings, "Unit"));
        (void)buffer_printf(to, "\n[Service]\n%s%s", service->kind == SERVICE_LASTING ? "" : "Type=oneshot\n",
                            service->kind == SERVICE_JOB ? "RemainAfterExit=yes\n" : "");
        (void)buffer_printf(
                to,
                "ExecStart=faering containers run --name %s.%%i --from /run/faering/files/%%n/container.json\n"
                "ExecStopPost=-/bin/sh -c \"faering containers stop %s.%%i >/dev/null 2>&1\"\n",
                container.text, container.text);
        write_lines(to, "", json_object_get(settings, "Service"));
        if (!writing->is_old && *json_text(settings, "containerName"))
                (void)buffer_printf(to, "Environment=" UNIT_CLIENT_NAME_VARIABLE "=%s\n",
                                    json_text(settings, "containerName"));
        if (json_flag(settings, "listsNameFirst"))
                (void)buffer_append_string(to, "Environment=" UNIT_CLIENT_NAME_FIRST_VARIABLE "=1\n");
        write_placement(to, writing);
        write_networks(to, service, json_object_get(settings, "roles"));
        (void)buffer_printf(to, "Files=%s\n", service->bundle);
        if (service->kind != SERVICE_SCHEDULED)
                write_needs(to, writing);
        write_each(to, "Port", &service->ports);
        for (size_t i = 0; i < service->volumes.length; i++) {
                const char *quote = strpbrk(service->volumes.items[i], " '") ? "\"" : "";

                (void)buffer_printf(to, "Volume=%s%s%s\n", quote, service->volumes.items[i], quote);
        }
        write_lines(to, "", json_object_get(settings, "X-Fleet"));
        if (json_object_get(settings, "beforeCopy"))
                (void)buffer_printf(to, "CopyBefore=/bin/sh /run/faering/files/%%n/" APP_BEFORE_COPY " %s.%%i\n",
                                    container.text);
        if (service->kind == SERVICE_JOB)
                (void)buffer_append_string(to, "Once=true\n");
        else if (service->kind == SERVICE_LASTING && service->health_msec > 0)
                (void)buffer_printf(to, "HealthCheck=container:%s.%%i\n", container.text);
        (void)buffer_printf(to, "\n[X-Faering]\nApplication=%s\n", writing->app);
        for (size_t i = 0; i < json_array_size(follows); i++)
                if (write_follows(to, version_service(writing->draft->version, json_item(follows, i))) < 0)
                        return -ENOMEM;
        return buffer_failed(to);
}

/* A rewind or a recovery keeps the volume's name and its record, so neither counts. */
static bool gets_new_volume(const Service *service, const AppEarlier *earlier) {
        const Service *old = version_service(earlier->version, service->name);

        for (size_t i = 0; i < service->volumes.length; i++)
                if (!old || !string_list_contains(&old->volumes, service->volumes.items[i]) ||
                    (earlier->lacking && string_list_contains(earlier->lacking, service->volumes.items[i])))
                        return true;
        return false;
}

/* 1: the job, or a service that it depends on directly or not, gets a new volume. -ENOMEM. */
static int meets_new_volume(const Writing *writing, const AppEarlier *earlier) {
        _cleanup_string_list_ StringList reached = {0};

        if (string_list_add(&reached, writing->service->name) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < reached.length; i++) {
                const Service *service = version_service(writing->draft->version, reached.items[i]);

                if (gets_new_volume(service, earlier))
                        return 1;
                for (size_t k = 0; k < service->n_needs; k++)
                        if (list_add_once(&reached, service->needs[k].service) < 0)
                                return -ENOMEM;
        }
        return 0;
}

/* What `old` has after that text, if the two are the same but for a job's mark. Otherwise NULL. */
static const char *rest_of(const Service *old, Buffer *text) {
        const char *rest = old && str_starts_with(old->unit, text_of(text)) ? old->unit + buffer_length(text) : NULL;

        return rest && (!*rest || str_starts_with(rest, SINCE)) ? rest : NULL;
}

int app_draft_finish(AppDraft *draft, Service *service, const char *bundle, const AppEarlier *earlier) {
        _cleanup_(writing_deinit) Writing writing = {.draft = draft,
                                                     .app = draft->version->name,
                                                     .service = service,
                                                     .earlier = earlier->version,
                                                     .settings = settings_of(draft, service),
                                                     .paths = json_object_get(settings_of(draft, service), "oldPaths")};
        const Service *old = version_service(earlier->version, service->name);
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        _cleanup_pairs_ Pairs jobs = {0};
        const int runs_again = service->kind == SERVICE_JOB ? meets_new_volume(&writing, earlier) : 0;

        if (service_find_writes(draft->version, service,
                                json_object_get(json_object_get(draft->work, service->name), "container")) < 0)
                return -ENOMEM;
        writing.is_old = old && old->has_old_unit;
        if (runs_again < 0 || keep_text(&service->room, bundle, &service->bundle) < 0 ||
            collect_needs(&writing, service, true, &jobs) < 0 || write_service(&text, &writing) < 0)
                return -ENOMEM;
        /* What the machines have at a path differs from day to day, and must not restart a service that has not changed. */
        if (!old || !str_starts_with(old->unit, text_of(&text))) {
                writing.paths = json_object_get(writing.settings, "paths");
                writing.earlier = NULL;
                buffer_clear(&text);
                if (write_service(&text, &writing) < 0)
                        return -ENOMEM;
        }
        /* 0.3.0 wrote neither Optional= nor Endpoint=, and an upgrade must restart nothing. */
        service->has_old_unit = rest_of(old, &text) && old->has_old_unit && !runs_again;
        if (writing.is_old && !service->has_old_unit) {
                writing.is_old = false;
                buffer_clear(&text);
                if (write_service(&text, &writing) < 0)
                        return -ENOMEM;
        }
        write_optional(&text, &writing);
        write_endpoint(&text, &writing);
        /* fleet remembers which texts of a job have finished. A rollback brings such a text back, and a deploy never. */
        if (service->kind == SERVICE_JOB && rest_of(old, &text) && !runs_again)
                (void)buffer_append_string(&text, rest_of(old, &text));
        else if (service->kind == SERVICE_JOB)
                (void)buffer_printf(&text, SINCE "%u\n", earlier->number);
        if (!buffer_string(&text) || keep_text(&service->room, buffer_string(&text), &service->unit) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < service->n_needs; i++)
                service->needs[i].is_optional =
                        !service->has_old_unit && !string_list_contains(&writing.required, service->needs[i].service);
        return service->kind == SERVICE_SCHEDULED ? write_timer(&writing) : 0;
}
