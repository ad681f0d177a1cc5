/* --blkio-weight, --blkio-weight-device and --device-{read,write}-{bps,iops}. */
#include <errno.h>

#include "containers/runtime/json-fields.h"
#include "containers/runtime/spec.h"

enum { WEIGHT_MIN = 10, WEIGHT_MAX = 1000 };

typedef struct LimitKind {
        const char *docker_list, *docker_member, *oci_list, *oci_member;
} LimitKind;

static const LimitKind kinds[] = {
        {"BlkioWeightDevice", "Weight", "weightDevice", "weight"},
        {"BlkioDeviceReadBps", "Rate", "throttleReadBpsDevice", "rate"},
        {"BlkioDeviceWriteBps", "Rate", "throttleWriteBpsDevice", "rate"},
        {"BlkioDeviceReadIOps", "Rate", "throttleReadIOPSDevice", "rate"},
        {"BlkioDeviceWriteIOps", "Rate", "throttleWriteIOPSDevice", "rate"},
};

static int add_limit(const json_t *entry, const LimitKind *kind, ContainerSpec *spec, Error *error) {
        SpecBlockLimit *limits, *limit;
        int r;

        if (spec->n_block_limits >= SPEC_DEVICES_MAX)
                return error_set(error, -EINVAL, "more than %d block I/O limits", SPEC_DEVICES_MAX);
        limits = reallocarray(spec->block_limits, spec->n_block_limits + 1, sizeof(*limits));
        if (!limits)
                return -ENOMEM;
        spec->block_limits = limits;
        limit = &limits[spec->n_block_limits++];
        *limit = (SpecBlockLimit){.list = kind->oci_list, .member = kind->oci_member};
        r = json_field_get_string(entry, "Path", &limit->path, error);
        if (r >= 0)
                r = json_field_get_i64(entry, kind->docker_member, &limit->value, error);
        if (r >= 0 && (!limit->path || limit->value < 0))
                return error_set(error, -EINVAL, "each entry of %s needs a Path and a %s of 0 or more",
                                 kind->docker_list, kind->docker_member);
        return r;
}

int spec_block_io_parse(const json_t *host_config, ContainerSpec *spec, Error *error) {
        int r = json_field_get_i64(host_config, "BlkioWeight", &spec->block_weight, error);

        if (spec->block_weight > 0 && (spec->block_weight < WEIGHT_MIN || spec->block_weight > WEIGHT_MAX))
                return error_set(error, -EINVAL, "Range of blkio weight is from %d to %d", WEIGHT_MIN, WEIGHT_MAX);
        for (size_t i = 0; r >= 0 && i < ARRAY_SIZE(kinds); i++) {
                json_t *list;

                r = json_field_get_array(host_config, kinds[i].docker_list, &list, error);
                for (size_t k = 0; r >= 0 && k < json_array_size(list); k++)
                        r = add_limit(json_array_get(list, k), &kinds[i], spec, error);
        }
        return r;
}
