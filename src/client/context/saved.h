#pragma once
/* What a context holds. context.h leaves it out, because the type Machine of a roster is not that of local machines. */
#include "client/context/context.h"
#include "client/context/login.h"
#include "cluster/clients.h"

struct Context {
        char name[CONTEXT_NAME_MAX];
        char cluster[MACHINE_NAME_MAX + 1];
        char *folder;
        Login login;                  /* as it was given */
        char machine[KEY_DIGEST_MAX]; /* the key of the voter that the login leads to */
        char user[LOGIN_USER_MAX];    /* who the login is there */
        Client client;                /* what its certificate says */
        Roster roster;                /* as it was seen last */

        /* These are known after a search for voters. */
        TlsContext *tls;
        char voter[MACHINE_ADDRESS_MAX]; /* the best one; "": none answers */
        StringList alive;                /* addresses of those that commands can be run on, the best first */
        Error silence;                   /* why none answers */
};
