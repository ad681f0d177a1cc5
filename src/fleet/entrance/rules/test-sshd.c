/* The ports that sshd wants, for each way to set them. */
#include <fnmatch.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/text.h"
#include "fleet/entrance/rules/sshd.h"

#define UNIT(name, options)                                                                                            \
        "ExecStart={ path=/usr/sbin/sshd ; argv[]=/usr/sbin/sshd " options " ; pid=0 }\nId=" name "\n"
#define SERVICE UNIT("ssh.service", "-D $SSHD_OPTS") "EnvironmentFiles=/etc/default/ssh (ignore_errors=yes)\n"
#define SOCKET(active, file)                                                                                           \
        "\nListen=[::]:7 (Stream)\nListen=vsock::8 (Stream)\nListen=/run/s (Stream)\nId=ssh.socket\n"                  \
        "Triggers=ssh.service\nActiveState=" active "\nUnitFileState=" file "\n"

typedef struct Case {
        const char *ports, *config, *defaults, *units;
} Case;

static const Case *current;

static int read_files(const char *pattern, StringList *texts) {
        const char *const files[][2] = {{"/etc/ssh/sshd_config", current->config},
                                        {"/etc/default/ssh", current->defaults},
                                        {"/etc/ssh/d/a.conf", "Port 3"},
                                        {"/etc/ssh/d/b.conf", "Include '/other file'"},
                                        {"/other file", "Port 4"}};

        for (size_t i = 0; i < ARRAY_SIZE(files); i++)
                if (fnmatch(pattern, files[i][0], FNM_PATHNAME) == 0)
                        assert_int_equal(string_list_add(texts, files[i][1]), 0);
        return 0;
}

static uint16_t find_service(const char *name) {
        return str_equals(name, "https") ? 443 : 0;
}

static void test_each_way_to_set_a_port(_unused_ void **state) {
        static const Case cases[] = {
                {":22", "#Port 1\nGatewayPorts 2", "SSHD_OPTS=", SERVICE},
                {":1, :2, :3, :443", " port=1\r\nPORT = \"2\" # it's new\nPort\t+03\nPort https", "", SERVICE},
                {":1", "Nonsense \"\nPort\nPort 70000\nPort 1", "", SERVICE},
                {":2, :3", "Port 1\nListenAddress host:2\nListenAddress [::1]:3 rdomain x", "", SERVICE},
                {":2, :1", "ListenAddress ::1\nListenAddress 10.0.0.1:2\nPort 1", "", SERVICE},
                {":22", "ListenAddress [::1]", "", SERVICE},
                {":1, :3, :4", "Include none d/*.conf\nPort 1", "", SERVICE},
                {":1", "Include sshd_config sshd_config\nPort 1", "", SERVICE},
                {":5, :6", "Port 1", "SSHD_OPTS='-4p5 -E -p9 -p 6'", SERVICE},
                {":5, :6", "Port 1", "SSHD_OPTS=-oPort=5 -p6 -oPort=7", SERVICE},
                {":2", "ListenAddress host:2", "SSHD_OPTS=-p5", SERVICE},
                {":5, :6, :1", "Port 1", "SSHD_OPTS=\"-oPort=5 -o 'Port 6' -p\"", SERVICE},
                {":3", "Port 1", "SSHD_OPTS=-f /etc/ssh/d/a.conf", SERVICE},
                {":5", "", "", SERVICE "Environment=A=b \"SSHD_OPTS=-p 5\"\n"},
                {":22, :5, :6", "", "", SERVICE "\n" UNIT("sshd-2.service", "-o Port 5 -oPort 6 -D")},
                {"", "", "", UNIT("ssh@1.service", "-i") "\nId=ssh-agent.service\n"},
                {"", "", "", SERVICE "LoadState=masked\n\nId=sshd.service\nLoadState=not-found\n"},
                {":22", "", "", SERVICE SOCKET("inactive", "disabled")},
                {":7", "", "", SERVICE SOCKET("active", "enabled")},
                {":7, :22", "", "", SERVICE SOCKET("inactive", "enabled")},
                {":7, :22", "", "", SERVICE SOCKET("active", "disabled")},
        };

        for (current = cases; current < cases + ARRAY_SIZE(cases); current++) {
                _cleanup_buffer_ Buffer found = BUFFER_INIT;
                json_auto_t *ports = json_object();
                const json_t *unit;
                const char *host;

                assert_int_equal(sshd_find_ports(&(SshdSystem){read_files, find_service}, current->units, ports), 0);
                json_object_foreach (ports, host, unit)
                        text_list(&found, host);
                assert_string_equal(text_of(&found), current->ports);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {cmocka_unit_test(test_each_way_to_set_a_port)};

        return cmocka_run_group_tests(tests, NULL, NULL);
}
