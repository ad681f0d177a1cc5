#!/bin/sh
# Takes the steps of the plan. Most of them just run a step of the same name on a machine.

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

# Usage: bring_packages MACHINE SYSTEM ARCHITECTURE DIGEST
bring_packages() {
    if [ -n "$REPOSITORY" ]; then
        repository_key | feed "$1" download "$REPOSITORY" "$2" "$4"
    else
        pack_packages "$2" "$3" | feed "$1" receive "$4"
    fi
}

# Usage: take_step STEP MACHINE [ARGUMENT…]
take_step() {
    step=$1 target=$2
    shift 2
    case $step in
        say) printf '%s\n' "$*" ;;
        build) pack_source | feed "$target" build "$COMMIT" ;;
        upload) bring_packages "$target" "$@" ;;
        copy) on "$1" send | feed "$target" receive ;;
        create) check_still_free "$target" && on "$target" create "$@" ;;
        reach) feed_repository "$target" reach ;;
        examine) examine_backup "$target" ;;
        restore) check_still_free "$target" && feed_repository "$target" restore "$@" ;;
        join) invitation=$(on "$1" token | sed -n 's/^fact token //p') && [ -n "$invitation" ] && shift && echo "$invitation" | feed "$target" join "$@" ;;
        reboot) reboot_machine "$target" ;;
        check | settle | uncordon | show | list) on "$target" "$step" "$WAIT" "$@" ;;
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
                complain "stopped, because of what $(login_of "$target") reports above. No further machine is touched"
                fail "mend that, and run the same command again. With --accept-problems it goes on in spite of it"
                ;;
        esac
        fail "stopped at $(login_of "$target"). When the cause is mended, the same command goes on from here"
    done 3<"$WORK/steps"
}
