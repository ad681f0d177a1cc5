/* Google's SSH keys, "USER:KEY" on each line of an attribute, and the attributes that switch them off. */
#include <errno.h>
#include <strings.h>
#include <time.h>

#include "host/boot/config/metadata-json.h"

int google_parse_switch(Slice text) {
        static const char *const words[] = {"false", "true", "n", "y", "no", "yes", "0", "1", "f", "t"};

        text = slice_trim(text);
        for (size_t i = 0; i < ARRAY_SIZE(words); i++)
                if (text.length == strlen(words[i]) && strncasecmp(text.data, words[i], text.length) == 0)
                        return (int)(i % 2);
        return -EINVAL;
}

/* The comment is `google-ssh {"userName": …, "expireOn": "2026-12-04T20:12:00+0000"}`. Any other key does not expire. */
static bool has_expired(const char *key, time_t now) {
        static const char mark[] = " google-ssh ";
        const char *comment = strstr(key, mark);
        json_auto_t *json = comment ? json_loads(comment + strlen(mark), 0, NULL) : NULL;
        struct tm parts = {0};
        const char *rest = strptime(member(json, "expireOn").data, "%Y-%m-%dT%H:%M:%S", &parts);
        struct tm zone = {0};

        if (!rest)
                return false;
        (void)strptime(rest + strspn(rest, ".0123456789"), "%z", &zone);
        return timegm(&parts) - zone.tm_gmtoff < now;
}

static int take_line(Metadata *metadata, const char *line, time_t now, const char *barred, Error *error) {
        int owner = (int)strcspn(line, ": \t");

        if (owner == 0 || line[owner] != ':')
                return metadata_warn(metadata,
                                     "an SSH key of the meta-data is left out: it does not begin with \"USER:\"");
        if (barred || has_expired(line, now))
                return metadata_warn(metadata, "an SSH key of the user %.*s in the meta-data is left out: %s",
                                     min_of(owner, 64), line, barred ?: "it has expired");
        if (metadata->owned_keys.length == METADATA_KEYS_MAX)
                return error_set(error, -EMSGSIZE, "the meta-data has more than %zu SSH keys", METADATA_KEYS_MAX);
        return string_list_contains(&metadata->owned_keys, line) ? 0 : string_list_add(&metadata->owned_keys, line);
}

int metadata_parse_google_keys(Slice lines, time_t now, const char *barred, Metadata *metadata, Error *error) {
        Slice line;

        while (lines.data && metadata->warnings.length < METADATA_KEYS_MAX && slice_split(&lines, '\n', &line)) {
                _cleanup_free_ char *text = slice_dup(slice_trim(line));
                int r;

                if (!text)
                        return -ENOMEM;
                r = *text ? take_line(metadata, text, now, barred, error) : 0;
                if (r < 0)
                        return r;
        }
        return 0;
}
