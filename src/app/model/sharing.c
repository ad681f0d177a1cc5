/* Holds each writable mount against each other one. docs/compose.md has the rules, under "Second writers". */
#include "app/model/sharing.h"

#include <errno.h>

#include "app/model/databases.h"
#include "app/model/writes.h"
#include "base/array.h"
#include "base/text.h"

void sharings_deinit(Sharings *sharings) {
        free(sharings->items);
        *sharings = (Sharings){0};
}

static const char *app_of(const Writer *writer) {
        return writer->of.version->name;
}

static bool is_same_text(const char *a, const char *b) {
        return *a && str_equals(a, b);
}

/* A tag ends in the image's digest. The name of a built image says nothing. */
static bool have_same_image(const Service *a, const Service *b) {
        const char *one = strrchr(a->image.tag, '.'), *other = strrchr(b->image.tag, '.');

        return (one && other && str_equals(one, other)) ||
               (!a->image.is_built && is_same_text(a->image.name, b->image.name));
}

static bool have_same_command(const Service *a, const Service *b) {
        return a == b || (a->command != 0 && a->command == b->command);
}

/* They have one name, and their images may differ only in the tag or by a build. */
static bool are_namesakes(const Service *a, const Service *b) {
        return str_equals(a->name, b->name) &&
               (a->image.is_built || b->image.is_built ||
                slice_equals(database_short_name(a->image.name), database_short_name(b->image.name)));
}

/* ---- the same project ---- */

/* As in "shop" and "shop-staging", or "prod_shop" and "test_shop". */
static bool have_common_word(const char *a, const char *b) {
        while (*a) {
                const Slice word = {a, strcspn(a, "-_")};

                if (word.length > 0 &&
                    (slice_find_word(slice_from(b), '-', word) >= 0 || slice_find_word(slice_from(b), '_', word) >= 0))
                        return true;
                a += word.length + (a[word.length] != '\0');
        }
        return false;
}

static bool has_all_services_of(const Version *version, const Version *part) {
        version_foreach (part, service)
                if (!version_service(version, service->name))
                        return false;
        return true;
}

/* Whether the one has all services of the other. A single service shows that only if it also runs the same. */
static bool have_same_services(const Writer *a, const Writer *b) {
        const Version *one = a->of.version, *other = b->of.version;

        if (!has_all_services_of(one, other) && !has_all_services_of(other, one))
                return false;
        return (one->n_services > 1 && other->n_services > 1) ||
               (have_same_image(a->service, b->service) && have_same_command(a->service, b->service));
}

/*
 * No single sign is enough: one folder may have the files of several projects, many projects have a service "web" with
 * nginx, and staging is often deployed from a copy of the folder.
 */
static bool is_same_project(const Writer *a, const Writer *b) {
        const Origin *one = &a->of.options->origin, *other = &b->of.options->origin;
        const OriginMatch origin = one->folder && other->folder ? origin_compare(one, other) : ORIGIN_OTHER_FOLDER;
        const bool has_same_image = are_namesakes(a->service, b->service), has_same_services = have_same_services(a, b);
        const bool has_same_commit = is_same_text(a->of.version->commit.id, b->of.version->commit.id);

        if (str_equals(app_of(a), app_of(b)) || !str_equals(a->service->name, b->service->name))
                return false;
        if (origin == ORIGIN_SAME)
                return has_same_image || has_same_services;
        return has_same_image && (have_common_word(app_of(a), app_of(b)) ||
                                  (origin == ORIGIN_OTHER_FOLDER && (has_same_services || has_same_commit)));
}

/* A project that mounts /srv/shop/staging where the other has /srv/shop uses other files. */
static bool sees_same_files(const ServiceWrite *outer, const ServiceWrite *inner) {
        return volume_contains(outer->source, inner->source) && volume_contains(outer->target, inner->target) &&
               str_equals(inner->source + strlen(outer->source), inner->target + strlen(outer->target));
}

/* ---- finding ---- */

/* A path under "shared" may be a disk that each machine has for itself. */
static bool may_have_own_disk(const Writer *writer, const Writer *other) {
        const Service *service = writer->service;

        return writer->write->scope == WRITE_SHARED &&
               (service->is_apart || (service != other->service && strstr(service->unit, "\nMachine")));
}

/* A job on a database's files prepares, upgrades or saves them. */
static bool is_server(const Writer *writer) {
        return *writer->write->database && writer->service->kind == SERVICE_LASTING;
}

static Harm judge(const Writer *a, const Writer *b) {
        const ServiceWrite *one = a->write, *other = b->write;

        if (is_server(a) && is_server(b)) {
                const bool are_apart = may_have_own_disk(a, b) && may_have_own_disk(b, a);

                return writes_overlap(one->files, other->files) && !are_apart ? HARM_DATABASE : HARM_NONE;
        }
        if (one->scope != WRITE_OWN || other->scope != WRITE_OWN || !is_same_project(a, b))
                return HARM_NONE;
        return sees_same_files(one, other) || sees_same_files(other, one) ? HARM_SAME_PROJECT : HARM_NONE;
}

static int add(Sharings *sharings, const Writer *first, const Writer *second) {
        if (array_reserve(&sharings->items, &sharings->capacity, sharings->length + 1) < 0)
                return -ENOMEM;
        sharings->items[sharings->length++] =
                (Sharing){.first = *first, .second = *second, .harm = judge(first, second)};
        return 0;
}

/* Within its own version, a writer is held against the services before it, so that each pair comes once. */
static int add_partners(Sharings *sharings, const Writer *first, Deployment other) {
        version_foreach (other.version, service) {
                if (service == first->service)
                        break;
                for (size_t i = 0; i < service->n_writes; i++) {
                        Writer second = {other, service, &service->writes[i], 0};

                        if (!writes_overlap(first->write->source, second.write->source))
                                continue;
                        second.instances = app_options_replicas(other.options, service);
                        if (second.instances > 0 && add(sharings, first, &second) < 0)
                                return -ENOMEM;
                }
        }
        return 0;
}

static int add_writer(Sharings *sharings, const Writer *writer, const Deployment *others, size_t count) {
        if (writer->instances > 1 && writer->write->scope != WRITE_INSTANCE && add(sharings, writer, writer) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < count; i++)
                if (!str_equals(others[i].version->name, app_of(writer)) &&
                    add_partners(sharings, writer, others[i]) < 0)
                        return -ENOMEM;
        return add_partners(sharings, writer, writer->of);
}

int sharings_add(Sharings *sharings, Deployment own, const Deployment *others, size_t count) {
        version_foreach (own.version, service)
                for (size_t i = 0; i < service->n_writes; i++) {
                        const Writer writer = {own, service, &service->writes[i],
                                               app_options_replicas(own.options, service)};

                        if (writer.instances > 0 && add_writer(sharings, &writer, others, count) < 0)
                                return -ENOMEM;
                }
        return 0;
}

int sharings_add_one_off(Sharings *sharings, Deployment own, const Service *service) {
        for (size_t i = 0; i < service->n_writes; i++) {
                const Writer writer = {own, service, &service->writes[i],
                                       app_options_replicas(own.options, service) + 1};

                if (writer.write->scope != WRITE_INSTANCE && add(sharings, &writer, &writer) < 0)
                        return -ENOMEM;
        }
        return 0;
}

/* ---- databases that only their files show ---- */

bool sharing_has_one_image(const Sharing *sharing) {
        const Writer *a = &sharing->first, *b = &sharing->second;

        return sharing->harm == HARM_NONE &&
               (have_same_image(a->service, b->service) || are_namesakes(a->service, b->service)) &&
               (sees_same_files(a->write, b->write) || sees_same_files(b->write, a->write));
}

static bool may_be_server(const Service *service) {
        return service->kind == SERVICE_LASTING && !service_is_database_helper(service);
}

/* The other mounts of a known server have its archives and backups. */
static bool may_be_unknown_server(const Service *service) {
        return may_be_server(service) && !services_share_database(service, service);
}

bool sharing_depends_on_files(const Sharing *sharing) {
        const Writer *a = &sharing->first, *b = &sharing->second;

        return sharing_has_one_image(sharing) &&
               (have_same_command(a->service, b->service) || are_namesakes(a->service, b->service)) &&
               may_be_unknown_server(a->service) && may_be_unknown_server(b->service) &&
               !(may_have_own_disk(a, b) && may_have_own_disk(b, a));
}

/* Whether the files may as well belong to another program, as when a site mounts a folder with uploads/ and db/. */
static bool has_other_owner(const Sharings *sharings, const ServiceWrite *write, const char *files) {
        sharings_foreach (sharings, sharing) {
                const Writer *other = sharing->first.write == write ? &sharing->second : &sharing->first;

                if ((sharing->first.write != write && sharing->second.write != write) || sharing->harm != HARM_NONE ||
                    sharing_depends_on_files(sharing) || !may_be_server(other->service))
                        continue;
                if (writes_overlap(other->write->files, files))
                        return true;
                if (!str_equals(write->source, files) && volume_contains(write->source, other->write->source) &&
                    volume_contains(other->write->source, files))
                        return true;
        }
        return false;
}

void sharings_note_database(Sharings *sharings, const char *source, const char *name, const char *files) {
        const Database *database = known_databases;

        while (database->name && !str_equals(database->name, name))
                database++;
        for (size_t i = 0; database->name && i < sharings->length; i++) {
                Sharing *sharing = &sharings->items[i];

                if (!sharing_depends_on_files(sharing) || !str_equals(sharing->first.write->source, source) ||
                    !volume_contains(sharing->second.write->source, files) ||
                    has_other_owner(sharings, sharing->first.write, files))
                        continue;
                sharing->harm = HARM_DATABASE;
                sharing->found = database->name;
        }
}

/* ---- judging a change ---- */

bool sharing_is_harmful(const Sharing *sharing) {
        return sharing->harm != HARM_NONE && !sharing->first.service->has_several_writers &&
               !sharing->second.service->has_several_writers;
}

/* How many servers the writer's version runs on its files. */
static unsigned count_servers(const Writer *writer) {
        unsigned count = 0;

        version_foreach (writer->of.version, service)
                if (service->kind == SERVICE_LASTING && services_share_database(service, writer->service))
                        count += app_options_replicas(writer->of.options, service);
        return count;
}

static bool continues(const Sharing *old, const Writer *was, const Writer *is) {
        const bool may_be_renamed = (old->harm != HARM_NONE || sharing_depends_on_files(old)) &&
                                    !version_service(is->of.version, was->service->name);

        return str_equals(app_of(was), app_of(is)) &&
               (may_be_renamed || str_equals(was->service->name, is->service->name)) &&
               writes_overlap(was->write->source, is->write->source) && is->instances <= was->instances;
}

/* Known servers are not compared, since one that is renamed adds no writer. */
static bool covers(const Sharing *old, const Sharing *new) {
        const ServiceWrite *was = old->first.write, *is = new->first.write;

        if (!str_equals(app_of(&old->second), app_of(&new->second)))
                return false;
        if (new->harm == HARM_SAME_PROJECT)
                return sees_same_files(was, is) || (old->harm != HARM_NONE && volume_contains(was->source, is->source));
        if (!*is->database)
                return (continues(old, &old->first, &new->first) && continues(old, &old->second, &new->second)) ||
                       (continues(old, &old->second, &new->first) && continues(old, &old->first, &new->second));
        return old->harm == HARM_DATABASE && writes_overlap(was->files, is->files) &&
               count_servers(&new->first) <= count_servers(&old->first);
}

bool sharing_is_new(const Sharing *sharing, const Sharings *before) {
        sharings_foreach (before, old)
                if (covers(old, sharing))
                        return false;
        return true;
}

/* ---- words ---- */

void sharing_name_data(const Sharing *sharing, Buffer *to) {
        const char *one = sharing->first.write->source, *other = sharing->second.write->source;
        const char *inner = volume_contains(one, other) ? other : one;

        if (app_describe_place(app_of(&sharing->first), inner, to))
                return;
        if (!volume_is_path(inner) && !strchr(inner, ':'))
                (void)buffer_append_string(to, "volume ");
        app_put_instance(inner, 1, to);
}

static const char *database_of(const Sharing *sharing) {
        return sharing->found ?: sharing->first.write->database;
}

void sharing_describe(const Sharing *sharing, const char *verb, Buffer *to) {
        const Writer *first = &sharing->first, *second = &sharing->second;

        if (first->service == second->service)
                (void)buffer_printf(to, "%u instances of %s of %s %s to ", first->instances, first->service->name,
                                    app_of(first), verb);
        else
                (void)buffer_printf(to, "%s of %s and %s of %s %s to ", first->service->name, app_of(first),
                                    second->service->name, app_of(second), verb);
        sharing_name_data(sharing, to);
        if (sharing->harm == HARM_DATABASE)
                (void)buffer_printf(to, ", and two %s servers on the same files lose data", database_of(sharing));
        else
                (void)buffer_append_string(to, ", so one project has the same live data under two names");
}

void sharing_advise(const Sharing *sharing, Buffer *to) {
        const Writer *first = &sharing->first, *second = &sharing->second;

        if (first->service == second->service)
                (void)buffer_printf(
                        to, "Run one instance. Replicas need a volume each and the database's own replication%s.",
                        str_equals(database_of(sharing), "PostgreSQL") ? ": see docs/postgres.md" : "");
        else if (str_equals(app_of(first), app_of(second)))
                (void)buffer_append_string(to,
                                           "Give each service its own volume, or add \":ro\" for one that only reads.");
        else
                (void)buffer_append_string(
                        to, "Give the later application its own data: put a variable into the volume's name or "
                            "path, with today's value as its default, and set it for that one. To hand the data over "
                            "instead, remove the earlier application, which keeps its volumes.");
        (void)buffer_printf(to, " If you mean it, give %s \"x-faering: {several_writers: true}\"",
                            first->service->name);
}
