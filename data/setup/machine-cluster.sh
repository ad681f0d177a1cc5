#!/bin/sh
# The steps that create a cluster, add a machine to it, and save it.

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
