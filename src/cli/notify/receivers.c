/* "faering notify add", "start" and "remove". The first receiver brings the unit, and the last takes it away. All can be repeated after an interruption. */
#include <errno.h>

#include "base/encode.h"
#include "base/json.h"
#include "base/secret.h"
#include "base/text-file.h"
#include "cli/containers/login.h"
#include "cli/notify/verbs.h"
#include "data/offsite/notes.h"
#include "monitoring/notify/mail.h"
#include "monitoring/notify/service/post.h"

enum { SPAN_DEFAULT_SEC = 60, SPAN_MAX_SEC = 24 * 3600, SENDER_WAIT_SEC = 30 };

/* Each URL is a version of this bundle. No unit names it, so no worker can get it. */
#define URL_BUNDLE "faering-notify.url"

static int start_unit(FleetGroup *group, Error *error) {
        _cleanup_free_ char *bundle = NULL;
        const int r = fleet_client_put_secret(&group->client, own_unit_info(OWN_UNIT_NOTIFY)->bundle, "format",
                                              slice_from("1\n"), &bundle, error);

        if (r < 0)
                return r;
        return service_provide_unit(&group->client, OWN_UNIT_NOTIFY, bundle, SERVICE_TEXT_REPLACE, error);
}

static int remove_bundle(FleetGroup *group, const char *bundle, Error *error) {
        if (!str_starts_with(bundle, own_unit_info(OWN_UNIT_NOTIFY)->bundle))
                return 0;
        return fleet_client_remove_secret(&group->client, bundle, error);
}

/* ---- add ---- */

typedef struct Adding {
        FleetGroup *group;
        NotifyStore store;
        char *name, *form, *after_text, *every_text, *only_text, *from, *to, *user, *url, *bundle;
        bool password_on_stdin;
        const char *guessed_form;
        json_int_t after, every;
        Impact only; /* counts only with `only_text` */
} Adding;

static void adding_deinit(Adding *adding) {
        notify_store_deinit(&adding->store);
        free(adding->name);
        free(adding->form);
        free(adding->after_text);
        free(adding->every_text);
        free(adding->only_text);
        free(adding->from);
        free(adding->to);
        free(adding->user);
        free(adding->bundle);
        secret_freep(&adding->url);
}

static int read_url(char **ret, Error *error) {
        _cleanup_secret_ Buffer input = BUFFER_INIT;
        _cleanup_secret_text_ char *text = NULL;
        const bool is_typed = isatty(STDIN_FILENO);
        Error doubt = ERROR_NONE; /* blanks around a URL are no part of it */
        Slice url;
        int r;

        if (is_typed)
                (void)fputs("URL: ", stderr);
        for (int c = getchar(); c != EOF && !(is_typed && c == '\n'); c = getchar()) {
                if (buffer_length(&input) > POST_URL_MAX + strlen("\r\n"))
                        return error_set(error, -EINVAL, "the URL is longer than %d bytes", POST_URL_MAX);
                if (buffer_append_byte(&input, (char)c) < 0)
                        return -ENOMEM;
        }
        r = text_file_read_password(buffer_text(&input), &text, &doubt, error);
        if (r < 0)
                return error_prefix(error, r, "add needs one URL on standard input");
        url = slice_trim(slice_from(text));
        if (url.length == 0 || memchr(url.data, '\n', url.length))
                return error_set(error, -EINVAL, "add needs one URL, as an argument or as one line of standard input");
        *ret = slice_dup(url);
        return *ret ? 0 : -ENOMEM;
}

static int check_mail_options(const Adding *adding, const char *argument, Error *error) {
        if (!notify_is_mail_url(adding->url))
                return adding->from || adding->to || adding->user || adding->password_on_stdin
                               ? error_set(error, -EINVAL,
                                           "--from, --to, --user and --password-stdin need a URL with smtps:// or "
                                           "smtp://")
                               : 0;
        if (strchr(adding->url, '@'))
                return error_set(error, -EINVAL,
                                 "a mail server's URL takes no user and no password: give --user, and the password is "
                                 "asked for");
        if (!adding->from || !notify_mail_addresses_are_valid(adding->from, 1))
                return error_set(error, -EINVAL, "--from: expected one address in ASCII, such as cluster@example.org");
        if (!adding->to || !notify_mail_addresses_are_valid(adding->to, NOTIFY_RECIPIENTS_MAX))
                return error_set(error, -EINVAL,
                                 "--to: expected up to %d addresses in ASCII, such as a@example.org,b@example.org",
                                 NOTIFY_RECIPIENTS_MAX);
        if (adding->user ? !*adding->user : adding->password_on_stdin)
                return error_set(error, -EINVAL, "--user: expected the name with which to log in");
        if (adding->user && !adding->password_on_stdin && !isatty(STDIN_FILENO))
                return error_set(error, -EINVAL, "cannot ask for a password without a terminal: give --password-stdin");
        if (adding->password_on_stdin && str_equals(argument, "-"))
                return error_set(error, -EINVAL, "with --password-stdin, the URL must be an argument");
        return 0;
}

static int check_form_options(const Adding *adding, const char *form, Error *error) {
        if (str_equals(form, "heartbeat") ? adding->after : adding->every)
                return error_set(error, -EINVAL, "a heartbeat takes --every, and all other formats take --after");
        if (str_equals(form, "heartbeat") && adding->only_text)
                return error_set(error, -EINVAL, "a heartbeat gets no messages, so it does not take --only");
        return 0;
}

/* No error repeats a value, because the URL may have slipped into its place. */
static int check_input(Adding *adding, const char *argument, Error *error) {
        const char *form;
        int r;

        if (adding->name && !notify_name_is_valid(adding->name))
                return error_set(error, -EINVAL,
                                 "--name: expected up to %d lower-case letters, digits, - and _, such as on-call",
                                 NOTIFY_NAME_MAX);
        if (adding->form && notify_form_format(adding->form) == 0)
                return error_set(error, -EINVAL, "--format: expected " NOTIFY_FORM_NAMES);
        if (!service_read_span(adding->after_text, 1, SPAN_MAX_SEC, &adding->after))
                return error_set(error, -EINVAL, "--after: %sexpected a time from 1s to 1d, such as 5min",
                                 service_span_fault(adding->after_text));
        if (!service_read_span(adding->every_text, 1, SPAN_MAX_SEC, &adding->every))
                return error_set(error, -EINVAL, "--every: %sexpected a time from 1s to 1d, such as 5min",
                                 service_span_fault(adding->every_text));
        if (adding->only_text && notify_only_parse(adding->only_text, &adding->only) < 0)
                return error_set(error, -EINVAL, "--only: expected visitors, person, visitors,person or all");
        if (adding->every && option_default(&adding->form, "heartbeat") < 0)
                return -ENOMEM;
        r = str_equals(argument, "-") ? read_url(&adding->url, error) : option_default(&adding->url, argument);
        if (r < 0)
                return r;
        r = post_check_url(adding->url, &adding->guessed_form, error);
        if (r < 0)
                return r;
        form = adding->form ?: adding->guessed_form;
        if (notify_form_check_url(form, adding->url, error) < 0 || check_form_options(adding, form, error) < 0)
                return -EINVAL;
        if (adding->to)
                notify_mail_tidy_addresses(adding->to);
        return check_mail_options(adding, argument, error);
}

/* The log-in is sealed as a part of the URL. Returns an exit code. */
static int add_login(Adding *adding) {
        _cleanup_secret_text_ char *password = NULL, *bare = take_ptr(adding->url);
        const int code =
                login_complete(adding->group->program, adding->password_on_stdin, CLI_USAGE, &adding->user, &password);

        if (code != CLI_OK)
                return code;
        if (strpbrk(password, "\r\n"))
                return fleet_refuse(adding->group, "expected the password as one line");
        adding->url = post_add_login(bare, adding->user, password);
        return adding->url ? CLI_OK : ui_fail(fleet_ui(adding->group), "out of memory");
}

/* Equal URLs have the same bundle. Without --name, a new receiver is called after its form. */
static int choose_name(const Adding *adding, Key *ret, Error *error) {
        json_t *receivers = notify_store_receivers(&adding->store), *receiver;
        const char *form = adding->form ?: adding->guessed_form, *name;

        json_object_foreach (receivers, name, receiver) {
                if (!str_equals(json_text(receiver, "bundle"), adding->bundle))
                        continue;
                if (adding->name && !str_equals(adding->name, name))
                        return error_set(error, -EINVAL, "the receiver %s has this URL already", name);
                TEXT_COPY(ret->text, name);
                return 0;
        }
        if (json_object_get(receivers, adding->name))
                return remove_bundle(adding->group, adding->bundle, error)
                               ?: error_set(error, -EINVAL,
                                            "the receiver %s has another URL or password; choose another name, or run "
                                            "\"faering "
                                            "notify remove %s\" first",
                                            adding->name, adding->name);
        TEXT_COPY(ret->text, adding->name ?: form);
        for (unsigned number = 2; json_object_get(receivers, ret->text); number++)
                (void)snprintf(ret->text, sizeof(ret->text), "%s-%u", form, number);
        return 0;
}

/* `before` may be NULL. A heartbeat's ledger is of no use for messages, so the ID changes with the kind. */
static json_t *make_record(const Adding *adding, const char *form, const json_t *before) {
        const bool is_heartbeat = str_equals(form, "heartbeat");
        const char *span = is_heartbeat ? "every" : "after";
        const json_int_t seconds = max_of(adding->after, adding->every) ?: notify_number(before, span);
        const Impact only = adding->only_text ? adding->only : notify_receiver_only(before);
        const bool is_filtered = only != IMPACT_NONE && !is_heartbeat;
        const int format = is_filtered ? NOTIFY_FORMAT_ONLY : notify_form_format(form);
        const Key id = notify_make_id();

        return json_pack("{s:i, s:s, s:s, s:s, s:I, s:s*, s:s*, s:s*}", "format", format, "id",
                         before && notify_is_heartbeat(before) == is_heartbeat ? json_text(before, "id") : id.text,
                         "bundle", adding->bundle, "form", form, span, seconds ?: SPAN_DEFAULT_SEC, "from",
                         adding->from, "to", adding->to, "only", is_filtered ? notify_only_name(only) : NULL);
}

static void print_stored(const char *name, const json_t *receiver, bool is_new) {
        static const char *const problems[] = {[IMPACT_NONE] = "a problem",
                                               [IMPACT_VISITORS] = "a problem that affects visitors",
                                               [IMPACT_PERSON] = "a problem that needs a person",
                                               [IMPACT_BOTH] = "a problem that affects visitors or needs a person"};

        printf("%s the receiver %s. ", is_new ? "Added" : "Updated", name);
        if (notify_is_heartbeat(receiver))
                printf("It is called every %s while the cluster has a majority and can deliver its messages.\n",
                       offsite_interval(notify_number(receiver, "every")).text);
        else
                printf("It gets a message in the format %s when %s has lasted %s.\n", json_text(receiver, "form"),
                       problems[notify_receiver_only(receiver)],
                       offsite_interval(notify_number(receiver, "after")).text);
        printf("\"faering notify test %s\" tries it.\n", name);
}

/* -EEXIST: another command has written that receiver meanwhile. */
static int store_receiver(Adding *adding, Error *error) {
        json_auto_t *receiver = NULL;
        const json_t *before;
        const char *form;
        Key name;
        int r = notify_store_read(&adding->store, READ_QUORUM, error) ?: choose_name(adding, &name, error);

        if (r < 0)
                return r;
        before = json_object_get(notify_store_receivers(&adding->store), name.text);
        form = adding->form ?: before ? json_text(before, "form") : adding->guessed_form;
        r = before ? notify_records_check(adding->store.records, before, error)
                             ?: check_form_options(adding, form, error)
                   : 0;
        if (r < 0)
                return error_prefix(error, r, "cannot change the receiver %s", name.text);
        receiver = make_record(adding, form, before);
        r = notify_store_swap(&adding->store, key_in(NOTIFY_RECEIVERS, name.text).text, receiver, 0, error);
        if (r < 0)
                return r;
        print_stored(name.text, receiver, !before);
        return 0;
}

static int await_sender(NotifyStore *store, Error *error) {
        const Usec end = clock_monotonic() + SENDER_WAIT_SEC * USEC_PER_SEC;

        while (clock_monotonic() < end) {
                const int r = notify_store_read(store, READ_QUORUM, error);

                if (r < 0 || json_object_get(store->records, "sender"))
                        return r;
                system_sleep(store->system, BOARD_PAUSE);
        }
        return error_set(error, -ETIMEDOUT, "no machine sends yet; \"faering fleet status " NOTIFY_UNIT "\" says why");
}

static int add(Adding *adding, Error *error) {
        int r = notify_store_open(&adding->store, &adding->group->client, READ_QUORUM, error)
                        ?: fleet_client_put_secret(&adding->group->client, URL_BUNDLE, "url", slice_from(adding->url),
                                                   &adding->bundle, error);

        if (r < 0)
                return r;
        do
                r = store_receiver(adding, error);
        while (r == -EEXIST);
        if (r < 0)
                return r;
        return start_unit(adding->group, error) ?: await_sender(&adding->store, error);
}

int notify_verb_add(void *group, VerbCall *call) {
        _cleanup_(adding_deinit) Adding adding = {.group = group};
        const Option options[] = {
                {"name", 0, OPTION_STRING, "NAME", NULL, "the receiver's name (default: that of its format)",
                 &adding.name, NULL},
                {"format", 0, OPTION_STRING, "FORMAT", NULL,
                 NOTIFY_FORM_NAMES " (default: by the URL's host, else json)", &adding.form, NULL},
                {"after", 0, OPTION_STRING, "TIME", NULL,
                 "report a problem when it has lasted this long (default: 1min)", &adding.after_text, NULL},
                {"only", 0, OPTION_STRING, "WHAT", NULL,
                 "report only what affects \"visitors\", needs a \"person\", or either with \"visitors,person\" "
                 "(default: all)",
                 &adding.only_text, NULL},
                {"every", 0, OPTION_STRING, "TIME", NULL, "make it a heartbeat with this interval (default: 1min)",
                 &adding.every_text, NULL},
                {"from", 0, OPTION_STRING, "ADDRESS", NULL, "the sender of e-mails", &adding.from, NULL},
                {"to", 0, OPTION_STRING, "ADDRESS,…", NULL, "the recipients of e-mails", &adding.to, NULL},
                {"user", 0, OPTION_STRING, "NAME", NULL, "log in to the mail server, and ask for the password",
                 &adding.user, NULL},
                {"password-stdin", 0, OPTION_SWITCH, NULL, NULL, "read that password from standard input",
                 &adding.password_on_stdin, NULL},
                {0},
        };
        Error error = ERROR_NONE;
        int r;

        if (!verb_read(call, options))
                return call->exit_code;
        r = check_input(&adding, call->arguments.length > 0 ? call->arguments.items[0] : "-", &error);
        if (r == -EINVAL)
                return fleet_refuse(group, "%s", error.text);
        if (r < 0)
                return ui_check(fleet_ui(group), r, &error);
        r = adding.user ? add_login(&adding) : CLI_OK;
        return r != CLI_OK ? r : ui_check(fleet_ui(group), add(&adding, &error), &error);
}

/* ---- start ---- */

static int start(FleetGroup *group, Error *error) {
        _cleanup_notify_store_ NotifyStore store = {0};
        int r = notify_store_open(&store, &group->client, READ_QUORUM, error)
                        ?: notify_store_check_name(&store, NULL, error);

        if (r < 0)
                return r;
        r = start_unit(group, error) ?: await_sender(&store, error);
        if (r < 0)
                return r;
        printf("%s sends the messages.\n", json_text(json_object_get(store.records, "sender"), "machine"));
        return 0;
}

int notify_verb_start(void *group, VerbCall *call) {
        Error error = ERROR_NONE;

        if (!verb_read(call, NULL))
                return call->exit_code;
        return ui_check(fleet_ui(group), start(group, &error), &error);
}

/* ---- remove ---- */

static int remove_unit(FleetGroup *group, Error *error) {
        return service_remove_unit(&group->client, OWN_UNIT_NOTIFY, error);
}

/* The receiver's key goes last. */
static int remove_receiver(FleetGroup *group, const char *name, Error *error) {
        _cleanup_notify_store_ NotifyStore store = {0};
        int r = notify_store_open(&store, &group->client, READ_QUORUM, error)
                        ?: notify_store_check_name(&store, name, error);
        const json_t *receiver = json_object_get(notify_store_receivers(&store), name);
        const bool is_last = json_object_size(notify_store_receivers(&store)) == 1;

        if (r < 0)
                return r;
        if (notify_records_check(store.records, receiver, error) == -ENOTSUP)
                return error_prefix(error, -ENOTSUP, "cannot remove the receiver %s", name);
        r = remove_bundle(group, json_text(receiver, "bundle"), error) ?: is_last ? remove_unit(group, error) : 0;
        if (r < 0)
                return r;
        r = system_clear(store.system, STORE_HERE, key_in(NOTIFY_RECEIVERS, name).text, error)
                    ?: notify_store_read(&store, READ_QUORUM, error);
        if (r < 0)
                return r;
        printf("Removed the receiver %s.\n", name);
        /* Another command may have added or removed one meanwhile. */
        if (json_object_size(notify_store_receivers(&store)) > 0)
                return is_last ? start_unit(group, error) : 0;
        printf("The cluster sends no more messages.\n");
        return (is_last ? 0 : remove_unit(group, error)) ?: system_clear(store.system, STORE_HERE, NOTIFY_STATE, error);
}

int notify_verb_remove(void *group, VerbCall *call) {
        Error error = ERROR_NONE;

        if (!verb_read(call, NULL))
                return call->exit_code;
        return ui_check(fleet_ui(group), remove_receiver(group, call->arguments.items[0], &error), &error);
}
