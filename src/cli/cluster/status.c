/* status: the machines of the cluster, which of them answer, and what is wrong. */
#include <stdio.h>

#include "cli/cluster/cluster.h"
#include "cli/listing.h"

static void print_text(const ClusterStatus *status, const json_t *machines) {
        static const Column columns[] = {
                {"MACHINE", .key = "name", .empty = "-"},
                {"ADDRESS", .key = "address"},
                {"ROLE", .key = "role"},
                {"STATE", .key = "state"},
                {0},
        };

        printf("%s\n", status->heading);
        if (status->machine_count > 0)
                (void)listing_print(&(Listing){.columns = columns}, machines);
        for (size_t i = 0; i < status->notes.length; i++)
                printf("%s\n", status->notes.items[i]);
}

/* A text that was cut to its limit may end within a character. */
static json_t *text_to_json(const char *text) {
        json_t *json = NULL;

        for (size_t length = strlen(text) + 1; !json && length > 0; length--)
                json = json_stringn(text, length - 1);
        return json;
}

static json_t *to_json(const ClusterStatus *status) {
        json_t *machines = json_array(), *notes = json_array();

        for (size_t i = 0; i < status->machine_count; i++) {
                const StatusMachine *machine = &status->machines[i];

                (void)json_array_append_new(machines, json_pack("{ss,ss,ss,ss,so,sb,sb}", "name", machine->name, "id",
                                                                machine->id, "address", machine->address, "role",
                                                                machine->role, "state", text_to_json(machine->state),
                                                                "answers", machine->answers, "votes", machine->votes));
        }
        for (size_t i = 0; i < status->notes.length; i++)
                (void)json_array_append_new(notes, text_to_json(status->notes.items[i]));
        return json_pack("{ss,sb,sb,sI,sI,sb,so,so}", "cluster", status->cluster, "healthy", status->healthy,
                         "hasMajority", status->has_majority, "voters", (json_int_t)status->voters, "votersAnswering",
                         (json_int_t)status->voters_answering, "unfinished", status->unfinished, "machines", machines,
                         "notes", notes);
}

int cluster_verb_status(void *userdata, VerbCall *call) {
        ClusterGroup *group = userdata;
        _cleanup_(cluster_status_deinit) ClusterStatus status = {0};
        bool as_json = false;
        const Option options[] = {VERB_FORM_OPTION(as_json), {0}};
        json_auto_t *all = NULL;
        Error error = ERROR_NONE;

        if (!verb_read(call, options))
                return call->exit_code;
        if (cluster_follow_context(group, &error) < 0 || command_status(group->system, &status, &error) != 0)
                return cluster_fail(group, "status", &error);
        all = to_json(&status);
        if (as_json && cli_print_json(all, JSON_COMPACT) != CLI_OK)
                return CLI_FAILED;
        if (!as_json)
                print_text(&status, json_object_get(all, "machines"));
        return status.healthy ? CLI_OK : CLI_FAILED;
}
