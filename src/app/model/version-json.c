/*
 * The stored form of a version. Two versions run the same if their "services" are equal, and 0.3.0 compares those, too.
 * So a service's record has exactly the members that 0.3.0 writes, and what came later is in the version's "notes".
 * Only a service that uses options of Publish=, or redirects, has further members.
 */
#include <errno.h>

#include "app/model/version.h"
#include "app/model/writes.h"
#include "base/json.h"

static const char *const kind_names[] = {
        [SERVICE_LASTING] = "service", [SERVICE_JOB] = "job", [SERVICE_SCHEDULED] = "scheduled"};
static const char *const need_names[] = {[NEED_STARTED] = "started", [NEED_HEALTHY] = "healthy", [NEED_DONE] = "done"};
static const char *const scope_names[] = {
        [WRITE_OWN] = "own", [WRITE_INSTANCE] = "instance", [WRITE_EXTERNAL] = "external", [WRITE_SHARED] = "shared"};

const char *service_kind_name(ServiceKind kind) {
        return kind_names[kind];
}

const char *need_kind_name(NeedKind kind) {
        return need_names[kind];
}

/* ---- reading ---- */

typedef struct TextField {
        const char *key, **field;
} TextField;

static int read_texts(const json_t *object, const TextField *fields, StringList *room) {
        for (; fields->key; fields++)
                if (keep_text(room, json_text(object, fields->key), fields->field) < 0)
                        return -ENOMEM;
        return 0;
}

int service_read_image(Service *service, const json_t *record) {
        ServiceImage *image = &service->image;
        const TextField texts[] = {{"name", &image->name},
                                   {"use", &image->use},
                                   {"tag", &image->tag},
                                   {"platform", &image->platform},
                                   {0}};

        string_list_deinit(&image->volumes);
        json_decref(image->health);
        image->health = json_incref(json_object_get(record, "health"));
        image->is_built = json_flag(record, "built");
        if (read_texts(record, texts, &service->room) < 0)
                return -ENOMEM;
        return list_read(json_object_get(record, "volumes"), &image->volumes);
}

static int read_needs(const Version *version, Service *service, json_t *needs) {
        const json_t *value;
        const char *other;

        json_object_foreach (needs, other, value) {
                const NeedKind kind =
                        json_word(needs, other, need_names, ARRAY_SIZE(need_names)) % ARRAY_SIZE(need_names);
                const AppName unit = app_unit_name(version->name, other, 0, "service");

                if (service_add_need(service, other, kind, service_unit_has(service, "Optional", unit.text)) < 0)
                        return -ENOMEM;
        }
        return 0;
}

static int read_networking(Service *service, const json_t *record) {
        const json_t *link = json_array_get(json_object_get(record, "links"), 0), *value;
        const char *name;

        service->link_port = (uint16_t)json_amount(link, "port");
        service->link_is_https = str_equals(json_text(link, "scheme"), "https");
        json_object_foreach (json_object_get(record, "cluster"), name, value) {
                ServiceNetwork *membership = service_join(service, name);

                if (!membership || list_read(json_object_get(value, "names"), &membership->names) < 0)
                        return -ENOMEM;
                membership->is_internal = json_flag(value, "internal");
        }
        json_object_foreach (json_object_get(record, "publish"), name, value) {
                _cleanup_free_ char *port = str_printf("%u", (uint16_t)json_integer_value(value));

                if (!port || pairs_set(&service->publish, name, port) < 0)
                        return -ENOMEM;
        }
        if (pairs_read(json_object_get(record, "publishOptions"), &service->publish_options) < 0)
                return -ENOMEM;
        return pairs_read(json_object_get(record, "redirects"), &service->redirects);
}

static int read_lists(Service *service, const json_t *record) {
        const struct {
                const char *key;
                StringList *list;
        } lists[] = {{"ports", &service->ports},       {"networks", &service->bridges},
                     {"replaced", &service->replaced}, {"together", &service->together},
                     {"volumes", &service->volumes},   {"ownVolumes", &service->own_volumes}};

        for (size_t i = 0; i < ARRAY_SIZE(lists); i++)
                if (list_read(json_object_get(record, lists[i].key), lists[i].list) < 0)
                        return -ENOMEM;
        for (CopyKey key = 0; key < COPY_KEYS; key++) {
                const char *value =
                        json_string_value(json_object_get(json_object_get(record, "copies"), copy_key_names[key]));

                if (value && keep_text(&service->room, value, &service->copies[key]) < 0)
                        return -ENOMEM;
        }
        return pairs_read(json_object_get(record, "data"), &service->data);
}

static int read_writes(Service *service, const json_t *rows) {
        const json_t *row;
        size_t i;

        json_array_foreach (rows, i, row) {
                const ServiceWrite write = {.source = json_text(row, "source"),
                                            .target = json_text(row, "target"),
                                            .scope = json_word(row, "scope", scope_names, ARRAY_SIZE(scope_names)) %
                                                     ARRAY_SIZE(scope_names),
                                            .database = json_text(row, "database"),
                                            .files = json_text(row, "files")};

                if (service_add_write(service, &write) < 0)
                        return -ENOMEM;
        }
        return rows ? 0 : service_guess_writes(service);
}

/* `notes` is NULL in a version of 0.3.0. */
static int read_inputs(const json_t *record, ServiceInputs *inputs) {
        if (!record)
                return 0;
        inputs->author = json_flag(record, "key") ? INPUTS_OF_KEY : INPUTS_OF_PERSON;
        if (pairs_read(json_object_get(record, "variables"), &inputs->variables) < 0 ||
            pairs_read(json_object_get(record, "lines"), &inputs->lines) < 0 ||
            list_read(json_object_get(record, "uploaded"), &inputs->uploaded) < 0 ||
            list_read(json_object_get(record, "overrides"), &inputs->overrides) < 0)
                return -ENOMEM;
        return list_read(json_object_get(record, "names"), &inputs->names);
}

static int read_editions(Service *service, json_t *editions) {
        const json_t *record;
        const char *project;

        json_object_foreach (editions, project, record) {
                const ServiceEdition edition = {project, json_count(record, "number"), json_text(record, "digest"),
                                                json_text(record, "bundle"), json_flag(record, "built")};

                if (service_set_edition(service, edition) < 0)
                        return -ENOMEM;
        }
        return 0;
}

static int read_service(Version *version, const char *name, const json_t *record, const json_t *notes) {
        Service *service = version_add_service(version, name);

        if (!service ||
            read_texts(record,
                       (const TextField[]){{"unit", &service->unit},
                                           {"timer", &service->timer},
                                           {"bundle", &service->bundle},
                                           {"schedule", &service->schedule},
                                           {0}},
                       &service->room) < 0 ||
            keep_text(&service->room, json_text(notes, "cleaned"), &service->cleaned) < 0 ||
            read_inputs(json_object_get(notes, "inputs"), &service->inputs) < 0 || read_lists(service, record) < 0 ||
            read_networking(service, record) < 0 || read_needs(version, service, json_object_get(record, "needs")) < 0)
                return -ENOMEM;
        service->kind = json_word(record, "kind", kind_names, ARRAY_SIZE(kind_names)) % ARRAY_SIZE(kind_names);
        service->replicas = min_of(json_count(record, "replicas"), (unsigned)APP_REPLICAS_MAX);
        service->health_msec = json_count(record, "healthMsec");
        service->is_spread = json_flag(record, "spread");
        service->is_global = service_unit_has(service, "Global", "true");
        service->has_same_data = service_unit_has(service, "SameData", "true");
        service->is_apart = service_conflicts_with(service, version->name, name);
        service->has_old_placement = !json_flag(notes, "placement");
        service->writes_data = notes ? json_flag(notes, "writes") : service->volumes.length > 0;
        service->has_old_variables = !json_flag(notes, "stored");
        service->has_buildkit_rules = json_flag(notes, "buildkit");
        service->recreated = json_count(notes, "recreated");
        service->has_old_unit = !notes || json_flag(notes, "oldUnit");
        service->has_several_writers = json_flag(notes, "severalWriters");
        service->may_overlap = json_flag(notes, "overlaps");
        if (list_read(json_object_get(notes, "severalWritersAt"), &service->several_writers_at) < 0)
                return -ENOMEM;
        if (service_read_image(service, json_object_get(record, "image")) < 0)
                return -ENOMEM;
        if (keep_text(&service->room, json_text(notes, "source"), &service->source) < 0)
                return -ENOMEM;
        if (read_editions(service, json_object_get(notes, "editions")) < 0)
                return -ENOMEM;
        service->context_mode = json_count(notes, "contextMode");
        if (keep_text(&service->room, json_text(notes, "contextCheckout"), &service->context_checkout) < 0)
                return -ENOMEM;
        if (list_read(json_object_get(notes, "madePaths"), &service->made_paths) < 0)
                return -ENOMEM;
        return read_writes(service, json_object_get(notes, "writable"));
}

int version_read(const json_t *record, Version **ret) {
        const json_t *order = json_object_get(record, "order"), *services = json_object_get(record, "services");
        _cleanup_version_ Version *version = version_new(json_text(record, "name"));

        if (!version ||
            read_texts(record,
                       (const TextField[]){
                               {"by", &version->by}, {"folder", &version->folder}, {"bound", &version->bound}, {0}},
                       &version->room) < 0 ||
            list_read(json_object_get(record, "uploads"), &version->uploads) < 0)
                return -ENOMEM;
        version->number = json_count(record, "number");
        version->previous = json_count(record, "previous");
        version->base = json_count(record, "base");
        version->time = json_int(record, "time");
        version->commit = commit_read(record);
        (void)json_object_update(version->networks, json_object_get(record, "networks"));
        for (size_t i = 0; i < json_array_size(order); i++) {
                const char *name = json_item(order, i);

                if (!version_service(version, name) &&
                    read_service(version, name, json_object_get(services, name),
                                 json_object_get(json_object_get(record, "notes"), name)) < 0)
                        return -ENOMEM;
        }
        *ret = take_ptr(version);
        return 0;
}

/* ---- writing ---- */

/* For the members that are left out when they are empty. */
static const char *unless_empty(const char *text) {
        return *text ? text : NULL;
}

static int set_unless_empty(json_t *object, const char *key, json_t *value) {
        json_auto_t *taken = value;

        if (taken && json_array_size(taken) + json_object_size(taken) == 0)
                return 0;
        return json_object_set(object, key, taken);
}

json_t *service_write_image(const Service *service) {
        const ServiceImage *image = &service->image;

        return json_pack("{s:s, s:s, s:s, s:s, s:b, s:o, s:O*}", "name", image->name, "use", image->use, "tag",
                         image->tag, "platform", image->platform, "built", image->is_built, "volumes",
                         json_from_list(&image->volumes), "health", image->health);
}

json_t *service_write(const Service *service) {
        json_auto_t *needs = json_object(), *cluster = json_object(), *publish = json_object(), *copies = json_object();
        json_auto_t *links = json_array(), *record = NULL;
        int r = 0;

        for (size_t i = 0; i < service->n_needs; i++)
                r |= json_object_set_new(needs, service->needs[i].service,
                                         json_string(need_names[service->needs[i].kind]));
        for (const ServiceNetwork *one = service->cluster; one && one < service->cluster + service->n_cluster; one++)
                r |= json_object_set_new(
                        cluster, one->network,
                        json_pack("{s:b, s:o}", "internal", one->is_internal, "names", json_from_list(&one->names)));
        for (size_t i = 0; i < service->publish.keys.length; i++)
                r |= json_object_set_new(publish, service->publish.keys.items[i],
                                         json_integer(strtol(service->publish.values.items[i], NULL, 10)));
        for (CopyKey key = 0; key < COPY_KEYS; key++)
                if (service->copies[key])
                        r |= json_object_set_new(copies, copy_key_names[key], json_string(service->copies[key]));
        if (service->link_port > 0)
                r |= json_array_append_new(links,
                                           json_pack("{s:s, s:i}", "scheme", service->link_is_https ? "https" : "http",
                                                     "port", service->link_port));
        record = json_pack("{s:s, s:O, s:o, s:O, s:o, s:o, s:o, s:o, s:O*, s:s*, s:i, s:o, s:I, s:s, s:s, s:s*}",
                           "kind", kind_names[service->kind], "needs", needs, "ports", json_from_list(&service->ports),
                           "links", links, "networks", json_from_list(&service->bridges), "volumes",
                           json_from_list(&service->volumes), "ownVolumes", json_from_list(&service->own_volumes),
                           "data", pairs_write(&service->data), "spread", service->is_spread ? json_true() : NULL,
                           "schedule", unless_empty(service->schedule), "replicas", (int)service->replicas, "image",
                           service_write_image(service), "healthMsec", (json_int_t)service->health_msec, "bundle",
                           service->bundle, "unit", service->unit, "timer", unless_empty(service->timer));
        r |= set_unless_empty(record, "copies", take_ptr(copies));
        r |= set_unless_empty(record, "publish", take_ptr(publish));
        r |= set_unless_empty(record, "publishOptions", pairs_write(&service->publish_options));
        r |= set_unless_empty(record, "redirects", pairs_write(&service->redirects));
        r |= set_unless_empty(record, "replaced", json_from_list(&service->replaced));
        r |= set_unless_empty(record, "cluster", take_ptr(cluster));
        r |= set_unless_empty(record, "together", json_from_list(&service->together));
        return r == 0 ? take_ptr(record) : NULL;
}

static json_t *write_writes(const Service *service) {
        json_auto_t *rows = json_array();

        for (size_t i = 0; i < service->n_writes; i++) {
                const ServiceWrite *write = &service->writes[i];
                json_t *row = json_pack("{s:s, s:s, s:s, s:s*, s:s*}", "source", write->source, "target", write->target,
                                        "scope", scope_names[write->scope], "database", unless_empty(write->database),
                                        "files", unless_empty(write->files));

                if (json_array_append_new(rows, row) < 0)
                        return NULL;
        }
        return take_ptr(rows);
}

static json_t *write_inputs(const ServiceInputs *inputs) {
        if (inputs->author == INPUTS_UNKNOWN)
                return NULL;
        return json_pack("{s:b, s:o, s:o, s:o, s:o, s:o}", "key", inputs->author == INPUTS_OF_KEY, "variables",
                         pairs_write(&inputs->variables), "lines", pairs_write(&inputs->lines), "overrides",
                         json_from_list(&inputs->overrides), "names", json_from_list(&inputs->names), "uploaded",
                         json_from_list(&inputs->uploaded));
}

static json_t *write_editions(const Service *service) {
        json_auto_t *editions = json_object();

        service_editions_foreach (service, edition) {
                json_t *record = json_pack("{s:I, s:s, s:s, s:b}", "number", (json_int_t)edition->number, "digest",
                                           edition->digest, "bundle", edition->bundle, "built", edition->is_built_from);

                if (json_object_set_new(editions, edition->project, record) < 0)
                        return NULL;
        }
        return take_ptr(editions);
}

static json_t *write_notes(const Service *service) {
        json_auto_t *notes =
                json_pack("{s:o*, s:b, s:b, s:b, s:b, s:b, s:s*, s:o*}", "inputs", write_inputs(&service->inputs),
                          "stored", !service->has_old_variables, "writes", service->writes_data, "buildkit",
                          service->has_buildkit_rules, "oldUnit", service->has_old_unit, "placement",
                          !service->has_old_placement, "cleaned", unless_empty(service->cleaned), "recreated",
                          service->recreated > 0 ? json_integer(service->recreated) : NULL);

        if (service->has_several_writers && json_object_set(notes, "severalWriters", json_true()) < 0)
                return NULL;
        if (service->may_overlap && json_object_set(notes, "overlaps", json_true()) < 0)
                return NULL;
        if (set_unless_empty(notes, "severalWritersAt", json_from_list(&service->several_writers_at)) < 0)
                return NULL;
        if (*service->source && json_object_set_new(notes, "source", json_string(service->source)) < 0)
                return NULL;
        if (set_unless_empty(notes, "editions", write_editions(service)) < 0)
                return NULL;
        if (service->context_mode > 0 &&
            json_object_update_new(notes, json_pack("{s:i, s:s}", "contextMode", (int)service->context_mode,
                                                    "contextCheckout", service->context_checkout)) < 0)
                return NULL;
        if (set_unless_empty(notes, "madePaths", json_from_list(&service->made_paths)) < 0)
                return NULL;
        if (!service->has_guessed_writes && json_object_set_new(notes, "writable", write_writes(service)) < 0)
                return NULL;
        return take_ptr(notes);
}

json_t *version_write(const Version *version) {
        json_auto_t *order = json_array(), *services = json_object(), *notes = json_object();
        json_auto_t *record = NULL;

        version_foreach (version, service)
                if (json_array_append_new(order, json_string(service->name)) < 0 ||
                    json_object_set_new(services, service->name, service_write(service)) < 0 ||
                    json_object_set_new(notes, service->name, write_notes(service)) < 0)
                        return NULL;
        record = json_pack("{s:i, s:s, s:O, s:O, s:O, s:O, s:s*, s:o, s:I, s:I, s:I, s:s, s:s*}", "format", APP_FORMAT,
                           "name", version->name, "order", order, "networks", version->networks, "services", services,
                           "notes", notes, "bound", unless_empty(version->bound), "uploads",
                           json_from_list(&version->uploads), "number", (json_int_t)version->number, "previous",
                           (json_int_t)version->previous, "time", (json_int_t)version->time, "by", version->by,
                           "folder", unless_empty(version->folder));
        if (!record || commit_write(&version->commit, record) < 0)
                return NULL;
        if (version->base > 0 && json_object_set_new(record, "base", json_integer(version->base)) < 0)
                return NULL;
        return take_ptr(record);
}

int version_copy_service(Version *to, const Service *service) {
        json_auto_t *record = service_write(service), *notes = write_notes(service);

        if (!record || !notes || read_service(to, service->name, record, notes) < 0)
                return -ENOMEM;
        version_service(to, service->name)->command = service->command;
        return string_list_add_all(&version_service(to, service->name)->apart,
                                   &service->apart); /* a draft's is not stored */
}

bool service_equals(const Service *a, const Service *b) {
        json_auto_t *first = a ? service_write(a) : NULL, *second = b ? service_write(b) : NULL;

        return json_equal(first, second);
}

/* By what their files say. `may_overlap` also depends on the data. */
static bool allow_same_writers(const Service *a, const Service *b) {
        for (size_t i = 0; i < a->several_writers_at.length; i++)
                if (!string_list_contains(&b->several_writers_at, a->several_writers_at.items[i]))
                        return false;
        return a->has_several_writers == b->has_several_writers &&
               a->several_writers_at.length == b->several_writers_at.length;
}

bool version_has_same_services(const Version *a, const Version *b) {
        if (!a || !b || a->n_services != b->n_services)
                return false;
        version_foreach (a, service)
                if (!service_equals(service, version_service(b, service->name)) ||
                    !allow_same_writers(service, version_service(b, service->name)))
                        return false;
        return true;
}
