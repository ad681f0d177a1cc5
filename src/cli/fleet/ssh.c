/* ssh, --tunnel, fd-forward: other machines through the system's ssh, with its keys and its configuration. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/duration.h"
#include "base/json.h"
#include "cli/fleet-ssh.h"
#include "cli/fleet/fleet.h"

#define USER_DEFAULT "core"
#define TIMEOUT_DEFAULT "10"
#define ALIVE_SEC "10" /* a tunnel ends after three of these without an answer */

/* ---- command lines of ssh ---- */

/* "HOST[:PORT]", "[ADDRESS]:PORT" → host and port ("22"). */
static int split_host(const char *text, char **ret_host, char **ret_port) {
        const char *bracket = text[0] == '[' ? strchr(text, ']') : NULL;
        const char *colon = strrchr(bracket ?: text, ':');
        size_t length = bracket                               ? (size_t)(bracket - text - 1)
                        : colon && strchr(text, ':') == colon ? (size_t)(colon - text)
                                                              : strlen(text);

        *ret_host = str_printf("%.*s", (int)length, bracket ? text + 1 : text);
        *ret_port = strdup(colon && (bracket || strchr(text, ':') == colon) ? colon + 1 : "22");
        return *ret_host && *ret_port ? 0 : -ENOMEM;
}

static int add_option(StringList *command, const char *name, const char *value) {
        int r = string_list_add(command, "-o");

        return r < 0 ? r : string_list_take(command, str_printf("%s=%s", name, value));
}

/* For the shell, in single quotes, and for ssh, which replaces %x. */
static int append_quoted(Buffer *buffer, const char *text) {
        int r = buffer_append_byte(buffer, '\'');

        for (; *text && r >= 0; text++)
                r = *text == '\''  ? buffer_append_string(buffer, "'\\''")
                    : *text == '%' ? buffer_append_string(buffer, "%%")
                                   : buffer_append_byte(buffer, (uint8_t)*text);
        return r < 0 ? r : buffer_append_byte(buffer, '\'');
}

/* Through the tunnel that is open: -J would ask for the tunnel's host anew, and without our options. */
static int add_jump(const char *tunnel_folder, StringList *command) {
        _cleanup_free_ char *control = str_printf("%s/control", tunnel_folder);
        _cleanup_buffer_ Buffer proxy = BUFFER_INIT;
        int r = control ? buffer_append_string(&proxy, "ssh -q -S ") : -ENOMEM;

        if (r >= 0)
                r = append_quoted(&proxy, control);
        if (r >= 0)
                r = buffer_append_string(&proxy, " -W [%h]:%p tunnel");
        return r < 0 || !buffer_string(&proxy) ? -ENOMEM : add_option(command, "ProxyCommand", buffer_string(&proxy));
}

/* fleetctl takes any floating-point number, such as -1 or +5. */
static int timeout_seconds(const char *text) {
        Usec length;

        if (duration_parse(slice_from(text), &length) < 0)
                return atoi(text);
        return (int)min_of(length / USEC_PER_SEC, (Usec)INT32_MAX);
}

/* Earlier releases took any text, so it is not refused. */
static void warn_of_bad_timeout(const FleetGroup *group) {
        const char *text = group->ssh.timeout;
        Usec length;

        if (!text || text[strspn(text, "+-.0123456789")] == '\0' || duration_parse(slice_from(text), &length) >= 0)
                return;
        length = (Usec)max_of(timeout_seconds(text), 1) * USEC_PER_SEC;
        fleet_complain(group, "warning: --ssh-timeout \"%s\" is not a time such as 10s or 2min, and counts as %s", text,
                       duration_spell(length).text);
}

/* What all calls of ssh have in common. `tunnel_folder`: through that tunnel; or NULL. */
static int begin_command(const FleetSsh *ssh, const char *port, const char *tunnel_folder, StringList *command) {
        int whole = timeout_seconds(ssh->timeout ?: TIMEOUT_DEFAULT), r;
        _cleanup_free_ char *timeout = str_printf("%d", whole > 0 ? whole : 1);

        r = timeout ? string_list_add(command, "ssh") : -ENOMEM;
        if (r >= 0)
                r = add_option(command, "ConnectTimeout", timeout);
        if (r >= 0)
                r = add_option(command, "StrictHostKeyChecking", ssh->strict ? "ask" : "no");
        if (r >= 0 && ssh->known_hosts)
                r = add_option(command, "UserKnownHostsFile", ssh->known_hosts);
        if (r >= 0 && tunnel_folder)
                r = add_jump(tunnel_folder, command);
        if (r >= 0)
                r = string_list_add(command, "-p");
        if (r >= 0)
                r = string_list_add(command, port);
        return r;
}

static int add_host(const FleetSsh *ssh, const char *host, StringList *command) {
        return string_list_take(command, strchr(host, '@') ? strdup(host)
                                                           : str_printf("%s@%s", ssh->user ?: USER_DEFAULT, host));
}

static int no_memory(FleetGroup *group) {
        return fleet_fail(group, "out of memory");
}

/* Runs a command to its end. Its exit status, or 255. */
static int run_command(FleetGroup *group, const StringList *command) {
        pid_t child = fork();
        int status;

        if (child == 0) {
                (void)execvp(command->items[0], command->items);
                fleet_complain(group, "cannot run %s: %s. Is the OpenSSH client installed?", command->items[0],
                               strerror(errno));
                _exit(255);
        }
        while (child < 0 || waitpid(child, &status, 0) < 0)
                if (child < 0 || errno != EINTR)
                        return 255;
        return WIFEXITED(status) ? WEXITSTATUS(status) : 255;
}

/* ---- --tunnel: ssh leads a socket of ours to the API over there ---- */

/* The socket's folder is ours alone. ssh goes to the background once the socket is there; -O exit ends it. */
static int tunnel_command(FleetGroup *group, StringList *command) {
        _cleanup_free_ char *host = NULL, *port = NULL, *forward = NULL, *control = NULL;
        int r = split_host(group->ssh.tunnel, &host, &port);

        if (r >= 0) {
                control = str_printf("%s/control", group->tunnel_folder);
                forward = group->client.endpoint.scheme == URL_UNIX
                                  ? str_printf("%s/api:%s", group->tunnel_folder, group->client.endpoint.host)
                                  : str_printf("%s/api:%s:%u", group->tunnel_folder, group->client.endpoint.host,
                                               group->client.endpoint.port);
                r = control && forward ? begin_command(&group->ssh, port, NULL, command) : -ENOMEM;
        }
        for (size_t i = 0; r >= 0 && i < 3; i++)
                r = string_list_add(command, (const char *const[]){"-f", "-N", "-M"}[i]);
        if (r >= 0)
                r = add_option(command, "ExitOnForwardFailure", "yes") ?: add_option(command, "ServerAliveInterval", ALIVE_SEC);
        if (r >= 0)
                r = string_list_add(command, "-S");
        if (r >= 0)
                r = string_list_add(command, control);
        if (r >= 0)
                r = string_list_add(command, "-L");
        if (r >= 0)
                r = string_list_add(command, forward);
        return r < 0 ? r : add_host(&group->ssh, host, command);
}

/* ssh has left our process group, so Ctrl-C does not end it. The closer waits for a pipe that stays open until this process ends. */
static void start_closer(FleetGroup *group) {
        int ends[2], null;
        pid_t child;
        char byte;

        if (pipe2(ends, O_CLOEXEC) < 0)
                return;
        child = fork();
        (void)close(ends[child == 0]);
        if (child != 0) {
                group->tunnel_closer = max_of(child, 0);
                return;
        }
        (void)setsid();
        null = open("/dev/null", O_RDWR | O_CLOEXEC);
        for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
                (void)dup2(null, fd);
        if (read(ends[0], &byte, 1) == 0)
                fleet_tunnel_close(group);
        _exit(0);
}

int fleet_tunnel_open(FleetGroup *group) {
        _cleanup_string_list_ StringList command = {0};
        const char *temporary = getenv("TMPDIR");
        _cleanup_free_ char *text = NULL;
        Error error = ERROR_NONE;

        warn_of_bad_timeout(group);
        if (!group->ssh.tunnel || !*group->ssh.tunnel)
                return 0;
        group->tunnel_folder = str_printf("%s/fleetctl-XXXXXX", temporary && *temporary ? temporary : "/tmp");
        if (!group->tunnel_folder)
                return no_memory(group);
        if (!mkdtemp(group->tunnel_folder)) {
                fleet_complain(group, "cannot create the directory %s for the tunnel: %s", group->tunnel_folder,
                               strerror(errno));
                free(group->tunnel_folder);
                group->tunnel_folder = NULL;
                return CLI_FAILED;
        }
        start_closer(group);
        if (tunnel_command(group, &command) < 0)
                return no_memory(group);
        if (run_command(group, &command) != 0)
                return fleet_fail(group, "cannot open the tunnel through %s; see the output of ssh "
                                         "above", group->ssh.tunnel);
        text = str_printf("unix://%s/api", group->tunnel_folder);
        if (!text || url_parse(text, 0, &group->client.endpoint, &error) < 0)
                return fleet_fail(group, "%s", text ? error.text : "out of memory");
        return 0;
}

int fleet_tunnel_login(const FleetGroup *group, StringList *command) {
        static const char *const options[][2] = {{"ControlMaster", "auto"}, {"ControlPersist", "yes"}, {"BatchMode", "yes"},
                                                 {"RequestTTY", "no"}, {"ServerAliveInterval", ALIVE_SEC}};
        _cleanup_free_ char *host = NULL, *port = NULL;

        if (split_host(group->ssh.tunnel, &host, &port) < 0 || begin_command(&group->ssh, port, NULL, command) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < ARRAY_SIZE(options); i++)
                if (add_option(command, options[i][0], options[i][1]) < 0)
                        return -ENOMEM;
        if (string_list_add(command, "-S") < 0 || string_list_take(command, str_printf("%s/control", group->tunnel_folder)) < 0)
                return -ENOMEM;
        return add_host(&group->ssh, host, command);
}

void fleet_tunnel_close(FleetGroup *group) {
        _cleanup_free_ char *control = NULL, *api = NULL;

        if (!group->tunnel_folder)
                return;
        if (group->tunnel_closer > 0 && kill(group->tunnel_closer, SIGKILL) == 0)
                (void)waitpid(group->tunnel_closer, NULL, 0);
        control = str_printf("%s/control", group->tunnel_folder);
        api = str_printf("%s/api", group->tunnel_folder);
        if (control && access(control, F_OK) == 0) {
                char *const words[] = {(char[]){"ssh"}, (char[]){"-q"}, (char[]){"-O"},     (char[]){"exit"},
                                       (char[]){"-S"},  control,        (char[]){"tunnel"}, NULL};
                StringList command = {.items = (char **)(uintptr_t)words, .length = ARRAY_SIZE(words) - 1};

                (void)run_command(group, &command); /* what cannot be ended has ended */
        }
        if (control)
                (void)unlink(control);
        if (api)
                (void)unlink(api);
        (void)rmdir(group->tunnel_folder);
        free(group->tunnel_folder);
        group->tunnel_folder = NULL;
}

/* ---- ssh ---- */

/* The addresses of machines whose ID begins so, or which are called so. */
static size_t find_machines(json_t *machines, const char *prefix, const char **ret_address) {
        json_t *machine;
        size_t count = 0, i;

        json_array_foreach (machines, i, machine)
                if (fleet_machine_is(machine, prefix)) {
                        *ret_address = json_text(machine, "primaryIP");
                        count++;
                }
        return count;
}

static int complain_machines(FleetGroup *group, const char *prefix, size_t count) {
        if (count == 0 && group->old)
                fleet_complain(group, "Unable to proceed: machine does not exist");
        else if (count == 0)
                fleet_complain(group, "no machine that runs has the name or ID %s; see \"faering machine list\"", prefix);
        else
                fleet_complain(group, "%s%zu machines have IDs that begin with %s: give more of it",
                               group->old ? "Unable to proceed: " : "", count, prefix);
        return CLI_FAILED;
}

/* Where the unit runs. 0, or the exit code; *ret_address "" when it is nowhere. `of_unit`: it must exist. */
static int find_unit(FleetGroup *group, json_t *machines, const char *argument, bool of_unit, const char **ret_address) {
        _cleanup_free_ char *name = NULL;
        Error error = ERROR_NONE;
        json_t *unit = NULL;
        int code;

        *ret_address = "";
        if (unit_name_mangle(argument, &name, &error) < 0)
                return fleet_refuse(group, "%s", error.text);
        code = fleet_get_unit(group, name, &unit);
        if (code == 0 && !unit && of_unit) {
                fleet_complain_either(group, "Unable to proceed: unit does not exist", "there is no such unit; see \"faering fleet ls\"");
                code = CLI_FAILED;
        }
        if (code == 0 && unit && *json_text(unit, "machineID"))
                (void)find_machines(machines, json_text(unit, "machineID"), ret_address);
        json_decref(unit);
        return code;
}

static int find_either(FleetGroup *group, json_t *machines, const char *argument, const char **ret_address) {
        const char *of_machine = "", *of_unit = "";
        size_t count = find_machines(machines, argument, &of_machine);
        int code = find_unit(group, machines, argument, false, &of_unit);

        if (code != 0)
                return code;
        if (count > 1)
                return complain_machines(group, argument, count);
        if (count == 1 && *of_unit)
                return fleet_fail(group,
                                  "%s%s is a machine and a unit: say which with --machine or --unit",
                                  group->old ? "Unable to proceed: " : "", argument);
        *ret_address = count == 1 ? of_machine : of_unit;
        if (**ret_address)
                return 0;
        fleet_complain_either(group, "Unable to proceed: could not find matching unit or machine",
                              "no machine and no unit that runs has this name; see \"faering machine list\" and \"faering fleet ls\"");
        return CLI_FAILED;
}

typedef struct SshArguments {
        char *machine, *unit;
        uint64_t port;
        bool forward_agent;
} SshArguments;

static int find_address(FleetGroup *group, json_t *machines, const SshArguments *ssh, StringList *arguments,
                        size_t *ret_used, const char **ret_address) {
        size_t count;
        int code;

        *ret_used = 0;
        if (ssh->machine && ssh->unit) {
                fleet_complain_either(group, "Both machine and unit flags provided, please specify only one.",
                                      "give either --machine or --unit");
                return CLI_FAILED;
        }
        if (ssh->machine) {
                count = find_machines(machines, ssh->machine, ret_address);
                return count == 1 ? 0 : complain_machines(group, ssh->machine, count);
        }
        if (ssh->unit) {
                code = find_unit(group, machines, ssh->unit, true, ret_address);
                if (code == 0 && !**ret_address) {
                        fleet_complain_either(group, "Unable to proceed: requested unit %s does not appear to be running",
                                              "unit %s is on no machine", ssh->unit);
                        code = CLI_FAILED;
                }
                return code;
        }
        *ret_used = 1;
        return find_either(group, machines, arguments->items[0], ret_address);
}

static int ssh_command(FleetGroup *group, const SshArguments *ssh, const char *address, StringList *words, size_t first,
                       StringList *command) {
        _cleanup_free_ char *port = str_printf("%u", (unsigned)min_of(ssh->port, (uint64_t)UINT16_MAX));
        int r = port ? begin_command(&group->ssh, port, group->tunnel_folder, command) : -ENOMEM;

        if (r >= 0 && ssh->forward_agent)
                r = string_list_add(command, "-A");
        if (r >= 0)
                r = add_host(&group->ssh, address, command);
        if (r >= 0 && first < words->length && str_equals(words->items[first], "--"))
                first++;
        for (size_t i = first; r >= 0 && i < words->length; i++)
                r = string_list_add(command, words->items[i]);
        return r;
}

/* The remote command's exit status is ours. */
int fleet_verb_ssh(void *userdata, VerbCall *call) {
        FleetGroup *group = userdata;
        _cleanup_string_list_ StringList command = {0};
        SshArguments ssh = {.port = 22};
        const Option options[] = {
                {"machine", 'm', OPTION_STRING, "ID", NULL, "connect to the machine with this ID, or the start of "
                                                            "it", &ssh.machine, NULL},
                {"unit", 'u', OPTION_STRING, "UNIT", NULL, "connect to the machine that runs this "
                                                           "unit", &ssh.unit, NULL},
                {"forward-agent", 'A', OPTION_SWITCH, NULL, NULL, "forward the SSH agent to the machine",
                 &ssh.forward_agent, NULL},
                {"A", 0, OPTION_SWITCH, NULL, NULL, NULL, &ssh.forward_agent, NULL},
                {"ssh-port", 0, OPTION_U64, "PORT", NULL, "port of the SSH server (default: 22)", &ssh.port, NULL},
                {0},
        };
        const char *address = "";
        json_t *machines = NULL;
        size_t used = 0;
        int code;

        if (!verb_read_options(call, options))
                return call->exit_code;
        code = fleet_list(group, "machines", "machines", &machines);
        if (code == 0)
                code = fleet_add_details(group, machines);
        if (code == 0 && !ssh.machine && !ssh.unit && !verb_check_arguments(call))
                code = call->exit_code;
        if (code == 0)
                code = find_address(group, machines, &ssh, &call->arguments, &used, &address);
        if (code == 0)
                code = ssh_command(group, &ssh, address, &call->arguments, used, &command) < 0 ? no_memory(group)
                                                                                         : run_command(group, &command);
        json_decref(machines);
        free(ssh.machine);
        free(ssh.unit);
        return code;
}

/* ---- fd-forward: what an old fleetctl runs at the other end of its tunnel ---- */

static int dial(const char *path) {
        struct sockaddr_un address = {.sun_family = AF_UNIX};
        size_t length = strlen(path);
        int fd;

        if (length >= sizeof(address.sun_path))
                return -ENAMETOOLONG;
        memcpy(address.sun_path, path, length);
        fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
        if (fd < 0)
                return -errno;
        if (connect(fd, (const struct sockaddr *)&address, sizeof(address)) < 0) {
                int r = -errno;

                (void)close(fd);
                return r;
        }
        return fd;
}

/* One piece. 0 at the end of the input, which is passed on. */
static int copy_piece(int from, int to) {
        char bytes[16384];
        ssize_t got = read(from, bytes, sizeof(bytes));

        if (got < 0 && (errno == EINTR || errno == EAGAIN))
                return 1;
        for (ssize_t at = 0; at < got;) {
                ssize_t put = write(to, bytes + at, (size_t)(got - at));

                if (put < 0 && errno != EINTR)
                        return 0;
                at += put > 0 ? put : 0;
        }
        if (got <= 0)
                (void)shutdown(to, SHUT_WR);
        return got > 0;
}

int fleet_verb_fd_forward(void *userdata, VerbCall *call) {
        FleetGroup *group = userdata;
        struct pollfd fds[] = {{.fd = STDIN_FILENO, .events = POLLIN}, {.fd = -1, .events = POLLIN}};
        const char *path = call->argv[1];

        /* It has no options, so a path may begin with a dash. */
        if (string_list_add_all(&call->arguments, &(StringList){.items = call->argv + 1, .length = (size_t)call->argc - 1}) < 0)
                return no_memory(group);
        if (!verb_check_arguments(call))
                return call->exit_code;
        fds[1].fd = dial(path);
        if (fds[1].fd < 0) {
                fleet_complain_either(group, "Failed dialing remote address: dial unix %s: %s", "cannot connect to %s: %s", path,
                                      strerror(-fds[1].fd));
                return CLI_FAILED;
        }
        while (poll(fds, ARRAY_SIZE(fds), -1) >= 0 || errno == EINTR) {
                if (fds[1].revents && !copy_piece(fds[1].fd, STDOUT_FILENO))
                        break;
                if (fds[0].revents && !copy_piece(STDIN_FILENO, fds[1].fd))
                        fds[0].fd = -1;
        }
        (void)close(fds[1].fd);
        return CLI_OK;
}

int fleet_verb_verify(void *userdata, VerbCall *call) {
        FleetGroup *group = userdata;

        (void)call;
        return fleet_refuse(group, "verify has no effect: signed units were removed in fleet 1.0");
}
