#pragma once
/*
 * The global units that Faering submits to fleet itself. Pure. fleet restarts a unit on all machines when its text changes,
 * and earlier releases write the same units, so the texts keep their bytes. test_packaging.py checks that
 * debian/faering.postinst restarts those that keep one of our programs running.
 */
#include <stdbool.h>

#define ENTRANCE_UNIT "faering-entrance.service"
#define ADDRESS_UNIT "faering-keepalived.service"
#define NOTIFY_UNIT "faering-notify.service"
#define OFFSITE_UNIT "faering-offsite.service"
#define DRILL_UNIT "faering-drill.service"

/* The texts share these names with the code that serves the units. */
#define ENTRANCE_HOME "/run/faering/entrance"
#define ENTRANCE_MASTER_SOCKET ENTRANCE_HOME "/master.sock"
#define HAPROXY_MAIN_FILE "haproxy.cfg"
#define ADDRESS_HOME "/run/faering/address"
#define ADDRESS_VRRP_PID ADDRESS_HOME "/vrrp.pid"
#define KEEPALIVED_FILE "keepalived.conf"
#define KEEPALIVED_PULSE "pulse" /* fleet makes this file each second, and keepalived removes it */
#define OFFSITE_BUNDLE "faering-offsite"
#define OFFSITE_CONTAINER "faering-offsite"

typedef enum OwnUnit {
        OWN_UNIT_ENTRANCE,
        OWN_UNIT_ADDRESS,
        OWN_UNIT_NOTIFY,
        OWN_UNIT_OFFSITE,
        OWN_UNIT_DRILL,
        OWN_UNIT_RENEW,
        OWN_UNIT_SECURE,
        OWN_UNIT_COUNT,
} OwnUnit;

typedef struct OwnUnitInfo {
        const char *name;
        const char *bundle;      /* what its Files= names, which keeps it off machines without secrets; may be NULL */
        bool serves_voters;      /* it also runs on machines that only vote */
        bool comes_back;         /* the leader makes it again when it is destroyed */
        const char *head, *tail; /* its text before and after the argument */
} OwnUnitInfo;

const OwnUnitInfo *own_unit_info(OwnUnit unit);

/* NULL: the unit is not one of ours. */
const OwnUnitInfo *own_unit_find(const char *name);

/*
 * `argument` is NAME@VERSION for a unit with a bundle, the path of faering for _RENEW and _SECURE, and otherwise "".
 * The text ends within [X-Fleet], and the caller frees it. NULL without memory.
 */
char *own_unit_text(OwnUnit unit, const char *argument);
