/* A build, from the client's first call to the names of the image. */
#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "containers/build/plan.h"
#include "containers/buildkit/internal.h"
#include "containers/image/reference.h"

enum { JOBS_MAX = 1024 };

static void drop_image(BuildkitJob *job) {
        if (job->image)
                job->image->users--;
        job->image = NULL;
}

static void job_free(BuildkitJob *job) {
        list_unlink(&job->link);
        drop_image(job);
        if (job->archive >= 0)
                (void)close(job->archive);
        solve_request_deinit(&job->wanted);
        solve_request_deinit(&job->request);
        solve_options_deinit(&job->options);
        progress_deinit(&job->progress);
        buffer_deinit(&job->failure);
        buffer_deinit(&job->answer);
        free(job->agent_id);
        free(job->agent_path);
        free(job->dockerfile);
        free(job->ignored);
        free(job->reference);
        free(job);
}

/* Goes with its client, whose calls may come in any order: also after the answer to the first. */
static void job_settle(BuildkitJob *job) {
        bool busy =
                job->context || job->peers || job->build || job->output || job->solve || job->frontend || job->status;

        if (!busy && job->held == 0 && !job->owner)
                job_free(job);
}

/* What may end its last call holds it meanwhile. */
static void job_hold(BuildkitJob *job) {
        job->held++;
}

static void job_release(BuildkitJob *job) {
        job->held--;
        job_settle(job);
}

BuildkitJob *buildkit_job(BuildkitClient *client, const char *reference) {
        BuildkitJob *job;
        size_t n = 0;

        list_foreach (&client->buildkit->jobs, node) {
                job = container_of(node, BuildkitJob, link);
                if (job->owner == client && str_equals(job->reference, reference))
                        return job;
                n++;
        }
        job = n < JOBS_MAX ? calloc(1, sizeof(*job)) : NULL;
        if (!job)
                return NULL;
        *job = (BuildkitJob){
                .buildkit = client->buildkit, .owner = client, .reference = strdup(reference), .archive = -1};
        if (!job->reference) {
                free(job);
                return NULL;
        }
        job->progress.build = job->reference;
        list_append(&client->buildkit->jobs, &job->link);
        return job;
}

/* ---- answers ---- */

/* Ends `solve`, and with it the build is over for its client. */
static void answer(BuildkitJob *job, GrpcStatus status, const char *text, Slice details) {
        job->answered = true;
        drop_image(job);
        if (job->solve)
                grpc_finish(job->solve, status, text, details);
        if (job->status)
                grpc_finish(job->status, GRPC_OK, "", (Slice){NULL, 0});
}

static bool wants(const BuildkitJob *job, const char *exporter) {
        return job->wanted.exporters.length > 0 && str_equals(job->wanted.exporters.items[0], exporter);
}

static int tag(BuildkitJob *job, Error *error) {
        Slice rest = slice_from(attribute_find(&job->wanted.exporter_attributes, "name") ?: ""), name;
        int r = 0;

        while (r >= 0 && rest.length > 0 && slice_split(&rest, ',', &name)) {
                _cleanup_free_ char *text = slice_dup(name),
                                    *line = str_printf("naming to %.*s", (int)name.length, name.data);

                r = text && line ? image_store_tag(job->buildkit->engine->images, job->image, text, error) : -ENOMEM;
                if (r >= 0)
                        progress_part(&job->progress, line, 0, 0, true);
        }
        return r;
}

#define SENDING "sending files:"

static void on_output_progress(void *userdata, uint64_t bytes) {
        BuildkitJob *job = userdata;

        job->transferred = bytes;
        progress_part(&job->progress, SENDING, bytes, 0, false);
}

static void on_output_done(void *userdata, int r, const Error *error) {
        BuildkitJob *job = userdata;
        const char *text = r >= 0 ? "" : error->text[0] ? error->text : strerror(-r);

        job->output = NULL;
        job_hold(job);
        progress_part(&job->progress, SENDING, job->transferred, 0, true);
        progress_end(&job->progress, text);
        if (r >= 0 && job->solve)
                (void)grpc_send(job->solve, (Slice){"", 0});
        answer(job, r >= 0 ? GRPC_OK : GRPC_UNKNOWN, text, (Slice){NULL, 0});
        job_release(job);
}

/* --output: the files go to the client, and the image stays here without a name. */
static void send_files(BuildkitJob *job, OutputKind kind) {
        static const OutputEvents events = {.progress = on_output_progress, .done = on_output_done};
        Error error = ERROR_NONE;
        int r;

        progress_begin(&job->progress,
                       strdup(kind == OUTPUT_FOLDER ? "exporting to client directory" : "exporting to client tarball"));
        r = output_start(job->buildkit, job->wanted.session, job->image, kind, &events, job, &job->output, &error);
        if (r < 0)
                on_output_done(job, r, &error);
}

/* The image is there: it gets its names. */
static void export(BuildkitJob *job) {
        _cleanup_buffer_ Buffer message = BUFFER_INIT;
        const char *names = attribute_find(&job->wanted.exporter_attributes, "name");
        char line[DIGEST_TEXT_MAX + 32];
        Error error = ERROR_NONE;
        int r;

        if (job->image && wants(job, "local")) {
                send_files(job, OUTPUT_FOLDER);
                return;
        }
        if (job->image && wants(job, "tar")) {
                send_files(job, OUTPUT_ARCHIVE);
                return;
        }
        if (job->image && job->wanted.exporters.length > 0) {
                progress_begin(&job->progress, strdup("exporting to image"));
                (void)snprintf(line, sizeof(line), "writing image %s", job->image->id);
                progress_part(&job->progress, line, 0, 0, true);
                r = tag(job, &error);
                progress_end(&job->progress, r < 0 ? error.text : "");
                if (r < 0) {
                        answer(job, GRPC_UNKNOWN, error.text[0] ? error.text : strerror(-r), (Slice){NULL, 0});
                        return;
                }
                proto_add_pair(&message, 1, "containerimage.config.digest", job->image->id);
                proto_add_pair(&message, 1, "containerimage.digest", job->image->id);
                if (names)
                        proto_add_pair(&message, 1, "image.name", names);
        }
        (void)grpc_send(job->solve, buffer_slice(&message));
        answer(job, GRPC_OK, "", (Slice){NULL, 0});
}

static void pass_failure(BuildkitJob *job) {
        Slice rest = buffer_slice(&job->failure);
        _cleanup_free_ char *text = NULL;
        GrpcStatus status = GRPC_UNKNOWN;
        ProtoField field;

        while (proto_next(&rest, &field) > 0)
                if (field.number == 1 && !field.is_bytes)
                        status = (GrpcStatus)field.value;
                else if (field.number == 2 && field.is_bytes && !text)
                        text = slice_dup(field.bytes);
        answer(job, status, text ?: "the build has failed", buffer_slice(&job->failure));
}

/* Both have to be there: what `solve` wants, and what the frontend has made. */
static void conclude(BuildkitJob *job) {
        if (!job->solve || job->answered || !job->returned || job->output)
                return;
        if (buffer_length(&job->failure) > 0)
                pass_failure(job);
        else
                export(job);
}

/* ---- the build's end ---- */

static void end(BuildkitJob *job, int r, const Error *error, Image *image) {
        const char *text = r >= 0 ? "" : error->text[0] ? error->text : strerror(-r);
        _cleanup_buffer_ Buffer message = BUFFER_INIT, result = BUFFER_INIT, reference = BUFFER_INIT;

        job_hold(job);
        progress_end(&job->progress, text);
        if (r < 0)
                (void)solve_failure_write(&job->failure, GRPC_UNKNOWN, text, job->options.filename,
                                          slice_from(job->dockerfile ?: ""), job->dockerfile ? job->line : 0);
        if (image) {
                image->users++;
                job->image = image;
        }
        if (!job->frontend) {
                job->returned = true;
                conclude(job);
        } else if (r < 0) {
                grpc_finish(job->frontend, GRPC_UNKNOWN, text, buffer_slice(&job->failure));
                buffer_clear(&job->failure);
        } else {
                proto_add_text(&reference, 1, job->reference);
                proto_add_bytes(&result, 3, buffer_slice(&reference));
                proto_add_bytes(&message, 3, buffer_slice(&result));
                grpc_answer(job->frontend, buffer_slice(&message));
        }
        job_release(job);
}

/* ---- while it is built ---- */

static void on_step(void *userdata, const char *title, unsigned line) {
        BuildkitJob *job = userdata;

        job->line = line;
        if (title)
                progress_begin(&job->progress, strdup(title));
        else
                progress_end(&job->progress, "");
}

static void on_warning(void *userdata, const char *text) {
        progress_warn(&((BuildkitJob *)userdata)->progress, text);
}

static void on_cached(void *userdata) {
        ((BuildkitJob *)userdata)->progress.cached = true;
}

static void on_output(void *userdata, bool is_error, Slice text) {
        progress_output(&((BuildkitJob *)userdata)->progress, is_error, text);
}

static void on_progress(void *userdata, const char *id, const char *status, uint64_t current, uint64_t total) {
        progress_part(&((BuildkitJob *)userdata)->progress, id[0] ? id : status, current, total, total == 0);
}

/* ---- what only the client has ---- */

static void on_client_message(GrpcCall *call, Slice message) {
        BuildkitJob *job = call->userdata;

        buffer_clear(&job->answer);
        (void)buffer_append(&job->answer, message.data, message.length);
}

/* Asks for one thing by its name; the answer's message is then in job->answer. */
static int ask_client(BuildkitJob *job, const char *method, const char *name, const GrpcCallEvents *events) {
        GrpcConnection *client = buildkit_find_session(job->buildkit, job->wanted.session);
        GrpcCall *call = client ? grpc_call(client, method, NULL, events, job) : NULL;
        _cleanup_buffer_ Buffer message = BUFFER_INIT;

        if (!call)
                return -ECANCELED;
        proto_add_text(&message, 1, name);
        (void)grpc_send(call, buffer_slice(&message));
        grpc_end(call);
        return 0;
}

static void on_secret_closed(GrpcCall *call, GrpcStatus status, const char *text) {
        BuildkitJob *job = call->userdata;
        _cleanup_buffer_ Buffer answer = job->answer;
        Slice rest = buffer_slice(&answer), secret = {"", 0};
        ProtoField field;

        (void)text;
        job->answer = BUFFER_INIT;
        while (proto_next(&rest, &field) > 0)
                if (field.number == 1 && field.is_bytes)
                        secret = field.bytes;
        build_take_secret(job->build, status == GRPC_OK ? 0 : status == GRPC_CANCELLED ? -ECANCELED : -ENOENT, secret);
}

static int on_secret(void *userdata, const char *id) {
        static const GrpcCallEvents events = {.message = on_client_message, .closed = on_secret_closed};

        return ask_client(userdata, "/moby.buildkit.secrets.v1.Secrets/GetSecret", id, &events);
}

static void on_agents_end(void *userdata) {
        BuildkitJob *job = userdata;

        while (job->n_agents > 0)
                (void)agent_close(job->agents[--job->n_agents]);
}

static void on_agent_checked(GrpcCall *call, GrpcStatus status, const char *text) {
        BuildkitJob *job = call->userdata;
        Error error = ERROR_NONE;
        int r = status == GRPC_CANCELLED ? -ECANCELED : status == GRPC_OK ? 0 : -ENOENT;

        (void)text;
        if (r >= 0 && job->n_agents == JOB_AGENTS_MAX)
                r = -E2BIG;
        if (r >= 0)
                r = agent_open(job->buildkit, job->wanted.session, job->agent_id, job->agent_path,
                               &job->agents[job->n_agents], &error);
        job->n_agents += r >= 0;
        build_take_secret(job->build, r, (Slice){"", 0});
}

static int on_agent(void *userdata, const char *id, const char *path) {
        static const GrpcCallEvents events = {.message = on_client_message, .closed = on_agent_checked};
        BuildkitJob *job = userdata;

        free(job->agent_id);
        free(job->agent_path);
        job->agent_id = strdup(id);
        job->agent_path = strdup(path);
        return job->agent_id && job->agent_path ? ask_client(job, "/moby.sshforward.v1.SSH/CheckAgent", id, &events)
                                                : -ENOMEM;
}

/* A token has no user name. */
static void on_login_closed(GrpcCall *call, GrpcStatus status, const char *text) {
        BuildkitJob *job = call->userdata;
        _cleanup_buffer_ Buffer answer = job->answer;
        Slice rest = buffer_slice(&answer), name = {"", 0}, secret = {"", 0};
        json_t *login = NULL;
        ProtoField field;

        (void)text;
        job->answer = BUFFER_INIT;
        while (status == GRPC_OK && proto_next(&rest, &field) > 0)
                if (field.is_bytes && field.number <= 2)
                        *(field.number == 1 ? &name : &secret) = field.bytes;
        if (name.length > 0)
                login = json_pack("{s:s%, s:s%}", "username", name.data, name.length, "password", secret.data,
                                  secret.length);
        else if (secret.length > 0)
                login = json_pack("{s:s%}", "identitytoken", secret.data, secret.length);
        build_take_login(job->build, login);
        json_decref(login);
}

static int on_login(void *userdata, const char *host) {
        static const GrpcCallEvents events = {.message = on_client_message, .closed = on_login_closed};

        return ask_client(userdata, "/moby.filesync.v1.Auth/Credentials",
                          str_equals(host, REFERENCE_HOST_DEFAULT) ? "registry-1.docker.io" : host, &events);
}

#define TRANSFERRING "transferring context:"

static void on_context_progress(void *userdata, uint64_t bytes) {
        BuildkitJob *job = userdata;

        job->transferred = bytes;
        progress_part(&job->progress, TRANSFERRING, bytes, 0, false);
}

static void on_folder_done(void *userdata, int r, const Error *error, Mirror mirror) {
        BuildkitJob *job = userdata;

        job->folder = NULL;
        job->mirrors[job->n_mirrors++] = mirror;
        progress_part(&job->progress, TRANSFERRING, job->transferred, 0, true);
        build_take_folder(job->build, r, mirror.files, error);
}

static int on_folder(void *userdata, const char *name, const StringList *paths, Error *error) {
        static const ClientFolderEvents events = {.progress = on_context_progress, .done = on_folder_done};
        BuildkitJob *job = userdata;
        const BuildkitClient *client = buildkit_find_client(job->buildkit, job->wanted.session);
        const ClientFolderRequest request = {.name = name,
                                             .key = client ? client->key : NULL,
                                             .paths = paths,
                                             .ignored = str_equals(name, PLAN_CONTEXT) ? job->ignored : NULL};
        Mirror *mirrors = reallocarray(job->mirrors, job->n_mirrors + 1, sizeof(*mirrors));

        if (!mirrors)
                return -ENOMEM;
        job->mirrors = mirrors;
        if (!client)
                return error_set(error, -ECANCELED, "the client is gone");
        return client_folder_start(job->buildkit->engine->images, client->connection, &request, &events, job,
                                   &job->folder, error);
}

static void on_done(void *userdata, int r, int code, const Error *error, Image *image) {
        BuildkitJob *job = userdata;

        (void)code;
        job->build = NULL;
        while (job->n_mirrors > 0)
                mirror_release(&job->mirrors[--job->n_mirrors]);
        free(take_ptr(job->mirrors));
        end(job, r, error, image);
}

/* ---- its beginning ---- */

static void start(BuildkitJob *job, const StringList *peers) {
        static const BuildEvents events = {.warn = on_warning,
                                           .folder = on_folder,
                                           .step = on_step,
                                           .cached = on_cached,
                                           .output = on_output,
                                           .login = on_login,
                                           .secret = on_secret,
                                           .agent = on_agent,
                                           .agents_end = on_agents_end,
                                           .progress = on_progress,
                                           .done = on_done};
        const SolveOptions *from = &job->options;
        const BuildOptions options = {.rules = BUILD_BUILDKIT,
                                      .context = take_fd(job->archive),
                                      .remote = client_context_is_remote(from) ? from->url : NULL,
                                      .dockerfile = from->filename,
                                      .text = job->dockerfile,
                                      .target = from->target,
                                      .platform = from->platform,
                                      .arguments = &from->arguments,
                                      .labels = &from->labels,
                                      .host_name = from->host_name,
                                      .contexts = &from->contexts,
                                      .fresh_stages = &from->fresh_stages,
                                      .files_only = !wants(job, "moby") && !wants(job, "image"),
                                      .peers = peers,
                                      .host_config = from->host_config,
                                      .no_cache = from->no_cache,
                                      .pull = from->pull};
        Error error = ERROR_NONE;
        int r = build_start(job->buildkit->engine, &options, &events, job, &job->build, &error);

        if (r < 0)
                end(job, r, &error, NULL);
}

static void on_peers(void *userdata, const StringList *urls) {
        BuildkitJob *job = userdata;

        job->peers = NULL;
        start(job, urls);
}

static void ask_peers(BuildkitJob *job) {
        const StringList none = {0};

        if (job->buildkit->peers)
                job->peers = peers_find(job->buildkit->peers, on_peers, job);
        if (!job->peers)
                start(job, &none);
}

static int keep_texts(BuildkitJob *job, Slice dockerfile, Slice ignored, Error *error) {
        _cleanup_dockerfile_ Dockerfile parsed = {0};

        if (dockerfile.data && memchr(dockerfile.data, '\0', dockerfile.length))
                return dockerfile_parse(dockerfile, &parsed, error); /* which says what it is instead of a text */
        job->dockerfile = dockerfile.data ? slice_dup(dockerfile) : NULL;
        job->ignored = ignored.data ? slice_dup(ignored) : NULL;
        return (dockerfile.data && !job->dockerfile) || (ignored.data && !job->ignored) ? -ENOMEM : 0;
}

static void on_context(void *userdata, int r, const Error *error, int archive, Slice dockerfile, Slice ignored) {
        BuildkitJob *job = userdata;
        Error text = *error;

        job->context = NULL;
        job->archive = archive;
        if (r >= 0)
                r = keep_texts(job, dockerfile, ignored, &text);
        if (r < 0) {
                end(job, r, &text, NULL);
                return;
        }
        if (job->transferred > 0)
                progress_part(&job->progress, TRANSFERRING, job->transferred, 0, true);
        ask_peers(job);
}

void buildkit_job_continue(BuildkitJob *job) {
        static const ClientContextEvents events = {.progress = on_context_progress, .done = on_context};
        GrpcConnection *client =
                job->has_wanted ? buildkit_find_session(job->buildkit, job->wanted.session ?: "") : NULL;
        Error error = ERROR_NONE;
        int r;

        if (!job->has_request || job->begun || job->answered || !client)
                return;
        job->begun = true;
        r = solve_options_read(&job->request, &job->options, &error)
                    ?: solve_outputs_check(&job->wanted, &job->options.warnings, &error);
        if (r < 0) {
                end(job, r, &error, NULL);
                return;
        }
        progress_begin(&job->progress, str_printf("[internal] load build definition from %s", job->options.filename));
        for (size_t i = 0; i < job->options.warnings.length; i++)
                progress_warn(&job->progress, job->options.warnings.items[i]);
        if (!client_context_is_needed(&job->options)) {
                ask_peers(job);
                return;
        }
        r = client_context_start(job->buildkit->engine->images, client, &job->options, &events, job, &job->context,
                                 &error);
        if (r < 0)
                end(job, r, &error, NULL);
}

/* ---- its client goes away ---- */

/* What is under way ends; `end` follows, if it has not been. */
static void stop(BuildkitJob *job) {
        const Error error = {.text = "Build cancelled"};

        if (job->peers) {
                peers_query_cancel(job->peers);
                job->peers = NULL;
                end(job, -ECANCELED, &error, NULL);
        } else if (job->context) {
                client_context_cancel(job->context);
        } else if (job->folder) {
                client_folder_cancel(job->folder);
        } else if (job->build) {
                build_cancel(job->build);
        } else if (job->output) {
                output_cancel(job->output);
        } else {
                job_settle(job);
        }
}

void buildkit_job_abandon(BuildkitJob *job) {
        job->owner = NULL;
        stop(job);
}

/* ---- calls ---- */

/* Each call that a job answers later ends here. */
static void on_closed(GrpcCall *call, GrpcStatus status, const char *text) {
        BuildkitJob *job = call->userdata;

        (void)text;
        if (call == job->status) {
                job->status = job->progress.client = NULL;
        } else if (call == job->solve) {
                job->solve = NULL;
        } else if (call == job->frontend) {
                job->frontend = NULL;
        }
        if (status == GRPC_OK)
                job_settle(job);
        else
                stop(job);
}

static void on_more(GrpcCall *call, Slice message) {
        (void)call; /* one was all that there is to say */
        (void)message;
}

static const GrpcCallEvents job_events = {.message = on_more, .closed = on_closed};

static void take_call(BuildkitJob *job, GrpcCall **slot, GrpcCall *call) {
        *slot = call;
        call->events = &job_events;
        call->userdata = job;
}

static void refuse(GrpcCall *call, GrpcStatus status, const char *text) {
        grpc_finish(call, status, text, (Slice){NULL, 0});
}

void buildkit_solve(BuildkitClient *client, GrpcCall *call, Slice message) {
        _cleanup_solve_request_ SolveRequest request = {0};
        BuildkitJob *job;

        if (solve_request_read(message, false, &request) < 0 || !request.reference || !request.session) {
                refuse(call, GRPC_INVALID_ARGUMENT, "this is not a request for a build");
                return;
        }
        job = buildkit_job(client, request.reference);
        if (!job || job->has_wanted) {
                refuse(call, GRPC_INVALID_ARGUMENT, job ? "a build of that name already exists" : "too many builds");
                return;
        }
        job_hold(job);
        take_call(job, &job->solve, call);
        job->wanted = request;
        request = (SolveRequest){0};
        job->has_wanted = true;
        if (job->wanted.has_definition || (job->wanted.frontend && job->wanted.frontend[0]))
                job->has_request = solve_request_read(message, false, &job->request) >= 0;
        buildkit_job_continue(job);
        conclude(job);
        job_release(job);
}

/* Calls of the frontend say in a header which build they belong to. */
static BuildkitJob *find_job(BuildkitClient *client, GrpcCall *call) {
        const char *reference = grpc_header(call, "buildkit-controlapi-buildid");
        BuildkitJob *job = reference ? buildkit_job(client, reference) : NULL;

        if (!job)
                refuse(call, GRPC_INVALID_ARGUMENT, reference ? "too many builds" : "the call does not name its build");
        return job;
}

void buildkit_frontend_solve(BuildkitClient *client, GrpcCall *call, Slice message) {
        BuildkitJob *job = find_job(client, call);

        if (!job)
                return;
        if (job->has_request || job->answered) {
                refuse(call, GRPC_UNKNOWN,
                       job->answered ? "the build is over"
                                     : "not supported by this engine: several results of one build");
                return;
        }
        if (solve_request_read(message, true, &job->request) < 0) {
                refuse(call, GRPC_INVALID_ARGUMENT, "this is not a request for a build");
                return;
        }
        job->has_request = true;
        take_call(job, &job->frontend, call);
        buildkit_job_continue(job);
}

void buildkit_frontend_return(BuildkitClient *client, GrpcCall *call, Slice message) {
        BuildkitJob *job = find_job(client, call);
        ProtoField field;

        if (!job)
                return;
        while (proto_next(&message, &field) > 0)
                if (field.number == 2 && field.is_bytes && field.bytes.length > 0)
                        (void)buffer_append(&job->failure, field.bytes.data, field.bytes.length);
        grpc_answer(call, (Slice){"", 0});
        job->returned = true;
        job_hold(job);
        conclude(job);
        job_release(job);
}

void buildkit_status(BuildkitClient *client, GrpcCall *call, Slice message) {
        _cleanup_free_ char *reference = NULL;
        BuildkitJob *job;
        ProtoField field;

        while (proto_next(&message, &field) > 0)
                if (field.number == 1 && field.is_bytes && !reference)
                        reference = slice_dup(field.bytes);
        job = reference ? buildkit_job(client, reference) : NULL;
        if (!job || job->status) {
                refuse(call, GRPC_INVALID_ARGUMENT, "there is no such build");
                return;
        }
        take_call(job, &job->status, call);
        job_hold(job);
        progress_attach(&job->progress, call);
        if (job->answered)
                grpc_finish(call, GRPC_OK, "", (Slice){NULL, 0});
        job_release(job);
}
