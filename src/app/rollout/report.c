/* What a rollout says when it has failed, and when it is interrupted. */
#include "app/rollout/internal.h"
#include "base/encode.h"
#include "base/text.h"

static void tell_copies(Rollout *run) {
        const Pairs *copies = &run->app->head.change.copies;

        if (copies->keys.length == 0)
                rollout_tell(run, ROLLOUT_COMPLAIN, "there is no copy of the data from just before this change");
        else
                rollout_tell(run, ROLLOUT_COMPLAIN,
                             "rewind only a volume that is damaged, because that undoes all writes since its copy");
        for (size_t i = 0; i < copies->keys.length; i++) {
                _cleanup_buffer_ Buffer volume = BUFFER_INIT;

                run->lacks_memory |= shell_quote_if_needed(copies->keys.items[i], &volume) < 0;
                rollout_tell(run, ROLLOUT_COMPLAIN,
                             "to return to the data from before: faering volume rewind %s --to %s", text_of(&volume),
                             copies->values.items[i]);
        }
}

/* A job counts, because a migration reaches its database over the network. */
void rollout_tell_aftermath(Rollout *run, bool will_go_back) {
        _cleanup_buffer_ Buffer names = BUFFER_INIT;
        bool has_used_data;

        for (size_t i = 0; i < run->n_parts; i++)
                if (run->parts[i].has_run_on_data &&
                    (run->parts[i].service->writes_data || version_is_tied(run->app->current)))
                        text_list(&names, run->parts[i].service->name);
        has_used_data = buffer_length(&names) > 0 && run->app->current && run->switches;
        if (has_used_data) {
                rollout_tell(run, ROLLOUT_COMPLAIN, "the new version of %s has run on the data, and %s",
                             text_of(&names),
                             will_go_back ? "going back does not undo what it has written"
                                          : "a rollback would not undo what it has written");
                tell_copies(run);
        }
        if (run->switches && (has_used_data || run->was_too_slow))
                rollout_tell(run, ROLLOUT_COMPLAIN, "%s--no-rollback leaves a version that has failed as it is",
                             run->was_too_slow ? "--wait 30m gives a service that runs more time to start, and " : "");
}

static void sort_part(const Rollout *run, const Part *part, Buffer *done, Buffer *open, Buffer *off) {
        bool counts = false, is_open = false, runs = false;

        for (const Unit *unit = part->units; unit < part->units + part->n_units; unit++) {
                const bool changes =
                        unit_counts(unit) || (unit->phase == PHASE_PENDING && unit_needs_change(run, unit));

                counts |= changes;
                is_open |= changes && unit->phase != PHASE_GOOD;
                runs |= unit->began > 0
                                ? unit->phase != PHASE_STOPPING
                                : unit->phase == PHASE_GOOD || unit_instance(run, unit)->desired == unit_desired(unit);
        }
        if (counts)
                text_list(is_open || (part->stand_in != STAND_IN_NONE && part->stand_in != STAND_IN_GONE) ? open : done,
                          part->service->name);
        if (!runs && part->n_units > 0 && part->service->kind != SERVICE_JOB)
                text_list(off, part->service->name);
}

static void say_list(Buffer *to, const char *title, Buffer *names) {
        if (buffer_length(names) > 0)
                (void)buffer_printf(to, " %s: %s.", title, text_of(names));
}

void rollout_describe_rest(const Rollout *rollout, Buffer *to) {
        _cleanup_buffer_ Buffer done = BUFFER_INIT, open = BUFFER_INIT, off = BUFFER_INIT;
        const Application *app = rollout->app;

        if (!rollout->is_marked && rollout->touched == 0)
                return;
        for (size_t i = 0; i < rollout->n_parts; i++)
                sort_part(rollout, &rollout->parts[i], &done, &open, &off);
        if (rollout->goes_back)
                (void)buffer_printf(to, "%s is not back at version %u yet.", app->name, rollout->version->number);
        else
                (void)buffer_printf(to, "the change of %s is not complete.", app->name);
        say_list(to, "Finished", &done);
        say_list(to, "Not finished", &open);
        say_list(to, "Not started", &off);
        if (!rollout->is_marked) {
                (void)buffer_append_string(to, " Run the same command again to finish it");
                return;
        }
        (void)buffer_printf(to, " \"faering app resume %s\" finishes it", app->name);
        if (rollout->switches && !rollout->goes_back && app->current && app->head.pending != app->head.current &&
            !numbers_have(&app->head.versions, app->head.pending))
                (void)buffer_printf(to, ", and \"faering app rollback %s\" goes back to version %u", app->name,
                                    app->current->number);
}
