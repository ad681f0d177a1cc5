#include "host/boot/boot.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <systemd/sd-daemon.h>

#include "base/log.h"
#include "base/version.h"
#include "host/boot/session.h"
#include "host/boot/settings.h"
#include "host/boot/sources/find.h"
#include "os/user-file.h"

/* As coreos-cloudinit's. */
enum { EXIT_OK = 0, EXIT_FAILED = 1, EXIT_USAGE = 2 };

/* ---- a run ---- */

static const char *step_text(const Step *step, Buffer *text) {
        (void)boot_plan_format_step(step, text);
        return buffer_string(text) ?: "";
}

static void on_step(void *userdata, const Step *step, int r, const char *result) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        const char *line = step_text(step, &text);

        (void)userdata;
        if (r < 0)
                log_error("%s", result);
        else if (r == BOOT_SAME || r == BOOT_NOT_MASKED)
                log_debug("%s: %s", line, r == BOOT_SAME ? "already done" : "not masked");
        else if (r == UNIT_COMMAND_FAILED)
                log_warning("%s: %s", line, result);
        else
                log_info("%s%s%s", line, *result ? ": " : "", result);
}

/* What is to come after this may come: the rest is waiting and telling. The barrier, because a word that comes after the
 * program's end counts for nothing. */
static void say_ready(void) {
        if (sd_notify(0, "READY=1") > 0)
                (void)sd_notify_barrier(0, 5 * USEC_PER_SEC);
}

static void on_ready(void *userdata) {
        (void)userdata;
        say_ready();
}

static void on_ended(void *userdata, const Step *step, int r, const char *result) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        const char *line = step_text(step, &text);

        (void)userdata;
        if (r == UNIT_COMMAND_PENDING && *result)
                log_warning("%s: result unknown: %s", line, result);
        else if (r == UNIT_COMMAND_PENDING)
                log_warning("%s: still in progress after %d seconds", line, (int)(BOOT_UNITS_WAIT / USEC_PER_SEC));
        else if (r == UNIT_COMMAND_FAILED)
                log_warning("%s: %s", line, result);
        else
                log_info("%s: %s", line, result);
}

static const ApplyEvents apply_events = {.done = on_step, .ready = on_ready, .ended = on_ended};

/* Checking speaks as coreos-cloudinit does, which programs may read; a log is for people. */
static int print_report(const BootSession *session, const BootSettings *settings, size_t *ret_lines) {
        ReportWho voice = settings->validate || settings->every_boot ? REPORT_THEIRS : REPORT_OURS;
        _cleanup_report_ Report report = {0};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        int r = boot_session_report(session, &report);

        if (r >= 0)
                r = report_format(&report, voice, &text, ret_lines);
        if (r >= 0)
                (void)fputs(buffer_string(&text) ?: "", stderr);
        return r;
}

static const char *error_text(const Error *error) {
        return error->text[0] ? error->text : "out of memory";
}

static int refuse(BootSession *session, const BootSettings *settings, const Error *why) {
        log_error("the user-data was rejected and nothing was changed: %s", error_text(why));
        boot_session_note_refusal(session, why);
        return settings->ignore_failure ? EXIT_OK : EXIT_FAILED;
}

static int carry_out(BootSession *session) {
        ApplyCount count;
        Error error = ERROR_NONE;

        for (size_t i = 0; i < session->plan.warnings.length; i++)
                log_warning("%s", session->plan.warnings.items[i]);
        for (size_t i = 0; i < session->plan.problems.length; i++)
                log_error("%s", session->plan.problems.items[i]);
        if (boot_session_apply(session, &apply_events, NULL, &count, &error) < 0) {
                log_error("%s", error_text(&error));
                return EXIT_FAILED;
        }
        if (count.changed == 0)
                log_info("nothing to change: the machine already matches");
        else
                log_info("applied %zu changes", count.changed);
        if (count.remade > 0)
                log_info("created %zu files under /run", count.remade);
        if (count.failed == 0)
                return EXIT_OK;
        log_error("%zu %s could not be applied, see above; everything else was", count.failed,
                  count.failed == 1 ? "thing" : "things");
        return EXIT_FAILED;
}

/* Without them nobody could log in to a new machine to read why its user-data was refused. Later the user-data's own keys are in the
 * same file, and have to stay. The network is needed at every boot. */
static void apply_cloud_keys(BootSession *session) {
        bool keys;

        if (session->rule == RULE_OWN_KEYS || session->strict || session->copied || !session->source_key)
                return;
        keys = session->metadata.keys.length + session->metadata.owned_keys.length > 0 &&
               !string_list_contains(&session->instance.begun, session->source_key);
        if (boot_session_plan_keys(session, keys) < 0 || session->plan.length == 0)
                return;
        if (keys)
                log_info("the user-data cannot be applied; authorizing only the SSH keys that were chosen in the cloud");
        (void)carry_out(session);
}

static int apply(BootSession *session, const BootSettings *settings, Fetch *fetch) {
        Error error = ERROR_NONE;

        if ((settings->strict && boot_session_check_strict(session, fetch, &error) < 0) ||
            boot_session_plan(session, settings->workspace, &error) < 0 ||
            boot_session_fetch_keys(session, fetch, true, &error) < 0) {
                apply_cloud_keys(session);
                return refuse(session, settings, &error);
        }
        if (session->plan.kind == USER_DATA_IGNITION) {
                printf("Detected an Ignition config. Exiting...\n");
                return EXIT_OK;
        }
        return carry_out(session);
}

static int validate_strictly(BootSession *session, const BootSettings *settings, Fetch *fetch) {
        Error error = ERROR_NONE;

        if (!settings->strict || (boot_session_check_strict(session, fetch, &error) >= 0 &&
                                  boot_session_plan(session, settings->workspace, &error) >= 0))
                return EXIT_OK;
        log_error("%s", error_text(&error));
        return EXIT_FAILED;
}

/* Files of CoreOS, and what an administrator has put in the place for it, count at each boot. */
static BootRule rule_for(const BootSession *session, const BootSettings *settings) {
        return settings->every_boot || str_equals(session->source, BOOT_USER_DATA) ? RULE_EVERY_BOOT : RULE_BY_CONTENT;
}

/* A check holds up no boot, so it waits for named pipes, too. */
static int await_pipes(DatasourceList *sources, Error *error) {
        for (size_t i = 0; i < sources->length; i++) {
                const int r = user_file_settle(&sources->items[i].location, CONFIG_TEXT_MAX, error);

                if (r < 0)
                        return r;
        }
        return 0;
}

static int run_from(BootSession *session, const BootSettings *settings, const Datasource *source, Fetch *fetch) {
        Error error = ERROR_NONE;
        size_t lines = 0;

        log_info("Fetching user-data from datasource of type \"%s\"", source->kind->name);
        if (boot_session_fetch(session, source, fetch, &error) < 0) {
                if (!settings->validate)
                        return refuse(session, settings, &error);
                log_error("%s", error_text(&error));
                return EXIT_FAILED;
        }
        if (print_report(session, settings, &lines) < 0) {
                log_error("out of memory");
                return EXIT_FAILED;
        }
        if (settings->validate)
                return lines > 0 ? EXIT_FAILED : validate_strictly(session, settings, fetch);
        if (source->kind->metadata)
                log_info("Fetching meta-data from datasource of type \"%s\"", source->kind->name);
        if (boot_session_fetch_metadata(session, source, fetch, &error) < 0) {
                log_error("nothing was changed: the meta-data: %s", error_text(&error));
                boot_session_note_refusal(session, &error);
                return EXIT_FAILED;
        }
        session->rule = rule_for(session, settings);
        session->as_coreos = settings->every_boot;
        session->by_text = source->kind == &datasource_file && session->rule == RULE_BY_CONTENT && !settings->find;
        if (session->rule == RULE_BY_CONTENT && !session->by_text && boot_session_heed_cloud_init(session, &error) < 0) {
                log_error("%s", error_text(&error));
                return EXIT_FAILED;
        }
        if (boot_session_start_network(session, &(ApplyEvents){.done = on_step, .ended = on_ended}, &error) < 0)
                log_warning("cannot set up the network first: %s", error_text(&error));
        if (boot_session_include(session, fetch, &error) < 0)
                return refuse(session, settings, &error);
        if (session->rule == RULE_OWN_KEYS)
                log_info("cloud-init has applied this user-data: only its keys coreos and faering are left to do");
        return apply(session, settings, fetch);
}

/* Also after a refused user-data: the machine runs, and its owner can log in to read why. */
static void report_ready(const BootSession *session, const Datasource *source, Fetch *fetch) {
        Error error = ERROR_NONE;
        int r;

        if (!source->kind->report_ready || boot_session_follows_cloud_init(session))
                return;
        r = source->kind->report_ready(source, fetch, session->root, &error);
        if (r < 0)
                log_warning("%s", error_text(&error));
        else if (r > 0)
                log_info("reported to the cloud that the machine is ready");
}

/* `known` (may be NULL) is what is known of the machine before its source is asked. */
static int run(const BootSettings *settings, Metadata *known) {
        _cleanup_boot_session_ BootSession session = {.files.fd = -1};
        _cleanup_curl_fetch_ CurlFetch *fetch = NULL;
        const Datasource *source;
        Error error = ERROR_NONE;
        int code;

        session.key_name = settings->ssh_key_name;
        session.network = settings->network;
        session.strict = settings->strict;
        session.rule = RULE_BY_CONTENT;
        if (curl_fetch_new(&fetch, &error) < 0 || boot_session_open(settings->root, &session, &error) < 0 ||
            datasource_choose(&settings->sources, DATASOURCE_WAIT_SECONDS * USEC_PER_SEC, &source, &error) < 0) {
                log_error("%s", error_text(&error));
                return EXIT_FAILED;
        }
        if (known) {
                session.metadata = *known;
                *known = (Metadata){0};
        }
        code = run_from(&session, settings, source, curl_fetch_base(fetch));
        if (!settings->validate)
                report_ready(&session, source, curl_fetch_base(fetch));
        return code;
}

/* cloud-init knows more sources than we do, and leaves the user-data that it found in a file. */
static int find_source(BootSettings *settings, const BootSession *session, Metadata *known, Buffer *why, Error *error) {
        _cleanup_free_ char *path = str_printf("%s" CLOUD_INIT_USER_DATA, str_equals(session->root, "/") ? "" : session->root);
        int r = path ? find_datasource(settings->find_facts, settings->find_url, &settings->sources, known, why, error) : -ENOMEM;

        if (r != 0 || settings->sources.length > 0 || !boot_session_follows_cloud_init(session) || access(path, F_OK) < 0)
                return r;
        (void)buffer_append_string(why, "; cloud-init has found a user-data");
        return datasource_list_add(&settings->sources, &datasource_file, path);
}

/* A machine that is in no cloud has nothing to do here, and asks nobody. */
static int run_found(BootSettings *settings) {
        _cleanup_boot_session_ BootSession session = {.files.fd = -1};
        _cleanup_metadata_ Metadata known = {0};
        _cleanup_buffer_ Buffer why = BUFFER_INIT;
        Error error = ERROR_NONE;
        int code = EXIT_OK;

        if (boot_session_open(settings->root, &session, &error) < 0 || find_source(settings, &session, &known, &why, &error) < 0 ||
            boot_session_note_search(&session, buffer_string(&why) ?: "", &error) < 0) {
                log_error("%s", error_text(&error));
                return EXIT_FAILED;
        }
        log_info("%s", buffer_string(&why) ?: "");
        if (settings->sources.length > 0)
                code = run(settings, &known);
        if (code == EXIT_OK)
                say_ready();
        return code;
}

/* Before the store and sshd start, so nothing is asked over the network. */
static int run_identity(const BootSettings *settings) {
        _cleanup_boot_session_ BootSession session = {.files.fd = -1};
        _cleanup_free_ char *uuid = find_machine_uuid(settings->find_facts);
        Error error = ERROR_NONE;

        if (!uuid || boot_session_open(settings->root, &session, &error) < 0 ||
            boot_session_plan_identity(&session, uuid, &error) < 0) {
                log_error("%s", error_text(&error));
                return EXIT_FAILED;
        }
        return session.plan.length > 0 ? carry_out(&session) : EXIT_OK;
}

int boot_main(const char *program, int argc, char **argv) {
        _cleanup_boot_settings_ BootSettings settings = {0};
        _cleanup_buffer_ Buffer help = BUFFER_INIT;
        Error error = ERROR_NONE;
        int code;

        log_init(program, LOG_LEVEL_INFO);
        (void)signal(SIGPIPE, SIG_IGN);
        if (boot_settings_parse(&settings, program, argc, argv, &help, &error) < 0) {
                log_error("%s", error_text(&error));
                return EXIT_USAGE;
        }
        if (settings.help) {
                (void)fwrite(buffer_data(&help), 1, buffer_length(&help), stdout);
                return EXIT_OK;
        }
        if (settings.version) {
                printf("%s %s\n", program, FAERING_VERSION);
                return EXIT_OK;
        }
        if (settings.identity)
                return run_identity(&settings);
        if (settings.find)
                return run_found(&settings);
        if (settings.sources.length == 0) {
                log_error("no datasource: give -from-file FILE, or another of the -from flags that -help shows");
                return EXIT_USAGE;
        }
        if (settings.validate && await_pipes(&settings.sources, &error) < 0) {
                log_error("%s", error_text(&error));
                return EXIT_FAILED;
        }
        code = run(&settings, NULL);
        if (code == EXIT_OK)
                say_ready();
        return code;
}
