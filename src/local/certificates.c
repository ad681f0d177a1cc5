/* Signs the certificate of a local machine, and points its fleet at it; see certificates.h. */
#include "local/certificates.h"

#include <errno.h>
#include <stdio.h>

#include "cluster/rules/authority.h"
#include "local/plan.h"
#include "os/file.h"

#define FOLDER "/etc/faering/local"
#define DROP_INS "/usr/lib/systemd/system/faering-fleet.service.d"

/* It sorts first, so that the drop-ins of a cloud-config override it. */
#define DROP_IN DROP_INS "/00-local-certificates.conf"

static const char settings[] = "[Service]\nEnvironment=FLEET_CERT_FILE=" FOLDER "/machine.pem FLEET_KEY_FILE=" FOLDER
                               "/machine-key.pem FLEET_CA_FILE=" FOLDER "/ca.pem\n";

/* DROP_IN is written last, so a disk with it has all files. */
static bool has_certificates(const char *directory, const char *machine) {
        _cleanup_free_ char *path = str_printf("%s/%s/upper" DROP_IN, directory, machine);

        return path && access(path, F_OK) == 0;
}

static int read_from(const char *directory, const char *machine, const char *name, Buffer *to, Error *error) {
        _cleanup_free_ char *path = str_printf("%s/%s/upper" FOLDER "/%s", directory, machine, name);

        return path ? file_read(path, FILE_SMALL_MAX, to, error) : -ENOMEM;
}

static int get_authority(const char *directory, Buffer *certificate, Buffer *key, Error *error) {
        for (unsigned i = 1; i <= PLAN_MACHINES_MAX; i++) {
                char name[PLAN_NAME_MAX];

                plan_name(i, name);
                if (has_certificates(directory, name))
                        return read_from(directory, name, "ca.pem", certificate, error)
                                       ?: read_from(directory, name, "ca-key.pem", key, error);
        }
        return authority_make("local", 0, certificate, key, error);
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
        _cleanup_buffer_ Buffer ca = BUFFER_INIT, ca_key = BUFFER_INIT;
        _cleanup_buffer_ Buffer request = BUFFER_INIT, key = BUFFER_INIT, certificate = BUFFER_INIT;
        _cleanup_free_ char *upper = str_printf("%s/%s/upper", directory, machine);
        Identity identity = {.role = MACHINE_VOTER};
        Authority authority;
        int r;

        if (has_certificates(directory, machine))
                return 0;
        r = upper ? get_authority(directory, &ca, &ca_key, error) : -ENOMEM;
        if (r < 0)
                return r;
        authority = (Authority){buffer_text(&ca), buffer_text(&ca_key)};
        (void)snprintf(identity.name, sizeof(identity.name), "%s", machine);
        (void)snprintf(identity.address, sizeof(identity.address), "%s", address);
        return authority_make_request(&request, &key, error)
                       ?: authority_sign(&authority, buffer_slice(&request), &identity, 0, &certificate, error)
                       ?: put_files(upper, &authority, buffer_slice(&certificate), buffer_slice(&key), error);
}
