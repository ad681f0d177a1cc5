#pragma once
/*
 * Gives a service of a stored version the settings that other variables make of its Compose file. The result is what a
 * deploy would make. That covers only what the program sees. Images, ports, mounts and the like need the source, and a
 * deploy key's would have to be checked again. Pure; -ENOMEM.
 */
#include "app/draft/recording.h"

typedef struct VariablesChange {
        const Replay *deployed; /* with the variables that the file was deployed with */
        const Replay *wanted;
        bool is_of_key; /* a deploy key has sent the file. Some labels need a grant, so all of them stay */
} VariablesChange;

/* Changes the service's container.json, and those other entries of its bundle that are made of text. */
int app_revise_variables(VariablesChange change, const Version *version, Service *service, json_t *container,
                         json_t *files);

/* Adds the keys of the service in the Compose file that differ, and that the function above leaves as they are. */
int app_list_unrevised(VariablesChange change, const char *service, StringList *keys);

/* The same for the keys at the top of the file. */
int app_list_unrevised_at_top(VariablesChange change, StringList *keys);
