#!/bin/sh
# How setup reaches its machines, which are numbered in the order of the command line. Their logins are in $WORK/logins.
#
# The remote command is always the same few words. The step, its arguments and its input travel on standard input, behind the script.
# So no secret is in a command line or in sudo's log, and the user's login shell has nothing to misread.

# sudo takes the line with its password. If it did not want one after all, that line is skipped.
# shellcheck disable=SC2016 # the other side expands it
LOADER='sh -c '\''while read -r l && [ "$l" != SCRIPT ]; do :; done; eval "$(while IFS= read -r l && [ "$l" != INPUT ]; do printf "%s\n" "$l"; done)"'\'
# shellcheck disable=SC2016
ACCESS_TEST='sh -c '\''if [ "$(id -u)" = 0 ]; then echo access root; elif sudo -n true 2>/dev/null; then echo access sudo;
    elif command -v sudo >/dev/null; then echo access password; else echo access none; fi'\'
ACCESS_TEST=$(printf '%s' "$ACCESS_TEST" | tr '\n' ' ')

# Desktops export TERMINAL. An exported PASSWORD would also pass what is typed here on to ssh.
unset PASSWORD TERMINAL typed

login_of() {
    sed -n "$1p" "$WORK/logins"
}

# Sets LOGIN_TARGET and LOGIN_PORT from [USER@]HOST[:PORT]. An address of IPv6 needs brackets only in front of a port.
parse_login() {
    LOGIN_TARGET=${1#ssh://} LOGIN_PORT=
    case $LOGIN_TARGET in
        '' | -* | *@-* | *@ | @* | *[!]A-Za-z0-9@._:[-]*) return 1 ;;
        *\]:*) ;;
        *:*:*) LOGIN_PORT=none ;;
        *:*) ;;
        *) LOGIN_PORT=none ;;
    esac
    if [ "$LOGIN_PORT" = none ]; then
        LOGIN_PORT=
    else
        LOGIN_PORT=${LOGIN_TARGET##*:} LOGIN_TARGET=${LOGIN_TARGET%:*}
        case $LOGIN_PORT in '' | *[!0-9]*) return 1 ;; esac
    fi
    LOGIN_TARGET=$(printf '%s\n' "$LOGIN_TARGET" | sed 's/[][]//g')
    [ -n "${LOGIN_TARGET##*@}" ]
}

# Usage: run_ssh MACHINE COMMAND [OPTION…]
run_ssh() (
    machine=$1 command=$2
    shift 2
    parse_login "$(login_of "$machine")"
    # shellcheck disable=SC2046 # a list of words
    exec ssh -T -oRemoteCommand=none -oClearAllForwardings=yes $(cat "$WORK/options-$machine") ${LOGIN_PORT:+-p "$LOGIN_PORT"} "$@" \
        -- "$LOGIN_TARGET" ${command:+"$command"}
)

# Adds only what ssh's configuration leaves open. One connection serves all steps, so a password or a security key is needed once.
choose_options() {
    : >"$WORK/options-$1"
    run_ssh "$1" '' -G </dev/null | awk -v socket="$WORK/socket-$1" '
        { given[$1] = $2 }
        END {
            if (given["connecttimeout"] == "none") print "-oConnectTimeout=15"
            if (given["serveraliveinterval"] == 0) print "-oServerAliveInterval=15"
            if (given["controlpath"] == "") print "-oControlMaster=auto -oControlPersist=1h -oControlPath=" socket
        }' >"$WORK/options"
    mv "$WORK/options" "$WORK/options-$1"
}

disconnect() {
    [ ! -e "$WORK/socket-$1" ] || run_ssh "$1" '' -O exit </dev/null 2>/dev/null || true
}

# Sets `typed` to the answer, which the terminal does not show. It fails without a terminal.
ask_secret() {
    (: </dev/tty) 2>/dev/null || return 1
    TERMINAL=$(stty -g </dev/tty)
    stty -echo </dev/tty
    printf '%s: ' "$1" >/dev/tty
    IFS= read -r typed </dev/tty || true
    restore_terminal
    echo >/dev/tty
}

# Sets PASSWORD. One machine's password is sent to another only if the user says so.
ask_password() {
    ask_secret "Password for sudo at $1${PASSWORD:+ (Enter for the same)}" || return 1
    PASSWORD=${typed:-${PASSWORD:-}}
}

restore_terminal() {
    [ -z "${TERMINAL:-}" ] || stty "$TERMINAL" </dev/tty
    TERMINAL=
}

# Logs in and finds the way to root. If there is none, it sets REFUSAL and fails.
connect() {
    unset "PASSWORD_$1"
    choose_options "$1"
    case $(run_ssh "$1" "$ACCESS_TEST" </dev/null | sed -n 's/.*access //p' | tail -n 1) in
        root) : >"$WORK/sudo-$1" ;;
        sudo) echo 'sudo -n' >"$WORK/sudo-$1" ;;
        password) connect_with_password "$1" ;;
        none) refuse_login "is not root, and has no sudo. Log in as root, or install sudo there." ;;
        *) refuse_login "does not answer, or refuses the login. \"ssh\" alone must reach it." ;;
    esac
}

connect_with_password() {
    if ! ask_password "$(login_of "$1")"; then
        refuse_login "needs a password for sudo, and there is no terminal to ask on. Log in as root, or allow sudo without a password."
        return
    fi
    if ! printf '%s\n' "$PASSWORD" | run_ssh "$1" "sudo -S -k -p '' true"; then
        refuse_login "may not use sudo with that password."
        return
    fi
    echo "sudo -S -k -p ''" >"$WORK/sudo-$1"
    eval "PASSWORD_$1=\$PASSWORD"
}

refuse_login() {
    # shellcheck disable=SC2034 # facts.sh reads it
    REFUSAL=$1
    return 1
}

quote() {
    for word in "$@"; do
        printf " '%s'" "$(printf '%s\n' "$word" | sed "s/'/'\\\\''/g")"
    done
}

# Usage: feed MACHINE STEP [ARGUMENT…]. Runs a step of machine-*.sh, which gets this standard input. ssh's own failures end with 255.
feed() (
    machine=$1 step=$2
    shift 2
    {
        eval "printf '%s\n' \"\${PASSWORD_$machine:-}\""
        echo SCRIPT
        (cd "$SETUP_FOLDER" && cat machine.sh machine-look.sh machine-packages.sh machine-repository.sh machine-cluster.sh machine-wait.sh)
        printf 'step_%s%s\nINPUT\n' "$step" "$(quote "$@")"
        cat
    } | run_ssh "$machine" "$(cat "$WORK/sudo-$machine") $LOADER"
)

on() {
    feed "$@" </dev/null
}
