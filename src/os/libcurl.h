#pragma once
/* libcurl, loaded for the first transfer (see library.h). curl_NAME() is called as libcurl.NAME(), after libcurl_load(). */
#include <curl/curl.h>

#include "base/error.h"

/* clang-format off */
#define LIBCURL_FUNCTIONS(X) \
        X(easy_cleanup) X(easy_getinfo) X(easy_header) X(easy_init) X(easy_perform) X(easy_reset) \
        X(easy_setopt) X(easy_strerror) X(free) X(getdate) X(global_init) X(multi_add_handle) X(multi_cleanup) \
        X(multi_info_read) X(multi_init) X(multi_perform) X(multi_poll) X(multi_remove_handle) \
        X(slist_append) X(slist_free_all) X(url) X(url_cleanup) X(url_get) X(url_set) X(url_strerror)
/* clang-format on */
#define LIBCURL_MEMBER(name) __typeof__(curl_##name) *name;

extern struct LibCurl {
        LIBCURL_FUNCTIONS(LIBCURL_MEMBER)
} libcurl;

/* For any thread whose root directory is the machine's. */
int libcurl_load(Error *error);
