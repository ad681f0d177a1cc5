#pragma once
/*
 * The header field by which a request to the store says which client URLs it wants in a list of members. Without it, a
 * local client that came by plain HTTP gets the URL that it used in place of those that demand a certificate. The field
 * changes nothing but the answer to its own request, so anybody may send it.
 */

/* Its value is MEMBER_LIST_ADVERTISED, or the URL at which a proxy's client has reached the proxy. */
#define MEMBER_LIST_FIELD "X-Faering-Client-Urls"
#define MEMBER_LIST_ADVERTISED "advertised"

/* For Faering's own programs, which want to reach each member. */
#define MEMBER_LIST_AS_ADVERTISED MEMBER_LIST_FIELD ": " MEMBER_LIST_ADVERTISED "\r\n"
