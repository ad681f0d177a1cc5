#pragma once
/* "faering events": what has happened in the cluster. */

int events_main(const char *program, int argc, char **argv);
