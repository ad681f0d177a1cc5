/* See build-modes.h. cli/containers/build-context.c converts the modes. */
#include "app/deploy/build-modes.h"

#include <errno.h>
#include <sys/stat.h>

#include "app/deploy/checkout.h"
#include "os/user-file.h"

void build_modes_deinit(BuildModes *modes) {
        free(modes->checkout);
        *modes = (BuildModes){0};
}

static bool wants_nothing(const StringList *rules, const char *name) {
        (void)rules;
        (void)name;
        return false;
}

/* The script sends the folder without its entries. If that fails, the build will say why. */
static unsigned read_folder_mode(const char *context) {
        char rule[] = "# only the folder",
             skip[] = "./*\t-"; /* no .dockerignore gives this rule, so no build gets the copy */
        const StringList rules = {.items = (char *[]){rule, NULL}, .length = 1};
        const UserFileFilter filter = {&rules, wants_nothing, {.items = (char *[]){skip, NULL}, .length = 1}};
        _cleanup_free_ char *folder = NULL;
        struct stat status;

        if (context[0] != '/' || user_file_fetch(context, &filter, &folder, &(Error){0}) < 0 ||
            stat(folder, &status) < 0)
                return 0;
        return status.st_mode & ACCESSPERMS;
}

/* Any other mode, such as the 700 of mktemp, says nothing of the files. */
static bool tells_umask(unsigned mode) {
        return app_modes_are_alike(mode, 0755);
}

int build_modes_choose(const App *app, const Service *old, const char *project, const char *context, BuildModes *ret) {
        const unsigned own = read_folder_mode(context);
        BuildModes modes = {.own = own, .packed = own, .checkout = checkout_name_folder(project)};

        if (!modes.checkout)
                return -ENOMEM;
        if (old && old->image.is_built && tells_umask(own)) {
                const char *last = app->state.current->folder; /* "" after a push */

                if (old->context_mode == 0)
                        modes.may_differ = *last && !str_equals(last, modes.checkout);
                else if (tells_umask(old->context_mode) && !str_equals(old->context_checkout, modes.checkout))
                        modes.packed = old->context_mode;
        }
        *ret = modes;
        return 0;
}

void build_modes_swap(BuildModes *modes) {
        modes->packed ^= APP_UMASK_BITS;
}

const char *build_modes_option(const BuildModes *modes) {
        if (modes->packed == modes->own)
                return NULL;
        return modes->packed & S_IWGRP ? "--with-group-write" : "--without-group-write";
}

int build_modes_note(const App *app, const BuildModes *modes, const Service *old, Service *service) {
        const char *giver = modes->checkout;

        if (modes->packed != modes->own) {
                giver = old->context_mode > 0 ? old->context_checkout : app->state.current->folder;
                ui_say(app->ui,
                       "%s keeps the file modes of its earlier builds (%s). A deploy with --no-cache brings yours\n",
                       service->name, modes->packed & S_IWGRP ? "664 and 775" : "644 and 755");
        }
        service->context_mode = modes->packed;
        return keep_text(&service->room, giver, &service->context_checkout);
}
