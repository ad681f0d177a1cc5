/* Gives the options that take a time the reader that goes with the program's name. */
#include "cli/containers/times.h"

#include <errno.h>
#include <inttypes.h>

#include "base/duration.h"

static int read_as_docker(void *target, const char *text, Error *error) {
        const bool is_number = !text[strspn(text, "0123456789")];
        const int r = (is_number ? duration_parse : str_parse_duration)(slice_from(text), target);

        return r < 0 ? error_set(error, r, "\"%s\" is not a duration such as 30s or 1m", text) : 0;
}

/* Docker's API takes a number of seconds. Any other text, such as -1, is left to the verb. */
static int read_as_seconds(void *target, const char *text, _unused_ Error *error) {
        char **value = target;
        uint64_t seconds;

        free(*value);
        *value = duration_read_seconds(&seconds, text, NULL) == 0 ? str_printf("%" PRIu64, seconds) : strdup(text);
        return *value ? 0 : -ENOMEM;
}

void containers_adapt_times(Option *options, bool is_docker) {
        for (Option *option = options; option->name; option++) {
                if (is_docker && option->type == OPTION_DURATION)
                        option->call = read_as_docker;
                else if (!is_docker && option->type == OPTION_STRING && str_equals(option->argument ?: "", "SECONDS"))
                        option->call = read_as_seconds;
                else
                        continue;
                option->type = OPTION_CALL;
        }
}
