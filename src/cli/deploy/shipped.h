#pragma once
/* What a deploy does for the services that come from shipped projects, once app/deploy/editions.h has chosen the editions. */
#include "app/deploy/images.h"
#include "app/deploy/project.h"

/* Marks the builds that have given the running images already, and notes all in the project's recording. 0 or UI_FAILED. */
int deploy_keep_shipped_builds(App *app, Project *project, const ImageWishes *wishes);

/* Adds the plan's lines about newer editions, and about variables that cannot reach them. */
void deploy_describe_editions(const App *app, const Project *project);

/* Tells a project that builds its own copy of a shipped one that it need not. */
void deploy_suggest_shipped(const App *app, const Project *project);
