#include "containers/api/filters.h"

#include <errno.h>
#include <regex.h>

#include "base/json.h"
#include "base/str.h"
#include "containers/log/log-read.h"
#include "net/url.h"

bool filters_expression_matches(const char *name, const char *text) {
        regex_t expression;
        bool found;

        if (regcomp(&expression, text, REG_EXTENDED | REG_NOSUB) != 0)
                return false;
        found = regexec(&expression, name, 0, NULL, 0) == 0;
        regfree(&expression);
        return found;
}

static bool is_known(const char *const *known, const char *name) {
        for (; *known; known++)
                if (str_equals(*known, name))
                        return true;
        return false;
}

int filters_parse(const char *text, const char *const *known, json_t **ret, Error *error) {
        const char *name;
        json_t *value;

        *ret = text && text[0] ? json_loads(text, 0, NULL) : json_object();
        if (!json_is_object(*ret)) {
                json_decref(*ret);
                *ret = json_object();
                return error_set(error, -EINVAL, "invalid filter");
        }
        json_object_foreach (*ret, name, value)
                if (!is_known(known, name) || (!json_is_array(value) && !json_is_object(value)))
                        return error_set(error, -EINVAL, "invalid filter '%.64s'", name);
        return 0;
}

/* Counts the values, and those that match. */
static void count(const json_t *filters, const char *name, FilterMatch matches, void *userdata, size_t *ret_all,
                  size_t *ret_matching) {
        json_t *values = json_object_get(filters, name), *value;
        const char *key;
        size_t i;

        *ret_all = *ret_matching = 0;
        json_array_foreach (values, i, value) {
                *ret_all += 1;
                *ret_matching += matches(userdata, json_as_text(value));
        }
        json_object_foreach (values, key, value) {
                *ret_all += json_is_true(value);
                *ret_matching += json_is_true(value) && matches(userdata, key);
        }
}

bool filters_any(const json_t *filters, const char *name, FilterMatch matches, void *userdata) {
        size_t all, matching;

        count(filters, name, matches, userdata, &all, &matching);
        return all == 0 || matching > 0;
}

bool filters_labels(const json_t *filters, FilterMatch has_label, void *userdata) {
        size_t all, matching;

        count(filters, "label", has_label, userdata, &all, &matching);
        if (matching < all)
                return false;
        count(filters, "label!", has_label, userdata, &all, &matching);
        return all == 0 || matching < all;
}

bool filters_object_has_label(void *userdata, const char *value) {
        const char *equals = strchr(value, '='), *label;
        _cleanup_free_ char *key = slice_dup((Slice){value, equals ? (size_t)(equals - value) : strlen(value)});

        label = key ? json_string_value(json_object_get(userdata, key)) : NULL;
        return label && (!equals || str_equals(label, equals + 1));
}

int filters_query_list(Slice query, const char *name, StringList *ret) {
        Slice key, value;
        int r = 0;

        while (r >= 0 && query.data && url_query_next(&query, &key, &value)) {
                _cleanup_buffer_ Buffer text = BUFFER_INIT;

                if (!slice_equals(key, slice_from(name)))
                        continue;
                r = url_decode(&text, value, true, NULL);
                if (r >= 0)
                        r = string_list_take(ret, buffer_length(&text) ? buffer_steal_string(&text, NULL) : strdup(""));
        }
        return r;
}

const char *filters_first(const json_t *filters, const char *name) {
        json_t *values = json_object_get(filters, name);

        return json_is_array(values) ? json_string_value(json_array_get(values, 0))
                                     : json_object_iter_key(json_object_iter(values));
}

int filters_switch(const json_t *filters, const char *name, int *ret, Error *error) {
        const char *text = filters_first(filters, name);
        bool on;

        *ret = -1;
        if (!text)
                return 0;
        if (str_parse_bool(slice_from(text), &on) < 0)
                return error_set(error, -EINVAL, "invalid filter '%s=[%.64s]'", name, text);
        *ret = on;
        return 0;
}

int filters_until(const json_t *filters, WallUsec now, WallUsec *ret, Error *error) {
        const char *text = filters_first(filters, "until");
        Usec ago;

        *ret = INT64_MAX;
        if (!text || log_moment_parse(text, ret) >= 0)
                return 0;
        if (str_parse_duration(slice_from(text), &ago) < 0)
                return error_set(error, -EINVAL, "invalid filter 'until=%.64s': it is neither a time nor a duration",
                                 text);
        *ret = now - (WallUsec)ago;
        return 0;
}
