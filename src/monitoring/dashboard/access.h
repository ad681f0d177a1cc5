#pragma once
/*
 * Decides which requests the dashboard answers. Every local user and every page in the browser can reach its port, so a
 * request must name the dashboard's own address, come from its own page, and show the token. Pure.
 */
#include "base/str.h"

typedef struct GateSecret {
        char text[33]; /* 128 random bits in hexadecimal */
} GateSecret;

typedef struct Gate {
        char origin[sizeof("http://127.0.0.1:65535")];
        GateSecret code; /* is in the link, and works once */
        GateSecret token;
} Gate;

/* The fields of a request. One that is absent has no data. */
typedef struct GateRequest {
        Slice host, origin, authorization;
} GateRequest;

typedef enum GateAccess {
        GATE_NOTHING, /* the request is for another name, or from another page */
        GATE_FILES,   /* the page's files, which say nothing about the cluster */
        GATE_LOGIN,   /* it may also try a code */
        GATE_ALL,
} GateAccess;

void gate_init(Gate *gate, uint16_t port, GateSecret code, GateSecret token);

GateAccess gate_judge(const Gate *gate, const GateRequest *request);

/* Whether `code` is the right one. If it is, `next` takes its place. */
bool gate_redeem(Gate *gate, Slice code, GateSecret next);
