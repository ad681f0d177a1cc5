#include "host/boot/session.h"

#include <errno.h>
#include <fcntl.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

#include "base/json-write.h"
#include "base/random.h"
#include "base/time-text.h"
#include "host/boot/apply/unit-manager.h"
#include "host/boot/config/parts.h"
#include "host/boot/include.h"
#include "os/user-file.h"
#include "units/file/environment-file.h"

#define ENVIRONMENT_PATH "/etc/environment"
#define UNITS_NOTED_MAX (BOOT_STATE_MAX / 2) /* what the first of them are told in; the log has all */
#define PROBLEMS_NOTED_MAX (BOOT_STATE_MAX / 8)

/* ---- what is known of the machine ---- */

static int take_environment_file(BootSession *session, Error *error) {
        _cleanup_string_list_ StringList list = {0};
        int r = root_files_read(&session->files, ENVIRONMENT_PATH, ENVIRONMENT_FILE_MAX, &session->environment, error);

        session->has_environment = r >= 0;
        if (r < 0)
                return r == -ENOENT ? 0 : r;
        r = environment_file_parse(buffer_slice(&session->environment), &list, error);
        if (r < 0)
                return r == -ENOMEM ? r : error_prefix(error, r, "%s", ENVIRONMENT_PATH);
        for (size_t i = 0; i < list.length && r >= 0; i++)
                for (Address one = 0; one < ADDRESSES_COUNT && r >= 0; one++) {
                        size_t length = strlen(address_variable(one));

                        if (str_starts_with(list.items[i], address_variable(one)) && list.items[i][length] == '=')
                                r = addresses_set(&session->addresses, one, slice_from(list.items[i] + length + 1),
                                                  error);
                }
        return r;
}

static int take_environment(BootSession *session, Error *error) {
        int r = 0;

        for (Address one = 0; one < ADDRESSES_COUNT && r >= 0; one++)
                r = addresses_set(&session->addresses, one, slice_from(getenv(address_variable(one)) ?: ""), error);
        return r;
}

static int take_update_conf(BootSession *session, Error *error) {
        static const char *const paths[] = {"/etc/coreos/update.conf", "/usr/share/coreos/update.conf"};
        int r = -ENOENT;

        for (size_t i = 0; i < ARRAY_SIZE(paths) && r == -ENOENT; i++)
                r = root_files_read(&session->files, paths[i], FILE_SMALL_MAX, &session->update_conf, error);
        session->has_update_conf = r >= 0;
        return r == -ENOENT ? 0 : r;
}

static int take_hostname(BootSession *session) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        Slice name = {"localhost", 9};

        if (session->files.is_machine && gethostname(session->hostname, sizeof(session->hostname)) == 0)
                return 0;
        if (root_files_read(&session->files, "/etc/hostname", BOOT_STATE_MAX, &text, NULL) >= 0 &&
            buffer_length(&text) > 0)
                name = slice_trim(buffer_slice(&text));
        (void)snprintf(session->hostname, sizeof(session->hostname), "%.*s", (int)min_of(name.length, (size_t)64),
                       name.data);
        return 0;
}

static int take_hosts(BootSession *session, Error *error) {
        int r = root_files_read(&session->files, "/etc/hosts", FILE_SMALL_MAX, &session->hosts, error);

        session->has_hosts = r >= 0;
        return r == -ENOENT ? 0 : r;
}

/* apt's sources name the distribution by it. */
static int take_codename(BootSession *session) {
        static const char key[] = "VERSION_CODENAME=";
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        Slice rest, line;

        if (root_files_read(&session->files, "/etc/os-release", FILE_SMALL_MAX, &text, NULL) < 0)
                return 0;
        rest = buffer_slice(&text);
        while (!session->codename && rest.data && slice_split(&rest, '\n', &line))
                if (line.length > strlen(key) && memcmp(line.data, key, strlen(key)) == 0) {
                        session->codename = slice_dup((Slice){line.data + strlen(key), line.length - strlen(key)});
                        if (!session->codename)
                                return -ENOMEM;
                }
        return 0;
}

static int take_mirror(BootSession *session) {
        static const char *const lists[] = {"/etc/apt/sources.list.d/debian.sources", "/etc/apt/sources.list"};

        for (size_t i = 0; i < ARRAY_SIZE(lists); i++) {
                _cleanup_buffer_ Buffer text = BUFFER_INIT;
                Slice url;

                (void)root_files_read(&session->files, lists[i], FILE_SMALL_MAX, &text, NULL);
                url = apt_first_mirror(buffer_slice(&text));
                if (url.length > 0)
                        return (session->mirror = slice_dup(url)) ? 0 : -ENOMEM;
        }
        return 0;
}

int boot_session_open(const char *root, BootSession *session, Error *error) {
        uint32_t number;
        int r;

        *session = (BootSession){
                .files.fd = -1, .key_name = session->key_name, .network = session->network, .strict = session->strict,
                .rule = session->rule};
        r = root_files_open(root, &session->files, error);
        session->root = r >= 0 ? realpath(root, NULL) : NULL; /* useradd wants the whole path */
        if (r >= 0 && !session->root)
                r = error_set_errno(error, -errno, "cannot find the root %s", root);
        root_accounts_init(&session->accounts, &session->files, session->root);
        if (r >= 0)
                r = take_environment_file(session, error);
        if (r >= 0)
                r = take_environment(session, error);
        if (r >= 0)
                r = take_update_conf(session, error);
        if (r >= 0)
                r = take_hostname(session);
        if (r >= 0)
                r = take_hosts(session, error);
        if (r >= 0)
                r = take_codename(session);
        if (r >= 0)
                r = take_mirror(session);
        if (r >= 0)
                r = root_files_find_default_user(&session->files, &session->default_user, &session->default_user_missing);
        if (r >= 0)
                r = root_files_read_logins(&session->files, &session->logins);
        random_secret(&number, sizeof(number));
        (void)snprintf(session->script_name, sizeof(session->script_name), "%u", number);
        return r;
}

void boot_session_close(BootSession *session) {
        root_files_close(&session->files);
        free(session->root);
        free(session->source);
        free(session->default_user);
        logins_deinit(&session->logins);
        instance_deinit(&session->instance);
        steps_file_deinit(&session->steps);
        string_list_deinit(&session->problems);
        free(session->source_key);
        buffer_deinit(&session->hosts);
        free(session->codename);
        free(session->mirror);
        metadata_deinit(&session->metadata);
        buffer_deinit(&session->user_data);
        buffer_deinit(&session->environment);
        buffer_deinit(&session->update_conf);
        addresses_deinit(&session->addresses);
        boot_plan_deinit(&session->plan);
}

/* ---- the steps of a run ---- */

static int take_user_data(BootSession *session, Slice bytes, Error *error) {
        if (!gzip_is(bytes))
                return buffer_append(&session->user_data, bytes.data, bytes.length);
        return gzip_decode(bytes, CONFIG_TEXT_MAX, &session->user_data, error);
}

int boot_session_fetch(BootSession *session, const Datasource *source, Fetch *fetch, Error *error) {
        _cleanup_buffer_ Buffer bytes = BUFFER_INIT, shown = BUFFER_INIT;
        int r;

        (void)url_format_shown(source->location[0] ? source->location : source->kind->name, &shown);
        session->source = buffer_steal_string(&shown, NULL);
        if (!session->source)
                return -ENOMEM;
        r = source->kind->user_data(source, fetch, &bytes, error);
        if (r >= 0)
                r = take_user_data(session, buffer_slice(&bytes), error);
        return r < 0 ? error_prefix(error, r, "user-data of %s", source->kind->name) : 0;
}

/* What the meta-data says of addresses counts more than the environment. */
int boot_session_fetch_metadata(BootSession *session, const Datasource *source, Fetch *fetch, Error *error) {
        /* what is known already is from the command line, and counts more */
        _cleanup_free_ char *name = take_ptr(session->metadata.hostname), *id = take_ptr(session->metadata.instance_id);
        int r;

        session->metadata.wanted_format = session->network;
        r = source->kind->metadata ? source->kind->metadata(source, fetch, &session->metadata, error) : 0;
        for (Address one = 0; one < ADDRESSES_COUNT && r >= 0; one++)
                if (!session->addresses.values[one])
                        r = addresses_set(&session->addresses, one, slice_from(session->metadata.inferred.values[one] ?: ""), error);
        if (r >= 0 && name)
                r = metadata_set_hostname(&session->metadata, slice_from(name));
        if (r >= 0 && id)
                r = metadata_set_instance(&session->metadata, slice_from(id));
        for (Address one = 0; one < ADDRESSES_COUNT && r >= 0; one++)
                if (session->metadata.addresses.values[one])
                        r = addresses_set(&session->addresses, one, slice_from(session->metadata.addresses.values[one]),
                                          error);
        return r;
}

int boot_session_read(BootSession *session, const char *file, Error *error) {
        _cleanup_buffer_ Buffer bytes = BUFFER_INIT;
        int r = user_file_read(file, CONFIG_TEXT_MAX, &bytes, error);

        if (r < 0)
                return error_prefix(error, r, "user-data");
        session->source = strdup(file);
        if (!session->source)
                return -ENOMEM;
        r = take_user_data(session, buffer_slice(&bytes), error);
        return r < 0 ? error_prefix(error, r, "user-data %s", file) : 0;
}

int boot_session_report(const BootSession *session, Report *report) {
        return report_check(buffer_slice(&session->user_data), report);
}

/* A cluster's URL is taken once, so that it answers matters more than what it says. */
static int check_discovery(const BootSession *session, Fetch *fetch, Error *error) {
        _cleanup_string_list_ StringList urls = {0};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        int r = addresses_substitute(&session->addresses, buffer_slice(&session->user_data), true, &text, NULL);

        if (r >= 0)
                r = report_discovery_urls(buffer_slice(&text), &urls);
        for (size_t i = 0; i < urls.length && r >= 0; i++) {
                _cleanup_buffer_ Buffer body = BUFFER_INIT;

                r = fetch_once(fetch, urls.items[i], NULL, CONFIG_TEXT_MAX, &body, error);
                if (r < 0)
                        return error_prefix(error, r,
                                            "the discovery URL does not respond; use a new one or list the members in "
                                            "initial-cluster");
        }
        return r;
}

int boot_session_check_strict(BootSession *session, Fetch *fetch, Error *error) {
        _cleanup_report_ Report report = {0};
        int r = boot_session_report(session, &report);

        if (r >= 0)
                r = report_refuse(&report, error);
        return r < 0 ? r : check_discovery(session, fetch, error);
}

static int include_into(Buffer *text, Fetch *fetch, StringList *problems, StringList *warnings, Error *error) {
        _cleanup_buffer_ Buffer whole = BUFFER_INIT;
        int r = include_expand(buffer_text(text), fetch, &whole, problems, warnings, error);

        if (r < 0 || buffer_length(&whole) == 0)
                return r;
        buffer_deinit(text);
        *text = whole;
        whole = BUFFER_INIT;
        return 0;
}

int boot_session_include(BootSession *session, Fetch *fetch, Error *error) {
        StringList *warnings = &session->metadata.warnings;
        Error why = ERROR_NONE;
        int r = 0;

        if (session->rule != RULE_OWN_KEYS && !session->as_coreos)
                r = include_into(&session->metadata.vendor_data, fetch, warnings, warnings, &why);
        if (r < 0 && string_list_take(warnings, str_printf("vendor-data: %s", why.text)) < 0)
                return -ENOMEM;
        return include_into(&session->user_data, fetch, &session->problems, warnings, error);
}

#define CLOUD_INIT_RUN "/run/cloud-init/instance-data.json"

bool boot_session_follows_cloud_init(const BootSession *session) {
        _cleanup_close_ int run = root_files_open_below(&session->files, CLOUD_INIT_RUN, O_PATH);

        return run >= 0;
}

int boot_session_heed_cloud_init(BootSession *session, Error *error) {
        _cleanup_buffer_ Buffer raw = BUFFER_INIT, text = BUFFER_INIT;
        int r = root_files_read(&session->files, CLOUD_INIT_USER_DATA, CONFIG_TEXT_MAX, &raw, NULL);

        if (boot_session_follows_cloud_init(session))
                session->rule = RULE_OWN_KEYS;
        if (r < 0 || buffer_length(&raw) == 0)
                return r == -ENOMEM ? r : 0;
        r = gzip_is(buffer_slice(&raw)) ? gzip_decode(buffer_slice(&raw), CONFIG_TEXT_MAX, &text, error) : 0;
        if (r == -ENOMEM)
                return r;
        if (slice_equals(buffer_length(&text) ? buffer_slice(&text) : buffer_slice(&raw), buffer_slice(&session->user_data)))
                session->rule = RULE_OWN_KEYS;
        return 0;
}

static char *make_source_key(const BootSession *session) {
        unsigned char digest[EVP_MAX_MD_SIZE] = {0};
        const char *source = session->source ?: "";

        if (!session->by_text)
                return strdup(source);
        (void)EVP_Digest(buffer_length(&session->user_data) ? buffer_data(&session->user_data) : "",
                         buffer_length(&session->user_data), digest, NULL, EVP_sha256(), NULL);
        return str_printf("%s %02x%02x%02x%02x%02x%02x%02x%02x", source, digest[0], digest[1], digest[2], digest[3],
                          digest[4], digest[5], digest[6], digest[7]);
}

static bool was_begun(const BootSession *session) {
        size_t length = strlen(session->source ?: "");

        for (size_t i = 0; i < session->instance.begun.length; i++) {
                const char *one = session->instance.begun.items[i];

                if (strncmp(one, session->source ?: "", length) == 0 && (one[length] == '\0' || one[length] == ' '))
                        return true;
        }
        return false;
}

static int find_instance(BootSession *session, Error *error) {
        int r = instance_load(&session->files, &session->instance, error);

        if (r >= 0)
                r = instance_take_id(&session->instance, session->metadata.instance_id);
        if (r < 0)
                return r;
        /* Some clouds change the ID with the settings; where the firmware has one of its own, that tells a copy. */
        session->copied = r > 0 && !session->instance.machine;
        session->source_key = make_source_key(session);
        session->accounts.source = session->source;
        if (!session->source_key)
                return -ENOMEM;
        return steps_file_load(&session->files, &session->instance, session->source_key, &session->steps, error);
}

/* It is enabled: also where it has not started yet. */
static bool has_networkd(const RootFiles *files) {
        _cleanup_close_ int fd = root_files_open_below(
                files, "/etc/systemd/system/dbus-org.freedesktop.network1.service", O_PATH | O_NOFOLLOW);

        return fd >= 0;
}

static bool has_file(const void *files, const char *path) {
        _cleanup_close_ int fd = root_files_open_below(files, path, O_PATH);

        return fd >= 0;
}

static bool has_store(const RootFiles *files) {
        return has_file(files, "/var/lib/faering/store/");
}

int boot_session_plan_identity(BootSession *session, const char *uuid, Error *error) {
        int r = instance_load(&session->files, &session->instance, error);
        BootFacts facts = {.has_store = has_store(&session->files)};

        if (r >= 0)
                r = instance_take_machine(&session->instance, uuid);
        if (r < 0)
                return r;
        facts.copied = r > 0;
        session->source = strdup("identity");
        session->source_key = strdup("identity");
        r = session->source && session->source_key ? boot_plan_identity(&facts, &session->plan) : -ENOMEM;
        return r < 0 || session->plan.length > 0 ? r : instance_save(&session->files, &session->instance, error);
}

int boot_session_plan(BootSession *session, const char *workspace, Error *error) {
        int r = find_instance(session, error);
        _cleanup_buffer_ Buffer partitions = BUFFER_INIT;
        const BootFacts facts = {
                .addresses = session->addresses,
                .hostname = session->hostname,
                .environment_file = session->has_environment ? buffer_text(&session->environment) : (Slice){NULL, 0},
                .update_conf = session->has_update_conf ? buffer_text(&session->update_conf) : (Slice){NULL, 0},
                .script_name = session->script_name,
                .workspace = workspace,
                .key_name = session->key_name,
                .copied = session->copied,
                .has_store = has_store(&session->files),
                .rule = session->rule,
                .as_coreos = session->as_coreos,
                .networkd = has_networkd(&session->files),
                .once_before = r >= 0 && string_list_contains(&session->instance.once, session->source_key),
                .done_before = r >= 0 && string_list_contains(&session->instance.done, session->source_key),
                .record = session->steps.found ? &session->steps.before : NULL,
                .has_file = has_file,
                .machine = &session->files,
                .source_id = session->steps.id,
                .late_busy = steps_file_is_late_busy(&session->files, &session->steps),
                .partitions = root_files_read(&session->files, "/proc/partitions", FILE_SMALL_MAX, &partitions, NULL) < 0
                                      ? (Slice){"", 0}
                                      : buffer_slice(&partitions),
                .begun_before = r >= 0 && was_begun(session),
                .instance = session->instance.id,
                .hosts = session->has_hosts ? buffer_text(&session->hosts) : (Slice){NULL, 0},
                .codename = session->codename,
                .mirror = session->mirror,
                .default_user = session->default_user,
                .default_user_missing = session->default_user_missing,
                .logins = &session->logins,
                .metadata = &session->metadata,
                .network = session->network,
                .strict = session->strict,
        };

        if (r >= 0)
                r = boot_plan_make(&facts, buffer_slice(&session->user_data), &session->plan, error);
        for (size_t i = 0; i < session->problems.length && r >= 0; i++)
                r = string_list_add(&session->plan.problems, session->problems.items[i]);
        if (r >= 0 && session->problems.length > 0)
                r = boot_plan_keep_open(&facts, &session->plan);
        session->steps.late_beside = facts.late_busy;
        return r;
}

/* For a plan of only the meta-data. */
static BootFacts metadata_facts(const BootSession *session) {
        return (BootFacts){.key_name = session->key_name, .default_user = session->default_user,
                           .default_user_missing = session->default_user_missing, .metadata = &session->metadata,
                           .logins = &session->logins, .networkd = has_networkd(&session->files), .rule = session->rule,
                           .network = session->as_coreos ? NETWORK_NONE : session->network};
}

int boot_session_plan_keys(BootSession *session, bool keys) {
        const BootFacts facts = metadata_facts(session);

        free(session->source_key);
        session->source_key = strdup("keys");
        boot_plan_deinit(&session->plan);
        steps_file_deinit(&session->steps);
        return session->source_key ? boot_plan_keys(&facts, keys, &session->plan) : -ENOMEM;
}

int boot_session_fetch_keys(BootSession *session, Fetch *fetch, bool retry, Error *error) {
        for (size_t i = 0; i < session->plan.length; i++) {
                Step *step = &session->plan.steps[i];
                _cleanup_buffer_ Buffer body = BUFFER_INIT;
                int r;

                if (step->kind != STEP_KEYS || step->text)
                        continue;
                r = (retry ? fetch_retry : fetch_once)(fetch, step->url, NULL, METADATA_DOCUMENT_MAX, &body, error);
                if (r >= 0)
                        r = keys_parse_list(buffer_slice(&body), &step->text, error);
                if (r >= 0) {
                        step->text_length = strlen(step->text);
                        continue;
                }
                retry = retry && r == -ENOENT; /* the waits for several would outlast the boot unit */
                r = error_prefix(error, r, "line %u: SSH keys of the user %s", step->line, step->user);
                if (session->strict || r == -ENOMEM)
                        return r;
                r = string_list_add(&session->plan.problems, error->text);
                if (r < 0)
                        return r;
                boot_step_deinit(step);
                memmove(step, step + 1, (--session->plan.length - i) * sizeof(*step));
                i--;
        }
        return 0;
}

/* ---- the note of what happened ---- */

typedef struct Outcome {
        const char *text; /* "applied" and so on */
        const char *manager;
        ApplyCount count;
        const char *why;
        Buffer units; /* JSON of what became of the units */
        StringList problems;
} Outcome;

static int write_locked_state(BootSession *session, Outcome *outcome, Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        JsonWriter json = json_writer(&text);

        json_begin_object(&json);
        json_field_u64(&json, "version", 1);
        json_field_string(&json, "when", time_text_utc(time(NULL), "%FT%TZ").text);
        json_field_string(&json, "source", session->source ?: "");
        json_field_string(&json, "outcome", outcome->text);
        json_field_string(&json, "unitManager", outcome->manager);
        json_field_bool(&json, "besideCloudInit", session->rule == RULE_OWN_KEYS);
        json_field_u64(&json, "steps", session->plan.length);
        json_field_u64(&json, "done", outcome->count.done);
        json_field_u64(&json, "changed", outcome->count.changed);
        json_field_u64(&json, "remade", outcome->count.remade);
        json_field_string(&json, "error", outcome->why);
        json_field_strings(&json, "problems", &outcome->problems);
        json_key(&json, "units");
        (void)buffer_printf(&text, "[%s]", buffer_length(&outcome->units) ? buffer_string(&outcome->units) : "");
        json_end_object(&json);
        (void)buffer_append_byte(&text, '\n');
        if (buffer_failed(&text) < 0 || buffer_failed(&outcome->units) < 0)
                return -ENOMEM;
        if (buffer_length(&text) > BOOT_STATE_MAX)
                return error_set(error, -EMSGSIZE, "the saved result has more than %zu bytes", BOOT_STATE_MAX);
        return session->files.base.ops->write(&session->files.base, BOOT_STATE_PATH, buffer_slice(&text), 0644,
                                              (FileOwner){BOOT_FILE_KEEP, (gid_t)BOOT_FILE_KEEP}, error);
}

static int write_state(BootSession *session, Outcome *outcome, Error *error) {
        _cleanup_close_ int lock = -1;
        int r = root_files_lock(&session->files, BOOT_LOCK_PATH, &lock, error);

        return r < 0 ? r : write_locked_state(session, outcome, error);
}

static void unlock(int *lock) {
        if (*lock >= 0)
                (void)close(take_fd(*lock));
}

/* The reason counts more than that it could not be noted, so a failure to note it is not told. */
void boot_session_note_refusal(BootSession *session, const Error *why) {
        Outcome outcome = {.text = "refused", .manager = "", .why = why->text};

        (void)write_state(session, &outcome, NULL);
}

/* Under the lock, as another source may be writing to the same folder, and a folder has one name for files that are being written. */
int boot_session_note_search(BootSession *session, const char *text, Error *error) {
        _cleanup_free_ char *line = str_printf("%s\n", text);
        _cleanup_close_ int lock = -1;
        int r = line ? root_files_lock(&session->files, BOOT_LOCK_PATH, &lock, error) : -ENOMEM;

        if (r >= 0)
                r = session->files.base.ops->write(&session->files.base, BOOT_SEARCH_PATH, slice_from(line), 0644,
                                                   (FileOwner){BOOT_FILE_KEEP, (gid_t)BOOT_FILE_KEEP}, error);
        return min_of(r, 0);
}

/*
 * The lock is held. Another source may have noted something since this run read the file. A source counts as done also if some
 * steps have failed, so that a version that does not read the record of steps repeats nothing.
 */
static int note_instance(BootSession *session, bool over, Error *error) {
        _cleanup_instance_ Instance now = {0};
        int r = instance_load(&session->files, &now, error);

        if (r >= 0)
                r = instance_take_machine(&now, session->instance.machine);
        if (r >= 0)
                r = instance_take_id(&now, session->instance.id);
        if (r >= 0 && now.begun.length == INSTANCE_SOURCES_MAX && !string_list_contains(&now.begun, session->source_key))
                steps_file_remove(&session->files, now.begun.items[0]); /* it is forgotten now */
        if (r >= 0 && over)
                r = steps_file_note_end(&session->files, &session->steps, error);
        if (r >= 0)
                r = instance_note(&now.begun, session->source_key);
        if (r >= 0 && over)
                r = instance_note(&now.once, session->source_key);
        if (r >= 0 && over)
                r = instance_note(&now.done, session->source_key);
        return r < 0 ? r : instance_save(&session->files, &now, error);
}

/* ---- carrying out ---- */

/* Hands events on, and gathers what the note says of units. */
typedef struct Listener {
        const ApplyEvents *events;
        void *userdata;
        Buffer *units;
        StringList *problems;
        size_t problems_length; /* in bytes */
        int *lock;
        BootSession *recorded; /* its steps are recorded; NULL: they are not */
        BootSession *unnoted; /* its commands are not yet noted as done; NULL: they are, or none will run */
} Listener;

/* As many as the note has room for. */
static void note_problem(Listener *listener, const char *text) {
        listener->problems_length += strlen(text) + 4;
        if (listener->problems_length < PROBLEMS_NOTED_MAX)
                (void)string_list_add(listener->problems, text);
}

static void on_done(void *userdata, const Step *step, int r, const char *result) {
        Listener *listener = userdata;

        if (r < 0)
                note_problem(listener, result);
        if (listener->recorded)
                steps_file_note(&listener->recorded->files, &listener->recorded->steps, step, r);
        /* The late script may restart the machine before this run ends. A failure is reported by note_end(). */
        if (step->kind == STEP_LATER && listener->unnoted)
                (void)note_instance(take_ptr(listener->unnoted), true, NULL);
        listener->events->done(listener->userdata, step, r, result);
}

static void on_ready(void *userdata) {
        const Listener *listener = userdata;

        unlock(listener->lock); /* units are waited for now, and may themselves wait for another run */
        if (listener->events->ready)
                listener->events->ready(listener->userdata);
}

static void note_unit(Buffer *units, const Step *step, int r, const char *result) {
        JsonWriter json = json_writer(units);

        if (buffer_length(units) > 0)
                (void)buffer_append_byte(units, ',');
        json_begin_object(&json);
        json_field_string(&json, "unit", step->unit);
        json_field_string(&json, "action", step->action);
        json_field_string(&json, "result", r == UNIT_COMMAND_PENDING && !*result ? "goes on" : result);
        json_end_object(&json);
}

static void on_ended(void *userdata, const Step *step, int r, const char *result) {
        const Listener *listener = userdata;

        if (buffer_length(listener->units) < UNITS_NOTED_MAX)
                note_unit(listener->units, step, r, result);
        if (listener->events->ended)
                listener->events->ended(listener->userdata, step, r, result);
}

static int carry_out(BootSession *session, UnitManager *manager, Listener *listener, ApplyCount *count, Error *error) {
        static const ApplyEvents events = {.done = on_done, .ready = on_ready, .ended = on_ended};
        const BootMachine machine = {
                .files = &session->files.base, .accounts = &session->accounts.base, .units = manager};

        return boot_apply(&session->plan, &machine, BOOT_UNITS_WAIT, &events, listener, count, error);
}

/* What a run that is cut off leaves behind; and a disk that takes no more is found before the first change. The lock is held. */
static int note_beginning(BootSession *session, const UnitManager *manager, Error *error) {
        Outcome outcome = {.text = "unfinished", .manager = manager->ops->name, .why = ""};

        return write_locked_state(session, &outcome, error);
}

static int note_end(BootSession *session, Error *error) {
        _cleanup_close_ int lock = -1;
        int r = root_files_lock(&session->files, BOOT_LOCK_PATH, &lock, error);

        return r < 0 ? r : note_instance(session, true, error);
}

int boot_session_apply(BootSession *session, const ApplyEvents *events, void *userdata, ApplyCount *count,
                       Error *error) {
        _cleanup_unit_manager_ UnitManager *manager = NULL;
        _cleanup_close_ int lock = -1;
        Outcome outcome = {.text = "applied", .manager = "", .why = ""};
        Listener listener = {
                .events = events, .userdata = userdata, .units = &outcome.units, .problems = &outcome.problems, .lock = &lock};
        int r = unit_manager_choose(&session->files, &manager, error);

        *count = (ApplyCount){0};
        if (r >= 0)
                r = root_files_lock(&session->files, BOOT_LOCK_PATH, &lock, error);
        if (r >= 0)
                r = note_beginning(session, manager, error);
        /* Below another root nobody runs a command: that machine does everything when it boots. */
        if (r >= 0 && !str_equals(manager->ops->name, "none")) {
                listener.recorded = listener.unnoted = session;
                r = steps_file_begin(&session->files, &session->steps, &session->plan.record, error);
        }
        if (r >= 0)
                r = note_instance(session, false, error);
        if (r < 0) {
                unlock(&lock);
                boot_session_note_refusal(session, error);
                return error_prefix(error, r, "nothing was changed");
        }
        for (size_t i = 0; i < session->plan.problems.length; i++)
                note_problem(&listener, session->plan.problems.items[i]);
        r = carry_out(session, manager, &listener, &outcome.count, error);
        outcome.count.failed += session->plan.problems.length;
        outcome.manager = manager->ops->name;
        *count = outcome.count;
        unlock(&lock);
        if (r >= 0 && listener.recorded)
                r = note_end(session, error);
        if (r < 0 || outcome.count.failed > 0) {
                outcome.text = "failed";
                outcome.why = r < 0 ? error->text : outcome.problems.length ? outcome.problems.items[0] : "";
        }
        if (r < 0)
                (void)write_state(session, &outcome, NULL);
        else
                r = write_state(session, &outcome, error);
        buffer_deinit(&outcome.units);
        string_list_deinit(&outcome.problems);
        return r;
}

int boot_session_start_network(BootSession *session, const ApplyEvents *events, Error *error) {
        const BootFacts facts = metadata_facts(session);
        _cleanup_boot_plan_ BootPlan plan = {0};
        _cleanup_unit_manager_ UnitManager *manager = NULL;
        _cleanup_close_ int lock = -1;
        BootMachine machine = {.files = &session->files.base, .accounts = &session->accounts.base};
        int r;

        if (!session->files.is_machine || session->strict || session->as_coreos ||
            !(parts_use_network_early(buffer_text(&session->user_data)) ||
              parts_use_network_early(buffer_text(&session->metadata.vendor_data))))
                return 0;
        r = boot_plan_keys(&facts, false, &plan);
        if (r < 0 || plan.length == 0)
                return r;
        r = unit_manager_choose(&session->files, &manager, error);
        if (r < 0)
                return r;
        machine.units = manager;
        r = root_files_lock(&session->files, BOOT_LOCK_PATH, &lock, error);
        return r < 0 ? r : boot_apply(&plan, &machine, BOOT_UNITS_WAIT, events, NULL, NULL, error);
}

int boot_session_look(BootSession *session, const ApplyEvents *events, void *userdata, ApplyCount *count, Error *error) {
        _cleanup_unit_manager_ UnitManager *manager = NULL;
        BootMachine machine = {.files = &session->files.base, .accounts = &session->accounts.base, .looking = true};
        int r;

        *count = (ApplyCount){0};
        session->files.dry = true;
        r = unit_manager_choose(&session->files, &manager, error);
        machine.units = manager;
        if (r >= 0)
                r = boot_apply(&session->plan, &machine, 0, events, userdata, count, error);
        count->failed += session->plan.problems.length;
        session->files.dry = false;
        return r;
}
