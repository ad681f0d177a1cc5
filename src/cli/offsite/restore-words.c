/* What "faering offsite restore --all" tells the user before and after its work. Commands have lines of their own. */
#include <errno.h>

#include "app/model/lost-jobs.h"
#include "app/model/pairs.h"
#include "base/json.h"
#include "base/shell-word.h"
#include "base/text.h"
#include "cli/offsite/restore-all.h"
#include "cli/table.h"
#include "client/fleet/entrance.h"
#include "client/fleet/names.h"
#include "client/fleet/volumes.h"

enum { MSEC_PER_SECOND = 1000, COLUMNS = 6 };

static int add_row(Table *table, const char *const cells[static COLUMNS]) {
        for (size_t i = 0; i < COLUMNS; i++)
                if (table_add(table, *cells[i] ? cells[i] : "-") < 0)
                        return -ENOMEM;
        return 0;
}

static int add_part(Table *table, const char *application, const RestorePart *part) {
        json_auto_t *copy = json_pack("{s:I}", "at", (json_int_t)(part->at_msec / MSEC_PER_SECOND));
        const CopiesText size = copies_size(part->bytes), time = offsite_snapshot_time(copy),
                         age = offsite_snapshot_age(copy);
        const MachineLabel home = fleet_machine_label(part->home ?: "");

        for (size_t i = 0; i < part->volumes.length; i++) {
                const char *const cells[] = {application,
                                             part->volumes.items[i],
                                             part->source && i == 0 ? size.text : "",
                                             part->source ? time.text : "none",
                                             part->source ? age.text : "",
                                             part->home ? home.text : ""};

                if (add_row(table, cells) < 0)
                        return -ENOMEM;
        }
        return 0;
}

/* Adds the application's volumes that have a home already. Returns their number, or -ENOMEM. */
static int add_homes(const Restoring *restoring, const char *name, const char *label, Table *table) {
        const json_t *volume;
        int count = 0;
        size_t i;

        json_array_foreach (json_object_get(restoring->facts.all, "volumes"), i, volume) {
                const json_t *user =
                        json_object_get(restoring->facts.units, json_item(json_object_get(volume, "users"), 0));
                const MachineLabel home = fleet_place_label(volume);

                if (restore_is_awaited(volume) || !str_equals(json_text(user, "application"), name))
                        continue;
                if (add_row(table, (const char *const[]){label, json_text(volume, "name"), "", "not needed", "",
                                                         home.text}) < 0)
                        return -ENOMEM;
                count++;
        }
        return count;
}

/* `name` "" stands for the volumes that belong to no application. */
static int add_application(const Restoring *restoring, const char *name, Table *table) {
        _cleanup_free_ char *label = NULL;
        bool is_launched = !*name;
        const json_t *unit;
        const char *key;
        int rows;

        json_object_foreach (restoring->facts.units, key, unit)
                is_launched |= str_equals(json_text(unit, "application"), name) && json_flag(unit, "launched");
        label = str_printf("%s%s", name, is_launched ? "" : " (stopped)");
        rows = label ? add_homes(restoring, name, label, table) : -ENOMEM;
        if (rows < 0)
                return rows;
        restore_foreach (&restoring->plan, part) {
                if (!str_equals(part->application, name))
                        continue;
                rows++;
                if (add_part(table, label, part) < 0)
                        return -ENOMEM;
        }
        return rows > 0 || !*name ? 0 : add_row(table, (const char *const[]){label, "", "", "", "", ""});
}

static int print_table(const Restoring *restoring) {
        _cleanup_string_list_ StringList names = {0};
        _cleanup_table_ Table table = {0};
        const json_t *unit;
        const char *key;

        table_init(&table, COLUMNS);
        json_object_foreach (restoring->facts.units, key, unit) {
                const char *name = json_text(unit, "application");

                if (*name && !json_has_text(restoring->facts.previews, name) && list_add_once(&names, name) < 0)
                        return -ENOMEM;
        }
        string_list_sort(&names);
        if (string_list_add(&names, "") < 0 ||
            add_row(&table, (const char *const[]){"APPLICATION", "VOLUME", "SIZE", "COPY", "AGE", "MACHINE"}) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < names.length; i++)
                if (add_application(restoring, names.items[i], &table) < 0)
                        return -ENOMEM;
        table_print(&table, TABLE_SPACES, true);
        return 0;
}

/* ---- what is left out ---- */

static void explain_no_copy(const RestorePart *part, bool advises) {
        const char *name = part->volumes.items[0];

        if (part->users.length == 0) {
                printf("The repository has no copy of %s, which nothing uses.\n", name);
                return;
        }
        printf("The repository has no copy of %s, so its services wait.%s\n", name,
               advises ? " To let them start with an empty volume:" : "");
        if (advises)
                printf("  faering volume abandon %s\n", shell_word(name).text);
}

static void explain_other_data(const Restoring *restoring, const RestorePart *part, bool advises) {
        const char *name = part->volumes.items[0];
        const json_t *places = json_object_get(fleet_find_volume(restoring->facts.all, name), "dataOn");
        const MachineLabel machine = fleet_place_label(json_array_get(places, 0));

        if (json_array_size(places) == 0) {
                printf("%s is not restored, because a volume with the same data is in the cluster.%s\n", name,
                       advises ? " \"faering status\" says what to do." : "");
                return;
        }
        printf("%s is not restored, because %s has files of it.%s\n", name, machine.text,
               advises ? " To start from those:" : "");
        if (advises)
                printf("  faering volume adopt %s %s\n", shell_word(name).text, machine.text);
}

static void explain_no_machine(const RestorePart *part, const char *names, bool advises) {
        printf("No machine can run the services of %s. For example, %s.\n", names, part->why ?: "none takes data");
        if (!advises)
                return;
        printf("Add a machine, and run this command again.");
        if (*part->application)
                printf(" Or stop the application first, so that the data comes back anyway, and you can deploy it with "
                       "fewer demands:\n  faering app stop %s",
                       shell_word(part->application).text);
        printf("\n");
}

static void explain_unbound(const char *names, bool advises) {
        printf("The services of %s name machines or metadata that this cluster lacks, so they wait although "
               "the data comes back.%s\n",
               names,
               advises ? " Deploy them again with other \"machines\", or add such a machine and move the "
                         "volume there."
                       : "");
}

static void explain_hindrance(const Restoring *restoring, const RestorePart *part, bool advises) {
        _cleanup_buffer_ Buffer names = BUFFER_INIT;

        for (size_t i = 0; i < part->volumes.length; i++)
                text_list(&names, part->volumes.items[i]);
        restore_foreach (&restoring->plan, other)
                for (size_t i = 0; other->leader == part && i < other->volumes.length; i++)
                        text_list(&names, other->volumes.items[i]);
        if (part->hindrance == HINDRANCE_NO_COPY)
                explain_no_copy(part, advises);
        else if (part->hindrance == HINDRANCE_OTHER_DATA)
                explain_other_data(restoring, part, advises);
        else if (part->hindrance == HINDRANCE_NO_ROOM)
                printf("There is no room for %s. A volume needs %s on a machine where its services can run, and the "
                       "copy as much on any.%s\n",
                       text_of(&names), copies_size(part->bytes).text,
                       advises ? " Add a machine or make room, and run this command again." : "");
        else if (part->hindrance == HINDRANCE_NO_MACHINE)
                explain_no_machine(part, text_of(&names), advises);
        else
                explain_unbound(text_of(&names), advises);
}

size_t restore_print_left(const Restoring *restoring, bool advises) {
        size_t count = 0;

        restore_foreach (&restoring->plan, part) {
                if ((part->state != PART_LEFT && !part->is_unbound) || part->leader)
                        continue;
                explain_hindrance(restoring, part, advises);
                if (part->is_unbound)
                        count += part->is_wanted;
                else
                        count += part->users.length > 0 || part->hindrance != HINDRANCE_NO_COPY;
        }
        return count;
}

/* ---- the plan ---- */

/* `told` has the commands that were named already, since several volumes have the same jobs. */
static void name_lost_jobs(const json_t *volume, uint64_t from, uint64_t until, bool advises, StringList *told) {
        _cleanup_lost_jobs_ LostJobs lost = {0};

        lost_jobs_find(json_object_get(volume, "jobs"), from, until, &lost);
        if (lost.count == 0 || string_list_contains(told, text_of(&lost.command)))
                return;
        (void)string_list_add(told, text_of(&lost.command));
        printf("The copy of %s is older than the last run of %s.", json_text(volume, "name"), text_of(&lost.names));
        if (advises)
                printf(" If the application needs a migration from that run:\n  %s", text_of(&lost.command));
        printf("\n");
}

int restore_print_plan(const Restoring *restoring, bool forgets) {
        json_auto_t *backup = json_pack("{s:I}", "at", offsite_number(restoring->origin, "backup"));
        json_auto_t *limit = json_pack("{s:I}", "at", (json_int_t)min_of(restoring->facts.at, offsite_now()));
        _cleanup_buffer_ Buffer previews = BUFFER_INIT;
        _cleanup_string_list_ StringList told = {0};

        if (json_int(backup, "at") > 0)
                printf("The cluster has the state of the backup of %s, which is %s old.\n",
                       offsite_snapshot_time(backup).text, offsite_snapshot_age(backup).text);
        if (restoring->facts.at < offsite_now())
                printf("No copy is taken that is later than %s.\n", offsite_snapshot_time(limit).text);
        printf("\n");
        if (print_table(restoring) < 0)
                return fleet_check(restoring->group, -ENOMEM);
        printf("\n");
        (void)restore_print_left(restoring, false);
        restore_foreach (&restoring->plan, part)
                if (part->home)
                        name_lost_jobs(fleet_find_volume(restoring->facts.all, part->volumes.items[0]), part->at_msec,
                                       UINT64_MAX, false, &told);
        copies_join(restoring->facts.previews, &previews);
        if (buffer_length(&previews) > 0)
                printf("Previews are not restored, and need another push: %s.\n", text_of(&previews));
        if (forgets)
                printf("The cluster stops waiting for the old machines.\n");
        printf("The applications start. If the original cluster still runs, they run twice, and may both reach outside "
               "systems.\n");
        return 0;
}

/* ---- the end ---- */

/* Setup installs no keepalived, because a trial would then take the floating IP from the original cluster. */
static void name_unheld_addresses(FleetGroup *group) {
        json_auto_t *entrance = entrance_read(&group->client);
        const json_t *summary;
        size_t i;

        json_array_foreach (json_object_get(entrance, "addresses"), i, summary) {
                const json_t *problems = json_object_get(summary, "problems");

                if (json_array_size(json_object_get(summary, "holders")) > 0 || json_array_size(problems) == 0)
                        continue;
                printf("Visitors cannot use the address %s yet. After a real loss, mend this:\n",
                       json_text(summary, "address"));
                for (size_t k = 0; k < json_array_size(problems); k++)
                        printf("- %s.\n", json_item(problems, k));
        }
}

void restore_print_rest(const Restoring *restoring, const json_t *all, const StringList *failed) {
        _cleanup_buffer_ Buffer unheld = BUFFER_INIT;
        _cleanup_string_list_ StringList told = {0};
        const json_t *volume;
        size_t i;

        json_array_foreach (json_object_get(all, "volumes"), i, volume) {
                const json_t *taken =
                        json_object_get(json_object_get(restoring->origin, "copies"), json_text(volume, "name"));
                const json_t *holders = json_object_get(volume, "copyTo");

                if (!taken || restore_is_awaited(volume))
                        continue;
                /* An earlier run has restored it, so this run's plan says nothing of that. */
                if (json_flag(taken, "unbound") &&
                    string_list_contains(failed, json_item(json_object_get(volume, "users"), 0)))
                        explain_unbound(json_text(volume, "name"), true);
                name_lost_jobs(volume, json_amount(taken, "at"), json_amount(taken, "restored"), true, &told);
                if (json_is_array(holders) && json_array_size(holders) == 0)
                        text_list(&unheld, json_text(volume, "name"));
        }
        if (buffer_length(&unheld) > 0)
                printf("The copies of %s are meant for machines that this cluster lacks. Deploy again with another "
                       "--copy-to, or with --copy-to \"\".\n",
                       text_of(&unheld));
        name_unheld_addresses(restoring->group);
        if (!offsite_is_paused(restoring->reading->offsite.notes))
                return;
        printf("\nSaving is paused, so you can practise while the original cluster runs. After a real loss:\n"
               "- Keep the old machines off, and point DNS and CI jobs at the new ones.\n"
               "- Repeat the revocations of certificates and deploy keys since the backup.\n"
               "- If somebody else may have the old machines, replace their certificates:\n"
               "  faering cluster renew\n"
               "- Resume saving:\n"
               "  faering offsite run\n");
}
