#!/bin/sh
# The steps that look at a machine. They print lines "fact KEY VALUE" for check.awk, and change nothing.

PORTS="2374 2378 2379 2380 49154"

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
    ip -o address show "$@" scope global 2>/dev/null | awk '!/ temporary / { sub("/.*", "", $4); print $4 }' | while read -r found; do
        [ -e "/run/faering/address/$found" ] || echo "$found" # an address of the entrance moves between the machines
    done
}

# Root in a user namespace may not make device files, unless the container's manager does that for it.
is_unprivileged() {
    [ -e /proc/self/uid_map ] && ! grep -q '^ *0  *0  *4294967295$' /proc/self/uid_map && folder=$(mktemp -d) || return 1
    mknod "$folder/null" c 1 3 2>/dev/null || { rmdir "$folder" && return; }
    rm -r "$folder"
    return 1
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
    ! is_unprivileged || fact has user-namespace
    for program in apt-get ip restic ss; do
        ! has "$program" || fact has "$program"
    done
}

probe_network() {
    own_addresses "$1" | sed 's/^/fact candidate /'
    [ -n "$(source_towards 192.0.2.1)" ] || [ -z "$(source_towards 2001:db8::1)" ] || fact has only-ipv6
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
    if is_undoing_arrival; then
        fact unfinished "$(cat "$CACHE/arriving")"
        return
    fi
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
    ! faering store get /_faering/offsite/state/origin >/dev/null 2>&1 || fact has origin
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
    [ ! -e /etc/faering/cluster/machine.pem ] || is_undoing_arrival || probe_cluster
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
