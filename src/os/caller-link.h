#pragma once
/*
 * Requests to the script on the user's computer, and its answers (docs/formats/script-link.md). A process has one link, and
 * uses it from one thread. Functions block.
 *
 * An answer's result is 0, or -ENOENT (missing), -EPERM (the script refuses), -EACCES or -EIO (it has failed, and the remark
 * says why), -EOPNOTSUPP (it is too old), -EMSGSIZE (the body is too long), or -ECONNRESET or -ETIMEDOUT (the link is lost).
 */
#include "base/buffer.h"
#include "base/error.h"

typedef struct CallerAnswer {
        char *request;
        int result;
        Buffer body, remark;
} CallerAnswer;

/* Borrows the descriptors. Returns the link's new mark, which the first request must tell the script. */
const char *caller_link_begin(int input, int output);

/* Forgets the link and all answers. */
void caller_link_close(void);

/* Sends a request unless it was sent before, and does not wait. Several such requests cost one round trip. */
void caller_link_ask_ahead(const char *format, ...) _printf_(1, 2);

/* The answer, which lives as long as the link, and is given again for the same request. It is never NULL. */
CallerAnswer *caller_link_ask(size_t max, const char *format, ...) _printf_(2, 3);

/* The answer that a request has got already, or NULL. It waits for those that were asked ahead. */
const CallerAnswer *caller_link_recall(const char *format, ...) _printf_(1, 2);

/* Sends a line that has no answer. */
int caller_link_tell(const char *format, ...) _printf_(1, 2);

/* ---- answers that are not kept. They must be read in the order of their requests ---- */

/* `data` follows the line, and may be empty. */
int caller_link_send(Slice data, const char *format, ...) _printf_(2, 3);

/* The next piece of the body, which is valid until the next call. It is empty at the end, and when the link is lost. */
Slice caller_link_read(void);

/* Whether caller_link_read() would give nothing more. It takes nothing away. */
bool caller_link_is_at_end(void);

/* Skips the rest of the body, and returns the result. `error` gets its reason. */
int caller_link_finish(Error *error);

/* A user's pipe may be silent for any time. Otherwise the link counts as lost after some minutes. */
void caller_link_wait_patiently(bool is_patient);

/* The script closes the link at Ctrl-C. From now on a read that meets this end raises SIGINT, and does not first report an error. */
void caller_link_interrupt_at_end(void);

/* A child process has taken the link over, so this one can ask no more. */
void caller_link_abandon(void);

/* Says in `error` why the answer has that result, and returns the result. */
int caller_link_explain(int result, const Buffer *remark, Error *error);
