#pragma once
/* Reads passwords without showing them. A signal that would end the program waits until the terminal echoes again. */
#include "base/buffer.h"

/* Turns the echo off if `fd` is a terminal. Call it before you print the prompt, since it drops what was typed ahead. */
void hidden_input_begin(int fd);

/* Appends a line without its end, and reads no further. -ENODATA: the input has ended first. -EINTR: a signal has come. */
int hidden_input_read(Buffer *line);

/* Restores the terminal, and then raises the signal that has come, if any. */
void hidden_input_end(void);
