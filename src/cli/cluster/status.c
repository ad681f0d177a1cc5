/* status: the machines of the cluster, which of them answer, and what is wrong. */
#include <stdio.h>

#include "cli/cluster/cluster.h"
#include "cli/table.h"

static void print_machines(const StringList *cells) {
        static const char *const headings[] = {"MACHINE", "ADDRESS", "ROLE", "STATE"};
        _cleanup_table_ Table table;

        table_init(&table, ARRAY_SIZE(headings));
        for (size_t i = 0; i < ARRAY_SIZE(headings); i++)
                (void)table_add(&table, headings[i]);
        for (size_t i = 0; i < cells->length; i++)
                (void)table_add(&table, cells->items[i]);
        if (cells->length > 0)
                table_print(&table, TABLE_SPACES, true);
}

int cluster_verb_status(void *userdata, int argc, char **argv) {
        const ClusterGroup *group = userdata;
        _cleanup_string_list_ StringList arguments = {0};
        _cleanup_(cluster_status_deinit) ClusterStatus status = {0};
        Error error = ERROR_NONE;
        int code;

        if (cluster_parse(group, "status", NULL, argc, argv, &arguments, 0, &code) < 0)
                return code;
        if (command_status(group->system, &status, &error) != 0)
                return cluster_fail(group, "status", &error);
        printf("%s\n", status.heading);
        print_machines(&status.cells);
        for (size_t i = 0; i < status.notes.length; i++)
                printf("%s\n", status.notes.items[i]);
        return status.healthy ? CLI_OK : CLI_FAILED;
}
