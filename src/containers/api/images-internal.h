#pragma once
/* What the files of the image API share. */
#include <jansson.h>

#include "containers/api/images.h"

/* {"message":"…"} with Docker's status for an errno. */
void images_respond_error(HttpRequest *request, int r, const Error *error);
void images_respond_json(HttpRequest *request, unsigned status, Buffer *text);

/* The decoded value of a query's parameter; NULL: absent or empty. The caller frees. */
char *images_query(HttpRequest *request, const char *name);

/* "repo" and "tag" joined as Docker joins them: a tag with ':' is a digest. NULL without memory. */
char *images_join_name(const char *repository, const char *tag);

/* Lines of an answer that tells how work goes on: {"status":…,"progressDetail":…,"id":…}, and its failure; `code` 0: none. */
void images_write_progress(Buffer *to, const char *id, const char *status, uint64_t current, uint64_t total);
void images_write_failure(Buffer *to, const char *message, int code);

/* X-Registry-Auth and X-Registry-Config: base64 of JSON, normalized as in image/login.h; NULL: none that can be read. */
json_t *images_read_header(HttpRequest *request, const char *name);
