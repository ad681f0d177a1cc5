/* Picks the data out of the -v and --mount options of a unit's "docker run". */
#include "fleet/unit/run-mounts.h"

#include <errno.h>
#include <strings.h>

#include "fleet/unit/docker-call.h"

typedef struct Search {
        RunMounts *mounts;
        const UnitOption *option;
} Search;

void run_mounts_deinit(RunMounts *mounts) {
        string_list_deinit(&mounts->sources);
}

static bool is_listed(const char *list, Slice word) {
        return slice_find_word(slice_from(list), ' ', word) >= 0;
}

/* ---- what counts as data ---- */

bool volume_is_system_path(const char *path) {
        static const char *const trees[] = {
                "/bin",
                "/boot",
                "/dev",
                "/etc/pki",
                "/etc/ssl",
                "/etc/systemd",
                "/lib",
                "/lib64",
                "/proc",
                "/run",
                "/sbin",
                "/sys",
                "/tmp",
                "/usr/bin",
                "/usr/lib",
                "/usr/lib64",
                "/usr/sbin",
                "/usr/share",
                "/usr/local/bin",
                "/var/run",
                "/var/lib/docker",
                "/var/log/journal",
                "/var/lib/faering/containers",
                "/opt/bin",
        };

        for (size_t i = 0; i < ARRAY_SIZE(trees); i++)
                if (volume_contains(trees[i], path))
                        return true;
        return is_listed("/ /etc /etc/environment /etc/group /etc/hostname /etc/hosts /etc/localtime /etc/machine-id "
                         "/etc/os-release /etc/passwd /etc/timezone /usr /var/log",
                         slice_from(path));
}

/* Files with these endings hold settings that the container only reads. */
static bool is_system_path(const char *path) {
        const char *ending = strrchr(strrchr(path, '/'), '.');

        return volume_is_system_path(path) ||
               (ending && is_listed(".cfg .cnf .conf .crt .env .ini .key .pem .sh .sock .socket .toml .xml .yaml .yml",
                                    slice_from(ending)));
}

static int add_source(Search *search, Slice source, bool read_only) {
        RunMounts *mounts = search->mounts;
        _cleanup_free_ char *name = slice_dup(source);

        if (!name)
                return -ENOMEM;
        volume_name_normalize(name);
        if (!*name || str_starts_with(name, "%t") || (volume_is_path(name) && is_system_path(name)))
                return 0;
        if (read_only && (strchr(name, '/') || *name == '.')) /* a named volume holds data even then */
                return 0;
        if (mounts->sources.length == RUN_MOUNTS_MAX || string_list_contains(&mounts->sources, name))
                return 0;
        mounts->options[mounts->sources.length] = search->option;
        return string_list_take(&mounts->sources, take_ptr(name));
}

/* SOURCE:TARGET[:OPTIONS]. Without a source the volume is anonymous, and each container gets a new one anyway. */
static int read_volume(Search *search, const char *value) {
        Slice rest = slice_from(value), source, target;

        if (!slice_split(&rest, ':', &source) || !slice_split(&rest, ':', &target) || is_listed("ro rw", target))
                return 0;
        return add_source(search, source, rest.data && slice_find_word(rest, ',', slice_from("ro")) >= 0);
}

static bool is_key(Slice key, const char *name) {
        return key.length == strlen(name) && strncasecmp(key.data, name, key.length) == 0;
}

/* KEY=VALUE,… where a field may stand in double quotes. */
static int read_mount(Search *search, const char *value) {
        Slice rest = slice_from(value), field, source = {"", 0};
        bool read_only = false;

        while (slice_split(&rest, ',', &field)) {
                Slice key;

                if (field.length >= 2 && field.data[0] == '"' && field.data[field.length - 1] == '"')
                        field = (Slice){field.data + 1, field.length - 2};
                (void)slice_split(&field, '=', &key);
                if (is_key(key, "ro") || is_key(key, "readonly"))
                        read_only = !field.data || !is_listed("0 f F false False FALSE", field);
                else if (field.data && (is_key(key, "source") || is_key(key, "src")))
                        source = field;
                else if (field.data && is_key(key, "type") && !is_key(field, "bind") && !is_key(field, "volume"))
                        return 0;
        }
        return add_source(search, source, read_only);
}

static int read_call(void *userdata, const UnitOption *line, const StringList *words, const DockerCall *call) {
        Search search = {.mounts = userdata, .option = line};
        size_t at = call->arguments;
        DockerOption option;
        int r = 0;

        if (!is_listed("run create", slice_from(call->verb)))
                return 0;
        while (r == 0 && docker_call_next_option(words, call, &at, &option))
                if (is_listed("v --volume", option.name))
                        r = read_volume(&search, option.value);
                else if (is_listed("--mount", option.name))
                        r = read_mount(&search, option.value);
        return r;
}

int run_mounts_find(const UnitFile *file, RunMounts *mounts) {
        return docker_calls_find(file, read_call, mounts);
}

bool unit_may_move(const UnitRequirements *requirements) {
        return !requirements->global && !requirements->machine_id && requirements->volumes.length == 0;
}

void run_mounts_describe(const char *source, Buffer *to) {
        const char *quote = strchr(source, ' ') ? "\"" : "";
        bool spelled_out = !strchr(source, '$') && (volume_is_path(source) || !strchr(source, '/'));

        (void)buffer_printf(to,
                            "the %s %s stays behind when the unit moves, and the unit then starts without its data. To "
                            "keep them together, add this line to [X-Fleet]%s: Volume=%s%s%s",
                            strchr(source, '/') ? "directory" : "volume", source,
                            spelled_out ? "" : ", with the name or absolute path written out", quote, source, quote);
}
