/* "faering cert": lists and revokes client certificates. cert-create.c makes them. */
#include <errno.h>
#include <stdio.h>

#include "base/json.h"
#include "base/secret.h"
#include "cli/cert/cert.h"
#include "cli/cluster/cluster.h"
#include "cli/listing.h"
#include "cluster/clients.h"
#include "os/user-file.h"

/* ---- list ---- */

static json_t *to_json(const Clients *clients) {
        json_t *list = json_array();

        for (size_t i = 0; i < clients->count; i++) {
                const Client *client = &clients->items[i];

                if (json_array_append_new(list, json_pack("{ss#,ss,sb,ss,ss}", "id", client->key, CLIENT_ID_LENGTH,
                                                          "name", client->name, "readOnly", client->read_only,
                                                          "expires", client_format_expiry(client).text, "state",
                                                          client_state_name(client->state))) < 0) {
                        json_decref(list);
                        return NULL;
                }
        }
        return json_pack("{so}", "certificates", list);
}

static void write_access(const Cell *cell) {
        cell_put(cell, json_is_true(cell->value) ? "read-only" : "full");
}

static void write_day(const Cell *cell) {
        (void)buffer_printf(cell->text, "%.10s", json_as_text(cell->value));
}

static const Column columns[] = {
        {"ID", .key = "id"},
        {"NAME", .key = "name"},
        {"ACCESS", .key = "readOnly", .write = write_access},
        {"EXPIRES", .key = "expires", .write = write_day},
        {"STATE", .key = "state"},
        {0},
};

static int verb_list(void *userdata, VerbCall *call) {
        ClusterGroup *group = userdata;
        _cleanup_clients_ Clients clients = {0};
        _cleanup_self_ Self self = {0};
        bool as_json = false, has_leader;
        const Option options[] = {VERB_FORM_OPTION(as_json), {0}};
        json_auto_t *all = NULL;
        Error error = ERROR_NONE;

        if (!verb_read(call, options))
                return call->exit_code;
        if (cluster_follow_context(group, &error) < 0 || self_read(group->system, &self, &error) < 0)
                return cluster_fail(group, "list", &error);
        has_leader = system_leader(group->system, STORE_HERE) != 0;
        if (clients_list(group->system, &self, has_leader ? READ_QUORUM : READ_LOCAL, &clients, &error) < 0)
                return cluster_fail(group, "list", &error);
        if (!has_leader)
                cli_complain(group->program,
                             "list: the cluster has no majority, so the list may lack the latest changes");
        all = to_json(&clients);
        if (as_json || !all)
                return cli_print_json(all, JSON_COMPACT);
        return listing_print(&(Listing){.columns = columns}, json_object_get(all, "certificates"));
}

/* ---- revoke ---- */

/* Finds the voters on which a revocation does not count, or not yet. */
static int find_gaps(System *system, Buffer *outdated, Buffer *silent, Error *error) {
        _cleanup_roster_ Roster roster = {0};
        int r = roster_read(system, STORE_HERE, READ_QUORUM, &roster, error);

        if (r < 0)
                return error_prefix(error, r, "nothing was revoked, because that needs most of the voters");
        roster_foreach (machine, &roster) {
                r = machine->role == MACHINE_VOTER ? system_knows_clients(system, machine->address, NULL) : 1;
                if (r <= 0)
                        text_list(r == 0 ? outdated : silent, machine_label(machine));
        }
        return 0;
}

/* The store would refuse it, too, but in the words of its users and roles. */
static int check_access(const Self *self, Error *error) {
        return self->identity.read_only ? error_set(error, -EPERM, CLIENT_READ_ONLY_TEXT) : 0;
}

static int revoke_file(System *system, const Self *self, const char *path, Client *ret, Error *error) {
        _cleanup_secret_ Buffer text = BUFFER_INIT;
        int r = user_file_read(path, FILE_SMALL_MAX, &text, error);

        if (r < 0)
                return r;
        r = client_revoke_certificate(system, self, buffer_slice(&text), ret, error);
        return r < 0 ? error_prefix(error, r, "%s", path) : 0;
}

static int revoke_named(System *system, const Self *self, const char *word, Client *ret, Error *error) {
        _cleanup_clients_ Clients clients = {0};
        const Client *client;
        int r = clients_list(system, self, READ_QUORUM, &clients, error);

        if (r < 0)
                return r;
        client = clients_find(&clients, word, error);
        if (!client)
                return -ENOENT;
        *ret = *client;
        return client_revoke(system, client, error);
}

static int verb_revoke(void *userdata, VerbCall *call) {
        ClusterGroup *group = userdata;
        _cleanup_buffer_ Buffer outdated = BUFFER_INIT, silent = BUFFER_INIT;
        _cleanup_self_ Self self = {0};
        bool is_file = false;
        const Option options[] = {
                {"file", 'f', OPTION_SWITCH, NULL, NULL,
                 "the argument is the certificate's file; for one that is not listed", &is_file, NULL},
                {0},
        };
        Error error = ERROR_NONE;
        Client client = {0};

        if (!verb_read(call, options))
                return call->exit_code;
        if (cluster_follow_context(group, &error) < 0 || self_read(group->system, &self, &error) < 0 ||
            check_access(&self, &error) < 0 || find_gaps(group->system, &outdated, &silent, &error) < 0 ||
            (is_file ? revoke_file : revoke_named)(group->system, &self, call->arguments.items[0], &client, &error) < 0)
                return cluster_fail(group, "revoke", &error);
        printf("Revoked the certificate %.*s of %s.\n", CLIENT_ID_LENGTH, client.key, client.name);
        if (buffer_length(&silent) > 0)
                printf("These voters could not be asked, and refuse it once they are in touch with the cluster: %s.\n",
                       text_of(&silent));
        if (buffer_length(&outdated) == 0 || client.read_only) /* they refuse that kind anyway */
                return CLI_OK;
        return cli_fail(
                group->program,
                "revoke: these voters run version 0.2.0, and still accept it: %s. Upgrade them, or run \"faering "
                "cluster renew\", which ends all certificates",
                text_of(&outdated));
}

/* ---- the group ---- */

const Verb cert_verbs[] = {
        {"create", "NAME", "make a client certificate and its key in the new folder NAME", cluster_verb_client_cert,
         "create prometheus --read-only", 0},
        {"list", "", "list the client certificates", verb_list, "list -o json", 0},
        {"revoke", "NAME|ID", "refuse a client certificate on all machines", verb_revoke, "revoke prometheus", 0},
        {0},
};

int cert_group_main(const char *program, int argc, char **argv) {
        return cluster_group_main_of(
                cert_verbs, "Certificates with which people and programs use the cluster from other computers.",
                program, argc, argv);
}
