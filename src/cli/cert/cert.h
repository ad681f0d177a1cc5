#pragma once
/* "faering cert": the certificates of clients. */
#include "cli/verb.h"

extern const Verb cert_verbs[];

int cert_group_main(const char *program, int argc, char **argv);
