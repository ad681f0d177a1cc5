#pragma once
/* etcd's v2 API as an application sees it. The store keeps each request within the application's directory. */
#include "fleet/keys/members.h"
#include "net/http-server.h"

typedef struct KeyForwarder {
        KeyMembers members;
        List requests;
        /* May be NULL. Whether the application must set no key from this machine now, so that its locks expire. */
        bool (*locks_out)(void *userdata, const char *application);
        void *userdata;
} KeyForwarder;

/* `application` is borrowed for as long as the request lasts. */
void key_forwarder_handle(KeyForwarder *forwarder, const char *application, HttpRequest *request);

/* KeyMembers.tick for the members of a forwarder. */
void key_forwarder_tick(KeyMembers *members, Usec now);
