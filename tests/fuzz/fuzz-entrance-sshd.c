/* Whatever systemd and sshd's files say, the result is a set of valid ports. The input stands for all of them. */
#include <assert.h>

#include "fleet/entrance/rules/host.h"
#include "fleet/entrance/rules/sshd.h"

enum { READS_MAX = 8 };

static char *input;
static unsigned reads;

static int read_files(_unused_ const char *pattern, StringList *texts) {
        return reads++ < READS_MAX ? string_list_add(texts, input) : 0;
}

static uint16_t find_service(_unused_ const char *name) {
        return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length) {
        json_auto_t *ports = json_object();
        const json_t *unit;
        const char *host;

        reads = 0;
        input = slice_dup((Slice){(const char *)bytes, length});
        if (input && sshd_find_ports(&(SshdSystem){read_files, find_service}, input, ports) == 0)
                json_object_foreach (ports, host, unit)
                        assert(entrance_host_port(host) > 0);
        free(take_ptr(input));
        return 0;
}
