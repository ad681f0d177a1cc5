#pragma once
/* What the files behind loss.h share. */
#include "app/deploy-key/loss.h"

/* A deploy from the administrator's own folder would bring again what the push lacks. */
#define LOSS_IF_MEANT                                                                                                  \
        ". If the change is meant, an administrator deploys this commit once with the push's options, and "            \
        "without the files that are not in git: "                                                                      \
        "\"d=$(mktemp -d) && git archive HEAD | tar -xC $d && cd $d && faering deploy --name %s\""

/* A wanted service, and the running one whose place it takes. */
typedef struct LossPair {
        const LossCheck *check;
        AppSide running, wanted;
        const json_t *model;   /* of the wanted one */
        const json_t *phrases; /* of app_diff() */
        InputsAuthor author;   /* of the running one */
} LossPair;

/* loss.c. Takes `text` and `advice`, which are NULL if memory was lacking. -ENOMEM. */
int loss_refuse(const LossCheck *check, char *text, char *advice);

/* loss-variables.c */
int loss_check_variables(const LossPair *pair);

/* loss-files.c */
int loss_check_files(const LossPair *pair);
int loss_check_secrets(const LossCheck *check);

/* The length of the shortest beginning of the absolute path that the archive's .gitignore files leave out, or 0. -ENOMEM. */
int loss_find_ignored(const LossCheck *check, const char *path);
