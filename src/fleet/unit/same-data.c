/* Matches the names of volumes against the patterns of SameData=, and refuses a unit whose instances could not differ. */
#include "fleet/unit/same-data.h"

#include <errno.h>

#include "fleet/unit/volume-name.h"

bool same_data_fits(const char *pattern, const char *volume) {
        const size_t before = strcspn(pattern, SAME_DATA_ANY);
        const char *after = pattern + before + 1;
        const size_t length = strlen(volume);
        size_t digits;

        if (!pattern[before] || length < strlen(pattern) || strncmp(pattern, volume, before) != 0)
                return false;
        digits = length - before - strlen(after);
        return strspn(volume + before, "0123456789") >= digits && str_equals(volume + before + digits, after);
}

int same_data_check(const UnitRequirements *requirements, Error *error) {
        const StringList *volumes = &requirements->volumes, *patterns = &requirements->same_data;

        if (volumes->length == 0)
                return error_set(error, -EINVAL, "it needs Volume= in the same unit");
        if (requirements->copying.recover_after > 0)
                return error_set(error, -EINVAL,
                                 "it cannot be used with RecoverAfter=, which would take one instance back to a copy");
        if (requirements->together.length > 0 || requirements->peers.length > 0)
                return error_set(
                        error, -EINVAL,
                        "it cannot be used with Together= or MachineOf=, because each instance is placed alone");
        for (size_t i = 0; i < volumes->length; i++) {
                if (volume_is_path(volumes->items[i]))
                        return error_set(error, -EINVAL, "it is for named volumes, and %.200s is a path",
                                         volumes->items[i]);
                if (patterns->length != volumes->length || !same_data_fits(patterns->items[i], volumes->items[i]))
                        return error_set(error, -EINVAL,
                                         "it is for the instances 1, 2, 3 and so on of a template, and each volume "
                                         "must have %%i in its name once. That is not so for %.200s",
                                         volumes->items[i]);
        }
        return 0;
}

static const char *find_beside(const StringList *keys, const char *key, const StringList *values) {
        for (size_t i = 0; i < keys->length && i < values->length; i++)
                if (str_equals(keys->items[i], key))
                        return values->items[i];
        return NULL;
}

const char *same_data_pattern_in(const UnitRequirements *requirements, const char *volume) {
        return find_beside(&requirements->volumes, volume, &requirements->same_data);
}

const char *same_data_volume_in(const UnitRequirements *requirements, const char *pattern) {
        return find_beside(&requirements->same_data, pattern, &requirements->volumes);
}
