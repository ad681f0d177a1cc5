/* faering-gate: finds its role. sshd and systemd start it, and no person does. */
#include <signal.h>

#include "base/log.h"
#include "cli/gate/service/gate.h"
#include "cli/verb.h"

int main(int argc, char **argv) {
        (void)signal(SIGPIPE, SIG_IGN);
        log_init("faering-gate", LOG_LEVEL_INFO);
        if (argc == 3 && str_equals(argv[1], "-c"))
                return gate_shell(argv[2]);
        if (argc == 4 && str_equals(argv[1], "admit"))
                return gate_admit(argv[2], argv[3]);
        if (argc == 2 && str_equals(argv[1], "serve"))
                return gate_serve();
        if (argc == 2 && str_equals(argv[1], "open"))
                return gate_open();
        if (argc == 2 && str_equals(argv[1], "expire"))
                return gate_expire();
        return cli_refuse(GATE_PROGRAM, "this user has no shell, and only serves the keys of \"faering app allow\"");
}
