/* assemble: what faering-assemble.service does at each boot, with the machines and the token of the cloud-config. */
#include "cluster/assemble/assemble.h"

#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>

#include "cluster/assemble/cluster-link.h"
#include "cluster/invitation/founding.h"
#include "cluster/rules/commands.h"
#include "cluster/rules/machine.h"
#include "cluster/rules/port.h"
#include "cluster/system.h"
#include "os/file.h"

/* Whoever has it ends the token. It expires, since its holder may crash. */
#define LOCK "/_faering/founding"
enum { LOCK_SECONDS = 300, PAUSE_SECONDS = 30, LOOK_SECONDS = 1 };

typedef struct Assembly {
        const Ui *ui;
        System *system;
        StringList machines;
        const char *own; /* the one of them that is this machine */
        Token token;
        Buffer authority, authority_key; /* that all who know the token have */
        char name[MACHINE_NAME_MAX + 1]; /* "": the host's */
        char said[sizeof(((Error *)0)->text)];
} Assembly;

static int parse_voter(const char *text, Url *ret, Error *error) {
        bool six = strchr(text, ':') != strrchr(text, ':') && *text != '[';
        _cleanup_free_ char *url = str_printf(six ? "https://[%s]" : "https://%s", text);
        int r = strstr(text, "://") ? -EINVAL : url ? url_parse(url, JOIN_PORT, ret, error) : -ENOMEM;

        return r == -EINVAL ? error_set(error, r, "\"%s\" is not the address of a machine, such as 10.0.0.1", text) : r;
}

int join_voter(System *system, const Ui *ui, const char *voter, const Token *token, const Newcomer *newcomer,
               JoinRetry *ret_retry, Error *error) {
        _cleanup_self_ Self self = {0};
        Url url = {0};
        int r = parse_voter(voter, &url, error);

        if (r < 0)
                return r;
        r = command_join(system, &(Invitation){url.host, url.port, *token, *newcomer}, ret_retry, error);
        if (r != 0)
                return r;
        r = self_read(system, &self, error);
        if (r < 0)
                return r;
        ui_say(ui, "%s (%s) belongs to cluster \"%s\" now%s%s.\n", self.own.name, self.own.address, self.cluster,
               self.own.role == MACHINE_WORKER ? ", as a worker" : "", newcomer->only_votes ? ", and only votes" : "");
        return 0;
}

static void assembly_deinit(Assembly *assembly) {
        explicit_bzero(&assembly->token, sizeof(assembly->token));
        if (buffer_length(&assembly->authority_key) > 0)
                explicit_bzero(buffer_data(&assembly->authority_key), buffer_length(&assembly->authority_key));
        buffer_deinit(&assembly->authority);
        buffer_deinit(&assembly->authority_key);
        string_list_deinit(&assembly->machines);
}

void assemble_write_note(const char *state, const char *reason) {
        _cleanup_free_ char *text = str_printf("%s%s", state, reason);

        if (text && access(ASSEMBLE_SETTINGS, F_OK) == 0)
                (void)file_replace(ASSEMBLE_NOTE, 0600, slice_from(text), false, NULL);
}

/* For the journal and the console: what is waited for, once. */
static void say(Assembly *assembly, const char *text) {
        if (str_equals(assembly->said, text))
                return;
        (void)snprintf(assembly->said, sizeof(assembly->said), "%s", text);
        ui_say(assembly->ui, "%s\n", text);
        assembly->ui->flush();
        assemble_write_note("not joined yet: ", text);
}

/* Meanwhile the keeper, or a person's command, may change the machine. */
static int pause_for_others(const Assembly *assembly, Error *error) {
        system_unlock(assembly->system);
        system_sleep(assembly->system, LOOK_SECONDS * USEC_PER_SEC);
        return system_lock(assembly->system, true, error);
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
        _cleanup_free_ char *trusted = NULL;

        if (!system_has(assembly->system, MACHINE_CERTIFICATE))
                return FOUNDING_FREE;
        if (system_read(assembly->system, MACHINE_AUTHORITY, &trusted, NULL) < 0 ||
            !authority_is_derived(slice_from(trusted), assembly->token.secret))
                return FOUNDING_MEMBER;
        return system_has(assembly->system, MACHINE_STORE_DATA) ? FOUNDING_STARTED : FOUNDING_READY;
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

                (void)buffer_printf(&text, "%s%s=%s", i ? "," : "", address == assembly->own ? identity->name : address,
                                    address_url(address, PEER_PORT).text);
        }
        return buffer_steal_string(&text, NULL);
}

static void name_by_address(Assembly *assembly, const char *name, const char *address) {
        char own[MACHINE_NAME_MAX + 1];

        (void)snprintf(own, sizeof(own), "%.17s-%.39s", name, address);
        for (char *c = own; *c; c++)
                *c = *c == '.' || *c == ':' ? '-' : *c;
        memcpy(assembly->name, own, sizeof(own));
}

/* A name may be missing at the first boot of an image, where others have "localhost". */
static int identify(Assembly *assembly, Identity *ret, Error *error) {
        int r = machine_identify(assembly->system,
                                 &(Newcomer){.name = *assembly->name ? assembly->name : NULL, .address = assembly->own},
                                 NULL, ret, error);

        if (r != -EINVAL || *assembly->name)
                return r;
        name_by_address(assembly, "machine", assembly->own);
        return machine_identify(assembly->system, &(Newcomer){.name = assembly->name, .address = assembly->own}, NULL,
                                ret, error);
}

static int get_ready(Assembly *assembly, Error *error) {
        const Authority authority = {slice_from(text_of(&assembly->authority)),
                                     slice_from(text_of(&assembly->authority_key))};
        _cleanup_buffer_ Buffer request = BUFFER_INIT, key = BUFFER_INIT, certificate = BUFFER_INIT;
        _cleanup_free_ char *members = NULL;
        Identity identity;
        MachineSetup setup;
        int r = identify(assembly, &identity, error);

        if (r >= 0)
                r = authority_make_request(&request, &key, error);
        if (r >= 0)
                r = authority_sign(&authority, buffer_slice(&request), &identity, 0, &certificate, error);
        if (r < 0)
                return r;
        members = list_founders(assembly, &identity);
        if (!members)
                return -ENOMEM;
        setup = (MachineSetup){.trusted = text_of(&assembly->authority),
                               .authority_key = text_of(&assembly->authority_key),
                               .certificate = text_of(&certificate),
                               .key = text_of(&key),
                               .members = members};
        /* only the port for strangers starts, at which the founders find each other */
        r = machine_write(assembly->system, &setup, error) ?: system_start(assembly->system, MACHINE_JOIN_UNIT, error);
        if (r < 0)
                (void)machine_take_down(assembly->system, false, NULL);
        explicit_bzero(buffer_data(&key), buffer_length(&key));
        return r;
}

/* Images of a cloud may all have the same host name. Those that notice it add their address. */
static void change_name(Assembly *assembly, const char *name, const char *address) {
        _cleanup_free_ char *text = NULL;

        name_by_address(assembly, name, address);
        text = str_printf("another machine is called %s, too: this one takes part as %s", name, assembly->name);
        say(assembly, text ?: "");
}

/* ---- founding ---- */

/* Returns the address of one that belongs to another cluster, or NULL. *ret_same_name: one of the others has this machine's name. */
static const char *ask_others(const Assembly *assembly, const char *name, FoundingView *view, Buffer *missing,
                              bool *ret_same_name) {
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
                } else {
                        text_list(missing, address);
                }
        }
        view->elsewhere = elsewhere;
        return elsewhere;
}

static int give_up(const Assembly *assembly, FoundingPlace place, const char *elsewhere, Error *error) {
        int r = place == FOUNDING_READY ? machine_take_down(assembly->system, false, error) : 0;

        return r < 0 ? r
                     : error_set(error, -EPERM,
                                 "%s belongs to a cluster that does not know the token of this machine's cloud-config. "
                                 "If it is the right cluster, the token has ended: \"faering cluster token\" there "
                                 "prints the command to run here",
                                 elsewhere);
}

static bool have_all_started(const Assembly *assembly, const Members *members) {
        for (size_t i = 0; i < members->count; i++)
                if (!*members->items[i].name)
                        return false;
        return members->count >= assembly->machines.length;
}

/* Nobody can have data that never started. */
static int remove_missing(System *system, const Members *members, Error *error) {
        for (size_t i = 0; i < members->count; i++) {
                int r = *members->items[i].name ? 0
                                                : system_remove_member(system, STORE_HERE, members->items[i].id, error);

                if (r < 0)
                        return r;
        }
        return 0;
}

/* The token's authority is replaced by one that no token tells. One machine does that, and all take part. */
static int end_token(System *system, const Members *members, Error *error) {
        int r = system_swap(system, STORE_HERE, LOCK, NULL, "renewal", LOCK_SECONDS, error);

        if (r < 0) /* another machine has the lock, or there is no majority just now */
                return r == -EEXIST || r == -EREMOTEIO ? 0 : r;
        r = remove_missing(system, members, error) ?: command_renew(system, error);
        if (r == 0)
                return 0;
        (void)system_swap(system, STORE_HERE, LOCK, "renewal", "renewal", PAUSE_SECONDS, NULL);
        return -EAGAIN;
}

static int look_after_token(Assembly *assembly, Error *error) {
        FoundingView view = {.place = FOUNDING_STARTED, .machines = assembly->machines.length, .age = find_age()};
        System *system = assembly->system;
        Members members;
        /* fleet starts last */
        int r = system_is_active(system, MACHINE_FLEET_UNIT) ? 0 : machine_start(system, error);

        if (r < 0)
                return r;
        r = system_members(system, STORE_HERE, &members, error);
        if (r < 0)
                return r;
        view.joined = have_all_started(assembly, &members);
        if (founding_next(&view) == FOUNDING_END_TOKEN)
                return end_token(system, &members, error);
        say(assembly, "the cluster runs. Its token ends when all of the listed machines have joined, or after a day");
        return 0;
}

/* Until there is a majority. Errors of this can be waited out. */
static int found(Assembly *assembly, FoundingPlace place, Error *error) {
        FoundingView view = {.place = place, .machines = assembly->machines.length};
        _cleanup_self_ Self machine = {0};
        _cleanup_buffer_ Buffer missing = BUFFER_INIT, text = BUFFER_INIT;
        bool same_name = false;
        const char *elsewhere;

        if (place == FOUNDING_READY)
                (void)self_read(assembly->system, &machine, NULL);
        elsewhere = ask_others(assembly, machine.identity.name, &view, &missing, &same_name);
        if (same_name) {
                change_name(assembly, machine.identity.name, assembly->own);
                return get_ready(assembly, error);
        }
        switch (founding_next(&view)) {
        case FOUNDING_GET_READY:
                return get_ready(assembly, error);
        case FOUNDING_START:
                say(assembly, "most of the listed machines are here, and have no data: starting the cluster");
                return machine_start(assembly->system, error);
        case FOUNDING_GIVE_UP:
                return give_up(assembly, place, elsewhere, error);
        case FOUNDING_WAIT:
                (void)buffer_printf(&text, "waiting until most of the listed machines are here. Missing: %s",
                                    text_of(&missing));
                say(assembly, text_of(&text));
                return 0;
        case FOUNDING_END_TOKEN:
        case FOUNDING_DONE:
        default:
                return 0;
        }
}

static int find_own(Assembly *assembly) {
        for (size_t i = 0; i < assembly->machines.length; i++)
                if (system_has_address(assembly->system, assembly->machines.items[i])) {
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
                        r = machine_check_free(assembly->system, error);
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
                r = pause_for_others(assembly, error);
        }
        return r;
}

/* ---- joining ---- */

/* Nobody is here to give --name or to try again, so names are chosen as for founders, and the network is waited for. */
static int join_one(Assembly *assembly, const char *voter, JoinRetry *ret_retry, Error *error) {
        const Newcomer renamed = {.name = assembly->name};
        char name[HOST_TEXT_MAX] = "";
        Identity own = {0};
        int r;

        if (system_find_address(assembly->system, voter, own.address) < 0) {
                *ret_retry = JOIN_RETRY_LATER;
                return error_set(error, -ENETUNREACH, "this machine has no route to %s yet", voter);
        }
        (void)system_host_name(assembly->system, name, own.host);
        if (machine_name_check(name, NULL) < 0)
                name_by_address(assembly, "machine", own.address);
        if (!*assembly->name) {
                r = join_voter(assembly->system, assembly->ui, voter, &assembly->token, &(Newcomer){0}, ret_retry,
                               error);
                if (r == 0 || *ret_retry != JOIN_RETRY_RENAMED)
                        return r;
                change_name(assembly, name, own.address);
        }
        return join_voter(assembly->system, assembly->ui, voter, &assembly->token, &renamed, ret_retry, error);
}

static int join_any(Assembly *assembly, Error *error) {
        for (;;) {
                bool later = false;

                for (size_t i = 0; i < assembly->machines.length; i++) {
                        JoinRetry retry = JOIN_RETRY_NEVER;
                        int r = join_one(assembly, assembly->machines.items[i], &retry, error);

                        if (r == 0)
                                return 0;
                        later = later || retry == JOIN_RETRY_LATER;
                }
                if (!later)
                        return -EACCES;
                say(assembly, error->text);
                if (pause_for_others(assembly, error) < 0)
                        return -ENOLCK;
        }
}

static int assemble(Assembly *assembly, const char *machines, const char *token, Error *error) {
        int r = machine_list_parse(machines ?: "", &assembly->machines, error);

        if (r >= 0)
                r = token_parse(token ?: "", &assembly->token, error);
        if (r >= 0)
                r = system_check_root(error);
        if (r >= 0)
                r = system_lock(assembly->system, true, error);
        if (r < 0)
                return r;
        if (token_is_founding(&assembly->token))
                return found_together(assembly, error);
        if (system_has(assembly->system, MACHINE_CERTIFICATE) &&
            !str_equals(unfinished_read(assembly->system).verb, "join"))
                return 0;
        return join_any(assembly, error);
}

int assemble_machine(System *system, const Ui *ui, const char *machines, const char *token, Error *error) {
        _cleanup_(assembly_deinit) Assembly assembly = {.ui = ui, .system = system};
        _cleanup_self_ Self machine = {0};

        assemble_write_note("not joined yet: ", "asking the listed machines");
        if (assemble(&assembly, machines, token, error) < 0 || self_read(system, &machine, error) < 0) {
                assemble_write_note("cannot join: ", error->text);
                return -EIO;
        }
        assemble_write_note("", "");
        ui_say(ui, "%s belongs to cluster \"%s\".\n", machine.identity.name, machine.cluster);
        return 0;
}
