#pragma once
/* How a voter begins and ceases to admit deploy keys (docs/formats/deploy-gate.md). src/cli/gate/service has the program that serves them. */
#include "cluster/rules/gate-report.h"
#include "cluster/rules/system.h"

/* Of several Match blocks that fit, the first counts, so this file comes before the others. */
#define GATE_DROP_IN "/etc/ssh/sshd_config.d/00-faering-deploy.conf"

#define GATE_SOCKET_UNIT "faering-gate.socket"
#define GATE_OPEN_UNIT "faering-gate-open.service"
#define GATE_EXPIRY_TIMER "faering-previews.timer"

/* Whether this machine is a voter of a cluster. */
bool gate_belongs_here(void);

/* The keeper's KeysChanged for the deploy keys. On a voter it starts GATE_OPEN_UNIT if there are any, and does not wait. */
int gate_notice_keys(const Keys *keys, Error *error);

/* Its KeysChanged for the heads of applications. On a voter, GATE_EXPIRY_TIMER runs while one of them is a preview's. */
int gate_notice_heads(const Keys *heads, Error *error);

/* Stops the units and takes the drop-in away, if this machine has it. */
int gate_remove(Error *error);
