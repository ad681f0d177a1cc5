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
        return part->n_services > 1;
}

/*
 * No single sign is enough: one folder may have the files of several projects, many projects have a service "web" with
 * nginx, and staging is often deployed from a copy of the folder.
 */
static bool is_same_project(const Writer *a, const Writer *b) {
        const Origin *one = &a->of.options->origin, *other = &b->of.options->origin;
        const OriginMatch origin = one->folder && other->folder ? origin_compare(one, other) : ORIGIN_OTHER_FOLDER;
        const ServiceImage *image = &a->service->image, *theirs = &b->service->image;
        const bool has_same_image = image->is_built || theirs->is_built ||
                                    slice_equals(database_short_name(image->name), database_short_name(theirs->name));
        const bool has_same_services =
                has_all_services_of(a->of.version, b->of.version) || has_all_services_of(b->of.version, a->of.version);

        if (str_equals(app_of(a), app_of(b)) || !str_equals(a->service->name, b->service->name))
                return false;
        if (origin == ORIGIN_SAME)
                return has_same_image || has_same_services;
        return has_same_image &&
               (have_common_word(app_of(a), app_of(b)) || (origin == ORIGIN_OTHER_FOLDER && has_same_services));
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
        sharings->items[sharings->length++] = (Sharing){*first, *second, judge(first, second)};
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

/* Services are not compared, since one that is renamed adds no writer. */
static bool covers(const Sharing *old, const Sharing *new) {
        const ServiceWrite *was = old->first.write, *is = new->first.write;

        if (!str_equals(app_of(&old->second), app_of(&new->second)))
                return false;
        if (new->harm == HARM_SAME_PROJECT)
                return sees_same_files(was, is) || (old->harm != HARM_NONE && volume_contains(was->source, is->source));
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
                (void)buffer_printf(to, ", and two %s servers on the same files lose data", first->write->database);
        else
                (void)buffer_append_string(to, ", so one project has the same live data under two names");
}

void sharing_advise(const Sharing *sharing, Buffer *to) {
        const Writer *first = &sharing->first, *second = &sharing->second;

        if (first->service == second->service)
                (void)buffer_printf(to,
                                    "Run one instance, or mount only \"%s\" without a source, which gives each "
                                    "instance an empty volume of its own.",
                                    first->write->target);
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
