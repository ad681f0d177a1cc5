#pragma once
/*
 * Keys of the store by which the machines of a cluster take steps together: one leads, and all look. A board is a folder with values, and with
 * folders that have a value for each machine. Nothing stays when the leader is gone.
 */
#include "storeclient/store-link.h"

enum { BOARD_SECONDS = 600 }; /* values live no longer */

/* `name` "": the value stands in the board itself. */
int board_put(StoreLink *store, const char *board, const char *folder, const char *name, Slice value, Error *error);

/* All of it, the caller's; NULL: there is none. */
int board_look(StoreLink *store, const char *board, StoreNode **ret, Error *error);

/* Of what board_look() gave; "" when it is not there. Borrowed. */
const char *board_value(const StoreNode *top, const char *folder, const char *name);

/* Between two looks. */
void board_pause(void);

/* Whether a look or a write failed because the store is away for a moment: it may restart, or elect a leader. */
bool board_is_away(int r);
