/* A site's paths, and its file. */
#include "fleet/pair/local/site.h"

#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/sysmacros.h>

#include "base/json.h"
#include "base/random.h"
#include "base/text.h"
#include "os/file.h"

enum { FORMAT = 1 };

PairPath pair_path(const char *format, ...) {
        va_list arguments;
        PairPath path;

        va_start(arguments, format);
        (void)vsnprintf(path.text, sizeof(path.text), format, arguments);
        va_end(arguments);
        return path;
}

PairPath pair_run_path(const PairSite *site, const char *file) {
        return pair_path(PAIR_RUN_DIR "/%s%s%s", site->name, *file ? "/" : "", file);
}

PairPath pair_disk_path(const PairSite *site, const char *file) {
        return pair_path("%s/" PAIR_FILES_FOLDER "/%s%s%s", site->volumes_dir, site->name, *file ? "/" : "", file);
}

PairPath pair_volume_path(const PairSite *site, const char *volume, const char *file) {
        return pair_path("%s/%s/%s", site->volumes_dir, volume, file);
}

PairPath pair_inner_folder(const char *name, uint64_t number) {
        return pair_path(PAIR_RUN_DIR "/%s/" PAIR_MOUNT_POINT "/%" PRIu64, name, number);
}

PairPath pair_arrivals_folder(const char *volumes_dir, const char *name) {
        return pair_path("%s/" PAIR_ARRIVALS_FOLDER "/%s", volumes_dir, name);
}

PairPath pair_disk_setting(dev_t device, const char *setting) {
        const PairPath folder = pair_path("/sys/dev/block/%u:%u", major(device), minor(device));
        const bool is_partition = access(pair_path("%s/partition", folder.text).text, F_OK) == 0;

        return pair_path("%s/%s%s", folder.text, is_partition ? "../" : "", setting);
}

void pair_draw_token(char ret[static PAIR_TEXT_SIZE]) {
        uint64_t random[2];

        random_secret(random, sizeof(random));
        (void)snprintf(ret, PAIR_TEXT_SIZE, "%016" PRIx64 "%016" PRIx64, random[0], random[1]);
}

char *pair_find_program(void) {
        static const char *const places[] = {"pair/local/faering-mirror", "../libexec/faering/faering-mirror"};

        return file_beside_program(places, ARRAY_SIZE(places));
}

/* ---- the file ---- */

int pair_site_save(const PairSite *site, Error *error) {
        const PairStore *store = &site->store;
        _cleanup_buffer_ Buffer record = BUFFER_INIT;
        _cleanup_free_ char *text = NULL;
        json_auto_t *json = NULL;
        int r;

        if (pair_record_write(&site->record, &record) < 0)
                return error_set(error, -ENOMEM, "out of memory");
        json = json_pack("{si,ss,ss,ss,ss,ss,ss,ss,ss,ss,ss,ss,ss,ss}", "format", FORMAT, "record", text_of(&record),
                         "machine", site->machine, "volumesDir", site->volumes_dir, "stateDir", site->state_dir,
                         "address", site->address, "peerAddress", site->peer_address, "servers", store->servers,
                         "prefix", store->prefix, "user", store->user, "password", store->password, "certFile",
                         store->cert_file, "keyFile", store->key_file, "caFile", store->ca_file);
        text = json ? json_dumps(json, JSON_COMPACT) : NULL;
        if (!text)
                return error_set(error, -ENOMEM, "out of memory, or one of fleet's settings is not UTF-8");
        r = file_make_folder(pair_run_path(site, "").text, 0700, error);
        if (r < 0)
                return r;
        return file_replace(pair_run_path(site, PAIR_SITE_FILE).text, 0600, slice_from(text), false, error);
}

int pair_site_load(const char *name, PairSite *ret, Error *error) {
        _cleanup_(pair_site_deinit) PairSite site = {.name = name};
        PairPath path;

        if (!pair_name_is_valid(name))
                return error_set(error, -EINVAL, "\"%.100s\" is not the name of a mirror", name);
        path = pair_run_path(&site, PAIR_SITE_FILE);
        site.json = json_load_file(path.text, 0, NULL);
        if (json_int(site.json, "format") > FORMAT)
                return error_set(error, -EPROTONOSUPPORT, "a later release wrote %s", path.text);
        if (pair_record_read(json_text(site.json, "record"), &site.record) < 0 ||
            !pair_record_is_readable(&site.record))
                return error_set(error, -EBADMSG, "%s is missing or damaged", path.text);
        site.machine = json_text(site.json, "machine");
        site.volumes_dir = json_text(site.json, "volumesDir");
        site.state_dir = json_text(site.json, "stateDir");
        site.address = json_text(site.json, "address");
        site.peer_address = json_text(site.json, "peerAddress");
        site.store = (PairStore){.servers = json_text(site.json, "servers"),
                                 .prefix = json_text(site.json, "prefix"),
                                 .user = json_text(site.json, "user"),
                                 .password = json_text(site.json, "password"),
                                 .cert_file = json_text(site.json, "certFile"),
                                 .key_file = json_text(site.json, "keyFile"),
                                 .ca_file = json_text(site.json, "caFile")};
        *ret = site;
        site = (PairSite){0};
        return 0;
}

void pair_site_deinit(PairSite *site) {
        pair_record_deinit(&site->record);
        json_decref(site->json);
        *site = (PairSite){0};
}
