#!/bin/sh
# What the steps share that setup runs on a machine, as root. ssh.sh sends this file and the files machine-*.sh as one script, and adds
# the line that calls one step. Every step can be repeated.
set -eu
export PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
export FAERING_CONTEXT=default LC_ALL=C DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1
umask 022
cd /

CACHE=/var/cache/faering/setup
# shellcheck disable=SC2034 # the other files use it
TURN=$CACHE/turn # exists from the beginning of a round of upgrades or reboots to its end
LOCK=/run/faering-setup.lock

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

# An init, restore or join that fails takes itself back, as the last step of "faering cluster leave". If that was cut short, and the command
# was ours, the next attempt finishes it first.
is_undoing_arrival() {
    [ -s "$CACHE/arriving" ] && grep -qs '^leave .' /etc/faering/unfinished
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
