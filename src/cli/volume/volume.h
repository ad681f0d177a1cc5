#pragma once
/* `faering volume`: the data that Volume= ties units to. It talks to fleet, and has that group's options. */
#include "cli/fleet/names.h"
#include "cli/fleet/volumes.h"

extern const Verb volume_verbs[];

int volume_group_main(const char *program, int argc, char **argv);

int volume_verb_abandon(void *group, int argc, char **argv);
int volume_verb_adopt(void *group, int argc, char **argv);
int volume_verb_confirm(void *group, int argc, char **argv);
int volume_verb_forget(void *group, int argc, char **argv);
int volume_verb_list(void *group, int argc, char **argv);
int volume_verb_remove(void *group, int argc, char **argv);

/* Sets "size" of each machine with data, and of the volume if its home is one of them. `known` keeps the machines' answers. */
void volume_add_sizes(FleetGroup *group, json_t *volume, json_t *known);

/* Appends such a size, which may be NULL. */
void volume_format_size(const json_t *size, Buffer *to);
