/* The table of our own global units. */
#include "base/own-units.h"

#include <assert.h>

#include "base/str.h"

#define HAPROXY_PATH ENTRANCE_HOME "/current/" HAPROXY_MAIN_FILE
#define KEEPALIVED_PATH ADDRESS_HOME "/" KEEPALIVED_FILE
#define PULSE_PATH ADDRESS_HOME "/" KEEPALIVED_PULSE
#define MAIN_PID ADDRESS_HOME "/main.pid"

// clang-format off
static const OwnUnitInfo units[OWN_UNIT_COUNT] = {
        [OWN_UNIT_ENTRANCE] = {
                .name = ENTRANCE_UNIT, .bundle = "faering-entrance", .comes_back = true,
                .head = "[Unit]\nDescription=Passes HTTP and HTTPS to published services\nStartLimitIntervalSec=0\n\n"
                        "[Service]\nExecStart=/bin/sh -c \"until [ -e " HAPROXY_PATH " ]; do sleep 0.2; done; "
                        "exec haproxy -W -S " ENTRANCE_MASTER_SOCKET " -f " HAPROXY_PATH "\"\n"
                        "KillMode=mixed\nSuccessExitStatus=143\nRestart=always\nRestartSec=1s\nLimitNOFILE=131072\n\n"
                        "[X-Fleet]\nGlobal=true\nPort=80\nPort=443\nFiles=",
                .tail = "\n",
        },
        /* It waits for a new pulse, so it does not start on a release that would leave its files as they are. */
        [OWN_UNIT_ADDRESS] = {
                .name = ADDRESS_UNIT, .bundle = "faering-keepalived", .comes_back = true,
                .head = "[Unit]\nDescription=Holds the addresses of the entrance\nAfter=" ENTRANCE_UNIT "\n"
                        "StartLimitIntervalSec=0\n\n"
                        "[Service]\nExecStart=/bin/sh -c \"rm -f " PULSE_PATH "; "
                        "until [ -e " KEEPALIVED_PATH " -a -e " PULSE_PATH " ]; do sleep 0.5; done; "
                        "exec keepalived --dont-fork --dont-respawn --vrrp --log-console --no-syslog "
                        "-f " KEEPALIVED_PATH " -p " MAIN_PID " -r " ADDRESS_VRRP_PID "\"\n"
                        "ExecStopPost=/bin/rm -f " MAIN_PID " " ADDRESS_VRRP_PID "\n"
                        "Restart=always\nRestartSec=1s\nTimeoutStopSec=10s\n\n"
                        "[X-Fleet]\nGlobal=true\nFiles=",
                .tail = "\n",
        },
        /* Each voter reports a lost majority. The bundle also keeps the unit away from version 0.2.0. */
        [OWN_UNIT_NOTIFY] = {
                .name = NOTIFY_UNIT, .bundle = "faering-notify", .serves_voters = true,
                .head = "[Unit]\nDescription=Sends a message when the cluster needs attention\n"
                        "StartLimitIntervalSec=0\n\n"
                        "[Service]\nEnvironmentFile=-/etc/faering/notify.env\n"
                        "ExecStart=faering --context=default notify serve\nRestart=always\nRestartSec=2s\n\n"
                        "[X-Fleet]\nGlobal=true\nFiles=",
                .tail = "\n",
        },
        /* restic removes its lock in the repository after SIGINT. */
        [OWN_UNIT_OFFSITE] = {
                .name = OFFSITE_UNIT, .bundle = OFFSITE_BUNDLE,
                .head = "[Unit]\nDescription=Saves copies and the cluster's backup off-site\n"
                        "After=faering-containers.service docker.service\nStartLimitIntervalSec=0\n\n"
                        "[Service]\nExecStart=faering offsite run --serve /run/faering/files/%n\n"
                        "ExecStopPost=-/bin/sh -c \"timeout 10 faering containers rm --force " OFFSITE_CONTAINER
                        " >/dev/null 2>&1\"\n"
                        "KillSignal=SIGINT\nRestart=always\nRestartSec=10s\nNice=10\n\n"
                        "[X-Fleet]\nGlobal=true\nFiles=",
                .tail = "\n",
        },
        /* On a release that has no drills, the unit waits instead of failing. "all" only fills the verb's NAME. */
        [OWN_UNIT_DRILL] = {
                .name = DRILL_UNIT,
                .head = "[Unit]\nDescription=Shows that copies start\nAfter=faering-containers.service\n"
                        "StartLimitIntervalSec=0\n\n"
                        "[Service]\nExecStart=/bin/sh -c \"until faering volume drill --help >/dev/null 2>&1; "
                        "do sleep 60; done; exec faering volume drill --serve all\"\n"
                        "ExecStopPost=-faering volume drill --clear all\nRestart=always\nRestartSec=2s\nNice=10\n\n"
                        "[X-Fleet]\nGlobal=true\n",
                .tail = "",
        },
        /* Each voter needs the new certificates. */
        [OWN_UNIT_RENEW] = {
                .name = "faering-renew.service", .serves_voters = true,
                .head = "[Unit]\nDescription=Follows the renewal of the cluster's certificates\n[Service]\nExecStart=",
                .tail = " cluster renew --follow\n[X-Fleet]\nGlobal=true\n",
        },
        [OWN_UNIT_SECURE] = {
                .name = "faering-secure.service", .serves_voters = true,
                .head = "[Unit]\nDescription=Gets certificates for this machine's store\n[Service]\nExecStart=",
                .tail = " cluster secure --follow\n[X-Fleet]\nGlobal=true\n",
        },
};
// clang-format on

const OwnUnitInfo *own_unit_info(OwnUnit unit) {
        assert(unit < OWN_UNIT_COUNT);
        return &units[unit];
}

const OwnUnitInfo *own_unit_find(const char *name) {
        for (OwnUnit unit = 0; unit < OWN_UNIT_COUNT; unit++)
                if (str_equals(name, units[unit].name))
                        return &units[unit];
        return NULL;
}

char *own_unit_text(OwnUnit unit, const char *argument) {
        const OwnUnitInfo *info = own_unit_info(unit);

        return str_printf("%s%s%s", info->head, argument, info->tail);
}
