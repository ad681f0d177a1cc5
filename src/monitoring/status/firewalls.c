/* The report on closed ports: those at which visitors reach the entrance, and those at which it reaches the services. */
#include "base/json.h"
#include "base/shell-word.h"
#include "base/text.h"
#include "monitoring/status/judge.h"
#include "monitoring/status/report.h"

#define IPV6_WORD "ipv6" /* among the network's "closedPorts" */

enum { HTTP_PORT = 80, HTTPS_PORT = 443, UFW_PORTS_MAX = 15 };

/* What a firewall is to let in. */
typedef struct Opening {
        const char *address; /* of the machine, at which they arrive */
        const json_t *ports;
        const json_t *senders; /* NULL: everybody */
        bool ipv4, ipv6;
} Opening;

static const json_t *answer_of(const Judge *judge, const char *id) {
        return json_object_get(json_object_get(judge->facts, "ports"), id);
}

static const json_t *side_of(const Judge *judge, const char *id, size_t at) {
        return json_array_get(json_object_get(answer_of(judge, id), "sides"), at);
}

static const json_t *ufw_of(const Judge *judge, const char *id) {
        return json_find(json_object_get(answer_of(judge, id), "firewalls"), "tool", "ufw");
}

static const char *closed_on_purpose(const Judge *judge) {
        return json_text(json_object_get(judge->facts, "network"), "closedPorts");
}

static bool is_meant(const Judge *judge, const char *word) {
        return slice_find_word(slice_from(closed_on_purpose(judge)), ',', slice_from(word)) >= 0;
}

static bool has_port(const json_t *ports, json_int_t port) {
        for (size_t i = 0; i < json_array_size(ports); i++)
                if (json_integer_value(json_array_get(ports, i)) == port)
                        return true;
        return false;
}

/* A new array of those that are not closed on purpose. */
static json_t *select_wanted(const Judge *judge, const json_t *ports) {
        json_t *wanted = json_array(), *port;
        size_t i;

        json_array_foreach (ports, i, port) {
                char word[U64_DIGITS + 1];

                (void)snprintf(word, sizeof(word), "%lld", json_integer_value(port));
                if (!is_meant(judge, word))
                        (void)json_array_append(wanted, port);
        }
        return wanted;
}

/* ---- words ---- */

static void write_ports(const json_t *ports, const char *separator, Buffer *to) {
        for (size_t i = 0; i < json_array_size(ports); i++)
                (void)buffer_printf(to, "%s%lld", i > 0 ? separator : "", json_integer_value(json_array_get(ports, i)));
}

/* "port 80", or "ports 80, 443". */
static void name_ports(const json_t *ports, Buffer *to) {
        (void)buffer_append_string(to, json_array_size(ports) > 1 ? "ports " : "port ");
        write_ports(ports, ", ", to);
}

static void begin_command(Buffer *commands) {
        (void)buffer_append_string(commands, buffer_length(commands) > 0 ? " && " : "");
}

static void write_ufw(const json_t *ports, const char *sender, Buffer *to) {
        for (size_t i = 0; i < json_array_size(ports); i++) {
                const json_int_t port = json_integer_value(json_array_get(ports, i));

                if (sender) {
                        begin_command(to);
                        (void)buffer_printf(to, "ufw allow proto tcp from %s to any port %lld", sender, port);
                        continue;
                }
                if (i % UFW_PORTS_MAX == 0) {
                        begin_command(to);
                        (void)buffer_append_string(to, "ufw allow ");
                }
                (void)buffer_printf(to, "%lld%s", port,
                                    i + 1 == json_array_size(ports) || (i + 1) % UFW_PORTS_MAX == 0 ? "/tcp" : ",");
        }
}

static void write_firewalld(const char *zone, const json_t *ports, const char *sender, Buffer *to) {
        begin_command(to);
        (void)buffer_append_string(to, "firewall-cmd --permanent");
        if (*zone)
                (void)buffer_printf(to, " --zone=%s", shell_word(zone).text);
        for (size_t i = 0; i < json_array_size(ports); i++) {
                const json_int_t port = json_integer_value(json_array_get(ports, i));

                if (sender)
                        (void)buffer_printf(to,
                                            " --add-rich-rule='rule family=%s source address=%s port port=%lld "
                                            "protocol=tcp accept'",
                                            strchr(sender, ':') ? "ipv6" : "ipv4", sender, port);
                else
                        (void)buffer_printf(to, " --add-port=%lld/tcp", port);
        }
}

static void write_iptables(const char *program, const json_t *ports, const char *sender, Buffer *to) {
        for (size_t i = 0; i < json_array_size(ports); i++) {
                begin_command(to);
                (void)buffer_printf(to, "%s -I INPUT%s%s -p tcp --dport %lld -j ACCEPT", program, sender ? " -s " : "",
                                    sender ?: "", json_integer_value(json_array_get(ports, i)));
        }
}

static void begin_nft(const json_t *firewall, Buffer *to) {
        begin_command(to);
        (void)buffer_printf(to, "nft insert rule %s %s %s", shell_word(json_text(firewall, "family")).text,
                            shell_word(json_text(firewall, "table")).text,
                            shell_word(json_text(firewall, "chain")).text);
}

static void write_nft(const json_t *firewall, const json_t *ports, const char *sender, Buffer *to) {
        begin_nft(firewall, to);
        if (sender)
                (void)buffer_printf(to, " %s saddr %s", strchr(sender, ':') ? "ip6" : "ip", sender);
        (void)buffer_append_string(to, " tcp dport '{ ");
        write_ports(ports, ", ", to);
        (void)buffer_append_string(to, " }' accept");
}

static void write_commands(const json_t *firewall, const Opening *opening, Buffer *to) {
        const char *tool = json_text(firewall, "tool");
        const char *zone = json_text(json_object_get(firewall, "zones"), opening->address);

        for (size_t i = 0; i < max_of(json_array_size(opening->senders), (size_t)1); i++) {
                const ShellWord word = shell_word(json_item(opening->senders, i));
                const char *sender = opening->senders ? word.text : NULL;

                if (str_equals(tool, "ufw"))
                        write_ufw(opening->ports, sender, to);
                else if (str_equals(tool, "firewalld"))
                        write_firewalld(zone, opening->ports, sender, to);
                else if (str_equals(tool, "nft"))
                        write_nft(firewall, opening->ports, sender, to);
                else if (str_equals(tool, "iptables") || str_equals(tool, "ip6tables"))
                        write_iptables(tool, opening->ports, sender, to);
        }
        if (str_equals(tool, "firewalld"))
                (void)buffer_append_string(to, " && firewall-cmd --reload");
}

/* Returns where a rule must be saved, or NULL if the tool does that. */
static const char *saving_of(const json_t *firewall) {
        const char *tool = json_text(firewall, "tool");

        if (str_equals(tool, "nft"))
                return "add the rule to /etc/nftables.conf";
        return str_ends_with(tool, "tables") ? "save the rules, as \"netfilter-persistent save\" does" : NULL;
}

static void advise_commands(const Judge *judge, const char *id, const char *commands, const char *saving, Buffer *to) {
        (void)buffer_printf(to, "Run \"%s\" on %s", commands, machine_names_label(&judge->names, id).text);
        if (saving)
                (void)buffer_printf(to, ", and %s for the next boot", saving);
        (void)buffer_append_string(to, ".");
}

/* False: the machine has no firewall that is known to close ports, and nothing is written. */
static bool advise_opening(const Judge *judge, const char *id, const Opening *opening, Buffer *to) {
        _cleanup_buffer_ Buffer commands = BUFFER_INIT;
        const char *saving = NULL;
        const json_t *firewall;
        size_t i;

        json_array_foreach (json_object_get(answer_of(judge, id), "firewalls"), i, firewall) {
                const char *family = json_text(firewall, "family");

                if ((str_equals(family, "ip") && !opening->ipv4) || (str_equals(family, "ip6") && !opening->ipv6))
                        continue;
                write_commands(firewall, opening, &commands);
                saving = saving_of(firewall) ?: saving;
        }
        if (buffer_length(&commands) == 0)
                return false;
        advise_commands(judge, id, text_of(&commands), saving, to);
        if (json_flag(ufw_of(judge, id), "denies")) /* a rule at the top would also admit banned addresses */
                (void)buffer_append_string(
                        to, " If \"ufw status numbered\" has an earlier rule that denies the port, delete that.");
        return true;
}

static void advise_silence(const Judge *judge, const char *words, Buffer *to) {
        (void)buffer_printf(to, " If it is meant to be so, run \"faering cluster network --closed-ports %s%s%s\".",
                            closed_on_purpose(judge), *closed_on_purpose(judge) ? "," : "", words);
}

static void advise_on_proxies(const Judge *judge, Buffer *to) {
        const json_t *settings = json_object_get(json_object_get(judge->facts, "entrance"), "settings");

        if (json_array_size(json_object_get(settings, "proxies")) > 0)
                (void)buffer_append_string(to, " That admits everybody. If only your proxies may connect, admit their "
                                               "ranges instead, which \"faering entrance show\" lists.");
}

static const char *harm_of(const json_t *ports) {
        if (has_port(ports, HTTPS_PORT))
                return "so published names do not answer there";
        if (has_port(ports, HTTP_PORT))
                return "so http:// is not redirected there, and a CA cannot check a name";
        return "so what is published there does not answer";
}

/* ---- from visitors to the entrance ---- */

static void judge_own_firewall(Judge *judge, const char *id) {
        const json_t *first = side_of(judge, id, 0), *second = side_of(judge, id, 1);
        json_auto_t *closed = select_wanted(judge, json_object_get(first, "closed"));
        json_auto_t *closed6 = select_wanted(judge, json_object_get(second, "closed"));
        const bool wants_second = json_array_size(closed6) > 0 && !is_meant(judge, IPV6_WORD);
        const bool is_ipv6 = strchr(json_text(first, "address"), ':');
        const bool is_problem = json_array_size(closed) > 0;
        const Opening opening = {.address = json_text(is_problem ? first : second, "address"),
                                 .ports = is_problem ? closed : closed6,
                                 .ipv4 = is_problem && !is_ipv6,
                                 .ipv6 = is_ipv6 || wants_second};
        _cleanup_buffer_ Buffer named = BUFFER_INIT, words = BUFFER_INIT, next = BUFFER_INIT;

        if (!is_problem && !wants_second)
                return;
        name_ports(opening.ports, &named);
        write_ports(opening.ports, ",", &words);
        if (!advise_opening(judge, id, &opening, &next))
                (void)buffer_printf(&next, "Open the TCP %s there.", text_of(&named));
        advise_on_proxies(judge, &next);
        advise_silence(judge, is_problem ? text_of(&words) : IPV6_WORD, &next);
        /* Many servers have an IPv6 address that no name leads to, and browsers fall back to IPv4. */
        if (!is_problem)
                judge_add_note(judge, "The firewall of %s keeps visitors over IPv6 from the %s. %s",
                               machine_names_label(&judge->names, id).text, text_of(&named), text_of(&next));
        else
                judge_add_problem(judge, PROBLEM_FIREWALL, id,
                                  str_printf("The firewall of %s keeps visitors from the %s, %s.", id, text_of(&named),
                                             harm_of(closed)),
                                  buffer_steal_string(&next, NULL));
}

static const json_t *find_row(const json_t *rows, const char *address, json_int_t port) {
        const json_t *row;
        size_t i;

        json_array_foreach (rows, i, row)
                if (str_equals(json_text(row, "address"), address) && json_int(row, "port") == port)
                        return row;
        return NULL;
}

static bool has_result(const json_t *row, const char *result) {
        return str_equals(json_text(row, "result"), result);
}

typedef enum Testimony { TESTIMONY_NONE, TESTIMONY_CLOSED, TESTIMONY_OPEN } Testimony;

/* A witness counts if it reaches the machine at all: at fleet's port, or else over the Internet. */
static Testimony hear_witness(const Judge *judge, const char *witness, const json_t *machine, json_int_t port) {
        const json_t *knocks = json_object_get(answer_of(judge, witness), "knocks");
        const json_t *side = side_of(judge, json_text(machine, "id"), 0);
        const char *address = json_text(side, "address");
        const json_t *first = json_find(knocks, "address", address), *row = find_row(knocks, address, port);
        const bool listens =
                str_equals(json_text(machine, "state"), "serving") &&
                !has_port(json_object_get(side, "unused"), port) &&
                (port == HTTP_PORT || port == HTTPS_PORT || has_port(json_object_get(machine, "ports"), port));

        if (!row || has_result(row, "untried") || str_equals(json_text(side_of(judge, witness, 0), "address"), address))
                return TESTIMONY_NONE;
        if (has_result(row, "open") || (has_result(row, "refused") && !listens))
                return TESTIMONY_OPEN;
        if (has_result(row, "refused") && json_flag(ufw_of(judge, json_text(machine, "id")), "limits"))
                return TESTIMONY_NONE; /* "ufw limit" rejects a witness that has knocked six times within 30 s */
        if (json_flag(first, "control"))
                return has_result(first, "open") ? TESTIMONY_CLOSED : TESTIMONY_NONE;
        return !*witness || json_flag(side_of(judge, witness, 0), "public") ? TESTIMONY_CLOSED : TESTIMONY_NONE;
}

/* Returns a witness that finds the port closed, or NULL. A provider's firewall often admits the other machines, so the
 * computer of a context is believed against them. */
static const char *find_accuser(const Judge *judge, const json_t *machine, json_int_t port) {
        const Testimony outsider = hear_witness(judge, "", machine, port);
        const char *witness, *accuser = NULL;
        const json_t *answer;

        if (outsider != TESTIMONY_NONE)
                return outsider == TESTIMONY_CLOSED ? "this computer" : NULL;
        json_object_foreach (json_object_get(judge->facts, "ports"), witness, answer) {
                const Testimony testimony = hear_witness(judge, witness, machine, port);

                if (testimony == TESTIMONY_OPEN)
                        return NULL;
                if (testimony == TESTIMONY_CLOSED && !accuser)
                        accuser = witness;
        }
        return accuser;
}

static void judge_outer_firewall(Judge *judge, const json_t *machine) {
        const char *id = json_text(machine, "id"), *accuser = NULL;
        const json_t *side = side_of(judge, id, 0);
        json_auto_t *wanted = select_wanted(judge, json_object_get(side, "passing")), *closed = json_array();
        _cleanup_buffer_ Buffer named = BUFFER_INIT, words = BUFFER_INIT, next = BUFFER_INIT;
        json_t *port;
        size_t i;

        json_array_foreach (wanted, i, port) {
                const char *found = find_accuser(judge, machine, json_integer_value(port));

                if (!found)
                        continue;
                accuser = found;
                judge->lacks_memory |= json_array_append(closed, port) < 0;
        }
        if (!accuser)
                return;
        name_ports(closed, &named);
        write_ports(closed, ",", &words);
        (void)buffer_printf(&next, "Open the TCP %s in the firewall of your provider%s.", text_of(&named),
                            *json_text(answer_of(judge, id), "untried") ? ", and in that of the machine" : "");
        advise_silence(judge, text_of(&words), &next);
        judge_add_problem(judge, PROBLEM_FIREWALL, id,
                          str_printf("A firewall in front of %s closes the %s, %s: %s gets no connection to %s.", id,
                                     text_of(&named), harm_of(closed), accuser, json_text(side, "address")),
                          buffer_steal_string(&next, NULL));
}

/* ---- from the entrance to the services ---- */

static bool is_up(const json_t *machine) {
        return str_equals(json_text(machine, "state"), "serving") ||
               str_equals(json_text(machine, "state"), "starting");
}

static bool has_tunnel_problem(const Judge *judge) {
        const json_t *problem;
        size_t i;

        json_array_foreach (judge->problems, i, problem)
                if (problem_is(problem, PROBLEM_TUNNEL) || problem_is(problem, PROBLEM_NETWORK))
                        return true;
        return false;
}

static const json_t *barring_of(const Judge *judge, const char *id) {
        return json_object_get(answer_of(judge, id), "barring");
}

static void write_way_out(const json_t *firewall, const char *range, Buffer *to) {
        const char *tool = json_text(firewall, "tool");

        if (str_equals(tool, "nft")) {
                begin_nft(firewall, to);
                (void)buffer_printf(to, " ip daddr %s accept", range);
                return;
        }
        begin_command(to);
        (void)buffer_printf(to, str_equals(tool, "ufw") ? "ufw allow out to %s" : "iptables -I OUTPUT -d %s -j ACCEPT",
                            range);
}

/* The entrance's connections to containers pass the machine's rules for outgoing traffic. */
static void judge_way_out(Judge *judge, const char *id) {
        const ShellWord range = shell_word(json_text(json_object_get(judge->facts, "network"), "range"));
        _cleanup_buffer_ Buffer commands = BUFFER_INIT, next = BUFFER_INIT;
        const char *saving = NULL;
        const json_t *firewall;
        size_t i;

        json_array_foreach (barring_of(judge, id), i, firewall) {
                write_way_out(firewall, range.text, &commands);
                saving = saving_of(firewall) ?: saving;
        }
        if (buffer_length(&commands) == 0)
                return;
        advise_commands(judge, id, text_of(&commands), saving, &next);
        judge_add_problem(judge, PROBLEM_FIREWALL, id,
                          str_printf("The firewall of %s stops outgoing connections to the services, so published "
                                     "names do not answer there.",
                                     id),
                          buffer_steal_string(&next, NULL));
}

/* `backend` answers on its own machine `home`. One that does not is a problem of its unit. */
static void judge_backend(Judge *judge, const json_t *machines, const char *home, const json_t *backend) {
        const char *address = json_text(backend, "address");
        const json_int_t port = json_int(backend, "port");
        json_auto_t *senders = json_array(), *ports = json_pack("[I]", port);
        const Opening opening = {address, ports, senders, .ipv4 = !strchr(address, ':'), .ipv6 = strchr(address, ':')};
        _cleanup_buffer_ Buffer cut_off = BUFFER_INIT, next = BUFFER_INIT;
        const json_t *machine;
        size_t i;

        json_array_foreach (machines, i, machine) {
                const json_t *rows = json_object_get(answer_of(judge, json_text(machine, "id")), "backends");
                const json_t *row = find_row(rows, address, port);

                if (!is_up(machine) || (!has_result(row, "silent") && !has_result(row, "refused")))
                        continue;
                if (json_flag(backend, "container") && json_array_size(barring_of(judge, json_text(machine, "id"))) > 0)
                        continue;
                text_list(&cut_off, json_text(machine, "id"));
                judge->lacks_memory |= json_array_append(senders, json_object_get(machine, "address")) < 0;
        }
        if (buffer_length(&cut_off) == 0)
                return;
        if (json_flag(backend, "container"))
                (void)buffer_append_string(&next, "Let their firewalls pass connections into the cluster network.");
        else if (advise_opening(judge, home, &opening, &next))
                (void)buffer_append_string(&next, " A provider's firewall must pass that port, too.");
        else
                (void)buffer_printf(
                        &next, "Open the TCP port %lld between the machines, in the firewall of your provider.", port);
        judge_add_problem(judge, PROBLEM_FIREWALL, home,
                          str_printf("%s fails at the entrance of %s, since a firewall closes the way to the port %lld "
                                     "of %s on %s.",
                                     json_text(backend, "host"), text_of(&cut_off), port, json_text(backend, "unit"),
                                     home),
                          buffer_steal_string(&next, NULL));
}

void judge_firewalls(Judge *judge) {
        const json_t *machines = json_object_get(json_object_get(judge->facts, "entrance"), "machines");
        const bool is_tunnel_reported = has_tunnel_problem(judge);
        const json_t *machine, *answer, *backend;
        const char *id;
        size_t i;

        json_array_foreach (machines, i, machine) {
                if (!is_up(machine))
                        continue;
                id = json_text(machine, "id");
                judge_own_firewall(judge, id);
                judge_outer_firewall(judge, machine);
                judge_way_out(judge, id);
        }
        json_object_foreach (json_object_get(judge->facts, "ports"), id, answer)
                json_array_foreach (json_object_get(answer, "backends"), i, backend)
                        if (json_flag(backend, "own") && has_result(backend, "open") &&
                            !(json_flag(backend, "container") && is_tunnel_reported))
                                judge_backend(judge, machines, id, backend);
}

void judge_untried_firewalls(Judge *judge) {
        const json_t *machine;
        size_t i;

        json_array_foreach (json_object_get(json_object_get(judge->facts, "entrance"), "machines"), i, machine) {
                const char *why = json_text(answer_of(judge, json_text(machine, "id")), "untried");

                if (is_up(machine) && *why)
                        judge_add_note(judge, "The firewall of %s cannot be tried: %s.", json_text(machine, "name"),
                                       why);
        }
}

bool report_finds_closed_port(const json_t *facts) {
        json_auto_t *problems = json_array(), *notes = json_array();
        Judge judge = {.facts = facts, .problems = problems, .notes = notes};

        judge_firewalls(&judge);
        return json_array_size(problems) > 0 || json_array_size(notes) > 0;
}
