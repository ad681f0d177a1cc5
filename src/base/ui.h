#pragma once
/*
 * The seam between work that takes long and the person who waits for it. A deploy or a service has progress, warnings
 * and several failures to report before it returns, so one Error is not enough. Such code reports them here, and never
 * prints. The command line implements the seam (cli/verb.h).
 */
#include "base/error.h"

/* Results of a function that has failed, and has told its Ui why. They are also the exit codes of such a command. */
enum {
        UI_FAILED = 1,
        UI_BAD_USAGE = 2, /* the user's own words were wrong */
};

typedef enum UiKind {
        UI_RESULT,  /* progress or a result; the text has its own line ends */
        UI_REMARK,  /* the same, but no part of the command's output */
        UI_PROBLEM, /* one warning or failure, without a line end */
} UiKind;

typedef struct Ui Ui;

struct Ui {
        const char *program; /* who speaks, such as "faering deploy" */
        void (*write)(const Ui *ui, UiKind kind, const char *text);
        /* Is called before a wait and before a fork. All that was written must have left the process afterwards. */
        void (*flush)(void);
        /* Returns 0 to go on, as it always does with `yes`. Otherwise -ECANCELED with `error`. */
        int (*ask)(const char *question, bool yes, Error *error);
};

void ui_write(const Ui *ui, UiKind kind, const char *format, ...) _printf_(3, 4);

#define ui_say(ui, ...) ui_write(ui, UI_RESULT, __VA_ARGS__)
#define ui_remark(ui, ...) ui_write(ui, UI_REMARK, __VA_ARGS__)
#define ui_complain(ui, ...) ui_write(ui, UI_PROBLEM, __VA_ARGS__)

/* Complains, and returns UI_FAILED. */
#define ui_fail(ui, ...) (ui_complain(ui, __VA_ARGS__), UI_FAILED)

/* For the result of a function with an Error. If `r` is negative, this complains and returns UI_FAILED, and otherwise 0. */
int ui_check(const Ui *ui, int r, const Error *error);
