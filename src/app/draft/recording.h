#pragma once
/*
 * All that went into reading and drafting a project, as one JSON object (docs/formats/applications.md). With it, the project
 * can be read again with other stored variables, on any computer. It has the project's secrets. Pure; -ENOMEM.
 */
#include "app/draft/draft.h"
#include "app/model/edition.h"

/* These note an answer of ComposeDisk.read(), and one of AppInput.look(). */
int recording_note_file(json_t *recording, const char *path, int result, Slice content);
int recording_note_look(json_t *recording, const char *path, const AppSource *source);

/* Notes the request, once all files are noted. Of its environment, only the variables that a file names are kept. */
int recording_note_request(json_t *recording, const ComposeRequest *request, const char *home);

/* Notes the value that ComposeRequest.supply() has given. */
int recording_note_supplied(json_t *recording, Slice name, const char *value);

/* Notes shipped_digest_build() of the build that has given a service its image. The second function gives that, or "". */
int recording_note_build(json_t *recording, const char *service, const char *digest);
const char *recording_build(const json_t *recording, const char *service);

/* These change a recording so that it reads another edition of a shipped project, and was made with other stored variables. */
int recording_set_edition(json_t *recording, const Edition *edition);
int recording_set_stored(json_t *recording, json_t *stored);

/* A project as a recording gives it. Zeroed is empty. */
typedef struct Replay {
        ComposeProject project;
        AppDraft draft;
} Replay;

void replay_deinit(Replay *replay);

/* The stored variables with which it was recorded. Borrowed; may be NULL. */
json_t *recording_stored(const json_t *recording);

/* Fills the zeroed `replay`. A stored variable that has changed since counts more than the shell did. -EINVAL with `error`. */
int recording_replay(const json_t *recording, json_t *stored, Replay *replay, Error *error);
