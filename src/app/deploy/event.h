#pragma once
/* Tells fleet what a command has done to an application (records.c). A failure to do so is only a warning. */
#include "app/deploy/app.h"

/* `phrase` follows the application's name in the event's sentence. `reason` is NULL for what the user has asked for. */
void app_record_event(App *app, const char *action, const char *reason, const char *phrase, ...) _printf_(4, 5);

/*
 * For a verb that has ended with `code`, which is returned. `action` is "started", "stopped" or "restarted". `arguments`
 * are the verb's: the application, and any services.
 */
int app_record_control(App *app, const char *action, const StringList *arguments, int code);

/* Says which instance of the version does not work, and why, as of the last look. */
Error app_explain_failure(const App *app, const json_t *version);
