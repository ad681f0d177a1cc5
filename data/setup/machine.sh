#!/bin/sh
# The steps of setup that run on a machine, as root. ssh.sh sends this file with each step, and adds the line that calls one.
# Steps that look print lines "fact KEY VALUE" for plan.awk, and change nothing. Every other step can be repeated.
set -eu
export PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
export FAERING_CONTEXT=default LC_ALL=C DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1
umask 022
cd /

CACHE=/var/cache/faering/setup
TURN=$CACHE/turn # exists from the beginning of a round of upgrades or reboots to its end
LOCK=/run/faering-setup.lock
BACKUPS=/var/backups/faering
APT_SECONDS=600
PORTS="2374 2378 2379 2380 49154"
DAEMONS="faering-store faering-containers faering-fleet"

fail() {
    printf '%s\n' "$@" >&2
    exit 1
}

fact() {
    key=$1
    shift
    [ -z "$*" ] || printf 'fact %s %s\n' "$key" "$*"
}

has() {
    command -v "$1" >/dev/null
}

setting() {
    sed -n "s/^$2=//p" "/etc/faering/$1" 2>/dev/null | tail -n 1
}

is_installed() {
    case $(dpkg-query --show --showformat='${db:Status-Status}' "$1" 2>/dev/null) in
        '' | not-installed | config-files) return 1 ;;
    esac
}

# A step whose connection is lost goes on to its end. The next run waits for it here.
lock() {
    exec 9>>"$LOCK"
    flock --nonblock 9 && return
    echo "An earlier run is still at work on $(uname -n). Waiting for it." >&2
    flock 9
}

# The command writes to a file, so that a lost connection does not end it. Its last lines are shown if it fails.
quietly() {
    mkdir -p "$CACHE"
    "$@" >"$CACHE/log" 2>&1 </dev/null && return
    tail -n 20 "$CACHE/log" >&2
    return 1
}

# ---- looking ----

# Builds of one version differ in this.
digest() {
    sha256sum | cut -c 1-16
}

installed_digest() {
    dpkg-query --control-show faering md5sums 2>/dev/null | digest
}

describe_packages() {
    printf '%s %s' "$(dpkg-deb --field "$1/faering.deb" Version)" "$(dpkg-deb --info "$1/faering.deb" md5sums | digest)"
}

source_towards() {
    ip route get "$1" 2>/dev/null | sed -n 's/.* src \([^ ]*\).*/\1/p'
}

# $1 is a range, the name of an interface, or empty. Nothing is sent to the addresses that find the default route.
own_addresses() {
    case $1 in
        '') source_towards 192.0.2.1 && source_towards 2001:db8::1 && return ;;
        */*) set -- to "$1" ;;
        *) set -- dev "$1" ;;
    esac
    ip -o address show "$@" scope global 2>/dev/null | awk '!/ temporary / { sub("/.*", "", $4); print $4 }'
}

probe_system() {
    # shellcheck source=/dev/null
    fact system "$(. /etc/os-release && echo "${ID:-linux}-${VERSION_ID:-${VERSION_CODENAME:-unknown}}")"
    fact architecture "$(dpkg --print-architecture 2>/dev/null || uname -m)"
    fact name "$(uname -n | cut -d . -f 1)"
    fact id "$(cat /etc/machine-id 2>/dev/null)"
    fact boot "$(cat /proc/sys/kernel/random/boot_id)"
    fact memory "$(awk '$1 == "MemTotal:" { print int($2 / 1024) }' /proc/meminfo)"
    fact disk "$(df -Pm /var/lib | awk 'NR == 2 { print $4 }')"
    [ ! -d /run/systemd/system ] || fact has systemd
    for program in apt-get ip ss; do
        ! has "$program" || fact has "$program"
    done
}

probe_network() {
    own_addresses "$1" | sed 's/^/fact candidate /'
    ip -o address show scope global 2>/dev/null | awk '{ print "fact interface", $2, $4, / dynamic / ? "dynamic" : "static" }'
    ss -Hlntup 2>/dev/null | awk '{ sub(".*:", "", $5); split($7, parts, "\""); print "fact listens", $1 "/" $5, parts[2] }'
    ! grep -qs '^ENABLED=yes' /etc/ufw/ufw.conf || fact firewall ufw
    ! systemctl --quiet is-active firewalld.service 2>/dev/null || fact firewall firewalld
}

has_docker() {
    for package in docker-ce docker-ce-cli docker-cli docker.io podman-docker; do
        ! is_installed "$package" || return 0
    done
    has dockerd || [ -e /snap/bin/docker ] || { has docker && ! is_installed faering-docker && ! has faering; }
}

probe_programs() {
    ! has_docker || fact has docker
    faering --version 2>/dev/null | sed -n 's/^faering \([^ ]*\) (commit \(.*\))$/fact version \1\nfact commit \2/p'
    if is_installed faering; then
        fact digest "$(installed_digest)"
        dpkg-query --show --showformat='${db:Status-Status}\n' 'faering*' | grep -qx 'half-.*\|unpacked' && fact has broken-package
        [ ! -e "$CACHE/installing" ] || fact has broken-package
    elif has faering && ! is_installed faering-cli; then
        fact has own-programs
    fi
    [ ! -e "$CACHE/packages/faering.deb" ] || fact kept "$(describe_packages "$CACHE/packages")" "$(cat "$CACHE/packages/commit" 2>/dev/null)"
}

# Anything that may be a part of a cluster counts, also where Faering's programs are gone.
probe_membership() {
    fact unfinished "$(cut -d ' ' -f 1 /etc/faering/unfinished 2>/dev/null)"
    [ ! -e /var/lib/faering/store ] || fact has store-data
    ! systemctl is-active faering-assemble.service 2>/dev/null | grep -q '^activ' || fact has assembly
    [ ! -e /etc/faering/cluster/machine.pem ] || fact has certificate
}

probe_cluster() {
    [ ! -e /etc/faering/cluster/ca-key.pem ] || fact has authority
    [ "$(setting fleet.env FLEET_VOTE_ONLY)" != true ] || fact has vote-only
    faering cluster status 2>/dev/null | awk '
        NR == 1 && split($0, parts, "\"") == 3 { sub("[.]$", "", $NF); print "fact cluster", parts[2]; print "fact name", $NF }
        $3 ~ /^(leader|voter|copy|member|worker)$/ && $2 ~ /[.:]/ { print "fact listed", $1, $2, $3, $4 }'
    problems | sed -n 's/^problem \([^ ]*\)[^\t]*\t/fact problem \1 /p'
    fact state "$(cat "$TURN/state" 2>/dev/null || state_of "$(setting store.env ETCD_NAME)")"
    [ ! -d "$TURN" ] || fact has turn
    fact boot-before "$(cat "$TURN/boot" 2>/dev/null)"
}

step_probe() {
    [ ! -e "$LOCK" ] || lock
    fact clock "$(date +%s)"
    probe_system
    probe_network "$1"
    probe_programs
    probe_membership
    [ ! -e /etc/faering/cluster/machine.pem ] || probe_cluster
    fact has answered
}

step_membership() {
    probe_membership
    fact has answered
}

step_cluster() {
    probe_cluster
}

step_route() {
    fact route "$(source_towards "$1")"
}

# Nothing listens on a new machine, so a refusal shows that the port can be reached. A firewall drops the packet, or denies the route.
knock() {
    answer=$(timeout 5 bash -c ': <"/dev/tcp/$0/$1"' "$1" "$2" 2>&1) && return
    case $answer in
        *'Connection refused'*) ;;
        *) fact closed "$1" "$2" ;;
    esac
}

step_knock() {
    has bash || return 0
    for address in "$@"; do
        for port in $PORTS; do
            knock "$address" "$port" &
        done
    done
    wait
}

# ---- packages ----

# Unpacks standard input into a new folder $incoming below $1. What a login script has printed before the archive is skipped.
unpack() {
    mkdir -p "$1"
    find "$1" -maxdepth 1 -name 'faering-incoming.*' -user root -mtime +0 -exec rm -rf {} + # a power cut has left them
    incoming=$(mktemp -d "$1/faering-incoming.XXXXXX")
    trap 'rm -rf "$incoming"' EXIT
    chmod 755 "$incoming"
    while IFS= read -r line && [ "$line" != ARCHIVE ]; do :; done
    tar -x --no-same-owner --no-same-permissions --warning=no-unknown-keyword --warning=no-timestamp -f - -C "$incoming"
}

# Of the packages in the folder $1, the newest of each name becomes NAME.deb.
keep_newest() {
    for file in "$1"/*_*.deb; do
        [ -e "$file" ] || continue
        dpkg-deb --contents "$file" >/dev/null 2>&1 || fail "${file##*/} is damaged, or is no Debian package. Copy or build it again."
        newest=$1/$(dpkg-deb --field "$file" Package).deb
        if [ ! -e "$newest" ] || dpkg --compare-versions "$(dpkg-deb --field "$file" Version)" gt "$(dpkg-deb --field "$newest" Version)"; then
            mv "$file" "$newest"
        fi
        rm -f "$file"
    done
    [ -e "$1/faering.deb" ] || fail "The package faering has not arrived."
}

# The folder $1 becomes this machine's packages. Those that are installed stay, for going back.
keep_packages() {
    keep_newest "$1"
    if [ -e "$CACHE/packages/faering.deb" ] && [ "$(describe_packages "$CACHE/packages")" != "$(describe_packages "$1")" ] &&
        [ "$(describe_packages "$CACHE/packages" | cut -d ' ' -f 2)" = "$(installed_digest)" ]; then
        rm -rf "$CACHE/previous"
        mv "$CACHE/packages" "$CACHE/previous"
    fi
    rm -rf "$CACHE/packages"
    sync --file-system "$1"
    mv "$1" "$CACHE/packages"
}

step_inspect() {
    unpack /tmp
    keep_newest "$incoming"
    fact offer "$(describe_packages "$incoming")"
}

step_send() {
    echo ARCHIVE
    tar -c -f - -C "$CACHE/packages" .
}

step_receive() {
    unpack "$CACHE"
    lock
    keep_packages "$incoming"
}

# On a drive of Windows all files are executable, and from some archives none. debhelper runs its lists of files if they are.
mend_modes() {
    [ -x "$1/LICENSE" ] || [ ! -x "$1/debian/rules" ] || return 0
    find "$1" -type f -exec chmod 644 {} +
    find "$1" -type f -exec awk '{ exit !/^#!/ }' {} \; -size +0 -exec chmod 755 {} +
}

# A build of the same commit goes on where it was interrupted, unless the machine has booted since and may have lost writes.
build() {
    lock
    stamp="$1 $(cat /proc/sys/kernel/random/boot_id)"
    if [ "$1" = unknown ] || [ "$(cat "$CACHE/source/stamp" 2>/dev/null)" != "$stamp" ]; then
        rm -rf "$CACHE/source"
        echo "$stamp" >"$incoming/stamp"
        grep -qv '^\$' "$incoming/src/base/commit" || echo "$1" >"$incoming/src/base/commit"
        mend_modes "$incoming"
        mv "$incoming" "$CACHE/source"
    fi
    sh "$CACHE/source/tools/build-debs" "$CACHE/source/built"
    echo "$1" >"$CACHE/source/built/commit"
    keep_packages "$CACHE/source/built"
    rm -rf "$CACHE/source"
}

step_build() {
    unpack "$CACHE"
    wait_for_cloud_init
    : >"$CACHE/build.log"
    build "$1" >>"$CACHE/build.log" 2>&1 </dev/null &
    tail -n +1 -f --pid=$! "$CACHE/build.log" | sed -u 's/^/  /' || true
    wait $!
}

# A new machine of a cloud may still be writing apt's settings.
wait_for_cloud_init() {
    systemctl list-jobs | grep -q cloud-final || return 0
    echo "  waiting: cloud-init has not finished."
    timeout "$APT_SECONDS" cloud-init status --wait >/dev/null || true
}

# apt does not wait for the lock of its lists. A source that is out of reach matters only if the packages cannot be installed without it.
update_lists() {
    apt-get update --quiet=2 >"$CACHE/update.log" 2>&1 || true
    ! grep -q 'Could not get lock' "$CACHE/update.log" || echo "Another apt is updating its lists."
}

# A machine keeps the packages that it has. A new one gets the command docker unless it has Docker, and what faering recommends.
wanted_packages() {
    echo "$CACHE/packages/faering.deb"
    ! is_installed faering-etcdctl || echo "$CACHE/packages/faering-etcdctl.deb"
    if is_installed faering-docker || { is_new && ! has_docker; }; then
        echo "$CACHE/packages/faering-docker.deb"
    fi
    is_new || return 0
    for package in $(dpkg-deb --field "$CACHE/packages/faering.deb" Recommends | tr , ' '); do
        is_installed "$package" || ! apt-cache show "$package" 2>/dev/null | grep -q '^Filename:' || echo "$package"
    done
}

is_new() {
    ! is_installed faering || grep -qsx new "$CACHE/installing"
}

# apt's own choice of recommendations would bring a kernel with wireguard-tools. It may remove nothing but the command line's package.
apt_install() {
    is_installed faering-cli || set -- --no-remove "$@"
    for wanted in $(wanted_packages); do
        case $wanted in
            /*) [ -e "$wanted" ] || fail "This machine needs the package $(basename "$wanted" .deb), which is not among the packages." ;;
        esac
        set -- "$@" "$wanted"
    done
    ! grep -q ":$(stat -c %i /var/lib/dpkg/lock-frontend) " /proc/locks || echo "  waiting: Another apt is at work."
    quietly apt-get install --yes --quiet --reinstall --no-install-recommends -o "DPkg::Lock::Timeout=$APT_SECONDS" -o Dpkg::Options::=--force-confold "$@"
}

# Shows that apt can install the packages, before any machine is changed.
step_prepare() {
    lock
    wait_for_cloud_init
    [ -z "$(ls /var/lib/dpkg/updates)$(dpkg --audit)" ] || quietly dpkg --force-confold --configure --pending 2>/dev/null || true
    wait_until_silent "$APT_SECONDS" 1 update_lists
    apt_install --download-only || fail "$(cat "$CACHE/update.log")" "apt cannot install the packages here. Were they built for this system?"
}

step_install() {
    lock
    if is_new; then echo new; else echo upgrade; fi >"$CACHE/installing.next"
    mv "$CACHE/installing.next" "$CACHE/installing"
    sync "$CACHE/installing" "$CACHE"
    apt_install
    rm "$CACHE/installing"
}

# ---- the cluster ----

# init prints a token, which nobody needs.
step_create() {
    lock
    faering cluster init --address "$1" >/dev/null
}

step_token() {
    invitation=$(faering cluster token --ttl 5m)
    sed -n 's/^ *faering cluster join /fact token /p' <<END
$invitation
END
}

# Standard input has a member's address and the token.
step_join() {
    read -r member token
    lock
    said=$(echo "$token" | faering cluster join "$@" "$member" -) || fail "$said"
    echo "$said" | sed '/^$/d; s/^/  /'
}

# This machine has all secrets of the cluster, so the passphrase beside the backup gives nothing away.
step_backup() {
    lock
    umask 077
    mkdir -p "$BACKUPS"
    [ -s "$BACKUPS/passphrase" ] || od -An -N16 -tx1 /dev/urandom | tr -d ' ' >"$BACKUPS/passphrase"
    sync "$BACKUPS/passphrase"
    saved=$(faering backup --directory "$BACKUPS" --passphrase-file "$BACKUPS/passphrase")
    echo "  $saved"
}

# ---- waiting ----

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

step_show() {
    wait_until_silent "$1" 1 missing_machines "$(shift && echo "$@")"
    echo
    faering status | sed '/^Units/,$d'
}
