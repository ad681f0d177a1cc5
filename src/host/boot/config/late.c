/* Gathers the steps that come last, and writes them as one script with its unit. */
#include "host/boot/config/late.h"

#include <errno.h>

#include "base/array.h"
#include "host/boot/config/once.h"
#include "host/boot/config/shell.h"

/* The script sets $result and $record before these. */
static const char bookkeeping[] =
        "problems=0\n"
        "problem() {\n"
        "        problems=$((problems + 1))\n"
        "        printf '%s\\n' \"$*\" | tee -a \"$result.$$\"\n"
        "}\n"
        "due() { # STEP\n"
        "        step=$1 problems_before=$problems\n"
        "        ! grep -sqxF \"done $step\" \"$record\"\n"
        "}\n"
        "note() { # STEP...\n"
        "        [ ! -e \"$record\" ] || { printf 'done %s\\n' \"$@\" >>\"$record\" && sync \"$record\"; }\n"
        "}\n"
        "note_success() {\n"
        "        [ $problems != $problems_before ] || note \"$step\"\n"
        "}\n";

/* apt itself waits only for dpkg's lock, and not for those of its lists and archives. Changed settings files stay. */
static const char package_functions[] =
        "apt() {\n"
        "        if grep -sqx IMAGE_ID=faering /usr/lib/os-release; then # Proxmox asks for an upgrade by default\n"
        "                echo \"Not run: apt $*. The host image has no apt, and is updated as a whole.\"\n"
        "                [ \"$1\" != install ]; return\n"
        "        fi\n"
        "        trap 'exit 1' TERM # a shutdown waits for dpkg\n"
        "        errors=$result.$$.apt waiting=no\n"
        "        while :; do\n"
        "                LC_ALL=C.UTF-8 DEBIAN_FRONTEND=noninteractive apt-get -q -y -o DPkg::Lock::Timeout=-1 \\\n"
        "                        -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold \"$@\" "
        "2>\"$errors\"\n"
        "                status=$?\n"
        "                [ $waiting = yes ] && grep -q '^E: Could not get lock' \"$errors\" || cat \"$errors\" >&2\n"
        "                if grep -q '^E: Could not get lock' \"$errors\"; then\n"
        "                        [ $waiting = yes ] || echo 'Another program has the lock of apt; waiting for it'\n"
        "                        waiting=yes; sleep 2\n"
        "                elif ! grep -q '^E: dpkg was interrupted' \"$errors\" ||\n"
        "                        ! DEBIAN_FRONTEND=noninteractive dpkg --configure -a --force-confdef "
        "--force-confold; then\n"
        "                        rm -f \"$errors\"; trap - TERM; return $status\n"
        "                fi\n"
        "        done\n"
        "}\n"
        "refreshed=no\n"
        "refresh() {\n"
        "        [ $refreshed = yes ] || { apt -o APT::Update::Error-Mode=any update && refreshed=yes; }\n"
        "}\n"
        "add_package() {\n"
        "        apt install -- \"$1\" || problem \"cannot install the package $1\"\n"
        "}\n"
        "need() { # FILE PACKAGE\n"
        "        [ ! -e \"$1\" ] || return 0\n"
        "        refresh; apt install -- \"$2\"\n"
        "        [ -e \"$1\" ] || { problem \"cannot install the package $2\"; false; }\n"
        "}\n"
        "add_key() { # ID SERVER PATH\n"
        "        need /usr/bin/gpg gpg && need /usr/bin/dirmngr dirmngr && keys=$(mktemp -d) || return\n"
        "        gpg --homedir \"$keys\" --batch --keyserver \"$2\" --recv-keys -- \"$1\"\n"
        "        gpg --homedir \"$keys\" --batch --armor --export -- \"$1\" >\"$keys/key\"\n"
        "        if [ -s \"$keys/key\" ]; then put \"$keys/key\" \"$3\" 0644 root:root; refreshed=no\n"
        "        else problem \"cannot fetch the key $1 from $2; write the key itself under key:\"; fi\n"
        "        gpgconf --homedir \"$keys\" --kill all; rm -rf \"$keys\"\n"
        "}\n"
        "set_debconf() {\n"
        "        printf '%s\\n' \"$1\" | debconf-set-selections || problem 'cannot set debconf_selections'\n"
        "}\n";

static const char other_functions[] =
        "start_clock() {\n"
        "        systemctl enable \"$1\" && systemctl restart \"$1\" || problem \"cannot start $1\"\n"
        "}\n"
        "make_folder() { # PATH OWNER\n"
        "        [ -d \"$1\" ] || { make_folder \"$(dirname \"$1\")\" \"$2\" && mkdir -m 755 \"$1\" &&\n"
        "                { chown -- \"$2\" \"$1\" || ! rmdir \"$1\"; }; }\n"
        "}\n"
        "put() { # FILE PATH MODE OWNER\n"
        "        make_folder \"$(dirname \"$2\")\" \"$4\" && cp \"$1\" \"$2.new~\" && chown -- \"$4\" \"$2.new~\" &&\n"
        "                chmod \"$3\" \"$2.new~\" && sync \"$2.new~\" && mv -fT \"$2.new~\" \"$2\" ||\n"
        "                { rm -f \"$2.new~\"; problem \"cannot write $2\"; }\n"
        "}\n"
        "add() { # FILE PATH MODE OWNER; an empty mode or owner stays as it is\n"
        "        make_folder \"$(dirname \"$2\")\" \"${4:-root:root}\" && touch \"$2\" &&\n"
        "                { [ -z \"$4\" ] || chown -- \"$4\" \"$2\"; } && { [ -z \"$3\" ] || chmod \"$3\" \"$2\"; } &&\n"
        "                cat \"$1\" >>\"$2\" && sync \"$2\" || problem \"cannot append to $2\"\n"
        "}\n";

/* A first boot may still be getting its address. An upgrade takes as long as it takes, also when the machine goes down. */
static const char unit_format[] = "[Unit]\n"
                                  "Description=Packages and commands of this machine's user-data\n"
                                  "Wants=network-online.target\n"
                                  "After=network-online.target%s\n\n"
                                  "[Service]\n"
                                  "Type=oneshot\n"
                                  "TimeoutStartSec=infinity\n"
                                  "TimeoutStopSec=30min\n"
                                  "TasksMax=infinity\n"
                                  "KillMode=process\n" /* what runcmd starts in the background goes on */
                                  "ExecStart=/bin/sh %s\n";

static void step_deinit(LateStep *step) {
        free(step->order);
        free(step->what);
        free(step->commands);
        free(step->record);
}

void late_deinit(Late *late) {
        for (size_t i = 0; i < late->length; i++)
                step_deinit(&late->steps[i]);
        free(late->steps);
        buffer_deinit(&late->runcmd);
        buffer_deinit(&late->runcmd_done);
}

int planner_add_late(Planner *planner, LateStep step, const char *subject) {
        _cleanup_(step_deinit) LateStep own = step;
        Late *late = &planner->late;

        if (!own.commands || (subject && once_claim(planner, subject, false, &own.record) < 0))
                return -ENOMEM;
        if (subject && !own.record)
                return 0;
        if (late->length == PLAN_STEPS_MAX)
                return error_set(planner->error, -EMSGSIZE, "line %u: more than %zu steps", own.line, PLAN_STEPS_MAX);
        if (array_reserve(&late->steps, &late->capacity, late->length + 1) < 0)
                return -ENOMEM;
        own.number = late->length;
        late->steps[late->length++] = own;
        own = (LateStep){0};
        return 1;
}

int planner_add_late_text(Planner *planner, LateStage stage, unsigned line, const char *what, char *commands) {
        return planner_add_late(
                planner, (LateStep){.stage = stage, .line = line, .what = strdup(what), .commands = commands}, what);
}

/* While the script of another source waits or runs, this one gets a folder and a unit of its own. */
char *planner_late_path(const Planner *planner, const char *name) {
        if (planner->facts->late_busy)
                return str_printf(LATE_FOLDER "/%s/%s", planner->facts->source_id, name);
        return str_printf(LATE_FOLDER "/%s", name);
}

/* ---- files that wait for packages ---- */

int planner_add_deferred(Planner *planner, Step step) {
        _cleanup_(boot_step_deinit) Step file = step;
        _cleanup_buffer_ Buffer commands = BUFFER_INIT;
        _cleanup_free_ char *number = str_printf("%u", planner->late.staged++), *staged = NULL, *what = NULL;
        _cleanup_free_ char *mode = file.mode == PLAN_MODE_KEEP ? strdup("") : str_printf("%04o", file.mode);
        bool appends = file.kind == STEP_APPEND;
        int r;

        staged = number ? planner_late_path(planner, number) : NULL;
        what = str_printf("write %s", file.path);
        if (!staged || !what || !mode)
                return -ENOMEM;
        (void)shell_add_call(appends ? "add" : "put",
                             (const Slice[]){slice_from(staged), slice_from(file.path), slice_from(mode),
                                             slice_from(file.owner
                                                                ?: appends ? ""
                                                                           : "root:root")},
                             4, &commands);
        r = planner_add_late_text(planner, LATE_FILES, file.line, what, buffer_steal_string(&commands, NULL));
        if (r < 0 || (r == 0 && (appends || planner->once)))
                return r;
        if (r > 0) { /* otherwise the packages are there, and a file for every boot is written at once */
                free(file.path);
                free(file.owner);
                file = (Step){.kind = STEP_FILE,
                              .line = file.line,
                              .path = take_ptr(staged),
                              .text = file.text,
                              .text_length = file.text_length,
                              .mode = 0600};
        }
        step = file;
        file = (Step){0};
        return planner_add(planner, step, true);
}

/* ---- the script ---- */

static int compare_steps(const void *first, const void *second) {
        const LateStep *a = first, *b = second;
        int order = strcmp(a->order ?: "", b->order ?: "");

        if (a->stage != b->stage)
                return a->stage < b->stage ? -1 : 1;
        return order != 0 ? order : a->number < b->number ? -1 : 1;
}

/* A command is recorded before it runs: it may restart the machine, and half of it cannot be run again. */
static void add_step(const LateStep *step, Buffer *script) {
        bool is_command = step->stage >= LATE_VENDOR_SCRIPTS;

        if (!step->record) {
                (void)buffer_append_string(script, step->commands);
                return;
        }
        (void)buffer_append_string(script, "if due ");
        (void)shell_quote(slice_from(step->record), script);
        (void)buffer_printf(script, "; then\n%s%s%sfi\n", is_command ? "note \"$step\"\n" : "", step->commands,
                            is_command ? "" : "note_success\n");
}

static char *make_script(const Planner *planner) {
        const Late *late = &planner->late;
        bool beside = planner->facts->late_busy;
        _cleanup_buffer_ Buffer script = BUFFER_INIT;
        size_t at = 0;

        (void)buffer_printf(&script,
                            "#!/bin/sh\n"
                            "# Written by faering-boot from this machine's user-data. The output is in the journal: "
                            "journalctl -u '" LATE_NAME "*'\n"
                            "result=" LATE_RESULT " record=" RECORD_FOLDER "/%s\n%s%s%s",
                            planner->facts->source_id ?: "none", bookkeeping, package_functions, other_functions);
        (void)buffer_append_string(&script, beside ? "grep -svx -e done -e running \"$result\" >\"$result.$$\"\n"
                                                   : "rm -f \"$result\".*\ntrap 'rm -f " LATE_BUSY "' EXIT\n");
        (void)buffer_append_string(&script, "echo running >\"$result\"\n");
        for (; at < late->length && late->steps[at].stage < LATE_END; at++)
                add_step(&late->steps[at], &script);
        (void)buffer_append_string(&script, "[ -s \"$result.$$\" ] || echo done >\"$result.$$\"\n"
                                            "mv \"$result.$$\" \"$result\"\n");
        for (; at < late->length; at++)
                add_step(&late->steps[at], &script);
        return buffer_steal_string(&script, NULL);
}

/* The script itself is not shown: the steps behind it say what it does. */
static int add_files(Planner *planner, unsigned line, const char *unit) {
        _cleanup_free_ char *path = planner_late_path(planner, "script"), *unit_path = planner_unit_path(unit, true);
        Step step = {.kind = STEP_FILE, .line = line, .mode = 0700, .secret = true};
        int r;

        if (!path || !unit_path)
                return -ENOMEM;
        step.path = strdup(path);
        step.text = make_script(planner);
        step.text_length = step.text ? strlen(step.text) : 0;
        r = planner_add(planner, step, step.path && step.text);
        if (r < 0)
                return r;
        return planner_add_file(planner, line, unit_path,
                                str_printf(unit_format, planner->facts->late_busy ? " " LATE_UNIT : "", path));
}

int plan_late(Planner *planner) {
        const BootFacts *facts = planner->facts;
        Late *late = &planner->late;
        _cleanup_free_ char *unit =
                facts->late_busy ? str_printf(LATE_NAME "-%s.service", facts->source_id) : strdup(LATE_UNIT);
        unsigned line;
        int r;

        if (late->length == 0)
                return 0;
        line = late->steps[0].line;
        qsort(late->steps, late->length, sizeof(*late->steps), compare_steps);
        r = unit ? add_files(planner, line, unit) : -ENOMEM;
        if (r < 0)
                return r;
        for (size_t i = 0; i < late->length; i++) {
                Step step = {.kind = STEP_LATER, .line = late->steps[i].line, .action = take_ptr(late->steps[i].what)};

                r = step.action ? planner_add(planner, step, true) : 0;
                if (r < 0)
                        return r;
        }
        r = planner_add(planner, (Step){.kind = STEP_RELOAD}, true);
        return r < 0 ? r : planner_add_command(planner, line, unit, "start", false);
}
