/* Searches the units with volumes. Few have SameData=, and a cluster without any pays nothing. */
#include "fleet/schedule/same-data.h"

#include <errno.h>

#include "fleet/schedule/copy-group.h"
#include "fleet/schedule/picture-internal.h"

const char *picture_pattern_of_volume(const Picture *picture, const char *volume) {
        for (size_t i = 0; picture->with_same_data > 0 && i < picture->with_volumes.length; i++) {
                const StringList *patterns = &picture->with_volumes.items[i]->requirements->same_data;

                for (size_t k = 0; k < patterns->length; k++)
                        if (same_data_fits(patterns->items[k], volume))
                                return patterns->items[k];
        }
        return NULL;
}

const char *picture_same_data(const Picture *picture, const char *volume) {
        for (size_t i = 0; picture->with_same_data > 0 && i < picture->with_volumes.length; i++) {
                const char *pattern = same_data_pattern_in(picture->with_volumes.items[i]->requirements, volume);

                if (pattern)
                        return pattern;
        }
        return NULL;
}

bool picture_could_take(const Picture *picture, const PictureUnit *unit, const char *machine) {
        const PictureMachine *known = picture_machine(picture, machine);
        _cleanup_copy_group_ CopyGroup group = {0};

        if (!known || !known->present)
                return false;
        /* A volume without a home is in no group. */
        if (copy_group_of_unit(picture, picture_unit_name(unit), &group) < 0 ||
            string_list_add_all(&group.volumes, &unit->requirements->volumes) < 0)
                return false;
        return copy_group_could_run(picture, &group, machine);
}

static int compare_names(const void *a, const void *b) {
        return strcmp(picture_unit_name(*(PictureUnit *const *)a), picture_unit_name(*(PictureUnit *const *)b));
}

int picture_list_same_data(const Picture *picture, const char *pattern, PictureUnits *units) {
        for (size_t i = 0; i < picture->with_volumes.length; i++) {
                PictureUnit *unit = picture->with_volumes.items[i];

                if (same_data_volume_in(unit->requirements, pattern) && picture_units_add(units, unit) < 0)
                        return -ENOMEM;
        }
        if (units->length > 1)
                qsort((void *)units->items, units->length, sizeof(*units->items), compare_names);
        return 0;
}
