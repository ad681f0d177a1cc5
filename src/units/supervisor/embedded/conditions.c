#include "units/supervisor/embedded/conditions.h"

#include <ctype.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <glob.h>
#include <grp.h>
#include <pwd.h>
#include <sched.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/sysinfo.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "os/file.h"
#include "os/folder.h"
#include "units/file/value.h"
#include "units/file/word.h"

enum { GROUPS_MAX = 256, SYSTEM_USERS_BELOW = 1000, COMMAND_LINE_MAX = 65536 };

/* ---- files ---- */

static bool is_of_type(const char *path, mode_t type, bool follow) {
        struct stat status;

        return (follow ? stat(path, &status) : lstat(path, &status)) == 0 && (status.st_mode & S_IFMT) == type;
}

static bool is_not_empty(const char *path) {
        struct stat status;

        return stat(path, &status) == 0 && S_ISREG(status.st_mode) && status.st_size > 0;
}

static bool is_executable(const char *path) {
        struct stat status;

        return stat(path, &status) == 0 && S_ISREG(status.st_mode) && (status.st_mode & 0111);
}

static bool glob_finds(const char *pattern) {
        glob_t found = {0};
        bool any = glob(pattern, GLOB_NOSORT, NULL, &found) == 0;

        globfree(&found);
        return any;
}

/* Another mount than its parent's, or the root. */
static bool is_mount_point(const char *path) {
        struct statx own, above;
        _cleanup_free_ char *parent = str_printf("%s/..", path);

        if (!parent || statx(AT_FDCWD, path, 0, STATX_BASIC_STATS | STATX_MNT_ID, &own) < 0 || !S_ISDIR(own.stx_mode) ||
            statx(AT_FDCWD, parent, 0, STATX_BASIC_STATS | STATX_MNT_ID, &above) < 0)
                return false;
        return own.stx_mnt_id != above.stx_mnt_id ||
               (own.stx_ino == above.stx_ino && own.stx_dev_minor == above.stx_dev_minor);
}

static bool is_read_write(const char *path) {
        struct statvfs status;

        return statvfs(path, &status) == 0 && !(status.f_flag & ST_RDONLY);
}

/* ---- the machine ---- */

/* systemd's names of what uname(2) says. */
static const char *architecture(void) {
        static const char *const names[][2] = {
                {"x86_64", "x86-64"}, {"i386", "x86"},
                {"i486", "x86"},      {"i586", "x86"},
                {"i686", "x86"},      {"aarch64", "arm64"},
                {"armv6l", "arm"},    {"armv7l", "arm"},
                {"armv8l", "arm"},    {"ppc64le", "ppc64-le"},
                {"ppc64", "ppc64"},   {"riscv64", "riscv64"},
                {"s390x", "s390x"},   {"loongarch64", "loongarch64"},
        };
        struct utsname system;

        for (size_t i = 0; uname(&system) == 0 && i < ARRAY_SIZE(names); i++)
                if (str_equals(system.machine, names[i][0]))
                        return names[i][1];
        return "";
}

/* A word without '=' stands also for an assignment to it. */
static bool is_in_command_line(const char *wanted) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        bool assigns = strchr(wanted, '=');
        Slice rest, word;

        if (file_read("/proc/cmdline", COMMAND_LINE_MAX, &text, NULL) < 0)
                return false;
        rest = slice_trim(buffer_slice(&text));
        while (rest.length > 0 && slice_split(&rest, ' ', &word)) {
                const char *equals = assigns || word.length == 0 ? NULL : memchr(word.data, '=', word.length);

                if (equals)
                        word.length = (size_t)(equals - word.data);
                if (slice_equals(word, slice_from(wanted)))
                        return true;
        }
        return false;
}

static bool is_in_environment(const char *wanted) {
        const char *equals = strchr(wanted, '=');
        _cleanup_free_ char *name = equals ? strndup(wanted, (size_t)(equals - wanted)) : strdup(wanted);
        const char *value = name ? getenv(name) : NULL;

        return value && (!equals || str_equals(value, equals + 1));
}

/* "<", "<=", "=", "!=", ">=", ">" in front of a value; none is `standard`. */
static bool compare(const char **value, int (*order)(const char *value, const void *with), const void *with,
                    const char *standard) {
        static const char *const operators[] = {"<=", ">=", "!=", "==", "<", ">", "="};
        const char *order_sign = standard;
        int r;

        for (size_t i = 0; i < ARRAY_SIZE(operators); i++)
                if (str_starts_with(*value, operators[i])) {
                        order_sign = operators[i];
                        *value += strlen(order_sign);
                        break;
                }
        *value += strspn(*value, " \t");
        r = order(*value, with); /* what the machine has, against the value */
        switch (order_sign[0]) {
        case '<':
                return r < 0 || (r == 0 && order_sign[1] == '=');
        case '>':
                return r > 0 || (r == 0 && order_sign[1] == '=');
        case '!':
                return r != 0;
        default:
                return r == 0;
        }
}

static int order_version(const char *value, const void *with) {
        return strverscmp(with, value);
}

static int order_amount(const char *value, const void *with) {
        uint64_t wanted = 0, here = *(const uint64_t *)with;

        (void)value_parse_size(slice_from(value), &wanted);
        return here < wanted ? -1 : here > wanted;
}

/* Words that must all hold: comparisons, or patterns. */
static bool kernel_is(const char *release, const char *value) {
        _cleanup_string_list_ StringList words = {0};

        if (word_split(slice_from(value), WORD_ESCAPES_KEEP, &words, NULL) < 0)
                return false;
        for (size_t i = 0; i < words.length; i++) {
                const char *word = words.items[i];
                bool compares = strchr("<>=!", *word);

                if (compares && strspn(word, "<>=!") == strlen(word) && i + 1 < words.length) { /* a blank between */
                        _cleanup_free_ char *both = str_printf("%s%s", word, words.items[++i]);

                        word = both;
                        if (!both || !compare(&word, order_version, release, "="))
                                return false;
                } else if (compares ? !compare(&word, order_version, release, "=") : fnmatch(word, release, 0) != 0) {
                        return false;
                }
        }
        return true;
}

static bool host_is(const ConditionFacts *facts, const char *value) {
        return str_equals(facts->machine_id, value) || fnmatch(value, facts->host_name, FNM_CASEFOLD) == 0;
}

static uint64_t count_cpus(void) {
        cpu_set_t set;

        return sched_getaffinity(0, sizeof(set), &set) == 0 ? (uint64_t)CPU_COUNT(&set) : (uint64_t)get_nprocs();
}

static uint64_t memory(void) {
        struct sysinfo info;

        return sysinfo(&info) == 0 ? (uint64_t)info.totalram * info.mem_unit : 0;
}

/* ---- who runs units ---- */

static bool user_is(const char *value) {
        uint64_t number;
        const struct passwd *user;

        if (str_equals(value, "@system"))
                return geteuid() < SYSTEM_USERS_BELOW;
        if (str_parse_u64(slice_from(value), UINT32_MAX, &number) >= 0)
                return number == geteuid();
        user = getpwnam(value);
        return user && user->pw_uid == geteuid();
}

static bool group_is(const char *value) {
        const struct group *found = getgrnam(value);
        gid_t groups[GROUPS_MAX];
        uint64_t number;
        int n;

        if (str_parse_u64(slice_from(value), UINT32_MAX, &number) < 0) {
                if (!found)
                        return false;
                number = found->gr_gid;
        }
        n = getgroups(GROUPS_MAX, groups);
        for (int i = 0; i < n; i++)
                if (groups[i] == number)
                        return true;
        return number == getegid();
}

/* ---- all of them ---- */

static bool holds(const UnitCondition *one, const ConditionFacts *facts) {
        const char *value = one->value;
        uint64_t amount;

        switch (one->kind) {
        case CONDITION_ARCHITECTURE:
                return str_equals(value, "native") || str_equals(value, architecture());
        case CONDITION_CPUS:
                amount = count_cpus();
                return compare(&value, order_amount, &amount, ">=");
        case CONDITION_DIRECTORY_NOT_EMPTY:
                return folder_has_entries(value);
        case CONDITION_ENVIRONMENT:
                return is_in_environment(value);
        case CONDITION_FILE_IS_EXECUTABLE:
                return is_executable(value);
        case CONDITION_FILE_NOT_EMPTY:
                return is_not_empty(value);
        case CONDITION_GROUP:
                return group_is(value);
        case CONDITION_HOST:
                return host_is(facts, value);
        case CONDITION_KERNEL_COMMAND_LINE:
                return is_in_command_line(value);
        case CONDITION_KERNEL_VERSION:
                return kernel_is(facts->kernel_release, value);
        case CONDITION_MEMORY:
                amount = memory();
                return compare(&value, order_amount, &amount, ">=");
        case CONDITION_PATH_EXISTS:
                return access(value, F_OK) == 0;
        case CONDITION_PATH_EXISTS_GLOB:
                return glob_finds(value);
        case CONDITION_PATH_IS_DIRECTORY:
                return is_of_type(value, S_IFDIR, true);
        case CONDITION_PATH_IS_MOUNT_POINT:
                return is_mount_point(value);
        case CONDITION_PATH_IS_READ_WRITE:
                return is_read_write(value);
        case CONDITION_PATH_IS_SYMBOLIC_LINK:
                return is_of_type(value, S_IFLNK, false);
        case CONDITION_USER:
                return user_is(value);
        case CONDITION_UNKNOWN:
                break;
        }
        return false;
}

static void say(const UnitCondition *one, const char *what, Buffer *why) {
        buffer_clear(why);
        (void)buffer_printf(why, "line %u: %s=%s%s%s %s", one->at.line, one->name, one->trigger ? "|" : "",
                            one->negate ? "!" : "", one->value, what);
}

/* Of one sort, conditions or assertions: all without '|' have to hold, and of those with it at least one. */
static bool sort_holds(const UnitConditionList *list, const ConditionFacts *facts, bool assertions, bool trusted,
                       Buffer *why) {
        bool any_trigger = false, triggered = false;

        for (size_t i = 0; i < list->length; i++) {
                const UnitCondition *one = &list->items[i];
                bool held;

                if (one->assertion != assertions)
                        continue;
                held = (one->kind == CONDITION_UNKNOWN && trusted) || holds(one, facts) != one->negate;
                any_trigger = any_trigger || one->trigger;
                triggered = triggered || (one->trigger && held);
                if (!held && (buffer_length(why) == 0 || !one->trigger))
                        say(one, "does not hold", why);
                if (!held && !one->trigger)
                        return false;
        }
        return !any_trigger || triggered;
}

ConditionVerdict conditions_judge(const UnitConditionList *list, const ConditionFacts *facts, bool trusted,
                                  Buffer *why) {
        for (size_t i = 0; !trusted && i < list->length; i++)
                if (list->items[i].kind == CONDITION_UNKNOWN) {
                        say(&list->items[i], "can be checked only by systemd", why);
                        return CONDITIONS_FAIL;
                }
        if (!sort_holds(list, facts, false, trusted, why))
                return CONDITIONS_SKIP;
        buffer_clear(why);
        if (!sort_holds(list, facts, true, trusted, why))
                return CONDITIONS_FAIL;
        buffer_clear(why);
        return CONDITIONS_HOLD;
}
