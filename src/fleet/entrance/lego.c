/* Runs lego's image. lego gets our account's key and our request, so it keeps nothing, and never sees a site's key. */
#include "fleet/entrance/lego.h"

#include <errno.h>
#include <signal.h>

#include "base/json.h"
#include "base/secret.h"
#include "base/text.h"
#include "fleet/entrance/certificates.h"
#include "fleet/entrance/rules/acme-failure.h"
#include "fleet/entrance/rules/domain.h"
#include "os/file.h"
#include "os/run-program.h"

#define FOLDER ENTRANCE_ORDER_FOLDER
#define CONTAINER "faering-entrance-lego"

enum { RUN_MINUTES = 45 }; /* some providers need a quarter of an hour for each of the two records */

/* lego looks for it below the server's host and port, and the contact or else a placeholder. */
static int write_account(const json_t *order, Error *error) {
        const json_t *acme = json_object_get(order, "acme");
        const char *user = *json_text(acme, "email") ? json_text(acme, "email") : "noemail@example.com";
        const char *slashes = strstr(json_text(acme, "server"), "//"), *host = slashes ? slashes + strlen("//") : "";
        _cleanup_free_ char *folder = str_printf(FOLDER "/accounts/%.*s/%s/keys", (int)strcspn(host, "/"), host, user),
                            *path = NULL;
        _cleanup_secret_ Buffer key = BUFFER_INIT;

        for (char *colon = folder; colon && (colon = strchr(colon, ':'));)
                *colon = '_';
        path = folder ? str_printf("%s/%s.key", folder, user) : NULL;
        if (!path)
                return -ENOMEM;
        return certificate_write_account(json_text(order, "account"), &key, error) ?: file_make_folder(folder, 0700, error)
                       ?: file_replace(path, 0600, buffer_slice(&key), false, error);
}

/* They go through standard input, so no command line has them. */
static int write_variables(const json_t *order, const StringList *environment, Buffer *to) {
        const json_t *value;
        const char *name;

        for (size_t i = 0; i < environment->length; i++)
                if (strcasestr(environment->items[i], "_proxy="))
                        (void)buffer_printf(to, "%s\n", environment->items[i]);
        json_object_foreach (json_object_get(json_object_get(order, "dns"), "variables"), name, value)
                (void)buffer_printf(to, "%s=%s\n", name, json_as_text(value));
        if (*json_text(json_object_get(order, "acme"), "root"))
                (void)buffer_append_string(to, "LEGO_CA_CERTIFICATES=/order/root.pem\n");
        (void)buffer_append_string(to, "LEGO_DEBUG_ACME_HTTP_CLIENT=1\n");
        return buffer_failed(to);
}

static int list_arguments(const char *faering, const json_t *order, StringList *to) {
        static const char script[] =
                "image=$1; shift; exec \"$0\" --context=default containers run --rm --name=" CONTAINER
                " --network=host "
                "--log-driver=none --cap-drop=ALL --env-file=/dev/stdin --volume=" FOLDER ":/order \"$image\" "
                "--accept-tos --path=/order --csr=/order/request.pem --filename=chain \"$@\" run 2>log";
        const json_t *acme = json_object_get(order, "acme"), *dns = json_object_get(order, "dns");
        const json_t *resolvers = json_object_get(dns, "resolvers");

        if (string_list_add(to, "/bin/sh") < 0 || string_list_add(to, "-c") < 0 || string_list_add(to, script) < 0 ||
            string_list_add(to, faering) < 0 ||
            string_list_add(to, *json_text(dns, "image") ? json_text(dns, "image") : ENTRANCE_LEGO_IMAGE) < 0 ||
            string_list_take(to, str_printf("--server=%s", json_text(acme, "server"))) < 0 ||
            string_list_take(to, str_printf("--email=%s", json_text(acme, "email"))) < 0 ||
            string_list_take(to, str_printf("--dns=%s", json_text(dns, "provider"))) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < json_array_size(resolvers); i++)
                if (string_list_take(to, str_printf("--dns.resolvers=%s", json_item(resolvers, i))) < 0)
                        return -ENOMEM;
        return 0;
}

/* It outlives a client that was killed. If it cannot be removed, the next run says that its name is taken. */
static void remove_container(const char *faering) {
        (void)run_program(
                (const char *const[]){faering, "--context=default", "containers", "rm", "--force", CONTAINER, NULL},
                slice_from(""), NULL);
}

static void end_if_asleep(void *faering) {
        _cleanup_secret_ Buffer log = BUFFER_INIT;

        if (file_read(FOLDER "/log", FILE_SMALL_MAX, &log, NULL) >= 0 && acme_find_long_sleep(text_of(&log)) > 0)
                remove_container(faering);
}

int lego_order(const json_t *order, const StringList *environment, Buffer *chain, Buffer *log, Error *error) {
        static const char *const places[] = {"faering", "../bin/faering", "../cli/faering"};
        _cleanup_secret_ Buffer variables = BUFFER_INIT, reason = BUFFER_INIT, ignored = BUFFER_INIT;
        _cleanup_string_list_ StringList argv = {0};
        _cleanup_free_ char *faering = file_beside_program(places, ARRAY_SIZE(places));
        int r;

        if (!faering)
                return error_set(error, -ENOENT, "the program faering is missing; install Faering again");
        r = write_account(order, error) ?: write_variables(order, environment, &variables) ?: list_arguments(faering, order, &argv);
        if (r < 0)
                return r;
        remove_container(faering);
        r = run_program_with(&(RunProgram){.argv = (const char *const *)argv.items,
                                           .environment = (const char *const *)environment->items,
                                           .directory = FOLDER,
                                           .input = buffer_slice(&variables),
                                           .out = -1,
                                           .seconds = RUN_MINUTES * 60,
                                           .stop_signal = SIGINT, /* "containers run" passes it on */
                                           .tick = end_if_asleep,
                                           .userdata = faering,
                                           .tick_seconds = 1},
                             &ignored, error);
        if (r >= 0)
                return file_read(FOLDER "/certificates/chain.crt", FILE_SMALL_MAX, chain, error);
        remove_container(faering);
        if (r == -ETIMEDOUT)
                return error_set(error, r, "lego has not finished within %d minutes", RUN_MINUTES);
        if (file_read(FOLDER "/log", FILE_SMALL_MAX, log, NULL) < 0 || buffer_length(log) == 0)
                return error_prefix(error, r, "lego has said nothing");
        acme_explain_lego_failure(text_of(log), json_object_get(json_object_get(order, "dns"), "variables"), &reason);
        return error_set(error, -EREMOTEIO, "%s", text_of(&reason));
}
