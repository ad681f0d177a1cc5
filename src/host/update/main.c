/* faering-update: options, and which service to run. */
#include <signal.h>
#include <stdio.h>

#include "base/help.h"
#include "base/log.h"
#include "base/version.h"
#include "host/update/disk.h"
#include "host/update/services.h"
#include "host/update/settings.h"

enum { EXIT_USAGE = 2 };

static const struct {
        const char *name, *summary;
        int (*run)(int argc, char **argv);
        bool needs_image;
} services[] = {
        {"download", "download, verify and install new versions (update-engine.service)", service_download, true},
        {"reboot", "drain and reboot in turn (locksmithd.service)", service_reboot, true},
        {"check", "judge a new version; exit code 1: fall back (faering-boot-check.service)", service_check, true},
        {"fleetlock", "serve the reboot lock to another update agent (faering-fleetlock.service)", service_fleetlock,
         false},
};

static int print_help(void) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        size_t column = 0;

        help_begin(&text,
                   "Keeps the host image up to date. Variables are also read from /etc/faering/update.env. "
                   "\"faering host\" has the commands for people.",
                   "faering-update [OPTIONS] SERVICE");
        (void)buffer_append_string(&text, "\nServices:\n");
        for (size_t i = 0; i < ARRAY_SIZE(services); i++)
                column = help_widen(column, services[i].name);
        for (size_t i = 0; i < ARRAY_SIZE(services); i++)
                help_row(&text, column, services[i].name, services[i].summary);
        if (update_settings_format_help(&text) < 0 || !buffer_string(&text))
                return EXIT_FAILURE;
        printf("%s", buffer_string(&text));
        return EXIT_SUCCESS;
}

int main(int argc, char **argv) {
        _cleanup_(update_settings_deinit) UpdateSettings settings = {0};
        Error error = ERROR_NONE;

        log_init("faering-update", LOG_LEVEL_INFO);
        if (update_settings_parse(&settings, argc, argv, &error) < 0) {
                log_error("%s", error.text[0] ? error.text : "out of memory");
                return EXIT_USAGE;
        }
        if (settings.help)
                return print_help();
        if (settings.version) {
                printf("faering-update %s\n", FAERING_VERSION);
                return EXIT_SUCCESS;
        }
        (void)signal(SIGPIPE, SIG_IGN);
        for (size_t i = 0; settings.arguments.length == 1 && i < ARRAY_SIZE(services); i++) {
                if (!str_equals(settings.arguments.items[0], services[i].name))
                        continue;
                if (!services[i].needs_image || disk_read_version() > 0)
                        return services[i].run(argc, argv);
                log_info("this machine does not run the host image, so there is nothing to do");
                return EXIT_SUCCESS;
        }
        log_error("name one service: download, reboot, check or fleetlock; see --help");
        return EXIT_USAGE;
}
