/* Fetches, unpacks and removes the bundles of units; see agent-files.h. */
#include "fleet/agent/agent-files.h"

#include <errno.h>
#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/files-paths.h"
#include "base/secret.h"
#include "base/wire.h"
#include "fleet/agent/agent-containers.h"
#include "fleet/secrets/service/service.h"
#include "fleet/secrets/unpack.h"
#include "fleet/unit/text-files.h"
#include "os/file.h"
#include "os/folder.h"
#include "units/file/specifier.h"

/* A voter may be a moment behind, so the first failures are not worth a word. */
enum { QUIET_FAILURES = 2 };

struct UnitFiles {
        StringList bundles;
        SecretJob *job; /* borrowed; NULL only without memory */
        unsigned failures;
        char *why; /* it waits; NULL: that is not told yet */
};

void agent_enable_files(Agent *agent, SecretService *sealing) {
        agent->sealing = sealing;
}

static char *directory_of(const Agent *agent, const char *unit) {
        return str_printf("%s/%s", secret_service_config(agent->sealing)->files_dir, unit);
}

void agent_forget_files(AgentUnit *unit) {
        UnitFiles *files = take_ptr(unit->files);

        if (!files)
                return;
        if (files->job)
                files->job->done = NULL;
        string_list_deinit(&files->bundles);
        free(files->why);
        free(files);
}

static void remove_files(Agent *agent, const char *unit) {
        _cleanup_free_ char *directory = directory_of(agent, unit);
        Error error = ERROR_NONE;

        if (directory && file_remove_tree(directory, &error) < 0)
                agent_note(agent, "%s", error.text);
}

void agent_remove_files(AgentUnit *unit) {
        if (unit->agent->sealing)
                remove_files(unit->agent, unit->name);
}

/* NULL also if the directory belongs to the unit's user, who could have put links in it. */
static char *trusted_path(const AgentUnit *unit, const char *name) {
        _cleanup_free_ char *directory = unit->agent->sealing ? directory_of(unit->agent, unit->name) : NULL;
        struct stat status;

        if (!directory || lstat(directory, &status) < 0 || status.st_uid != geteuid())
                return NULL;
        return str_printf("%s/%s", directory, name);
}

bool agent_get_file(const AgentUnit *unit, const char *name, Buffer *to) {
        _cleanup_free_ char *path = trusted_path(unit, name);

        return path && file_read(path, FILE_PIECE, to, NULL) >= 0;
}

bool agent_put_file(AgentUnit *unit, const char *name, const char *text) {
        _cleanup_free_ char *path = trusted_path(unit, name);

        if (!path)
                return false;
        return (text ? file_replace(path, S_IRUSR | S_IWUSR, slice_from(text), false, NULL) : unlink(path)) == 0;
}

/* ---- unpacking ---- */

/* 1: the unit has a User=, who then owns its files. */
static int find_owner(const AgentUnit *unit, UnpackOwner *ret, Error *error) {
        const SpecifierFacts facts = {.unit = unit->name};
        const SpecifierSource source = specifier_source(&facts);
        _cleanup_unitfile_ UnitFile file = {0};
        _cleanup_buffer_ Buffer name = BUFFER_INIT;
        const struct passwd *account;
        const char *user = "";
        uint64_t number;
        int r = unitfile_parse(&file, slice_from(agent_unit_text(unit) ?: ""), NULL, error);

        for (const UnitOption *option = NULL; (option = unitfile_next(&file, "Service", "User", option));)
                user = option->value;
        if (r < 0 || !*user)
                return r;
        r = specifier_expand(slice_from(user), &source, &name, error);
        if (r < 0 || !buffer_string(&name))
                return error_prefix(error, -EINVAL, "User=%s", user);
        if (str_parse_u64(buffer_slice(&name), UINT32_MAX - 1, &number) >= 0) {
                account = getpwuid((uid_t)number);
                *ret = (UnpackOwner){(uid_t)number, account ? account->pw_gid : (gid_t)number};
                return number != 0;
        }
        account = getpwnam(buffer_string(&name));
        if (!account)
                return error_set(error, -ESRCH, "this machine has no user %s to give them to", buffer_string(&name));
        *ret = (UnpackOwner){account->pw_uid, account->pw_gid};
        return account->pw_uid != 0;
}

static int unpack_fetched(AgentUnit *unit, SecretJob *job) {
        _cleanup_free_ char *directory = directory_of(unit->agent, unit->name);
        _cleanup_free_ Slice *bundles = calloc(job->words.length, sizeof(*bundles));
        WireReader wire = wire_reader(buffer_slice(&job->out));
        UnpackOwner owner;
        const int has_owner = find_owner(unit, &owner, &job->error);
        int r;

        if (has_owner < 0)
                return has_owner;
        if (!directory || !bundles)
                return error_set(&job->error, -ENOMEM, "out of memory");
        for (size_t i = 0; i < job->words.length; i++)
                bundles[i] = wire_get_bytes(&wire, SIZE_MAX);
        r = unpack_prepare(job->config->files_dir, &job->error)
                    ?: unpack(directory, bundles, job->words.length, has_owner ? &owner : NULL, &job->error);
        if (r < 0 || has_owner || agent_container_put_host(unit))
                return r;
        return error_set(&job->error, -EIO, "cannot write the container's host name into %s", directory);
}

/* ---- fetching ---- */

static int fetch_all(SecretStore *secrets, SecretJob *job) {
        for (size_t i = 0; i < job->words.length; i++) {
                _cleanup_secret_ Buffer packed = BUFFER_INIT;
                const int r = secret_service_fetch(secrets, job, job->words.items[i], &packed, &job->error);

                if (r < 0)
                        return r;
                wire_put_bytes(&job->out, buffer_slice(&packed));
        }
        return buffer_failed(&job->out);
}

static void tell_why(AgentUnit *unit, const char *reason) {
        _cleanup_free_ char *why = str_printf("waiting for its files: %s", reason);
        UnitFiles *files = unit->files;

        if (!why || str_equals(why, files->why ?: ""))
                return;
        agent_note(unit->agent, "%s is %s", unit->name, why);
        free(files->why);
        files->why = take_ptr(why);
        unit->state.load = LOAD_WAITING;
        unit->state.active = "inactive";
        unit->state.sub = "dead";
        touched_add(&unit->agent->touched, unit->name); /* agent_files_steer() writes the state */
}

static void on_fetched(SecretJob *job);

static void fetch(AgentUnit *unit) {
        _cleanup_(secret_job_freep) SecretJob *job = calloc(1, sizeof(*job));
        UnitFiles *files = unit->files;

        if (!job || files->bundles.length == 0 || string_list_add_all(&job->words, &files->bundles) < 0) {
                tell_why(unit, "out of memory; stop the unit and start it again");
                return;
        }
        job->run = fetch_all;
        job->done = on_fetched;
        job->userdata = unit;
        job->pause = files->failures > 0 ? secret_service_pause(files->failures - 1) : 0;
        files->job = job;
        secret_service_submit(unit->agent->sealing, take_ptr(job));
}

static void on_fetched(SecretJob *job) {
        AgentUnit *unit = job->userdata;
        Agent *agent = unit->agent;

        unit->files->job = NULL;
        if (job->r >= 0 && agent_unit_text(unit) && unpack_fetched(unit, job) >= 0) {
                agent_forget_files(unit);
                unit->start_asked = false;
                agent_load_text(unit);
        } else {
                if (++unit->files->failures > QUIET_FAILURES)
                        tell_why(unit, job->error.text);
                fetch(unit);
        }
        agent->events->wake(agent->userdata);
}

bool agent_fetch_files(AgentUnit *unit, const char *text) {
        _cleanup_string_list_ StringList bundles = {0};

        if (!unit->agent->sealing || (unit_text_files(text, unit->name, &bundles) >= 0 && bundles.length == 0))
                return false;
        unit->files = calloc(1, sizeof(*unit->files));
        if (!unit->files) { /* the next comparison loads it again */
                unit->loaded = false;
                unit->in_flight = TASK_NONE;
                return true;
        }
        string_list_swap(&unit->files->bundles, &bundles);
        fetch(unit);
        return true;
}

void agent_files_steer(AgentUnit *unit, const ReconcileDesired *desired) {
        if (!unit->files)
                return;
        if (desired && unit_hash_equals(&desired->hash, &unit->hash)) {
                if (!unit->files->why)
                        return;
                unit->start_asked =
                        desired->state == UNIT_LAUNCHED; /* commands that wait for the start then show why */
                agent_touch_state(unit);
                return;
        }
        agent_forget_files(unit);
        agent_network_forget(unit);
        unit->loaded = unit->start_asked = false;
        unit->in_flight = TASK_NONE;
        unit->state_dirty = true;
}

void agent_files_describe(const AgentUnit *unit, StateRecord *record) {
        if (unit->files && unit->files->why)
                record->progress = record->text = unit->files->why;
}

/* ---- what an earlier run has left ---- */

void agent_adopt_files(Agent *agent) {
        _cleanup_(closedirp) DIR *all =
                agent->sealing ? opendir(secret_service_config(agent->sealing)->files_dir) : NULL;
        const struct dirent *found;

        while (all && (found = readdir(all)))
                if (!str_equals(found->d_name, ".") && !str_equals(found->d_name, "..") &&
                    !str_equals(found->d_name, FILES_LOGINS_NAME) && !agent_unit(agent, found->d_name))
                        remove_files(agent, found->d_name);
        map_foreach (&agent->units, entry) {
                _cleanup_string_list_ StringList bundles = {0};
                AgentUnit *unit = entry->value;
                const char *text = agent->sealing ? agent_unit_text(unit) : NULL;

                if (text && unit_text_files(text, unit->name, &bundles) >= 0 && bundles.length > 0 &&
                    (!all || faccessat(dirfd(all), unit->name, F_OK, 0) < 0))
                        unit->hash = (UnitHash){0};
        }
}
