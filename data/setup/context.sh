#!/bin/sh
# Adds a context if this computer can use one, and says how to deploy.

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
        echo "The context \"${context#\* }\" does not work from here. Check that this computer reaches the cluster's ports 2379 and 49154."
        echo "If the cluster was restored on other machines, run \"faering context remove ${context#\* }\", and then setup again."
        return 1
    fi
    case $context in
        \**) echo 'In the folder of a Compose file, "faering deploy" now runs it on this cluster.' ;;
        *) echo "In the folder of a Compose file, \"faering --context $context deploy\" runs it on this cluster." ;;
    esac
}

say_how_to_deploy() {
    voter=$(lines_of voter)
    if grep -q '^here ' "$WORK/plan"; then
        echo 'This computer belongs to the cluster. As root, "faering deploy" runs a Compose file on it.'
    elif ! command -v "$FAERING" >/dev/null || ! add_context "$voter"; then
        explain_ssh "$voter"
    fi
}
