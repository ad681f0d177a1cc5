/*
 * Orders one certificate, in a folder that lasts only as long. dehydrated does that by HTTP, and lego.c by DNS.
 * dehydrated's files for challenges are not used: every HAProxy can answer by itself.
 */
#include <errno.h>

#include "base/encode.h"
#include "base/json.h"
#include "base/secret.h"
#include "base/text.h"
#include "fleet/entrance/certificates.h"
#include "fleet/entrance/lego.h"
#include "fleet/entrance/rules/acme-failure.h"
#include "fleet/entrance/task.h"
#include "os/file.h"
#include "os/run-program.h"

#define FOLDER ENTRANCE_ORDER_FOLDER

enum { RUN_SECONDS = 180, NONCE_ATTEMPTS = 8 };

/* dehydrated reads the file as a shell script. */
static int write_settings(const json_t *acme, Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        const char *root = json_text(acme, "root");

        (void)buffer_printf(&text,
                            "BASEDIR=" FOLDER "\nWELLKNOWN=" FOLDER "\nCURL_OPTS='--globoff --max-time 30%s'\nCA=",
                            *root ? " --cacert " FOLDER "/root.pem" : "");
        (void)shell_quote(slice_from(json_text(acme, "server")), &text);
        (void)buffer_append_string(&text, "\nCONTACT_EMAIL=");
        (void)shell_quote(slice_from(json_text(acme, "email")), &text);
        /* Version 0.7.2 would go on sending requests after one for a nonce was refused. */
        (void)buffer_append_string(
                &text,
                "\nHOOK=end_if_refused\n"
                "end_if_refused() { case \"$1:${2:-}\" in request_failure:429|request_failure:503) kill 0;; esac; }\n");
        return buffer_failed(&text) ?: file_replace(FOLDER "/config", 0600, buffer_slice(&text), false, error);
}

/* Of fleet's variables, only those that name a proxy are passed on. */
static int make_environment(StringList *to) {
        for (char **variable = environ; *variable; variable++)
                if ((strncasecmp(*variable, "https_proxy=", strlen("https_proxy=")) == 0 ||
                     strncasecmp(*variable, "no_proxy=", strlen("no_proxy=")) == 0) &&
                    string_list_add(to, *variable) < 0)
                        return -ENOMEM;
        return string_list_add(to, "PATH=/usr/sbin:/usr/bin:/sbin:/bin") ?: string_list_add(to, "TMPDIR=" FOLDER)
                       ?: string_list_add(to, "LC_ALL=C");
}

/* `output` gets its standard output, and `log` its errors. */
static int run_dehydrated(const StringList *environment, const char *verb, const char *argument, Buffer *output,
                          Buffer *log, Error *error) {
        const RunProgram program = {.argv = (const char *const[]){"/bin/sh", "-c", "exec \"$0\" \"$@\" 2>log",
                                                                  "dehydrated", "--config", "./config", "--privkey",
                                                                  "account.pem", "--no-lock", verb, argument, NULL},
                                    .environment = (const char *const *)environment->items,
                                    .directory = FOLDER,
                                    .out = -1,
                                    .new_session = true, /* its hook ends its whole process group */
                                    .seconds = RUN_SECONDS};

        for (unsigned attempt = 1;; attempt++) {
                int r;

                buffer_clear(output);
                buffer_clear(log);
                r = run_program_with(&program, output, error);
                if (r == -ETIMEDOUT)
                        return error_set(error, r, "the ACME server has not finished within %d seconds", RUN_SECONDS);
                if (r != -EIO)
                        return r;
                (void)file_read(FOLDER "/log", FILE_SMALL_MAX, log, NULL);
                if (attempt == NONCE_ATTEMPTS || !acme_failure_is_passing(text_of(log)) ||
                    acme_find_wait(text_of(log), time(NULL)).seconds > 0)
                        return r;
        }
}

static int explain(const json_t *input, const char *log, Error *error) {
        _cleanup_string_list_ StringList addresses = {0};
        _cleanup_buffer_ Buffer reason = BUFFER_INIT;
        const json_t *address;
        size_t i;

        json_array_foreach (json_object_get(input, "addresses"), i, address)
                (void)string_list_add(&addresses, json_as_text(address));
        acme_explain_failure(log, &addresses, &reason);
        return error_set(error, -EREMOTEIO, "%s", text_of(&reason));
}

static int order_by_http(const json_t *input, const StringList *environment, Buffer *chain, Buffer *log, Error *error) {
        int r;

        if (!run_program_is_there("dehydrated"))
                return error_set(error, -ENOENT, "dehydrated is not installed on the voter that orders certificates");
        r = write_settings(json_object_get(input, "acme"), error)
                    ?: file_replace(FOLDER "/account.pem", 0600, slice_from(json_text(input, "account")), false, error);
        if (r < 0)
                return r;
        /* For a key that it knows, the server only names the account. */
        r = run_dehydrated(environment, "--register", "--accept-terms", chain, log, error)
                    ?: run_dehydrated(environment, "--signcsr", FOLDER "/request.pem", chain, log, error);
        return r == -EIO ? explain(input, text_of(log), error) : r;
}

static int order(const json_t *input, Buffer *log, json_t **ret, Error *error) {
        _cleanup_secret_ Buffer key = BUFFER_INIT, request = BUFFER_INIT, chain = BUFFER_INIT;
        _cleanup_string_list_ StringList environment = {0};
        const Slice root = slice_from(json_text(json_object_get(input, "acme"), "root"));
        const json_t *names = json_object_get(input, "names");
        int r = make_environment(&environment) ?: file_remove_tree(FOLDER, error) ?: file_make_folder(FOLDER, 0700, error)
                    ?: file_replace(FOLDER "/root.pem", 0600, root, false, error)
                    ?: certificate_make_request(names, &key, &request, error)
                    ?: file_replace(FOLDER "/request.pem", 0600, buffer_slice(&request), false, error);

        if (r < 0)
                return r;
        r = (json_object_get(input, "dns") ? lego_order : order_by_http)(input, &environment, &chain, log, error);
        if (r < 0)
                return r;
        r = certificate_import(buffer_text(&chain), buffer_text(&key), time(NULL), ret, NULL, error);
        if (r < 0)
                return error_prefix(error, r, "the CA's answer cannot be used");
        /* Otherwise the same order would be due again at once. */
        for (size_t i = 0; json_object_get(input, "dns") && i < json_array_size(names); i++)
                if (!json_has_text(json_object_get(*ret, "names"), json_item(names, i)))
                        return error_set(error, -EBADMSG, "the CA's certificate lacks the name %s",
                                         json_item(names, i));
        return 0;
}

int entrance_task_acme(const json_t *input, json_t *result, Error *error) {
        _cleanup_secret_ Buffer log = BUFFER_INIT;
        json_auto_t *certificate = NULL;
        const int r = order(input, &log, &certificate, error);
        const AcmeWait wait = acme_find_wait(text_of(&log), time(NULL));

        (void)file_remove_tree(FOLDER, NULL);
        if (r >= 0)
                return json_object_set(result, "certificate", certificate) < 0 ? -ENOMEM : 0;
        return json_object_update_new(
                       result, json_pack("{sI,sb}", "wait", (json_int_t)wait.seconds, "all", wait.is_for_all)) < 0
                       ? -ENOMEM
                       : r;
}
