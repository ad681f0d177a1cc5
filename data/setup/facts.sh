#!/bin/sh
# Gathers facts until plan.awk can decide, shows its plan, and asks.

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
    elif [ -n "$REPOSITORY" ]; then
        repository_key | feed "$machine" inspect_repository "$REPOSITORY" "$1" >"$WORK/answer" || fail "the repository cannot be used. Nothing was changed"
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
    ! grep -q '^changes ' "$WORK/plan" || confirm 'Go on?' 'nothing was changed'
}

# Usage: confirm QUESTION OUTCOME. The outcome is what holds if the answer is no.
confirm() {
    [ -z "$YES" ] || return 0
    [ -t 0 ] || fail "there is no terminal to ask on, so $2. --yes goes on without asking"
    printf '\n%s [y/N] ' "$1"
    read -r reply || echo
    case $reply in
        [yY]*) ;;
        *) fail "$2" ;;
    esac
}
