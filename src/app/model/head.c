/* Keeps a head's lists and options, and reads and writes its stored form. */
#include "app/model/head.h"

#include <errno.h>

#include "base/array.h"
#include "base/json.h"

static const char *const verb_names[] = {"", "deploy", "rollback", "scale", "start", "restart", "stop", "remove"};

const char *change_verb_name(ChangeVerb verb) {
        return verb_names[verb];
}

bool numbers_have(const Numbers *numbers, unsigned number) {
        for (size_t i = 0; i < numbers->length; i++)
                if (numbers->items[i] == number)
                        return true;
        return false;
}

int numbers_add(Numbers *numbers, unsigned number) {
        if (array_reserve(&numbers->items, &numbers->capacity, numbers->length + 1) < 0)
                return -ENOMEM;
        numbers->items[numbers->length++] = number;
        return 0;
}

static int read_numbers(const json_t *array, Numbers *to) {
        for (size_t i = 0; i < json_array_size(array); i++)
                if (numbers_add(to, (unsigned)json_integer_value(json_array_get(array, i))) < 0)
                        return -ENOMEM;
        return 0;
}

static json_t *write_numbers(const Numbers *numbers) {
        json_auto_t *array = json_array();

        for (size_t i = 0; i < numbers->length; i++)
                if (json_array_append_new(array, json_integer(numbers->items[i])) < 0)
                        return NULL;
        return take_ptr(array);
}

/* Leaves *ret NULL if the object lacks the member. */
static int read_text(const json_t *object, const char *key, char **ret) {
        if (!json_object_get(object, key))
                return 0;
        *ret = strdup(json_text(object, key));
        return *ret ? 0 : -ENOMEM;
}

static json_t *flag_if_set(bool flag) {
        return flag ? json_true() : NULL;
}

/* ---- options ---- */

void app_options_deinit(AppOptions *options) {
        for (size_t i = 0; i < options->n_scale; i++)
                free(options->scale[i].service);
        free(options->scale);
        for (CopyKey key = 0; key < COPY_KEYS; key++) {
                free(options->copies[key].value);
                string_list_deinit(&options->copies[key].instead);
        }
        pairs_deinit(&options->publish);
        pairs_deinit(&options->publish_instead);
        pairs_deinit(&options->orders);
        origin_deinit(&options->origin);
        *options = (AppOptions){0};
}

const ScaleOption *app_options_scale(const AppOptions *options, const char *service) {
        for (size_t i = 0; i < options->n_scale; i++)
                if (str_equals(options->scale[i].service, service))
                        return &options->scale[i];
        return NULL;
}

static int set_scale(AppOptions *options, const char *service, unsigned replicas, unsigned instead) {
        const ScaleOption *known = app_options_scale(options, service);
        const size_t i = known ? (size_t)(known - options->scale) : options->n_scale;
        _cleanup_free_ char *name = strdup(service);

        if (!name || array_reserve(&options->scale, &options->scale_capacity, i + 1) < 0)
                return -ENOMEM;
        if (i < options->n_scale)
                free(options->scale[i].service);
        else
                options->n_scale++;
        options->scale[i] = (ScaleOption){take_ptr(name), replicas, instead};
        return 0;
}

int app_options_set_scale(AppOptions *options, const Service *service, unsigned replicas) {
        return set_scale(options, service->name, replicas, service->replicas);
}

unsigned app_options_replicas(const AppOptions *options, const Service *service) {
        const ScaleOption *set = service ? app_options_scale(options, service->name) : NULL;

        if (set && set->instead == service->replicas && service_check_replicas(service, set->replicas, NULL) == 0)
                return set->replicas;
        return service ? service->replicas : 0;
}

static int read_copy_option(const json_t *record, CopyOption *option) {
        const json_t *value;
        const char *written;

        json_object_foreach (json_object_get(record, "instead"), written, value)
                if (string_list_add(&option->instead, written) < 0)
                        return -ENOMEM;
        return read_text(record, "value", &option->value);
}

static int read_options(const json_t *record, AppOptions *options) {
        const json_t *origin = json_object_get(record, "origin"), *value;
        const char *name;

        json_object_foreach (json_object_get(record, "scale"), name, value)
                if (set_scale(options, name, json_count(value, "replicas"), json_count(value, "instead")) < 0)
                        return -ENOMEM;
        for (CopyKey key = 0; key < COPY_KEYS; key++)
                if (read_copy_option(json_object_get(json_object_get(record, "copies"), copy_key_names[key]),
                                     &options->copies[key]) < 0)
                        return -ENOMEM;
        json_object_foreach (json_object_get(record, "publish"), name, value)
                if (pairs_set(&options->publish, name, json_text(value, "value")) < 0 ||
                    pairs_set(&options->publish_instead, name, json_text(value, "instead")) < 0)
                        return -ENOMEM;
        if (list_read(json_object_get(origin, "remotes"), &options->origin.remotes) < 0 ||
            read_text(origin, "path", &options->origin.path) < 0 ||
            read_text(origin, "folder", &options->origin.folder) < 0)
                return -ENOMEM;
        return pairs_read(json_object_get(record, "orders"), &options->orders);
}

static json_t *write_copy_option(const CopyOption *option) {
        json_auto_t *instead = json_object();

        for (size_t i = 0; i < option->instead.length; i++)
                if (json_object_set(instead, option->instead.items[i], json_true()) < 0)
                        return NULL;
        return json_pack("{s:s, s:O}", "value", option->value, "instead", instead);
}

static json_t *write_options(const AppOptions *options, bool only_units) {
        json_auto_t *scale = json_object(), *copies = json_object(), *publish = json_object(), *record = NULL;
        const Origin *origin = &options->origin;
        int r = 0;

        for (size_t i = 0; i < options->n_scale; i++)
                r |= json_object_set_new(scale, options->scale[i].service,
                                         json_pack("{s:I, s:I}", "replicas", (json_int_t)options->scale[i].replicas,
                                                   "instead", (json_int_t)options->scale[i].instead));
        for (CopyKey key = 0; key < COPY_KEYS; key++)
                if (options->copies[key].value)
                        r |= json_object_set_new(copies, copy_key_names[key], write_copy_option(&options->copies[key]));
        for (size_t i = 0; i < options->publish.keys.length; i++) {
                const char *name = options->publish.keys.items[i];

                r |= json_object_set_new(publish, name,
                                         json_pack("{s:s, s:s}", "value", options->publish.values.items[i], "instead",
                                                   pairs_get(&options->publish_instead, name)));
        }
        record = json_pack("{s:O, s:O*, s:O*}", "scale", scale, "copies", json_object_size(copies) > 0 ? copies : NULL,
                           "publish", json_object_size(publish) > 0 ? publish : NULL);
        if (!only_units && options->orders.keys.length > 0)
                r |= json_object_set_new(record, "orders", pairs_write(&options->orders));
        if (!only_units && origin->folder)
                r |= json_object_set_new(record, "origin",
                                         json_pack("{s:o, s:s*, s:s}", "remotes", json_from_list(&origin->remotes),
                                                   "path", origin->path, "folder", origin->folder));
        return r == 0 ? take_ptr(record) : NULL;
}

int app_options_copy(AppOptions *to, const AppOptions *from) {
        json_auto_t *record = write_options(from, false);

        app_options_deinit(to);
        return record ? read_options(record, to) : -ENOMEM;
}

bool app_options_equal(const AppOptions *a, const AppOptions *b, bool only_units) {
        json_auto_t *first = write_options(a, only_units), *second = write_options(b, only_units);

        return json_equal(first, second);
}

/* ---- the change ---- */

void change_deinit(Change *change) {
        string_list_deinit(&change->services);
        string_list_deinit(&change->restarts);
        string_list_deinit(&change->unselected);
        free(change->superseded.items);
        pairs_deinit(&change->copies);
        pairs_deinit(&change->homes);
        *change = (Change){0};
}

int change_copy(Change *to, const Change *from) {
        *to = (Change){.verb = from->verb,
                       .is_sending = from->is_sending,
                       .goes_back = from->goes_back,
                       .has_failed = from->has_failed};
        if (string_list_add_all(&to->services, &from->services) < 0 ||
            string_list_add_all(&to->restarts, &from->restarts) < 0)
                return -ENOMEM;
        return pairs_add_missing(&to->homes, &from->homes) < 0
                       ? -ENOMEM
                       : string_list_add_all(&to->unselected, &from->unselected);
}

/* 0.3.0 leaves the member alone, so it counts only while the head has the numbers with which it was written. */
static int read_change(const json_t *record, Head *head) {
        const json_t *own = json_object_get(record, "change");
        Change *change = &head->change;

        if (!own || json_count(own, "pending") != head->pending || json_count(own, "last") != head->last)
                return read_options(record, &head->before);
        change->verb = json_word(own, "verb", verb_names, ARRAY_SIZE(verb_names)) % ARRAY_SIZE(verb_names);
        change->is_sending = json_flag(own, "sending");
        change->goes_back = json_flag(own, "back");
        change->has_failed = json_flag(own, "failed");
        if (list_read(json_object_get(own, "services"), &change->services) < 0 ||
            list_read(json_object_get(own, "restarts"), &change->restarts) < 0 ||
            list_read(json_object_get(own, "unselected"), &change->unselected) < 0 ||
            pairs_read(json_object_get(own, "copies"), &change->copies) < 0 ||
            pairs_read(json_object_get(own, "homes"), &change->homes) < 0 ||
            read_numbers(json_object_get(own, "superseded"), &change->superseded) < 0)
                return -ENOMEM;
        return read_options(head->pending > 0 ? json_object_get(own, "before") : record, &head->before);
}

static json_t *write_change(const Head *head) {
        const Change *change = &head->change;

        return json_pack("{s:s, s:I, s:I, s:o, s:o, s:o, s:o, s:o, s:o, s:b, s:b, s:b, s:o}", "verb",
                         verb_names[change->verb], "pending", (json_int_t)head->pending, "last", (json_int_t)head->last,
                         "services", json_from_list(&change->services), "restarts", json_from_list(&change->restarts),
                         "unselected", json_from_list(&change->unselected), "copies", pairs_write(&change->copies),
                         "homes", pairs_write(&change->homes), "superseded", write_numbers(&change->superseded),
                         "sending", change->is_sending, "back", change->goes_back, "failed", change->has_failed,
                         "before", write_options(&head->before, false));
}

ChangeVerb head_unfinished(const Head *head) {
        return head->change.verb == CHANGE_NONE && head->pending > 0 ? CHANGE_DEPLOY : head->change.verb;
}

/* ---- a preview ---- */

void preview_mark_deinit(PreviewMark *mark) {
        free(mark->pattern);
        free(mark->key);
        free(mark->epoch);
        *mark = (PreviewMark){0};
}

/* 0.4.0 leaves the member alone. An administrator's deploy with that release has added a version, or has noted a grant. */
static int read_preview(const json_t *own, Head *head) {
        if (!*json_text(own, "pattern") || json_count(own, "last") != head->last || head->granted > 0)
                return 0;
        head->preview =
                (PreviewMark){strdup(json_text(own, "pattern")), strdup(json_text(own, "key")),
                              json_int(own, "expires"), json_flag(own, "ending"), strdup(json_text(own, "epoch"))};
        return head->preview.pattern && head->preview.key && head->preview.epoch ? 0 : -ENOMEM;
}

static json_t *write_preview(const Head *head) {
        const PreviewMark *mark = &head->preview;

        return json_pack("{s:s, s:s, s:s, s:I, s:b, s:I}", "epoch", mark->epoch, "pattern", mark->pattern, "key",
                         mark->key, "expires", (json_int_t)mark->expires, "ending", mark->is_ending, "last",
                         (json_int_t)head->last);
}

/* ---- the head ---- */

void head_deinit(Head *head) {
        free(head->versions.items);
        free(head->abandoned.items);
        app_options_deinit(&head->options);
        app_options_deinit(&head->before);
        change_deinit(&head->change);
        string_list_deinit(&head->volumes);
        pairs_deinit(&head->renamed);
        json_decref(head->networks);
        free(head->builder);
        preview_mark_deinit(&head->preview);
        json_decref(head->unknown);
        *head = (Head){0};
}

int head_read(const json_t *record, Head *head) {
        static const char *const known[] = {"format",    "current",     "pending", "last",     "versions",
                                            "abandoned", "scale",       "copies",  "publish",  "orders",
                                            "origin",    "change",      "volumes", "networks", "renamed",
                                            "builder",   "startsFirst", "removed", "granted",  "preview"};

        head->unknown = json_copy((json_t *)record);
        for (size_t i = 0; i < ARRAY_SIZE(known); i++)
                (void)json_object_del(head->unknown, known[i]);
        head->current = json_count(record, "current");
        head->pending = json_count(record, "pending");
        head->last = json_count(record, "last");
        head->granted = json_count(json_object_get(record, "granted"), "version");
        head->granted_until = json_count(json_object_get(record, "granted"), "last");
        head->starts_first = json_flag(record, "startsFirst");
        head->is_removed = json_flag(record, "removed");
        head->networks = json_incref(json_object_get(record, "networks"));
        if ((record && !head->unknown) || read_numbers(json_object_get(record, "versions"), &head->versions) < 0 ||
            read_numbers(json_object_get(record, "abandoned"), &head->abandoned) < 0 ||
            list_read(json_object_get(record, "volumes"), &head->volumes) < 0 ||
            pairs_read(json_object_get(record, "renamed"), &head->renamed) < 0 ||
            read_text(record, "builder", &head->builder) < 0 || read_options(record, &head->options) < 0 ||
            read_preview(json_object_get(record, "preview"), head) < 0)
                return -ENOMEM;
        return read_change(record, head);
}

json_t *head_write(const Head *head) {
        json_auto_t *record = json_pack(
                "{s:i, s:I, s:I, s:I, s:o, s:o, s:o, s:o, s:o, s:s*, s:O*, s:O*}", "format", APP_FORMAT, "current",
                (json_int_t)head->current, "pending", (json_int_t)head->pending, "last", (json_int_t)head->last,
                "versions", write_numbers(&head->versions), "abandoned", write_numbers(&head->abandoned), "volumes",
                json_from_list(&head->volumes), "renamed", pairs_write(&head->renamed), "networks",
                head->networks ? json_incref(head->networks) : json_object(), "builder", head->builder, "startsFirst",
                flag_if_set(head->starts_first), "removed", flag_if_set(head->is_removed));

        if (json_object_update_new(record, write_options(&head->options, false)) < 0 ||
            (head->granted > 0 && json_object_set_new(record, "granted",
                                                      json_pack("{s:I, s:I}", "version", (json_int_t)head->granted,
                                                                "last", (json_int_t)head->granted_until)) < 0) ||
            (head->change.verb != CHANGE_NONE && json_object_set_new(record, "change", write_change(head)) < 0) ||
            (head_is_preview(head) && json_object_set_new(record, "preview", write_preview(head)) < 0) ||
            (json_is_object(head->unknown) && json_object_update_missing(record, head->unknown) < 0))
                return NULL;
        return take_ptr(record);
}
