/* The folders and threads of a step. COPY, ADD and WORKDIR are done by place.c, and RUN by command.c. */
#include "containers/build/perform.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>

#include "containers/build/command.h"
#include "containers/build/place.h"
#include "containers/build/tree.h"
#include "containers/build/work.h"
#include "containers/engine/build-blocklist.h"
#include "os/file.h"

/* An archive without entries is two blocks of zeros. */
enum { EMPTY_ARCHIVE_SIZE = 1024 };

int perform_begin(Build *build, const Step *step, Image *image, Error *error) {
        assert(!build->step && step->changes_files);
        build->sources = calloc(step->n_inputs + 1, sizeof(*build->sources));
        if (!build->sources)
                return -ENOMEM;
        build->step = step;
        build->image = image;
        build->step_folder = str_printf("%s/step-%u", build->folder, build->steps_begun++);
        if (!build->step_folder)
                return -ENOMEM;
        for (size_t i = 0; i < step->n_inputs; i++) {
                build->sources[i] = (Sources){.step = step,
                                              .input = &step->inputs[i],
                                              .folder = str_printf("%s/input-%zu", build->step_folder, i),
                                              .blocklist = build->is_confined ? &build->blocklist : NULL,
                                              .progress = build_progress};
                if (!build->sources[i].folder)
                        return -ENOMEM;
        }
        return build_check(build, error);
}

int perform_use_image(Build *build, size_t at, const Image *image) {
        assert(at < build->step->n_inputs);
        build->sources[at].lower = image ? image_lower_directories(build->engine->images, image) : strdup("");
        return build->sources[at].lower ? 0 : -ENOMEM;
}

int perform_use_folder(Build *build, size_t at, const char *folder, bool remembers) {
        assert(at < build->step->n_inputs);
        build->sources[at].root = strdup(folder);
        build->sources[at].remembers = remembers;
        return build->sources[at].root ? 0 : -ENOMEM;
}

/* Most steps of a rebuild only read a context. They need no folder and no mounts, which is quicker. */
static bool needs_room(const Sources *sources) {
        return sources->lower || sources->step->kind == INSTRUCTION_ADD || sources->step->documents.length > 0;
}

static int find_one(Sources *sources, Error *error) {
        int r = needs_room(sources) ? tree_own_mounts(error) ?: file_make_folder(sources->folder, 0700, error) : 0;

        return r < 0 ? r : sources_find(sources, error);
}

static int find(ImageJob *job, void *input, Error *error) {
        const Build *build = input;
        const Step *step = build->step;

        for (size_t i = 0; i < step->n_inputs; i++) {
                int r;

                build->sources[i].userdata = job;
                r = find_one(&build->sources[i], error);
                if (r < 0)
                        return error_prefix(error, r, "%s%s failed", instruction_name(step->kind),
                                            step->kind == INSTRUCTION_RUN ? " --mount" : "");
        }
        return 0;
}

int perform_find(Build *build, BuildDone done, Error *error) {
        const int r = build->is_confined ? build_blocklist_make(build->engine, &build->blocklist, error) : 0;

        return r < 0 ? r : build_work(build, find, done, error);
}

static int place(ImageJob *job, void *input, Error *error) {
        Build *build = input;
        const Placing placing = {.step = build->step,
                                 .sources = build->step->n_inputs > 0 ? build->sources : NULL,
                                 .folder = build->step_folder,
                                 .lower = build->lower,
                                 .warnings = &build->warnings};
        int r = tree_own_mounts(error) ?: sources_mount(build->sources, error);

        (void)job;
        return r < 0 ? r : place_sources(&placing, build->layer, error);
}

int perform_start(Build *build, BuildDone done, Error *error) {
        int r = file_make_folder(build->step_folder, 0700, error);

        if (r < 0)
                return r;
        build->layer = open(build->step_folder, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
        if (build->layer < 0)
                return error_set_errno(error, -errno, "cannot make a layer");
        if (build->step->kind == INSTRUCTION_RUN)
                return command_start(build, done, error);
        build->lower = build->image ? image_lower_directories(build->engine->images, build->image) : strdup("");
        return build->lower ? build_work(build, place, done, error) : -ENOMEM;
}

int perform_take_layer(Build *build) {
        _cleanup_close_ int layer = take_fd(build->layer);

        if (layer < 0 || lseek(layer, 0, SEEK_END) == EMPTY_ARCHIVE_SIZE)
                return -1;
        (void)lseek(layer, 0, SEEK_SET); /* cannot fail for a file */
        return take_fd(layer);
}

void perform_end(Build *build) {
        if (!build->step)
                return;
        for (size_t i = 0; i < build->step->n_inputs; i++)
                sources_deinit(&build->sources[i]);
        free(take_ptr(build->sources));
        if (build->layer >= 0)
                (void)close(take_fd(build->layer));
        if (build->step_folder)
                image_store_discard(build->engine->images, build->step_folder);
        free(take_ptr(build->step_folder));
        free(take_ptr(build->lower));
        build->step = NULL;
        build->image = NULL;
}
