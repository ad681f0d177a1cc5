/*
 * Finds the containers of a unit. They are children of the engine, not of the unit, so the link is the docker client
 * among the unit's processes. Its command line names the container with all variables replaced. The engine is asked
 * through Docker's API, so this also works on a machine that keeps Docker.
 */
#include "fleet/agent/local/local-containers.h"

#include <errno.h>
#include <jansson.h>
#include <stdio.h>
#include <unistd.h>

#include "base/json.h"
#include "base/unit-clients.h"
#include "fleet/agent/local/local-machine.h"
#include "fleet/unit/docker-call.h"
#include "os/file.h"
#include "os/unix-socket.h"
#include "units/file/exec-line.h"

enum { PROCESSES_MAX = 64, QUESTIONS_MAX = 48, ANSWER_SEC = 2 };

typedef struct Question {
        ContainerLook *look;
        UnitContainer *container;
        HttpCall *call;
        Url engine;
        char label[64]; /* of a container without a name */
        bool listing;   /* the answer is the list of running containers */
        bool waits;     /* its client waits for an engine that is down */
} Question;

struct ContainerLook {
        HttpClient *http;
        ContainersFound found;
        void *userdata;
        Question questions[QUESTIONS_MAX];
        UnitContainer containers[QUESTIONS_MAX];
        size_t length, open;
};

/* ---- the engine ---- */

bool local_engine_is_up(AgentMachine *base) {
        (void)base;
        return unix_socket_listens(OWN_SOCKET) || unix_socket_listens(DOCKER_SOCKET);
}

static void on_answer(HttpCall *call, int r, const Error *error);

/* Inspects the container, or with `name` NULL lists those that run. */
static void ask(Question *question, const char *name) {
        static const HttpCallOps ops = {.done = on_answer};
        _cleanup_buffer_ Buffer target = BUFFER_INIT;
        HttpCallSpec spec = {
                .url = &question->engine,
                .connect_timeout = ANSWER_SEC * USEC_PER_SEC,
                .head_timeout = ANSWER_SEC * USEC_PER_SEC,
                .idle_timeout = ANSWER_SEC * USEC_PER_SEC,
        };

        (void)buffer_append_string(&target, "/containers/");
        if (name) {
                (void)url_encode(&target, URL_SEGMENT, slice_from(name));
                (void)buffer_append_byte(&target, '/');
        }
        (void)buffer_append_string(&target, "json");
        question->listing = !name;
        spec.target = buffer_string(&target);
        if (spec.target && http_client_call(question->look->http, &spec, &ops, question, &question->call) >= 0)
                question->look->open++;
}

/* Docker's own client sets no label. For that one, any container of the image shows that the pull is over. */
static void read_listing(Question *question, const json_t *list) {
        UnitContainer *container = question->container;
        const json_t *entry;
        size_t i;

        container->phase = CONTAINER_ABSENT;
        json_array_foreach (list, i, entry) {
                const char *label = json_text(json_object_get(entry, "Labels"), UNIT_CLIENT_LABEL);

                if (*question->label && str_equals(label, question->label)) {
                        ask(question, json_text(entry, "Id"));
                        return;
                }
                if (!*question->label && str_equals(json_text(entry, "Image"), container->image))
                        container->phase = CONTAINER_RUNS;
        }
}

static void read_inspection(UnitContainer *container, const json_t *answer) {
        const json_t *state = json_object_get(answer, "State");
        json_int_t pid = json_int(state, "Pid");

        container->phase = json_flag(state, "Running") ? CONTAINER_RUNS : CONTAINER_STOPPED;
        container->is_paused = json_flag(state, "Paused");
        container->pid = pid > 0 && pid <= INT32_MAX ? (pid_t)pid : 0;
        (void)snprintf(container->id, sizeof(container->id), "%s", json_text(answer, "Id"));
}

static void on_answer(HttpCall *call, int r, const Error *error) {
        Question *question = http_call_userdata(call);
        ContainerLook *look = question->look;
        unsigned status = r < 0 ? 0 : http_call_status(call);
        json_auto_t *answer = status == 200 ? json_loads(http_call_body(call).data ?: "", 0, NULL) : NULL;

        (void)error;
        question->call = NULL;
        if (r == -ETIMEDOUT) /* a busy engine is asked again */
                question->container->phase = CONTAINER_STOPPED;
        else if (r < 0 && question->waits)
                question->container->phase = CONTAINER_NO_ENGINE;
        else if (status == 404)
                question->container->phase = CONTAINER_ABSENT;
        else if (answer && question->listing)
                read_listing(question, answer);
        else if (answer)
                read_inspection(question->container, answer);
        if (--look->open > 0)
                return;
        look->found(look->userdata, look->containers, look->length);
        free(look);
}

/* NULL: there are too many. */
static Question *add_question(ContainerLook *look, const char *socket) {
        Question *question;

        if (look->length == QUESTIONS_MAX)
                return NULL;
        question = &look->questions[look->length];
        *question = (Question){.look = look, .container = &look->containers[look->length], .engine.scheme = URL_UNIX};
        (void)snprintf(question->engine.host, sizeof(question->engine.host), "%s", socket);
        look->length++;
        return question;
}

/* ---- the unit's processes ---- */

/* A file below /proc/PID, cut at each `separator`. A process that has ended has no words. */
static void read_words(pid_t pid, const char *file, char separator, StringList *words) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        Slice rest, word;
        char path[96];

        (void)snprintf(path, sizeof(path), "/proc/%d/%s", (int)pid, file);
        if (file_read(path, FILE_SMALL_MAX, &text, NULL) < 0)
                return;
        rest = buffer_slice(&text);
        while (rest.length > 0 && slice_split(&rest, separator, &word) && string_list_add_slice(words, word) >= 0)
                ;
}

static bool is_own_client(pid_t pid) {
        char link[64], path[DISK_PATH_MAX] = "";

        (void)snprintf(link, sizeof(link), "/proc/%d/exe", (int)pid);
        if (readlink(link, path, sizeof(path) - 1) <= 0)
                return false;
        if (str_ends_with(path, " (deleted)"))
                *strrchr(path, ' ') = '\0';
        return str_ends_with(path, "/faering") || str_ends_with(path, "/faering-waiter");
}

/* NULL: the client talks to an engine that is not at a socket of this machine. */
static const char *engine_of(const StringList *environment, bool own) {
        const char *host = environment_get(environment, slice_from("DOCKER_HOST"));

        if (host && *host)
                return str_starts_with(host, "unix://") ? host + strlen("unix://") : NULL;
        if (environment_get(environment, slice_from("DOCKER_CONTEXT")))
                return NULL;
        return own && access(OWN_SOCKET, F_OK) == 0 ? OWN_SOCKET : DOCKER_SOCKET;
}

static void ask_for_client(ContainerLook *look, pid_t pid) {
        _cleanup_string_list_ StringList words = {0}, environment = {0};
        const char *socket, *invocation;
        Question *question;
        DockerCall call;
        bool own;

        read_words(pid, "cmdline", '\0', &words);
        if (words.length == 0 || !docker_call_read(&words, 0, &call) || call.foreign ||
            !(call.attached || str_equals(call.verb, "pull")))
                return;
        read_words(pid, "environ", '\0', &environment);
        own = is_own_client(pid);
        socket = engine_of(&environment, own);
        question = socket ? add_question(look, socket) : NULL;
        if (!question)
                return;
        question->waits = own;
        (void)snprintf(question->container->image, sizeof(question->container->image), "%s", call.image ?: "");
        invocation = environment_get(&environment, slice_from("INVOCATION_ID"));
        if ((own && invocation) || !call.attached) /* a pull has no container, and nothing has its label */
                (void)snprintf(question->label, sizeof(question->label), "%s.%d", invocation ?: "", (int)pid);
        ask(question, call.name);
}

static void ask_for_clients(ContainerLook *look, pid_t main_pid) {
        pid_t pids[PROCESSES_MAX] = {main_pid};
        size_t count = main_pid > 0;

        for (size_t i = 0; i < count; i++) {
                _cleanup_string_list_ StringList children = {0};
                char file[64];
                uint64_t child;

                ask_for_client(look, pids[i]);
                (void)snprintf(file, sizeof(file), "task/%d/children", (int)pids[i]);
                read_words(pids[i], file, ' ', &children);
                for (size_t k = 0; k < children.length && count < PROCESSES_MAX; k++)
                        if (str_parse_u64(slice_from(children.items[k]), INT32_MAX, &child) >= 0)
                                pids[count++] = (pid_t)child;
        }
}

ContainerLook *local_containers_look(AgentMachine *base, pid_t main_pid, const StringList *names, ContainersFound found,
                                     void *userdata) {
        static const char *const sockets[] = {OWN_SOCKET, DOCKER_SOCKET};
        ContainerLook *look = calloc(1, sizeof(*look));

        if (!look)
                return NULL;
        look->http = container_of(base, LocalMachine, base)->http;
        look->found = found;
        look->userdata = userdata;
        ask_for_clients(look, main_pid);
        for (size_t i = 0; names && i < names->length; i++)
                for (size_t k = 0; k < ARRAY_SIZE(sockets); k++) {
                        Question *question = add_question(look, sockets[k]);

                        if (question)
                                ask(question, names->items[i]);
                }
        if (look->open > 0)
                return look;
        free(look);
        return NULL;
}

void local_containers_cancel(ContainerLook *look) {
        for (size_t i = 0; i < look->length; i++)
                if (look->questions[i].call)
                        http_call_cancel(look->questions[i].call);
        free(look);
}
