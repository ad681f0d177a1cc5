#!/bin/sh
# Reads and checks the command line. It sets a variable for each option, and numbers the machines.
# shellcheck disable=SC2034 # the other files use the variables

print_help() {
    cat <<END
Usage: $PROGRAM [OPTIONS] [USER@]HOST[:PORT]…

make a cluster of these machines over ssh, or add those that are new, and
upgrade the others

Options:
      --packages DIR         take the packages from DIR (default: build this
                             clone on a machine)
      --repository URL       take them from the apt repository of a release
      --repository-key FILE  the public key that must have signed that
                             repository
      --network NETWORK      the machines reach each other in this range, or by
                             this interface
      --vote-only LOGIN      add a small machine that votes and runs no
                             services; can be repeated
      --install-only         install Faering on new machines and make no
                             cluster
      --reboot               reboot the cluster's machines, one after the other
      --wait TIME            how long a machine and its services may take to be
                             back (default: 10m)
      --accept-problems      go on although the last run has stopped at a new
                             problem, or the tunnel does not work
      --context NAME         name of the context that is added (default: the
                             cluster's name)
      --dry-run              only check the machines and show the plan
  -y, --yes                  do not ask
  -h, --help                 print this help

Options after the loss of all machines:
      --restore FILE         bring the cluster back from the off-site repository
                             that the variables in FILE name
      --passphrase-file F    read the backup's passphrase from the first line of
                             the file F instead of the terminal
      --at TIME              take nothing later than this, such as "yesterday
                             14:00" or 3d
      --cluster NAME         the cluster to restore, if several share the
                             repository
      --writer NUMBER        if two clusters have saved under one name: the one
                             that a warning has given this number

Example:
  $PROGRAM root@m1 root@m2 root@m3
END
}

add_machine() {
    parse_login "$1" || refuse "\"$1\" is not a login such as root@m1 or admin@10.0.0.1:2222"
    printf '%s\n' "$1" >>"$WORK/logins"
    COUNT=$((COUNT + 1))
    printf '%s login %s\n%s wish %s\n' "$COUNT" "$1" "$COUNT" "$2" >>"$WORK/facts"
}

# Reads a length of time as src/base/duration.c does, from seconds up to weeks.
set_wait() {
    WAIT=$(TEXT=$1 LC_ALL=C awk 'BEGIN {
        count = split("1 s sec secs second seconds 60 m min mins minute minutes 3600 h hr hour hours 86400 d day days 604800 w week weeks", words, " ")
        for (i = 1; i <= count; i++) {
            if (words[i] ~ /^[0-9]/) size = words[i]
            else seconds[words[i]] = size
        }
        seconds[""] = 1
        for (text = ENVIRON["TEXT"]; match(text, /^[0-9]+([.][0-9]+)? *[a-z]* */); text = substr(text, RLENGTH + 1)) {
            number = unit = substr(text, 1, RLENGTH)
            gsub(/[a-z ]/, "", number)
            gsub(/[0-9. ]/, "", unit)
            if (!(unit in seconds)) exit 1
            total += number * seconds[unit]
        }
        if (text != "" || total < 1 || total > 3600000000) exit 1
        printf "%.0f", total
    }') || refuse "--wait needs a time such as 90s or 30min, not \"$1\""
}

set_option() {
    [ -n "$2" ] || refuse "$1 needs a value"
    case $1 in
        --packages) PACKAGES=$2 ;;
        --repository) REPOSITORY=$2 ;;
        --repository-key) REPOSITORY_KEY=$2 ;;
        --network) NETWORK=$2 ;;
        --vote-only) add_machine "$2" vote-only ;;
        --wait) set_wait "$2" ;;
        --context) CONTEXT=$2 ;;
        --restore) RESTORE=$2 ;;
        --passphrase-file) PASSPHRASE_FILE=$2 ;;
        --at) RESTORE_AT=$2 ;;
        --cluster) RESTORE_CLUSTER=$2 ;;
        --writer) RESTORE_WRITER=$2 ;;
    esac
}

read_arguments() {
    COUNT=0 PACKAGES='' REPOSITORY='' REPOSITORY_KEY='' NETWORK='' INSTALL_ONLY='' REBOOT='' WAIT=600 ACCEPT='' CONTEXT='' DRY_RUN='' YES=''
    RESTORE='' PASSPHRASE_FILE='' RESTORE_AT='' RESTORE_CLUSTER='' RESTORE_WRITER=''
    while [ $# -gt 0 ]; do
        case $1 in
            --packages=* | --repository=* | --repository-key=* | --network=* | --vote-only=* | --wait=* | --context=*) set_option "${1%%=*}" "${1#*=}" ;;
            --restore=* | --passphrase-file=* | --at=* | --cluster=* | --writer=*) set_option "${1%%=*}" "${1#*=}" ;;
            --packages | --repository | --repository-key | --network | --vote-only | --wait | --context | \
                --restore | --passphrase-file | --at | --cluster | --writer)
                set_option "$1" "${2:-}"
                shift
                ;;
            --install-only) INSTALL_ONLY=yes ;;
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

check_repository() {
    [ -z "$PACKAGES" ] || refuse "give either --packages or --repository"
    [ -n "$REPOSITORY" ] && [ -n "$REPOSITORY_KEY" ] || refuse "--repository URL and --repository-key FILE go together. A release has its key in faering.asc"
    case $REPOSITORY in
        *@*) refuse "--repository takes no user or password. Put them into /etc/apt/auth.conf.d on the machines" ;;
        *[!]A-Za-z0-9._~%+:/[-]*) refuse "--repository needs a URL without blanks, a query or other special characters, not \"$REPOSITORY\"" ;;
        http://?* | https://?*) REPOSITORY=${REPOSITORY%/} ;;
        *) refuse "--repository needs a URL that begins with https:// or http://. For a folder, use --packages" ;;
    esac
    [ ! -d "$REPOSITORY_KEY" ] && [ -r "$REPOSITORY_KEY" ] || refuse "--repository-key needs a file on this computer, and \"$REPOSITORY_KEY\" cannot be read"
    repository_key >"$WORK/repository-key" # a pipe can be read only once
    [ -s "$WORK/repository-key" ] || refuse "\"$REPOSITORY_KEY\" has no public key as text. Take the release's faering.asc, or use \"gpg --armor --export\""
    REPOSITORY_KEY=$WORK/repository-key
}

check_arguments() {
    [ "$COUNT" -gt 0 ] || refuse "name the machines as ssh reaches them, such as: $PROGRAM root@m1 root@m2 root@m3"
    case $NETWORK in -* | *[!A-Za-z0-9._:/-]*) refuse "--network needs a range such as 10.0.0.0/24, or an interface such as wg0, not \"$NETWORK\"" ;; esac
    case $CONTEXT in default | [!A-Za-z0-9]* | *[!A-Za-z0-9._-]*) refuse "\"$CONTEXT\" cannot be the name of a context" ;; esac
    if [ -n "$INSTALL_ONLY" ] && { [ -n "$REBOOT$CONTEXT$NETWORK$ACCEPT" ] || grep -q ' wish vote-only$' "$WORK/facts"; }; then
        refuse "--install-only makes no cluster, so it takes no --network, --vote-only, --reboot, --accept-problems or --context"
    fi
    [ -z "$PACKAGES" ] || [ -d "$PACKAGES" ] || refuse "--packages needs a folder with .deb files, and \"$PACKAGES\" is no folder"
    [ -z "$REPOSITORY$REPOSITORY_KEY" ] || check_repository
    check_restore
    for program in ssh tar; do
        command -v "$program" >/dev/null || fail "this computer has no $program: install it, and run the command again"
    done
}
