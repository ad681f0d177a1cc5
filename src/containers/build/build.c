/* The beginning and the end of a build: its options, its context and its Dockerfile. A driver does what lies between. */
#include "containers/build/build.h"

#include <assert.h>
#include <errno.h>

#include "containers/build/classic.h"
#include "containers/build/command.h"
#include "containers/build/confined.h"
#include "containers/build/context.h"
#include "containers/build/solver.h"
#include "containers/build/work.h"
#include "containers/image/reference.h"
#include "os/file.h"

static void build_free(Build *build) {
        char *texts[] = {build->remote,   build->dockerfile_name, build->text,         build->target,
                         build->platform, build->host_name,       build->folder,       build->context,
                         build->pulled,   build->pull_platform,   build->taken_folder, build->application};
        StringList *lists[] = {&build->cache_from, &build->given,        &build->labels,   &build->contexts,
                               &build->peers,      &build->fresh_stages, &build->warnings, &build->allowed,
                               &build->aliases,    &build->blocklist};

        build->driver->free(build);
        if (build->folder)
                image_store_discard(build->engine->images, build->folder);
        for (size_t i = 0; i < ARRAY_SIZE(texts); i++)
                free(texts[i]);
        for (size_t i = 0; i < ARRAY_SIZE(lists); i++)
                string_list_deinit(lists[i]);
        if (build->archive >= 0)
                (void)close(build->archive);
        json_decref(build->host_config);
        json_decref(build->credentials);
        dockerfile_deinit(&build->dockerfile);
        free(build);
}

CLEANUP_DEFINE(Build, build_free)

static void end(Build *build, int r, const Error *error) {
        assert(r < 0 || build->result);
        build->events->done(build->userdata, min_of(r, 0), build->status, error, r < 0 ? NULL : build->result);
        build_free(build);
}

/* ---- the Dockerfile ---- */

/* Docker's own frontend is what this builder does. Another may not even take Dockerfiles. */
static int read_syntax(Build *build, Slice text, Error *error) {
        _cleanup_free_ char *name = slice_dup(dockerfile_find_syntax(text));
        Reference reference;

        if (!name || !name[0])
                return name ? 0 : -ENOMEM;
        if (reference_parse(name, &reference, NULL) < 0 ||
            !(str_ends_with(reference.path, "docker/dockerfile") ||
              str_ends_with(reference.path, "docker/dockerfile-upstream")))
                return build_refuse(error, "the frontend %.200s, which the line \"# syntax\" names", name);
        build->newest = true;
        return 0;
}

static int read_files(ImageJob *job, const Build *build, Buffer *text, Error *error) {
        const ContextDockerfile wanted = {.name = build->dockerfile_name, .text = build->text};
        int r;

        if (!build->context)
                return buffer_append_string(text, build->text);
        r = file_make_folder(build->context, 0755, error);
        if (r >= 0 && build->remote)
                return context_fetch(build->remote, build->context, &wanted,
                                     build->is_confined ? &build->blocklist : NULL, build_progress, job, text, error);
        return r < 0 ? r : context_unpack(build->archive, build->context, &wanted, text, error);
}

static int read_context(ImageJob *job, void *input, Error *error) {
        Build *build = input;
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        int r = read_files(job, build, &text, error);

        if (r >= 0 && build->rules == BUILD_BUILDKIT)
                r = read_syntax(build, buffer_slice(&text), error);
        return r < 0 ? r
                     : dockerfile_parse_or_locate(buffer_slice(&text), &build->dockerfile, &build->faulty_line, error);
}

static void on_context(Build *build, int r, const Error *error) {
        Error text = *error;

        if (build->archive >= 0)
                (void)close(take_fd(build->archive));
        if (build->faulty_line > 0 && build->rules == BUILD_BUILDKIT)
                build->events->step(build->userdata, NULL, build->faulty_line);
        if (r >= 0)
                r = build->driver->start(build, &text);
        if (r != 0)
                end(build, r, &text);
}

/* ---- its beginning ---- */

/* An empty text is none. */
static int copy_text(const char *text, char **ret) {
        *ret = text && text[0] ? strdup(text) : NULL;
        return *ret || !text || !text[0] ? 0 : -ENOMEM;
}

static int copy_options(Build *build, const BuildOptions *options) {
        build->text = options->text ? strdup(options->text) : NULL;
        build->host_config = json_deep_copy(options->host_config);
        build->credentials = json_deep_copy(options->credentials);
        if ((options->text && !build->text) || copy_text(options->dockerfile, &build->dockerfile_name) < 0 ||
            copy_text(options->remote, &build->remote) < 0 || copy_text(options->target, &build->target) < 0 ||
            copy_text(options->platform, &build->platform) < 0 ||
            copy_text(options->host_name, &build->host_name) < 0 ||
            copy_text(options->application, &build->application) < 0)
                return -ENOMEM;
        if (string_list_add_all(&build->given, options->arguments) < 0 ||
            string_list_add_all(&build->labels, options->labels) < 0 ||
            string_list_add_all(&build->contexts, options->contexts) < 0 ||
            string_list_add_all(&build->fresh_stages, options->fresh_stages) < 0 ||
            string_list_add_all(&build->allowed, options->allowed) < 0 ||
            string_list_add_all(&build->aliases, options->aliases) < 0 ||
            string_list_add_all(&build->cache_from, options->cache_from) < 0)
                return -ENOMEM;
        return string_list_add_all(&build->peers, options->peers);
}

static int make_folder(Build *build, Error *error) {
        static unsigned number;
        _cleanup_free_ char *name = str_printf("build-%u", number++);

        build->folder = name ? image_store_temporary_path(build->engine->images, name) : NULL;
        if (!build->folder)
                return -ENOMEM;
        if (build->archive >= 0 || build->remote) {
                build->context = str_printf("%s/context", build->folder);
                if (!build->context)
                        return -ENOMEM;
        }
        return file_make_folder(build->folder, 0700, error);
}

int build_start(Engine *engine, const BuildOptions *options, const BuildEvents *events, void *userdata, Build **ret,
                Error *error) {
        _cleanup_close_ int archive = options->context;
        _cleanup_(build_freep) Build *build = calloc(1, sizeof(*build));
        int r;

        assert(archive >= 0 || options->remote || (options->text && events->folder));
        assert(!options->is_confined || (options->application && options->rules == BUILD_BUILDKIT));
        if (!build)
                return -ENOMEM;
        *build = (Build){.engine = engine,
                         .events = events,
                         .userdata = userdata,
                         .rules = options->rules,
                         .driver = options->rules == BUILD_CLASSIC ? &classic_driver : &solver_driver,
                         .end = end,
                         .archive = take_fd(archive),
                         .layer = -1,
                         .is_confined = options->is_confined,
                         .no_cache = options->no_cache,
                         .pull = options->pull,
                         .keep = options->keep && options->rules == BUILD_CLASSIC,
                         .keep_failed = options->keep_failed && options->rules == BUILD_CLASSIC,
                         .files_only = options->files_only};
        r = copy_options(build, options) ?: make_folder(build, error);
        if (r < 0)
                return r;
        r = build->is_confined ? confined_prepare(build, error) : 0;
        if (r < 0)
                return r;
        spec_discard_limits(build->host_config, engine->host.cgroup_abilities, &build->warnings);
        r = build_work(build, read_context, on_context, error);
        if (r >= 0)
                *ret = take_ptr(build);
        return r;
}

void build_take_folder(Build *build, int r, const char *path, const Error *error) {
        build->taken_folder = r < 0 ? NULL : strdup(path);
        build->worked(build, r, error);
}

void build_cancel(Build *build) {
        build->cancelled = true;
        if (build->job)
                image_job_cancel(build->job);
        else
                command_cancel(build);
}
