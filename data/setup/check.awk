# Reads the facts of setup, and finds what speaks against going on. plan.awk calls check_all(), and decides the rest.
#
# A line of input is "MACHINE KEY VALUE…", where machine 0 is this computer with its options. The lines of output are:
#     ask STEP MACHINE ARGUMENT…    more facts are needed; facts.sh fetches them, and runs this again
#     problem TEXT                  nothing may be changed
# Both files are POSIX awk. They run no program and read no clock. What a machine says is checked before it goes into a step.

BEGIN {
    CLUSTER_PORTS = "tcp/2374 tcp/2378 tcp/2379 tcp/2380 tcp/4001 tcp/49154 udp/2372"
    CLOCK_NOTE_SECONDS = 5
    CLOCK_PROBLEM_SECONDS = 300
    INSTALL_MEGABYTES = 500
    NAME_LENGTH = 57
}

{
    m = $1 + 0
    count = m > count ? m : count
    value = $0
    sub(/^[^ ]+ [^ ]+ ?/, "", value)
    gsub(/[\001-\037\177]/, " ", value)
    fact[m, $2] = value
}
$2 == "has" || $2 == "asked" { has[m, $3] = 1 }
$2 == "clock" { offset[m] = $3 - $4 }
$2 == "candidate" { candidate[m] = candidate[m] == "" ? $3 : candidate[m]; is_candidate[m, $3] = 1 }
$2 == "interface" { interfaces[m] = listed(interfaces[m], $4 " on " $3); sub("/.*", "", $4); is_dynamic[m, $4] = $5 == "dynamic" }
$2 == "listens" { listener[m, $3] = $4 == "" ? "another program" : $4 }
$2 == "closed" && !((m, $3) in closed) { unreachable[m] = unreachable[m] " " $3 }
$2 == "closed" { closed[m, $3] = closed[m, $3] " " $4 }
$2 == "listed" {
    roster[m, ++roster_size[m]] = value
    roster_address[m, tolower($3)] = $4
    is_silent[m, $3] = $6 != "answers"
    is_listed_as_worker[$3] += $5 == "worker"
    has[m, "majority"] += $5 == "leader"
}
$2 == "problem" { trouble[m, ++trouble_count[m]] = substr(value, length($3) + 2); trouble_kind[m, trouble_count[m]] = $3 }

function listed(list, item) { return list == "" ? item : list ", " item }
function problem(text) { if (!(text in said)) print "problem " text; said[text] = 1; problems++ }
function note(text) { notes[++note_count] = text }
function ask(step, m, arguments) { print "ask " step " " m " " arguments; questions++ }
function name(m) { return fact[m, "name"] }
function login(m) { return fact[m, "login"] }
function kind(m) { return fact[m, "system"] " " fact[m, "architecture"] }
function is_worker(m) { return has[m, "certificate"] && (!has[m, "authority"] || is_listed_as_worker[name(m)]) }
function is_member(m) { return has[m, "certificate"] && fact[m, "unfinished"] == "" }
function is_small(m) { return has[m, "certificate"] ? has[m, "vote-only"] : fact[m, "wish"] == "vote-only" }
function is_same_machine(a, b) { return fact[a, "boot"] == fact[b, "boot"] && fact[a, "id"] == fact[b, "id"] }
function only_installs() { return fact[0, "install-only"] != "" }
function restores() { return has[0, "restore"] }
function founding_verb() { return restores() ? "restore" : "init" }
function is_address(text) { return text ~ /^[0-9a-fA-F.:]+$/ }

# ---- each machine by itself ----

function check_system(m,    parts) {
    if (kind(m) !~ /^[a-z0-9][a-z0-9._-]* [a-z0-9_]+$/)
        return problem(login(m) " does not say which system it runs.")
    if (!has[m, "systemd"])
        problem(login(m) " does not run systemd, which Faering needs.")
    if (!has[m, "ip"] || !has[m, "ss"])
        problem(login(m) " lacks the commands ip and ss. Install the package iproute2 there.")
    if (has[m, "user-namespace"] && !is_small(m) && !is_member(m))
        problem(login(m) " is an unprivileged container, such as Proxmox makes by default, and Faering's container engine cannot run in one. " \
            "Use a virtual machine instead (\"Create VM\" in Proxmox), or a physical one.")
    if (has[m, "own-programs"])
        return
    split(fact[m, "system"], parts, "-")
    if (!has[m, "apt-get"])
        problem(login(m) " runs " fact[m, "system"] ", and Faering's packages are for Debian 12 and 13. Install it there from source; see docs/packages.md.")
    else if (fact[m, "architecture"] != "amd64" && fact[m, "architecture"] != "arm64")
        problem(login(m) " has a system for " fact[m, "architecture"] ", and Faering runs on amd64 and arm64. A Raspberry Pi needs the 64-bit system.")
    else if (parts[1] == "debian" && parts[2] ~ /^[0-9]+$/ && parts[2] + 0 < 12)
        problem(login(m) " runs Debian " parts[2] ", and Faering needs Debian 12 or later.")
    else if (fact[m, "system"] == "ubuntu-22.04" && !is_member(m))
        note(name(m) " runs Ubuntu 22.04, whose own HAProxy and meson are too old, so the installation will fail unless you have newer ones. " \
            "See docs/packages.md.")
    else if (parts[1] != "debian" && !is_member(m))
        note(name(m) " runs " fact[m, "system"] ". Faering is tested only on Debian 12 and 13.")
}

function check_name(m) {
    if (name(m) !~ /^[A-Za-z0-9]([A-Za-z0-9-]*[A-Za-z0-9])?$/ || length(name(m)) > NAME_LENGTH || tolower(name(m)) == "localhost")
        problem(login(m) " is called \"" name(m) "\", but a name has up to " NAME_LENGTH " letters, digits and inner hyphens, and is not localhost. " \
            "Run \"hostnamectl hostname NAME\" there.")
    if (fact[m, "id"] !~ /^[0-9a-f]+$/)
        problem(login(m) " has no ID in /etc/machine-id. Run \"systemd-machine-id-setup\" there.")
}

function check_membership(m,    verb) {
    verb = fact[m, "unfinished"]
    if (verb == "init" && restores())
        problem(login(m) " has begun to create a new cluster, and --restore is for machines without one. " \
            "Run \"faering cluster leave --force\" there.")
    else if (verb != "" && verb != founding_verb() && verb != "join")
        problem("\"faering " (verb == "restore" ? "" : "cluster ") verb "\" has not finished on " login(m) ". Run it again there" \
            (verb == "restore" ? ", or repeat setup with --restore." : "."))
    else if (has[m, "certificate"] && fact[m, "cluster"] == "")
        problem(login(m) " belongs to a cluster, but \"faering cluster status\" does not work there. Is Faering still installed?")
    else if (!has[m, "certificate"] && has[m, "assembly"])
        problem(login(m) " is creating or joining the cluster of its cloud-config. \"journalctl -u faering-assemble\" there says what it waits for.")
    else if (!has[m, "certificate"] && verb == "" && has[m, "store-data"])
        problem(login(m) " has a store's data in /var/lib/faering/store, which \"faering cluster\" did not make. " \
            "If nobody needs it, stop that store and move the folder away.")
    if (only_installs() && (has[m, "certificate"] || fact[m, "unfinished"] != ""))
        problem(login(m) " belongs to a cluster or has begun to, and --install-only is for new machines. Leave out the machine or the option.")
    if (fact[m, "wish"] == "vote-only" && has[m, "certificate"] && !has[m, "vote-only"])
        problem(login(m) " has joined as a machine that runs services, and --vote-only is for new ones. Name it without the option.")
}

function check_ports(m,    ports, i, taken) {
    if (has[m, "certificate"] || fact[m, "unfinished"] != "")
        return
    for (i = split(CLUSTER_PORTS, ports, " "); i > 0; i--)
        if ((m, ports[i]) in listener)
            problem("On " login(m) ", " listener[m, ports[i]] " has the port " substr(ports[i], 5) ", which the cluster needs. " \
                "Stop it, or move it to another port.")
    taken = (m, "tcp/80") in listener ? "tcp/80" : "tcp/443"
    if ((m, taken) in listener && !is_small(m))
        note("On " name(m) ", " listener[m, taken] " has the port " substr(taken, 5) ". That machine cannot serve published names until the port is free.")
    if (fact[m, "disk"] + 0 < INSTALL_MEGABYTES)
        problem(login(m) " has " fact[m, "disk"] " MB free in /var/lib, and needs at least " INSTALL_MEGABYTES " MB.")
}

# ---- the machines together ----

function check_pair(a, b) {
    if (is_same_machine(a, b))
        return problem(login(a) " and " login(b) " are the same machine. Name it once.")
    if (fact[a, "id"] == fact[b, "id"])
        problem(login(a) " and " login(b) " have the same /etc/machine-id, so one is a copy. " \
            "On the new one, run: rm -f /var/lib/dbus/machine-id; systemd-id128 new >/etc/machine-id; reboot")
    if (tolower(name(a)) == tolower(name(b)))
        problem(login(a) " and " login(b) " are both called " name(b) ". Run \"hostnamectl hostname NAME\" on the new one.")
    if (fact[a, "cluster"] != "" && fact[b, "cluster"] != "" && fact[a, "cluster"] != fact[b, "cluster"])
        problem(login(a) " belongs to the cluster \"" fact[a, "cluster"] "\", and " login(b) " to \"" fact[b, "cluster"] "\". " \
            "Name the machines of one cluster.")
}

function check_clocks(    m, early, late, spread, text) {
    early = late = 1
    for (m = 2; m <= count; m++) {
        early = offset[m] < offset[early] ? m : early
        late = offset[m] > offset[late] ? m : late
    }
    spread = offset[late] - offset[early]
    text = "The clock of " name(late) " is " spread " seconds ahead of that of " name(early) ". " \
        "Certificates and schedules need the right time: \"timedatectl set-ntp true\" keeps it."
    if (spread > CLOCK_PROBLEM_SECONDS)
        problem(text)
    else if (spread > CLOCK_NOTE_SECONDS)
        note(text)
}

# Sets `voter`, through which the cluster is changed. Sets `founder` only if no machine shows any sign of another cluster.
function find_cluster(    m, sign) {
    for (m = count; m >= 1; m--) {
        if (is_member(m) && !is_worker(m) && (!voter || has[m, "majority"] * 2 + !is_small(m) >= has[voter, "majority"] * 2 + !is_small(voter)))
            voter = m
        if (fact[m, "unfinished"] == "join" || is_member(m))
            sign = m
    }
    for (m = 1; m <= count && voter && restores() && has[voter, "majority"] && !has[voter, "origin"]; m++)
        if (is_member(m))
            problem(login(m) " belongs to the cluster \"" fact[m, "cluster"] "\", and --restore is for machines without one. " \
                "If nobody needs that cluster, run \"faering cluster leave --force --yes\" there.")
    if (voter)
        return
    if (sign)
        return problem(login(sign) (is_member(sign) ? " is a worker of" : " has begun to join") " a cluster. Name one of that cluster's voters, too.")
    for (m = count; m >= 1; m--)
        founder = is_small(m) ? founder : m
    for (m = 1; m <= count; m++)
        if (fact[m, "unfinished"] == founding_verb() && (has[m, "certificate"] || !has[founder, "certificate"]))
            founder = m
    if (!founder)
        problem("A machine that only votes runs no services. Name at least one without --vote-only.")
    voter = founder
}

# A machine may have been removed, or belong to the cluster that another was restored from.
function check_roster(m,    other, known) {
    for (other = 1; other <= count; other++)
        if (is_member(m) && has[other, "majority"] && roster_address[other, tolower(name(m))] != roster_address[m, tolower(name(m))])
            return problem("The cluster of " name(other) " does not list " login(m) " as it lists itself. \"faering cluster status\" on both says more.")
    known = roster_address[voter, tolower(name(m))]
    if (!has[m, "certificate"] && fact[m, "unfinished"] == "" && known != "")
        problem("The cluster has another machine called " name(m) ", at " known ". " \
            "If " login(m) " replaces it, first run \"faering machine remove " name(m) "\" on " name(voter) ". Otherwise rename it.")
}

# ---- addresses ----

# Without --network, a new machine joins by the address from which it reaches the cluster.
function choose_address(m,    network) {
    network = fact[0, "network"]
    if (is_member(m) || roster_address[m, tolower(name(m))] != "")
        address[m] = roster_address[m, tolower(name(m))]
    else if (network != "" || founder)
        address[m] = candidate[m]
    else if (!has[m, "route"])
        return ask("route", m, roster_address[voter, tolower(name(voter))])
    else
        address[m] = fact[m, "route"]
    if (has[m, "certificate"] && network != "" && !is_candidate[m, address[m]])
        problem(name(m) " is in the cluster as " address[m] ", which is not in " network ". " \
            "Leave --network out, or move the machine with \"faering cluster readdress\".")
    else if (!is_address(address[m]) && network != "")
        problem(login(m) " has no address in " network ". It has: " interfaces[m] ".")
    else if (!is_address(address[m]))
        problem(login(m) " has no route to the others. Choose their network with --network. It has: " interfaces[m] ".")
}

function check_addresses(    a, b) {
    for (a = 1; a <= count; a++)
        for (b = a + 1; b <= count; b++)
            if (address[a] == address[b])
                problem(name(a) " and " name(b) " both have the address " address[a] ". " \
                    "Choose a network that they share with --network; behind NAT they need a VPN.")
            else if ((address[a] ~ /:/) != (address[b] ~ /:/))
                problem(name(a) " has " address[a] " and " name(b) " has " address[b] ", but a cluster needs one version of IP. " \
                    "Choose their network with --network.")
}

# The addresses that `m` must reach and has never had to: all members if it is new, and otherwise the new machines.
function targets_of(m,    other, i, row, all, seen) {
    seen[address[m]] = 1
    for (other = 1; other <= count; other++)
        if (other != m && !is_worker(other) && !(is_member(m) && is_member(other))) {
            all = all " " address[other]
            seen[address[other]] = 1
        }
    for (i = 1; i <= roster_size[voter] && !is_member(m); i++)
        if (split(roster[voter, i], row, " ") && row[3] != "worker" && row[4] == "answers" && is_address(row[2]) && !(row[2] in seen))
            all = all " " row[2]
    return all
}

function check_reach(m,    targets, i, n, other, who, advice) {
    if (!has[m, "knock"] && targets_of(m) != "")
        return ask("knock", m, targets_of(m))
    n = split(unreachable[m], targets, " ")
    for (i = 1; i <= n; i++) {
        who = targets[i]
        advice = ""
        for (other = 1; other <= count; other++)
            if (address[other] == targets[i]) {
                who = name(other) " at " targets[i]
                advice = fact[other, "firewall"] == "" ? "" : " " name(other) " runs " fact[other, "firewall"] "."
            }
        problem(name(m) " cannot reach " who " on these TCP ports:" sorted_ports(closed[m, targets[i]]) "." advice)
        is_walled = 1
    }
}

function sorted_ports(list,    ports, i, n, all) {
    n = split(CLUSTER_PORTS, ports, " ")
    for (i = 1; i <= n; i++)
        if (index(list " ", " " substr(ports[i], 5) " "))
            all = listed(all, substr(ports[i], 5))
    return " " all
}

# Each stage relies on those before it. Returns whether a plan can be made.
function check_all(    m, other) {
    for (m = 1; m <= count; m++)
        if (fact[m, "refusal"] != "")
            problem(login(m) " " fact[m, "refusal"])
        else if (!has[m, "answered"])
            problem(login(m) " has stopped answering during its check.")
    if (problems)
        return 0
    for (m = 1; m <= count; m++) {
        check_system(m)
        check_name(m)
        check_membership(m)
        check_ports(m)
        for (other = 1; other < m; other++)
            check_pair(other, m)
    }
    check_clocks()
    if (only_installs())
        return !problems
    if (!problems)
        find_cluster()
    for (m = 1; m <= count && voter; m++) {
        check_roster(m)
        choose_address(m)
    }
    if (!problems && !questions)
        check_addresses()
    if (problems || questions)
        return 0
    for (m = 1; m <= count; m++)
        check_reach(m)
    if (is_walled)
        problem("Between the machines, open these ports and UDP port 2372; see docs/firewall.md. " \
            "Or choose another network with --network; behind NAT they need a VPN.")
    return !problems && !questions
}
