# Decides what setup does, once check.awk has found nothing against it. Beside that file's lines it prints:
#     say TEXT                       a line of the plan
#     step STEP MACHINE ARGUMENT…    what steps.sh then does, in this order
#     changes yes                    some step changes a machine, so the user is asked
#     voter MACHINE, here MACHINE    through which machine the user can deploy, and which one this computer is

BEGIN {
    OLDEST_VERSION = "0.4.0~" # the first that takes its token on standard input
    BUILD_MEGABYTES = 2000
}

function step(words) { steps[++step_count] = words }
function announce(text) { step("say 0 " text); changes = 1 }
function plan(m, text) { action[m] = listed(action[m], text) }

# ---- versions, by Debian's rules ----

function rank(c) { return c == "~" ? -1 : c == "" || c ~ /[0-9]/ ? 0 : index("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz+-.", c) }

function compare_versions(a, b,    difference) {
    while (a != "" || b != "") {
        if (a ~ /^[^0-9]/ || b ~ /^[^0-9]/) {
            difference = rank(substr(a, 1, 1)) - rank(substr(b, 1, 1))
            a = substr(a, 2)
            b = substr(b, 2)
        } else {
            difference = leading_number(a) - leading_number(b)
            sub(/^[0-9]+/, "", a)
            sub(/^[0-9]+/, "", b)
        }
        if (difference)
            return difference
    }
    return 0
}

function leading_number(text) { sub(/[^0-9].*/, "", text); return text + 0 }

# git shortens a commit to as many digits as each clone needs.
function is_same_commit(a, b) { return a != "" && b != "" && (index(a, b) == 1 || index(b, a) == 1) }

function word(text, n,    words) { split(text, words, " "); return words[n] "" }

# ---- packages ----

# Sets offer[m], the version that the machine is to have, and is_current[m].
function find_offer(m,    first) {
    if (fact[0, "folder"] != "") {
        for (first = 1; kind(first) != kind(m) || has[first, "own-programs"]; first++)
            continue
        if (!has[first, "inspect"])
            return first == m ? ask("inspect", m, kind(m)) : 0
        if (fact[first, "offer"] == "")
            return problem(fact[0, "folder"] " has no file faering_*_" fact[m, "architecture"] ".deb for " name(m) ", " \
                "neither by itself nor in a folder " fact[m, "system"] ".")
        offer[m] = word(fact[first, "offer"], 1)
        offered_digest[m] = word(fact[first, "offer"], 2)
        is_current[m] = (fact[m, "digest"] "") == offered_digest[m]
    } else if (fact[0, "version"] != "") {
        offer[m] = fact[0, "version"]
        is_current[m] = fact[m, "digest"] != "" && offer[m] == fact[m, "version"] &&
            (fact[0, "commit"] == "unknown" || is_same_commit(fact[0, "commit"], fact[m, "commit"]))
    } else {
        offer[m] = fact[fact[m, "digest"] == "" ? voter : m, "version"]
        is_current[m] = fact[m, "digest"] != ""
    }
}

function decide_installation(m) {
    if (has[m, "own-programs"]) {
        offer[m] = fact[m, "version"]
        own_programs = listed(own_programs, name(m))
    } else {
        find_offer(m)
        installs[m] = !is_current[m] || has[m, "broken-package"]
    }
    if (offer[m] == "")
        return
    if (fact[m, "digest"] != "" && compare_versions(offer[m], fact[m, "version"]) < 0)
        problem(name(m) " has Faering " fact[m, "version"] ", and the packages would be " offer[m] ". Take newer ones. To go back, see docs/maintain.md.")
    else if (!is_member(m) && compare_versions(offer[m], OLDEST_VERSION) < 0)
        problem(name(m) " would have Faering " offer[m] ", which setup cannot add to a cluster. It needs 0.4.0 or later.")
}

# Whether the packages that `giver` keeps are those that are wanted.
function keeps_packages(giver,    kept) {
    kept = fact[giver, "kept"]
    if (fact[0, "version"] != "")
        return word(kept, 1) == fact[0, "version"] && is_same_commit(word(kept, 3), fact[0, "commit"]) && (fact[0, "commit"] != "unknown" || is_current[giver])
    return kept != "" && word(kept, 1) == fact[voter, "version"] && word(kept, 2) == (fact[giver, "digest"] "")
}

# Root on a worker must not gain the other machines, so its packages go only to itself.
function may_give(giver, m) { return kind(giver) == kind(m) && !has[giver, "own-programs"] && (giver == m || !is_worker(giver)) }

function find_giver(m,    giver) {
    if (is_built[m] || keeps_packages(m))
        return m
    for (giver = 1; giver <= count; giver++)
        if (may_give(giver, m) && (is_built[giver] || keeps_packages(giver)))
            return giver
    return 0
}

# In this order: room, trust, a full size, no services yet, and memory. Clouds give machines of one size slightly different amounts of that.
function fitness(m,    has_room) {
    has_room = fact[m, "disk"] + 0 >= BUILD_MEGABYTES
    return has_room * 8e6 + !is_worker(m) * 4e6 + !is_small(m) * 2e6 + !is_member(m) * 1e6 + int(fact[m, "memory"] / 512)
}

function plan_build(m,    other, builder) {
    builder = m
    for (other = count; other >= 1; other--)
        if (may_give(other, m) && fitness(other) >= fitness(builder))
            builder = other
    if (fact[builder, "disk"] + 0 < BUILD_MEGABYTES)
        problem(name(builder) " has " fact[builder, "disk"] " MB free, and a build needs " BUILD_MEGABYTES " MB. Make room, or give --packages.")
    is_built[builder] = 1
    action[builder] = "build" (action[builder] == "" ? "" : ", " action[builder])
    note(name(builder) " builds the packages for " kind(m) " from this clone, which takes some minutes. It gets a compiler for that.")
    announce("Building the packages for " kind(m) " on " name(builder) ".")
    step("build " builder)
    builds++
    return builder
}

function plan_delivery(m,    giver) {
    giver = fact[0, "folder"] != "" ? 0 : find_giver(m)
    if (fact[0, "folder"] == "" && !giver && fact[0, "version"] == "")
        return problem("No named machine has packages for " name(m) " (" kind(m) "). Give --packages DIR, or run setup in a clone of Faering.")
    if (fact[0, "folder"] == "" && !giver)
        giver = plan_build(m)
    announce("Bringing the packages to " name(m) ".")
    if (giver != m)
        step(giver ? "copy " m " " giver : "upload " m " " kind(m) " " offered_digest[m])
    step("prepare " m)
}

# ---- upgrades and reboots ----

function has_rebooted(m) { return fact[m, "boot-before"] != "" && fact[m, "boot-before"] != fact[m, "boot"] }
function state(m) { return fact[m, "state"] ~ /^(cordoned|draining)$/ ? fact[m, "state"] : "up" }

# The notes of a round are removed at its end, one machine after the other. So a machine without one is done if another has rebooted.
function decide_round(    m, is_ending) {
    for (m = 1; m <= count; m++) {
        is_resumed += has[m, "turn"]
        is_ending += has_rebooted(m)
    }
    for (m = 1; m <= count; m++) {
        reboots[m] = is_member(m) && fact[0, "reboot"] != "" && !has_rebooted(m) && (has[m, "turn"] || !is_ending)
        upgrades[m] = is_member(m) && installs[m]
        has_turn[m] = reboots[m] || upgrades[m] || has[m, "turn"]
        turns += has_turn[m]
        upgrade_count += upgrades[m]
        repairs[m] = upgrades[m] && (has[m, "broken-package"] || is_silent[voter, name(m)])
        repair_count += repairs[m]
        if (reboots[m] && is_same_machine(0, m))
            problem("Setup runs on " name(m) ", and would end with its reboot. Run it on another computer, or do not name that machine.")
        if (fact[0, "reboot"] != "" && !reboots[m])
            note(name(m) " is not rebooted, because " (is_member(m) ? "the earlier run has done that." : "it is new."))
    }
    if (is_resumed)
        note("An earlier round of upgrades or reboots has not finished. This run goes on with it.")
}

function check_health(    m, i, joins) {
    for (m = 1; m <= count; m++)
        joins += !is_member(m)
    for (i = 1; i <= trouble_count[voter] && !founder; i++)
        if (!is_resumed && ((trouble_kind[voter, i] == "no-majority" && turns + joins) || (trouble_kind[voter, i] == "no-margin" && turns && !repair_count)))
            problem(trouble[voter, i] " \"faering status\" on " name(voter) " says what to do.")
        else if (turns && trouble_kind[voter, i] != "mixed-versions")
            note("The cluster has this problem already: " trouble[voter, i])
}

function plan_uncordon(m) {
    if (state(m) != "draining")
        step("uncordon " (is_worker(m) ? voter : m) " " name(m) " " state(m))
}

function plan_upgrade(m) {
    announce("Upgrading " name(m) ".")
    step("install " m)
}

function plan_turn(m) {
    step("check " m)
    if (upgrades[m] && !repairs[m]) {
        plan_upgrade(m)
        step("settle " m)
    }
    if (reboots[m]) {
        plan(m, "reboot")
        announce("Rebooting " name(m) ".")
        if (state(m) != "draining")
            step("drain " (is_worker(m) ? voter : m) " " name(m))
        step("reboot " m)
        plan_uncordon(m)
        step("settle " m)
    }
    announce(name(m) " and its services are back.")
}

# A store that is down cannot be saved. The run that began the round has done that.
function plan_backup() {
    if (!upgrade_count || (is_resumed && is_silent[voter, name(voter)]))
        return
    note(name(voter) " first saves a backup in /var/backups/faering. The machines are then upgraded one after the other, and their services keep running.")
    announce("Saving a backup on " name(voter) ".")
    step("backup " voter)
}

# A machine whose installation or store is broken comes first and waits for nothing, since the others wait for it.
# Then those that an earlier run has finished, or was busy with, must be back.
function plan_round(    m) {
    for (m = 1; m <= count; m++)
        if (has_turn[m])
            step("begin " m (fact[0, "accept"] == "" ? " keep" : " replace") (reboots[m] ? " reboot " : " stay ") state(m))
    plan_backup()
    for (m = 1; m <= count; m++)
        if (repairs[m])
            plan_upgrade(m)
    for (m = 1; m <= count; m++)
        if (fact[m, "boot-before"] != "")
            plan_uncordon(m)
    for (m = 1; m <= count; m++)
        if (repairs[m] || (has_turn[m] && !upgrades[m] && !reboots[m])) {
            announce("Looking whether " name(m) " and its services are back.")
            step("settle " m)
        }
    for (m = 1; m <= count; m++)
        if ((upgrades[m] && !repairs[m]) || reboots[m])
            plan_turn(m)
    for (m = 1; m <= count; m++)
        if (has_turn[m])
            step("end " m)
}

# ---- new machines ----

# Nothing is founded before each machine has opened the repository, and the user has seen which backup it is.
function plan_repository(    m) {
    for (m = 1; m <= count; m++)
        if (!is_member(m) && !is_small(m) && !has[m, "restic"] && has[m, "apt-get"]) {
            plan(m, "install restic")
            announce("Installing restic on " name(m) ".")
            step("restic " m)
        }
    for (m = 1; m <= count; m++)
        if (!is_member(m) && !is_small(m) && m != founder) {
            announce("Opening the repository on " name(m) ".")
            step("reach " m)
        }
    if (!founder)
        return note("The cluster is restored already, and keeps its state.")
    note("Setup shows the backup before it restores the cluster. Services without data then start, and the others wait for one more command.")
    announce("Reading the backup on " name(founder) ".")
    step("examine " founder)
    plan(founder, "restore the cluster")
    announce("Restoring the cluster on " name(founder) ".")
    step("restore " founder " --address " address[founder])
}

function plan_arrivals(    m) {
    for (m = 1; m <= count; m++)
        if (installs[m] && !is_member(m)) {
            announce("Installing Faering on " name(m) ".")
            step("install " m)
        }
    if (restores()) {
        plan_repository()
    } else if (founder) {
        plan(founder, "create the cluster")
        announce("Creating the cluster on " name(founder) ".")
        step("create " founder " " address[founder])
    }
    for (m = 1; m <= count; m++)
        if (!is_member(m) && m != founder && !only_installs()) {
            plan(m, is_small(m) ? "join to vote only" : "join")
            announce("Adding " name(m) ".")
            step("join " m " " voter " --address " address[m] (is_small(m) ? " --vote-only" : ""))
        }
}

# ---- the plan in words ----

function note_machines(    m, dynamic) {
    for (m = 1; m <= count; m++) {
        if (is_member(m))
            continue
        if (is_small(m))
            note(name(m) " only votes, and runs no services. Like every member it holds the CA's key and all secrets, so root there controls the cluster.")
        if (has[m, "docker"])
            note(name(m) " has Docker, which keeps its containers and the command docker. Faering's own engine runs beside it.")
        if (fact[m, "firewall"] != "" && count > 1)
            note(name(m) " runs " fact[m, "firewall"] ". Let the other machines reach its UDP port 2372, too, which setup tries at its end.")
        if (has[m, "only-ipv6"] && !is_small(m))
            note(name(m) " has only IPv6. Containers have only IPv4, so its services and builds reach nothing outside the cluster. " \
                "Give it an IPv4 address if they download packages or send mail; see docs/install.md.")
        if (is_dynamic[m, address[m]])
            dynamic = listed(dynamic, name(m))
    }
    if (dynamic != "")
        note("These machines get their addresses by DHCP, and must always get the same: " dynamic ".")
    if (own_programs != "")
        note("Faering was not installed from a package on " own_programs ". Setup leaves the programs there as they are.")
    if (builds && has[0, "changes"])
        note("This clone has changes that are not committed. They are not built.")
}

function note_cluster(    m, i, row, members, is_named, others, rebooted) {
    for (m = 1; m <= count; m++) {
        is_named[name(m)] = 1
        members += !is_worker(m)
        rebooted += reboots[m]
    }
    for (i = 1; i <= roster_size[voter]; i++)
        if (split(roster[voter, i], row, " ") && !(row[1] in is_named)) {
            others = listed(others, row[1])
            members += row[3] != "worker"
        }
    if (rebooted)
        note("The machines reboot one after the other. " \
            "A service with data is off while its machine reboots" (members < 3 ? ", and so is the store with its only voter." : ", unless it has a mirror."))
    if (others != "" && turns)
        note("These machines of the cluster are not named, and stay as they are: " others ".")
    if (founder && !restores())
        note("This makes a new cluster. To add machines to one that you have, name one of its machines, too.")
    if (members == 2 && changes && !turns && !only_installs())
        note("Two machines do not survive the loss of the one that votes. A small third one changes that: add it with --vote-only.")
}

function show_version(m) {
    if (fact[m, "version"] == "")
        return "-"
    return fact[m, "version"] (fact[m, "commit"] == "unknown" ? "" : "+" fact[m, "commit"])
}

function print_table(    m, c, cell, width, line, heads) {
    for (c = split("MACHINE LOGIN ADDRESS SYSTEM FAERING STEPS", heads, " "); c > 0; c--)
        cell[0, c] = heads[c]
    for (m = 1; m <= count; m++) {
        cell[m, 1] = name(m)
        cell[m, 2] = login(m)
        cell[m, 3] = only_installs() ? "-" : address[m]
        cell[m, 4] = kind(m)
        cell[m, 5] = show_version(m)
        cell[m, 6] = action[m] == "" ? "none" : action[m]
    }
    for (m = 0; m <= count; m++)
        for (c = 1; c <= 5; c++)
            width[c] = length(cell[m, c]) > width[c] ? length(cell[m, c]) : width[c]
    for (m = 0; m <= count; m++) {
        line = ""
        for (c = 1; c <= 5; c++)
            line = line sprintf("%-" width[c] "s  ", cell[m, c])
        print "say " line cell[m, 6]
    }
}

function print_plan(    i) {
    print_table()
    if (note_count || changes)
        print "say "
    for (i = 1; i <= note_count; i++)
        print "say " notes[i]
    if (changes)
        print "changes yes"
    else
        print "say Nothing is left to do."
    for (i = 1; i <= step_count; i++)
        print "step " steps[i]
    print "voter " voter
}

function describe_installation(m) {
    if (fact[m, "digest"] == "" || has[m, "broken-package"])
        return "install " offer[m]
    return offer[m] == fact[m, "version"] ? "upgrade to another build of " offer[m] : "upgrade to " offer[m]
}

END {
    if (!check_all())
        exit
    for (m = 1; m <= count; m++)
        decide_installation(m)
    if (problems || questions)
        exit
    decide_round()
    check_health()
    for (m = 1; m <= count; m++)
        if (installs[m]) {
            plan(m, describe_installation(m))
            plan_delivery(m)
        }
    plan_round()
    plan_arrivals()
    note_machines()
    note_cluster()
    for (m = 1; m <= count; m++) {
        names = names " " name(m)
        if (is_same_machine(0, m))
            print "here " m
    }
    if (voter)
        step((restores() ? "list " : "show ") voter (turns || fact[0, "accept"] != "" ? " warn" : " stop") names)
    if (!problems)
        print_plan()
}
