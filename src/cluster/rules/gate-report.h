#pragma once
/* How a voter reports whether it admits deploy keys (docs/formats/deploy-gate.md). */

/* Each voter has a key with its name in this directory. */
#define GATE_REPORTS "/_faering/deploy-gates"
enum { GATE_REPORT_FORMAT = 1 };
