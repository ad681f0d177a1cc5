#pragma once
/* Who has sent a request. Only TLS and the kernel are asked; nothing in the request counts. */
#include "net/http-server.h"

enum { ASKER_MAX = 160 };

typedef struct Asker {
        char text[ASKER_MAX];
} Asker;

/* A certificate's name, a user, "alice as root" after sudo or su, or "anonymous at ADDRESS". */
Asker fleet_asker(const HttpRequest *request);
