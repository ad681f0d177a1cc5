/* The container of a RUN, from its mounts to its removal. */
#include "containers/build/command.h"

#include <errno.h>

#include "containers/build/mounts.h"
#include "containers/build/run.h"
#include "containers/build/work.h"

#define BUILDKIT_HOST_NAME "buildkitsandbox"

/* The user may have removed it meanwhile. */
static Container *find_container(const Build *build) {
        return build->engine->stopping ? NULL : map_get(&build->engine->by_id, slice_from(build->container));
}

/* ---- its end ---- */

static void end_command(Build *build, int r, const Error *error) {
        build->container[0] = '\0';
        build_mounts_drop(build);
        build->performed(build, r, error);
}

static void on_removed(EngineCall *call, int r, const Error *error) {
        Build *build = container_of(call, Build, removal);

        (void)error; /* one that stays is no reason for the build to fail */
        if (r >= 0)
                build_say(build, " ---> Removed intermediate container %.12s\n", build->container);
        end_command(build, build->failure, &build->failure_text);
}

/* `r` is kept until the container is gone. One that has a secret among its variables never stays. */
static void end_step(Build *build, int r, const Error *error) {
        Container *container = find_container(build);
        const bool keep = (build->keep || (r < 0 && build->keep_failed && !build->cancelled)) &&
                          !build_mounts_have_variables(build);

        build->failure = min_of(r, 0);
        build->failure_text = *error;
        build->removal.done = on_removed;
        list_init(&build->removal.link);
        if (container && !keep) {
                engine_remove(container, true, true, &build->removal);
                return;
        }
        if (container) {
                container->intermediate = false;
                (void)container_save(container, NULL);
        }
        end_command(build, build->failure, &build->failure_text);
}

static void on_layer(FilesCall *call, int r, const Error *error) {
        Build *build = container_of(call, Build, files);
        Error text = *error;

        end_step(build, build_check(build, &text) ?: r, &text);
}

static void on_ending(EngineCall *call, int r, const Error *error) {
        (void)call;
        (void)r;
        (void)error; /* the step hears of the end, too */
}

void command_cancel(Build *build) {
        Container *container = find_container(build);

        build->ending.done = on_ending;
        if (container && !container->removing)
                engine_remove(container, true, true, &build->ending);
}

/* ---- while it runs ---- */

static void on_output(void *userdata, bool is_error, Slice bytes) {
        Build *build = userdata;

        build->events->output(build->userdata, is_error, bytes);
}

static int take_changes(Build *build, int status, Error *error) {
        const char *line = build->step->command_line;
        Container *container = find_container(build);
        const char *reason = container && container->error ? container->error : "";

        if (!container)
                return error_set(error, -ENOENT, "the container of the command \"%.200s\" was removed", line);
        build->status = status;
        if (status != 0 && build->rules == BUILD_CLASSIC)
                return error_set(error, -EIO, "The command '%.900s' returned a non-zero code: %d%s%s", line, status,
                                 *reason ? ". " : "", reason);
        if (status != 0)
                return error_set(error, -EIO, "process \"%.900s\" did not complete successfully: exit code: %d%s%s",
                                 line, status, *reason ? ". " : "", reason);
        build->files = (FilesCall){.action = FILES_LAYER, .file = build->layer, .done = on_layer};
        return files_start(container, &build->files, error);
}

static void on_done(void *userdata, int r, int status, const Error *error) {
        Build *build = userdata;
        Error text = *error;

        if (r >= 0)
                r = build_check(build, &text) ?: take_changes(build, status, &text);
        if (r < 0)
                end_step(build, r, &text);
}

/* ---- its beginning ---- */

static int add_texts(json_t *array, const StringList *texts) {
        for (size_t i = 0; i < texts->length; i++)
                if (json_array_append_new(array, json_string(texts->items[i])) < 0)
                        return -EINVAL;
        return 0;
}

static int make_body(const Build *build, json_t **ret, Error *error) {
        const Step *step = build->step;
        json_auto_t *host = build->host_config ? json_deep_copy(build->host_config) : json_object();
        json_auto_t *environment = json_array();
        json_auto_t *body = json_pack("{s:s, s:O, s:[], s:O, s:s, s:s, s:{s:[s]}, s:O}", "Image", build->image->id,
                                      "Cmd", step->command, "Entrypoint", "Env", environment, "User", step->user,
                                      "WorkingDir", step->directory, "Healthcheck", "Test", "NONE", "HostConfig", host);

        if (!body || (step->network && json_object_set_new(host, "NetworkMode", json_string(step->network)) < 0))
                return -ENOMEM;
        /* BuildKit has no variable for the host's name. A name without a value takes the engine's away. */
        if (build->rules == BUILD_BUILDKIT &&
            (json_object_set_new(body, "Hostname", json_string(build->host_name ?: BUILDKIT_HOST_NAME)) < 0 ||
             json_array_append_new(environment, json_string("HOSTNAME")) < 0))
                return -ENOMEM;
        if (add_texts(environment, &step->environment) < 0 || add_texts(environment, &step->proxies) < 0)
                return error_set(error, -EINVAL, "a variable of the command is not UTF-8");
        *ret = json_incref(body);
        return build_mounts_format(build, host, environment, error);
}

static int run(Build *build, Error *error) {
        static const BuildRunEvents events = {.output = on_output, .done = on_done};
        json_auto_t *body = NULL;
        Container *container;
        int r = make_body(build, &body, error);

        if (r < 0)
                return r;
        r = engine_create_intermediate(build->engine, body, &container, error);
        if (r < 0)
                return r;
        container->has_blocklist = build->is_confined;
        build_say(build, " ---> Running in %.12s\n", container->id);
        memcpy(build->container, container->id, sizeof(build->container));
        return build_run_start(container, &events, build, error);
}

static void on_mounts_made(Build *build, int r, const Error *error) {
        Error text = *error;

        if (r >= 0)
                r = run(build, &text);
        if (r < 0)
                end_step(build, r, &text);
}

int command_start(Build *build, BuildDone done, Error *error) {
        int r;

        if (!build->image)
                return error_set(error, -EINVAL, "there is nothing to run in an image without files");
        build->performed = done;
        r = build_mounts_make(build, on_mounts_made, error);
        if (r > 0)
                r = run(build, error);
        if (r < 0)
                build_mounts_drop(build);
        return r;
}
