/* Signs the certificate of a local machine, and points its fleet at it; see certificates.h. */
#include "machine/certificates.h"

#include <errno.h>
#include <stdio.h>

#include "cluster/rules/authority.h"
#include "os/file.h"

#define FOLDER "/etc/faering/local"
#define DROP_INS "/usr/lib/systemd/system/faering-fleet.service.d"

/* It sorts first, so that the drop-ins of a cloud-config override it. */
#define DROP_IN DROP_INS "/00-local-certificates.conf"

static const char settings[] = "[Service]\nEnvironment=FLEET_CERT_FILE=" FOLDER "/machine.pem FLEET_KEY_FILE=" FOLDER
                               "/machine-key.pem FLEET_CA_FILE=" FOLDER "/ca.pem\n";

/* The file has the certificate and then the key, so that it is written in one step. */
static int get_authority(const char *directory, Buffer *both, Authority *ret, Error *error) {
        _cleanup_free_ char *path = str_printf("%s/" CERTIFICATES_AUTHORITY, directory);
        int r = path ? file_read(path, FILE_SMALL_MAX, both, error) : -ENOMEM;
        const char *text, *key;

        if (r == -ENOENT)
                r = authority_make("local", 0, both, both, error)
                            ?: file_replace(path, 0600, buffer_slice(both), false, error);
        if (r < 0)
                return r;
        text = buffer_string(both) ?: "";
        key = strstr(text, "-----BEGIN PRIVATE KEY-----");
        if (!key)
                return error_set(error, -EBADMSG, "%s is damaged: \"faering local down\" removes it with all machines",
                                 path);
        *ret = (Authority){{text, (size_t)(key - text)}, slice_from(key)};
        return 0;
}

static int put_files(const char *upper, const Authority *authority, Slice certificate, Slice key, Error *error) {
        const struct {
                const char *folder, *path;
                mode_t mode;
                Slice text;
        } files[] = {
                {FOLDER, FOLDER "/ca.pem", 0644, authority->certificate},
                {FOLDER, FOLDER "/ca-key.pem", 0600, authority->key},
                {FOLDER, FOLDER "/machine.pem", 0644, certificate},
                {FOLDER, FOLDER "/machine-key.pem", 0600, key},
                {DROP_INS, DROP_IN, 0644, slice_from(settings)},
        };

        for (size_t i = 0; i < ARRAY_SIZE(files); i++) {
                _cleanup_free_ char *folder = str_printf("%s%s", upper, files[i].folder);
                _cleanup_free_ char *path = str_printf("%s%s", upper, files[i].path);
                const int r = !folder || !path ? -ENOMEM
                                               : file_make_folder(folder, 0755, error)
                                                         ?: file_replace(path, files[i].mode, files[i].text, false, error);

                if (r < 0)
                        return r;
        }
        return 0;
}

int certificates_put(const char *directory, const char *machine, const char *address, Error *error) {
        _cleanup_buffer_ Buffer both = BUFFER_INIT, request = BUFFER_INIT, key = BUFFER_INIT, certificate = BUFFER_INIT;
        _cleanup_free_ char *upper = str_printf("%s/%s/upper", directory, machine);
        _cleanup_free_ char *last = upper ? str_printf("%s" DROP_IN, upper) : NULL;
        Identity identity = {.role = MACHINE_VOTER};
        Authority authority = {0};

        if (!last)
                return -ENOMEM;
        if (access(last, F_OK) == 0)
                return 0;
        (void)snprintf(identity.name, sizeof(identity.name), "%s", machine);
        (void)snprintf(identity.address, sizeof(identity.address), "%s", address);
        return get_authority(directory, &both, &authority, error)
                       ?: authority_make_request(&request, &key, error)
                       ?: authority_sign(&authority, buffer_slice(&request), &identity, 0, &certificate, error)
                       ?: put_files(upper, &authority, buffer_slice(&certificate), buffer_slice(&key), error);
}
