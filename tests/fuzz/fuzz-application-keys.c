/* The input is an [X-Fleet] section. Each port that was read is written and read again as the same. */
#include <assert.h>

#include "fleet/unit/application-keys.h"
#include "fleet/unit/validate.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length) {
        _cleanup_unit_requirements_ UnitRequirements read = {0}, copy = {0};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        _cleanup_unitfile_ UnitFile file = {0};

        (void)buffer_printf(&text, "[X-Fleet]\n%.*s", (int)length, length ? (const char *)bytes : "");
        if (unitfile_parse(&file, buffer_slice(&text), NULL, NULL) < 0)
                return 0;
        assert(unit_requirements_read(&file, "web@1.service", &read) == 0 && unit_requirements_copy(&read, &copy) == 0);
        assert(unit_text_has_application_keys(buffer_slice(&text)) == (unit_application_key(&copy) != NULL));
        assert(unit_validate_keys(&file, "web@1.service", NULL) < 0 || !copy.fault);
        for (size_t i = 0; i < copy.n_ports; i++) {
                UnitPort again;

                buffer_clear(&text);
                unit_port_format(&copy.ports[i], &text);
                assert(unit_port_parse(buffer_string(&text), &again, NULL) == 0);
                assert(memcmp(&again, &copy.ports[i], sizeof(again)) == 0);
        }
        (void)machine_names_admit(&copy.machine_names, "m1.example");
        return 0;
}
