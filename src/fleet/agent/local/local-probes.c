/* Says which directories matter on this machine, asks its container engine, and brings the other probes together. */
#include "fleet/agent/local/local-probes.h"

#include <errno.h>

#include "base/json.h"
#include "base/siphash.h"
#include "base/text.h"
#include "fleet/agent/local/local-containers.h"
#include "fleet/agent/local/local-machine.h"
#include "fleet/disk/state-disk.h"
#include "fleet/unit/volume-name.h"

#define SURVEY_EVERY (30 * USEC_PER_SEC)
#define ASK_EVERY (5 * USEC_PER_SEC)
#define ANSWER_TIME (10 * USEC_PER_SEC)

/* No volume has a name with a blank at its start. */
#define PLACE_OF_VOLUMES " volumes"
#define PLACE_OF_ENGINE " engine"

static LocalProbes *local_of(Probes *base) {
        return container_of(base, LocalProbes, base);
}

/* ---- disks ---- */

static int add_own(DiskPlaces *places, const char *name, const char *path, unsigned uses) {
        DiskPlace place = {.name = strdup(name), .path = path ? strdup(path) : NULL, .uses = uses, .is_vital = true};
        const int r = place.name && place.path ? disk_places_add(places, &place) : -ENOMEM;

        free(place.name);
        free(place.path);
        return r;
}

static int list_own_places(LocalProbes *probes, DiskPlaces *places) {
        const char *volumes = local_volumes_folder(probes->volumes);
        _cleanup_free_ char *engine = str_printf("%s/..", volumes);
        _cleanup_string_list_ StringList store = {0};

        if (local_machine_list_store(&store) > 0 || probes->store_folders.length == 0)
                string_list_swap(&store, &probes->store_folders);
        if (add_own(places, " fleet", probes->volumes->state_dir, DISK_SYSTEM) < 0)
                return -ENOMEM;
        places->items[0].has_shelf = true;
        if (add_own(places, PLACE_OF_ENGINE, engine, DISK_SYSTEM) < 0 ||
            add_own(places, PLACE_OF_VOLUMES, volumes, DISK_VOLUMES) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < probes->store_folders.length; i++) {
                _cleanup_free_ char *name = str_printf(" %s", probes->store_folders.items[i]);

                if (!name || add_own(places, name, probes->store_folders.items[i], DISK_STORE) < 0)
                        return -ENOMEM;
        }
        return 0;
}

static int list_places(LocalProbes *probes, const ProbedVolumes *volumes, DiskPlaces *places) {
        if (list_own_places(probes, places) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < volumes->all.length; i++) {
                char *name = volumes->all.items[i];
                _cleanup_free_ char *files = NULL;

                if (i > 0 && str_equals(name, volumes->all.items[i - 1]))
                        continue;
                files = local_volumes_files(probes->volumes, name);
                if (!files ||
                    disk_places_add(places, &(DiskPlace){.name = name,
                                                         .path = files,
                                                         .uses = DISK_VOLUMES,
                                                         .is_vital = string_list_contains(&volumes->vital, name)}) < 0)
                        return -ENOMEM;
        }
        return 0;
}

static uint64_t digest_of(const ProbedVolumes *volumes) {
        uint64_t digest = volumes->vital.length;

        for (size_t i = 0; i < volumes->all.length; i++)
                digest = siphash24(volumes->all.items[i], strlen(volumes->all.items[i]), (SipKey){digest, 0});
        return digest;
}

static void sample_disks(Probes *base, const ProbedVolumes *volumes, Usec now, DiskSamples *ret) {
        LocalProbes *probes = local_of(base);
        const uint64_t digest = digest_of(volumes);
        _cleanup_(disk_places_deinit) DiskPlaces places = {0};

        disk_watch_run(&probes->watch, now, ret);
        if (probes->watch.survey ||
            (digest == probes->surveyed && now < probes->next_survey && !probes->watch.is_outdated))
                return;
        if (list_places(probes, volumes, &places) < 0)
                return;
        probes->surveyed = digest;
        probes->next_survey = now + SURVEY_EVERY;
        disk_watch_survey(&probes->watch, &places);
}

static uint64_t find_disk(Probes *base, const char *volume) {
        const DiskWatch *watch = &local_of(base)->watch;
        const uint64_t own = disk_watch_find(watch, volume);

        return own || volume_is_path(volume) ? own : disk_watch_find(watch, PLACE_OF_VOLUMES);
}

/* ---- the container engine ---- */

static void ask_engine(LocalProbes *probes, Usec now);

/* Once there was an engine of ours, docker.socket is not asked: it would start one that an administrator has stopped. */
static const char *choose_socket(LocalProbes *probes) {
        probes->has_own_engine |= access(OWN_SOCKET, F_OK) == 0;
        return !probes->has_own_engine && access(DOCKER_SOCKET, F_OK) == 0 ? DOCKER_SOCKET : OWN_SOCKET;
}

/* Docker, and an engine of an older release, do not know the route. That they answer is all that can be learnt. */
static void on_answer(HttpCall *call, int r, const Error *failure) {
        LocalProbes *probes = http_call_userdata(call);
        json_auto_t *answer =
                r < 0 ? NULL : json_loads(http_call_body(call).data ? http_call_body(call).data : "", 0, NULL);

        probes->question = NULL;
        TEXT_COPY(probes->problem.text, r < 0 ? failure->text : json_text(answer, "problem"));
        if (r < 0)
                probes->answer = ENGINE_UNREACHED;
        else
                probes->answer = *probes->problem.text ? ENGINE_CANNOT_START : ENGINE_WORKS;
        probes->engine_hangs = r == -ETIMEDOUT;
        if (probes->engine_hangs) /* so that its first answer is heard at once */
                ask_engine(probes, clock_monotonic());
}

static void ask_engine(LocalProbes *probes, Usec now) {
        static const HttpCallOps ops = {.done = on_answer};
        Url engine = {.scheme = URL_UNIX};
        const HttpCallSpec spec = {.url = &engine,
                                   .target = "/faering/starts",
                                   .connect_timeout = ANSWER_TIME,
                                   .head_timeout = ANSWER_TIME,
                                   .idle_timeout = ANSWER_TIME};

        TEXT_COPY(engine.host, choose_socket(probes));
        probes->asked = now;
        if (http_client_call(probes->http, &spec, &ops, probes, &probes->question) < 0)
                probes->question = NULL;
}

static EngineAnswer sample_engine(Probes *base, Usec now, Error *problem) {
        LocalProbes *probes = local_of(base);
        const EngineAnswer answer = probes->answer;

        *problem = probes->problem;
        probes->answer = ENGINE_NO_NEWS;
        if (probes->question)
                return ENGINE_UNREACHED;
        if (now >= probes->asked + ASK_EVERY)
                ask_engine(probes, now);
        return answer;
}

/* ---- the rest ---- */

static EchoRound sample_echo(Probes *base, const EchoPeers *peers, Usec now) {
        return local_echo_tick(&local_of(base)->echo, peers, now);
}

static Usec sample_stall(Probes *base) {
        LocalProbes *probes = local_of(base);

        if (!probes->stalls)
                probes->stalls = stall_watch_new();
        return probes->stalls ? stall_watch_take(probes->stalls) : 0;
}

static void spare_shelf(_unused_ Probes *base, bool hangs) {
        state_disk_set_hanging(hangs);
}

static bool is_storeless(Probes *base, bool has_ill_store) {
        const LocalProbes *probes = local_of(base);

        return probes->note_store_disk(probes->userdata, has_ill_store);
}

void local_probes_init(LocalProbes *probes, uv_loop_t *loop, const LocalVolumes *volumes, HttpClient *http,
                       LocalStoreDisk note_store_disk, void *userdata) {
        *probes = (LocalProbes){.base = {.disks = sample_disks,
                                         .find_disk = find_disk,
                                         .engine = sample_engine,
                                         .echo = sample_echo,
                                         .stall = sample_stall,
                                         .is_storeless = is_storeless,
                                         .spare_shelf = spare_shelf},
                                .loop = loop,
                                .volumes = volumes,
                                .http = http,
                                .note_store_disk = note_store_disk,
                                .userdata = userdata};
        local_echo_init(&probes->echo);
}

void local_probes_close(LocalProbes *probes) {
        if (!probes->loop)
                return;
        if (probes->question)
                http_call_cancel(take_ptr(probes->question));
        disk_watch_deinit(&probes->watch);
        string_list_deinit(&probes->store_folders);
        local_echo_deinit(&probes->echo);
        probes->stalls = stall_watch_free(probes->stalls);
        probes->loop = NULL;
}
