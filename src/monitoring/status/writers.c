/* What the report says of second writers: services whose sharing does harm, and containers of no application. */
#include "base/json.h"
#include "monitoring/status/judge.h"
#include "monitoring/status/report.h"

static void judge_writer(Judge *judge, const char *machine, const json_t *answer, const json_t *writer) {
        const char *volume = json_text(writer, "volume"), *name = json_text(writer, "container");
        const bool is_dockers = json_flag(writer, "dockerd");
        _cleanup_free_ char *who =
                str_printf("The container %s%s on %s", name, is_dockers ? " of dockerd" : "", machine);

        judge->lacks_memory |= !who;
        if (!who)
                return;
        if (json_flag(writer, "above"))
                judge_add_note(judge, "%s can write to a directory that contains volume %s.", who, volume);
        else if (json_object_get(json_object_get(answer, "declared"), volume))
                judge_add_note(judge, "%s writes to volume %s, which an application shares with another unit.", who,
                               volume);
        else
                judge_add_problem(judge, PROBLEM_WRITER, volume,
                                  str_printf("%s writes to volume %s, which an application uses.", who, volume),
                                  str_printf("Run \"docker%s stop %s\" there, or mount the volume read-only. If it is "
                                             "meant to write, deploy it, or run it in a unit with that Volume=.",
                                             is_dockers ? " -H unix:///run/docker.sock" : "", name));
}

json_t *report_list_homes(const json_t *facts) {
        json_t *homes = json_array();
        const json_t *volume;
        size_t i;

        json_array_foreach (json_object_get(json_object_get(facts, "volumes"), "volumes"), i, volume)
                if (json_flag(volume, "present") && !json_find(homes, "id", json_text(volume, "machine")))
                        (void)json_array_append_new(
                                homes, json_pack("{s:s, s:b}", "id", json_text(volume, "machine"), "present", true));
        return homes;
}

void judge_writers(Judge *judge) {
        const json_t *answers = json_object_get(judge->facts, "writers"), *home, *writer;
        json_auto_t *homes = answers ? report_list_homes(judge->facts) : NULL;
        size_t i, k;

        json_array_foreach (json_object_get(judge->facts, "sharing"), i, writer)
                judge_add_problem(judge, PROBLEM_WRITER, json_text(writer, "subject"),
                                  strdup(json_text(writer, "text")), strdup(json_text(writer, "next")));
        json_array_foreach (homes, i, home) {
                const json_t *answer = json_object_get(answers, json_text(home, "id"));
                const MachineLabel machine = machine_names_label(&judge->names, json_text(home, "id"));

                json_array_foreach (json_object_get(answer, "writers"), k, writer)
                        judge_writer(judge, machine.text, answer, writer);
                if (!answer || json_object_get(answer, "problem"))
                        judge_add_note(judge,
                                       "It is not known whether other containers on %s write to its volumes: %s.",
                                       machine.text, answer ? json_text(answer, "problem") : "it does not say");
        }
}
