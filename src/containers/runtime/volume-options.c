#include "containers/runtime/volume-options.h"

#include <errno.h>
#include <netdb.h>
#include <sys/mount.h>

#include "base/buffer.h"
#include "base/json.h"

int volume_options_check(json_t *options, Error *error) {
        static const char *const required[] = {"device", "type"};
        const char *key;
        json_t *value;

        json_object_foreach (options, key, value)
                if (!json_is_string(value) ||
                    !(str_equals(key, "type") || str_equals(key, "device") || str_equals(key, "o")))
                        return error_set(error, -EINVAL, "invalid option: \"%.64s\"", key);
        for (size_t i = 0; json_object_size(options) > 0 && i < ARRAY_SIZE(required); i++)
                if (!json_text(options, required[i])[0])
                        return error_set(error, -EINVAL, "missing required option: \"%s\"", required[i]);
        return 0;
}

/* False: the word is for the file system. */
static bool take_flag(const char *word, unsigned long *flags) {
        static const struct {
                const char *on, *off;
                unsigned long flag;
        } rows[] = {{"ro", "rw", MS_RDONLY},
                    {"nosuid", "suid", MS_NOSUID},
                    {"nodev", "dev", MS_NODEV},
                    {"noexec", "exec", MS_NOEXEC},
                    {"sync", "async", MS_SYNCHRONOUS},
                    {"noatime", "atime", MS_NOATIME},
                    {"nodiratime", "diratime", MS_NODIRATIME},
                    {"relatime", "norelatime", MS_RELATIME},
                    {"bind", NULL, MS_BIND},
                    {"rbind", NULL, MS_BIND | MS_REC},
                    {"defaults", "", 0}};

        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                if (str_equals(word, rows[i].on))
                        *flags |= rows[i].flag;
                else if (rows[i].off && str_equals(word, rows[i].off))
                        *flags &= ~rows[i].flag;
                else
                        continue;
                return true;
        }
        return false;
}

/* The kernel's NFS and CIFS clients take only numeric addresses. */
static int append_address(const char *host, Buffer *data, Error *error) {
        char address[NI_MAXHOST];
        struct addrinfo *found;
        int r = getaddrinfo(host, NULL, NULL, &found);

        if (r == 0) {
                r = getnameinfo(found->ai_addr, found->ai_addrlen, address, sizeof(address), NULL, 0, NI_NUMERICHOST);
                freeaddrinfo(found);
        }
        return r == 0 ? buffer_printf(data, "addr=%s", address)
                      : error_set(error, -EHOSTUNREACH, "cannot find the server %.128s: %s", host, gai_strerror(r));
}

int volume_options_mount(const json_t *options, const char *target, Error *error) {
        const char *device = json_text(options, "device"), *type = json_text(options, "type");
        Slice rest = slice_from(json_text(options, "o")), part;
        _cleanup_buffer_ Buffer data = BUFFER_INIT;
        unsigned long flags = 0;
        int r = 0;

        while (r >= 0 && slice_split(&rest, ',', &part)) {
                _cleanup_free_ char *word = slice_dup(part);

                if (!word)
                        return -ENOMEM;
                if (take_flag(word, &flags))
                        continue;
                if (buffer_length(&data) > 0)
                        (void)buffer_append_byte(&data, ',');
                r = str_starts_with(word, "addr=") ? append_address(word + strlen("addr="), &data, error)
                                                   : buffer_append_string(&data, word);
        }
        if (r < 0)
                return r;
        /* "o" may hold a password, so it is not in the message */
        if (mount(device, target, type, flags, buffer_string(&data)) < 0)
                return error_set(error, -EIO, "failed to mount local volume: %.256s of type %.32s: %s", device, type,
                                 strerror(errno));
        /* a bind mount takes its flags in a second call */
        if (flags & MS_BIND && flags & ~(unsigned long)(MS_BIND | MS_REC) &&
            mount(NULL, target, NULL, flags | MS_REMOUNT, NULL) < 0) {
                r = error_set_errno(error, -errno, "cannot apply the mount options to %.256s", device);
                (void)umount2(target, MNT_DETACH);
        }
        return r;
}
