#pragma once
/* "faering dashboard". argv[0] is the verb. */

int dashboard_main(const char *program, int argc, char **argv);
