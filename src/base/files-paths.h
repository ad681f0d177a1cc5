#pragma once
/* Where fleet puts what it has unsealed. The directory is in memory, so nothing of it reaches a disk. */

/* Each unit with Files= has a directory in it, under its own name. */
#define FILES_DIRECTORY "/run/faering/files"

/* In that directory: the cluster's log-ins for the container engine, as a JSON object with one for each registry's host. */
#define FILES_LOGINS_NAME "logins.json"
