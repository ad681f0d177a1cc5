/* Who may use the routes of sealed files, and how a request becomes a job and the job an answer. */
#include "fleet/api/sealed.h"

#include <errno.h>

#include "base/version.h"

typedef struct Served {
        FleetApi *api;
        HttpRequest *request; /* NULL: the client has gone, and the job goes on without it */
        void (*finish)(FleetApi *api, SecretJob *job);
} Served;

bool sealed_admits(const FleetApi *api, HttpRequest *request) {
        if (http_request_client(request) == CLIENT_READ_ONLY)
                fleet_fail(request, 403, CLIENT_READ_ONLY_TEXT);
        else if (!api->sealing || secret_service_config(api->sealing)->is_worker)
                fleet_fail(request, 403,
                           "this machine is a worker, and only voters have the key of the sealed files: "
                           "run the command on a voter, or with a context");
        else
                return true;
        return false;
}

bool sealed_can_share(const FleetApi *api, HttpRequest *request) {
        Error error = ERROR_NONE;

        if (secret_service_check_sharing(api->sealing, &error) >= 0)
                return true;
        fleet_fail(request, 412, error.text);
        return false;
}

static unsigned status_of(int r) {
        static const struct {
                int r;
                unsigned status;
        } statuses[] = {{-EINVAL, 400}, {-ENOTSUP, 400}, {-EACCES, 403}, {-ENOENT, 404},   {-EFBIG, 413},
                        {-EBUSY, 409},  {-EAGAIN, 503},  {-ENOKEY, 503}, {-EREMOTEIO, 503}};

        for (size_t i = 0; i < ARRAY_SIZE(statuses); i++)
                if (statuses[i].r == r)
                        return statuses[i].status;
        return 500;
}

static void respond(HttpRequest *request, SecretJob *job) {
        _cleanup_free_ char *text = job->r >= 0 && job->json ? json_dumps(job->json, JSON_COMPACT) : NULL;
        const bool is_packed = buffer_length(&job->out) > 0 && *buffer_data(&job->out) != '{';

        if (job->r < 0 || (job->json && !text))
                fleet_fail_for(request, status_of(job->r), job->has_timed_out ? FLEET_CAUSE_STORE_TIMEOUT : NULL,
                               *job->error.text && job->r < 0 ? job->error.text : "out of memory");
        else if (text || buffer_length(&job->out) > 0)
                http_respond(request, 200,
                             !text && is_packed ? "Content-Type: application/octet-stream\r\n"
                                                : "Content-Type: application/json\r\nServer: fleetd/" FAERING_VERSION
                                                  "\r\n",
                             text ? slice_from(text) : buffer_slice(&job->out));
        else
                fleet_respond_empty(request, 204);
}

static void on_done(SecretJob *job) {
        const Served *served = job->userdata;

        if (served->finish)
                served->finish(served->api, job);
        if (!served->request)
                return;
        http_request_set_gone(served->request, NULL, false);
        respond(served->request, job);
}

static void on_gone(HttpRequest *request) {
        ((Served *)http_request_data(request))->request = NULL;
}

void sealed_serve(FleetApi *api, HttpRequest *request, const SealedWork *work) {
        _cleanup_(secret_job_freep) SecretJob *job = calloc(1, sizeof(*job) + sizeof(Served));
        const Slice body = http_request_body(request);
        int r = job ? buffer_append(&job->in, body.data, body.length) : -ENOMEM;

        for (size_t i = 0; r >= 0 && i < ARRAY_SIZE(work->words) && work->words[i]; i++)
                r = string_list_add(&job->words, work->words[i]);
        if (r < 0) {
                fleet_fail(request, 500, "out of memory");
                return;
        }
        job->run = work->run;
        job->done = on_done;
        job->flag = work->flag;
        job->userdata = job + 1; /* so it is freed with the job */
        *(Served *)job->userdata = (Served){api, request, work->finish};
        http_request_set_data(request, job->userdata);
        http_request_set_gone(request, on_gone, false);
        secret_service_submit(api->sealing, take_ptr(job));
}
