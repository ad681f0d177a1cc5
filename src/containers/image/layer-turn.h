#pragma once
/*
 * Turns for the threads that transfer layers. A limited number works at once, in the order of their arrival, and only
 * one for each key: a layer that several pulls need is fetched by the first and found by the others.
 */
#include "base/list.h"

enum { LAYER_TURNS_MAX = 16 };

/* Lives on the stack of its thread, from layer_turn_ask() to layer_turn_end(). */
typedef struct LayerTurn {
        ListNode link;
        const char *key;
        bool is_first; /* no earlier turn has its key */
} LayerTurn;

/* Joins the queue and borrows `key`. True: the thread may go on without layer_turn_wait(). */
bool layer_turn_ask(LayerTurn *turn, const char *key);

/* Blocks until the turn has come. -ECANCELED once `cancelled` has said so. */
int layer_turn_wait(LayerTurn *turn, bool (*cancelled)(void *userdata), void *userdata);

/* Also for a turn that has not come, and for a zeroed one. */
void layer_turn_end(LayerTurn *turn);
