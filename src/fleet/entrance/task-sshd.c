/* Asks this machine which ports its sshd wants, and starts an sshd again that has failed because HAProxy had its port. */
#include <errno.h>
#include <glob.h>
#include <netdb.h>

#include "base/text.h"
#include "fleet/entrance/rules/sshd.h"
#include "fleet/entrance/task.h"
#include "os/file.h"
#include "os/run-program.h"

/* Stands in for systemd's answer where there is none. */
#define USUAL_UNIT                                                                                                     \
        "Id=ssh.service\nExecStart={ argv[]=sshd $SSHD_OPTS ; }\n"                                                     \
        "EnvironmentFiles=/etc/default/ssh (ignore_errors=yes)\n"

enum { SYSTEMCTL_SECONDS = 5 };

static int read_files(const char *pattern, StringList *texts) {
        _cleanup_(globfree) glob_t found = {0};

        if (glob(pattern, 0, NULL, &found) == GLOB_NOSPACE)
                return -ENOMEM;
        for (size_t i = 0; i < found.gl_pathc; i++) {
                _cleanup_buffer_ Buffer text = BUFFER_INIT;
                const int r = file_read(found.gl_pathv[i], FILE_SMALL_MAX, &text, NULL);

                if (r == -ENOMEM || string_list_add(texts, text_of(&text)) < 0)
                        return -ENOMEM;
        }
        return 0;
}

static uint16_t find_service(const char *name) {
        const struct servent *service = getservbyname(name, "tcp");

        return service ? ntohs((uint16_t)service->s_port) : 0;
}

/* A local machine sees the programs of its host, and runs no sshd. */
static bool is_local_machine(void) {
        _cleanup_buffer_ Buffer environment = BUFFER_INIT;

        return file_read("/proc/1/environ", FILE_SMALL_MAX, &environment, NULL) >= 0 &&
               slice_find_word(buffer_text(&environment), '\0', slice_from("container=faering")) >= 0;
}

static int find_ports(json_t *known, json_t *ports) {
        static const SshdSystem system = {read_files, find_service};
        /* A pattern finds only units that are loaded. */
        static const char *const argv[] = {"systemctl",     "show",        "--all",        "--property",
                                           SSHD_PROPERTIES, "ssh.service", "sshd.service", "*ssh*.service",
                                           "ssh*.socket",   NULL};
        const RunProgram show = {.argv = argv, .out = -1, .seconds = SYSTEMCTL_SECONDS};
        _cleanup_buffer_ Buffer units = BUFFER_INIT;

        if (access("/run/systemd/system", F_OK) == 0) {
                if (run_program_with(&show, &units, NULL) >= 0)
                        return sshd_find_ports(&system, text_of(&units), ports);
                if (known)
                        return json_object_update(ports, known) < 0 ? -ENOMEM : 0;
        }
        if (is_local_machine() || !run_program_is_there("sshd"))
                return 0;
        return sshd_find_ports(&system, USUAL_UNIT, ports);
}

int entrance_task_sshd(const json_t *input, json_t *result) {
        json_auto_t *ports = json_object();

        if (!ports || find_ports(json_object_get(input, "sshdPorts"), ports) < 0)
                return -ENOMEM;
        return json_object_set(result, "sshdPorts", ports) < 0 ? -ENOMEM : 0;
}

void entrance_task_revive_sshd(const char *unit) {
        const char *const ask[] = {"systemctl", "is-failed", "--", unit, NULL};
        const char *const start[] = {"systemctl", "start", "--no-block", "--", unit, NULL};

        if (run_program_within(ask, slice_from(""), SYSTEMCTL_SECONDS, NULL) >= 0)
                (void)run_program_within(start, slice_from(""), SYSTEMCTL_SECONDS, NULL); /* systemd logs a failure */
}
