#include "host/boot/config/plan.h"

#include <errno.h>
#include <stdio.h>

#include "base/json-write.h"
#include "host/boot/config/documents.h"
#include "host/boot/config/keys.h"
#include "host/boot/config/once.h"
#include "host/boot/config/report.h"
#include "host/boot/config/unused.h"

void boot_plan_deinit(BootPlan *plan) {
        for (size_t i = 0; i < plan->length; i++)
                boot_step_deinit(&plan->steps[i]);
        free(plan->steps);
        string_list_deinit(&plan->warnings);
        string_list_deinit(&plan->problems);
        string_list_deinit(&plan->absent);
        string_list_deinit(&plan->unused);
        record_deinit(&plan->record);
        *plan = (BootPlan){0};
}

/* ---- keys that nothing has used ---- */

/* The report is printed beside the plan, and has more to say of the keys that it knows. */
static bool is_reported(const Report *report, const ConfigEntry *entry) {
        for (size_t i = 0; i < report->length; i++) {
                const ReportEntry *one = &report->entries[i];

                if (one->who != REPORT_THEIRS && one->line == entry->line % DOCUMENT_LINES &&
                    one->column == entry->column && strstr(one->text, entry->name))
                        return true;
        }
        return false;
}

static int report_key(Planner *planner, const Documents *documents, const Report *report, const UnusedKey *key) {
        const ConfigEntry *entry = key->entry;
        const ConfigKey *known = config_key_find(cloud_init_keys, key->path);
        bool of_vendor = entry->line / DOCUMENT_LINES > documents->user.length;
        const char *instead = known && !of_vendor ? known->instead : NULL;
        _cleanup_free_ char *text = str_printf("line %u: \"%s\" is not carried out%s%s", entry->line, key->path,
                                               instead ? "; " : "", instead ?: "");

        if (!text || string_list_add(&planner->plan->unused, text) < 0)
                return -ENOMEM;
        if (!of_vendor && is_reported(report, entry))
                return 0;
        if (!of_vendor && planner->facts->strict)
                return error_set(planner->error, -EINVAL, "%s", text);
        return planner_warn(planner, "%s", text);
}

static int report_unused(Planner *planner, const Documents *documents, const Report *report) {
        _cleanup_unused_keys_ UnusedKeys unused = {0};
        const ConfigNode *root = planner->root;
        int r;

        for (size_t i = 0; root && planner->facts->rule == RULE_OWN_KEYS && i < root->length; i++) {
                const ConfigEntry *entry = &root->entries[i];

                if (str_equals(entry->name, "coreos") || str_equals(entry->name, "faering"))
                        continue;
                config_use(entry); /* by cloud-init */
                config_use_all(entry->value);
        }
        r = config_find_unused(root, &unused);
        for (size_t i = 0; i < unused.length && r >= 0; i++)
                r = report_key(planner, documents, report, &unused.items[i]);
        return r;
}

/* ---- the parts ---- */

/* `document` is NULL for a user-data without a cloud-config. */
static int plan_keys(Planner *planner, const Document *document, bool beside_script) {
        BootRule rule = planner->facts->rule;

        planner->root = document ? document->root : NULL;
        planner->line = document ? document->line : 0;
        planner->cloud_init = (rule == RULE_BY_CONTENT || rule == RULE_NOW) && !(document && document->own);
        planner->coreos = planner->facts->as_coreos || (document && document->coreos);
        return plan_sections(planner, beside_script);
}

static int plan_cloud_configs(Planner *planner, const Documents *documents, Slice user_data) {
        _cleanup_report_ Report report = {0};
        bool any = false, scripts = false;
        int r = report_check(user_data, &report);

        for (size_t i = 0; i < documents->length && r >= 0; i++) {
                const Document *document = &documents->items[i];

                scripts = scripts || document->part->kind != USER_DATA_EMPTY;
                if (!document_has_keys(document))
                        continue;
                any = true;
                r = plan_keys(planner, document, false);
                if (r >= 0)
                        r = report_unused(planner, documents, &report);
        }
        if (r < 0 || any || (scripts && planner->facts->rule == RULE_OWN_KEYS))
                return r;
        return plan_keys(planner, NULL, scripts);
}

static int plan_part(Planner *planner, const Documents *documents, const Document *document) {
        Slice text = user_data_body(document_text(document));

        planner->line = document->line;
        planner->section = "scripts";
        if (document->part->kind == USER_DATA_BOOTHOOK)
                return plan_boothook(planner, text);
        if (document->part->kind == USER_DATA_INCLUDE)
                return planner_warn(planner, "what #include names is fetched when the user-data is applied");
        if (!document->of_vendor && !documents->user.several)
                return plan_only_script(planner, document->part, text);
        return plan_late_script(planner, document->part, document->number, document->of_vendor, text);
}

static int plan_parts_of_kind(Planner *planner, const Documents *documents, UserDataKind kind) {
        for (size_t i = 0; i < documents->length && planner->facts->rule != RULE_OWN_KEYS; i++) {
                const Document *document = &documents->items[i];
                int r = document->part->kind == kind && !document->left_out ? plan_part(planner, documents, document) : 0;

                if (r < 0)
                        return r;
        }
        return 0;
}

/* What comes once, when all parts are planned. */
static int plan_end(Planner *planner) {
        static int (*const stages[])(Planner *) = {plan_runcmd_script, plan_late, plan_script_start, once_finish,
                                                   plan_order_files, plan_login_check};
        const Metadata *metadata = planner->facts->metadata;

        if (metadata && planner->facts->rule != RULE_OWN_KEYS &&
            string_list_add_all(&planner->plan->warnings, &metadata->warnings) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < ARRAY_SIZE(stages); i++) {
                int r = stages[i](planner);

                if (r < 0)
                        return r;
        }
        return 0;
}

static int plan_documents(Planner *planner, Documents *documents, Slice user_data) {
        int r = documents_read(planner, user_data, documents);

        if (r < 0)
                return r;
        planner->plan->kind = documents->user.several ? USER_DATA_CLOUD_CONFIG : documents->user.items[0].kind;
        if (planner->plan->kind == USER_DATA_IGNITION)
                return 0;
        r = plan_identity(planner);
        if (r < 0)
                return r;
        r = plan_parts_of_kind(planner, documents, USER_DATA_INCLUDE);
        if (r < 0)
                return r;
        r = plan_parts_of_kind(planner, documents, USER_DATA_BOOTHOOK);
        if (r < 0)
                return r;
        r = plan_cloud_configs(planner, documents, user_data);
        if (r < 0)
                return r;
        r = plan_parts_of_kind(planner, documents, USER_DATA_SCRIPT);
        return r < 0 ? r : plan_end(planner);
}

int boot_plan_make(const BootFacts *facts, Slice user_data, BootPlan *plan, Error *error) {
        _cleanup_documents_ Documents documents = {0};
        Error why = ERROR_NONE;
        Planner planner = {.facts = facts, .plan = plan, .error = &why};
        int r = plan_documents(&planner, &documents, user_data);

        if (documents_name_lines(&documents, plan, &why) < 0)
                r = -ENOMEM;
        planner_deinit(&planner);
        if (r < 0 && error)
                *error = why;
        if (r < 0)
                boot_plan_deinit(plan);
        return r;
}

static int plan_alone(int (*section)(Planner *planner), const BootFacts *facts, BootPlan *plan) {
        Error why = ERROR_NONE;
        Planner planner = {.facts = facts, .plan = plan, .error = &why};
        int r = section(&planner);

        planner_deinit(&planner);
        if (r < 0)
                boot_plan_deinit(plan);
        return r;
}

int boot_plan_identity(const BootFacts *facts, BootPlan *plan) {
        return plan_alone(plan_identity, facts, plan);
}

int boot_plan_keys(const BootFacts *facts, bool keys, BootPlan *plan) {
        int r = keys ? plan_alone(plan_core_keys, facts, plan) : 0;

        return r < 0 ? r : plan_alone(plan_network_alone, facts, plan);
}

int boot_plan_format_json(const BootPlan *plan, const bool *same, Buffer *to) {
        JsonWriter json = json_writer(to);

        json_begin_object(&json);
        json_field_array(&json, "steps");
        for (size_t i = 0; i < plan->length; i++)
                boot_step_write_json(&json, &plan->steps[i], same ? &same[i] : NULL);
        json_end_array(&json);
        json_field_strings(&json, "warnings", &plan->warnings);
        json_field_strings(&json, "unused", &plan->unused);
        json_field_strings(&json, "problems", &plan->problems);
        json_end_object(&json);
        (void)buffer_append_byte(to, '\n');
        return buffer_failed(to);
}
