#pragma once
/* Finds out which members of the store work. It does nothing until it is woken, and rests again when it has no users. */
#include "fleet/keys/probe.h"
#include "store/client/http-storeclient.h"

enum { KEY_MEMBERS_MAX = 32 };

typedef struct KeyMembers KeyMembers;

typedef struct KeyMember {
        KeyMembers *all;
        Url url;
        Probe probe;
} KeyMember;

struct KeyMembers {
        StoreClient *store; /* fleet's own; borrowed */
        HttpClient *http;
        uv_timer_t timer;
        void (*tick)(KeyMembers *members, Usec now); /* after each probe, and several times a second */
        KeyMember items[KEY_MEMBERS_MAX];            /* the first is this machine's store */
        size_t length;
        size_t first; /* that applications use. It is 1 on a worker, whose store would hide which member it asks */
        const KeyMember *detour; /* that `store` uses; NULL: none */
        size_t users;            /* the containers that can send requests; the owner counts them */
        bool has_ill_disk;       /* this machine's store may be about to fail, so fleet is a user, too */
        bool is_for_illness;     /* `detour` has begun without other users */
        Usec wanted, next_listing;
};

/* `store` and `tick` are set, and the rest is zero. `tls` is borrowed and may be NULL. -ENOMEM. */
int key_members_init(KeyMembers *members, uv_loop_t *loop, const Url *own, TlsContext *tls);
void key_members_close(KeyMembers *members);

/* Asks for a fresh probe. Returns the time for key_members_choose(). */
Usec key_members_wake(KeyMembers *members);

/* Asks for the list of members while this machine's store can still tell. */
void key_members_list(KeyMembers *members);

/* Sets `has_ill_disk`. Returns whether fleet uses another member, and would not without that. */
bool key_members_note_disk(KeyMembers *members, bool is_ill);

/* A member that has passed a probe since then, or NULL. */
const KeyMember *key_members_choose(const KeyMembers *members, Usec since, Usec now);
