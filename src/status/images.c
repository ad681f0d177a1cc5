/*
 * What the report says of the images that no registry has. An engine announces a new image a moment after its deploy, so
 * too few holders are a problem only once another engine has failed to fetch it.
 */
#include "fleetclient/images.h"
#include "base/json.h"
#include "base/text.h"
#include "status/judge.h"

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

static json_t *list_images(const Judge *judge) {
        _cleanup_string_list_ StringList present = {0};
        const json_t *machine;
        size_t i;

        json_array_foreach (judge->machines, i, machine)
                if (!str_equals(json_text(machine, "state"), "down") &&
                    string_list_add(&present, json_text(machine, "id")) < 0)
                        return NULL;
        return fleet_images_list(json_object_get(judge->facts, "image-holders"), &present);
}

static void judge_failure(Judge *judge, const json_t *image, const char *what) {
        const char *app = json_text(image, "application"), *holder = json_item(json_object_get(image, "holders"), 0);

        if (*holder)
                judge_add_problem(judge, PROBLEM_IMAGE, app,
                                  str_printf("Only %s has the image of %s, and %s fails to take a copy: %s.", holder,
                                             what, json_text(image, "failedOn"), json_text(image, "problem")),
                                  strdup("The machine tries again by itself once that is corrected."));
        else
                judge_add_problem(
                        judge, PROBLEM_IMAGE, app,
                        str_printf("No machine that is on offers the image of %s, and it is in no registry.", what),
                        str_printf("Bring back a machine that has it, run \"faering offsite restore\", or "
                                   "deploy %s again.",
                                   app));
}

static void judge_scarce(Judge *judge, const json_t *image, Names *single, Names *lost) {
        const char *holder = json_item(json_object_get(image, "holders"), 0);
        _cleanup_buffer_ Buffer what = BUFFER_INIT;

        fleet_image_describe(image, &what);
        if (json_object_get(image, "problem") && json_array_size(json_object_get(image, "services")) > 0) {
                judge_failure(judge, image, text_of(&what));
        } else if (!*holder) {
                add_name(judge, lost, json_text(image, "application"));
        } else {
                (void)buffer_printf(&what, " on %s", machine_names_label(&judge->names, holder).text);
                add_name(judge, single, text_of(&what));
        }
}

json_t *judge_images(Judge *judge) {
        _cleanup_(names_deinit) Names single = {0}, lost = {0};
        json_t *images = list_images(judge), *image, *holder;
        size_t i, k;

        judge->lacks_memory |= !images;
        json_array_foreach (images, i, image) {
                json_t *holders = json_object_get(image, "holders");

                if (json_array_size(holders) < 2)
                        judge_scarce(judge, image, &single, &lost);
                json_array_foreach (holders, k, holder)
                        (void)json_string_set(holder, machine_names_label(&judge->names, json_as_text(holder)).text);
                (void)json_object_del(image, "failedOn");
        }
        note_names(judge, "Images that are in no registry, and on only one machine", &single);
        note_names(judge, "Applications with an earlier version whose image no machine that is on offers", &lost);
        return images;
}
