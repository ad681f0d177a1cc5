#pragma once
/* This machine's sshd, as systemd runs it. */
#include "base/error.h"

/* Whether systemd runs sshd, or listens for it. */
bool sshd_runs(void);

/* Makes a running sshd read its settings again, and waits until it takes connections with them. Its sessions go on. */
int sshd_reload(Error *error);
