#pragma once
/* A registry's answer 401 says how to log in: `WWW-Authenticate: Bearer realm="…",service="…",scope="…"` (RFC 6750, the distribution project's token
 * specification). Pure. */
#include "base/buffer.h"
#include "base/str.h"

typedef struct Challenge {
        bool basic; /* Basic instead of Bearer: the rest is empty */
        char realm[1024];
        char service[256];
        char scope[1024];
} Challenge;

/* `header`: all fields of the answer, parted by commas; each may have several challenges (RFC 9110, 11.6.1). Bearer is chosen where it is
 * offered. -EBADMSG: neither, damaged, or too long. */
int challenge_parse(Slice header, Challenge *ret);

/* What a token is wanted for. Strings may be NULL, but for `repository`. */
typedef struct ChallengeWish {
        const char *repository; /* "": none, as for docker login */
        bool pushes;
        const char *username, *identity_token;
} ChallengeWish;

/* Appends the URL of the request for a token. With an identity token that is a POST, whose body goes to `form`. -ENOMEM. */
int challenge_format_request(const Challenge *challenge, const ChallengeWish *wish, Buffer *url, Buffer *form);
