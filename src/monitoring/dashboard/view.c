/* Adds units and applications to the report of "faering status", and keeps old facts from contradicting new ones. */
#include "monitoring/dashboard/view.h"

#include "app/model/head.h"
#include "base/json.h"
#include "monitoring/status/model/problem.h"
#include "monitoring/status/report.h"

static json_t *member_of(const json_t *facts, const char *fact, const char *key) {
        return json_object_get(json_object_get(facts, fact), key);
}

/* ---- machines ---- */

bool view_take_overview(json_t *facts, json_t *overview) {
        const json_t *before = member_of(facts, "fleet", "machines"), *machine;
        bool is_outdated = json_array_size(before) != json_array_size(json_object_get(overview, "machines")) ||
                           !json_equal(member_of(facts, "fleet", "engine"), json_object_get(overview, "engine"));
        size_t i;

        json_array_foreach (json_object_get(overview, "machines"), i, machine) {
                const char *id = json_text(machine, "id");
                const json_t *earlier = json_find(before, "id", id);
                json_t *member = json_find(member_of(facts, "cluster", "machines"), "id", id);
                const bool has_moved = json_flag(earlier, "present") != json_flag(machine, "present");

                if (!before ||
                    (!has_moved && !json_object_get(earlier, "diskFull") == !json_object_get(machine, "diskFull")))
                        continue;
                is_outdated = true;
                (void)json_object_del(json_object_get(facts, "usage"), id);
                if (!has_moved)
                        continue;
                (void)json_object_del(facts, "tunnels");
                (void)json_object_del(json_object_get(facts, "links"), id);
                (void)json_object_del(fact_failures(facts, FACT_USAGE), id);
                (void)json_object_set(member, "answers", json_object_get(machine, "present"));
                (void)json_object_set_new(member, "state", json_string(""));
        }
        if (json_object_get(overview, "roles") &&
            !json_equal(json_object_get(overview, "roles"), member_of(facts, "fleet", "roles"))) {
                is_outdated = true; /* the machines have told their checks together with their tunnels */
                (void)json_object_del(facts, "tunnels");
        }
        is_outdated = is_outdated && before;
        (void)json_object_set(facts, "fleet", overview);
        return is_outdated;
}

bool view_take_volumes(json_t *facts, json_t *volumes) {
        const json_t *before = member_of(facts, "volumes", "volumes"), *volume;
        bool has_new_home = false;
        size_t i;

        json_array_foreach (json_object_get(volumes, "volumes"), i, volume)
                has_new_home |= before && *json_text(volume, "machine") &&
                                !json_find(before, "machine", json_text(volume, "machine"));
        (void)json_object_set(facts, "volumes", volumes);
        return has_new_home;
}

bool view_has_silent_problem(const json_t *facts, const json_t *view) {
        const json_t *problem, *machine;
        size_t i;

        json_array_foreach (member_of(view, "report", "problems"), i, problem)
                if (!problem_info_of(problem)->is_announced)
                        return true;
        /* A machine that answers again before its registration has expired was never gone for fleet. */
        json_array_foreach (member_of(view, "report", "machines"), i, machine)
                if (str_equals(json_text(machine, "state"), "down") &&
                    json_flag(json_find(member_of(facts, "fleet", "machines"), "id", json_text(machine, "id")),
                              "present"))
                        return true;
        return false;
}

/* ---- applications ---- */

/* NULL for one that was removed. */
static json_t *read_head(const json_t *record) {
        json_auto_t *head = json_loads(json_text(record, "value"), 0, NULL);

        return json_flag(head, "removed") ? NULL : take_ptr(head);
}

static json_int_t latest_of(const json_t *head) {
        return json_int(head, "format") == APP_FORMAT ? json_int(head, "pending") ?: json_int(head, "current") : 0;
}

char *view_find_missing_version(const json_t *facts) {
        const json_t *record;
        size_t i;

        json_array_foreach (member_of(facts, "heads", "records"), i, record) {
                const char *name = json_text(record, "name");
                json_auto_t *head = read_head(record);

                if (latest_of(head) > 0 && app_name_check(name, NULL) == 0 &&
                    latest_of(head) != json_int(member_of(facts, "versions", name), "number"))
                        return str_printf("%s@%lld", name, (long long)latest_of(head));
        }
        return NULL;
}

void view_take_version(json_t *facts, const char *name, const json_t *answer) {
        const char *text = json_text(json_array_get(json_object_get(answer, "records"), 0), "value");
        const size_t length = strcspn(name, "@");
        json_t *version = json_pack("{s:I}", "number", (json_int_t)strtoll(name + length + 1, NULL, 10));

        (void)json_object_update_missing_new(version, json_loads(text, 0, NULL));
        (void)json_object_setn_new(json_object_get(facts, "versions"), name, length, version);
}

static json_t *describe_service(const char *app, const Head *head, const Service *service) {
        json_auto_t *record = service_write(service);

        return json_pack("{s:s, s:s, s:s, s:s, s:i, s:O*, s:O*, s:O*, s:O*, s:O*, s:O*, s:O*}", "name", service->name,
                         "kind", service_kind_name(service->kind), "image", service->image.name, "template",
                         app_unit_name(app, service->name, 0, "service").text, "replicas",
                         app_options_replicas(&head->options, service), "schedule", json_object_get(record, "schedule"),
                         "needs", json_object_get(record, "needs"), "ports", json_object_get(record, "ports"), "links",
                         json_object_get(record, "links"), "publish", json_object_get(record, "publish"),
                         "publishOptions", json_object_get(record, "publishOptions"), "redirects",
                         json_object_get(record, "redirects"));
}

static json_t *describe_application(const char *name, const json_t *stored_head, const json_t *stored_version) {
        const json_int_t format = json_int(stored_head, "format");
        _cleanup_version_ Version *version = NULL;
        json_auto_t *services = json_array();
        _cleanup_head_ Head head = {0};

        if (head_read(stored_head, &head) < 0 || version_read(stored_version, &version) < 0)
                return NULL;
        version_foreach (version, service)
                (void)json_array_append_new(services, describe_service(name, &head, service));
        return json_pack("{s:s, s:i, s:i, s:I, s:s, s:O, s:o*}", "name", name, "version", head.current, "pending",
                         head.pending, "time", (json_int_t)version->time, "by", version->by, "services", services,
                         "newerFormat", format == APP_FORMAT ? NULL : json_integer(format));
}

static json_t *list_applications(const json_t *facts) {
        json_auto_t *list = json_array();
        const json_t *record;
        size_t i;

        json_array_foreach (member_of(facts, "heads", "records"), i, record) {
                json_auto_t *head = read_head(record);
                const char *name = json_text(record, "name");

                if (head && json_array_append_new(
                                    list, describe_application(name, head, member_of(facts, "versions", name))) < 0)
                        return NULL;
        }
        return take_ptr(list);
}

/* ---- volumes ---- */

/* The ages are left out, so that the page gets the list again only when it has changed. */
static json_t *list_copies(const json_t *volume) {
        json_auto_t *rows = json_array();
        const json_t *copy;
        size_t i;

        json_array_foreach (json_object_get(volume, "copies"), i, copy) {
                json_t *bytes = json_object_get(json_object_get(copy, "sizes"), json_text(volume, "name"));
                json_t *row = json_pack("{s:s, s:I, s:s, s:s, s:b, s:s, s:O*}", "id", json_text(copy, "id"), "at",
                                        json_int(copy, "at"), "machine", json_text(copy, "machine"), "hostname",
                                        json_text(copy, "hostname"), "present", json_flag(copy, "present"), "reason",
                                        json_text(copy, "reason"), "bytes", bytes);

                if (json_array_append_new(rows, row) < 0)
                        return NULL;
        }
        return take_ptr(rows);
}

static json_t *list_volumes(const json_t *facts) {
        json_auto_t *rows = json_array();
        const json_t *volume;
        size_t i;

        json_array_foreach (member_of(facts, "volumes", "volumes"), i, volume) {
                json_t *row = json_pack("{s:s, s:s, s:I, s:s, s:o}", "name", json_text(volume, "name"), "why",
                                        json_text(volume, "why"), "copyEverySec", json_int(volume, "copyEverySec"),
                                        "copyProblem", json_text(volume, "copyProblem"), "copies", list_copies(volume));

                if (json_array_append_new(rows, row) < 0)
                        return NULL;
        }
        return take_ptr(rows);
}

/* ---- the view ---- */

/* Without a majority, fleet goes on saying that a dead machine's units run. */
static void doubt_unit(json_t *unit, const json_t *machines) {
        json_t *places = json_object_get(unit, "machines");

        for (size_t i = json_array_size(places); i-- > 0;) {
                if (!str_equals(json_text(json_find(machines, "id", json_item(places, i)), "state"), "down"))
                        continue;
                if (json_array_size(places) > 1)
                        (void)json_array_remove(places, i);
                else if (str_equals(json_text(unit, "condition"), "running"))
                        (void)json_object_update_new(unit, json_pack("{s:s, s:s}", "condition", "unknown", "why",
                                                                     "Its machine does not answer."));
        }
}

/* The page itself knows only the machines that belong to the cluster. */
static void name_machines(const MachineNames *names, json_t *rows) {
        json_t *row;
        size_t i;

        json_array_foreach (rows, i, row) {
                _cleanup_free_ char *why = machine_names_apply(names, json_text(row, "why"));

                if (why)
                        (void)json_string_set(json_object_get(row, "why"), why);
        }
}

json_t *view_make(const json_t *facts) {
        json_auto_t *report = report_make(facts), *units = json_deep_copy(member_of(facts, "fleet", "list"));
        json_t *losses = member_of(facts, "losses", "losses"), *item;
        json_auto_t *volumes = json_object_get(facts, "volumes") ? list_volumes(facts) : NULL;
        _cleanup_machine_names_ MachineNames names = {0};
        size_t i;

        if (report_add_names(facts, json_object_get(report, "machines"), &names) < 0)
                return NULL;
        name_machines(&names, units);
        name_machines(&names, volumes);
        json_array_foreach (units, i, item)
                doubt_unit(item, json_object_get(report, "machines"));
        json_array_foreach (json_object_get(report, "volumes"), i, item) {
                const json_t *volume =
                        json_find(member_of(facts, "volumes", "volumes"), "name", json_text(item, "name"));

                (void)json_object_set(item, "users", json_object_get(volume, "users"));
        }
        return json_pack("{s:O, s:O*, s:O*, s:O*, s:O*, s:O*, s:o*}", "report", report, "units", units, "losses",
                         losses, "volumes", volumes, "names", member_of(facts, "names", "names"), "lastEvent",
                         member_of(facts, "events", "cursor"), "applications",
                         json_object_get(facts, "heads") ? list_applications(facts) : NULL);
}
