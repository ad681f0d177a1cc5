#include "host/boot/sources/fetch.h"

#include <errno.h>

#include "host/boot/config/user-data.h"

enum { PAUSE_FIRST_MSEC = 100, PAUSE_MAX_MSEC = 5000 };

/* Metadata services answer 429 to more than a few requests a second, and Azure's answers 410 while it is updated. */
static int status_to_errno(unsigned status) {
        if (status / 100 != 4 || status == 408 || status == 410 || status == 429)
                return -EIO;
        return status == 401 ? -EACCES : -ENOENT;
}

int fetch_once_as(Fetch *fetch, FetchKind kind, const char *url, const char *header, size_t max, Buffer *to, Error *error) {
        _cleanup_buffer_ Buffer shown = BUFFER_INIT;
        size_t before = buffer_length(to);
        unsigned status = 0;
        int r;

        if (url_format_shown(url, &shown) < 0 || !buffer_string(&shown))
                return -ENOMEM;
        if (!str_starts_with(url, "http://") && !str_starts_with(url, "https://"))
                return error_set(error, -EINVAL, "\"%s\" is not an http:// or https:// URL",
                                 buffer_string(&shown));
        r = fetch->ops->get(fetch, kind, url, header, max, to, &status, error);
        if (r >= 0 && status / 100 == 2)
                return 0;
        buffer_truncate(to, before);
        if (r < 0)
                return r;
        return error_set(error, status_to_errno(status), "%s answered %u", buffer_string(&shown), status);
}

int fetch_once(Fetch *fetch, const char *url, const char *header, size_t max, Buffer *to, Error *error) {
        return fetch_once_as(fetch, FETCH_GET, url, header, max, to, error);
}

static bool is_worth_a_retry(int r) {
        return r != -ENOENT && r != -EACCES && r != -EINVAL && r != -EMSGSIZE && r != -ENOMEM && r != -ECANCELED &&
               r != -ELIBACC;
}

int fetch_retry_as(Fetch *fetch, FetchKind kind, const char *url, const char *header, size_t max, Buffer *to, Error *error) {
        Usec pause = PAUSE_FIRST_MSEC * USEC_PER_MSEC;

        for (int tries = 1;; tries++) {
                int r = fetch_once_as(fetch, kind, url, header, max, to, error);

                if (r >= 0 || !is_worth_a_retry(r))
                        return r;
                if (tries == FETCH_TRIES)
                        return error_prefix(error, r, "gave up after %d attempts", tries);
                if (fetch->ops->pause(fetch, pause) < 0)
                        return error_set(error, -ECANCELED, "stopped");
                pause = min_of(pause * 2, PAUSE_MAX_MSEC * USEC_PER_MSEC);
        }
}

int fetch_retry(Fetch *fetch, const char *url, const char *header, size_t max, Buffer *to, Error *error) {
        return fetch_retry_as(fetch, FETCH_GET, url, header, max, to, error);
}
