#pragma once
/* For unit tests: a plan as one text, with its steps, their contents and its messages, and assertions on that text. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "host/boot/config/plan.h"

#define FIRST_BOOT ((BootFacts){.hostname = "before", .script_name = "7", .workspace = "/w", .codename = "trixie"})

static inline void make_plan(BootFacts facts, const char *user_data, BootPlan *plan) {
        Error error = ERROR_NONE;

        if (boot_plan_make(&facts, slice_from(user_data), plan, &error) < 0)
                fail_msg("%s", error.text);
}

static inline char *plan_text(BootFacts facts, const char *user_data) {
        _cleanup_boot_plan_ BootPlan plan = {0};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        make_plan(facts, user_data, &plan);
        for (size_t i = 0; i < plan.length; i++) {
                if (plan.steps[i].kind == STEP_UNMASK)
                        continue;
                (void)boot_plan_format_step(&plan.steps[i], &text);
                (void)buffer_printf(&text, "\n%s", plan.steps[i].text ?: "");
        }
        for (size_t i = 0; i < plan.warnings.length; i++)
                (void)buffer_printf(&text, "warning: %s\n", plan.warnings.items[i]);
        for (size_t i = 0; i < plan.problems.length; i++)
                (void)buffer_printf(&text, "problem: %s\n", plan.problems.items[i]);
        return buffer_steal_string(&text, NULL);
}

/* The text has the pieces in this order, and none of those that begin with '!'. */
static inline void check_pieces(BootFacts facts, const char *user_data, const char *const *pieces) {
        _cleanup_free_ char *text = plan_text(facts, user_data);
        const char *at = text;

        for (; at && *pieces; pieces++) {
                if (**pieces != '!')
                        at = strstr(at, *pieces);
                if (!at || (**pieces == '!' && strstr(text, *pieces + 1)))
                        fail_msg("expected \"%s\" of the plan for\n%s\nwhich is\n%s", *pieces, user_data, text);
        }
}

#define plan_has(facts, user_data, ...) check_pieces(facts, user_data, (const char *const[]){__VA_ARGS__, NULL})
#define keys_give(keys, ...) plan_has(FIRST_BOOT, "#cloud-config\n" keys "\n", __VA_ARGS__)
