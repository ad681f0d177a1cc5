/* The installer has the accounts and units of the system that it installs, so the plan is made for its own root. */
#include "cli/host/install-config.h"

#include <errno.h>

#include "base/utf16.h"
#include "cli/boot/boot.h"
#include "host/installer/keys.h"
#include "os/user-file.h"

#define OEM_CONFIG "/usr/share/oem/cloud-config.yml"
#define NO_LOGIN "nobody can log in" /* begins the warning of plan_login_check() */
#define SOME_ADDRESS "192.0.2.1"     /* no machine has it (RFC 5737) */

int install_config_read(const char *source, Buffer *to, Error *error) {
        _cleanup_buffer_ Buffer bytes = BUFFER_INIT;
        _cleanup_curl_fetch_ CurlFetch *fetch = NULL;
        int r = curl_fetch_new(&fetch, error);

        if (r < 0)
                return r;
        if (!strstr(source, "://"))
                r = user_file_read(source, CONFIG_TEXT_MAX, &bytes, error);
        else if (isatty(STDIN_FILENO))
                r = fetch_once(curl_fetch_base(fetch), source, NULL, CONFIG_TEXT_MAX, &bytes, error);
        else /* nobody is there to try again when the network is up */
                r = fetch_retry(curl_fetch_base(fetch), source, NULL, CONFIG_TEXT_MAX, &bytes, error);
        if (r < 0)
                return r;
        if (gzip_is(buffer_text(&bytes)))
                return gzip_decode(buffer_text(&bytes), CONFIG_TEXT_MAX, to, error);
        return utf16_decode_file(buffer_text(&bytes), to, error);
}

static int plan_first_boot(Slice user_data, BootSession *session, Error *error) {
        _cleanup_curl_fetch_ CurlFetch *fetch = NULL;
        int r = boot_session_open("/", session, error);

        if (r < 0)
                return r;
        session->rule = RULE_EVERY_BOOT;
        /* Keys and passwords that were set in the installer do not reach the disk. */
        for (size_t i = 0; i < session->logins.length; i++)
                session->logins.items[i].has_key = session->logins.items[i].has_password = false;
        /* The host image finds this address at each boot, and no other. */
        addresses_deinit(&session->addresses);
        session->addresses = (Addresses){0};
        if (addresses_set(&session->addresses, ADDRESS_PRIVATE_IPV4, slice_from(SOME_ADDRESS), error) < 0 ||
            buffer_append(&session->user_data, user_data.data, user_data.length) < 0)
                return -ENOMEM;
        r = curl_fetch_new(&fetch, error);
        if (r < 0)
                return r;
        r = boot_session_include(session, curl_fetch_base(fetch), error);
        return r < 0 ? r : boot_session_plan(session, BOOT_WORKSPACE, error);
}

/* Removes the warning that nobody can log in, and returns whether the plan had it. */
static bool take_login_warning(BootPlan *plan) {
        StringList *warnings = &plan->warnings;

        for (size_t i = 0; i < warnings->length; i++)
                if (str_starts_with(warnings->items[i], NO_LOGIN)) {
                        free(warnings->items[i]);
                        memmove(warnings->items + i, warnings->items + i + 1, (warnings->length - i) * sizeof(char *));
                        warnings->length--;
                        return true;
                }
        return false;
}

static bool image_gives_login(void) {
        _cleanup_boot_session_ BootSession session = {.files.fd = -1};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        Error error = ERROR_NONE;

        return install_config_read(OEM_CONFIG, &text, &error) >= 0 &&
               plan_first_boot(buffer_text(&text), &session, &error) >= 0 && !take_login_warning(&session.plan);
}

static bool has_mistakes(const BootPlan *plan, const Report *report) {
        for (size_t i = 0; i < report->length; i++)
                if (report->entries[i].level == REPORT_ERROR && report->entries[i].who != REPORT_THEIRS)
                        return true;
        return plan->problems.length > 0;
}

/* A plan takes every key for good. One that was cut short when it was copied would lock its owner out. */
static int check_keys(const char *program, const BootPlan *plan, Error *error) {
        size_t count = 0, damaged = 0;

        for (size_t i = 0; i < plan->length; i++) {
                const Step *step = &plan->steps[i];
                Slice rest = {step->text, step->text_length}, line;

                for (size_t number = 1; step->kind == STEP_KEYS && rest.data && slice_split(&rest, '\n', &line);
                     number++) {
                        _cleanup_buffer_ Buffer description = BUFFER_INIT;
                        int r;

                        if (line.length == 0 || line.data[0] == '#')
                                continue;
                        count++;
                        r = public_key_describe(line, &description, error);
                        if (r >= 0)
                                continue;
                        if (r != -EIO)
                                return r;
                        damaged++;
                        cli_complain(program,
                                     "warning: SSH key %zu of the user %s is damaged, or of a type that sshd does not "
                                     "accept",
                                     number, step->user);
                }
        }
        if (damaged > 0 && damaged == count)
                return error_set(error, -EINVAL,
                                 "no SSH key of the cloud-config works; copy the whole line of your .pub file");
        return 0;
}

int install_config_check(const char *program, Slice user_data, bool has_cloud_drive, Error *error) {
        _cleanup_boot_session_ BootSession session = {.files.fd = -1};
        _cleanup_report_ Report report = {0};
        bool locks_out;
        int r = plan_first_boot(user_data, &session, error);

        if (r < 0)
                return error_prefix(error, r, "the cloud-config cannot be used");
        if (session.plan.kind == USER_DATA_IGNITION)
                return error_set(error, -EINVAL, "Faering does not apply Ignition configs; give a cloud-config");
        locks_out = take_login_warning(&session.plan);
        if (boot_print_findings(&(BootGroup){program}, &session) < 0 || boot_session_report(&session, &report) < 0)
                return -ENOMEM;
        if (has_mistakes(&session.plan, &report))
                return error_set(error, -EINVAL, "the cloud-config has the mistakes above; correct them");
        if (locks_out && !has_cloud_drive && !image_gives_login())
                return error_set(error, -EINVAL,
                                 "nobody could log in to this machine; add your key to the cloud-config, under "
                                 "ssh_authorized_keys");
        for (size_t i = 0; i < session.plan.length && has_cloud_drive; i++)
                if (session.plan.steps[i].kind == STEP_HOSTNAME)
                        cli_complain(program,
                                     "warning: line %u: if the cloud-init drive has another host name, the "
                                     "machine's name changes between boots; set it in one place",
                                     session.plan.steps[i].line);
        return check_keys(program, &session.plan, error);
}
