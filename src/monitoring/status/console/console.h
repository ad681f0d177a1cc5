#pragma once
/* What a machine's screen shows above the login prompt: its name, addresses, version, key and cluster. */
#include "base/ui.h"
#include "monitoring/status/console/console-cluster.h"

#define ISSUE_FOLDER "/run/issue.d"
#define ISSUE_FILE ISSUE_FOLDER "/faering.issue"

/* The caller frees the text. NULL without memory. */
char *console_describe(ConsoleCluster *cluster);

/* Keeps ISSUE_FILE current. */
_Noreturn void console_follow(const Ui *ui, ConsoleCluster *cluster);
