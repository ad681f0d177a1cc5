/*
 * Holds a pause for test_copies_pause.py, which can then do things at a known moment of it.
 *
 *   pause-driver NOTES                                  ends abandoned pauses
 *   pause-driver NOTES MACHINE MSEC VOLUME PATH [UNIT…]   pauses, and prints "paused"
 *
 * Each line of input is a process ID, and is answered with whether that is paused. The end of input ends the pause.
 */
#include <stdio.h>

#include "data/copier/pause.h"

static int finish(int r, const Error *error) {
        if (r < 0)
                printf("%s %s\n", strerrorname_np(-r), error->text);
        return r < 0;
}

int main(int argc, char **argv) {
        Error error = ERROR_NONE;
        char line[32];
        Pause *pause;
        Usec length;
        int r;

        (void)setvbuf(stdout, NULL, _IOLBF, 0);
        if (argc < 6)
                return finish(pause_end_abandoned(argv[1], &error), &error);
        r = pause_begin(&(PauseSpec){.notes = argv[1],
                                     .machine = argv[2],
                                     .bound = strtoull(argv[3], NULL, 10) * USEC_PER_MSEC,
                                     .volumes = &(StringList){argv + 4, 1, 1},
                                     .paths = &(StringList){argv + 5, 1, 1},
                                     .units = &(StringList){argv + 6, (size_t)argc - 6, (size_t)argc - 6}},
                        &pause, &error);
        if (r < 0)
                return finish(r, &error);
        puts("paused");
        while (fgets(line, sizeof(line), stdin))
                puts(pause_covers(pause, (pid_t)strtol(line, NULL, 10)) ? "yes" : "no");
        r = pause_end(pause, &length, &error);
        if (r >= 0)
                printf("held %llu\n", (unsigned long long)(length / USEC_PER_MSEC));
        return finish(r, &error);
}
