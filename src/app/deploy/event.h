#pragma once
/* Tells fleet what a command has done to an application (records.c). A failure to do so is only a warning. */
#include "app/deploy/app.h"

/* `phrase` follows the application's name in the event's sentence. `reason` is NULL for what the user has asked for. */
void app_record_event(App *app, const char *action, const char *reason, const char *phrase, ...) _printf_(4, 5);
