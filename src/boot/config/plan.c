#include "boot/config/plan.h"

#include <errno.h>
#include <stdio.h>

#include "base/json-write.h"
#include "boot/config/foreign.h"
#include "boot/config/multipart.h"
#include "boot/config/planner.h"

void boot_plan_deinit(BootPlan *plan) {
        for (size_t i = 0; i < plan->length; i++)
                boot_step_deinit(&plan->steps[i]);
        free(plan->steps);
        string_list_deinit(&plan->warnings);
        string_list_deinit(&plan->problems);
        string_list_deinit(&plan->absent);
        *plan = (BootPlan){0};
}

/* How often a section is carried out. */
typedef enum Frequency {
        EACH_BOOT,
        EACH_INSTANCE, /* cloud-init's rule; coreos-cloudinit's is each boot */
        ONCE,          /* for each instance, whatever the rule: it cannot be done twice */
} Frequency;

typedef struct Section {
        int (*plan)(Planner *planner);
        Frequency frequency;
        bool own; /* of coreos or faering: also beside an installed cloud-init */
} Section;

/* cloud-init's order: bootcmd, users, files; packages, the files that wait for them and runcmd come last, see late.h. */
static const Section sections[] = {
        {plan_identity, EACH_BOOT, true},
        {plan_bootcmd, EACH_BOOT, false},
        {plan_disks, EACH_BOOT, false},
        {plan_hostname, EACH_INSTANCE, false},
        {plan_users, EACH_INSTANCE, false},
        {plan_groups, EACH_INSTANCE, false},
        {plan_core_keys, EACH_INSTANCE, false},
        {plan_passwords, ONCE, false},
        {plan_ssh, EACH_INSTANCE, false},
        {plan_time, EACH_INSTANCE, false},
        {plan_locale, EACH_INSTANCE, false},
        {plan_apt, EACH_INSTANCE, false},
        {plan_write_files, EACH_INSTANCE, false},
        {plan_oem, EACH_BOOT, true},
        {plan_update, EACH_BOOT, true},
        {plan_etc_hosts, EACH_BOOT, false},
        {plan_flannel, EACH_BOOT, true},
        {plan_environment_file, EACH_BOOT, true},
        {plan_units, EACH_BOOT, true},
        {plan_cluster, EACH_BOOT, true},
        {plan_packages, ONCE, false},
        {plan_runcmd, ONCE, false},
        {plan_ending, ONCE, false},
};

static bool is_due(const Planner *planner, const Section *section) {
        const BootFacts *facts = planner->facts;

        if (facts->rule == RULE_OWN_KEYS)
                return section->own;
        if (section->frequency == ONCE)
                return !facts->once_before;
        return !facts->done_before || section->frequency == EACH_BOOT ||
               (section->frequency == EACH_INSTANCE && (!planner->cloud_init || facts->rule == RULE_NOW));
}

/* Who asks for it a second time may wonder. */
static int tell_of_done(Planner *planner) {
        static const char *const once[] = {"packages", "runcmd", "chpasswd", "power_state"};
        int r = 0;

        for (size_t i = 0; i < ARRAY_SIZE(once) && r >= 0; i++) {
                const ConfigEntry *entry = config_entry(planner->root, once[i]);

                if (entry)
                        r = planner_warn(planner,
                                         "line %u: %s was carried out already; remove /var/lib/faering/boot/instance.json to have "
                                         "it done again",
                                         entry->line, entry->name);
        }
        return r;
}

static int plan_cloud_config(Planner *planner) {
        int r = 0;

        BootRule rule = planner->facts->rule;

        planner->cloud_init = (rule == RULE_BY_CONTENT || rule == RULE_NOW) && planner->root &&
                              !config_child(planner->root, "coreos") && !config_child(planner->root, "faering");
        planner->coreos = planner->facts->as_coreos || config_child(planner->root, "coreos");
        for (size_t i = 0; i < ARRAY_SIZE(sections) && r >= 0; i++)
                if (is_due(planner, &sections[i]))
                        r = planner_tolerate(planner, sections[i].plan(planner), NULL);
        return r < 0 || rule != RULE_NOW || !planner->facts->once_before ? r : tell_of_done(planner);
}

/* Empty lines in front, so that the lines of a part are those of the whole. */
static int pad_lines(const Planner *planner, Slice text, Buffer *to) {
        for (unsigned line = 1; line < planner->line; line++)
                (void)buffer_append_byte(to, '\n');
        return buffer_append(to, text.data, text.length);
}

static int plan_tree(Planner *planner, Slice text) {
        _cleanup_config_tree_ ConfigTree tree = {0};
        _cleanup_buffer_ Buffer padded = BUFFER_INIT;
        int r = pad_lines(planner, text, &padded);

        if (r >= 0)
                r = config_tree_parse(buffer_slice(&padded), &tree, NULL,
                                      planner->error);
        if (r < 0)
                return r == -ENOMEM ? r : error_prefix(planner->error, r, "the cloud-config is not YAML");
        if (tree.root && tree.root->kind == CONFIG_MAP)
                planner->root = tree.root;
        else if (tree.root && !(tree.root->kind == CONFIG_SCALAR && tree.root->type == SCALAR_NULL))
                return error_set(planner->error, -EINVAL, "line %u: the cloud-config is not a mapping of keys to "
                                                          "values",
                                 tree.root->line);
        planner->reload = planner->network = false;
        r = plan_cloud_config(planner);
        planner->root = NULL;
        return r;
}

/* The first line that has it and is no comment; 0: none has. */
static unsigned line_of(Slice text, const char *what) {
        Slice line;

        for (unsigned number = 1; slice_split(&text, '\n', &line); number++)
                if (line.length > 0 && memmem(line.data, line.length, what, strlen(what)) &&
                    slice_trim(line).data[0] != '#')
                        return number;
        return 0;
}

/* "http://:2379" is the trap: it looks like an address, and nothing listens there. */
static int tell_of_missing(Planner *planner, Slice text, unsigned missing) {
        unsigned before = planner->line ? planner->line - 1 : 0;
        int r = 0;

        for (Address one = 0; one < ADDRESSES_COUNT && r >= 0; one++) {
                unsigned line = missing & 1U << one ? line_of(text, address_name(one)) : 0;

                if (line == 0)
                        continue;
                line += before;
                if (planner->facts->strict)
                        return error_set(planner->error, -EINVAL,
                                         "line %u: %s has no value: set %s in the environment or in /etc/environment, "
                                         "or use a datasource that provides it",
                                         line, address_name(one), address_variable(one));
                r = planner_warn(planner, "line %u: %s has no value and is replaced by nothing: set %s", line,
                                 address_name(one), address_variable(one));
        }
        return r;
}

/* A script comes alone, but what the meta-data says counts beside it. */
static int plan_script_user_data(Planner *planner, Slice script) {
        static int (*const parts[])(Planner *) = {plan_hostname, plan_core_keys, plan_environment_file};
        int r = 0;

        if (planner->facts->rule == RULE_OWN_KEYS ||
            (planner->facts->rule == RULE_BY_CONTENT && planner->facts->done_before))
                return 0;
        for (size_t i = 0; i < ARRAY_SIZE(parts) && r >= 0; i++)
                r = planner_tolerate(planner, parts[i](planner), NULL);
        if (r >= 0)
                r = planner_tolerate(planner, plan_network(planner), NULL);
        return r < 0 ? r : plan_script(planner, script);
}

static int plan_kind(Planner *planner, Slice text, UserDataKind kind) {
        switch (kind) {
        case USER_DATA_CLOUD_CONFIG:
                return plan_tree(planner, text);
        case USER_DATA_SCRIPT:
                return plan_script_user_data(planner, user_data_body(text));
        case USER_DATA_EMPTY:
                return plan_cloud_config(planner);
        case USER_DATA_IGNITION:
                return 0;
        case USER_DATA_BOOTHOOK:
                return planner->facts->rule == RULE_OWN_KEYS ? 0 : plan_boothook(planner, user_data_body(text));
        case USER_DATA_INCLUDE:
                return planner_warn(planner, "what #include names is fetched when the user-data is applied");
        case USER_DATA_UNKNOWN:
        default:
                return foreign_explain(text, planner->error);
        }
}

/* One cloud-config, or one script. */
static int plan_one(Planner *planner, Slice user_data) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        unsigned missing;
        int r = addresses_substitute(&planner->facts->addresses, user_data, &text, &missing);
        Slice whole;

        if (r == -EMSGSIZE)
                return error_set(planner->error, r, "the user-data has more than %zu bytes with its addresses put in",
                                 CONFIG_TEXT_MAX);
        if (r >= 0)
                r = tell_of_missing(planner, user_data, missing);
        if (r < 0)
                return r;
        whole = (Slice){buffer_length(&text) ? buffer_data(&text) : "", buffer_length(&text)};
        planner->plan->kind = user_data_kind(whole);
        return plan_kind(planner, whole, planner->plan->kind);
}

static int plan_parts(Planner *planner, Slice user_data) {
        _cleanup_multipart_ Multipart multipart = {0};
        int r = multipart_split(user_data, &multipart, planner->error);

        for (size_t i = 0; i < multipart.length && r >= 0; i++) {
                const Buffer *part = &multipart.parts[i].text;

                planner->line = multipart.parts[i].line;
                r = plan_one(planner, (Slice){buffer_length(part) ? buffer_data(part) : "", buffer_length(part)});
                if (r < 0 && r != -ENOMEM && !str_starts_with(planner->error->text, "line "))
                        return error_prefix(planner->error, r, "part %zu", i + 1);
        }
        planner->plan->kind = USER_DATA_CLOUD_CONFIG;
        return r;
}

int boot_plan_make(const BootFacts *facts, Slice user_data, BootPlan *plan, Error *error) {
        Error why = ERROR_NONE;
        Planner planner = {.facts = facts, .plan = plan, .error = &why};
        int r = multipart_is(user_data) ? plan_parts(&planner, user_data) : plan_one(&planner, user_data);

        if (r >= 0)
                r = plan_late(&planner);
        if (r >= 0)
                r = plan_scripts_start(&planner);
        if (r >= 0)
                r = plan_login_check(&planner);
        late_deinit(&planner.late);
        string_list_deinit(&planner.scripts_to_start);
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

        if (r < 0)
                boot_plan_deinit(plan);
        return r;
}

int boot_plan_identity(const BootFacts *facts, BootPlan *plan) {
        return plan_alone(plan_identity, facts, plan);
}

int boot_plan_keys(const BootFacts *facts, BootPlan *plan) {
        return plan_alone(plan_core_keys, facts, plan);
}

int boot_plan_format_json(const BootPlan *plan, const bool *same, Buffer *to) {
        JsonWriter json = json_writer(to);

        json_begin_object(&json);
        json_key(&json, "steps");
        json_begin_array(&json);
        for (size_t i = 0; i < plan->length; i++)
                boot_step_write_json(&json, &plan->steps[i], same ? &same[i] : NULL);
        json_end_array(&json);
        json_field_strings(&json, "warnings", &plan->warnings);
        json_field_strings(&json, "problems", &plan->problems);
        json_end_object(&json);
        (void)buffer_append_byte(to, '\n');
        return buffer_failed(to);
}
