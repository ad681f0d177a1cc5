#pragma once
/* The roles of faering-gate, which stands between sshd and the command of a deploy key (docs/formats/deploy-gate.md). */
#include "cli/gate/command.h"

#define GATE_PROGRAM "faering" /* what it calls itself to the key's holder */
#define GATE_SOCKET "/run/faering/gate.sock"

/* The descriptors that go with a request. */
enum { GATE_FILE_INPUT, GATE_FILE_OUTPUT, GATE_FILE_ERRORS, GATE_FILE_SLOT, GATE_FILES };

/* The login shell sends this as one packet, which ends with the command's last byte. The answer is one byte, the exit code. */
typedef struct GateRequest {
        char id[DEPLOY_KEY_ID_TEXT];
        char command[GATE_COMMAND_MAX + 2]; /* one that was cut here is still too long */
} GateRequest;

/* Each of these returns the exit code. */

/* open.c: sets this voter's sshd up, and reports the result to the cluster. */
int gate_open(void);

/* key.c: sshd's AuthorizedKeysCommand. */
int gate_admit(const char *type, const char *encoded);

/* shell.c: the login shell. */
int gate_shell(const char *id);

/* session.c: serves the connection on standard input. */
int gate_serve(void);

/* key.c: deploy_key_load() from this machine's fleet, within a short time. It leaves no connection open. */
int gate_load_key(const char *id, DeployKey *key, Error *error);
