#!/bin/sh
# Lets this computer deploy: with a context of the real program, or else with the script, which needs only ssh.
SHIPPED_SCRIPT=$(cd "$SETUP_FOLDER/../remote" && pwd)/faering
# shellcheck source=data/remote/install.sh
. "$SETUP_FOLDER/../remote/install.sh"

print_script() {
    cat "$SHIPPED_SCRIPT"
}

# Usage: say_command COMMAND CONTEXT. The context is "* NAME" if it is selected.
say_command() {
    if [ -n "$RESTORE" ]; then
        case $2 in \**) say_last_command "$1" ;; *) say_last_command "$1 --context $2" ;; esac
        return
    fi
    case $2 in
        \**) echo "In the folder of a Compose file, \"$1 deploy\" now runs it on this cluster." ;;
        *) echo "In the folder of a Compose file, \"$1 --context $2 deploy\" runs it on this cluster." ;;
    esac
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
    [ -z "$RESTORE" ] || "$FAERING" context remove "$CONTEXT" >/dev/null 2>&1 </dev/null || true
    [ -n "$(find_context "$cluster")" ] || "$FAERING" context add "${CONTEXT:-$cluster}" "$(login_of "$1")" </dev/null || return 1
    context=$(find_context "$cluster")
    if ! "$FAERING" --context "${context#\* }" fleet list-units >/dev/null 2>&1 </dev/null; then
        echo "The context \"${context#\* }\" does not work from here. Check that this computer reaches the cluster's ports 2379 and 49154."
        echo "If the cluster was restored on other machines, run \"faering context remove ${context#\* }\", and then setup again."
        return 1
    fi
    [ -z "$RESTORE" ] || select_context faering "$FAERING"
    say_command faering "$(find_context "$cluster")"
}

# ---- the script ----

wants_script() {
    [ -z "$YES" ] || return 0
    [ -t 0 ] || return 1
    printf 'This computer has no faering command. Install a script as %s, which runs it over ssh? [Y/n] ' "$SCRIPT"
    read -r answer || return 1
    case $answer in '' | [Yy] | [Yy][Ee][Ss]) ;; *) return 1 ;; esac
}

# Sets COMMAND if the script is installed then. One that is there already is renewed without a question.
offer_script() {
    if ! find_place; then
        [ -z "$SCRIPT" ] || echo "No faering command was installed, because $SCRIPT is something else."
        return 0
    elif [ -e "$SCRIPT" ]; then
        cmp -s "$SCRIPT" "$SHIPPED_SCRIPT" || write_script || complain "cannot renew $SCRIPT"
    elif wants_script && write_script; then
        echo "Installed $SCRIPT."
    else
        return 0
    fi
    advise_on_path
    COMMAND=faering
}

# Prints as find_context does, and then "complete" if the context has all of this run's logins. One whose machines all belong to the cluster $1 now
# is that cluster's, too, as after a restore.
find_script_context() {
    sh "$SHIPPED_SCRIPT" context list | awk -v cluster="$1" -v name="$CONTEXT" '
        NR == FNR { given[$0]; count++; next }
        { mark = sub(/^\* /, "") ? "* " : ""; shared = 0 }
        { for (i = 3; i <= NF; i++) shared += $i in given }
        ($2 == cluster || shared == NF - 2) && (name == "" || $1 == name) && (found == "" || mark != "") {
            found = mark $1 ($2 == cluster && shared == count ? " complete" : "")
        }
        END { print found }' "$WORK/logins" -
}

# This run has just used the logins, so the script need not try them, and need not ask for sudo's password again. A run for some of the
# machines must not take the others from the context.
add_script_context() {
    cluster=$(on "$1" cluster | sed -n 's/^fact cluster //p')
    context=$(find_script_context "$cluster") context=${context#\* }
    # shellcheck disable=SC2046 # a list of words
    [ "${context% complete}" != "$context" ] && [ -z "$RESTORE" ] ||
        FAERING_CHECKED_CLUSTER=$cluster sh "$SHIPPED_SCRIPT" context add "${CONTEXT:-${context:-$cluster}}" \
            "$(login_of "$1")" $(sed "$1d" "$WORK/logins") >/dev/null || return 0
    [ -z "$RESTORE" ] || select_context "$COMMAND" sh "$SHIPPED_SCRIPT"
    context=$(find_script_context "$cluster")
    say_command "$COMMAND" "${context% complete}"
}

# The name alone does not tell: it can be a stranger's, and the script gives way to a real program that comes later in PATH.
has_real_program() {
    "$FAERING" context list 2>/dev/null </dev/null | grep -q '^CURRENT .* ACCESS '
}

say_how_to_deploy() {
    voter=$(lines_of voter) COMMAND=$SHIPPED_SCRIPT
    case $COMMAND in *[!A-Za-z0-9/._-]*) COMMAND=$(quote "$COMMAND") COMMAND=${COMMAND# } ;; esac
    [ -z "$RESTORE" ] || CONTEXT=${CONTEXT:-$(on "$voter" cluster | sed -n 's/^fact cluster //p')-restored}
    if grep -q '^here ' "$WORK/plan" && [ -n "$RESTORE" ]; then
        say_last_command "$([ "$(id -u)" = 0 ] || printf 'sudo ')faering"
    elif grep -q '^here ' "$WORK/plan"; then
        echo 'This computer belongs to the cluster. As root, "faering deploy" runs a Compose file on it.'
    elif has_real_program; then
        add_context "$voter" || add_script_context "$voter"
    else
        offer_script
        add_script_context "$voter"
    fi
}
