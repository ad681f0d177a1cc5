#include "host/boot/apply/needs.h"

#include <ctype.h>
#include <errno.h>

void lost_deinit(Lost *lost) {
        string_list_deinit(&lost->names);
        string_list_deinit(&lost->causes);
}

const char *lost_cause(const Lost *lost, const char *unit) {
        for (size_t i = 0; i < lost->names.length; i++)
                if (str_equals(lost->names.items[i], unit))
                        return lost->causes.items[i];
        return NULL;
}

static int add(Lost *lost, Slice name, const char *cause) {
        int r = lost->names.length < NEEDS_LOST_MAX ? string_list_add_slice(&lost->names, name) : 0;

        return r < 0 || lost->names.length == lost->causes.length ? r : string_list_add(&lost->causes, cause);
}

/* The unit that a file belongs to: NAME of "…/systemd/system/NAME" and of "…/systemd/system/NAME.d/x.conf". Empty: none. */
static Slice unit_of(const Step *step) {
        static const char folder[] = "/systemd/system/";
        const char *at = step->kind == STEP_FILE ? strstr(step->path, folder) : NULL;
        const char *slash;

        if (!at)
                return (Slice){"", 0};
        at += strlen(folder);
        slash = strchr(at, '/');
        if (!slash)
                return slice_from(at);
        return slash - at > 2 && memcmp(slash - 2, ".d", 2) == 0 ? (Slice){at, (size_t)(slash - at - 2)}
                                                                 : (Slice){"", 0};
}

static bool is_part_of_name(char c) {
        return isalnum((unsigned char)c) || (c && strchr("._-@/", c));
}

/* Whether the text has `what` as a whole word. */
static bool names(Slice text, const char *what) {
        size_t length = strlen(what);
        const char *end = text.data + text.length;

        for (const char *at = text.data; (at = memmem(at, (size_t)(end - at), what, length)); at++)
                if ((at == text.data || !is_part_of_name(at[-1])) &&
                    (at + length == end || !is_part_of_name(at[length])))
                        return true;
        return false;
}

static bool
        requires(Slice text, const char *unit)
{
        static const char *const options[] = {"Requires=", "BindsTo=", "Requisite="};
        Slice line;

        while (text.data && slice_split(&text, '\n', &line))
                for (size_t i = 0; i < ARRAY_SIZE(options); i++)
                        if (line.length > strlen(options[i]) &&
                            memcmp(line.data, options[i], strlen(options[i])) == 0 && names(line, unit))
                                return true;
        return false;
}

/* The first thing that is lost and that the unit file needs, or NULL. */
static const char *missing_in(const Lost *lost, const Step *step) {
        const Slice text = {step->text, step->text_length};

        for (size_t i = 0; i < lost->names.length; i++) {
                const char *name = lost->names.items[i];

                if (*name == '/' ? names(text, name) : requires(text, name))
                        return name;
        }
        return NULL;
}

static int add_failed(const BootPlan *plan, const bool *failed, Lost *lost) {
        int r = 0;

        for (size_t i = 0; i < plan->absent.length && r >= 0; i++)
                r = add(lost, slice_from(plan->absent.items[i]), "");
        for (size_t i = 0; i < plan->length && r >= 0; i++) {
                const Step *step = &plan->steps[i];
                Slice unit = unit_of(step);

                if (!failed[i])
                        continue;
                if (step->path)
                        r = add(lost, slice_from(step->path), "");
                if (r >= 0 && unit.length > 0)
                        r = add(lost, unit, step->path);
                if (r >= 0 && step->kind == STEP_ENABLE)
                        r = add(lost, slice_from(step->unit), "");
        }
        return r;
}

/* A unit that is lost takes those along that require it, so this goes on until a round finds no more. */
int needs_find_lost(const BootPlan *plan, const bool *failed, Lost *lost) {
        int r = add_failed(plan, failed, lost);

        for (size_t before = 0; r >= 0 && before < lost->names.length;) {
                before = lost->names.length;
                for (size_t i = 0; i < plan->length && r >= 0; i++) {
                        Slice unit = unit_of(&plan->steps[i]);
                        _cleanup_free_ char *name = unit.length ? slice_dup(unit) : NULL;
                        const char *missing =
                                name && !lost_cause(lost, name) ? missing_in(lost, &plan->steps[i]) : NULL;

                        if (unit.length > 0 && !name)
                                return -ENOMEM;
                        if (missing)
                                r = add(lost, unit, missing);
                }
        }
        return r;
}
