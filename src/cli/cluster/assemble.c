/* assemble: what faering-assemble.service does at each boot, with the machines and the token of the cloud-config. */
#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>

#include "cli/cluster/cluster-link.h"
#include "cli/cluster/this-machine.h"
#include "cluster/invitation/founding.h"
#include "cluster/rules/join.h"

/* Whoever has it ends the token. It expires, since its holder may crash. */
#define LOCK "/_faering/founding"
enum { LOCK_SECONDS = 300, PAUSE_SECONDS = 30, LOOK_SECONDS = 1 };

typedef struct Assembly {
        const ClusterGroup *group;
        MachineHost host;
        StringList machines;
        const char *own; /* the one of them that is this machine */
        Token token;
        Buffer authority, authority_key; /* that all who know the token have */
        char name[MACHINE_NAME_MAX + 1]; /* "": the host's */
        char said[sizeof(((Error *)0)->text)];
} Assembly;

static void assembly_deinit(Assembly *assembly) {
        explicit_bzero(&assembly->token, sizeof(assembly->token));
        if (buffer_length(&assembly->authority_key) > 0)
                explicit_bzero(buffer_data(&assembly->authority_key), buffer_length(&assembly->authority_key));
        buffer_deinit(&assembly->authority);
        buffer_deinit(&assembly->authority_key);
        string_list_deinit(&assembly->machines);
}

/* For the journal: what is waited for, once. */
static void say(Assembly *assembly, const char *text) {
        if (str_equals(assembly->said, text))
                return;
        (void)snprintf(assembly->said, sizeof(assembly->said), "%s", text);
        printf("%s\n", text);
        cli_flush();
}

static void pause_for(unsigned seconds) {
        const struct timespec time = {seconds, 0};

        (void)nanosleep(&time, NULL);
}

/* ---- the other machines ---- */

static void url_of(const char *address, Url *ret) {
        *ret = (Url){.scheme = URL_HTTPS, .port = JOIN_PORT};
        (void)snprintf(ret->host, sizeof(ret->host), "%s", address);
}

/* Whether a machine at that address proves that it knows the token, by a certificate for `host`. */
static bool knows_token(const Assembly *assembly, const char *address, const char *host) {
        _cleanup_cluster_link_ ClusterLink link = CLUSTER_LINK_INIT;
        Url url;

        url_of(address, &url);
        link.http.server_name = host;
        return cluster_link_open(&link, &url, buffer_slice(&assembly->authority), NULL) >= 0 &&
               http_link_do(&link.http, "GET", JOIN_AUTHORITY_PATH, NULL, NULL, NULL) >= 0;
}

/* Whether it says, without a proof, that it belongs to a cluster whose authority is another one. */
static bool is_elsewhere(const Assembly *assembly, const char *address) {
        const TlsSettings settings = {.trust_any_server = true};
        _cleanup_http_answer_ HttpAnswer answer = {0};
        _cleanup_http_link_ HttpLink link = {0};
        char name[MACHINE_NAME_MAX + 1], text[URL_TEXT_MAX];
        TlsContext *tls = NULL;
        Slice authority;
        Url url;
        int r = tls_context_new(&settings, &tls, NULL);

        url_of(address, &url);
        url_format(&url, text);
        if (r >= 0)
                r = http_link_open(&link, text, tls, NULL);
        if (r >= 0)
                r = http_link_send(&link, "GET", JOIN_AUTHORITY_PATH, NULL, &answer, NULL);
        http_link_close(&link);
        (void)tls_context_free(tls);
        authority = (Slice){answer.body, answer.length};
        return r >= 0 && answer.status == 200 && authority_read_name(authority, name, NULL) >= 0 &&
               !authority_is_derived(authority, assembly->token.secret);
}

/* ---- this machine ---- */

static FoundingPlace find_place(const Assembly *assembly) {
        _cleanup_buffer_ Buffer authority = BUFFER_INIT;

        if (access(MACHINE_CERTIFICATE, F_OK) < 0)
                return FOUNDING_FREE;
        if (this_machine_file(MACHINE_AUTHORITY, &authority, NULL) < 0 ||
            !authority_is_derived(buffer_slice(&authority), assembly->token.secret))
                return FOUNDING_MEMBER;
        return machine_has_data(&assembly->host) ? FOUNDING_STARTED : FOUNDING_READY;
}

/* By the wall clock: the machine may have been off. */
static Usec find_age(void) {
        struct stat status;
        time_t now = time(NULL);

        return stat(MACHINE_CERTIFICATE, &status) < 0 || now < status.st_mtime
                       ? 0
                       : (Usec)(now - status.st_mtime) * USEC_PER_SEC;
}

/* The other founders' names are not known yet, and need not be: their addresses are what counts. */
static char *list_founders(const Assembly *assembly, const Identity *identity) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        for (size_t i = 0; i < assembly->machines.length; i++) {
                const char *address = assembly->machines.items[i];
                Identity founder = {0};
                char url[URL_TEXT_MAX];

                (void)snprintf(founder.address, sizeof(founder.address), "%s", address);
                machine_peer_url(&founder, url);
                (void)buffer_printf(&text, "%s%s=%s", i ? "," : "", address == assembly->own ? identity->name : address,
                                    url);
        }
        return buffer_steal_string(&text, NULL);
}

static void name_by_address(Assembly *assembly, const char *name) {
        char own[MACHINE_NAME_MAX + 1];

        (void)snprintf(own, sizeof(own), "%.17s-%.39s", name, assembly->own);
        for (char *c = own; *c; c++)
                *c = *c == '.' || *c == ':' ? '-' : *c;
        memcpy(assembly->name, own, sizeof(own));
}

/* A name may be missing at the first boot of an image, where others have "localhost". */
static int identify(Assembly *assembly, Identity *ret, Error *error) {
        int r = this_machine_identify(*assembly->name ? assembly->name : NULL, assembly->own, NULL, ret, error);

        if (r != -EINVAL || *assembly->name)
                return r;
        name_by_address(assembly, "machine");
        return this_machine_identify(assembly->name, assembly->own, NULL, ret, error);
}

static int get_ready(Assembly *assembly, Error *error) {
        const Authority authority = {buffer_slice(&assembly->authority), buffer_slice(&assembly->authority_key)};
        _cleanup_buffer_ Buffer request = BUFFER_INIT, key = BUFFER_INIT, certificate = BUFFER_INIT;
        _cleanup_free_ char *members = NULL;
        char cluster[MACHINE_NAME_MAX + 1];
        Identity identity;
        MachineSetup setup;
        int r = identify(assembly, &identity, error);

        if (r >= 0)
                r = authority_read_name(authority.certificate, cluster, error);
        if (r >= 0)
                r = authority_make_request(&request, &key, error);
        if (r >= 0)
                r = authority_sign(&authority, buffer_slice(&request), &identity, 0, &certificate, error);
        if (r < 0)
                return r;
        members = list_founders(assembly, &identity);
        if (!members)
                return -ENOMEM;
        setup = (MachineSetup){.authority = authority,
                               .certificate = buffer_slice(&certificate),
                               .key = buffer_slice(&key),
                               .cluster = cluster,
                               .members = members};
        r = machine_get_ready(&assembly->host, &setup, error);
        explicit_bzero(buffer_data(&key), buffer_length(&key));
        return r;
}

/* Images of a cloud may all have the same host name. Those that notice it add their address. */
static int change_name(Assembly *assembly, const char *name, Error *error) {
        _cleanup_free_ char *text = NULL;

        name_by_address(assembly, name);
        text = str_printf("another machine is called %s, too: this one takes part as %s", name, assembly->name);
        say(assembly, text ?: "");
        return get_ready(assembly, error);
}

/* ---- founding ---- */

/* Returns the address of one that belongs to another cluster, or NULL. *ret_same_name: one of the others has this machine's name. */
static const char *ask_others(const Assembly *assembly, const char *name, FoundingView *view, bool *ret_same_name) {
        const char *elsewhere = NULL;

        for (size_t i = 0; i < assembly->machines.length; i++) {
                const char *address = assembly->machines.items[i];

                if (address == assembly->own)
                        continue;
                if (knows_token(assembly, address, AUTHORITY_VOTER_HOST)) {
                        view->confirmed++;
                        *ret_same_name = *ret_same_name || (*name && knows_token(assembly, address, name));
                } else if (is_elsewhere(assembly, address)) {
                        elsewhere = address;
                }
        }
        view->elsewhere = elsewhere;
        return elsewhere;
}

static int give_up(const Assembly *assembly, FoundingPlace place, const char *elsewhere, Error *error) {
        int r = place == FOUNDING_READY ? machine_take_down(&assembly->host, error) : 0;

        return r < 0 ? r
                     : error_set(error, -EPERM,
                                 "%s belongs to a cluster that does not know the token of this machine's cloud-config. "
                                 "If it is the right cluster, the token has ended: \"faering cluster token\" there "
                                 "prints the command to run here",
                                 elsewhere);
}

/* Whether all founders have started. *ret_members: as the store lists them, to be released. */
static int check_joined(const Assembly *assembly, StoreLink *store, bool *ret_joined, json_t **ret_members,
                        Error *error) {
        json_auto_t *members = NULL;
        bool joined = true;
        json_t *member;
        size_t i;
        int r = store_link_list_members(store, &members, error);

        json_array_foreach (members, i, member)
                joined = joined && *json_text(member, "name");
        if (r < 0)
                return r;
        *ret_joined = joined && json_array_size(members) >= assembly->machines.length;
        *ret_members = take_ptr(members);
        return 0;
}

/* Nobody can have data that never started. */
static int remove_missing(StoreLink *store, const json_t *members, Error *error) {
        json_t *member;
        size_t i;
        int r = 0;

        json_array_foreach (members, i, member)
                if (r >= 0 && !*json_text(member, "name"))
                        r = store_link_remove_member(store, store_member_id(member), error);
        return r;
}

static int lock(StoreLink *store, StoreExist exist, uint64_t seconds, Error *error) {
        const StoreRequest request = {
                .verb = STORE_SET, .key = LOCK, .value = "renewal", .exist = exist, .has_ttl = true, .ttl = seconds};

        return store_link_ask(store, &request, NULL, error);
}

/* The token's authority is replaced by one that no token tells. One machine does that, and all take part. */
static int end_token(StoreLink *store, const json_t *members, Error *error) {
        int r = lock(store, STORE_EXIST_MUST_NOT, LOCK_SECONDS, error);

        if (r < 0) /* a refusal: another machine has the lock, or there is no majority just now */
                return r == -EREMOTEIO ? 0 : r;
        r = remove_missing(store, members, error);
        if (r >= 0)
                r = cluster_renew(error);
        if (r < 0)
                (void)lock(store, STORE_EXIST_MUST, PAUSE_SECONDS, NULL);
        return r;
}

static int look_after_token(Assembly *assembly, Error *error) {
        FoundingView view = {.place = FOUNDING_STARTED, .machines = assembly->machines.length, .age = find_age()};
        _cleanup_store_link_ StoreLink store = {0};
        json_auto_t *members = NULL;
        int r = machine_is_complete(&assembly->host) ? 0 : machine_start(&assembly->host, error);

        if (r >= 0)
                r = this_machine_store(&store, error);
        if (r >= 0)
                r = check_joined(assembly, &store, &view.joined, &members, error);
        if (r >= 0 && founding_next(&view) == FOUNDING_END_TOKEN)
                return end_token(&store, members, error);
        if (r >= 0)
                say(assembly,
                    "the cluster runs. Its token ends when all of the listed machines have joined, or after a day");
        return r;
}

/* Until there is a majority. Errors of this can be waited out. */
static int found(Assembly *assembly, FoundingPlace place, Error *error) {
        FoundingView view = {.place = place, .machines = assembly->machines.length};
        ThisMachine machine = {0};
        bool same_name = false;
        const char *elsewhere;

        if (place == FOUNDING_READY)
                (void)this_machine_read(&machine, NULL);
        elsewhere = ask_others(assembly, machine.identity.name, &view, &same_name);
        if (same_name)
                return change_name(assembly, machine.identity.name, error);
        switch (founding_next(&view)) {
        case FOUNDING_GET_READY:
                return get_ready(assembly, error);
        case FOUNDING_START:
                say(assembly, "most of the listed machines are here, and have no data: starting the cluster");
                return machine_start(&assembly->host, error);
        case FOUNDING_GIVE_UP:
                return give_up(assembly, place, elsewhere, error);
        case FOUNDING_WAIT:
                say(assembly, "waiting until most of the listed machines are here");
                return 0;
        case FOUNDING_END_TOKEN:
        case FOUNDING_DONE:
        default:
                return 0;
        }
}

static int find_own(Assembly *assembly) {
        for (size_t i = 0; i < assembly->machines.length; i++)
                if (this_machine_has(assembly->machines.items[i])) {
                        assembly->own = assembly->machines.items[i];
                        return 0;
                }
        say(assembly,
            "this machine has none of the listed addresses yet. If it never will, let it join with a token of "
            "\"faering cluster token\"");
        return -EAGAIN;
}

static int found_together(Assembly *assembly, Error *error) {
        int r = authority_derive(assembly->token.secret, &assembly->authority, &assembly->authority_key, error);

        while (r >= 0) {
                FoundingPlace place = find_place(assembly);
                Error why = ERROR_NONE;

                if (place == FOUNDING_MEMBER)
                        return 0;
                if (place == FOUNDING_FREE)
                        r = machine_check_free(&assembly->host, error);
                if (r < 0)
                        return r;
                if (!assembly->own && find_own(assembly) < 0)
                        r = 0;
                else if (place == FOUNDING_STARTED)
                        r = look_after_token(assembly, &why);
                else
                        r = found(assembly, place, &why);
                if (r == -EPERM || r == -EINVAL) {
                        *error = why;
                        return r;
                }
                if (r < 0)
                        say(assembly, why.text[0] ? why.text : "out of memory");
                r = 0;
                pause_for(LOOK_SECONDS);
        }
        return r;
}

/* ---- joining ---- */

static int join_any(Assembly *assembly, Error *error) {
        for (;;) {
                bool later = false;

                for (size_t i = 0; i < assembly->machines.length; i++) {
                        const Invitation invitation = {.voter = assembly->machines.items[i], .token = assembly->token};
                        int r = cluster_join(assembly->group, &invitation, error);

                        if (r >= 0 || r == -EEXIST)
                                return r;
                        later = later || r == -EAGAIN;
                }
                if (!later)
                        return -EACCES;
                say(assembly, error->text);
                pause_for(LOOK_SECONDS);
        }
}

/* ---- the verb ---- */

static int assemble(Assembly *assembly, const char *machines, const char *token, Error *error) {
        int r = machine_list_parse(machines ?: "", &assembly->machines, error);

        if (r >= 0)
                r = token_parse(token ?: "", &assembly->token, error);
        if (r >= 0)
                r = this_machine_host(&assembly->host, error);
        if (r < 0)
                return r;
        if (token_is_founding(&assembly->token))
                return found_together(assembly, error);
        return access(MACHINE_CERTIFICATE, F_OK) == 0 ? 0 : join_any(assembly, error);
}

int cluster_verb_assemble(void *userdata, int argc, char **argv) {
        const ClusterGroup *group = userdata;
        _cleanup_free_ char *machines = NULL, *token = NULL;
        _cleanup_string_list_ StringList arguments = {0};
        _cleanup_(assembly_deinit) Assembly assembly = {.group = group};
        const Option options[] = {
                {"machines", 0, OPTION_STRING, "ADDRESSES", "FAERING_CLUSTER_MACHINES",
                 "addresses of the machines that create the cluster, or of some members", &machines, NULL},
                {"token", 0, OPTION_STRING, "TOKEN", "FAERING_CLUSTER_TOKEN",
                 "of \"token --new\" to create a cluster, of \"token\" to join one", &token, NULL},
                {0},
        };
        Error error = ERROR_NONE;
        ThisMachine machine;
        int code;

        if (cluster_parse(group, "assemble", options, argc, argv, &arguments, 0, &code) < 0)
                return code;
        if (assemble(&assembly, machines, token, &error) < 0 || this_machine_read(&machine, &error) < 0)
                return cluster_fail(group, "assemble", &error);
        printf("%s belongs to cluster \"%s\".\n", machine.identity.name, machine.cluster);
        return CLI_OK;
}
