#pragma once
/* What datasources behind HTTP share. */
#include "host/boot/sources/datasource.h"

/* The location, a slash if it has none, and `rest`. NoCloud's locations may have %s for `rest`, or end in a query that it
 * completes. The caller frees. NULL: no memory. */
char *url_below(const Datasource *source, const char *rest);

/* One try. */
int look_below(const Datasource *source, Fetch *fetch, const char *rest, const char *header, Error *error);

/* Appends what is there, with tries; what is not there (4xx) is nothing, and no failure. */
int get_below(const Datasource *source, Fetch *fetch, const char *rest, const char *header, Buffer *to, Error *error);

typedef int (*Document)(Slice text, Metadata *metadata, Buffer *user_data, Error *error);

/* Gets a document and parses it. `metadata` or `user_data` is NULL when only the other is wanted. */
int read_document(const Datasource *source, Fetch *fetch, const char *rest, const char *header, Document parse,
                  Metadata *metadata, Buffer *user_data, Error *error);

/* get_below() for a location that is an URL or a folder: appends the file `name` below it, or nothing. */
int read_below(const Datasource *source, Fetch *fetch, const char *name, Buffer *to, Error *error);

/* The same for a vendor-data: a failure is a warning of `metadata`. -ENOMEM. */
int read_vendor_data(const Datasource *source, Fetch *fetch, const char *name, Buffer *to, Metadata *metadata);

/* Reads the files in openstack/latest, of a config drive or of the service. */
int read_openstack(const Datasource *source, Fetch *fetch, Metadata *metadata, Error *error);

static inline bool is_url(const char *location) {
        return str_starts_with(location, "http://") || str_starts_with(location, "https://");
}

typedef struct Ec2Family Ec2Family;

/* Where a service hands out the token that all other requests have to show. */
typedef struct TokenService {
        const char *path;
        const char *lifetime; /* header of the request for it */
        const char *field;    /* name of the header that shows it */
} TokenService;

/* *ret is the header with a new token; the caller frees it. */
int get_token_header(const Datasource *source, Fetch *fetch, const TokenService *service, bool retry, char **ret,
                     Error *error);
