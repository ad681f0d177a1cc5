#pragma once
/*
 * Decides which requests the dashboard answers. Every local user and every page in the browser can reach its port, so a
 * request must name the dashboard's own address, come from its own page, and show the token. Pure.
 */
#include "base/str.h"

typedef struct AccessSecret {
        char text[33]; /* 128 random bits in hexadecimal */
} AccessSecret;

typedef struct DashboardAccess {
        char origin[sizeof("http://127.0.0.1:65535")];
        AccessSecret code; /* is in the link, and works once */
        AccessSecret token;
} DashboardAccess;

/* The fields of a request. One that is absent has no data. */
typedef struct AccessRequest {
        Slice host, origin, authorization;
} AccessRequest;

typedef enum AccessLevel {
        ACCESS_NOTHING, /* the request is for another name, or from another page */
        ACCESS_FILES,   /* the page's files, which say nothing about the cluster */
        ACCESS_LOGIN,   /* it may also try a code */
        ACCESS_ALL,
} AccessLevel;

void dashboard_access_init(DashboardAccess *access, uint16_t port, AccessSecret code, AccessSecret token);

AccessLevel dashboard_access_judge(const DashboardAccess *access, const AccessRequest *request);

/* Whether `code` is the right one. If it is, `next` takes its place. */
bool dashboard_access_redeem(DashboardAccess *access, Slice code, AccessSecret next);
