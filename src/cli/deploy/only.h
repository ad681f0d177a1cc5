#pragma once
/* "faering deploy --only". Functions return 0, or the exit code after they have said why. */
#include "app/deploy/app.h"
#include "app/deploy/project.h"

/* Zeroed is a deploy of all services. */
typedef struct DeployOnly {
        StringList named;
        StringList differing, lacking, dropped, unbuilt; /* the others, by what the file would do to them */
} DeployOnly;

void deploy_only_deinit(DeployOnly *only);

static inline bool deploy_only_takes(const DeployOnly *only, const char *service) {
        return only->named.length == 0 || string_list_contains(&only->named, service);
}

/* Before the cluster is asked. `scale` has SERVICE=N. */
int deploy_only_check(const DeployOnly *only, const Ui *ui, const Project *project, const StringList *scale);

/* After all services were finished: notes which of the others differ, and puts them back as they are. */
int deploy_only_narrow(DeployOnly *only, App *app, Project *project);

/* The plan's lines about the others. */
void deploy_only_describe(const DeployOnly *only);
