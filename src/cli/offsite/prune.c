/*
 * "faering offsite prune": removes old snapshots of a repository that is append-only for the cluster, from a computer with
 * other rights. An intruder in the cluster could add snapshots that take the place of each day's last one, so all that are
 * younger than --keep stay.
 */
#include <errno.h>

#include "base/duration.h"
#include "cli/confirm.h"
#include "cli/offsite/verbs.h"
#include "data/offsite/settings.h"
#include "data/offsite/snapshots.h"

enum { DAY_SEC = 24 * 3600 }; /* stands in for the interval of the runs, which only the cluster knows */

static int prune(OffsiteReading *reading, int64_t keep, bool yes, Error *error) {
        _cleanup_string_list_ StringList ids = {0};
        const int64_t now = offsite_now();
        int r = offsite_read_one_cluster(reading, error);

        if (r < 0)
                return r;
        if (json_array_size(reading->snapshots) == 0)
                return error_set(error, -ENOENT, "the repository has no snapshots of %s",
                                 reading->cluster ?: "a cluster");
        r = snapshots_expired(reading->snapshots, now, keep, DAY_SEC, &ids);
        if (r < 0)
                return r;
        snapshots_spare(reading->snapshots, now, keep, &ids);
        printf("%zu of %zu snapshots are older than %s and no longer needed.\n", ids.length,
               json_array_size(reading->snapshots), duration_spell((Usec)keep * USEC_PER_SEC).text);
        r = cli_ask("Remove them, and all data that no snapshot uses?", yes, error);
        if (r < 0)
                return r;
        r = restic_prune(&reading->offsite.restic, &ids, error);
        if (r == RESTIC_REFUSED)
                return error_set(error, -EACCES,
                                 "the repository refuses to remove snapshots; give --env-file with an address or "
                                 "credentials that are not append-only");
        if (r < 0)
                return r;
        printf("Pruned the repository.\n");
        return 0;
}

int offsite_verb_prune(void *group, VerbCall *call) {
        _cleanup_(offsite_reading_deinit) OffsiteReading reading = {.offsite = offsite_of_group(group)};
        _cleanup_free_ char *span = NULL;
        bool yes = false;
        const Option options[] = {
                {"env-file", 0, OPTION_STRING, "FILE", NULL, "the repository's variables, with the right to delete",
                 &reading.env_file, NULL},
                {"cluster", 0, OPTION_STRING, "NAME", NULL,
                 "the cluster whose snapshots to use, if several clusters share the repository", &reading.cluster,
                 NULL},
                {"keep", 0, OPTION_STRING, "TIME", NULL, "keep all snapshots for this long", &span, NULL},
                {"yes", 'y', OPTION_SWITCH, NULL, NULL, CONFIRM_YES_HELP, &yes, NULL},
                OFFSITE_IMAGE_OPTION(reading.image),
                {0},
        };
        json_int_t keep = 0;
        Error error = ERROR_NONE;

        if (!verb_read(call, options))
                return call->exit_code;
        /* A default could be shorter than what the cluster is set to keep. */
        if (!reading.env_file || !span)
                return fleet_refuse(group, "it needs --env-file FILE and --keep TIME, such as --keep 30d");
        if (!service_read_span(span, OFFSITE_KEEP_MIN, OFFSITE_KEEP_MAX, &keep))
                return fleet_refuse(group, OFFSITE_KEEP_REFUSAL, span, service_span_fault(span));
        return ui_check(fleet_ui(group), prune(&reading, keep, yes, &error), &error);
}
