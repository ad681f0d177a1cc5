/* Finds the names that fleet/unit/app-names.h forms in a sentence, which may be from a daemon of any release. */
#include "base/service-names.h"

#include <ctype.h>
#include <errno.h>

#include "base/app-labels.h"
#include "base/buffer.h"

int service_names_add(StringList *services, const char *application, const char *service) {
        _cleanup_free_ char *entry = str_printf("%s/%s", application, service);

        if (!entry)
                return -ENOMEM;
        return string_list_contains(services, entry) ? 0 : string_list_take(services, take_ptr(entry));
}

static bool skip(const char **text, Slice beginning) {
        if (strncmp(*text, beginning.data, beginning.length) != 0)
                return false;
        *text += beginning.length;
        return true;
}

/* If the text begins with a unit of that service, this appends its name for people, and returns the rest. Otherwise NULL. */
static const char *rename_unit(const char *entry, const char *text, Buffer *to) {
        Slice service = slice_from(entry), application;
        uint64_t number = 1; /* a template stands for the whole service */
        bool is_timer, is_one_off;
        Slice digits;

        if (!slice_split(&service, '/', &application) || !service.data)
                return NULL;
        if (!skip(&text, application) || !skip(&text, slice_from(strchr(service.data, '-') ? "." : "-")) ||
            !skip(&text, service) || !skip(&text, slice_from("@")))
                return NULL;
        digits = (Slice){text, strspn(text, "0123456789")};
        if (digits.length > 0 && str_parse_u64(digits, UINT32_MAX, &number) < 0)
                return NULL;
        text += digits.length;
        is_timer = skip(&text, slice_from(".timer"));
        if (!is_timer && !skip(&text, slice_from(".service")))
                return NULL;
        if (isalnum((unsigned char)text[*text == '.']))
                return NULL;

        is_one_off = number == 0 || number > APPLICATION_REPLICAS_MAX;
        (void)buffer_append_string(to, service.data);
        if (number > 1 && !is_one_off)
                (void)buffer_printf(to, " %u", (unsigned)number);
        (void)buffer_printf(to, " of %.*s", (int)application.length, application.data);
        if (is_timer || is_one_off)
                (void)buffer_append_string(to, is_timer ? " (its schedule)" : " (a one-off run)");
        return text;
}

static const char *rename_any(const StringList *services, const char *text, Buffer *to) {
        static const char *const titles[] = {"the unit ", "unit ", "Unit "};
        const char *rest = NULL;

        for (size_t i = 0; i < ARRAY_SIZE(titles); i++)
                (void)skip(&text, slice_from(titles[i]));
        if (text[strcspn(text, " @")] != '@')
                return NULL;
        for (size_t i = 0; i < services->length && !rest; i++)
                rest = rename_unit(services->items[i], text, to);
        return rest;
}

char *service_names_apply(const StringList *services, const char *text) {
        _cleanup_buffer_ Buffer named = BUFFER_INIT;
        bool is_quoted = false;

        for (const char *at = text; *at;) {
                const bool begins_word = at == text || strchr(" (,\n", at[-1]);
                const char *rest = begins_word && !is_quoted ? rename_any(services, at, &named) : NULL;

                if (rest) {
                        at = rest;
                        continue;
                }
                is_quoted ^= *at == '"';
                (void)buffer_append_byte(&named, *at++);
        }
        return buffer_steal_string(&named, NULL);
}
