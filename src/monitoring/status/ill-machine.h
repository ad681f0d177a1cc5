#pragma once
/* Reads what fleet's overview says of a machine's illness (docs/formats/illness.md). Pure. */
#include <jansson.h>
#include <stdbool.h>

typedef enum IllKind {
        ILL_DISK_FAILED,
        ILL_DISK_READ_ONLY,
        ILL_DISK_HANGS,
        ILL_DISK_FULL,
        ILL_ENGINE_SILENT,
        ILL_ENGINE_FAILING,
        ILL_TUNNEL,
        ILL_PACKET_LOSS,
        ILL_STALLING,
        ILL_FLAPPING,
        ILL_OTHER, /* of a later release */
        ILL_KIND_COUNT,
} IllKind;

typedef unsigned IllSet;
#define ILL_BIT(kind) ((IllSet)1 << (kind))
#define ILL_OF_DISK                                                                                                    \
        (ILL_BIT(ILL_DISK_FAILED) | ILL_BIT(ILL_DISK_READ_ONLY) | ILL_BIT(ILL_DISK_HANGS) | ILL_BIT(ILL_DISK_FULL))
#define ILL_OF_ENGINE (ILL_BIT(ILL_ENGINE_SILENT) | ILL_BIT(ILL_ENGINE_FAILING))

/* These make a machine miss questions, and may pass by themselves. */
#define ILL_UNSTEADY (ILL_BIT(ILL_PACKET_LOSS) | ILL_BIT(ILL_STALLING) | ILL_BIT(ILL_FLAPPING))
#define ILL_ANY (ILL_BIT(ILL_KIND_COUNT) - 1)

/* What becomes of a unit that the illness harms. */
typedef enum IllFate {
        ILL_FATE_MOVES,
        ILL_FATE_RECOVERS,
        ILL_FATE_RESTS,
        ILL_FATE_SPARE,
        ILL_FATE_NO_REFUGE,
        ILL_FATE_WANDERED,
        ILL_FATE_UNGUARDED,
        ILL_FATE_STAYS,
        ILL_FATE_COUNT,
} IllFate;

/* All of it is borrowed from the overview. */
typedef struct IllMachine {
        IllSet illnesses;          /* 0: the report does not call the machine ill */
        IllKind worst;             /* only if there are illnesses */
        const char *path, *detail; /* of the worst; each may be "" */
        bool is_recovering, moves, has_refuge;
        const json_t *work; /* rows with "unit", "application", "volume" and "fate" */
} IllMachine;

/*
 * `illness` is that member of one of the overview's machines, and may be NULL. If no machine's tunnel reaches another, the
 * fault is not this machine's, and so that illness is left out.
 */
IllMachine ill_machine_read(const json_t *overview, const json_t *illness);

/* `row` is of IllMachine.work. A fate of a later release counts as ILL_FATE_STAYS. */
IllFate ill_machine_fate(const json_t *row);
