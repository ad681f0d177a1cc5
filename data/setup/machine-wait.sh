#!/bin/sh
# The steps of a round of upgrades or reboots, which wait until a machine and its services are back, and the last look at the cluster.

DAEMONS="faering-store faering-containers faering-fleet"

# "faering status" counts these as running: a database may recover for minutes before its health check first passes.
count_unchecked() {
    curl --silent --max-time 10 --unix-socket /run/faering/fleet.sock http://localhost/faering/v1/instances | grep -o '"health":"pending"' | wc -l
}

# Prints "problem KIND SUBJECT<tab>TEXT" for each problem, and "pending COUNT" for the units that are not at work yet.
problems() {
    faering status --output json 2>/dev/null | awk -v pending="$(count_unchecked)" '
        function value() { sub(/^[^:]*: "?/, ""); sub(/"?,?$/, ""); gsub(/\\"/, "\""); return $0 }
        /^  "/ { section = $1 }
        section == "\"problems\":" && /^      "(kind|subject|text)":/ { key = $1; found[key] = value() }
        section == "\"problems\":" && /^    }/ { print "problem", found["\"kind\":"], found["\"subject\":"] "\t" found["\"text\":"] }
        section == "\"units\":" && $1 ~ /^"(starting|waiting|held)":/ { pending += value() }
        section == "\"ok\":" { is_report = 1 }
        END { print "pending", pending + 0; exit !is_report }' && return
    # Version 0.2.0 has no such report.
    faering cluster status >/dev/null 2>&1 || printf 'problem no-majority \t%s\n' '"faering cluster status" reports a problem.'
}

state_of() {
    faering machine list --no-legend 2>/dev/null | awk -v name="$1" '$1 == name { print $4 }'
}

# What has changed for the worse since the round began. The next machine must never be touched while the majority needs it.
new_problems() {
    problems | awk -F '\t' '
        NR == FNR { old[$1] = 1; if (sub(/^pending /, "")) pending = $0; next }
        sub(/^pending /, "") { if ($0 + 0 > pending + 0) print "Some units are still starting."; next }
        $1 ~ /^problem no-(majority|margin) / || (!($1 in old) && $1 !~ /^problem mixed-versions /) { print $2 }' "$TURN/problems" -
    for daemon in $DAEMONS; do
        case $1$(readlink "/proc/$(systemctl show --property=MainPID --value "$daemon")/exe") in
            back*'(deleted)') echo "$daemon still runs the earlier program." ;;
        esac
    done
}

# Usage: wait_until_silent SECONDS LOOKS COMMAND… The command must print nothing, LOOKS times in a row.
wait_until_silent() {
    began=$(date +%s) limit=$1 looks=$2 calm=0 shown=
    shift 2
    while :; do
        reasons=$("$@")
        if [ -z "$reasons" ]; then calm=$((calm + 1)); else calm=0; fi
        [ "$calm" -lt "$looks" ] || return 0
        waited=$(($(date +%s) - began))
        [ "$calm" -gt 0 ] || [ "$waited" -lt "$limit" ] || fail "$(echo "$reasons" | sed 's/^/! /')"
        if [ "$calm" = 0 ] && [ "$waited" -ge 15 ] && [ "$(echo "$reasons" | tr -d 0-9)" != "$shown" ]; then
            shown=$(echo "$reasons" | tr -d 0-9) # so that a number which counts up is no news
            echo "$reasons" | sed 's/^/  waiting: /; 3q'
        fi
        sleep 1
    done
}

# Notes how things stand before the round. Usage: step_begin keep|replace reboot|stay STATE
step_begin() {
    mkdir -p "$TURN.next"
    if [ ! -d "$TURN" ]; then
        problems >"$TURN.next/problems"
        echo "$3" >"$TURN.next/state"
        mv "$TURN.next" "$TURN"
    elif [ "$1" = replace ]; then
        problems >"$TURN.next/problems"
        mv "$TURN.next/problems" "$TURN"
    fi
    rm -rf "$TURN.next"
    [ "$2" = stay ] || [ -s "$TURN/boot" ] || cat /proc/sys/kernel/random/boot_id >"$TURN/boot"
    sync --file-system "$TURN"
}

step_end() {
    rm -rf "$TURN"
}

step_check() {
    wait_until_silent "$1" 1 new_problems before
}

# A service that crashes soon after its start looks well for a moment, hence several looks.
step_settle() {
    wait_until_silent "$1" 4 new_problems back
}

step_drain() {
    said=$(faering machine drain --for-reboot "$1" 2>&1) || fail "$said"
    echo "$said" | sed 's/^/  /'
}

step_reboot() {
    systemctl reboot
}

step_boot() {
    fact boot "$(cat /proc/sys/kernel/random/boot_id)"
}

restore_state() {
    said=$(faering machine uncordon "$1" 2>&1 && { [ "$2" != cordoned ] || faering machine cordon "$1" 2>&1; }) || echo "$said"
}

# Usage: step_uncordon SECONDS MACHINE STATE. A machine that its owner had cordoned is cordoned again.
step_uncordon() {
    wait_until_silent "$1" 1 restore_state "$2" "$3"
}

# The store makes voters of new members by itself, once they have its data.
missing_machines() {
    faering machine list --no-legend 2>/dev/null | awk -v names="$*" '
        { is_up[$1] = $4 !~ /^(down|unknown|no-store|no-fleet)$/; down += !is_up[$1]; members += $3 != "worker"; voters += $3 == "voter" || $3 == "leader" }
        END {
            for (count = split(names, name, " "); count > 0; count--)
                if (!is_up[name[count]])
                    print name[count] " is not up. \"faering status\" there says why."
            if (!down && voters < (members >= 5 ? 5 : members >= 3 ? 3 : 1))
                print "The new members do not vote yet."
        }'
}

# Version 0.4.0 cannot try it.
try_tunnel() {
    [ "$(faering machine list --no-legend | wc -l)" -gt 1 ] || return 0
    if ! faering cluster network --help | grep -q -e --try; then
        echo "This version of Faering cannot try the tunnel. Open UDP port 2372 between the machines."
        return
    fi
    echo "Trying the tunnel between the machines."
    faering cluster network --try || [ "$1" = warn ] || fail "The cluster runs, but its network does not work. --accept-problems goes on without it."
}

# Usage: await_cluster SECONDS warn|stop MACHINE… An upgrade or a reboot does not fail for a tunnel that nothing may use.
await_cluster() {
    wait_until_silent "$1" 1 missing_machines "$(shift 2 && echo "$@")"
    try_tunnel "$2"
    echo
}

step_show() {
    await_cluster "$@"
    faering status | sed '/^Units/,$d'
}

# The status of a restored cluster is full of problems, which the next command mends.
step_list() {
    await_cluster "$@"
    faering machine list
}
