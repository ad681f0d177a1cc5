#pragma once
/* A Compose project on this computer: reading it, and the files that travel with it. Functions return 0 or UI_FAILED. */
#include "app/deploy/app.h"
#include "app/deploy/editions.h"
#include "app/draft/copying.h"
#include "base/ui.h"

typedef struct Project {
        ComposeProject compose;
        AppDraft draft;
        json_t *recording; /* of what project_read() has used; see app/draft/recording.h */
        bool is_recording;
        ComposeDisk disk;
        const Editions *editions; /* borrowed from the request; may be NULL */
        bool deletes_files;       /* --delete-files */
        StringList old_placement; /* of AppKnown */
        bool has_owners;          /* those of its files mean something in a container. An archive has none */
        json_t *earlier;          /* service → the entries of its bundle so far, for those with files; may be NULL */
        App *app;                 /* borrowed; NULL before app_settle_claims(), as for a push that is refused early */
        size_t printed;           /* of its warnings */
} Project;

void project_deinit(Project *project);

/* Reads the project and drafts it, so that every mistake shows before the cluster is asked. */
int project_read(const Ui *ui, ComposeRequest *request, Project *project);

/* The name that project_read() will find, which the caller frees. NULL: that will fail, and say why. */
char *project_peek_name(const ComposeRequest *request);

/* Compose's model of the services, if the project can be read with these stored variables; or NULL. The caller releases it. */
json_t *project_peek_services(const ComposeRequest *request, json_t *stored);

/* Reads a file like .env into an object, which the caller releases. */
int project_read_variables(const Ui *ui, const char *path, json_t *stored, IfStored if_stored, json_t **ret);

/* compose_find_name() for the working directory. It says nothing, and returns a negative errno with `error`. */
int project_find_name(Project *project, Error *error);

/* The project with this computer's files, for pure code. */
AppInput project_input(Project *project);

/* Drafts it again with what the cluster knows. */
int project_redraft(const Ui *ui, Project *project, const AppKnown *known);

/*
 * 0.3.0 ignored the keys of app_placement_key(), and an upgrade must restart nothing. So the first function has the next
 * drafts ignore them for the services that still run that way. The second ends that for those whose finished unit has
 * changed all the same, and returns whether there are any. Then the project must be drafted again. `only` has the
 * services that the deploy concerns, or is empty for all.
 */
int project_keep_placement(const Ui *ui, Project *project, const Version *current);
bool project_renew_placement(Project *project, const Version *current, const StringList *only);

/* app_publish_remember(). The draft follows at the next project_redraft(). */
int project_remember_published(const Ui *ui, Project *project, const json_t *given, AppOptions *options);

/* Says so if the project has no service to deploy. */
bool project_is_empty(const Ui *ui, const Project *project);

/* Prints each only once. On a terminal, an exposure waits for the end of the plan. */
void project_print_warnings(const App *app, Project *project);

/*
 * Once all services have their images: app_copying_settle(), notes the options in the head, and app_check_guarded().
 * Times keep the spellings of the current version.
 */
int project_settle_copies(App *app, Project *project, const CopySettings *given);

/* Prints the units, with placeholders for what only a cluster knows. `scale` has SERVICE=N; `copies` and `publish` are checked options. */
int project_print(const Ui *ui, Project *project, const StringList *scale, const CopySettings *copies,
                  const json_t *publish);

/* project-files.c: reads the service's files, and returns the entries of its bundle, which the caller releases. `old` may be NULL. */
int project_gather(const Ui *ui, Project *project, Service *service, const Service *old, json_t **ret_files);
