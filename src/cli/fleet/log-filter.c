/* Reads the options that select lines of a log, and applies them. */
#include "cli/fleet/log-filter.h"

#include <errno.h>

#include "base/moment.h"

void log_filter_deinit(LogFilter *filter) {
        if (filter->has_pattern)
                regfree(&filter->pattern);
        filter->has_pattern = false;
}

int log_filter_set_since(void *target, const char *value, Error *error) {
        LogFilter *filter = target;
        time_t start;
        const int r = moment_parse_start(value, time(NULL), &start, error);

        if (r < 0)
                return r;
        filter->since = start * (WallUsec)USEC_PER_SEC;
        filter->has_since = true;
        return 0;
}

/* The time includes the whole of its second, and a day the whole day. */
int log_filter_set_until(void *target, const char *value, Error *error) {
        const time_t now = time(NULL);
        LogFilter *filter = target;
        time_t end;

        /* The first call is there for its messages, which do not speak of copies. */
        if (moment_parse_start(value, now, &end, error) < 0 || moment_parse(value, now, &end, error) < 0)
                return -EINVAL;
        filter->until = (max_of(end, (time_t)0) + 1) * (WallUsec)USEC_PER_SEC - 1;
        filter->has_until = true;
        return 0;
}

/* As with journalctl, the case counts only if the pattern has a capital letter. */
int log_filter_set_pattern(void *target, const char *value, Error *error) {
        const bool has_capital = strpbrk(value, "ABCDEFGHIJKLMNOPQRSTUVWXYZ");
        LogFilter *filter = target;
        char why[128];
        int r;

        if (filter->has_pattern)
                return error_set(error, -EINVAL, "give only one pattern; \"one|other\" matches either");
        /* glibc takes these for the letters themselves. */
        for (const char *at = value; (at = strchr(at, '\\')) && at[1]; at += 2)
                if (at[1] == 'd' || at[1] == 'D')
                        return error_set(error, -EINVAL, "extended regular expressions have no \\%c: write %s", at[1],
                                         at[1] == 'd' ? "[0-9]" : "[^0-9]");
        r = regcomp(&filter->pattern, value, REG_EXTENDED | REG_NOSUB | (has_capital ? 0 : REG_ICASE));
        if (r != 0) {
                (void)regerror(r, &filter->pattern, why, sizeof(why));
                return error_set(error, -EINVAL, "\"%.100s\" is not an extended regular expression: %s", value, why);
        }
        filter->has_pattern = true;
        return 0;
}

bool log_filter_has_time(const LogFilter *filter, WallUsec at) {
        return at >= filter->since && at <= filter->until;
}

bool log_filter_has_text(const LogFilter *filter, Slice text) {
        regmatch_t whole = {.rm_eo = (regoff_t)text.length};

        return !filter->has_pattern || regexec(&filter->pattern, text.data, 1, &whole, REG_STARTEND) == 0;
}
