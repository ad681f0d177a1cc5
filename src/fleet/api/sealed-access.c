/* secrets: which workers may have secrets. logins: the cluster's log-ins for registries. */
#include <errno.h>

#include "base/secret.h"
#include "fleet/api/sealed.h"

#define ENGINE_SOCKET "/run/faering/containers.sock"

enum { CHECK_SEC = 60, HOST_MAX = 255 };

/* ---- workers ---- */

static int run_allow(SecretStore *secrets, SecretJob *job) {
        return secret_store_allow_worker(secrets, job->words.items[0], job->flag, &job->error);
}

void fleet_secrets_handle(FleetApi *api, HttpRequest *request, const char *path) {
        const HttpMethod method = http_request_method(request);

        if (method != HTTP_METHOD_PUT && method != HTTP_METHOD_DELETE)
                fleet_fail(request, 405, "only PUT and DELETE supported against this resource");
        else if (sealed_admits(api, request))
                sealed_serve(api, request,
                             &(SealedWork){.run = run_allow, .words = {path}, .flag = method == HTTP_METHOD_PUT});
}

/* ---- registries ---- */

/* The engine knows how this machine reaches the registry. A token that it gets takes the place of the password. */
static int check_login(SecretStore *secrets, json_t *login, Error *error) {
        _cleanup_free_ char *body = json_dumps(login, JSON_COMPACT);
        const HttpCallSpec spec = {.url = &(Url){.scheme = URL_UNIX, .host = ENGINE_SOCKET},
                                   .method = "POST",
                                   .target = "/auth",
                                   .headers = "Content-Type: application/json\r\n",
                                   .body = slice_from(body ?: ""),
                                   .head_timeout = CHECK_SEC * USEC_PER_SEC};
        _cleanup_http_answer_ HttpAnswer answer = {0};
        json_auto_t *verdict = NULL;
        json_t *token;

        if (secret_service_call(secrets, NULL, &spec, &answer, error) < 0)
                return error_prefix(error, -EREMOTEIO, "the container engine of this voter cannot check the log-in");
        verdict = json_loads(answer.body, 0, NULL);
        if (answer.status != 200)
                return error_set(error, -EINVAL, "%s",
                                 json_string_value(json_object_get(verdict, "message")) ?: "it is refused");
        token = json_object_get(verdict, "IdentityToken");
        if (json_string_length(token) == 0)
                return 0;
        (void)json_object_del(login, "password");
        return json_object_set(login, "identitytoken", token) < 0 ? -ENOMEM : 0;
}

static int run_login(SecretStore *secrets, SecretJob *job) {
        json_auto_t *sent = json_loadb(buffer_text(&job->in).data, buffer_length(&job->in), 0, NULL), *login = NULL;
        const char *host = job->words.items[0], *user, *password;

        if (json_unpack(sent, "{ss,ss!}", "username", &user, "password", &password) < 0 || !*user || !*password)
                return error_set(&job->error, -EINVAL, "a log-in is an object with \"username\" and \"password\"");
        login = json_pack("{ss,ss,ss}", "username", user, "password", password, "serveraddress", host);
        if (!login)
                return -ENOMEM;
        return check_login(secrets, login, &job->error)
                       ?: secret_store_change_login(secrets, host, login, &job->out, &job->error)
                       ?: secret_store_allow_voter(secrets, job->config->machine, &job->error);
}

static int run_logout(SecretStore *secrets, SecretJob *job) {
        return secret_store_change_login(secrets, job->words.items[0], NULL, &job->out, &job->error);
}

/* This machine's engine has the change before the client hears of it. */
static void finish_change(FleetApi *api, SecretJob *job) {
        if (job->r >= 0)
                job->r = secret_service_put_logins(api->sealing, buffer_slice(&job->out), &job->error);
        secret_deinit(&job->out);
}

static int run_list(SecretStore *secrets, SecretJob *job) {
        _cleanup_secret_ Buffer text = BUFFER_INIT;
        const int r = secret_store_read_logins(secrets, true, &text, &job->error);
        json_auto_t *all = json_loadb(buffer_text(&text).data, buffer_length(&text), 0, NULL);
        const char *host;
        json_t *login;

        job->json = json_pack("{s[]}", "logins");
        json_object_foreach (all, host, login)
                if (json_array_append_new(
                            json_object_get(job->json, "logins"),
                            json_pack("{ss,sO}", "registry", host, "username", json_object_get(login, "username"))) < 0)
                        return -ENOMEM;
        return job->json ? r : -ENOMEM;
}

static bool is_host(const char *text) {
        const size_t length = strspn(text, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_.-:[]");

        return length > 0 && length <= HOST_MAX && !text[length];
}

void fleet_logins_handle(FleetApi *api, HttpRequest *request, const char *path) {
        const HttpMethod method = http_request_method(request);

        if (!sealed_admits(api, request))
                return;
        if (method == HTTP_METHOD_GET && !*path)
                sealed_serve(api, request, &(SealedWork){.run = run_list});
        else if (method != HTTP_METHOD_PUT && method != HTTP_METHOD_DELETE)
                fleet_fail(request, 405, "only PUT and DELETE supported against this resource");
        else if (!is_host(path))
                fleet_fail(request, 400, "a registry is named as HOST or HOST:PORT");
        else if (method == HTTP_METHOD_DELETE)
                sealed_serve(api, request, &(SealedWork){.run = run_logout, .finish = finish_change, .words = {path}});
        else if (sealed_can_share(api, request))
                sealed_serve(api, request, &(SealedWork){.run = run_login, .finish = finish_change, .words = {path}});
}
