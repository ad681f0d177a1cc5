#pragma once
/*
 * The client URLs that a list of members shows to one client. Libraries replace their endpoint by this list. A program
 * on this machine or in one of its containers has no certificate, so it must not be sent to a port that demands one.
 */
#include "net/http-server.h"
#include "store/api/backend.h"
#include "store/api/guard.h"

/* The URL by which a local client has come over plain HTTP. False: it is another kind of client. */
bool client_urls_find_local(const HttpRequest *request, GuardOrigin origin, char ret[static URL_TEXT_MAX]);

/* The URL that replaces those that demand a certificate, with regard to net/member-list.h. False: none does. */
bool client_urls_find_substitute(const HttpRequest *request, GuardOrigin origin, char ret[static URL_TEXT_MAX]);

/* Adds the URLs of `member` to `urls`. `substitute`: NULL, or what client_urls_find_substitute() gave. -ENOMEM. */
int client_urls_add(StringList *urls, const StoreMember *member, const char *substitute);
