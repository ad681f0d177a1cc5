/* Reads Files= for those who have only a unit's text; see text-files.h. */
#include "fleet/unit/text-files.h"

#include <errno.h>

#include "fleet/unit/fleet-options.h"

int unit_text_files(const char *text, const char *name, StringList *ret) {
        _cleanup_unit_requirements_ UnitRequirements requirements = {0};
        _cleanup_unitfile_ UnitFile file = {0};
        int r;

        if (!strstr(text, "Files"))
                return 0;
        r = unitfile_parse(&file, slice_from(text), NULL, NULL);
        if (r < 0)
                return r == -ENOMEM ? r : 0;
        r = unit_requirements_read(&file, name, &requirements);
        if (r < 0)
                return r;
        string_list_swap(ret, &requirements.files);
        return 0;
}
