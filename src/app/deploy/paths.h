#pragma once
/* What the machines have at the absolute paths of a project. Functions return 0, or UI_FAILED after they have said why. */
#include "app/deploy/app.h"

/* Fills only the `data` of app->paths, for which no machine is asked. */
int app_note_data_paths(App *app);

/* Asks all machines that are on about the draft's paths, and fills app->paths. */
int app_ask_paths(App *app, const AppDraft *draft);

/* Whether the machine says that it has nothing at the path. It is false if the machine cannot be asked. */
bool app_machine_lacks_path(const App *app, const char *machine, const char *path);

/* For the plan: where the `changed` services find their paths, and what it means that one is a network share. */
void app_describe_paths(const App *app, const ComposeProject *project, const AppDraft *draft,
                        const StringList *changed);

/* For a service that could run nowhere: says what each machine has at its paths. */
void app_explain_paths(const App *app, const Service *service);
