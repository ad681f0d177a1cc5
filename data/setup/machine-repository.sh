#!/bin/sh
# The steps that take packages from the apt repository of a release. Their arguments are its URL and this machine's system, and their input is its key.
#
# apt checks the signature and the checksums, with a source and lists of its own. The machine's apt never learns of the repository or the key,
# so it upgrades Faering only when setup says so.
# shellcheck disable=SC2154 # make_incoming sets $incoming

write_apt_settings() {
    mkdir -p "$1/lists/partial" "$1/archives/partial" "$1/empty"
    : >"$1/status"
    cat >"$1/apt.conf" <<END
#clear APT::Update;
#clear APT::Default-Release;
Acquire::AllowInsecureRepositories "false";
APT::Get::AllowUnauthenticated "false";
Dir::State::lists "$1/lists";
Dir::State::status "$1/status";
Dir::Cache "$1";
Dir::Etc::sourcelist "$1/sources.list";
Dir::Etc::sourceparts "$1/empty";
Dir::Etc::preferences "$1/empty/none";
Dir::Etc::preferencesparts "$1/empty";
END
}

# Puts the newest packages of the repository $1 into $incoming.
download() {
    apt=$incoming/apt
    write_apt_settings "$apt"
    cat >"$apt/key.asc"
    echo "deb [signed-by=$apt/key.asc] $1 ./" >"$apt/sources.list"
    apt-get -c "$apt/apt.conf" --quiet=2 --error-on=any update >"$apt/log" 2>&1 ||
        fail "$(cat "$apt/log")" "$(uname -n) finds no repository at $1 that is signed with this key. Check --repository and --repository-key."
    chown _apt "$apt/archives" # apt downloads without the rights of root only if this user may write there
    (cd "$apt/archives" && apt-get -c "$apt/apt.conf" --quiet=2 download faering faering-cli faering-docker faering-etcdctl) >"$apt/log" 2>&1 ||
        fail "$(cat "$apt/log")" "$(uname -n) cannot download intact packages for $(dpkg --print-architecture) from $1."
    cp "$apt"/archives/*.deb "$incoming"
    rm -rf "$apt"
}

step_inspect_repository() {
    make_incoming /tmp
    download "$1/$2"
    offer_incoming
}

# $3 is the digest of the packages in the plan.
step_download() {
    make_incoming "$CACHE"
    download "$1/$2"
    check_incoming "$3"
    lock
    keep_packages "$incoming"
}
