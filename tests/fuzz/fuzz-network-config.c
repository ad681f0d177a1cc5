/* Configurations of networks: the first byte says which format. What is taken gives units, whose lines are whole. */
#include <assert.h>

#include "host/boot/config/plan.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

static void check_lines(Buffer *text) {
        assert(buffer_failed(text) == 0);
        assert(buffer_length(text) == 0 || buffer_data(text)[buffer_length(text) - 1] == '\n');
        assert(buffer_length(text) == 0 || !memchr(buffer_data(text), '\0', buffer_length(text)));
}

/* cloud-init's formats always give a plan. No text of theirs can continue a line of a unit, or lead out of its folder. */
static void check_plan(NetworkFormat format, Slice text) {
        static const char folder[] = "/run/systemd/network/";
        _cleanup_boot_plan_ BootPlan plan = {0};
        Metadata metadata = {.has_network = true};
        const BootFacts facts = {.hostname = "h", .metadata = &metadata, .network = format};
        Error error = ERROR_NONE;

        assert(buffer_append(&metadata.network, text.data, text.length) == 0);
        assert(boot_plan_make(&facts, slice_from("#cloud-config\n"), &plan, &error) == 0);
        for (const Step *step = plan.steps; plan.length > 0 && step < plan.steps + plan.length; step++) {
                if (step->kind != STEP_FILE)
                        continue;
                assert(str_starts_with(step->path, folder) && !strchr(step->path + strlen(folder), '/'));
                assert(step->text[step->text_length - 1] == '\n' && !strpbrk(step->text, "\\\r\""));
                assert(!str_starts_with(step->text, "[Match]\n\n"));
        }
        metadata_deinit(&metadata);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length) {
        static int (*const parsers[])(Slice, Network *, Error *) = {network_parse_debian, network_parse_packet,
                                                                    network_parse_vmware};
        _cleanup_network_ Network network = {0};
        Error error = ERROR_NONE;
        int r;

        if (length == 0)
                return 0;
        if (bytes[0] % 5 >= ARRAY_SIZE(parsers)) {
                check_plan(bytes[0] % 5 == 3 ? NETWORK_OPENSTACK : NETWORK_CLOUD_INIT,
                           (Slice){(const char *)bytes + 1, length - 1});
                return 0;
        }
        r = parsers[bytes[0] % 5]((Slice){(const char *)bytes + 1, length - 1}, &network, &error);
        assert(r >= 0 || error.text[0]);
        for (size_t i = 0; r >= 0 && i < network.length; i++) {
                _cleanup_buffer_ Buffer text = BUFFER_INIT;

                assert(network.items[i].destinations.length == network.items[i].gateways.length);
                (void)network_format_netdev(&network.items[i], &text);
                (void)network_format_network(&network, &network.items[i], &text);
                check_lines(&text);
        }
        return 0;
}
