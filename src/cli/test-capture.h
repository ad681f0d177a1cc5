#pragma once
/* For unit tests: what the code prints on standard output or standard error, as a text. */
#include <assert.h>
#include <stdio.h>
#include <unistd.h>

typedef struct Capture {
        FILE *stream, *file;
        int saved;
        char text[1024];
} Capture;

static inline void capture_begin(Capture *capture, FILE *stream) {
        (void)fflush(stream);
        *capture = (Capture){.stream = stream, .file = tmpfile(), .saved = dup(fileno(stream))};
        assert(capture->file && capture->saved >= 0);
        (void)dup2(fileno(capture->file), fileno(stream));
}

static inline const char *capture_end(Capture *capture) {
        ssize_t length;

        (void)fflush(capture->stream);
        (void)dup2(capture->saved, fileno(capture->stream));
        (void)close(capture->saved);
        length = pread(fileno(capture->file), capture->text, sizeof(capture->text) - 1, 0);
        capture->text[length > 0 ? length : 0] = '\0';
        (void)fclose(capture->file);
        return capture->text;
}
