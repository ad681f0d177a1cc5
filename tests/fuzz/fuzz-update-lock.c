/* A semaphore that anybody may have written, and the body of a FleetLock request. */
#include <assert.h>

#include "host/update/rules/fake-system.h"
#include "host/update/rules/fleetlock.h"
#include "host/update/rules/semaphore.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length) {
        const Slice text = {length ? (const char *)bytes : "", length};
        const FleetlockRequest request = {.method = slice_from("POST"),
                                          .path = slice_from("/v1/pre-reboot"),
                                          .body = text,
                                          .protocol = slice_from("true")};
        json_auto_t *semaphore = semaphore_parse(text);
        FakeCluster cluster = {0};
        FleetlockAnswer answer;

        if (semaphore && semaphore_take(semaphore, "id", "name") == SEMAPHORE_CHANGED) {
                assert(semaphore_take(semaphore, "id", "name") == SEMAPHORE_UNCHANGED);
                assert(semaphore_release(semaphore, "id") == SEMAPHORE_CHANGED);
                assert(semaphore_release(semaphore, "id") == SEMAPHORE_UNCHANGED);
        }
        fleetlock_handle(&fake_cluster_add(&cluster, true)->system, &request, &answer);
        assert(answer.status == (cluster.index > 0 ? 200 : 400) && answer.text.text[0]);
        return 0;
}
