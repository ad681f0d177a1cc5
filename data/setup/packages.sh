#!/bin/sh
# Finds and packs what this computer has for the machines: a clone, a folder of packages, or the key of a repository.

SOURCE_FILES="CHANGELOG.md CONTRIBUTING.md LICENSE README.md SECURITY.md data debian docs meson.build meson_options.txt src tools"
export COPYFILE_DISABLE=1 # or the tar of macOS adds files of its own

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
        COMMIT=$(git -C "$SOURCE" rev-parse --short=8 HEAD)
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

# Only the public key leaves this computer. An editor or a web page may have added a byte order mark, zero bytes of UTF-16, CRs or indents.
repository_key() {
    LC_ALL=C tr -cd '\n -~' <"$REPOSITORY_KEY" | sed -n 's/^ *//; s/ *$//; /^-----BEGIN PGP PUBLIC KEY BLOCK/,/^-----END PGP/p'
}

# Usage: list_packages SYSTEM ARCHITECTURE. Changes into their folder: that of the system, if there is one.
list_packages() {
    case $PACKAGES in /*) folder=$PACKAGES ;; *) folder=./$PACKAGES ;; esac
    [ ! -d "$folder/$1" ] || folder=$folder/$1
    cd "$folder" || return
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
