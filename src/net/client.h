#pragma once
/*
 * How all daemons recognise a client certificate of the cluster's CA: that of a person's computer, or of a monitoring
 * system (docs/formats/cluster-clients.md). Its subject has O=CLIENT_ORGANIZATION and OU=CLIENT_UNIT.
 */

#define CLIENT_ORGANIZATION "Faering"
#define CLIENT_UNIT "client"

/* A read-only certificate has this text as a critical Netscape comment. OpenSSL refuses a certificate with such an
 * extension, so no program takes it for a full one because it does not know the difference. */
#define CLIENT_READ_ONLY_MARK "Faering: read-only"

/* Below this key the store has the tls_key_digest() of each revoked client. */
#define CLIENTS_REVOKED_KEY "/_faering/revoked"

/* A server also refuses the keys that a file lists, one in a line. Its name is that of the CA file and this suffix. */
#define CLIENTS_REVOKED_SUFFIX ".revoked"
#define CLIENTS_REVOKED_BYTES_MAX (16 << 20)

#define CLIENT_READ_ONLY_TEXT "this certificate is read-only, and the request needs one with full access"
#define CLIENT_REVOKED_TEXT "this certificate was revoked"

typedef enum ClientKind {
        CLIENT_NONE, /* there is no certificate, or it is a machine's, or "faering" has not made it */
        CLIENT_FULL,
        CLIENT_READ_ONLY,
} ClientKind;
