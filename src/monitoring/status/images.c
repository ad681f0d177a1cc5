/*
 * What the report says of the images of applications. An engine announces a new image a moment after its deploy, so
 * too few holders are a problem only once another engine has failed to fetch it.
 */
#include "client/fleet/images.h"
#include "base/json.h"
#include "base/text.h"
#include "client/fleet/copies.h"
#include "monitoring/status/judge.h"

enum { NAMED_MAX = 5 };

/* Names that make one note. */
typedef struct Names {
        StringList all;
        Buffer text;
} Names;

static void names_deinit(Names *names) {
        string_list_deinit(&names->all);
        buffer_deinit(&names->text);
}

static void add_name(Judge *judge, Names *names, const char *name) {
        if (string_list_contains(&names->all, name))
                return;
        judge->lacks_memory |= string_list_add(&names->all, name) < 0;
        if (names->all.length <= NAMED_MAX)
                text_list(&names->text, name);
}

static void note_names(Judge *judge, const char *what, Names *names) {
        if (names->all.length > NAMED_MAX)
                (void)buffer_printf(&names->text, " and %zu more", names->all.length - NAMED_MAX);
        if (names->all.length > 0)
                judge_add_note(judge, "%s: %s.", what, text_of(&names->text));
}

static json_t *list_images(const Judge *judge, FleetImages which) {
        _cleanup_string_list_ StringList present = {0};
        const json_t *machine;
        size_t i;

        json_array_foreach (judge->machines, i, machine)
                if (!str_equals(json_text(machine, "state"), "down") &&
                    string_list_add(&present, json_text(machine, "id")) < 0)
                        return NULL;
        return fleet_images_list(json_object_get(judge->facts, "image-holders"), &present, which);
}

static void judge_failure(Judge *judge, const json_t *image, FleetImages which, const char *what) {
        const char *app = json_text(image, "application"), *holder = json_item(json_object_get(image, "holders"), 0);

        if (*holder)
                judge_add_problem(judge, PROBLEM_IMAGE, app,
                                  str_printf("Only %s has the image of %s, and %s fails to take a copy: %s.", holder,
                                             what, json_text(image, "failedOn"), json_text(image, "problem")),
                                  strdup("The machine tries again by itself once that is corrected."));
        else if (which == FLEET_IMAGES_PINNED)
                judge_add_problem(
                        judge, PROBLEM_IMAGE, app,
                        str_printf("No machine that is on offers the image of %s, and %s fails to pull it: %s.", what,
                                   json_text(image, "failedOn"), json_text(image, "problem")),
                        str_printf("Bring back a machine that has it, or run \"%s\". If the "
                                   "registry has deleted it, \"faering app update %s\" takes the present one.",
                                   judge_restore_command(judge), app));
        else
                judge_add_problem(
                        judge, PROBLEM_IMAGE, app,
                        str_printf("No machine that is on offers the image of %s, and it is in no registry.", what),
                        str_printf("Bring back a machine that has it, run \"%s\", or deploy %s again.",
                                   judge_restore_command(judge), app));
}

/* A single server has each image only once. For that of a registry, this is worth a note only if a copy has failed. */
static void judge_scarce(Judge *judge, const json_t *image, FleetImages which, Names *single, Names *lost) {
        const char *holder = json_item(json_object_get(image, "holders"), 0);
        _cleanup_buffer_ Buffer what = BUFFER_INIT;

        fleet_image_describe(image, &what);
        if (json_object_get(image, "problem") && json_array_size(json_object_get(image, "services")) > 0) {
                judge_failure(judge, image, which, text_of(&what));
        } else if (!*holder) {
                add_name(judge, lost, json_text(image, "application"));
        } else if (which == FLEET_IMAGES_IN_NO_REGISTRY || json_object_get(image, "problem")) {
                (void)buffer_printf(&what, " on %s", machine_names_label(&judge->names, holder).text);
                add_name(judge, single, text_of(&what));
        }
}

static bool is_unfit(const Judge *judge, const json_t *machine, const json_t *architectures) {
        const json_t *usage = json_object_get(json_object_get(judge->facts, "usage"), json_text(machine, "id"));

        for (size_t i = 0; i < json_array_size(architectures); i++)
                if (!fleet_image_is_foreign(json_item(architectures, i), json_text(usage, "architecture")))
                        return false;
        return json_array_size(architectures) > 0 && !json_flag(machine, "voteOnly");
}

/* Names the machines for whose architecture nobody holds the image. They also become its "unfit". */
static void judge_architectures(Judge *judge, json_t *image, FleetImages which) {
        const json_t *architectures = json_object_get(image, "architectures"), *machine;
        _cleanup_buffer_ Buffer what = BUFFER_INIT, names = BUFFER_INIT, held = BUFFER_INIT;
        const char *problem = json_text(image, "problem");
        json_auto_t *unfit = json_array();
        size_t i;

        json_array_foreach (judge->machines, i, machine)
                if (is_unfit(judge, machine, architectures))
                        judge->lacks_memory |= json_array_append(unfit, json_object_get(machine, "name")) < 0;
        judge->lacks_memory |= json_object_set(image, "unfit", unfit) < 0;
        if (json_array_size(unfit) == 0 || json_array_size(json_object_get(image, "services")) == 0)
                return;
        fleet_image_describe(image, &what);
        copies_join(unfit, &names);
        copies_join(architectures, &held);
        if (which == FLEET_IMAGES_PINNED && *problem)
                (void)buffer_printf(&held, ", and the pull of another has failed: %s", problem);
        else if (which == FLEET_IMAGES_PINNED)
                (void)buffer_append_string(&held, ", and another would have to come from the registry");
        judge_add_note(judge, "%s could not go to %s. The cluster has the image only for %s.", text_of(&what),
                       text_of(&names), text_of(&held));
}

static json_t *judge_list(Judge *judge, FleetImages which, Names *single, Names *lost) {
        json_t *images = list_images(judge, which), *image, *holder;
        size_t i, k;

        judge->lacks_memory |= !images;
        json_array_foreach (images, i, image) {
                json_t *holders = json_object_get(image, "holders");

                if (json_array_size(holders) < 2)
                        judge_scarce(judge, image, which, single, lost);
                judge_architectures(judge, image, which);
                json_array_foreach (holders, k, holder)
                        (void)json_string_set(holder, machine_names_label(&judge->names, json_as_text(holder)).text);
                (void)json_object_del(image, "failedOn");
        }
        return images;
}

void judge_images(Judge *judge) {
        _cleanup_(names_deinit) Names single = {0}, single_pinned = {0}, lost = {0};

        judge->images = judge_list(judge, FLEET_IMAGES_IN_NO_REGISTRY, &single, &lost);
        judge->pinned_images = judge_list(judge, FLEET_IMAGES_PINNED, &single_pinned, &lost);
        note_names(judge, "Images that are in no registry, and on only one machine", &single);
        note_names(judge, "Images of registries that no second machine could take", &single_pinned);
        note_names(judge, "Applications with an earlier version whose image no machine that is on offers", &lost);
}
