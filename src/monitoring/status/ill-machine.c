/* Turns the words of an illness into enums. */
#include "monitoring/status/ill-machine.h"

#include "base/json.h"

static IllKind find_kind(const char *word) {
        static const char *const words[ILL_OTHER] = {
                [ILL_DISK_FAILED] = "disk-failed",
                [ILL_DISK_READ_ONLY] = "disk-read-only",
                [ILL_DISK_HANGS] = "disk-hangs",
                [ILL_DISK_FULL] = "disk-full",
                [ILL_ENGINE_SILENT] = "engine-silent",
                [ILL_ENGINE_FAILING] = "engine-failing",
                [ILL_TUNNEL] = "tunnel",
                [ILL_PACKET_LOSS] = "packet-loss",
                [ILL_STALLING] = "stalling",
                [ILL_FLAPPING] = "flapping",
        };

        for (IllKind kind = 0; kind < ILL_OTHER; kind++)
                if (str_equals(words[kind], word))
                        return kind;
        return ILL_OTHER;
}

/* A machine that only votes has no containers, and so needs no tunnel. */
static bool are_all_tunnels_ill(const json_t *overview) {
        const json_t *machine;
        size_t i;

        json_array_foreach (json_object_get(overview, "machines"), i, machine)
                if (json_flag(machine, "present") && !json_flag(machine, "voteOnly") &&
                    !json_has_text(json_object_get(json_object_get(machine, "illness"), "ill"), "tunnel"))
                        return false;
        return true;
}

IllMachine ill_machine_read(const json_t *overview, const json_t *illness) {
        const json_t *words = json_object_get(illness, "ill");
        IllMachine machine = {
                .path = "",
                .detail = "",
                .is_recovering = json_flag(illness, "recovering"),
                .moves = json_flag(illness, "moves"),
                .has_refuge = json_flag(illness, "refuge"),
        };

        for (size_t i = 0; i < json_array_size(words); i++) {
                const IllKind kind = find_kind(json_item(words, i));

                if (kind == ILL_TUNNEL && are_all_tunnels_ill(overview))
                        continue;
                if (machine.illnesses == 0)
                        machine.worst = kind;
                machine.illnesses |= ILL_BIT(kind);
                machine.work = json_object_get(illness, "work");
                if (i > 0)
                        continue;
                machine.path = json_text(illness, "path");
                machine.detail = json_text(illness, "detail");
        }
        return machine;
}

IllFate ill_machine_fate(const json_t *row) {
        static const char *const words[ILL_FATE_COUNT] = {
                [ILL_FATE_MOVES] = "moves",         [ILL_FATE_RECOVERS] = "recovers",
                [ILL_FATE_RESTS] = "rests",         [ILL_FATE_SPARE] = "spare",
                [ILL_FATE_NO_REFUGE] = "no-refuge", [ILL_FATE_WANDERED] = "wandered",
                [ILL_FATE_UNGUARDED] = "unguarded", [ILL_FATE_STAYS] = "stays",
        };
        const size_t fate = json_word(row, "fate", words, ILL_FATE_COUNT);

        return fate < ILL_FATE_COUNT ? (IllFate)fate : ILL_FATE_STAYS;
}
