/* Has the table of commands, and checks that a name from the page stays a name on the command line. */
#include "monitoring/dashboard/commands.h"

#include <errno.h>

#include "base/json.h"

typedef struct Row {
        const char *name;
        const char *options; /* for the dashboard only; a person would leave them out */
        size_t least, most;  /* arguments */
        bool is_action;
} Row;

#define JSON "--output=json"
#define LOGS JSON " --follow --lines=200"

static const Row rows[] = {
        {"dashboard --feed=cluster", "", 0, 0, false},
        {"dashboard --feed=usage", "", 1, PAGE_ARGUMENTS_MAX, false},
        {"events", JSON " -n 200", 0, 1, false},
        {"events --no-routine", JSON " -n 200", 0, 1, false},
        {"offsite show", JSON, 0, 0, false},
        {"app ps", JSON, 1, 1, false},
        {"app top", JSON " --rounds=0", 0, 1, false},
        {"app versions", JSON, 1, 1, false},
        {"app diff", JSON, 3, 3, false},
        {"app logs", LOGS, 1, 2, false},
        {"fleet journal", LOGS " --retry", 1, 1, false},
        {"fleet status", JSON, 1, 1, false},
        {"fleet whatif node-loss", JSON, 1, 1, false},
        {"fleet whatif drain", JSON, 1, 1, false},
        {"fleet start", "--block-attempts=30", 1, 1, true}, /* a unit that fits nowhere would wait for ever */
        {"fleet stop", "", 1, 1, true},
        {"fleet restart", "", 1, 1, true},
        {"app start", "", 1, 2, true},
        {"app stop", "", 1, 2, true},
        {"app restart", "", 1, 2, true},
        {"app scale", "", 2, 2, true},
        {"app rollback", "--yes", 2, 2, true},
        {"machine drain", "", 1, 1, true},
        {"machine uncordon", "", 1, 1, true},
};

void page_command_deinit(PageCommand *command) {
        string_list_deinit(&command->words);
        string_list_deinit(&command->shown);
}

/* With a slash, "fleet start" would read a file of this computer. Only events are asked for volumes, which may be paths. */
static bool is_name(const Row *row, const char *text) {
        const bool takes_paths = str_starts_with(row->name, "events");

        if (!text || !*text || strlen(text) > PAGE_ARGUMENT_LENGTH_MAX)
                return false;
        for (; *text; text++)
                if ((unsigned char)*text < ' ' || *text == 0x7f || (*text == '/' && !takes_paths))
                        return false;
        return true;
}

static int add_words(StringList *list, const char *words) {
        Slice rest = slice_from(words), word;

        while (slice_split(&rest, ' ', &word))
                if (word.length > 0 && string_list_add_slice(list, word) < 0)
                        return -ENOMEM;
        return 0;
}

static int write_line(const Row *row, const char *options, const json_t *arguments, StringList *line) {
        const json_t *argument;
        bool has_dash = false;
        size_t i;

        json_array_foreach (arguments, i, argument)
                has_dash |= json_string_value(argument)[0] == '-';
        if (add_words(line, row->name) < 0 || add_words(line, options) < 0 || add_words(line, has_dash ? "--" : "") < 0)
                return -ENOMEM;
        json_array_foreach (arguments, i, argument)
                if (string_list_add(line, json_string_value(argument)) < 0)
                        return -ENOMEM;
        return 0;
}

int page_command_parse(Slice body, bool is_read_only, PageCommand *command, Error *error) {
        json_auto_t *request = json_loadb(body.data ?: "", body.length, JSON_REJECT_DUPLICATES, NULL);
        json_t *arguments = NULL, *argument;
        const Row *row = rows;
        const char *name;
        int is_plan = 0;
        size_t i;

        if (json_unpack(request, "{s:s, s:o, s?b !}", "command", &name, "arguments", &arguments, "plan", &is_plan) <
                    0 ||
            !json_is_array(arguments))
                return error_set(error, -EINVAL, "the body must be JSON with command, arguments and perhaps plan");
        while (row < rows + ARRAY_SIZE(rows) && !str_equals(row->name, name))
                row++;
        if (row == rows + ARRAY_SIZE(rows) || (is_plan && !row->is_action))
                return error_set(error, -EINVAL, "the dashboard has no such command");
        if (row->is_action && is_read_only)
                return error_set(error, -EPERM, "this dashboard is read-only");
        if (json_array_size(arguments) < row->least || json_array_size(arguments) > row->most)
                return error_set(error, -EINVAL, "\"%s\" takes %zu to %zu arguments", name, row->least, row->most);
        json_array_foreach (arguments, i, argument)
                if (!is_name(row, json_string_value(argument)))
                        return error_set(error, -EINVAL,
                                         "a name has 1 to %d bytes, and neither a slash nor a control character",
                                         PAGE_ARGUMENT_LENGTH_MAX);
        command->changes = row->is_action && !is_plan;
        return write_line(row, is_plan ? "--dry-run" : row->options, arguments, &command->words)
                       ?: write_line(row, "", arguments, &command->shown);
}
