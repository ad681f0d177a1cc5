/*
 * Judges the chronicle that the daemons have written. No event is there twice, whichever answers were lost. The events of each
 * machine alternate between coming and going, whoever led, and the last one is true.
 */
#include "events.h"

#include <stdio.h>

#include "fleet/registry/recorder.h"
#include "transfers.h"

#define SAY(...) ((void)snprintf(ret, size, __VA_ARGS__), false)

static Usec read_clock(void *userdata) {
        return machine_clock(userdata);
}

static WallUsec read_wall(void *userdata) {
        const Machine *machine = userdata;

        return machine->world->guards ? world_wall(machine->world) : (WallUsec)machine_clock(machine);
}

static void on_wake(void *userdata) {
        ((Machine *)userdata)->awake = true;
}

static void on_note(void *userdata, const char *text) {
        world_tell(((Machine *)userdata)->world, userdata, "%s", text);
}

void events_daemon_starts(Machine *machine) {
        const RecorderConfig config = {.machine = machine->id,
                                       .wall = read_wall,
                                       .now = read_clock,
                                       .wake = on_wake,
                                       .note = on_note,
                                       .userdata = machine};

        if (!machine->old)
                recorder_enable(machine->registry, &config);
}

static bool story_is_true(const World *world, const Machine *machine, char *ret, size_t size) {
        const Chronicle *chronicle = recorder_chronicle(world->seen);
        const ChronicleBatch *before = NULL;

        list_foreach (&chronicle->batches, node) {
                const ChronicleBatch *batch = container_of(node, ChronicleBatch, link);

                if (!batch->machine || !str_equals(batch->machine, machine->id))
                        continue;
                if (before && before->whereabouts == batch->whereabouts && before->registered == batch->registered)
                        return SAY("the event %s repeats the one before it", batch->name);
                before = batch;
        }
        if ((before && before->whereabouts == WHEREABOUTS_HERE) == machine->lost)
                return SAY("machine %.4s is %s, and its last event does not say so", machine->id,
                           machine->lost ? "lost" : "well");
        return true;
}

bool events_are_settled(World *world, char *ret, size_t size) {
        const Chronicle *chronicle = recorder_chronicle(world->seen);
        _cleanup_map_ Map values = {0};

        map_foreach (&chronicle->by_name, entry) {
                ChronicleBatch *batch = entry->value;
                void *twin = NULL;

                if (map_put(&values, slice_from(batch->value), batch, &twin) < 0)
                        abort();
                if (twin)
                        return SAY("the events of %s are recorded twice", batch->name);
        }
        if (chronicle_surplus(chronicle, 0))
                return SAY("the chronicle of events exceeds its limits");
        for (size_t i = 0; i < world->plan.machines; i++)
                if (!story_is_true(world, &world->machines[i], ret, size))
                        return false;
        return true;
}
