#include "containers/build/arguments.h"

#include <errno.h>
#include <strings.h>

#include "containers/image/manifest.h"

static const char *const proxies[][2] = {{"HTTP_PROXY", "http_proxy"},
                                         {"HTTPS_PROXY", "https_proxy"},
                                         {"FTP_PROXY", "ftp_proxy"},
                                         {"NO_PROXY", "no_proxy"},
                                         {"ALL_PROXY", "all_proxy"}};

void build_arguments_deinit(BuildArguments *arguments) {
        string_list_deinit(&arguments->first);
        string_list_deinit(&arguments->used);
}

static size_t name_length(const char *text) {
        return strcspn(text, "=");
}

static bool same_name(const char *a, const char *b) {
        return name_length(a) == name_length(b) && strncmp(a, b, name_length(a)) == 0;
}

const char *variables_find(const StringList *list, const char *text) {
        for (size_t i = list->length; i > 0; i--)
                if (same_name(list->items[i - 1], text))
                        return list->items[i - 1];
        return NULL;
}

static bool has_value(const char *text) {
        return text && text[name_length(text)] == '=';
}

/* `side`: "BUILD" or "TARGET". */
static int add_platform(StringList *to, const char *side, const char *asked, Error *error) {
        char parsed[PLATFORM_TEXT_MAX];
        const char *platform, *slash;
        int r = platform_parse(asked, parsed, error);

        if (r < 0)
                return r;
        platform = parsed[0] ? parsed : manifest_architecture();
        slash = strchr(platform, '/');
        if (string_list_take(to, str_printf("%sPLATFORM=linux/%s", side, platform)) < 0 ||
            string_list_take(to, str_printf("%sOS=linux", side)) < 0 ||
            string_list_take(to, str_printf("%sARCH=%.*s", side, (int)strcspn(platform, "/"), platform)) < 0)
                return -ENOMEM;
        return string_list_take(to, str_printf("%sVARIANT=%s", side, slash ? slash + 1 : ""));
}

int build_arguments_add_platforms(BuildArguments *arguments, const char *platform, Error *error) {
        int r = add_platform(&arguments->first, "BUILD", NULL, error);

        if (r < 0)
                return r;
        r = add_platform(&arguments->first, "TARGET", platform, error);
        return r < 0 ? r : string_list_add_all(&arguments->used, &arguments->first);
}

const char *build_arguments_resolve(const BuildArguments *arguments, const char *text) {
        const char *const candidates[] = {variables_find(arguments->given, text), text,
                                          variables_find(&arguments->first, text)};

        for (size_t i = 0; i < ARRAY_SIZE(candidates); i++)
                if (has_value(candidates[i]))
                        return candidates[i];
        return NULL;
}

int build_arguments_values(const BuildArguments *arguments, const StringList *said, StringList *ret) {
        for (size_t i = 0; i < said->length; i++) {
                const char *text = said->items[i], *pair = build_arguments_resolve(arguments, text);

                if (pair && variables_find(said, text) == text && string_list_add(ret, pair) < 0)
                        return -ENOMEM;
        }
        return 0;
}

/* Its names in both cases; NULL: it is no proxy. */
static const char *const *find_proxy(const char *text, bool any_case) {
        for (size_t i = 0; i < ARRAY_SIZE(proxies); i++)
                if (same_name(text, proxies[i][0]) || same_name(text, proxies[i][1]) ||
                    (any_case && name_length(text) == strlen(proxies[i][0]) &&
                     strncasecmp(text, proxies[i][0], name_length(text)) == 0))
                        return proxies[i];
        return NULL;
}

int build_arguments_classic_proxies(const BuildArguments *arguments, StringList *ret) {
        for (size_t i = 0; i < 2 * ARRAY_SIZE(proxies); i++) {
                const char *pair = build_arguments_resolve(arguments, proxies[i / 2][i % 2]);

                if (pair && string_list_add(ret, pair) < 0)
                        return -ENOMEM;
        }
        return 0;
}

int build_arguments_proxies(const BuildArguments *arguments, StringList *ret) {
        for (size_t i = 0; i < arguments->given->length; i++) {
                const char *text = arguments->given->items[i], *value = text + name_length(text);
                const char *const *names = has_value(text) && value[1] ? find_proxy(text, true) : NULL;

                for (size_t k = 0; names && k < 2; k++)
                        if (string_list_take(ret, str_printf("%s%s", names[k], value)) < 0)
                                return -ENOMEM;
        }
        return 0;
}

int build_arguments_unused(const BuildArguments *arguments, StringList *ret) {
        int r = 0;

        for (size_t i = 0; r >= 0 && i < arguments->given->length; i++) {
                const char *text = arguments->given->items[i];

                if (!find_proxy(text, false) && !variables_find(&arguments->used, text))
                        r = string_list_add_slice(ret, (Slice){text, name_length(text)});
        }
        string_list_sort(ret);
        return r;
}
