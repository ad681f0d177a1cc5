#pragma once
/* Connects to the unix stream socket of another program, and never waits. */
#include <stdbool.h>

/* Returns a non-blocking descriptor. -EAGAIN: the listener's backlog is full. */
int unix_socket_connect(const char *path);

bool unix_socket_listens(const char *path);
