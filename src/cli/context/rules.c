/* These rules see only words, since they apply before the command has read its options. Verbs may be shortened. */
#include "cli/context/rules.h"

#include <errno.h>

typedef enum InputUse {
        INPUT_NEVER,
        INPUT_ASKS, /* it may ask at a terminal. Files such as /dev/stdin come through the link */
        INPUT_READS,
} InputUse;

/* Options that name another cluster, or files and folders that a command does not read through os/user-file.h. */
#define SERVER_OPTIONS                                                                                                 \
        "dir directory serve feed tunnel endpoint endpoints peers C ca-file cert-file key-file known-hosts-file "      \
        "discovery-srv D"

static bool is_one_of(const char *word, const char *list) {
        return slice_find_word(slice_from(list), ' ', slice_from(word)) >= 0;
}

static bool shortens_one_of(const char *word, const char *list) {
        Slice rest = slice_from(list), verb;

        while (*word && slice_split(&rest, ' ', &verb))
                if (strlen(word) <= verb.length && memcmp(verb.data, word, strlen(word)) == 0)
                        return true;
        return false;
}

static const char *find_group(const StringList *words) {
        return words->length > 0 ? words->items[0] : "";
}

static const char *find_verb(const StringList *words) {
        for (size_t i = 1; i < words->length; i++)
                if (words->items[i][0] != '-')
                        return words->items[i];
        return "";
}

static bool runs_program(const StringList *words) {
        return str_equals(find_group(words), "app") && shortens_one_of(find_verb(words), "exec run");
}

static InputUse find_input_use(const StringList *words) {
        const char *group = find_group(words), *verb = find_verb(words);

        if (runs_program(words) ||
            (str_equals(group, "app") && string_list_contains(words, "-") && shortens_one_of(verb, "cp")))
                return INPUT_READS;
        if (str_equals(group, "store"))
                return is_one_of(verb, "get ls rm rmdir mkdir watch health") ? INPUT_NEVER : INPUT_READS;
        if ((str_equals(group, "registry") && shortens_one_of(verb, "login")) ||
            (str_equals(group, "entrance") && shortens_one_of(verb, "password")) ||
            (str_equals(group, "notify") && shortens_one_of(verb, "add")))
                return INPUT_READS;
        if (!*group || group[0] == '-' || is_one_of(group, "status events dashboard help version context") ||
            string_list_contains(words, "--help"))
                return INPUT_NEVER;
        /* It may run in the background then, where reading the terminal would stop ssh. */
        if (is_one_of(group, "deploy app volume machine") && !str_equals(verb, "env") &&
            (string_list_contains(words, "--yes") || string_list_contains(words, "-y")))
                return INPUT_NEVER;
        if (!is_one_of(group, "deploy backup") &&
            is_one_of(verb, "list ls ps top logs versions diff keys copies show export local-ca status list-units "
                            "list-unit-files list-machines cat journal explain"))
                return INPUT_NEVER;
        return INPUT_ASKS;
}

CallerSession script_choose_session(const Caller *caller) {
        const InputUse use = find_input_use(&caller->words);

        if (use == INPUT_NEVER || (use == INPUT_ASKS && !caller->is_terminal[0]))
                return CALLER_OUTPUT;
        /* Only a program in a container needs each key. At our own questions, Ctrl-Z and editing stay with the user's terminal. */
        if (runs_program(&caller->words) && caller->is_terminal[0] && caller->is_terminal[1] && caller->is_terminal[2])
                return CALLER_TERMINAL;
        return CALLER_INPUT;
}

bool script_removes_machine(const Caller *caller, const char *name, const char *address) {
        const StringList *words = &caller->words;

        return is_one_of(find_group(words), "machine cluster") &&
               (shortens_one_of(find_verb(words), "remove") || str_equals(find_verb(words), "rm")) &&
               (string_list_contains(words, name) || string_list_contains(words, address));
}

bool script_are_other_members(Slice known, Slice members) {
        Slice id;

        if (known.length == 0 || members.length == 0)
                return false;
        while (slice_split(&members, ' ', &id))
                if (slice_find_word(known, ' ', id) >= 0)
                        return false;
        return true;
}

static int check_option(const char *word, Error *error) {
        const char *name = word + strspn(word, "-");
        const Slice option = {name, strcspn(name, "=")};

        if (name == word || slice_find_word(slice_from(SERVER_OPTIONS), ' ', option) < 0)
                return 0;
        if (slice_equals(option, slice_from("directory")))
                return error_set(error, -EINVAL,
                                 "--directory does not work through the script, which writes only to a file that you "
                                 "name. Name the file, or log in to a machine");
        return error_set(error, -EINVAL,
                         "%.*s does not work through the script, since it would apply on the server. Leave it out, or "
                         "log in to a machine",
                         (int)(name + option.length - word), word);
}

/* fleet's variables would steer most groups. */
static int check_variable(const char *group, const char *name, Error *error) {
        const bool steers = str_starts_with(name, "ETCDCTL_")    ? str_equals(group, "store")
                            : str_starts_with(name, "FLEETCTL_") ? !is_one_of(group, "store backup help version")
                                                                 : str_equals(group, "backup");

        return steers ? error_set(error, -EINVAL, "%s is set, and has no effect through the script. Unset it", name)
                      : 0;
}

int script_check_command(const Caller *caller, Error *error) {
        const StringList *words = &caller->words;
        const char *last = runs_program(words) ? find_verb(words) : NULL;

        if (str_equals(find_group(words), "setup"))
                return error_set(error, -EINVAL,
                                 "setup does not work through the script. Run ./setup in a clone of Faering");
        for (size_t i = 1; i < words->length && words->items[i] != last && !str_equals(words->items[i], "--"); i++)
                if (check_option(words->items[i], error) < 0)
                        return -EINVAL;
        for (size_t i = 0; i < caller->withheld.length; i++)
                if (check_variable(find_group(words), caller->withheld.items[i], error) < 0)
                        return -EINVAL;
        return 0;
}

/* In TZ the sign is the opposite of the usual one. A value with a digit and no slash is a rule of its own, such as "CET-1". */
void script_write_zone(const Caller *caller, bool knows_zone, Buffer *to) {
        const char *offset = caller->offset;

        if (knows_zone || (strpbrk(caller->zone, "0123456789") && !strchr(caller->zone, '/')))
                (void)buffer_append_string(to, caller->zone);
        else if (strlen(offset) == strlen("+0100") && strchr("+-", offset[0]) &&
                 !offset[1 + strspn(offset + 1, "0123456789")])
                (void)buffer_printf(to, "<%s>%c%.2s:%.2s", offset, offset[0] == '+' ? '-' : '+', offset + 1,
                                    offset + 3);
}
