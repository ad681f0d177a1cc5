/* What the report says of the disks and the memory of machines, and of the store's quota. */
#include "base/json.h"
#include "base/text.h"
#include "client/fleet/memory-limits.h"
#include "monitoring/status/amounts.h"
#include "monitoring/status/judge.h"

enum { MEMORY_SHORT_PARTS = 25 }; /* less than this part of the memory is available */

static void judge_disk(Judge *judge, const json_t *machine) {
        const json_t *disk = json_object_get(machine, "disk");
        const char *name = json_text(machine, "name");

        if (!json_is_object(disk) && *json_text(machine, "diskFull")) /* it cannot be asked, but has told the store */
                judge_add_problem(judge, PROBLEM_DISK_FULL, name,
                                  str_printf("On %s, %s.", name, json_text(machine, "diskFull")),
                                  strdup("Make room there."));
        if (!json_flag(disk, "nearlyFull"))
                return;
        judge_add_problem(
                judge, PROBLEM_DISK_FULL, name,
                str_printf("A disk of %s is nearly full: %s of %s are free for %s. The machine gets no new units.",
                           name, amount_of_bytes((uint64_t)json_int(disk, "free")).text,
                           amount_of_bytes((uint64_t)json_int(disk, "size")).text, json_text(disk, "path")),
                str_printf("Make room there. \"docker image prune -a\" on %s removes the images that no container and "
                           "no kept version of an application uses.",
                           name));
}

static bool lacks_daemon(const json_t *machine) {
        return str_starts_with(json_text(machine, "state"), "no-");
}

void judge_disks(Judge *judge, DiskChoice choice) {
        const json_t *machine;
        size_t i;

        json_array_foreach (judge->machines, i, machine)
                if (lacks_daemon(machine) == (choice == DISKS_WITHOUT_DAEMON))
                        judge_disk(judge, machine);
}

/* A machine may use all its memory. That needs attention only as the likely cause of another problem. */
static void judge_shortage(Judge *judge, const json_t *machine, const json_t *usage) {
        const json_int_t available = json_int(usage, "memoryAvailable"), total = json_int(usage, "memoryTotal");
        const char *name = json_text(machine, "name");
        _cleanup_free_ char *text = NULL;

        if (!json_object_get(usage, "memoryAvailable") || available >= total / MEMORY_SHORT_PARTS)
                return;
        text = str_printf("%s is short of memory: %s of %s are available.", name,
                          amount_of_bytes((uint64_t)available).text, amount_of_bytes((uint64_t)total).text);
        judge->lacks_memory |= !text;
        if (!text)
                return;
        if (!json_find(json_object_get(judge->fleet, "troubles"), "machine", json_text(machine, "id")))
                judge_add_note(judge, "%s", text);
        else
                judge_add_problem(judge, PROBLEM_MEMORY, name, take_ptr(text),
                                  strdup("That may be why its units do not work. \"faering app top --sort memory\" "
                                         "shows which service takes it, and \"faering fleet top\" which other unit. "
                                         "mem_limit keeps a service within bounds."));
}

void judge_memory(Judge *judge) {
        _cleanup_buffer_ Buffer unlimited = BUFFER_INIT;
        const json_t *machine;
        size_t i;

        json_array_foreach (judge->machines, i, machine) {
                const json_t *usage = json_object_get(json_object_get(judge->facts, "usage"), json_text(machine, "id"));

                judge_shortage(judge, machine, usage);
                if (json_is_false(json_object_get(usage, "memoryLimits")))
                        text_list(&unlimited, json_text(machine, "name"));
        }
        if (buffer_length(&unlimited) > 0) /* such a machine works well as long as no unit needs a limit */
                judge_add_note(judge, "Memory limits are not enforced on %s: " MEMORY_LIMITS_REASON ".",
                               text_of(&unlimited));
}

void judge_quota(Judge *judge) {
        const json_t *quota = json_object_get(judge->facts, "quota");
        const uint64_t bytes = json_amount(quota, "bytes"), used = json_amount(quota, "used");

        if (bytes == 0 || used < bytes / 10 * 9)
                return;
        judge_add_problem(
                judge, PROBLEM_QUOTA, "",
                str_printf("The store's ordinary keys take %s, and their quota is %s. Writes that go beyond it are "
                           "refused.",
                           amount_of_bytes(used).text, amount_of_bytes(bytes).text),
                strdup("delete keys (\"faering store ls /\" lists them), or raise ETCD_QUOTA_BYTES on each member"));
}
