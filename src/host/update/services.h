#pragma once
/* What faering-update can run as. Each takes the program's arguments, logs, and returns its exit code. */

int service_download(int argc, char **argv);  /* agents.c */
int service_reboot(int argc, char **argv);    /* agents.c */
int service_check(int argc, char **argv);     /* check.c */
int service_fleetlock(int argc, char **argv); /* fleetlock-server.c */
