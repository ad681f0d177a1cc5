#pragma once
/* Lets the verbs of "faering app" do without the application's name in a project's folder. */
#include "cli/app/change.h"

/* What follows the name. */
typedef enum AppWords {
        APP_THEN_NOTHING,
        APP_THEN_SERVICES,
        APP_THEN_COMMAND, /* a service, and a command for it */
        APP_THEN_SCALE,
        APP_THEN_VERSIONS,
        APP_THEN_PATHS, /* two */
} AppWords;

typedef struct AppUse {
        AppWords then;
        bool changes; /* something, so the application must be beyond doubt */
        bool asks;    /* at a terminal, if the first word has two meanings */
} AppUse;

/*
 * In place of verb_check_arguments(), for a synopsis that begins with "[APP]". Afterwards the first argument is the name.
 * False after a failure was printed; the verb then returns call->exit_code.
 */
bool app_complete_arguments(FleetGroup *group, VerbCall *call, AppUse use);
