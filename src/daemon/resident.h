#pragma once
/*
 * Keeps a daemon's code in memory. When memory runs short, the kernel drops the pages of programs long before it kills the
 * culprit. A daemon that has to read each page from a busy disk again misses its elections, its leases and its watchdog.
 */

/* Locks those pages of the program and its libraries that are or get used, so it takes no memory. A refusal changes nothing. */
void resident_keep_code(void);
