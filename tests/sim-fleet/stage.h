#pragma once
/* A guarded group on three voters, and in every second seed a worker. Scenes begin when it could recover. */
#include "recovery.h"

#define SEC USEC_PER_SEC
#define TIME_TO_SETTLE (400 * SEC)
#define TIME_TO_START (15 * SEC) /* the fake copier's jobs take seconds */

typedef struct Stage {
        World *world;
        Usec after; /* RecoverAfter= */
        Usec due;   /* the longest that it takes from a fault to the order */
        Machine *home;
        uint64_t generation;
        unsigned mirror_gib; /* that the units ask for; 0: none */
} Stage;

typedef enum Blow {
        BLOW_POWER,
        BLOW_CABLE,
        BLOW_HANG,
        BLOW_CRASH,
        BLOW_UNHEARD, /* it reads the store, and its writes are lost */
        BLOWS_THAT_END_THE_REGISTRATION,
        BLOW_UNANSWERED = BLOWS_THAT_END_THE_REGISTRATION,
        BLOW_NO_EVENTS,
        BLOWS,
} Blow;

/* The machines are off, and there are no units yet. */
void stage_begin(Stage *stage, World *world, uint64_t seed, bool verbose, bool is_quick);
void stage_end(const Stage *stage);

uint64_t draw(const Stage *stage, uint64_t below);
void pass(const Stage *stage, Usec time);

const VolumeRecord *record_of(const Stage *stage);
Machine *find_home(const Stage *stage);
Machine *any_machine(const Stage *stage);
Machine *find_leader(const Stage *stage);

/* Creates or replaces a unit, and starts it. */
void put_unit(const Stage *stage, const char *name, const char *text);
void put_units(const Stage *stage, bool is_guarded);

void hang(Machine *machine, Usec time);
void strike(Machine *machine, Blow blow, Usec time);
void bring_back(Machine *machine);
void lose_majority(const Stage *stage, Usec time);
void order(const Stage *stage, TransferKind kind, const char *machine);

/* Ends all blows, waits until the group could recover, and notes where it is. */
void settle(Stage *stage);

void expect_elsewhere(const Stage *stage, Usec time);
void expect_no_recovery(const Stage *stage, Usec time);
