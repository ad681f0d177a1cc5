#!/bin/sh
# Installs the script as "faering". Setup uses these functions, and "faering context script" prints them for a colleague's shell.
# Each of the two defines print_script.

is_our_script() {
    [ -f "$1" ] && [ "$(sed -n '2s/^# The faering command for computers without the real program.*/yes/p;2q' "$1" 2>/dev/null)" = yes ]
}

is_in_path() {
    case :$PATH: in *:"$1":* | *:"$1"/:*) ;; *) return 1 ;; esac
}

# Sets SCRIPT to where the script is or belongs. It fails if another program has the name, which SCRIPT then names.
find_place() {
    SCRIPT=$(command -v faering) && { is_our_script "$SCRIPT"; return; }
    [ -n "${HOME:-}" ] || return 1
    SCRIPT=$HOME/.local/bin/faering
    for folder in "$HOME/.local/bin" "$HOME/bin" /opt/homebrew/bin /usr/local/bin; do
        is_in_path "$folder" || continue
        case $folder in "$HOME"/*) ;; *) [ -w "$folder" ] || continue ;; esac
        SCRIPT=$folder/faering
        break
    done
    if [ -e "$SCRIPT" ] || [ -h "$SCRIPT" ]; then is_our_script "$SCRIPT"; fi
}

# A command that runs meanwhile keeps its old file.
write_script() {
    mkdir -p "${SCRIPT%/*}" || return 1
    print_script >"$SCRIPT.$$" && chmod 755 "$SCRIPT.$$" && mv -f "$SCRIPT.$$" "$SCRIPT" && return
    rm -f "$SCRIPT.$$"
    return 1
}

advise_on_path() {
    ! is_in_path "${SCRIPT%/*}" || return 0
    case ${SHELL:-} in *zsh) profile=.zshrc ;; *bash) profile=.bashrc ;; *) profile=.profile ;; esac
    [ "$profile" != .bashrc ] || [ "$(uname -s)" != Darwin ] || profile=.bash_profile
    cat <<END
Its folder is not in PATH. Run this line now, and add it to ~/$profile:

    export PATH="\$HOME/.local/bin:\$PATH"

END
}

# Usage: install_and_add [NAME LOGIN…]
install_and_add() {
    if ! find_place; then
        echo "Nothing was installed, because this computer has $SCRIPT already. The real program needs only \"faering context add\"." >&2
        return 1
    fi
    write_script || return 1
    echo "Installed $SCRIPT."
    advise_on_path
    [ $# = 0 ] || "$SCRIPT" context add "$@" </dev/null
}
