#pragma once
/* The installer's dialogue on a terminal. A wrong answer is explained and asked for again. -ECANCELED: the input ended. */
#include "host/installer/answers.h"
#include "host/installer/disks.h"

/* Lists the disks and asks for one. */
int questions_ask_disk(const Disks *disks, const Disk **ret, Error *error);

/* Asks for name, keys and cluster. answers->has_cloud_drive is set before. */
int questions_ask_machine(Answers *answers, Error *error);

/* 1: yes; 0: no. There is no default, and what was typed ahead does not count. */
int questions_confirm(const char *question, Error *error);
