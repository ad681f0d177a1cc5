/* Runs one command of the administrator on a host, as "faering cluster" and "faering restore" do. */
#include "base/cluster-keys.h"
#include "base/fleet-keys.h"
#include "cluster/rules/admit.h"
#include "world.h"

#define COMMAND_PATIENCE SECONDS(1800)

static const char *const verb_names[VERB_KINDS] = {
        [VERB_INIT] = "init",           [VERB_TOKEN] = "token",     [VERB_JOIN] = "join",
        [VERB_LEAVE] = "leave",         [VERB_REMOVE] = "remove",   [VERB_RENEW] = "renew",
        [VERB_RECOVER] = "recover",     [VERB_SECURE] = "secure",   [VERB_FINISH] = "secure --finish",
        [VERB_READDRESS] = "readdress", [VERB_RESTORE] = "restore", [VERB_STATUS] = "status",
};

const char *verb_name(Verb verb) {
        return verb_names[verb];
}

Order *order_new(Host *host, Verb verb) {
        Order *order = world_alloc(sizeof(*order));

        order->host = host;
        order->verb = verb;
        order->offer.lifetime = TOKEN_LIFETIME;
        order->outcome.said = "";
        return order;
}

const char *order_words(const Order *order) {
        return text("%s%s%s%s%s%s%s%s%s%s%s", verb_name(order->verb), order->target ? " " : "", order->target ?: "",
                    order->offer.role == MACHINE_WORKER ? " (worker)" : "", order->leaving.force ? " --force" : "",
                    order->leaving.end_cluster ? " --end-cluster" : "", order->leaving.yes ? " --yes" : "",
                    order->others_are_lost ? " --others-are-lost" : "", order->new_hardware ? " --new-hardware" : "",
                    order->names_others ? " ADDRESSES" : "",
                    order->newcomer.name ? text(" --name %s", order->newcomer.name) : "");
}

static int write_restored(void *userdata, const char *peer_url, Error *error) {
        static const char *const dropped[] = {CLUSTER_MACHINE_KEYS, (FLEET_PREFIX_DEFAULT "/machines")};
        Process *process = userdata;
        Data *data;
        Seat *seat;
        File *log;

        if (change_fails(process, error))
                return -EIO;
        if (system_has(process, MACHINE_STORE_DATA))
                return error_set(error, -EEXIST, MACHINE_STORE_DATA " is not empty");
        data = data_found(++world.serial, process->order->backup.data);
        for (size_t i = 0; i < ARRAY_SIZE(dropped); i++)
                data_clear(data, dropped[i]);
        seat = data_add_seat(data, peer_url);
        seat->votes = true;
        log = disk_write(process->host, STORE_LOG, "log");
        log->data = data;
        log->member = seat->id;
        process_touch(process, (Touch){TOUCH_FILE, process->host, STORE_LOG, NULL, log->text});
        return 0;
}

static int run_readdress(Process *process, const Order *order, Error *error) {
        _cleanup_string_list_ StringList others = {0};

        hosts_foreach (host)
                if (order->names_others && host != order->host && host->credentials.shown.key)
                        (void)string_list_add(&others, host->address);
        return command_readdress(process, &(Readdressing){.others = &others, .new_hardware = order->new_hardware},
                                 error);
}

static int run_status(Process *process, Order *order, Error *error) {
        ClusterStatus status = {0};
        int r = command_status(process, &status, error);

        for (size_t i = 0; i < status.machine_count; i++) {
                const StatusMachine *machine = &status.machines[i];

                system_say(process, "%s %s %s %s", machine->name, machine->address, machine->role, machine->state);
                assert((machine->absence == ABSENCE_PORT_CLOSED) == str_equals(machine->state, "does not answer"));
                assert((machine->absence == ABSENCE_NEVER_STARTED) ==
                       str_equals(machine->state, "has not started yet"));
        }
        for (size_t i = 0; i < status.notes.length; i++)
                system_say(process, "%s", status.notes.items[i]);
        order->outcome.is_unfinished = r == 0 && status.unfinished;
        order->outcome.is_healthy = r == 0 && status.healthy;
        cluster_status_deinit(&status);
        return r;
}

static int run_join(Process *process, Order *order, Error *error) {
        const Invitation invitation = {order->target, JOIN_PORT, order->token, order->newcomer};
        JoinRetry retry;
        const int r = command_join(process, &invitation, &retry, error);

        assert((retry == JOIN_RETRY_RENAMED) == (r != 0 && str_starts_with(error->text, ADMIT_NAME_TAKEN)));
        return r;
}

static int run_verb(Process *process, Order *order, Error *error) {
        switch (order->verb) {
        case VERB_INIT:
                return command_init(process, &order->newcomer, error);
        case VERB_TOKEN:
                return command_token(process, &order->offer, &order->token, error);
        case VERB_JOIN:
                return run_join(process, order, error);
        case VERB_LEAVE:
                return command_leave(process, &order->leaving, error);
        case VERB_REMOVE:
                return command_remove(process, order->target, error);
        case VERB_RENEW:
                return command_renew(process, error);
        case VERB_RECOVER:
                return command_recover(process, order->others_are_lost, error);
        case VERB_SECURE:
                return command_secure(process, error);
        case VERB_FINISH:
                return command_secure_finish(process, error);
        case VERB_READDRESS:
                return run_readdress(process, order, error);
        case VERB_RESTORE:
                return command_restore(process, &order->newcomer,
                                       &(Restoration){order->backup.authority, write_restored, process}, error);
        default:
                assert(order->verb == VERB_STATUS);
                return run_status(process, order, error);
        }
}

static void command_run(Process *process) {
        Order *order = process->argument;
        Error error = ERROR_NONE;

        order->outcome.r =
                order->verb == VERB_STATUS || process_lock(process) ? run_verb(process, order, &error) : -EIO;
        if (order->outcome.r != 0)
                system_say(process, "%s: %s", order->outcome.r == COMMAND_REFUSED ? "refused" : "failed", error.text);
        if (order->outcome.r < 0 && !*error.text && !process->is_dead)
                violate("\"%s\" fails on %s without saying why (%s)", order_words(order), order->host->name,
                        strerror(-order->outcome.r));
        order->outcome.has_ended = true;
}

void order_run(Order *order) {
        const Usec end = world.now + COMMAND_PATIENCE;
        Process *process;

        if (world.failed)
                return;
        assert(order->host->has_power);
        tell("%s$ faering cluster %s", order->host->name, order_words(order));
        process = process_start(order->host, verb_name(order->verb), command_run, order);
        process->order = order;
        while (!order->outcome.has_ended && world.now < end && !world.failed)
                world_pass(TICK / 5);
        if (!order->outcome.has_ended)
                violate("\"%s\" does not end on %s", order_words(order), order->host->name);
        else if (order->outcome.r == 0)
                tell("%s: done", order->host->name);
}

Order *status_of(Host *host) {
        Order *status = order_new(host, VERB_STATUS);

        order_run(status);
        world.counts[COUNT_DONE + VERB_STATUS]++;
        if (status->outcome.touch_count > 0)
                violate("status on %s changes %s", host->name, status->outcome.touches[0].name);
        return status;
}
