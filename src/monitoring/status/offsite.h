#pragma once
/* Judges the notes of data/offsite/notes.h for "faering status" and "faering offsite show". Pure. */
#include <jansson.h>
#include <stdint.h>

/* Appends what needs attention to `problems`, as docs/status.md has them, and other sentences to `remarks`. -ENOMEM. */
int offsite_judge(const json_t *notes, int64_t now, json_t *problems, json_t *remarks);
