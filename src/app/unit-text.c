/* Writes the unit files of a service. All instances get the same text, so that scaling replaces none of them. */
#include <errno.h>

#include "app/copying.h"
#include "app/internal.h"
#include "base/json.h"

static void write_each(Buffer *to, const char *before, const json_t *list, const char *after) {
        for (size_t i = 0; i < json_array_size(list); i++)
                (void)buffer_printf(to, "%s%s%s\n", before, json_item(list, i), after);
}

/* Begins [X-Fleet] with the keys that choose the machine. A service and its timer get the same. */
static void write_placement(Buffer *to, const char *app, const char *name, const json_t *record) {
        const json_t *networks = json_object_get(record, "networks");
        const AppName template = app_unit_name(app, name, 0, "");

        (void)buffer_append_string(to, "\n[X-Fleet]\n");
        if (!app_is_spread(record)) {
                (void)buffer_printf(to, "Together=application:%s", app);
                for (size_t i = 0; i < json_array_size(networks); i++) {
                        (void)buffer_append_string(to, " network:");
                        app_encode_name(json_item(networks, i), to);
                }
                (void)buffer_append_byte(to, '\n');
                return;
        }
        write_each(to, "Together=", json_object_get(record, "together"), "");
        if (app_instances_share(record))
                return;
        if (str_equals(json_text(record, "kind"), "scheduled"))
                (void)buffer_printf(to, "Together=timer:%s.%%i\n", app_container_name(app, name, 0).text);
        (void)buffer_printf(to, "Avoids=%.*s*.service\n", (int)strlen(template.text) - 1, template.text);
}

static void write_networks(Buffer *to, const json_t *record) {
        const json_t *value;
        const char *name;

        json_object_foreach (json_object_get(record, "cluster"), name, value) {
                const json_t *names = json_object_get(value, "names");

                (void)buffer_printf(to, "%sNetwork=", json_flag(value, "internal") ? "Internal" : "");
                app_encode_name(name, to);
                for (size_t i = 0; i < json_array_size(names); i++)
                        (void)buffer_printf(to, " %s", json_item(names, i));
                (void)buffer_append_byte(to, '\n');
        }
        json_object_foreach (json_object_get(record, "publish"), name, value)
                (void)buffer_printf(to, "Publish=%s %" JSON_INTEGER_FORMAT "\n", name, json_integer_value(value));
}

/* A job that has finished does not run after a boot or a move, so those who wait for it also wait for what it needs. */
static int collect_needs(const json_t *services, const json_t *record, bool is_inherited, json_t *jobs, json_t *needs) {
        json_t *condition;
        const char *other;

        json_object_foreach (json_object_get(record, "needs"), other, condition) {
                const bool is_job = str_equals(json_string_value(condition), "done");

                if (!(is_job && is_inherited) && !str_equals(json_text(needs, other), "healthy") &&
                    json_object_set(needs, other, condition) < 0)
                        return -ENOMEM;
                if (is_job && !json_object_get(jobs, other) &&
                    (json_object_set_new(jobs, other, json_true()) < 0 ||
                     collect_needs(services, json_object_get(services, other), true, jobs, needs) < 0))
                        return -ENOMEM;
        }
        return 0;
}

static void write_needs(Buffer *to, const char *app, json_t *needs) {
        const json_t *condition;
        const char *other;

        json_object_foreach (needs, other, condition) {
                const bool is_plain = str_equals(json_string_value(condition), "started");

                (void)buffer_printf(to, "Needs=%s%s%s\n", app_unit_name(app, other, 0, "service").text,
                                    is_plain ? "" : " ", is_plain ? "" : json_string_value(condition));
        }
}

/* The line changes a unit whenever that of the other service changes, so that both are replaced. */
static int write_follows(Buffer *to, const char *other, const json_t *record) {
        char digest[APP_DIGEST_TEXT];
        int r;

        r = app_digest(slice_from(json_text(record, "unit")), digest);
        if (r < 0)
                return r;
        return buffer_printf(to, "Follows=%s %.12s\n", other, digest);
}

static int write_timer(const char *app, const char *name, json_t *record, const json_t *unit, json_t *needs) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        (void)buffer_printf(&text, "[Unit]\nDescription=Schedule of %s of %s\n\n[Timer]\n", name, app);
        write_each(&text, "OnCalendar=", json_object_get(unit, "calendars"), "");
        (void)buffer_append_string(&text, "AccuracySec=1s\n");
        write_placement(&text, app, name, record);
        write_needs(&text, app, needs);
        /* A timer fails when its service is unloaded, so it is replaced with that. */
        (void)buffer_printf(&text, "\n[X-Faering]\nApplication=%s\n", app);
        if (write_follows(&text, name, record) < 0)
                return -ENOMEM;
        return buffer_failed(&text) || json_object_set_new(record, "timer", json_string(buffer_string(&text))) < 0
                       ? -ENOMEM
                       : 0;
}

static void write_service(Buffer *to, const char *app, const char *name, const json_t *record, const json_t *unit,
                          json_t *needs) {
        const char *kind = json_text(record, "kind"), *other;
        const AppName container = app_container_name(app, name, 0);
        const json_t *condition;

        (void)buffer_printf(to, "[Unit]\nDescription=%s of %s\nAfter=faering-containers.service docker.service", name,
                            app);
        json_object_foreach (needs, other, condition) /* for the order of a shutdown */
                (void)buffer_printf(to, " %s", app_unit_name(app, other, 1, "service").text);
        (void)buffer_append_byte(to, '\n');
        write_each(to, "", json_object_get(unit, "Unit"), "");
        (void)buffer_printf(to, "\n[Service]\n%s%s", str_equals(kind, "service") ? "" : "Type=oneshot\n",
                            str_equals(kind, "job") ? "RemainAfterExit=yes\n" : "");
        (void)buffer_printf(
                to,
                "ExecStart=faering containers run --name %s.%%i --from /run/faering/files/%%n/container.json\n"
                "ExecStopPost=-/bin/sh -c \"faering containers stop %s.%%i >/dev/null 2>&1\"\n",
                container.text, container.text);
        write_each(to, "", json_object_get(unit, "Service"), "");
        write_placement(to, app, name, record);
        write_networks(to, record);
        (void)buffer_printf(to, "Files=%s\n", json_text(record, "bundle"));
        if (!str_equals(kind, "scheduled"))
                write_needs(to, app, needs);
        write_each(to, "Port=", json_object_get(record, "ports"), "");
        for (size_t i = 0; i < json_array_size(json_object_get(record, "volumes")); i++) {
                const char *volume = json_item(json_object_get(record, "volumes"), i);
                const char *quote = strpbrk(volume, " '") ? "\"" : "";

                (void)buffer_printf(to, "Volume=%s%s%s\n", quote, volume, quote);
        }
        write_each(to, "", json_object_get(unit, "X-Fleet"), "");
        if (json_object_get(unit, "beforeCopy"))
                (void)buffer_printf(to, "CopyBefore=/bin/sh /run/faering/files/%%n/" APP_BEFORE_COPY " %s.%%i\n",
                                    container.text);
        if (str_equals(kind, "job"))
                (void)buffer_append_string(to, "Once=true\n");
        else if (str_equals(kind, "service") && json_int(record, "healthMsec") > 0)
                (void)buffer_printf(to, "HealthCheck=container:%s.%%i\n", container.text);
        (void)buffer_printf(to, "\n[X-Faering]\nApplication=%s\n", app);
}

int app_draft_finish(AppDraft *draft, const char *service, const char *bundle, const json_t *earlier, unsigned number) {
        const json_t *services = json_object_get(draft->version, "services");
        const json_t *unit = json_object_get(json_object_get(draft->work, service), "unit");
        const json_t *follows = json_object_get(unit, "follows");
        const char *app = json_text(draft->version, "name"), *before = json_text(earlier, "unit");
        json_t *record = json_object_get(services, service);
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        json_auto_t *jobs = json_object(), *needs = json_object();

        if (json_object_set_new(record, "bundle", json_string(bundle)) < 0 ||
            collect_needs(services, record, false, jobs, needs) < 0)
                return -ENOMEM;
        write_service(&text, app, service, record, unit, needs);
        for (size_t i = 0; i < json_array_size(follows); i++)
                if (write_follows(&text, json_item(follows, i), json_object_get(services, json_item(follows, i))) < 0)
                        return -ENOMEM;
        /* fleet remembers which texts of a job have finished. A rollback brings such a text back, and a deploy never. */
        if (str_equals(json_text(record, "kind"), "job")) {
                (void)buffer_append_string(&text, "Since=");
                if (str_starts_with(before, buffer_string(&text) ?: "?"))
                        (void)buffer_append_string(&text, before + buffer_length(&text));
                else
                        (void)buffer_printf(&text, "%u\n", number);
        }
        if (buffer_failed(&text) || json_object_set_new(record, "unit", json_string(buffer_string(&text))) < 0)
                return -ENOMEM;
        return str_equals(json_text(record, "kind"), "scheduled") ? write_timer(app, service, record, unit, needs) : 0;
}
