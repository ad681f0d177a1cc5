/* An application's records: any JSON reads as a head, a version and instances, and what was read is written as it reads again. */
#include <assert.h>

#include "app/model/application.h"
#include "app/model/edition.h"
#include "app/model/queue.h"
#include "base/encode.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

static void check_head(const json_t *record) {
        _cleanup_head_ Head head = {0}, again = {0};
        json_auto_t *first = NULL, *second = NULL;

        assert(head_read(record, &head) == 0);
        first = head_write(&head);
        assert(first && head_read(first, &again) == 0);
        second = head_write(&again);
        assert(again.current == head.current && head_unfinished(&again) == head_unfinished(&head) && second);
}

static void check_version(const json_t *record) {
        _cleanup_version_ Version *version = NULL, *again = NULL;
        json_auto_t *written = NULL;

        assert(version_read(record, &version) == 0);
        written = version_write(version);
        assert(written && version_read(written, &again) == 0 && version_has_same_services(version, again));
}

static void check_edition(const json_t *record) {
        _cleanup_edition_ Edition *edition = NULL, *again = NULL;
        _cleanup_buffer_ Buffer archive = BUFFER_INIT;
        json_auto_t *written = NULL;

        if (edition_read(record, &edition, NULL) < 0)
                return;
        written = edition_write(edition);
        assert(written && edition_read(written, &again, NULL) == 0 && editions_agree(edition, again, ""));
        assert(edition_pack(edition, "", &archive) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length) {
        const Slice text = {length ? (const char *)bytes : "", length};
        json_auto_t *record = json_loadb(text.data, text.length, 0, NULL);
        _cleanup_(instances_deinit) Instances instances = {0};
        _cleanup_(origin_deinit) Origin origin = {0};
        const Commit listed = commit_from_listing(text), archived = commit_from_archive(text);
        QueueWaiter waiter = {.application = "shop", .user = "key:ci", .place = 2};

        assert(utf8_is_valid(slice_from(listed.subject)) && !strchr(listed.subject, '\n') && archived.time >= 0);
        (void)queue_look(&waiter, record, 1);
        assert(queue_look(&waiter, record, 1 + QUEUE_PATIENCE).ahead <= json_array_size(record));
        assert(origin_add_remote(&origin, text) == 0);
        if (json_is_object(record)) {
                check_head(record);
                check_version(record);
                check_edition(record);
        }
        assert(instances_read(&instances, "shop", record) == 0);
        instances_foreach (&instances, instance)
                assert(instance_verdict(instance, SERVICE_LASTING).why);
        return 0;
}
