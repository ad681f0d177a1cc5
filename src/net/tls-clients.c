/* Client certificates (net/client.h): which of them are read-only, and which keys were revoked. */
#include <errno.h>
#include <openssl/x509v3.h>
#include <stdio.h>

#include "net/tls-internal.h"
#include "net/worker.h"

static bool has_field(const X509 *certificate, int field, const char *wanted) {
        char text[TLS_PEER_NAME_MAX];

        return X509_NAME_get_text_by_NID(X509_get_subject_name(certificate), field, text, sizeof(text)) >= 0 &&
               str_equals(text, wanted);
}

static bool is_read_only_mark(X509_EXTENSION *extension) {
        ASN1_IA5STRING *comment;
        bool is_mark;

        if (OBJ_obj2nid(X509_EXTENSION_get_object(extension)) != NID_netscape_comment)
                return false;
        comment = X509V3_EXT_d2i(extension);
        is_mark = comment && slice_equals((Slice){(const char *)ASN1_STRING_get0_data(comment),
                                                  (size_t)ASN1_STRING_length(comment)},
                                          slice_from(CLIENT_READ_ONLY_MARK));
        ASN1_IA5STRING_free(comment);
        return is_mark;
}

/* Any critical extension that OpenSSL does not know counts as the mark here: in doubt a client may do less. */
ClientKind tls_client_kind(X509 *certificate) {
        if (!has_field(certificate, NID_organizationName, CLIENT_ORGANIZATION) ||
            !has_field(certificate, NID_organizationalUnitName, CLIENT_UNIT))
                return CLIENT_NONE;
        return X509_get_extension_flags(certificate) & EXFLAG_CRITICAL ? CLIENT_READ_ONLY : CLIENT_FULL;
}

bool tls_understands_extensions(X509 *certificate) {
        for (int i = 0; i < X509_get_ext_count(certificate); i++) {
                X509_EXTENSION *extension = X509_get_ext(certificate, i);

                if (X509_EXTENSION_get_critical(extension) && !X509_supported_extension(extension) &&
                    !is_read_only_mark(extension))
                        return false;
        }
        return tls_client_kind(certificate) == CLIENT_READ_ONLY;
}

bool tls_context_is_of_worker(const TlsContext *context) {
        const X509 *own = SSL_CTX_get0_certificate(context->ssl);
        char name[TLS_PEER_NAME_MAX];

        return own && X509_NAME_get_text_by_NID(X509_get_subject_name(own), NID_commonName, name, sizeof(name)) >= 0 &&
               str_ends_with(name, WORKER_MARK);
}

/* ---- revoked keys ---- */

static int read_lines(FILE *file, StringList *ret) {
        char line[TLS_KEY_DIGEST_MAX + 1];

        while (fgets(line, sizeof(line), file)) {
                line[strcspn(line, "\n")] = '\0';
                if (ret->length >= CLIENTS_REVOKED_BYTES_MAX / TLS_KEY_DIGEST_MAX)
                        return -EFBIG;
                if (string_list_add(ret, line) < 0)
                        return -ENOMEM;
        }
        return ferror(file) ? -EIO : 0;
}

static int read_revoked(const char *path, StringList *ret) {
        FILE *file = fopen(path, "re");
        int r;

        if (!file)
                return errno == ENOENT ? 0 : -errno;
        r = read_lines(file, ret);
        (void)fclose(file);
        return r;
}

void tls_context_look_at_revoked(TlsContext *context) {
        _cleanup_string_list_ StringList keys = {0};
        _cleanup_free_ char *path = NULL;
        Error error = ERROR_NONE;
        TlsStamp stamp;
        int r;

        if (!context->settings.ca_file || !(context->settings.need_client_cert || context->settings.want_client_cert))
                return;
        path = str_printf("%s" CLIENTS_REVOKED_SUFFIX, context->settings.ca_file);
        if (!path)
                return;
        stamp = tls_stamp(path);
        if (memcmp(&stamp, &context->revoked_stamp, sizeof(stamp)) == 0)
                return;
        r = read_revoked(path, &keys);
        if (r < 0) { /* the keys that were known stay, and the next look tries again */
                (void)error_set_errno(&error, r, "cannot read the revoked keys in %s", path);
                tls_context_warn(context, error.text);
                return;
        }
        string_list_swap(&context->revoked, &keys);
        context->revoked_stamp = stamp;
}
