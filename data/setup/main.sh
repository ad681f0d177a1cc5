#!/bin/sh
# "./setup" and "faering setup": makes a cluster of machines that ssh reaches, adds machines, upgrades and reboots them, and restores a cluster.
#
# It gathers facts over ssh, has plan.awk decide, shows the plan, asks, and takes the plan's steps. It remembers no steps
# on this computer: each run finds out what is left to do. Beside ssh and tar it uses only what every POSIX system has, and git if it is there.
set -euf
SETUP_FOLDER=${SETUP_FOLDER:-$(dirname "$0")}
PROGRAM=${FAERING_SETUP_PROGRAM:+faering setup}
PROGRAM=${PROGRAM:-./setup}
FAERING=${FAERING_SETUP_PROGRAM:-faering}
# shellcheck source=data/setup/options.sh
. "$SETUP_FOLDER/options.sh"
# shellcheck source=data/setup/ssh.sh
. "$SETUP_FOLDER/ssh.sh"
# shellcheck source=data/setup/packages.sh
. "$SETUP_FOLDER/packages.sh"
# shellcheck source=data/setup/facts.sh
. "$SETUP_FOLDER/facts.sh"
# shellcheck source=data/setup/steps.sh
. "$SETUP_FOLDER/steps.sh"
# shellcheck source=data/setup/restore.sh
. "$SETUP_FOLDER/restore.sh"
# shellcheck source=data/setup/context.sh
. "$SETUP_FOLDER/context.sh"

complain() {
    printf '%s: %s\n' "$PROGRAM" "$1" >&2
}

fail() {
    complain "$1"
    exit 1
}

refuse() {
    complain "$1"
    exit 2
}

clean_up() {
    restore_terminal
    machine=0
    while [ $((machine += 1)) -le "${COUNT:-0}" ]; do
        disconnect "$machine"
    done
    rm -rf "$WORK"
}

# Not $TMPDIR: on macOS that is too long for the name of a socket.
WORK=$(mktemp -d /tmp/faering-setup.XXXXXX)
trap clean_up EXIT
trap 'echo >&2; fail "interrupted. The same command goes on from here"' INT TERM HUP
read_arguments "$@"
check_arguments
{
    printf '0 network %s\n0 reboot %s\n0 accept %s\n0 install-only %s\n' "$NETWORK" "$REBOOT" "$ACCEPT" "$INSTALL_ONLY"
    [ -z "$RESTORE" ] || echo '0 has restore'
    printf '0 boot %s\n0 id %s\n' "$(cat /proc/sys/kernel/random/boot_id 2>/dev/null)" "$(cat /etc/machine-id 2>/dev/null)"
    if [ -n "$PACKAGES$REPOSITORY" ]; then printf '0 folder %s\n' "$PACKAGES$REPOSITORY"; else find_source; fi
} >>"$WORK/facts"
probe_all
make_plan
show_plan
take_steps
if [ -n "$INSTALL_ONLY" ]; then
    echo 'Faering is installed. On one machine, "faering restore" now brings a cluster back, or "faering cluster init" creates one.'
else
    say_how_to_deploy
fi
