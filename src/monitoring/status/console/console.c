/*
 * "machine console": what the login prompt of the host image shows. It looks every few seconds, and starts a process only
 * when the text has changed. agetty reads /run/issue.d in addition to /etc/issue since util-linux 2.41.
 */
#include <arpa/inet.h>
#include <glob.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <openssl/sha.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "base/encode.h"
#include "base/text.h"
#include "base/version.h"
#include "host/boot/config/late.h"
#include "host/boot/session.h"
#include "monitoring/status/console/console-cluster.h"
#include "monitoring/status/console/console-text.h"
#include "monitoring/status/console/console.h"
#include "net/own-address.h"
#include "os/file.h"
#include "os/run-program.h"

enum { INTERVAL_SEC = 5, ADDRESSES_OF_A_FAMILY_MAX = 4 };

/* NULL if the file cannot be read. */
static char *read_trimmed(const char *path) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        return file_read(path, FILE_SMALL_MAX, &text, NULL) < 0 ? NULL : slice_dup(slice_trim(buffer_slice(&text)));
}

static bool link_has(const char *link, const char *pattern) {
        _cleanup_free_ char *path = str_printf("/sys/class/net/%s/%s", link, pattern);
        glob_t found = {0};
        const bool has = path && glob(path, GLOB_NOSORT, NULL, &found) == 0;

        globfree(&found);
        return has;
}

/* A bridge can have any name. That of the machine has a port that is a device, or a bond or VLAN on top of one. */
static bool is_for_containers(const char *link) {
        return str_starts_with(link, "faering") ||
               (link_has(link, "bridge") && !link_has(link, "lower_*/device") && !link_has(link, "lower_*/lower_*"));
}

static void list_addresses(const struct ifaddrs *all, int family, Buffer *list) {
        size_t count = 0;

        for (const struct ifaddrs *one = all; one && count < ADDRESSES_OF_A_FAMILY_MAX; one = one->ifa_next) {
                const struct sockaddr_in *four = (const void *)one->ifa_addr;
                const struct sockaddr_in6 *six = (const void *)one->ifa_addr;
                char text[INET6_ADDRSTRLEN];

                if (!one->ifa_addr || one->ifa_addr->sa_family != family || !(one->ifa_flags & IFF_UP) ||
                    one->ifa_flags & IFF_LOOPBACK || (family == AF_INET6 && IN6_IS_ADDR_LINKLOCAL(&six->sin6_addr)) ||
                    is_for_containers(one->ifa_name))
                        continue;
                if (inet_ntop(family, family == AF_INET ? (const void *)&four->sin_addr : &six->sin6_addr, text,
                              sizeof(text)) &&
                    !own_address_is_shared(text))
                        (void)buffer_printf(list, "%s ", text);
                count++;
        }
}

static void add_addresses(Buffer *screen) {
        _cleanup_buffer_ Buffer list = BUFFER_INIT;
        struct ifaddrs *all;

        if (getifaddrs(&all) < 0) {
                console_text_add(screen, "Addresses:", "unknown");
                return;
        }
        list_addresses(all, AF_INET, &list);
        list_addresses(all, AF_INET6, &list);
        freeifaddrs(all);
        console_text_add(screen, "Addresses:",
                         buffer_length(&list) > 0 ? text_of(&list) : "none yet. Check the cable and the DHCP server.");
}

static void add_version(Buffer *screen) {
        static const char key[] = "\nIMAGE_VERSION=";
        _cleanup_free_ char *release = read_trimmed("/usr/lib/os-release"), *text = NULL;
        const char *image = release ? strstr(release, key) : NULL;

        if (image)
                text = str_printf("%.*s (Faering " FAERING_VERSION ")", (int)strcspn(image + strlen(key), "\n"),
                                  image + strlen(key));
        console_text_add(screen, "Version:", text ?: "Faering " FAERING_VERSION);
}

/* As ssh shows it at the first connection. */
static void add_fingerprint(Buffer *screen) {
        _cleanup_free_ char *line = read_trimmed("/etc/ssh/ssh_host_ed25519_key.pub"), *text = NULL;
        _cleanup_buffer_ Buffer key = BUFFER_INIT, encoded = BUFFER_INIT;
        const char *blank = line ? strchr(line, ' ') : NULL;
        unsigned char sum[SHA256_DIGEST_LENGTH];

        if (blank && decode_base64(&key, BASE64_STANDARD, (Slice){blank + 1, strcspn(blank + 1, " ")}) >= 0 &&
            SHA256((const void *)buffer_data(&key), buffer_length(&key), sum) &&
            encode_base64(&encoded, BASE64_STANDARD, sum, sizeof(sum)) >= 0)
                text = str_printf("SHA256:%.*s (ED25519)", (int)strcspn(text_of(&encoded), "="), text_of(&encoded));
        console_text_add(screen, "SSH key:", text ?: "none yet");
}

char *console_describe(ConsoleCluster *cluster) {
        json_auto_t *boot = json_load_file(BOOT_STATE_PATH, 0, NULL);
        _cleanup_free_ char *late = read_trimmed(LATE_RESULT);
        _cleanup_buffer_ Buffer screen = BUFFER_INIT;
        struct utsname host;

        console_text_add(&screen, "Name:", uname(&host) == 0 ? host.nodename : "unknown");
        add_addresses(&screen);
        add_version(&screen);
        add_fingerprint(&screen);
        console_cluster_add(cluster, &screen);
        console_text_add_boot(&screen, boot, late ?: "");
        (void)buffer_append_byte(&screen, '\n');
        return buffer_steal_string(&screen, NULL);
}

static int show(const char *text, Error *error) {
        static const char *const reload[] = {"agetty", "--reload", NULL};
        int r = file_make_folder(ISSUE_FOLDER, 0755, error);

        if (r < 0)
                return r;
        r = file_replace(ISSUE_FILE, 0644, slice_from(text), false, error);
        return r < 0 ? r : run_program(reload, slice_from(""), error);
}

_Noreturn void console_follow(const Ui *ui, ConsoleCluster *cluster) {
        char *shown = NULL;
        bool is_failing = false;

        for (;; system_sleep(cluster->system, INTERVAL_SEC * USEC_PER_SEC)) {
                _cleanup_free_ char *text = console_describe(cluster);
                Error error = ERROR_NONE;
                int r;

                if (!text || (!is_failing && str_equals(text, shown ?: "")))
                        continue;
                r = show(text, &error);
                if (r < 0 && !is_failing)
                        ui_complain(ui, "cannot update the console, and will keep trying: %s", error.text);
                is_failing = r < 0;
                free(shown);
                shown = take_ptr(text);
        }
}
