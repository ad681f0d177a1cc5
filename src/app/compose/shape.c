/* The three walks over a model by the tables of schema.c: check and expand one file, merge two, and finish the result. */
#include <assert.h>
#include <ctype.h>

#include "app/compose/loader.h"
#include "base/json.h"
#include "base/suggest.h"

enum { KEYS_MAX = 128 };

static const Field any = {.kind = FIELD_ANY, .flags = FIELD_NULLABLE | FIELD_KEPT};
static const Field argument = {.kind = FIELD_TEXT};
static const Field arguments = {.kind = FIELD_LIST, .below = &argument};
static const Field amount = {.kind = FIELD_INTEGER};

/* What describes the member `key` of a value that `field` describes. NULL: the key is unknown. */
static const Field *find_field(const Field *field, const char *key) {
        if (field->kind == FIELD_NAMED)
                return field->below;
        if (field->kind == FIELD_ANY || str_starts_with(key, "x-"))
                return &any;
        for (const Field *row = field->below; row->name; row++)
                if (row->name[0] == key[0] && str_equals(row->name, key))
                        return row;
        return NULL;
}

static json_t *refuse_key(Loader *l, const Field *field, const char *name, const char *key, const json_t *value) {
        const char *names[KEYS_MAX], *nearest;
        size_t n = 0;

        for (; field->below[n].name; n++) {
                assert(n < KEYS_MAX);
                names[n] = field->below[n].name;
        }
        nearest = suggest_nearest(key, names, n);
        if (nearest)
                return loader_fail(l, value, "unknown key \"%.64s\" in %s: did you mean \"%s\"?", key, name, nearest);
        if (field == &schema_project && json_object_get(value, "image"))
                return loader_fail(l, value, "unknown key \"%.64s\" in %s: a service belongs under \"services:\"", key,
                                   name);
        return loader_fail(l, value, "unknown key \"%.64s\" in %s: check its spelling and indentation", key, name);
}

static bool is_name(const char *text) {
        const char *at = text;

        while (isalnum((unsigned char)*at) || (*at && strchr("._-", *at)))
                at++;
        return at > text && !*at;
}

static json_t *expand_object(Loader *l, const Field *field, const char *name, json_t *object) {
        const char *key;
        json_t *value;

        if (!json_is_object(object))
                return loader_fail(l, object, "%s must be a mapping", name);
        json_object_foreach (object, key, value) {
                const Field *below = find_field(field, key);
                json_t *expanded;
                char what[100];

                if (!below)
                        return refuse_key(l, field, name, key, value);
                if (field->kind == FIELD_NAMED && !is_name(key))
                        return loader_fail(l, value, "a name in %s may only have letters, digits and \"._-\"", name);
                if (field->kind == FIELD_NAMED)
                        (void)snprintf(what, sizeof(what), "%.32s.%.64s", name, key);
                expanded = shape_expand(l, below, field->kind == FIELD_NAMED ? what : key, value);
                if (expanded != value)
                        model_put(l, object, key, expanded);
        }
        return object;
}

/* Without an identity of its own, an item is repeated only by an equal one. */
static const char *identity_of(Loader *l, const Field *field, const json_t *item, Buffer *identity) {
        buffer_clear(identity);
        if (field->identify) {
                field->identify(item, identity);
        } else {
                _cleanup_free_ char *text = json_dumps(item, JSON_ENCODE_ANY | JSON_COMPACT | JSON_SORT_KEYS);

                loader_check(l, text ? buffer_append_string(identity, text) : -ENOMEM);
        }
        l->bytes += buffer_length(identity);
        loader_check(l, buffer_string(identity) ? buffer_failed(identity) : -ENOMEM);
        return buffer_string(identity) ?: "";
}

static json_t *drop_repeats(Loader *l, const Field *field, json_t *items) {
        _cleanup_buffer_ Buffer identity = BUFFER_INIT;
        json_t *latest, *list, *item;
        const char *key;
        size_t i;

        if (json_array_size(items) < 2)
                return items;
        l->values += json_array_size(items);
        latest = model_new(l, items, json_object());
        list = model_new(l, items, json_array());
        json_array_foreach (items, i, item)
                model_put(l, latest, identity_of(l, field, item, &identity), item);
        json_object_foreach (latest, key, item)
                model_append(l, list, item);
        return list;
}

static json_t *expand_list(Loader *l, const Field *field, const char *name, json_t *items) {
        json_t *list = model_new(l, items, json_array()), *item;
        char what[80];
        size_t i;

        if (json_is_string(items) && field->flags & FIELD_SINGLE)
                items = model_append(l, model_new(l, items, json_array()), items);
        if (!json_is_array(items))
                return loader_fail(l, items, "%s must be a list", name);
        (void)snprintf(what, sizeof(what), "an item of %.64s", name);
        json_array_foreach (items, i, item) {
                json_t *expanded;

                if (model_is_null(l, item) || json_is_array(item))
                        return loader_fail(l, item, "%s must not be %s", what,
                                           json_is_array(item) ? "a list" : "empty");
                expanded = shape_expand(l, field->below, what, item);
                if (json_is_array(expanded))
                        loader_check(l, json_array_extend(list, expanded) < 0 ? -ENOMEM : 0);
                else
                        model_append(l, list, expanded);
        }
        return field->identify ? drop_repeats(l, field, list) : list;
}

static json_t *expand_pairs(Loader *l, const Field *field, const char *name, json_t *written) {
        json_t *pairs = written, *item;
        const char *key;
        size_t i;

        if (json_is_string(written))
                return loader_fail(l, written, "%s must be a mapping, or a list of NAME=VALUE", name);
        if (json_is_array(written)) {
                pairs = model_new(l, written, json_object());
                model_place(l, pairs)->listed = true;
        }
        json_array_foreach (written, i, item) {
                Slice value = slice_from(json_as_text(item)), variable;

                (void)slice_split(&value, '=', &variable);
                if (!json_is_string(item) || model_place(l, item)->type != SCALAR_STRING)
                        return loader_fail(l, item, "an item of %s must be text such as NAME=VALUE: put it in quotes",
                                           name);
                if (field->flags & FIELD_NULLABLE && variable.length > 0 &&
                    isspace((unsigned char)variable.data[variable.length - 1]))
                        return loader_fail(l, item, "the name of this variable ends in a blank");
                model_place(l, item)->plain = false;
                model_put(l, pairs, json_as_text(model_text(l, item, variable)),
                          value.data ? model_text(l, item, value) : model_null(l, item));
        }
        json_object_foreach (pairs, key, item) {
                if (!json_is_string(item))
                        return loader_fail(l, item, "a value in %s must be text or a number: put it in quotes", name);
                model_put(l, pairs, key, field->below ? field->below->expand(l, item) : value_spell_date(l, item));
        }
        return pairs;
}

json_t *shape_expand(Loader *l, const Field *field, const char *name, json_t *value) {
        if (l->r < 0 || model_is_null(l, value))
                return value;
        if (field->expand) {
                json_t *written = value;

                value = field->expand(l, written);
                if (json_is_array(value) && !json_is_array(written) && field->kind != FIELD_LIST)
                        return value; /* the items that it stands for */
        }
        switch (field->kind) {
        case FIELD_ANY:
                return value;
        case FIELD_OBJECT:
        case FIELD_NAMED:
                return expand_object(l, field, name, value);
        case FIELD_LIST:
                return expand_list(l, field, name, value);
        case FIELD_PAIRS:
                return expand_pairs(l, field, name, value);
        default:
                break;
        }
        if (field->kind == FIELD_LIMIT && json_is_object(value))
                return expand_object(l, field, name, value);
        if (field->kind == FIELD_COMMAND && json_is_array(value))
                return expand_list(l, &arguments, name, value);
        if (!json_is_string(value))
                return loader_fail(l, value, "%s must be a single value, not a %s", name,
                                   json_is_array(value) ? "list" : "mapping: text with \": \" in it needs quotes");
        if ((field->kind == FIELD_TEXT || field->kind == FIELD_COMMAND) && model_place(l, value)->type != SCALAR_STRING)
                return loader_fail(l, value, "%s must be text: put it in quotes", name);
        return value;
}

/* ---- merging ---- */

static json_t *merge_members(Loader *l, const Field *field, json_t *base, json_t *over) {
        const char *key;
        json_t *value;

        json_object_foreach (over, key, value)
                if (field->kind == FIELD_PAIRS)
                        model_put(l, base, key, value);
                else
                        model_put(l, base, key,
                                  shape_merge(l, find_field(field, key), json_object_get(base, key), value));
        /* Compose merges most pairs as lists. */
        model_place(l, base)->listed = field->kind == FIELD_PAIRS && !(field->flags & FIELD_DISTINCT);
        return base;
}

json_t *shape_merge(Loader *l, const Field *field, json_t *base, json_t *over) {
        if (l->r < 0 || model_is_null(l, base) || field->flags & FIELD_REPLACED)
                return over;
        if (model_is_null(l, over))
                return base;
        if (json_is_string(base))
                return over;
        if (json_typeof(base) != json_typeof(over))
                return loader_fail(l, over,
                                   "this cannot be merged with the %s that it overrides: write !override before it",
                                   json_is_array(base) ? "list" : "mapping");
        if (field->merge)
                return field->merge(l, field, base, over);
        if (json_is_object(base))
                return merge_members(l, field, base, over);
        loader_check(l, json_array_extend(base, over) < 0 ? -ENOMEM : 0);
        return drop_repeats(l, field, base);
}

/* The options of one driver mean nothing to another. */
json_t *shape_merge_logging(Loader *l, const Field *field, json_t *base, json_t *over) {
        const json_t *before = json_object_get(base, "driver"), *after = json_object_get(over, "driver");

        return before && after && !json_equal(before, after) ? over : merge_members(l, field, base, over);
}

/* The later list counts, and each of its pools takes up the earlier one with the same subnet. */
json_t *shape_merge_subnets(Loader *l, const Field *field, json_t *base, json_t *over) {
        json_t *earlier = model_new(l, base, json_object()), *pool;
        size_t i;

        json_array_foreach (base, i, pool)
                model_put(l, earlier, json_text(pool, "subnet"), pool);
        json_array_foreach (over, i, pool) {
                json_t *same = json_object_get(earlier, json_text(pool, "subnet"));

                (void)json_object_del(earlier, json_text(pool, "subnet"));
                if (same)
                        (void)json_array_set(over, i, merge_members(l, field->below, same, pool));
        }
        return over;
}

/* ---- finishing ---- */

static bool is_left_out(const Field *field, const json_t *value) {
        if (field->flags & FIELD_OPT_OUT)
                return json_is_true(value);
        if (field->flags & (FIELD_KEPT | FIELD_ALWAYS))
                return false;
        switch (json_typeof(value)) {
        case JSON_OBJECT:
                return field->kind != FIELD_OBJECT && json_object_size(value) == 0;
        case JSON_ARRAY:
                return json_array_size(value) == 0;
        case JSON_STRING:
                return str_equals(json_as_text(value), field->kind == FIELD_BYTES      ? "0"
                                                       : field->kind == FIELD_DURATION ? "0s"
                                                                                       : "");
        default:
                return !json_is_true(value) && json_number_value(value) == 0;
        }
}

static void add_defaults(Loader *l, const Field *field, const char *name, json_t *object) {
        for (const Field *row = field->below; row->name; row++) {
                if (!(row->fallback || row->flags & (FIELD_REQUIRED | FIELD_ALWAYS)) ||
                    json_object_get(object, row->name))
                        continue;
                if (row->flags & FIELD_REQUIRED)
                        loader_fail(l, object, "%s needs the key \"%s\"", name, row->name);
                else if (row->fallback)
                        model_put(l, object, row->name, model_text(l, object, slice_from(row->fallback)));
                else if (row->kind == FIELD_COMMAND)
                        model_put(l, object, row->name, model_null(l, object));
                else
                        (void)model_member(l, object, row->name);
        }
}

static json_t *finish_object(Loader *l, const Field *field, const char *name, json_t *object) {
        const bool fixed = field->kind == FIELD_OBJECT || field->kind == FIELD_LIMIT;
        Place *place = model_place(l, object);
        const char *key;
        json_t *value;
        void *next;

        if (fixed)
                add_defaults(l, field, name, object);
        json_object_foreach_safe(object, next, key, value) {
                const Field *below = field->kind == FIELD_PAIRS ? NULL : find_field(field, key);
                json_t *result = value;

                if (below)
                        result = shape_finish(l, below, key, value);
                else if (field->flags & FIELD_NULLABLE && model_is_null(l, value))
                        result = json_null();
                if (l->r < 0)
                        return NULL;
                if (fixed && below && is_left_out(below, result)) {
                        (void)json_object_del(object, key);
                        continue;
                }
                if (json_is_boolean(result) || json_is_null(result)) {
                        place->keys = place->keys ?: json_object();
                        model_put(l, place->keys, key, value);
                }
                if (result != value)
                        model_put(l, object, key, result);
        }
        return object;
}

static json_t *finish_list(Loader *l, const Field *field, const char *name, json_t *list) {
        json_t *seen = field->flags & FIELD_DISTINCT ? model_new(l, list, json_object()) : NULL, *item;
        size_t i;

        json_array_foreach (list, i, item) {
                if (json_object_get(seen, json_as_text(item)))
                        return loader_fail(l, item, "%s has this item twice", name);
                if (seen)
                        model_put(l, seen, json_as_text(item), item);
                (void)json_array_set(list, i,
                                     shape_finish(l, field->kind == FIELD_ANY ? &any : field->below, name, item));
        }
        if (field->flags & FIELD_SORTED)
                loader_check(l, value_sort(list));
        return list;
}

/* A scalar below an x- key has the type that YAML gave it. */
static json_t *finish_any(Loader *l, json_t *value) {
        switch (model_place(l, value)->type) {
        case SCALAR_BOOL:
                return json_boolean(value_is_true(value));
        case SCALAR_INT:
                return model_new(l, value, json_integer(strtoll(json_as_text(value), NULL, 10)));
        case SCALAR_FLOAT:
                return model_new(l, value, json_real(strtod(json_as_text(value), NULL)));
        default:
                return value;
        }
}

json_t *shape_finish(Loader *l, const Field *field, const char *name, json_t *value) {
        if (l->r < 0)
                return NULL;
        if (model_is_null(l, value)) {
                if (!(field->flags & FIELD_NULLABLE) || field->kind == FIELD_PAIRS)
                        return loader_fail(l, value, "%s has no value: give it one, or remove the key", name);
                if (!(field->flags & FIELD_ALWAYS) || field->kind != FIELD_OBJECT)
                        return json_null();
                value = model_new(l, value, json_object());
        }
        if (json_is_object(value))
                return finish_object(l, field, name, value);
        if (json_is_array(value))
                return field->kind == FIELD_COMMAND ? value : finish_list(l, field, name, value);
        if (field->kind == FIELD_LIMIT) {
                json_t *limit = value_convert(l, &amount, name, value);

                return json_integer_value(limit) != 0 ? limit : model_new(l, value, json_object());
        }
        return field->kind == FIELD_ANY ? finish_any(l, value) : value_convert(l, field, name, value);
}
