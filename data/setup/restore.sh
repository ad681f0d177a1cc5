#!/bin/sh
# This computer's part of --restore. The repository's variables and the passphrase stay in memory here, and travel on standard input.

# Exported ones would be passed on to ssh.
unset RESTORE_VARIABLES RESTORE_PASSPHRASE secret

# Prints standard input as one line of escapes for printf, so that a variable can hold any bytes.
escape() {
    od -An -v -to1 | tr -d '\n' | sed 's/  */\\/g; s/\\$//'
}

# Usage: read_secret OPTION FILE. A pipe can be read only once.
read_secret() {
    [ ! -d "$2" ] && [ -r "$2" ] || refuse "$1 needs a file on this computer, and \"$2\" cannot be read"
    secret=$(dd if="$2" bs=1 count=65537 2>/dev/null | escape)
    [ -n "$secret" ] || refuse "$1: \"$2\" is empty"
    [ "${#secret}" -le $((4 * 65536)) ] || refuse "$1 needs a file with a few lines, and \"$2\" is too large"
}

check_restore() {
    if [ -z "$RESTORE" ]; then
        [ -z "$PASSPHRASE_FILE$RESTORE_AT$RESTORE_CLUSTER$RESTORE_WRITER" ] || refuse "--passphrase-file, --at, --cluster and --writer need --restore"
        return 0
    fi
    [ -z "$INSTALL_ONLY$REBOOT" ] || refuse "--restore takes no --install-only or --reboot"
    read_secret --restore "$RESTORE"
    RESTORE_VARIABLES=$secret RESTORE_PASSPHRASE='' PASSPHRASE_FILE=${PASSPHRASE_FILE:-${FAERING_BACKUP_PASSPHRASE_FILE:-}}
    if [ -n "$PASSPHRASE_FILE" ]; then
        read_secret --passphrase-file "$PASSPHRASE_FILE"
        RESTORE_PASSPHRASE=$secret
    elif [ -z "$DRY_RUN" ] && ! (: </dev/tty) 2>/dev/null; then
        refuse "there is no terminal to ask for the passphrase: use --passphrase-file"
    fi
}

# Usage: feed_repository MACHINE STEP [OPTION…]. In TZ the sign is the opposite of the usual one.
feed_repository() (
    machine=$1 step=$2 zone=${TZ:-$(readlink /etc/localtime 2>/dev/null || true)}
    offset=$(date +%z | sed 's/^+\(..\)\(..\)$/<&>-\1:\2/; s/^-\(..\)\(..\)$/<&>+\1:\2/')
    shift 2
    [ "$step" != reach ] || RESTORE_PASSPHRASE=''
    printf '%s\n' "$RESTORE_VARIABLES" "$RESTORE_PASSPHRASE" | feed "$machine" "$step" "${zone##*zoneinfo/}" "$offset" \
        ${RESTORE_AT:+"--at=$RESTORE_AT"} ${RESTORE_CLUSTER:+"--cluster=$RESTORE_CLUSTER"} ${RESTORE_WRITER:+"--writer=$RESTORE_WRITER"} "$@"
)

examine_backup() {
    if [ -z "$RESTORE_PASSPHRASE" ]; then
        ask_secret 'Passphrase of the backup' || return 1
        # shellcheck disable=SC2154 # ask_secret sets it
        [ -n "$typed" ] || fail "the passphrase is empty. No cluster was made"
        RESTORE_PASSPHRASE=$(printf '%s\n' "$typed" | escape)
    fi
    feed_repository "$1" examine || fail "$(login_of "$1") cannot open the backup, so no cluster was made"
    confirm 'Restore this backup?' 'no cluster was made'
}

# Usage: select_context COMMAND PROGRAM…. What the restored cluster advises must not reach the original, which may still run.
select_context() {
    command=$1
    shift
    earlier=$("$@" context list </dev/null | awk '$1 == "*" { print $2 }')
    "$@" context use "$CONTEXT" </dev/null || return 0
    case $earlier in '' | default | "$CONTEXT") ;; *) echo "After a trial, \"$command context use $earlier\" goes back." ;; esac
}

# The machines may have been given other variables than the backup has, so the command names the file unless that was a pipe.
say_last_command() {
    file=$RESTORE
    case $file in *[!A-Za-z0-9/._-]*) file=$(quote "$file") file=${file# } ;; esac
    case $RESTORE in /dev/*) file='' ;; *) [ -f "$RESTORE" ] || file='' ;; esac
    printf '\nThe cluster is restored. This brings its data back, and starts the applications:\n\n    %s offsite restore --all%s\n' "$1" \
        "${file:+ --env-file $file}"
}
