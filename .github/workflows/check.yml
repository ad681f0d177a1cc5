# Runs .ci/run for each push. For a tag such as v1.2.3 it also runs ./check full and tools/release; see docs/RELEASING.md.
# This workflow has not run on GitHub yet.
name: check

on: [push, pull_request]

permissions:
  contents: read

jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    outputs:
      steps: ${{ steps.list.outputs.steps }}
    steps:
      - uses: actions/checkout@v4
        with: {fetch-depth: 0, persist-credentials: false} # tests build earlier releases
      - name: Tests and lint
        run: .github/in-debian .ci/run
      - name: List the steps of ./check full
        id: list
        run: echo "steps=$(./check full --list | cut -d":" -f1 | jq -Rcn '[inputs]')" >>"$GITHUB_OUTPUT"

  # One job for each step, because GitHub ends a job after six hours.
  full:
    if: startsWith(github.ref, 'refs/tags/v')
    needs: check
    runs-on: ubuntu-24.04
    strategy:
      fail-fast: false
      matrix:
        step: ${{ fromJSON(needs.check.outputs.steps) }}
    steps:
      - uses: actions/checkout@v4
        with: {fetch-depth: 0, persist-credentials: false}
      - run: .github/in-debian ./check full "$STEP"
        env:
          STEP: ${{ matrix.step }}
      - uses: actions/upload-artifact@v4
        with:
          name: passed-${{ matrix.step }}
          path: build-check/passed/
          if-no-files-found: error

  release:
    needs: full
    runs-on: ubuntu-24.04
    environment: release
    steps:
      - uses: actions/checkout@v4
        with: {fetch-depth: 0, persist-credentials: false}
      - uses: actions/download-artifact@v4
        with: {pattern: passed-*, path: build-check/passed, merge-multiple: true}
      - name: tools/release
        env:
          RELEASE_KEY: ${{ secrets.RELEASE_KEY }}
          UPDATE_KEY: ${{ secrets.UPDATE_KEY }}
        run: |
          .github/in-debian sh -ec "$(cat <<'END'
          tools/install-packages package
          printenv RELEASE_KEY | gpg --batch --import
          (umask 077; printenv UPDATE_KEY >/root/update-key.pem)
          unset RELEASE_KEY UPDATE_KEY
          key=$(gpg --with-colons --list-secret-keys | awk -F : '$1 == "fpr" { print $10; exit }')
          tools/release --key "$key" --update-key /root/update-key.pem out
          END
          )"
      - uses: actions/upload-artifact@v4
        with:
          name: faering-${{ github.ref_name }}
          path: out/
          compression-level: 0
