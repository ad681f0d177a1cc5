#pragma once
/* The logs of units. journal.c reads and prints the streams, and journal-follow.c keeps them in step with the cluster. */
#include "cli/fleet/fleet.h"
#include "cli/fleet/log-filter.h"

enum { JOURNAL_STREAMS_MAX = 256 }; /* that are open at a time; the others wait */

typedef struct Journal Journal;

/* What one unit writes on one machine. */
typedef struct JournalStream {
        Journal *journal;
        char *unit, *machine;
        bool names_machine; /* in each line of text */
        uint64_t lines;     /* how many earlier lines the next call asks for */
        json_int_t last;    /* the time of its newest line */
        size_t n_last;      /* how many lines have had that time */
        json_int_t skip;    /* the call's first lines are not wanted if they are older */
        size_t n_skip;      /* nor are this many of that time */
        bool resumes;       /* the call's first line should be one that was printed before */
        HttpCall *call;
        Buffer line;
        bool done; /* if not, and without a call, it waits for its turn */
        bool failed;
        bool has_span;     /* the daemon has confirmed that it sends all lines of the span */
        bool reaches_back; /* a line has come that is older than the span */
        uint64_t n_lines;  /* that have come */

        /* A stream that reads a machine where the unit may have been before belongs to the unit's first stream. */
        struct JournalStream *current;
        bool has_earlier; /* there are such, and together they show only as many lines as one */
        bool former;      /* the unit is on no machine now, and each is asked whether it has a log */
        bool found;       /* of the first of these: one has */
        size_t shown;

        /* While following. */
        bool is_listed;    /* the machine has the unit */
        bool is_hopeless;  /* asking again would not help */
        bool catches_up;   /* `lines` is no longer the number that the user gave */
        bool has_settled;  /* the call has outlived its earlier lines */
        bool was_followed; /* it has been opened again */
        bool is_left_out;  /* the user was told that it waits for its turn */
        Usec due;          /* when it is opened again, or closed; 0: not set */
} JournalStream;

typedef struct JournalLine {
        JournalStream *stream;
        json_t *json;
        json_int_t time;
        size_t number; /* in the order of coming */
        bool surplus;
} JournalLine;

/* journalctl's names for them */
typedef enum JournalForm {
        JOURNAL_SHORT,
        JOURNAL_ISO,
        JOURNAL_CAT,
        JOURNAL_JSON,
} JournalForm;

/* The caller sets the first group of members, and zeroes the rest. */
struct Journal {
        FleetGroup *group;
        JournalForm form;
        uint64_t lines;
        bool follow;
        bool retries;            /* following goes on even when all logs have broken off */
        const char *machine;     /* the only one to read; NULL: all of the unit's */
        const LogFilter *filter; /* NULL: all lines are wanted */
        /* May be NULL. Says whether to follow a unit that was not named, whenever the cluster has changed. */
        bool (*wants)(void *userdata, const char *unit);
        void *userdata;

        json_t *named; /* the units and templates that the cluster has → whether they are global */
        JournalStream **streams;
        size_t n_streams, capacity_streams, n_open;
        JournalLine *held;
        size_t n_held, capacity, numbered;
        uv_timer_t window, alarm;
        bool has_old_lines; /* with a filter, they were printed before the following began */
        bool has_unknown;   /* a named unit does not exist */
};

/* For an OPTION_CALL whose target is a JournalForm. */
int journal_set_form(void *target, const char *value, Error *error);

/* Prints the logs of these units; a template stands for its instances. Returns the exit code, and leaves nothing to free. */
int journal_print(Journal *journal, const StringList *units);

/* ---- between the two files ---- */

/* The stream belongs to the journal, and waits for its turn. NULL without memory. */
JournalStream *journal_add_stream(Journal *journal, const char *unit, const char *machine, bool names_machine);
void journal_close_stream(JournalStream *stream);

/* Opens the streams that wait, as far as there is room. 0 or the exit code. */
int journal_open_streams(Journal *journal);

/* Returns the exit code once nothing can be followed any more. */
int journal_follow(Journal *journal);
