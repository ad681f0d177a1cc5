#!/bin/sh
# "./setup" and "faering setup": makes a cluster of machines that ssh reaches, adds machines, upgrades and reboots them.
#
# It gathers facts (machine.sh, through ssh.sh), has plan.awk decide, shows the plan, asks, and takes the plan's steps. It remembers nothing
# on this computer: each run finds out what is left to do. Beside ssh and tar it uses only what every POSIX system has, and git if it is there.
set -euf
SETUP_FOLDER=${SETUP_FOLDER:-$(dirname "$0")}
PROGRAM=${FAERING_SETUP_PROGRAM:+faering setup}
PROGRAM=${PROGRAM:-./setup}
FAERING=${FAERING_SETUP_PROGRAM:-faering}
SOURCE_FILES="LICENSE README.md data debian docs meson.build meson_options.txt src tools"
export COPYFILE_DISABLE=1 # or the tar of macOS adds files of its own
# shellcheck source=data/setup/ssh.sh
. "$SETUP_FOLDER/ssh.sh"

# ---- the command line ----

print_help() {
    cat <<END
Usage: $PROGRAM [OPTIONS] [USER@]HOST[:PORT]…

make a cluster of these machines over ssh, or add those that are new, and upgrade the others

Options:
      --packages DIR       take the packages from DIR (default: build this clone on a machine)
      --network NETWORK    the machines reach each other in this range, or by this interface
      --vote-only LOGIN    add a small machine that votes and runs no services; can be repeated
      --reboot             reboot the cluster's machines, one after the other
      --wait TIME          how long a machine and its services may take to be back (default: 10m)
      --accept-problems    go on although the last run has stopped at a new problem
      --context NAME       name of the context that is added (default: the cluster's name)
      --dry-run            only check the machines and show the plan
  -y, --yes                do not ask
  -h, --help               print this help

Example:
  $PROGRAM root@m1 root@m2 root@m3
END
}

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

add_machine() {
    parse_login "$1" || refuse "\"$1\" is not a login such as root@m1 or admin@10.0.0.1:2222"
    printf '%s\n' "$1" >>"$WORK/logins"
    COUNT=$((COUNT + 1))
    printf '%s login %s\n%s wish %s\n' "$COUNT" "$1" "$COUNT" "$2" >>"$WORK/facts"
}

set_wait() {
    case $1 in
        *m | *min) WAIT=${1%m*} factor=60 ;;
        *h) WAIT=${1%h} factor=3600 ;;
        *) WAIT=${1%s} factor=1 ;;
    esac
    case $WAIT in '' | 0* | *[!0-9]* | ???????*) refuse "--wait needs a time such as 90s or 20m, not \"$1\"" ;; esac
    WAIT=$((WAIT * factor))
}

set_option() {
    [ -n "$2" ] || refuse "$1 needs a value"
    case $1 in
        --packages) PACKAGES=$2 ;;
        --network) NETWORK=$2 ;;
        --vote-only) add_machine "$2" vote-only ;;
        --wait) set_wait "$2" ;;
        --context) CONTEXT=$2 ;;
    esac
}

read_arguments() {
    COUNT=0 PACKAGES='' NETWORK='' REBOOT='' WAIT=600 ACCEPT='' CONTEXT='' DRY_RUN='' YES=''
    while [ $# -gt 0 ]; do
        case $1 in
            --packages=* | --network=* | --vote-only=* | --wait=* | --context=*) set_option "${1%%=*}" "${1#*=}" ;;
            --packages | --network | --vote-only | --wait | --context)
                set_option "$1" "${2:-}"
                shift
                ;;
            --reboot) REBOOT=yes ;;
            --accept-problems) ACCEPT=yes ;;
            --dry-run) DRY_RUN=yes ;;
            -y | --yes) YES=yes ;;
            -h | --help) print_help && exit ;;
            -*) refuse "unknown option \"$1\"; \"$PROGRAM --help\" lists them. Options for ssh, such as a key, belong in ~/.ssh/config" ;;
            *) add_machine "$1" ordinary ;;
        esac
        shift
    done
}

check_arguments() {
    [ "$COUNT" -gt 0 ] || refuse "name the machines as ssh reaches them, such as: $PROGRAM root@m1 root@m2 root@m3"
    case $NETWORK in -* | *[!A-Za-z0-9._:/-]*) refuse "--network needs a range such as 10.0.0.0/24, or an interface such as wg0, not \"$NETWORK\"" ;; esac
    case $CONTEXT in default | [!A-Za-z0-9]* | *[!A-Za-z0-9._-]*) refuse "\"$CONTEXT\" cannot be the name of a context" ;; esac
    [ -z "$CONTEXT" ] || command -v "$FAERING" >/dev/null || refuse "--context needs the command faering, which this computer does not have"
    [ -z "$PACKAGES" ] || [ -d "$PACKAGES" ] || refuse "--packages needs a folder with .deb files, and \"$PACKAGES\" is no folder"
    for program in ssh tar; do
        command -v "$program" >/dev/null || fail "this computer has no $program: install it, and run the command again"
    done
}

# ---- where the packages come from ----

is_git_clone() {
    [ -e "$SOURCE/.git" ] && git -C "$SOURCE" rev-parse --verify --quiet HEAD >/dev/null 2>&1
}

# Without git. An archive that git has made names its commit in a file.
read_commit() {
    head=$(cat "$SOURCE/.git/HEAD" 2>/dev/null) || true
    {
        cat "$SOURCE/src/base/commit" "$SOURCE/.git/${head#ref: }" || true
        echo "$head"
        awk -v name="${head#ref: }" '$2 == name { print $1 }' "$SOURCE/.git/packed-refs"
    } 2>/dev/null | awk '/^[0-9a-f]+$/ && found == "" { found = substr($0, 1, 8) } END { print (found == "" ? "unknown" : found) }'
}

# The clone that this script lies in, or else the one that "faering setup" is run in.
find_source() {
    for SOURCE in "$SETUP_FOLDER/../.." . ''; do
        [ -z "$SOURCE" ] || { [ -f "$SOURCE/tools/build-debs" ] && [ -f "$SOURCE/debian/faering.install" ]; } || continue
        break
    done
    [ -n "$SOURCE" ] || return 0
    if is_git_clone; then
        COMMIT=$(git -C "$SOURCE" rev-parse --short HEAD)
        git -C "$SOURCE" diff --quiet HEAD -- || echo '0 has changes'
    else
        COMMIT=$(read_commit)
    fi
    echo "0 commit $COMMIT"
    sed -n '1s/^faering (\([^)]*\)).*/0 version \1/p' "$SOURCE/debian/changelog"
}

# shellcheck disable=SC2086 # a list of words
pack_source() {
    echo ARCHIVE
    if is_git_clone; then
        git -C "$SOURCE" archive HEAD $SOURCE_FILES
    else
        (cd "$SOURCE" && tar -cf - $SOURCE_FILES)
    fi
}

# Usage: list_packages SYSTEM ARCHITECTURE. Changes into their folder: that of the system, if there is one.
list_packages() {
    case $PACKAGES in /*) cd "$PACKAGES" ;; *) cd "./$PACKAGES" ;; esac
    [ ! -d "$1" ] || cd "./$1"
    set +f
    for file in faering_*_"$2".deb faering-docker_*.deb faering-etcdctl_*.deb; do
        [ ! -f "$file" ] || printf '%s\n' "$file"
    done >"$WORK/files"
    set -f
    grep -q '^faering_' "$WORK/files"
}

pack_packages() (
    list_packages "$@"
    echo ARCHIVE
    tar -chf - -T "$WORK/files"
)

# ---- checking ----

# Files the facts on standard input under a machine. Its clock is compared with this computer's as the line arrives.
note_facts() {
    while read -r mark key value; do
        [ "$mark" = fact ] || continue
        [ "$key" != clock ] || value="$value $(date +%s)"
        printf '%s %s %s\n' "$1" "$key" "$value"
    done >>"$WORK/facts"
}

probe_all() {
    machine=0
    while [ $((machine += 1)) -le "$COUNT" ]; do
        echo "Checking $(login_of "$machine")."
        if connect "$machine"; then
            on "$machine" probe "$NETWORK" | note_facts "$machine"
        else
            echo "$machine refusal $REFUSAL" >>"$WORK/facts"
        fi
    done
}

# Usage: answer QUESTION MACHINE [ARGUMENT…]
answer() {
    question=$1 machine=$2
    shift 2
    echo "$machine asked $question" >>"$WORK/facts"
    if [ "$question" != inspect ]; then
        on "$machine" "$question" "$@" >"$WORK/answer" || fail "$(login_of "$machine") has stopped answering. Nothing was changed"
    elif (list_packages "$@"); then
        pack_packages "$@" | feed "$machine" inspect >"$WORK/answer" || fail "the packages in $PACKAGES cannot be used. Nothing was changed"
    else
        : >"$WORK/answer"
    fi
    note_facts "$machine" <"$WORK/answer"
}

lines_of() {
    sed -n "s/^$1 //p" "$WORK/plan"
}

# plan.awk asks for further facts until it can decide.
make_plan() {
    while LC_ALL=C awk -f "$SETUP_FOLDER/check.awk" -f "$SETUP_FOLDER/plan.awk" "$WORK/facts" >"$WORK/plan" || fail "awk cannot make the plan"; do
        grep -q '^ask ' "$WORK/plan" || return 0
        lines_of ask >"$WORK/questions"
        while read -r line <&3; do
            # shellcheck disable=SC2086 # a list of words
            answer $line 3<&-
        done 3<"$WORK/questions"
    done
}

show_plan() {
    echo
    if grep -q '^problem ' "$WORK/plan"; then
        lines_of problem | sed 's/^/! /' >&2
        fail "nothing was changed. Run the command again when that is mended"
    fi
    lines_of say
    [ -z "$DRY_RUN" ] || exit 0
    [ -z "$YES" ] && grep -q '^changes ' "$WORK/plan" || return 0
    [ -t 0 ] || fail "there is no terminal to ask on, so nothing was changed. --yes goes on without asking"
    printf '\nGo on? [y/N] '
    read -r reply || echo
    case $reply in
        [yY]*) ;;
        *) fail "nothing was changed" ;;
    esac
}

# ---- the steps ----

# Minutes may have passed since the check, and somebody else may have made a cluster of one of the machines.
check_still_free() {
    machine=0
    while [ $((machine += 1)) -le "$COUNT" ]; do
        [ "$machine" != "$1" ] || continue
        [ "$(on "$machine" membership | grep '^fact ')" = 'fact has answered' ] && continue
        complain "$(login_of "$machine") has stopped answering, or has become a part of a cluster"
        return 1
    done
}

boot_of() {
    on "$1" boot 2>"$WORK/complaint" | sed -n 's/^fact boot //p'
}

# ufw's "limit" locks out whoever connects six times in half a minute.
reboot_machine() {
    before=$(boot_of "$1") deadline=$(($(date +%s) + WAIT))
    [ -n "$before" ] || return 1
    on "$1" reboot 2>"$WORK/complaint" || [ $? = 255 ] || { cat "$WORK/complaint" >&2 && return 1; }
    while disconnect "$1" && sleep 6; do
        case $(boot_of "$1") in
            '' | "$before") ;;
            *) return 0 ;;
        esac
        [ "$(date +%s)" -lt "$deadline" ] || break
    done
    cat "$WORK/complaint" >&2
    complain "$(login_of "$1") is not back after $WAIT seconds"
    return 1
}

# Usage: take_step STEP MACHINE [ARGUMENT…]
take_step() {
    step=$1 target=$2
    shift 2
    case $step in
        say) printf '%s\n' "$*" ;;
        build) pack_source | feed "$target" build "$COMMIT" ;;
        upload) pack_packages "$@" | feed "$target" receive ;;
        copy) on "$1" send | feed "$target" receive ;;
        create) check_still_free "$target" && on "$target" create "$@" ;;
        join) invitation=$(on "$1" token | sed -n 's/^fact token //p') && [ -n "$invitation" ] && shift && echo "$invitation" | feed "$target" join "$@" ;;
        reboot) reboot_machine "$target" ;;
        check | settle | uncordon | show) on "$target" "$step" "$WAIT" "$@" ;;
        *) on "$target" "$step" "$@" ;;
    esac
}

take_steps() {
    lines_of step >"$WORK/steps"
    while read -r line <&3; do
        # shellcheck disable=SC2086 # a list of words
        take_step $line 3<&- && continue
        case $?-$step in
            1-check | 1-settle)
                fail "stopped, because of what $(login_of "$target") reports above. No further machine is touched. Mend that, and run the same command again; with --accept-problems it goes on in spite of it"
                ;;
        esac
        fail "stopped at $(login_of "$target"). When the cause is mended, the same command goes on from here"
    done 3<"$WORK/steps"
}

# ---- how to go on ----

explain_ssh() {
    parse_login "$(login_of "$1")"
    case $LOGIN_TARGET in
        *@*:*) copy="'${LOGIN_TARGET%@*}@[${LOGIN_TARGET##*@}]:'" ;;
        *:*) copy="'[$LOGIN_TARGET]:'" ;;
        *) copy=$LOGIN_TARGET: ;;
    esac
    cat <<END
To deploy the Compose file in the folder myapp, copy it to a machine, and run the command there:

    scp -r ${LOGIN_PORT:+-P $LOGIN_PORT }myapp $copy
    ssh -t ${LOGIN_PORT:+-p $LOGIN_PORT }$LOGIN_TARGET $(cut -c 1-5 "$WORK/sudo-$1")faering deploy myapp/compose.yaml
END
}

# Prints "NAME" of this computer's context with full access to the cluster $1, or "* NAME" if it is selected.
find_context() {
    "$FAERING" context list 2>/dev/null | awk -v cluster="$1" -v name="$CONTEXT" '
        { mark = sub(/^\* /, "") ? "* " : "" }
        $2 == cluster && $4 == "full" && (name == "" || $1 == name) && (found == "" || mark != "") { found = mark $1 }
        END { print found }'
}

add_context() {
    if grep -q -e -S "$WORK/sudo-$1"; then
        echo "No context was added, because that needs root, or sudo without a password."
        return 1
    fi
    cluster=$(on "$1" cluster | sed -n 's/^fact cluster //p')
    [ -n "$(find_context "$cluster")" ] || "$FAERING" context add "${CONTEXT:-$cluster}" "$(login_of "$1")" </dev/null || return 1
    context=$(find_context "$cluster")
    if ! "$FAERING" --context "${context#\* }" fleet list-units >/dev/null 2>&1 </dev/null; then
        echo "This computer does not reach the cluster's ports 2379 and 49154, so its context \"${context#\* }\" does not work from here."
        return 1
    fi
    case $context in
        \**) echo 'In the folder of a Compose file, "faering deploy" now runs it on this cluster.' ;;
        *) echo "In the folder of a Compose file, \"faering --context $context deploy\" runs it on this cluster." ;;
    esac
}

say_how_to_deploy() {
    voter=$(lines_of voter)
    [ -n "$voter" ] || return 0
    if grep -q '^here ' "$WORK/plan"; then
        echo 'This computer belongs to the cluster. As root, "faering deploy" runs a Compose file on it.'
    elif ! command -v "$FAERING" >/dev/null || ! add_context "$voter"; then
        explain_ssh "$voter"
    fi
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
    printf '0 network %s\n0 reboot %s\n0 accept %s\n' "$NETWORK" "$REBOOT" "$ACCEPT"
    printf '0 boot %s\n0 id %s\n' "$(cat /proc/sys/kernel/random/boot_id 2>/dev/null)" "$(cat /etc/machine-id 2>/dev/null)"
    if [ -n "$PACKAGES" ]; then printf '0 folder %s\n' "$PACKAGES"; else find_source; fi
} >>"$WORK/facts"
probe_all
make_plan
show_plan
take_steps
say_how_to_deploy
