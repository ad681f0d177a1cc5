#pragma once
/*
 * The sentences around a plan's table. A script gets each of them at once, and in full. For a person at a terminal they are
 * held back, so that they can be shortened, summed up, and shown with the gravest last. Pure.
 */
#include "base/str.h"
#include "base/ui.h"

/* In the order in which a terminal shows them. The last three are alarms, which get a mark. */
typedef enum NoteKind {
        NOTE_ADVICE,       /* how things are, or could be */
        NOTE_WARNING,      /* something does not work as the user may expect */
        NOTE_RISK,         /* data is exposed, or a fault would cost it */
        NOTE_INTERRUPTION, /* this change stops something */
        NOTE_LOSS,         /* this change takes away data, its protection, or somebody's work */
} NoteKind;

/* What a script gets. For NOTE_WARNING, that is always a warning. */
typedef enum NoteScript { SCRIPT_OUTPUT, SCRIPT_WARNING, SCRIPT_NOTHING } NoteScript;

typedef struct Note {
        NoteKind kind;
        NoteScript script;
        bool is_known; /* an earlier plan has said it. Advice is then left out, and all else ends after one sentence */
        size_t place;  /* the length of a "FILE:LINE:COLUMN" with which the text begins, or 0 */
} Note;

#define NOTE(...) ((Note){__VA_ARGS__})

typedef enum NotesStyle { NOTES_PLAIN, NOTES_COLOURED } NotesStyle;

typedef struct Notes Notes;

/* NULL without memory. */
Notes *notes_new(NotesStyle style);
Notes *notes_free(Notes *notes);

/* With `notes` NULL, or without memory, the Ui gets the script's form at once. The text has no last line end. */
void notes_add(Notes *notes, const Ui *ui, Note note, const char *format, ...) _printf_(4, 5);

/* Each note is shown only once, and `notes` may be NULL. The first function keeps the alarms for later. */
void notes_show_minor(Notes *notes, const Ui *ui);
void notes_show_all(Notes *notes, const Ui *ui);

/* For a plan that has failed: shows only what a script would have got as a warning. */
void notes_show_warnings(Notes *notes, const Ui *ui);
