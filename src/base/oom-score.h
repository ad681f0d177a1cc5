#pragma once
/*
 * How late the kernel kills this process when memory runs out (oom_score_adj). Children inherit the score, so a protected
 * process must give it up in each child that runs somebody else's program.
 */

/* The unit files have the same number. -1000 would spare a daemon that leaks. */
#define OOM_SCORE_OF_DAEMONS "-900"

/* Takes the score of daemons, unless someone has chosen another than 0. Does nothing without CAP_SYS_RESOURCE. */
void oom_score_protect(void);

/* Undoes oom_score_protect(). */
void oom_score_unprotect(void);

/* Raises a score below 0 to 0. Safe between fork() and exec(). */
void oom_score_reset(void);
