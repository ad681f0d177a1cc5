#!/bin/sh
# The steps that create or restore a cluster, add a machine to it, and save it.

BACKUPS=/var/backups/faering

begin_arrival() {
    lock
    ! is_undoing_arrival || faering cluster leave >/dev/null
    mkdir -p "$CACHE"
    echo "$1" >"$CACHE/arriving"
    sync "$CACHE/arriving" "$CACHE"
}

# init prints a token, which nobody needs.
step_create() {
    begin_arrival init
    faering cluster init --address "$1" >/dev/null
    rm "$CACHE/arriving"
}

# Writes the two lines of standard input, which have escapes for printf, to files that go when the step ends. $1 and $2 are the user's
# time zone by its name and by its offset, for --at.
receive_repository() {
    secrets=$(mktemp -d /run/faering-setup.XXXXXX)
    trap 'rm -rf "$secrets"' EXIT
    trap 'exit 1' HUP INT TERM PIPE
    cd "$secrets" || exit
    for file in offsite.env passphrase; do
        read -r escaped
        # shellcheck disable=SC2059 # it has only escapes
        printf "$escaped" >"$file"
    done
    if [ -f "/usr/share/zoneinfo/$1" ]; then export TZ="$1"; else export TZ="$2"; fi
    has restic || systemctl start faering-containers.service # which runs it instead
}

step_reach() {
    receive_repository "$@"
    faering offsite list --env-file offsite.env >/dev/null || fail "$(uname -n) cannot read the repository."
}

# Usage: step_examine ZONE OFFSET [OPTION…]
step_examine() {
    receive_repository "$@"
    shift 2
    said=$(faering restore --check --env-file offsite.env --passphrase-file passphrase "$@") || exit
    echo "$said" | sed 's/^/  /'
}

# It prints a token, which nobody needs, and has said all else in step_examine.
step_restore() {
    receive_repository "$@"
    shift 2
    begin_arrival restore
    said=$(faering restore --env-file offsite.env --passphrase-file passphrase "$@" 2>&1 >/dev/null) || fail "$said"
    rm "$CACHE/arriving"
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
    begin_arrival join
    said=$(echo "$token" | faering cluster join "$@" "$member" -) || fail "$said"
    rm "$CACHE/arriving"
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
