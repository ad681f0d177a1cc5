/*
 * Extended attributes and ACLs between files and the entries of an archive. The kernel keeps an ACL as an attribute,
 * while tar has it as text. libarchive's own code for disks is not used, as it only warns of what it cannot restore.
 */
#include <endian.h>
#include <errno.h>
#include <grp.h>
#include <linux/limits.h>
#include <linux/posix_acl.h>
#include <linux/posix_acl_xattr.h>
#include <pwd.h>
#include <sys/xattr.h>

#include "base/str.h"
#include "data/copier/archive-internal.h"

enum { ACL_RULES_MAX = XATTR_SIZE_MAX / sizeof(struct posix_acl_xattr_entry) - 1 };

typedef struct Acl {
        struct posix_acl_xattr_header header;
        struct posix_acl_xattr_entry rules[ACL_RULES_MAX];
} Acl;

static const struct {
        const char *name;
        int type;
} acl_types[] = {
        {"system.posix_acl_access", ARCHIVE_ENTRY_ACL_TYPE_ACCESS},
        {"system.posix_acl_default", ARCHIVE_ENTRY_ACL_TYPE_DEFAULT},
};

static const struct {
        uint16_t kernel;
        int archive;
} acl_tags[] = {
        {ACL_USER_OBJ, ARCHIVE_ENTRY_ACL_USER_OBJ},   {ACL_USER, ARCHIVE_ENTRY_ACL_USER},
        {ACL_GROUP_OBJ, ARCHIVE_ENTRY_ACL_GROUP_OBJ}, {ACL_GROUP, ARCHIVE_ENTRY_ACL_GROUP},
        {ACL_MASK, ARCHIVE_ENTRY_ACL_MASK},           {ACL_OTHER, ARCHIVE_ENTRY_ACL_OTHER},
};

/* Other systems have attributes without these prefixes, such as macOS's "com.apple.provenance". */
static bool is_kept(const char *name) {
        return (str_starts_with(name, "user.") || str_starts_with(name, "trusted.") ||
                str_starts_with(name, "security.") || str_starts_with(name, "system.")) &&
               !str_starts_with(strchr(name, '.'), ".faering.");
}

/* ---- from a file ---- */

static int add_acl(ArchiveEntry *entry, int type, const Acl *acl, size_t size) {
        for (size_t i = 0; sizeof(acl->header) + (i + 1) * sizeof(acl->rules[0]) <= size; i++)
                for (size_t k = 0; k < ARRAY_SIZE(acl_tags); k++)
                        if (acl_tags[k].kernel == le16toh(acl->rules[i].e_tag) &&
                            archive_entry_acl_add_entry(entry, type, le16toh(acl->rules[i].e_perm), acl_tags[k].archive,
                                                        (int)le32toh(acl->rules[i].e_id), NULL) != ARCHIVE_OK)
                                return -EINVAL;
        return 0;
}

static int add_attribute(const char *path, const char *name, ArchiveEntry *entry) {
        _cleanup_free_ void *value = malloc(XATTR_SIZE_MAX);
        ssize_t size = value ? lgetxattr(path, name, value, XATTR_SIZE_MAX) : -1;

        if (size < 0)
                return -errno;
        for (size_t i = 0; i < ARRAY_SIZE(acl_types); i++)
                if (str_equals(name, acl_types[i].name))
                        return add_acl(entry, acl_types[i].type, value, (size_t)size);
        archive_entry_xattr_add_entry(entry, name, value, (size_t)size);
        return 0;
}

int archive_attributes_get(const char *path, ArchiveEntry *entry) {
        char names[XATTR_LIST_MAX];
        ssize_t length = llistxattr(path, names, sizeof(names));

        if (length < 0)
                return errno == EOPNOTSUPP ? 0 : -errno;
        for (const char *name = names; name < names + length; name += strlen(name) + 1) {
                int r = is_kept(name) ? add_attribute(path, name, entry) : 0;

                if (r < 0)
                        return r;
        }
        return 0;
}

/* ---- to a file ---- */

/* GNU tar writes names, unless it has --numeric-owner. -1: this machine has no such name. */
static int look_up(int tag, const char *name) {
        const struct passwd *user = tag == ARCHIVE_ENTRY_ACL_USER ? getpwnam(name) : NULL;
        const struct group *group = tag == ARCHIVE_ENTRY_ACL_GROUP ? getgrnam(name) : NULL;

        return user ? (int)user->pw_uid : group ? (int)group->gr_gid : -1;
}

static int compare_rules(const void *a, const void *b) {
        const struct posix_acl_xattr_entry *x = a, *y = b;

        if (x->e_tag != y->e_tag)
                return le16toh(x->e_tag) - le16toh(y->e_tag);
        return (le32toh(x->e_id) > le32toh(y->e_id)) - (le32toh(x->e_id) < le32toh(y->e_id));
}

static int set_acl(const char *path, ArchiveEntry *entry, const char *attribute, int type, Error *error) {
        _cleanup_free_ Acl *acl = NULL;
        int found, permissions, tag, id;
        const char *name;
        size_t n = 0;

        if (archive_entry_acl_reset(entry, type) <= 0)
                return 0;
        acl = malloc(sizeof(*acl));
        if (!acl)
                return error_set_errno(error, -ENOMEM, "its ACL");
        acl->header.a_version = htole32(POSIX_ACL_XATTR_VERSION);
        while (archive_entry_acl_next(entry, type, &found, &permissions, &tag, &id, &name) == ARCHIVE_OK) {
                bool named = tag == ARCHIVE_ENTRY_ACL_USER || tag == ARCHIVE_ENTRY_ACL_GROUP;
                uint16_t kernel = 0;

                if (named && id == -1 && (id = look_up(tag, name ?: "")) == -1)
                        return error_set(error, -EBADMSG,
                                         "its ACL names \"%s\", who is unknown on this machine. Make the archive with "
                                         "\"tar --numeric-owner\"",
                                         name ?: "");
                if (n == ACL_RULES_MAX)
                        return error_set_errno(error, -E2BIG, "its ACL");
                for (size_t k = 0; k < ARRAY_SIZE(acl_tags); k++)
                        if (acl_tags[k].archive == tag)
                                kernel = acl_tags[k].kernel;
                acl->rules[n++] = (struct posix_acl_xattr_entry){htole16(kernel), htole16((uint16_t)permissions),
                                                                 htole32((uint32_t)(named ? id : ACL_UNDEFINED_ID))};
        }
        qsort(acl->rules, n, sizeof(acl->rules[0]), compare_rules);
        if (lsetxattr(path, attribute, acl, sizeof(acl->header) + n * sizeof(acl->rules[0]), 0) < 0)
                return error_set_errno(error, -errno, "its ACL");
        return 0;
}

int archive_attributes_set(const char *path, ArchiveEntry *entry, Error *error) {
        const char *name;
        const void *value;
        int have = 0;
        size_t size;

        (void)archive_entry_xattr_reset(entry);
        while (archive_entry_xattr_next(entry, &name, &value, &size) == ARCHIVE_OK) {
                if (is_kept(name) && lsetxattr(path, name, value ?: "", size, 0) < 0)
                        return error_set_errno(error, -errno, "its attribute %s", name);
                for (size_t i = 0; i < ARRAY_SIZE(acl_types); i++)
                        if (str_equals(name, acl_types[i].name)) /* "tar --xattrs" has it in this form as well */
                                have |= acl_types[i].type;
        }
        for (size_t i = 0; i < ARRAY_SIZE(acl_types); i++) {
                int r = have & acl_types[i].type ? 0
                                                 : set_acl(path, entry, acl_types[i].name, acl_types[i].type, error);

                if (r < 0)
                        return r;
        }
        return 0;
}
