/*
 * Copies the revoked keys from the store to the file that this machine's daemons read. The file lets them refuse a
 * client while the store does not work. Keys are only ever added to it, so a store that lags behind undoes nothing.
 */
#include <errno.h>
#include <pthread.h>

#include "base/log.h"
#include "cluster/clients.h"
#include "cluster/system-internal.h"
#include "net/client.h"
#include "os/file.h"
#include "storeclient/store-link.h"

#define REVOKED_FILE MACHINE_AUTHORITY CLIENTS_REVOKED_SUFFIX
#define PAUSE_AWAY USEC_PER_SEC           /* the store does not run, or has ended the watch */
#define PAUSE_REFUSED (60 * USEC_PER_SEC) /* its roles do not allow the request */

/* `folder` may be NULL. */
static int add_to_file(const StoreNode *folder, Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        size_t before;
        int r;

        if (!folder || folder->node_count == 0)
                return 0;
        r = file_read(REVOKED_FILE, CLIENTS_REVOKED_BYTES_MAX, &text, error);
        if (r < 0 && r != -ENOENT)
                return r;
        before = buffer_length(&text);
        for (size_t i = 0; i < folder->node_count; i++) {
                const char *slash = strrchr(folder->nodes[i].key ?: "", '/');

                if (slash && strlen(slash + 1) == KEY_DIGEST_MAX - 1 && !strstr(text_of(&text), slash + 1))
                        (void)buffer_printf(&text, "%s\n", slash + 1);
        }
        if (buffer_failed(&text) < 0)
                return error_set_errno(error, -ENOMEM, "cannot write " REVOKED_FILE);
        /* This makes no folder, so nothing is left behind on a machine that leaves its cluster. */
        return buffer_length(&text) == before ? 0 : file_replace(REVOKED_FILE, 0644, buffer_slice(&text), true, error);
}

/* Returns after the next change. *ret_pause: how long to wait if it has failed. */
static int copy_and_wait(StoreLink *link, Usec *ret_pause) {
        StoreRequest request = {.verb = STORE_GET, .key = CLIENTS_REVOKED_KEY, .recursive = true};
        _cleanup_store_reply_ StoreReply keys = {0}, event = {0};
        Error error = ERROR_NONE;
        int r = store_link_ask(link, &request, &keys, &error);

        *ret_pause = keys.code == STORE_UNAUTHORIZED ? PAUSE_REFUSED : PAUSE_AWAY;
        if (r < 0 && keys.code != STORE_KEY_NOT_FOUND) {
                if (keys.code == STORE_UNAUTHORIZED)
                        log_warning("cannot learn of revoked certificates: %s", error.text);
                return r;
        }
        r = add_to_file(keys.node, &error);
        if (r < 0) {
                log_warning("this machine may still accept revoked certificates: %s", error.text);
                *ret_pause = PAUSE_REFUSED;
                return r;
        }
        request.verb = STORE_WATCH;
        request.wait_index = keys.index + 1;
        return store_link_ask(link, &request, &event, NULL);
}

static void *follow(void *userdata) {
        (void)userdata;
        for (;;) {
                _cleanup_store_link_ StoreLink link = {0};
                Usec pause = PAUSE_AWAY;

                if (store_link_open(&link, "unix://" SYSTEM_STORE_SOCKET, NULL, NULL) < 0 ||
                    copy_and_wait(&link, &pause) < 0)
                        system_sleep(NULL, pause);
        }
        return NULL;
}

int revocations_follow(Error *error) {
        pthread_t thread;
        int r = -pthread_create(&thread, NULL, follow, NULL);

        if (r < 0)
                return error_set_errno(error, r, "cannot follow the revoked certificates");
        (void)pthread_detach(thread);
        return 0;
}
