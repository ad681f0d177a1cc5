/* A unit is placed only when all machines have looked. Otherwise the quickest would get every instance. */
#include "fleet/schedule/paths.h"

#include <errno.h>

#include "fleet/schedule/homes.h"
#include "fleet/schedule/picture-internal.h"
#include "fleet/schedule/teams.h"

int picture_set_paths(Picture *picture, const char *id, const PathFindings *findings) {
        PictureMachine *machine = picture_machine(picture, id);

        if (!machine)
                return -ENOENT;
        picture_touch_machine(picture, machine);
        path_findings_deinit(&machine->paths);
        machine->knows_paths = findings;
        return findings ? path_findings_put_all(&machine->paths, findings) : 0;
}

int picture_assume_paths(Picture *picture, const PictureUnit *unit) {
        const StringList *paths = &unit->requirements->paths;

        for (size_t i = 0; i < paths->length; i++)
                for (size_t slot = 0; slot < picture->n_slots; slot++) {
                        PictureMachine *machine = picture->slots[slot];

                        if (machine && path_findings_get(&machine->paths, paths->items[i]).content == PATH_UNASKED &&
                            path_findings_put(&machine->paths, paths->items[i],
                                              (PathFinding){.content = PATH_PRESENT}) < 0)
                                return -ENOMEM;
                }
        return 0;
}

static bool any_machine_says(const Picture *picture, const char *path, PathContent content) {
        for (size_t slot = 0; slot < picture->n_slots; slot++) {
                const PictureMachine *machine = picture->slots[slot];

                if (machine && machine->present && machine->knows_paths && !machine->only_votes &&
                    path_findings_get(&machine->paths, path).content == content)
                        return true;
        }
        return false;
}

/* A path in a volume is what some unit writes. Other machines may have old files of it. */
static ObstacleKind judge_path(const Picture *picture, const PictureUnit *unit, const char *path,
                               const PictureMachine *machine, bool staying, const char **ret_phrase) {
        const PathContent content = path_findings_get(&machine->paths, path).content;
        const bool suffices = content == PATH_PRESENT ||
                              (content == PATH_EMPTY && string_list_contains(&unit->requirements->empty_paths, path));
        const char *home = picture_home_around(picture, path);

        if (home) {
                *ret_phrase = "lies in a volume of another machine";
                if (!str_equals(home, machine->id))
                        return OBSTACLE_PATH;
        }
        *ret_phrase = path_content_phrase(content);
        if (!suffices && path_is_lacking(content))
                return OBSTACLE_PATH;
        if (staying)
                return OBSTACLE_KINDS;
        if (!suffices)
                return OBSTACLE_UNANSWERED;
        *ret_phrase = "has not been looked at by all machines";
        return any_machine_says(picture, path, PATH_UNASKED) ? OBSTACLE_UNANSWERED : OBSTACLE_KINDS;
}

ObstacleKind paths_obstacle(const Picture *picture, const PictureUnit *unit, const PictureMachine *machine,
                            bool staying, char **ret_why) {
        const StringList *paths = &unit->requirements->paths;

        if (paths->length > 0 && !machine->knows_paths) {
                if (ret_why)
                        *ret_why = strdup("its release does not know NeedsPath=");
                return OBSTACLE_RELEASE;
        }
        for (size_t i = 0; i < paths->length; i++) {
                const char *phrase;
                const ObstacleKind kind = judge_path(picture, unit, paths->items[i], machine, staying, &phrase);

                if (kind == OBSTACLE_KINDS)
                        continue;
                if (ret_why)
                        *ret_why = str_printf("%s %s", paths->items[i], phrase);
                return kind;
        }
        return OBSTACLE_KINDS;
}

bool paths_are_open(const Picture *picture, const PictureUnit *unit) {
        for (size_t i = 0; i < (unit->team ? unit->team->members.length : 1); i++) {
                const StringList *paths = &(unit->team ? unit->team->members.items[i] : unit)->requirements->paths;

                for (size_t k = 0; k < paths->length; k++)
                        if (any_machine_says(picture, paths->items[k], PATH_UNASKED) ||
                            any_machine_says(picture, paths->items[k], PATH_SILENT))
                                return true;
        }
        return false;
}
