/* Reads the script's greeting, and keeps what it says for the life of the process. */
#include "os/caller.h"

#include <ctype.h>
#include <errno.h>
#include <limits.h>

#include "base/path.h"
#include "base/shell-word.h"
#include "base/text.h"
#include "os/caller-link.h"

enum { VALUE_MAX = 1 << 20, GREETING_MAX = 4 << 20 };

static Caller the_caller;

void caller_deinit(Caller *caller) {
        string_list_deinit(&caller->words);
        string_list_deinit(&caller->settings);
        string_list_deinit(&caller->withheld);
        string_list_deinit(&caller->offered);
        string_list_deinit(&caller->environment);
        free(caller->refused);
        *caller = (Caller){0};
}

/* ---- the greeting ---- */

static void read_size(const char *text, Caller *caller) {
        Slice columns = slice_from(text), rows;
        uint64_t number;

        (void)slice_split(&columns, ' ', &rows);
        if (str_parse_u64(rows, USHRT_MAX, &number) == 0)
                caller->rows = (unsigned short)number;
        if (columns.data && str_parse_u64(columns, USHRT_MAX, &number) == 0)
                caller->columns = (unsigned short)number;
}

/* A later script may say more, so unknown keys are no mistake. */
static int read_fact(Slice key, const char *value, Caller *caller) {
        const struct {
                const char *key;
                const char **text;
        } texts[] = {{"folder", &caller->folder},   {"home", &caller->home},       {"user", &caller->user},
                     {"host", &caller->host},       {"zone", &caller->zone},       {"offset", &caller->offset},
                     {"cluster", &caller->cluster}, {"members", &caller->members}, {"context", &caller->context}};

        for (size_t i = 0; i < ARRAY_SIZE(texts); i++)
                if (slice_equals(key, slice_from(texts[i].key)))
                        *texts[i].text = value;
        if (slice_equals(key, slice_from("terminals"))) {
                for (size_t fd = 0; fd < ARRAY_SIZE(caller->is_terminal); fd++)
                        caller->is_terminal[fd] = strchr(value, '0' + (int)fd);
                caller->has_one_output = strchr(value, '=');
        }
        if (slice_equals(key, slice_from("last")))
                caller->has_no_other_voter = *value;
        if (slice_equals(key, slice_from("size")))
                read_size(value, caller);
        if (slice_equals(key, slice_from("word")))
                return string_list_add(&caller->words, value);
        if (slice_equals(key, slice_from("withheld")))
                return string_list_add(&caller->withheld, value);
        if (slice_equals(key, slice_from("setting")) && strchr(value, '='))
                return string_list_add(str_starts_with(value, "COMPOSE_") ? &caller->environment : &caller->settings,
                                       value);
        return 0;
}

int caller_parse(Slice greeting, Caller *caller) {
        Slice fact;

        caller->folder = caller->home = caller->user = caller->host = caller->zone = caller->offset = "";
        caller->context = caller->cluster = caller->members = "";
        if (greeting.length == 0 || greeting.data[greeting.length - 1] != '\0')
                return -EBADMSG;
        for (greeting.length--; slice_split(&greeting, '\0', &fact);) {
                Slice key;

                (void)slice_split(&fact, '=', &key);
                if (fact.data && read_fact(key, fact.data, caller) < 0)
                        return -ENOMEM;
        }
        if (caller->folder[0] != '/')
                return -EBADMSG;
        return *caller->home ? string_list_take(&caller->environment, str_printf("HOME=%s", caller->home)) : 0;
}

int caller_open(int input, int output, Error *error) {
        CallerAnswer *answer = caller_link_ask(GREETING_MAX, "hello %s", caller_link_begin(input, output));
        int r;

        if (answer->result < 0)
                return error_set(error, answer->result, "only the script of \"faering context script\" can use this");
        r = caller_parse(buffer_text(&answer->body), &the_caller);
        if (r < 0) {
                caller_deinit(&the_caller);
                return error_set_errno(error, r, "the script's greeting cannot be read");
        }
        caller_note_offers(buffer_text(&answer->remark));
        return 0;
}

Caller *caller_get(void) {
        return the_caller.folder ? &the_caller : NULL;
}

/* ---- variables ---- */

void caller_note_offers(Slice names) {
        Slice name;

        while (slice_split(&names, ' ', &name)) {
                _cleanup_free_ char *text = slice_dup(name);

                if (text && *text && !string_list_contains(&the_caller.offered, text))
                        (void)string_list_add(&the_caller.offered, text);
        }
}

static const char *find_in(const StringList *entries, const char *name) {
        for (size_t i = 0; i < entries->length; i++)
                if (str_starts_with(entries->items[i], name) && entries->items[i][strlen(name)] == '=')
                        return entries->items[i] + strlen(name) + 1;
        return NULL;
}

static bool is_shell_name(const char *name) {
        for (const char *at = name; *at; at++)
                if (!isalnum((unsigned char)*at) && *at != '_')
                        return false;
        return !isdigit((unsigned char)name[0]);
}

void caller_lose_variable(const char *name) {
        (void)error_set(&the_caller.lost_variable, -EIO, "the variable %s of your shell has not arrived", name);
}

static void check_odd_name(const char *name) {
        const CallerAnswer *answer = caller_link_ask(VALUE_MAX, "variable %s", name);

        if (answer->result == -EPERM)
                (void)error_set(&the_caller.lost_variable, -EIO,
                                "the script cannot send the variable %s, because a shell has no such names. Give it "
                                "with -e %s=VALUE",
                                name, shell_word(name).text);
        else if (answer->result != -ENOENT)
                caller_lose_variable(name);
}

static void fetch_variable(const char *name) {
        CallerAnswer *answer = caller_link_ask(VALUE_MAX, "variable %s", name);

        if (answer->result < 0 ||
            string_list_take(&the_caller.environment, str_printf("%s=%s", name, text_of(&answer->body))) < 0)
                caller_lose_variable(name);
}

const char *caller_variable(const char *name) {
        if (!caller_get())
                return getenv(name);
        if (!is_shell_name(name))
                check_odd_name(name);
        else if (!find_in(&the_caller.environment, name) && string_list_contains(&the_caller.offered, name))
                fetch_variable(name);
        return find_in(&the_caller.environment, name);
}

int caller_check_variables(Error *error) {
        const char *why = the_caller.lost_variable.text;

        return *why ? error_set(error, -EIO, "%s. Nothing was changed", why) : 0;
}

/* ---- the terminal and the network ---- */

void caller_set_echo(bool echoes) {
        if (!caller_get() || the_caller.session != CALLER_INPUT || !the_caller.is_terminal[0])
                return;
        if (caller_link_send((Slice){0}, "echo %s", echoes ? "on" : "off") == 0)
                (void)caller_link_finish(NULL);
}

int caller_forward(uint16_t port, Error *error) {
        const CallerAnswer *answer = caller_link_ask(VALUE_MAX, "forward %u", port);

        if (caller_link_explain(answer->result, &answer->remark, error) < 0)
                return error_prefix(error, answer->result, "ssh cannot listen on port %u of your computer", port);
        return 0;
}

bool caller_explain_refusal(Error *error) {
        const char *path = the_caller.refused, *allowed = find_in(&the_caller.settings, "FAERING_SEND") ?: "";
        _cleanup_free_ char *all = str_printf("%s%s%s", allowed, *allowed ? ":" : "", path ?: "");

        if (!path || !all)
                return false;
        if (*the_caller.home && path_is_within(the_caller.home, path))
                (void)error_set(
                        error, -EPERM,
                        "the script never sends the whole home folder, or one above it. Use a folder inside it");
        else
                (void)error_set(
                        error, -EPERM,
                        "the script sends only the project's files and those that the command line names. To send "
                        "%s, put FAERING_SEND=%s before the command",
                        path, shell_word(all).text);
        return true;
}
