/* Decides which of the steps that are done once for each instance are due. */
#include "host/boot/config/once.h"

#include <assert.h>
#include <ctype.h>
#include <errno.h>
#include <inttypes.h>

enum { SUBJECT_MAX = 200 };

bool once_is_open(const Planner *planner, const char *section) {
        const BootFacts *facts = planner->facts;

        return facts->record ? record_is_open(facts->record, section) : !facts->done_before;
}

/* Without a record, an earlier version may have run into a problem. Which step that was is not known. */
static bool is_due(const Planner *planner, const char *name, bool harmless) {
        const BootFacts *facts = planner->facts;

        if (!once_is_open(planner, planner->section))
                return false;
        return facts->record ? !names_contain(&facts->record->done, name) : harmless || !facts->once_before;
}

/* A name is one line. Steps with the same subject are numbered. */
static char *make_name(Planner *planner, const char *subject) {
        _cleanup_free_ char *name = str_printf("%s %.*s", planner->section, SUBJECT_MAX, subject);
        int number;

        if (!name)
                return NULL;
        for (char *at = name; *at; at++)
                if (iscntrl((unsigned char)*at) || *at == '#')
                        *at = '?';
        number = names_add(&planner->named, slice_from(name));
        if (number < 0)
                return NULL;
        return number == 1 ? take_ptr(name) : str_printf("%s #%d", name, number);
}

int once_claim(Planner *planner, const char *subject, bool harmless, char **ret) {
        _cleanup_free_ char *name = NULL;
        StepRecord *record = &planner->plan->record;
        bool due;

        assert(planner->section);
        name = make_name(planner, subject);
        if (!name)
                return -ENOMEM;
        due = is_due(planner, name, harmless);
        if (names_add(due ? &record->todo : &record->done, slice_from(name)) < 0)
                return -ENOMEM;
        *ret = due ? take_ptr(name) : NULL;
        return 0;
}

int once_claim_text(Planner *planner, Slice text, char **ret) {
        _cleanup_free_ char *digest = str_printf("%016" PRIx64, siphash24(text.data, text.length, (SipKey){0}));

        return digest ? once_claim(planner, digest, false, ret) : -ENOMEM;
}

/* Not by its content, which may differ from boot to boot: a file is written once, whatever addresses are in it. */
static char *subject_of(const Step *step) {
        if (step->path)
                return strdup(step->path);
        if (step->kind == STEP_HOSTNAME)
                return strdup("name");
        if (step->kind == STEP_KEYS)
                return str_printf("keys %s of %s", step->key_name, step->user);
        if (step->user)
                return str_printf("%s %s", step->kind == STEP_GROUP ? "group" : "user", step->user);
        return str_printf("%s%s%s", step->action ?: "step", step->unit ? " " : "", step->unit ?: "");
}

static bool is_harmless(const Step *step) {
        return step->kind == STEP_GROUP || step->kind == STEP_KEYS || step->kind == STEP_LINK ||
               (step->kind == STEP_USER && !step->existing);
}

int once_claim_steps(Planner *planner, size_t first, bool all) {
        for (size_t i = first; i < planner->plan->length; i++) {
                Step *step = &planner->plan->steps[i];
                _cleanup_free_ char *subject = NULL;

                /* The late script's copy of a file is written whenever that script needs it. */
                if (all ? step->path && str_starts_with(step->path, LATE_FOLDER "/") : step->kind != STEP_APPEND)
                        continue;
                if (step->kind == STEP_KEYS && step->record) /* see once_track_keys() */
                        continue;
                subject = subject_of(step);
                if (!subject || once_claim(planner, subject, is_harmless(step), &step->record) < 0)
                        return -ENOMEM;
                if (!step->record) /* see once_is_done() */
                        step->record = strdup("");
                if (!step->record)
                        return -ENOMEM;
        }
        return 0;
}

int once_track_keys(Planner *planner, Step *step) {
        const StepRecord *before = planner->facts->record;
        _cleanup_free_ char *some = NULL, *all = NULL;
        char *due = NULL;

        if (!planner->once || !once_is_open(planner, planner->section))
                return 0;
        some = str_printf("%s some keys of %s", planner->section, step->user);
        all = str_printf("all keys of %s", step->user);
        if (!some || !all)
                return -ENOMEM;
        if (planner->lacks_key)
                return names_add(&planner->plan->record.done, slice_from(some)) < 0 ? -ENOMEM : 0;
        if (!before || !names_contain(&before->done, some) || (step->record && !once_is_done(step)))
                return 0;
        if (names_add(&planner->named, slice_from(some)) != 1) /* a user can get keys from several lists */
                return 0;
        if (once_claim(planner, all, true, &due) < 0)
                return -ENOMEM;
        if (due) {
                free(step->record);
                step->record = due;
        }
        return 0;
}

bool once_is_done(const Step *step) {
        return step->record && !step->record[0];
}

int once_keep_open(Planner *planner) {
        _cleanup_free_ char *name = str_printf("%s (has a problem)", planner->section);

        return name && names_add(&planner->plan->record.todo, slice_from(name)) >= 0 ? 0 : -ENOMEM;
}

int boot_plan_keep_open(const BootFacts *facts, BootPlan *plan) {
        bool open = facts->record ? record_is_open(facts->record, "*") : !facts->once_before;

        return open && names_add(&plan->record.todo, slice_from(RECORD_EVERYTHING)) < 0 ? -ENOMEM : 0;
}

int once_finish(Planner *planner) {
        BootPlan *plan = planner->plan;
        const StepRecord *before = planner->facts->record;
        size_t kept = 0;

        for (size_t i = 0; i < plan->length; i++)
                if (once_is_done(&plan->steps[i]))
                        boot_step_deinit(&plan->steps[i]);
                else
                        plan->steps[kept++] = plan->steps[i];
        plan->length = kept;
        for (size_t i = 0; before && i < before->done.list.length; i++) {
                const char *name = before->done.list.items[i];

                if (!names_contain(&plan->record.done, name) && names_add(&plan->record.done, slice_from(name)) < 0)
                        return -ENOMEM;
        }
        return 0;
}
