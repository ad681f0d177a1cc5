/* The acts that are calls of drbdsetup. docs/decisions/mirror.md explains the options. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>

#include "base/pair-ports.h"
#include "base/text.h"
#include "fleet/pair/local/acts.h"
#include "os/file.h"
#include "os/run-program.h"

#define LINK_FILE "link" /* both ends of the connection, which DRBD needs to end it */

enum { HELPER_PATH_MAX = 79, RELEASE_SECONDS = 20, RELEASE_STEP_MSEC = 50, ARGUMENT_SIZE = 128 };

#define RUN(error, ...) run_program((const char *const[]){__VA_ARGS__, NULL}, slice_from(""), error)

typedef struct Argument {
        char text[ARGUMENT_SIZE];
} Argument;

NumberText pair_number_text(uint64_t number) {
        NumberText text;

        (void)snprintf(text.text, sizeof(text.text), "%" PRIu64, number);
        return text;
}

int pair_note_number(const PairSite *site, const char *file, uint64_t number, Error *error) {
        return file_replace(pair_run_path(site, file).text, 0600, slice_from(pair_number_text(number).text), false,
                            error);
}

static Argument join(const char *first, const char *second) {
        Argument argument;

        TEXT_COPY(argument.text, first);
        text_copy(argument.text + strlen(argument.text), sizeof(argument.text) - strlen(argument.text), second);
        return argument;
}

static int run_on_device(const PairSite *site, const char *command, Error *error) {
        return RUN(error, "drbdsetup", command, pair_number_text(site->record.minor).text);
}

/* ---- attaching ---- */

int pair_new_attachment(const PairSite *site, Error *error) {
        char text[PAIR_TEXT_SIZE];
        uint64_t since = 0;
        int r = pair_read_number(pair_disk_path(site, PAIR_SINCE_FILE).text, &since, error);

        if (r < 0)
                return r;
        r = pair_note_number(site, PAIR_SINCE_FILE, since, error);
        if (r < 0)
                return r;
        pair_draw_token(text);
        return file_replace(pair_run_path(site, PAIR_ATTACHMENT_FILE).text, 0600, slice_from(text), false, error);
}

/* The kernel has one helper for all devices, so it is not taken from somebody else's. */
static int become_helper(Error *error) {
        _cleanup_free_ char *program = file_own_program();
        _cleanup_buffer_ Buffer helper = BUFFER_INIT, devices = BUFFER_INIT;
        int r = access(DRBD_HELPER_SETTING, F_OK) == 0 ? 0 : RUN(error, "modprobe", "drbd");

        if (r < 0)
                return error_prefix(error, r, "the kernel has no DRBD");
        if (!program || strlen(program) > HELPER_PATH_MAX)
                return error_set(error, -ENAMETOOLONG, "DRBD cannot call faering-mirror, whose path is too long");
        r = file_read(DRBD_HELPER_SETTING, FILE_PIECE, &helper, error);
        if (r < 0)
                return r;
        if (slice_equals(slice_trim(buffer_text(&helper)), slice_from(program)))
                return 0;
        r = file_read("/proc/drbd", FILE_SMALL_MAX, &devices, error);
        if (r < 0)
                return r;
        if (strstr(text_of(&devices), " cs:"))
                return error_set(error, -EBUSY, "this machine has DRBD devices that are not Faering's");
        r = file_write(DRBD_HELPER_SETTING, program);
        return r < 0 ? error_set_errno(error, r, "cannot write to " DRBD_HELPER_SETTING) : 0;
}

static int attach_loops(const PairSite *site, const char *data, const char *meta, Error *error) {
        const Argument resource = join(PAIR_RESOURCE_PREFIX, site->name);
        const NumberText minor = pair_number_text(site->record.minor);
        int r = RUN(error, "drbdsetup", "new-resource", resource.text);

        if (r < 0)
                return r;
        r = RUN(error, "drbdsetup", "new-minor", resource.text, minor.text, "0");
        if (r < 0)
                return r;
        r = pair_limit_dirty_pages(site, error);
        if (r < 0)
                return r;
        return RUN(error, "drbdsetup", "attach", minor.text, data, meta, "flexible", "--fencing=resource-and-stonith",
                   "--on-io-error=detach", "--discard-zeroes-if-aligned=no", "--c-fill-target=1M", "--c-min-rate=25M",
                   "--c-max-rate=100M");
}

static void close_loop(PairLoop *loop) {
        cleanup_close(&loop->fd);
}

int pair_attach(const PairSite *site, Error *error) {
        _cleanup_(close_loop) PairLoop data = {.fd = -1}, meta = {.fd = -1};
        int r = become_helper(error);

        if (r < 0)
                return r;
        r = pair_open_loop(site, PAIR_FILE_DATA, &data, error);
        if (r < 0)
                return r;
        r = pair_open_loop(site, PAIR_FILE_META, &meta, error);
        if (r < 0)
                return r;
        return attach_loops(site, data.path, meta.path, error);
}

int pair_detach(const PairSite *site, Error *error) {
        const int r = file_remove_tree(pair_run_path(site, PAIR_ATTACHMENT_FILE).text, error);

        if (r < 0)
                return r;
        return RUN(error, "drbdsetup", "down", join(PAIR_RESOURCE_PREFIX, site->name).text);
}

/* What both files have gained has never been written, so it need not be sent. */
int pair_resize(const PairSite *site, Error *error) {
        return RUN(error, "drbdsetup", "resize", pair_number_text(site->record.minor).text, "--assume-clean");
}

/* ---- the connection ---- */

/* `discard` is an option, or NULL. */
static int connect_with(const PairSite *site, const char *discard, Error *error) {
        const Argument port = join(":", pair_number_text(PAIR_PORT_FIRST + site->record.minor).text);
        const Argument own = join(site->address, port.text), peer = join(site->peer_address, port.text);
        int r;

        if (!*site->address || !*site->peer_address)
                return error_set(error, -ENETDOWN, "one of its machines has no address in the cluster network yet");
        r = file_replace(pair_run_path(site, LINK_FILE).text, 0600,
                         slice_from(join(join(own.text, " ").text, peer.text).text), false, error);
        if (r < 0)
                return r;
        return RUN(error, "drbdsetup", "connect", join(PAIR_RESOURCE_PREFIX, site->name).text, own.text, peer.text,
                   "--protocol=C", "--ping-int=3", "--ping-timeout=20", "--timeout=25", "--connect-int=3",
                   "--max-buffers=8000", "--cram-hmac-alg=sha256", join("--shared-secret=", site->record.secret).text,
                   discard);
}

int pair_connect(const PairSite *site, Error *error) {
        return connect_with(site, NULL, error);
}

int pair_connect_discarding(const PairSite *site, Error *error) {
        return connect_with(site, "--discard-my-data", error);
}

int pair_disconnect(const PairSite *site, Error *error) {
        _cleanup_buffer_ Buffer link = BUFFER_INIT;
        Argument own, peer;
        DrbdState state;
        int r = pair_site_read_drbd(site, &state, error);

        if (r < 0 || state.link == PAIR_LINK_STANDALONE)
                return r;
        r = file_read(pair_run_path(site, LINK_FILE).text, FILE_PIECE, &link, error);
        if (r < 0)
                return r;
        if (sscanf(text_of(&link), "%127s %127s", own.text, peer.text) != 2)
                return error_set(error, -EBADMSG, "%s is damaged", pair_run_path(site, LINK_FILE).text);
        return RUN(error, "drbdsetup", "disconnect", own.text, peer.text, "--force");
}

/* ---- roles ---- */

static int set_answer_without_data(const PairSite *site, const char *answer, Error *error) {
        return RUN(error, "drbdsetup", "resource-options", join(PAIR_RESOURCE_PREFIX, site->name).text,
                   join("--on-no-data-accessible=", answer).text);
}

/* A home whose disk fails while a write waits for the lost partner calls no handler. By default it confirms that write. */
int pair_promote(const PairSite *site, Error *error) {
        int r = pair_allow_mount(site, error);

        if (r < 0)
                return r;
        r = set_answer_without_data(site, "suspend-io", error);
        if (r < 0)
                return r;
        return run_on_device(site, "primary", error);
}

int pair_thaw(const PairSite *site, Error *error) {
        DrbdState state;
        int r = set_answer_without_data(site, "io-error", error);

        if (r < 0)
                return r;
        r = pair_site_read_drbd(site, &state, error);
        if (r < 0 || !state.is_frozen)
                return r;
        return run_on_device(site, "resume-io", error);
}

/* The kernel has no event for the last close, and processes that were killed take a moment to end. */
static void wait_until_unused(const PairSite *site) {
        const Argument device = join("/dev/drbd", pair_number_text(site->record.minor).text);

        for (int i = 0; i < RELEASE_SECONDS * 1000 / RELEASE_STEP_MSEC; i++) {
                _cleanup_close_ int fd = open(device.text, O_RDONLY | O_EXCL | O_CLOEXEC);

                if (fd >= 0 || errno != EBUSY)
                        return;
                (void)usleep(RELEASE_STEP_MSEC * 1000);
        }
}

int pair_demote(const PairSite *site, Error *error) {
        wait_until_unused(site);
        return run_on_device(site, "secondary", error);
}
