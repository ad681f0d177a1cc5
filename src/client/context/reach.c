/* Brings a context to a voter that answers. On the way it renews the certificate, and follows the list of machines. */
#include <errno.h>

#include "client/context/context-internal.h"

int context_fail_revoked(const Context *context, Error *error) {
        return error_set(error, -EKEYREVOKED,
                         "the certificate of the context \"%s\" was revoked, so it is not renewed. If you are meant to "
                         "have access, run \"faering context remove %s\" and add the context again",
                         context->name, context->name);
}

/* -EKEYEXPIRED: the certificate has. */
static int open_tls(Context *context, Error *error) {
        _cleanup_free_ char *authority = context_path(context, CLIENT_FILE_AUTHORITY);
        _cleanup_free_ char *certificate = context_path(context, CLIENT_FILE_CERTIFICATE);
        _cleanup_free_ char *key = context_path(context, CLIENT_FILE_KEY);

        context->tls = tls_context_free(context->tls);
        if (!authority || !certificate || !key)
                return -ENOMEM;
        return tls_context_new(&(TlsSettings){.cert_file = certificate, .key_file = key, .ca_file = authority},
                               &context->tls, error);
}

static System *make_system(const Context *context) {
        return system_new(&(SystemConfig){.folder = context->folder,
                                          .voter = *context->voter ? context->voter : NULL,
                                          .silence = context->silence.text});
}

/* Without a valid certificate an open port is the only sign of life. */
static int knock(const Context *context, StringList *ret_addresses) {
        _cleanup_free_ Knock *knocks = calloc(context->roster.count + 1, sizeof(*knocks));
        _cleanup_(system_freep) System *system = make_system(context);
        size_t count = 0;

        if (!knocks || !system)
                return -ENOMEM;
        roster_foreach (machine, &context->roster)
                if (machine->role == MACHINE_VOTER)
                        knocks[count++] = (Knock){.address = machine->address, .port = CLIENT_PORT};
        system_knock(system, NULL, knocks, count);
        for (size_t i = 0; i < count; i++)
                if (knocks[i].is_open && string_list_add(ret_addresses, knocks[i].address) < 0)
                        return -ENOMEM;
        return 0;
}

/* An expired certificate makes every voter that runs a stranger. */
static int search(Context *context, ContextService service, Findings *findings, Error *error) {
        int r = open_tls(context, error);

        findings_deinit(findings);
        *findings = (Findings){0};
        if (r == -EKEYEXPIRED) {
                (void)error_set(&context->silence, r,
                                "the certificate of the context \"%s\" has expired, and no voter answers to renew it",
                                context->name);
                return knock(context, &findings->strangers);
        }
        if (r < 0)
                return r;
        r = context_probe(context, service, findings);
        if (r < 0)
                return error_set_errno(error, r, "cannot ask the voters");
        return findings->is_revoked ? context_fail_revoked(context, error) : 0;
}

/* The command itself does not depend on the list, so a failure is only reported. */
static void follow_roster(Context *context) {
        _cleanup_(system_freep) System *system = make_system(context);
        _cleanup_roster_ Roster roster = {0};
        Error error = ERROR_NONE;

        if (!system || roster_read(system, STORE_HERE, READ_LOCAL, &roster, &error) < 0 ||
            (roster_count_members(&roster) > 0 && context_take_roster(context, &roster, &error) < 0))
                ui_complain(&context_ui, "cannot update the list of machines of the context \"%s\": %s", context->name,
                            error.text);
}

/* 0 also if no voter answers. `follows_workers`: the list is read even if the members are the same. */
static int reach(Context *context, ContextService service, bool follows_workers, Error *error) {
        _cleanup_(findings_deinit) Findings findings = {0};
        int r = search(context, service, &findings, error);

        if (r < 0)
                return r;
        /* a voter that was off, or was removed, may still accept the old certificate, but it has no leader */
        if (!findings.has_leader && findings.strangers.length > 0) {
                r = context_renew(context, &findings.strangers, error);
                if (r == -EKEYREVOKED)
                        return r;
                if (r < 0 && *context->voter)
                        ui_complain(&context_ui, "%s", error->text);
                if (r == -EBUSY) /* "cluster renew" has to run there, to finish what has locked the context out */
                        string_list_swap(&context->alive, &findings.strangers);
                if (r < 0) {
                        context->silence = *error;
                        return 0;
                }
                r = search(context, service, &findings, error);
                if (r < 0)
                        return r;
        }
        if (findings.has_leader && (follows_workers || findings.members_differ))
                follow_roster(context);
        return 0;
}

int context_reach(Context *context, ContextService service, Error *error) {
        int r = reach(context, service, false, error);

        return r < 0 || *context->voter ? r : error_set(error, -EHOSTUNREACH, "%s", context->silence.text);
}

int context_system(Context *context, System **ret, Error *error) {
        int r = reach(context, CONTEXT_STORE, true, error);

        if (r < 0)
                return r;
        *ret = make_system(context);
        return *ret ? 0 : -ENOMEM;
}

int context_point(ContextService service, bool has_endpoint, TlsFiles *tls, char **ret_url, Error *error) {
        const struct {
                char **target;
                const char *file;
        } files[] = {{&tls->cert_file, CLIENT_FILE_CERTIFICATE},
                     {&tls->key_file, CLIENT_FILE_KEY},
                     {&tls->ca_file, CLIENT_FILE_AUTHORITY}};
        Context *context = NULL;
        int r = has_endpoint && !context_from_option() ? 0 : context_selected(&context, error);

        if (r < 0 || !context)
                return r;
        if (has_endpoint)
                return error_set(error, -EINVAL,
                                 "--context cannot be combined with an endpoint or a tunnel, which an option or an "
                                 "environment variable gives");
        for (size_t i = 0; i < ARRAY_SIZE(files); i++)
                if (*files[i].target && **files[i].target)
                        return error_set(
                                error, -EINVAL,
                                "the context \"%s\" has its own certificates: leave out %s, or name an endpoint",
                                context->name, *files[i].target);
        r = context_reach(context, service, error);
        if (r < 0)
                return r;
        for (size_t i = 0; i < ARRAY_SIZE(files); i++) {
                free(*files[i].target);
                *files[i].target = context_path(context, files[i].file);
                if (!*files[i].target)
                        return -ENOMEM;
        }
        *ret_url = strdup(address_url(context->voter, service == CONTEXT_FLEET ? FLEET_PORT : CLIENT_PORT).text);
        return *ret_url ? 1 : -ENOMEM;
}

int context_selected_system(System **ret, Error *error) {
        Context *context;
        int r = context_selected(&context, error);

        if (r < 0)
                return r;
        if (context)
                return context_system(context, ret, error);
        *ret = system_new(&(SystemConfig){0});
        return *ret ? 0 : -ENOMEM;
}
