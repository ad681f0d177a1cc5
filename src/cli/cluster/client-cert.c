/* client-cert: lets a person's computer change the cluster. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>

#include "cli/cluster/cluster.h"
#include "cluster/rules/self.h"
#include "os/file.h"

#define DAY (24 * 3600 * USEC_PER_SEC)
#define LIFETIME_MAX (3650 * DAY)

static int write_one(const char *folder, const char *name, mode_t mode, Slice text, Error *error) {
        _cleanup_free_ char *path = str_printf("%s/%s", folder, name);

        return path ? file_replace(path, mode, text, false, error) : -ENOMEM;
}

/* The folder is new, so that nobody's files are replaced. */
static int write_all(const char *name, Slice authority, const Buffer *certificate, const Buffer *key, Error *error) {
        int r;

        if (mkdir(name, 0700) < 0)
                return error_set_errno(error, -errno, "cannot make the folder %s here", name);
        r = write_one(name, "ca.pem", 0644, authority, error);
        if (r >= 0)
                r = write_one(name, "cert.pem", 0644, buffer_slice(certificate), error);
        if (r >= 0)
                r = write_one(name, "key.pem", 0600, buffer_slice(key), error);
        if (r < 0)
                (void)file_remove_tree(name, NULL);
        return r;
}

static int make(const Self *self, const char *name, Usec lifetime, Error *error) {
        const Authority by = {slice_from(self->trusted), slice_from(self->authority_key)};
        _cleanup_buffer_ Buffer request = BUFFER_INIT, certificate = BUFFER_INIT;
        _cleanup_secret_ Buffer key = BUFFER_INIT;
        Identity identity = {.role = MACHINE_CLIENT};
        int r = machine_name_check(name, error) ?: self_check_single_authority(self, error);

        if (r < 0)
                return r;
        if (!*self->authority_key)
                return error_set(error, -EACCES, "only root can read the key of the cluster's CA");
        TEXT_COPY(identity.name, name);
        r = authority_make_request(&request, &key, error);
        if (r < 0)
                return r;
        r = authority_sign(&by, buffer_slice(&request), &identity, lifetime, &certificate, error);
        return r < 0 ? r : write_all(name, by.certificate, &certificate, &key, error);
}

int cluster_verb_client_cert(void *userdata, int argc, char **argv) {
        const ClusterGroup *group = userdata;
        _cleanup_string_list_ StringList arguments = {0};
        Usec lifetime = 365 * DAY;
        const Option options[] = {
                {"ttl", 0, OPTION_DURATION, "TIME", NULL, "how long it is valid, up to 87600h (default: 8760h, a year)",
                 &lifetime, NULL},
                {0},
        };
        Error error = ERROR_NONE;
        _cleanup_self_ Self self = {0};
        const char *name;
        int code, r;

        if (cluster_parse(group, "client-cert", options, argc, argv, &arguments, 1, &code) < 0)
                return code;
        if (lifetime < 60 * USEC_PER_SEC || lifetime > LIFETIME_MAX) {
                cli_complain(group->program, "client-cert: --ttl must be from 1m to 87600h");
                return CLI_USAGE;
        }
        name = arguments.items[0];
        r = self_read_voter(group->system, &self, &error);
        if (r >= 0)
                r = make(&self, name, lifetime, &error);
        if (r < 0)
                return cluster_fail(group, "client-cert", &error);
        printf("The folder %s contains a certificate and its key. Anyone who has them can run programs as root on all "
               "machines. "
               "Use:\n\n"
               "    etcdctl --endpoints %s --ca-file %s/ca.pem --cert-file %s/cert.pem --key-file "
               "%s/key.pem "
               "cluster-health\n\n",
               name, address_url(self.own.address, CLIENT_PORT).text, name, name, name);
        return CLI_OK;
}
