#include "host/boot/apply/apply.h"

#include <errno.h>

#include "host/boot/apply/needs.h"
#include "units/file/name.h"

enum { BOOT_OWNER_COMES = 1 };

typedef struct Apply {
        const BootPlan *plan;
        const BootMachine *machine;
        const ApplyEvents *events;
        void *userdata;
        bool *outstanding; /* commands that were asked for */
        bool *failed;      /* steps that could not be carried out */
        Lost lost;         /* because of them; as of the last time that something failed */
        size_t lost_at;    /* how many had failed then */
        Error *error;      /* of the step that is at work */
} Apply;

/* ---- owners ---- */

/* The name before the colon. */
static bool plan_makes_user(const BootPlan *plan, const char *owner) {
        size_t length = strcspn(owner, ":");

        for (size_t i = 0; i < plan->length; i++)
                if (plan->steps[i].kind == STEP_USER && !plan->steps[i].existing &&
                    slice_equals(slice_from(plan->steps[i].user), (Slice){owner, length}))
                        return true;
        return false;
}

/* 0 also when nothing is made now and the owner would be. */
static int find_owner(Apply *apply, const Step *step, FileOwner *ret) {
        BootFiles *files = apply->machine->files;
        Error why;
        int r;

        *ret = (FileOwner){BOOT_FILE_KEEP, (gid_t)BOOT_FILE_KEEP};
        if (!step->owner)
                return 0;
        r = files->ops->find_owner(files, step->owner, ret, apply->error);
        if (r == -ENOENT && apply->machine->looking && plan_makes_user(apply->plan, step->owner))
                return BOOT_OWNER_COMES;
        if (r != -ENOENT)
                return r;
        why = *apply->error;
        return error_set(apply->error, r, "%s; create it under users: or groups:, or change the owner", why.text);
}

/* ---- steps ---- */

static int apply_user(Apply *apply, const Step *step, Buffer *result) {
        BootAccounts *accounts = apply->machine->accounts;
        int exists = accounts->ops->exists(accounts, step->user, apply->error), r = BOOT_SAME;

        if (exists < 0)
                return exists;
        if (!exists && step->existing && apply->machine->looking && plan_makes_user(apply->plan, step->user))
                return 0;
        if (!exists && step->existing)
                return error_set(apply->error, -ENOENT, "there is no user %s; create it under users:", step->user);
        if (!exists)
                r = accounts->ops->create(accounts, step->user, &step->options, apply->error);
        else if (step->options.length > 1) /* more than that a home is made */
                (void)buffer_append_string(result, "already exists; only password and keys are updated");
        if (r >= 0 && step->text) {
                int set = accounts->ops->set_password(accounts, step->user, step->text, step->plain, apply->error);

                r = set < 0 || set == 0 ? set : r;
        }
        if (r >= 0 && step->password_change != PASSWORD_KEEP) {
                int changed = accounts->ops->change_password(accounts, step->user, step->password_change, apply->error);

                r = changed <= 0 ? changed : r;
        }
        return r;
}

static int apply_keys(Apply *apply, const Step *step) {
        BootAccounts *accounts = apply->machine->accounts;
        int exists = accounts->ops->exists(accounts, step->user, apply->error);

        if (!step->text)
                return error_set(apply->error, -EINVAL, "the keys were not fetched");
        if (exists == 0 && apply->machine->looking && plan_makes_user(apply->plan, step->user))
                return 0;
        if (exists == 0 && step->text_length == 0)
                return BOOT_SAME;
        if (exists == 0)
                return error_set(apply->error, -ENOENT,
                                 "there is no user %s; create it under users:, or give the keys to an existing user",
                                 step->user);
        return exists < 0 ? exists
                          : accounts->ops->authorize(accounts, step->user, step->key_name,
                                                     (Slice){step->text, step->text_length}, apply->error);
}

static int apply_file(Apply *apply, const Step *step) {
        BootFiles *files = apply->machine->files;
        FileOwner owner;
        int r = find_owner(apply, step, &owner);

        if (r == BOOT_OWNER_COMES)
                return 0;
        if (r >= 0 && step->owns_folders && step->owner)
                r = files->ops->make_folders(files, step->path, owner, apply->error);
        if (r >= 0 && step->kind == STEP_APPEND)
                return files->ops->append(files, step->path, (Slice){step->text, step->text_length}, step->mode, owner,
                                          step->unless_there, apply->error);
        return r < 0 ? r
                     : files->ops->write(files, step->path, (Slice){step->text, step->text_length}, step->mode, owner,
                                         apply->error);
}

/* The kernel may have it built in, and loads it itself when a device of its kind is made. */
static int apply_module(Apply *apply, const Step *step, Buffer *result) {
        BootFiles *files = apply->machine->files;
        Error why = ERROR_NONE;
        int r = files->ops->load_module(files, step->unit, &step->options, &why);

        if (r >= 0)
                return BOOT_SAME;
        (void)buffer_append_string(result, why.text);
        return UNIT_COMMAND_FAILED;
}

/* A file of the plan, which is not written while it is only looked at. */
static bool plan_makes_unit(const BootPlan *plan, const char *unit) {
        const UnitName name = unit_name_split(slice_from(unit));
        _cleanup_free_ char *template = name.kind == UNIT_NAME_INSTANCE ? unit_name_template(&name) : NULL;

        for (size_t i = 0; i < plan->length; i++)
                if (plan->steps[i].kind == STEP_FILE && (str_ends_with(plan->steps[i].path, unit) ||
                                                         (template && str_ends_with(plan->steps[i].path, template))))
                        return true;
        return false;
}

static int missing_unit(const Apply *apply, const Step *step, int r) {
        if (r != -ENOENT)
                return r;
        if (apply->machine->looking && plan_makes_unit(apply->plan, step->unit))
                return 0;
        return error_set(apply->error, r,
                         "this machine has no unit %s; install the package that brings it, or write its content",
                         step->unit);
}

static int apply_enable(Apply *apply, const Step *step) {
        UnitManager *units = apply->machine->units;

        return missing_unit(apply, step, units->ops->enable(units, step->unit, step->runtime, apply->error));
}

static int find_lost(Apply *apply, size_t failed) {
        if (failed == apply->lost_at)
                return 0;
        lost_deinit(&apply->lost);
        apply->lost = (Lost){0};
        apply->lost_at = failed;
        return needs_find_lost(apply->plan, apply->failed, &apply->lost);
}

static const char *cause_of(const Apply *apply, const char *unit) {
        const UnitName name = unit_name_split(slice_from(unit));
        _cleanup_free_ char *template = name.kind == UNIT_NAME_INSTANCE ? unit_name_template(&name) : NULL;

        return lost_cause(&apply->lost, unit) ?: template ? lost_cause(&apply->lost, template) : NULL;
}

/* A unit that could not be made itself is told already, so nothing more is said of it. */
static int apply_command(Apply *apply, const Step *step, Buffer *result) {
        static const char *const starts[] = {"start", "restart", "reload-or-restart"};
        UnitManager *units = apply->machine->units;
        const char *cause = cause_of(apply, step->unit);
        bool is_start = false;

        for (size_t i = 0; i < ARRAY_SIZE(starts); i++)
                is_start = is_start || str_equals(step->action, starts[i]);
        if (is_start && cause && *cause)
                return error_set(apply->error, -ENOENT, "it needs %s, which could not be made", cause);
        if (is_start && cause) {
                (void)buffer_append_string(result, "skipped: the unit could not be made");
                return UNIT_COMMAND_SKIPPED;
        }
        return missing_unit(apply, step, units->ops->command(units, step->unit, step->action, result, apply->error));
}

/* The script says itself what went wrong, in the same log. */
static int apply_run(Apply *apply, const Step *step, Buffer *result) {
        BootFiles *files = apply->machine->files;
        int r = files->ops->run(files, (Slice){step->text, step->text_length}, apply->error);

        if (r == UNIT_COMMAND_SKIPPED)
                (void)buffer_append_string(result, "skipped: this is not the running machine");
        return r == UNIT_COMMAND_FAILED ? -EIO : r;
}

static int apply_step(Apply *apply, size_t at, Buffer *result) {
        const Step *step = &apply->plan->steps[at];
        BootFiles *files = apply->machine->files;
        BootAccounts *accounts = apply->machine->accounts;
        UnitManager *units = apply->machine->units;

        switch (step->kind) {
        case STEP_HOSTNAME:
                return files->ops->set_hostname(files, step->text, apply->error);
        case STEP_USER:
                return apply_user(apply, step, result);
        case STEP_KEYS:
                return apply_keys(apply, step);
        case STEP_GROUP:
                return accounts->ops->add_group(accounts, step->user, &step->options, apply->error);
        case STEP_FILE:
        case STEP_APPEND:
                return apply_file(apply, step);
        case STEP_LINK:
                return files->ops->link(files, step->path, step->text, apply->error);
        case STEP_RUN:
                return apply_run(apply, step, result);
        case STEP_LATER:
                return 0;
        case STEP_MASK:
                return files->ops->mask(files, step->path, apply->error);
        case STEP_UNMASK:
                return files->ops->unmask(files, step->path, apply->error);
        case STEP_ENABLE:
                return apply_enable(apply, step);
        case STEP_MODULE:
                return apply_module(apply, step, result);
        case STEP_RELOAD:
                return units->ops->reload(units, apply->error);
        case STEP_COMMAND:
                return apply_command(apply, step, result);
        default:
                return -EINVAL;
        }
}

/* "line 4: cannot start x.service: why" */
static int explain(const Step *step, int r, Error *error) {
        _cleanup_buffer_ Buffer what = BUFFER_INIT;
        const char *text;

        (void)boot_plan_format_step(step, &what);
        text = buffer_string(&what) ?: "go on";
        if (error && !error->text[0])
                (void)error_set_errno(error, r, "failed");
        return step->line ? error_prefix(error, r, "line %u: cannot %s", step->line, text)
                          : error_prefix(error, r, "cannot %s", text);
}

static const char *result_text(Buffer *result) {
        return buffer_length(result) ? buffer_string(result) ?: "" : "";
}

static bool is_change(const Step *step, int r) {
        return r == 0 && step->kind != STEP_RELOAD && step->kind != STEP_COMMAND && step->kind != STEP_RUN &&
               step->kind != STEP_LATER;
}

/* Until the machine is off: each boot makes it anew. */
static bool is_of_one_boot(const Step *step) {
        return step->kind == STEP_ENABLE ? step->runtime : step->path && str_starts_with(step->path, "/run/");
}

/* One that cannot be carried out is told, and the rest goes on. */
static int apply_steps(Apply *apply, ApplyCount *count) {
        for (size_t i = 0; i < apply->plan->length; i++) {
                const Step *step = &apply->plan->steps[i];
                _cleanup_buffer_ Buffer result = BUFFER_INIT;
                int r = step->kind == STEP_COMMAND ? find_lost(apply, count->failed + apply->plan->absent.length) : 0;

                *apply->error = ERROR_NONE;
                if (r >= 0)
                        r = apply_step(apply, i, &result);
                if (r == -ENOMEM)
                        return r;
                if (r < 0) {
                        apply->failed[i] = true;
                        count->failed++;
                        (void)explain(step, r, apply->error);
                        apply->events->done(apply->userdata, step, r, apply->error->text);
                        continue;
                }
                apply->outstanding[i] = step->kind == STEP_COMMAND && step->wait && r == 0;
                apply->events->done(apply->userdata, step, r, result_text(&result));
                count->done++;
                count->changed += is_change(step, r) && !is_of_one_boot(step);
                count->remade += is_change(step, r) && is_of_one_boot(step);
        }
        return 0;
}

/* ---- units ---- */

/* How a unit fares does not end a run: its own state tells of it. */
static void await_units(Apply *apply, Usec left) {
        UnitManager *units = apply->machine->units;

        for (size_t i = 0; i < apply->plan->length; i++) {
                _cleanup_buffer_ Buffer result = BUFFER_INIT;
                Error error = ERROR_NONE;
                int r;

                if (!apply->outstanding[i])
                        continue;
                r = units->ops->await(units, apply->plan->steps[i].unit, &left, &result, &error);
                if (r < 0) {
                        (void)buffer_append_string(&result, error.text);
                        r = UNIT_COMMAND_PENDING;
                }
                apply->events->ended(apply->userdata, &apply->plan->steps[i], r, result_text(&result));
        }
}

int boot_apply(const BootPlan *plan, const BootMachine *machine, Usec wait, const ApplyEvents *events, void *userdata,
               ApplyCount *count, Error *error) {
        _cleanup_free_ bool *outstanding = calloc(plan->length + 1, sizeof(*outstanding));
        _cleanup_free_ bool *failed = calloc(plan->length + 1, sizeof(*failed));
        Error why = ERROR_NONE;
        Apply apply = {.plan = plan,
                       .machine = machine,
                       .events = events,
                       .userdata = userdata,
                       .outstanding = outstanding,
                       .failed = failed,
                       .error = &why};
        ApplyCount counted = {0};
        int r = outstanding && failed ? apply_steps(&apply, &counted) : -ENOMEM;

        lost_deinit(&apply.lost);
        if (count)
                *count = counted;
        if (r < 0)
                return error_set_errno(error, r, "stopped");
        if (events->ready)
                events->ready(userdata);
        if (events->ended)
                await_units(&apply, wait);
        return 0;
}
