#pragma once
/* A user's text as one word of a command that a message advises. */
#include "base/encode.h"

enum { SHELL_WORD_MAX = 1024 };

/* For use within one expression: shell_word(name).text. */
typedef struct ShellWord {
        char text[SHELL_WORD_MAX];
} ShellWord;

/* In quotes if it needs them. A word that does not fit becomes "NAME", since a cut one would name something else. */
static inline ShellWord shell_word(const char *text) {
        _cleanup_buffer_ Buffer quoted = BUFFER_INIT;
        ShellWord word = {"NAME"};

        if (shell_quote_if_needed(text, &quoted) >= 0 && buffer_length(&quoted) < sizeof(word.text)) {
                memcpy(word.text, buffer_data(&quoted), buffer_length(&quoted));
                word.text[buffer_length(&quoted)] = '\0';
        }
        return word;
}
