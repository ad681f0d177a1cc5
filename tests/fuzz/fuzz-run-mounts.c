/* The input is the rest of a unit file, from the value of its ExecStart= on. */
#include <assert.h>

#include "fleet/unit/container-use.h"
#include "fleet/unit/programs.h"
#include "fleet/unit/run-mounts.h"
#include "fleet/unit/validate.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        _cleanup_run_mounts_ RunMounts mounts = {0};
        _cleanup_container_use_ ContainerUse use = {0};
        _cleanup_unit_programs_ UnitPrograms programs = {0};
        _cleanup_unitfile_ UnitFile file = {0};

        (void)buffer_append_string(&text, "[Service]\nExecStart=");
        (void)buffer_append(&text, bytes, length);
        if (unitfile_parse(&file, buffer_slice(&text), NULL, NULL) < 0)
                return 0;
        assert(container_use_read(buffer_string(&text), "db@1.service", &use) == 0);
        assert(unit_programs_find(&file, &programs) == 0 && programs.needed.length <= UNIT_PROGRAMS_MAX);
        assert(run_mounts_find(&file, &mounts) == 0 && mounts.sources.length <= RUN_MOUNTS_MAX);
        for (size_t i = 0; i < mounts.sources.length; i++) {
                assert(mounts.options[i] && *mounts.sources.items[i]);
                run_mounts_describe(mounts.sources.items[i], &text);
        }
        (void)unit_validate_keys(&file, "db@.service", NULL);
        return 0;
}
