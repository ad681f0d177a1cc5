/*
 * Warns of the newer deploys that a plan would undo. It walks back from the current version for as long as the plan's
 * source may lack a version's work. The commits tell that best. Without them, a setting that returns to what it was
 * before that version tells it, too.
 */
#include "app/draft/diff.h"
#include "base/human.h"
#include "base/json.h"
#include "base/text.h"
#include "cli/app/change.h"

/* One version that the plan may undo. */
typedef struct Newer {
        const Version *version;
        Version *before;    /* the one that it has replaced; NULL: that is not kept */
        Kinship kinship;    /* of the plan's checkout to its commit */
        StringList undone;  /* what it has changed, and the plan has as it was before */
        StringList rebuilt; /* the services whose built image it has changed, and the plan changes again */
} Newer;

static void newer_deinit(Newer *newer) {
        (void)version_unref(newer->before);
        string_list_deinit(&newer->undone);
        string_list_deinit(&newer->rebuilt);
}

/* ---- what is undone ---- */

/* "variable MODE" of "variable MODE (new)". */
static Slice subject_of(const char *phrase) {
        const char *note = str_ends_with(phrase, ")") ? strrchr(phrase, '(') : NULL;

        return (Slice){phrase, note && note > phrase ? (size_t)(note - 1 - phrase) : strlen(phrase)};
}

static bool has_subject(const json_t *phrases, Slice subject) {
        for (size_t i = 0; i < json_array_size(phrases); i++)
                if (slice_equals(subject, subject_of(json_item(phrases, i))))
                        return true;
        return false;
}

static int find_settings(App *app, const AppPlan *plan, const Service *service, Newer *newer) {
        const Service *before = version_service(newer->before, service->name);
        const Service *current = version_service(app->state.current, service->name);
        const Service *wanted = version_service(plan->version, service->name);
        const json_t *files = json_object_get(plan->bundles, service->name);
        json_auto_t *theirs = json_array(), *since_before = json_array(), *since_current = json_array();

        if (app_compare(app, before, service, NULL, theirs) != 0 ||
            app_compare(app, before, wanted, files, since_before) != 0 ||
            app_compare(app, current, wanted, files, since_current) != 0)
                return CLI_FAILED;
        for (size_t i = 0; i < json_array_size(theirs); i++) {
                const Slice subject = subject_of(json_item(theirs, i));

                if (app_diff_is_event(json_item(theirs, i)) || has_subject(since_before, subject) ||
                    !has_subject(since_current, subject))
                        continue;
                if (string_list_take(&newer->undone,
                                     str_printf("%.*s of %s", (int)subject.length, subject.data, service->name)) < 0)
                        return app_out_of_memory(app);
        }
        return 0;
}

static int find_in_service(App *app, const AppPlan *plan, const Service *service, Newer *newer) {
        const Service *before = version_service(newer->before, service->name);
        const Service *current = version_service(app->state.current, service->name);
        const Service *wanted = version_service(plan->version, service->name);

        if (!current || service_equals(before, service))
                return 0;
        if (!before && !wanted && string_list_take(&newer->undone, str_printf("the service %s", service->name)) < 0)
                return app_out_of_memory(app);
        if (!before || !wanted)
                return 0;
        if (service->image.is_built && !str_equals(before->image.use, service->image.use) &&
            (plan->lacks_builds || !str_equals(current->image.use, wanted->image.use)) &&
            string_list_add(&newer->rebuilt, service->name) < 0)
                return app_out_of_memory(app);
        return string_list_contains(&plan->changed, service->name) ? find_settings(app, plan, service, newer) : 0;
}

static int find_undone(App *app, const AppPlan *plan, Newer *newer) {
        if (!newer->before)
                return 0;
        version_foreach (newer->version, service)
                if (find_in_service(app, plan, service, newer) != 0)
                        return CLI_FAILED;
        version_foreach (newer->before, service) {
                if (version_service(newer->version, service->name) ||
                    version_service(app->state.current, service->name) ||
                    !version_service(plan->version, service->name))
                        continue;
                if (string_list_take(&newer->undone, str_printf("the removal of %s", service->name)) < 0)
                        return app_out_of_memory(app);
        }
        return 0;
}

/* ---- the warnings ---- */

static bool is_rollback(const AppPlan *plan) {
        return plan->restored;
}

static void warn(App *app, const AppPlan *plan, const Version *version, const char *verb, Buffer *why) {
        const WallUsec since = clock_wall() - version->time * (WallUsec)USEC_PER_SEC;
        const NoteKind kind = is_rollback(plan) ? NOTE_WARNING : NOTE_LOSS; /* a rollback is meant to undo */
        _cleanup_buffer_ Buffer age = BUFFER_INIT, how = BUFFER_INIT;

        if (version->base > 0)
                (void)buffer_printf(&how, "made from version %u", version->base);
        else
                (void)buffer_printf(&how, "deployed%s%s", *version->folder ? " from " : "", version->folder);
        human_duration((Usec)max_of(since, (WallUsec)0), &age);
        app_note(app, NOTE(.kind = kind, .script = SCRIPT_WARNING),
                 "this %s the newer version %u, which %s has %s (age: %s)%s%s", verb, version->number, version->by,
                 text_of(&how), text_of(&age), buffer_length(why) > 0 ? ": " : "", text_of(why));
}

static bool has_older_files(const AppPlan *plan, const Version *version) {
        const Checkout *checkout = plan->checkout;

        if (!checkout || !checkout->directory)
                return false;
        return max_of(checkout->newest, checkout->commit.time) <
               (version->commit.time > 0 ? version->commit.time : version->time);
}

/* Returns whether it has warned. */
static bool warn_of_version(App *app, const AppPlan *plan, const Newer *newer) {
        const Commit *commit = &newer->version->commit;
        const bool is_lacking = newer->kinship == KINSHIP_LACKS || newer->kinship == KINSHIP_OLDER;
        _cleanup_buffer_ Buffer why = BUFFER_INIT;

        app_list_some(&newer->undone, &why);
        if (is_lacking || (is_rollback(plan) && *commit->id)) {
                (void)buffer_append_string(&why, newer->undone.length > 0 ? "; " : "");
                if (is_lacking)
                        (void)buffer_append_string(&why, app->key ? "this archive is older than its "
                                                                  : "this checkout lacks its ");
                commit_describe(commit, &why);
        }
        if (buffer_length(&why) > 0 || is_rollback(plan)) {
                warn(app, plan, newer->version, "undoes", &why);
                return true;
        }
        if (newer->kinship != KINSHIP_UNKNOWN || newer->rebuilt.length == 0 || !has_older_files(plan, newer->version))
                return false;
        (void)buffer_append_string(&why, "it has built new code for ");
        app_list_some(&newer->rebuilt, &why);
        (void)buffer_append_string(&why, ", and the files in this folder are older");
        warn(app, plan, newer->version, "may undo", &why);
        return true;
}

/* ---- the walk ---- */

/* Colleagues who log in as the same user have folders of their own. Release 0.3.0 has noted neither folder nor commit. */
static bool is_own(const AppPlan *plan, const Version *version, const char *user) {
        if (!str_equals(user, version->by))
                return false;
        if (!plan->checkout || (!*version->folder && !*version->commit.id))
                return true;
        return str_equals(plan->checkout->origin.folder, version->folder);
}

typedef enum Judgement {
        JUDGE_STOP, /* the plan's source has this version's work, and so that of all earlier ones */
        JUDGE_PASS,
        JUDGE_EXAMINE,
        JUDGE_EXAMINE_AND_STOP,
} Judgement;

static Judgement judge(const App *app, const AppPlan *plan, const Newer *newer, const char *user) {
        const Version *version = newer->version;

        if (is_rollback(plan) && version->number <= plan->restored->number)
                return JUDGE_STOP;
        if (is_rollback(plan))
                return is_own(plan, version, user) ? JUDGE_PASS : JUDGE_EXAMINE;
        if (newer->kinship == KINSHIP_OLDER)
                return JUDGE_EXAMINE;
        if (is_own(plan, version, user))
                return JUDGE_STOP;
        if (newer->kinship != KINSHIP_CONTAINS)
                return JUDGE_EXAMINE;
        /* A deploy can have more than its commit, such as edits and variables of the shell. */
        return version == app->state.current ? JUDGE_EXAMINE_AND_STOP : JUDGE_STOP;
}

int app_warn_of_undoing(App *app, const AppPlan *plan) {
        _cleanup_version_ Version *version = version_ref(app->state.current);
        _cleanup_free_ char *user = app_user(app);

        if (!user)
                return app_out_of_memory(app);
        while (version) {
                _cleanup_(newer_deinit) Newer newer = {.version = version};
                const unsigned previous = version->previous;
                bool has_warned = false;
                Judgement judgement;

                if (plan->checkout)
                        newer.kinship = checkout_compare(plan->checkout, &version->commit);
                judgement = judge(app, plan, &newer, user);
                if (judgement == JUDGE_STOP)
                        return 0;
                if (previous > 0 && previous < version->number && app_find_version(app, previous, &newer.before) != 0)
                        return CLI_FAILED;
                if (judgement != JUDGE_PASS) {
                        if (find_undone(app, plan, &newer) != 0)
                                return CLI_FAILED;
                        has_warned = warn_of_version(app, plan, &newer);
                }
                if (judgement == JUDGE_EXAMINE_AND_STOP)
                        return 0;
                if (has_warned && previous > 0 && !newer.before && !is_rollback(plan))
                        app_note(app, NOTE(.kind = NOTE_LOSS, .script = SCRIPT_WARNING),
                                 "this may also undo the versions before %u, which are no longer kept",
                                 version->number);
                (void)version_unref(version);
                version = take_ptr(newer.before);
        }
        return 0;
}
