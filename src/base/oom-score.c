/* Reads and writes this process's oom_score_adj. */
#include "base/oom-score.h"

#include <fcntl.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/str.h"

/* Writes `score` if the present one begins with `present`. A process that may not do so runs on as it is. */
static void replace_score(const char *present, const char *score) {
        _cleanup_close_ int fd = open("/proc/self/oom_score_adj", O_RDWR | O_CLOEXEC);
        char text[16] = "";
        ssize_t written;

        if (fd < 0 || read(fd, text, sizeof(text) - 1) <= 0 || !str_starts_with(text, present))
                return;
        written = pwrite(fd, score, strlen(score), 0);
        (void)written;
}

void oom_score_protect(void) {
        replace_score("0", OOM_SCORE_OF_DAEMONS);
}

void oom_score_unprotect(void) {
        replace_score(OOM_SCORE_OF_DAEMONS, "0");
}

void oom_score_reset(void) {
        replace_score("-", "0");
}
