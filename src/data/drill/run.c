/* Creates a drill's containers, takes the steps that steps.c decides, and says how they have ended. */
#include <unistd.h>

#include "app/runner/container.h"
#include "base/text.h"
#include "client/docker/tunnel.h"
#include "data/drill/drill.h"
#include "os/run-program.h"

typedef struct Run {
        DrillGroup *group;
        DockerClient *engine;
        DrillResult *result;
} Run;

static AppName name_of(const Run *run, const DrillMember *member) {
        AppName name;

        (void)snprintf(name.text, sizeof(name.text), DRILL_NAME ".%s.%s.%u", run->group->name, member->service->name,
                       member->number);
        return name;
}

static int ask(const Run *run, const DrillMember *member, const char *method, const char *action, JsonAnswer *ret) {
        if (docker_ask_about(run->engine, method, "containers", name_of(run, member).text, action, NULL, ret) != 0)
                return UI_FAILED;
        return ret->status < 400 ? 0 : docker_complain(run->engine, ret);
}

static int create(const Run *run, const DrillMember *member, const json_t *copy) {
        const json_t *container =
                json_object_get(json_object_get(run->group->work, member->service->name), "container");
        const Instance *instance = application_instance(&run->group->app.state, member->service->name, member->number);
        _cleanup_free_ char *target = str_printf("/containers/create?name=%s", name_of(run, member).text);
        _cleanup_json_answer_ JsonAnswer answer = {0};
        Error error = {.text = "out of memory"};
        json_auto_t *body = NULL;

        if (!target || drill_make_body(member, container, json_text(instance->row, "containerHost"),
                                       json_object_get(copy, "volumes"), &body, &error) < 0)
                return ui_fail(run->engine->ui, "%s", error.text);
        return runner_provide_image(run->engine, container)
                       ?: docker_request(run->engine, "POST", target, body, &answer);
}

static void keep_log(const Run *run, const DrillMember *member, const json_t *state) {
        const json_t *checks = json_object_get(json_object_get(state, "Health"), "Log");
        const char *said = json_text(json_array_get(checks, json_array_size(checks) - 1), "Output");
        const size_t room = sizeof(run->result->log) - 1;
        const AppName name = name_of(run, member);
        _cleanup_buffer_ Buffer log = BUFFER_INIT;
        const char *const argv[] = {"sh", "-c", "faering containers logs --tail 10 \"$0\" 2>&1", name.text, NULL};
        const RunProgram program = {
                .argv = argv, .environment = (const char *const *)environ, .seconds = RUN_PROGRAM_SECONDS};
        Error error = ERROR_NONE;
        const char *text;

        if (run_program_with(&program, &log, &error) < 0)
                (void)buffer_printf(&log, "Its log cannot be read: %s\n", error.text);
        if (*said && json_flag(state, "Running"))
                (void)buffer_printf(&log, "Its health check said: %.400s", said);
        text = text_of(&log);
        TEXT_COPY(run->result->log, text + strlen(text) - min_of(strlen(text), room));
}

static int explain_failure(const Run *run, const DrillMember *member) {
        _cleanup_json_answer_ JsonAnswer found = {0};
        _cleanup_buffer_ Buffer why = BUFFER_INIT;
        const Service *service = member->service;
        const json_t *state;

        if (ask(run, member, "GET", "/json", &found) != 0)
                return UI_FAILED;
        state = json_object_get(found.json, "State");
        keep_log(run, member, state);
        if (!json_flag(state, "Running"))
                (void)buffer_printf(&why, "has ended with status %d%s", (int)json_int(state, "ExitCode"),
                                    json_flag(state, "OOMKilled") ? " for lack of memory" : "");
        else
                (void)buffer_append_string(&why, member->state == DRILL_FAILED ? "is unhealthy"
                                                                               : "is not healthy after an hour");
        for (size_t i = 0; i < service->n_needs; i++)
                if (service->needs[i].kind != NEED_DONE &&
                    !json_object_get(run->group->work, service->needs[i].service))
                        (void)buffer_printf(&why, ". It ran without %s, which is not in its group",
                                            service->needs[i].service);
        return ui_fail(run->engine->ui, "%s %s", service->name, text_of(&why));
}

static void describe_success(const Run *run) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        version_foreach (run->group->version, service) {
                if (service->kind != SERVICE_LASTING || !json_object_get(run->group->work, service->name))
                        continue;
                text_list(&text, service->name);
                if (service->health_msec > 0)
                        (void)buffer_append_string(&text, " became healthy");
                else
                        (void)buffer_printf(&text, " ran for %d s but has no health check", DRILL_STEADY_SEC);
        }
        TEXT_COPY(run->result->text, text_of(&text));
        run->result->has_passed = true;
}

static int look(const Run *run) {
        for (DrillMember *member = run->group->members; member < run->group->members + run->group->n_members;
             member++) {
                _cleanup_json_answer_ JsonAnswer found = {0};

                if (member->started == 0)
                        continue;
                if (ask(run, member, "GET", "/json", &found) != 0)
                        return UI_FAILED;
                member->state = drill_judge(member, json_object_get(found.json, "State"), clock_monotonic());
        }
        return 0;
}

int drill_run(DrillGroup *group, const json_t *copy, bool (*must_stop)(void), DrillResult *result) {
        Error error = ERROR_NONE;
        _cleanup_docker_ DockerClient *engine = docker_open_host(group->app.ui, DOCKER_ENDPOINT_DEFAULT, &error);
        const Run run = {group, engine, result};

        if (!engine)
                return ui_fail(group->app.ui, "%s", error.text);
        if (drill_site_make(engine, group, copy, must_stop) != 0)
                return UI_FAILED;
        for (size_t i = 0; i < group->n_members; i++)
                if (create(&run, &group->members[i], copy) != 0)
                        return UI_FAILED;
        for (const Usec end = clock_monotonic() + DRILL_LIMIT_SEC * USEC_PER_SEC; !must_stop() && look(&run) == 0;) {
                _cleanup_json_answer_ JsonAnswer answer = {0};
                DrillMember *member;

                switch (drill_next_step(group, clock_monotonic(), &member)) {
                case DRILL_STEP_START:
                        if (ask(&run, member, "POST", "/restart", &answer) != 0)
                                return UI_FAILED;
                        break;
                case DRILL_STEP_WAIT:
                        if (clock_monotonic() > end)
                                return explain_failure(&run, member);
                        docker_pause(engine, DOCKER_PAUSE_MSEC);
                        break;
                case DRILL_STEP_FAIL:
                        return explain_failure(&run, member);
                case DRILL_STEP_PASS:
                        describe_success(&run);
                        return 0;
                }
        }
        return UI_FAILED;
}
