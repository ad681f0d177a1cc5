/* User-data: any bytes give a report, and are refused or give a plan whose steps are whole and lie below the root. */
#include <assert.h>

#include "host/boot/config/content.h"
#include "host/boot/config/plan.h"
#include "host/boot/config/report.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

static void check_step(const Step *step) {
        if (step->path) {
                char *clean = path_clean(slice_from(step->path));

                assert(clean && str_equals(clean, step->path));
                free(clean);
        }
        assert(step->path || (step->kind != STEP_FILE && step->kind != STEP_MASK && step->kind != STEP_UNMASK));
        assert(step->text || (step->kind != STEP_FILE && step->kind != STEP_APPEND && step->kind != STEP_RUN));
        assert(step->unit || (step->kind != STEP_ENABLE && step->kind != STEP_COMMAND));
        assert(!step->unit || !strchr(step->unit, '/'));
}

static void check_plan(const BootFacts *facts, Slice text) {
        _cleanup_boot_plan_ BootPlan plan = {0};
        _cleanup_buffer_ Buffer shown = BUFFER_INIT;
        Error error = ERROR_NONE;
        int r = boot_plan_make(facts, text, &plan, &error);

        assert(r >= 0 || (plan.length == 0 && error.text[0]));
        for (size_t i = 0; i < plan.length; i++) {
                check_step(&plan.steps[i]);
                assert(boot_plan_format_step(&plan.steps[i], &shown) == 0);
        }
        for (size_t i = 0; i < plan.problems.length; i++)
                assert(plan.problems.items[i][0]);
        assert(boot_plan_format_json(&plan, NULL, &shown) == 0);
}

/* Whatever the first boot has done once, the second does not do. */
static void check_second_boot(BootFacts facts, Slice text) {
        _cleanup_boot_plan_ BootPlan first = {0}, second = {0};
        _cleanup_record_ StepRecord record = {0};
        _cleanup_buffer_ Buffer written = BUFFER_INIT;

        if (boot_plan_make(&facts, text, &first, NULL) < 0)
                return;
        assert(record_format(&first.record, &written) == 0);
        for (size_t i = 0; i < first.length; i++)
                if (first.steps[i].record)
                        assert(record_format_done(first.steps[i].record, &written) == 0);
        assert(record_parse(buffer_slice(&written), &record, NULL) == 0);
        facts.record = &record;
        assert(boot_plan_make(&facts, text, &second, NULL) == 0);
        for (size_t i = 0; i < second.length; i++)
                assert(!second.steps[i].record);
}

static void check_as_vendor_data(BootFacts facts, Slice text) {
        _cleanup_metadata_ Metadata metadata = {0};

        assert(buffer_append(&metadata.vendor_data, text.data, text.length) == 0);
        assert(string_list_add(&metadata.keys, "ssh-rsa CLOUD") == 0);
        facts.metadata = &metadata;
        check_plan(&facts, slice_from("#cloud-config\nruncmd: [a]\napt: {proxy: p}\n"));
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length) {
        char address[] = "10.0.0.1";
        BootFacts facts = {.hostname = "h",
                                 .script_name = "1",
                                 .workspace = "/w",
                                 .environment_file = {"A=1", 3},
                                 .update_conf = {"GROUP=a\n", 8},
                                 .addresses = {.values = {[ADDRESS_PRIVATE_IPV4] = address}}};
        const Slice text = {length ? (const char *)bytes : "", length};
        _cleanup_report_ Report report = {0};
        _cleanup_logins_ Logins logins = {0};
        _cleanup_buffer_ Buffer shown = BUFFER_INIT;

        if (length > CONFIG_TEXT_MAX)
                return 0;
        assert(logins_add(&logins, "root", "/root", "/bin/sh"));
        facts.logins = &logins;
        (void)ssh_keys_open(text);
        (void)sshd_has_other_keys(text);
        assert(report_check(text, &report) == 0);
        assert(report_format(&report, REPORT_OURS, &shown, NULL) == 0);
        for (facts.rule = RULE_BY_CONTENT; facts.rule <= RULE_OWN_KEYS; facts.rule++)
                check_plan(&facts, text);
        facts.rule = RULE_BY_CONTENT;
        check_second_boot(facts, text);
        check_as_vendor_data(facts, text);
        facts.done_before = facts.once_before = true;
        check_plan(&facts, text);
        return 0;
}
