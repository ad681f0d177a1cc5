/*
 * Recorded with systemd 252 of Debian 12 and 257 of Debian 13, which the tests on hosts check again. The units have the
 * settings that "faering deploy" writes. A "+" marks a state in which the main process still exists.
 */
#include "units/supervisor/test-sequences.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/text.h"

#define UNIT "faering-sequence.service"
#define JOB "Type=oneshot\nRemainAfterExit=yes\n"
#define ALWAYS "Restart=always\nRestartSec=100ms\n"
#define QUEUED " auto-restart-queued"

enum { FIRST_WITH_QUEUED = 254 };

static const struct {
        const char *settings;
        SequenceEnd end;
        const char *states; /* their sub-states; the last one also has its result */
} sequences[] = {
        {"", SEQUENCE_EXITS, "running+ stop-post dead:success"},
        {"", SEQUENCE_CRASHES, "running+ stop-post failed:exit-code"},
        {"", SEQUENCE_IS_STOPPED, "running+ stop-sigterm+ stop-post dead:success"},
        {ALWAYS, SEQUENCE_EXITS, "running+ stop-post auto-restart" QUEUED " running+:success"},
        {ALWAYS, SEQUENCE_CRASHES, "running+ stop-post auto-restart" QUEUED " running+:success"},
        {ALWAYS, SEQUENCE_IS_STOPPED, "running+ stop-sigterm+ stop-post dead:success"},
        {JOB, SEQUENCE_EXITS, "start+ exited:success"},
        {JOB, SEQUENCE_CRASHES, "start+ stop-post failed:exit-code"},
        {JOB, SEQUENCE_IS_STOPPED, "start+ stop-sigterm+ stop-post dead:success"},
};

static const char *const programs[] = {
        [SEQUENCE_EXITS] = "exit 0",
        [SEQUENCE_CRASHES] = "exit 1",
        /* A child that is forked while the signal is sent would outlive the shell, and add the state final-sigterm. */
        [SEQUENCE_IS_STOPPED] = "trap 'exit 0' TERM; systemctl stop --no-block %n; while :; do :; done",
};

typedef struct Recording {
        Buffer states;
        char sub[SUPERVISOR_WORD_MAX];
        size_t runs, operations;
        bool is_over;
} Recording;

static void on_changed(void *userdata, const char *unit, const SupervisorState *state) {
        const bool begins = str_equals(state->sub, "running") || str_equals(state->sub, "start");
        Recording *recording = userdata;

        if (!str_equals(unit, UNIT) || recording->is_over || str_equals(state->sub, recording->sub) ||
            (recording->runs == 0 && !begins))
                return;
        TEXT_COPY(recording->sub, state->sub);
        (void)buffer_printf(&recording->states, "%s%s%s", recording->runs > 0 ? " " : "", state->sub,
                            state->main_pid > 0 ? "+" : "");
        recording->runs += begins;
        recording->is_over = recording->runs > 1 || str_equals(state->sub, "dead") ||
                             str_equals(state->sub, "failed") || str_equals(state->sub, "exited");
        if (recording->is_over)
                (void)buffer_printf(&recording->states, ":%s", state->result);
}

static void on_done(void *userdata, int r, const Error *error) {
        (void)r; /* the start of a job fails with the job */
        (void)error;
        ((Recording *)userdata)->operations++;
}

static void on_closed(void *userdata) {
        ((Recording *)userdata)->operations++;
}

static void await_operations(const TestBackend *backend, void *own, const Recording *recording, size_t count) {
        while (recording->operations < count)
                backend->turn(own);
}

static char *expect(const char *states, unsigned systemd_version) {
        const char *queued = strstr(states, QUEUED);

        if (!queued || systemd_version >= FIRST_WITH_QUEUED)
                return strdup(states);
        return str_printf("%.*s%s", (int)(queued - states), states, queued + strlen(QUEUED));
}

void check_sequences(const TestBackend *backend, unsigned systemd_version,
                     void (*prepare)(void *backend, const char *unit), SequenceScript *script) {
        static const SupervisorEvents events = {.changed = on_changed};

        for (size_t i = 0; i < ARRAY_SIZE(sequences); i++) {
                _cleanup_free_ char *expected = expect(sequences[i].states, systemd_version);
                _cleanup_free_ char *text = str_printf("[Unit]\nStartLimitIntervalSec=0\n[Service]\n%s"
                                                       "ExecStart=/bin/sh -c \"%s\"\nExecStopPost=/bin/true\n",
                                                       sequences[i].settings, programs[sequences[i].end]);
                Recording recording = {.states = BUFFER_INIT};
                void *own;
                Supervisor *supervisor = backend->open(&events, &recording, &own);

                if (prepare)
                        prepare(own, UNIT);
                supervisor_load(supervisor, UNIT, slice_from(text), "tag", on_done, &recording);
                supervisor_reread(supervisor, on_done, &recording);
                await_operations(backend, own, &recording, 2);
                supervisor_start(supervisor, UNIT, on_done, &recording);
                while (recording.runs == 0)
                        backend->turn(own);
                if (script)
                        script(own, UNIT, sequences[i].end);
                while (!recording.is_over)
                        backend->turn(own);
                supervisor_unload(supervisor, UNIT, on_done, &recording);
                await_operations(backend, own, &recording, 4);
                supervisor_close(supervisor, on_closed, &recording);
                await_operations(backend, own, &recording, 5);
                backend->release(own);
                print_message("%s\n", text_of(&recording.states));
                assert_string_equal(text_of(&recording.states), expected);
                buffer_deinit(&recording.states);
        }
}
