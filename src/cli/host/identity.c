/* identity: which machine this is, after its disk was copied. */
#include <errno.h>
#include <stdio.h>

#include "cli/host/host.h"
#include "cluster/rules/machine.h"
#include "cluster/system.h"
#include "host/boot/config/plan.h"
#include "os/run-program.h"

#define STORE "faering-store.service"

static int systemctl(const char *verb, const char *unit, Error *error) {
        return run_program((const char *const[]){"systemctl", verb, unit, NULL}, (Slice){"", 0}, error);
}

/* The store may start again. */
static int release(Error *error) {
        static const char *const paths[] = {IDENTITY_DROP_IN, IDENTITY_MARK};

        for (size_t i = 0; i < ARRAY_SIZE(paths); i++)
                if (unlink(paths[i]) < 0 && errno != ENOENT)
                        return error_set_errno(error, -errno, "cannot remove %s", paths[i]);
        return systemctl("daemon-reload", NULL, error);
}

/* With no hardware on record, "faering cluster readdress" does not take the machine for a copy. */
static int keep(System *system, Error *error) {
        int r = system_has(system, MACHINE_HARDWARE) ? system_write(system, MACHINE_HARDWARE, 0644, "\n", error) : 0;

        if (r >= 0)
                r = release(error);
        if (r >= 0)
                r = systemctl("start", STORE, error);
        if (r >= 0)
                printf("this machine goes on as the one that its disk was copied from; the other one must not run any "
                       "more\n");
        return r;
}

/* The copy forgets its cluster, where the original goes on. */
static int become_new(System *system, Error *error) {
        int r = machine_take_down(system, true, error);

        if (r >= 0)
                r = release(error);
        if (r >= 0)
                printf("this machine is a new one and belongs to no cluster; \"faering cluster join\" adds it to "
                       "one\n");
        return r;
}

static int tell(void) {
        if (access(IDENTITY_MARK, F_OK) < 0) {
                printf("this machine's disk was not copied from another one, or that is settled\n");
                return CLI_OK;
        }
        printf("this machine's disk was copied from another one, and its store waits:\n"
               "  faering host identity keep   if the other machine is gone: this one takes its place\n"
               "  faering host identity new    if the other machine goes on: this one sets its copy of the store "
               "aside\n");
        return CLI_FAILED;
}

int host_verb_identity(void *userdata, VerbCall *call) {
        const char *program = userdata;
        _cleanup_(system_freep) System *system = system_new(&(SystemConfig){0});
        Error error = ERROR_NONE;
        int r;

        if (!verb_read(call, NULL))
                return call->exit_code;
        if (call->arguments.length == 0)
                return tell();
        if (!str_equals(call->arguments.items[0], "keep") && !str_equals(call->arguments.items[0], "new"))
                return cli_refuse(
                        program,
                        "identity takes \"keep\" or \"new\"; without it, it says whether there is anything to decide");
        if (access(IDENTITY_MARK, F_OK) < 0)
                return cli_fail(program,
                                "there is nothing to decide: this machine's disk was not copied, or that is settled");
        r = system ? system_check_root(&error) ?: system_lock(system, true, &error) : -ENOMEM;
        if (r >= 0)
                r = str_equals(call->arguments.items[0], "keep") ? keep(system, &error) : become_new(system, &error);
        if (r >= 0)
                return CLI_OK;
        return cli_fail(program, "%s", error.text[0] ? error.text : "out of memory");
}
